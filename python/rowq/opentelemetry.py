"""Carries OpenTelemetry's context from a push to each run. Needs the package opentelemetry-api.

The spans follow OpenTelemetry's semantic conventions for messaging. The context is in the job's
headers, where rowq's C++ adapter also has it.
"""

import contextlib
from collections.abc import Iterator
from typing import Any

from opentelemetry import context, propagate, trace

from . import App, Delivery, Job, NewJob, Push, Snooze, Suspended, __version__

__all__ = ["instrument"]


def instrument(app: App, tracer_provider: trace.TracerProvider | None = None) -> None:
    """Adds a span to each push and each run of `app`. Call it once, before other middleware.

    `tracer_provider` defaults to the global one, which may be set later.
    """
    tracer = trace.get_tracer("rowq", __version__, tracer_provider)

    @app.push_middleware
    def trace_push(jobs: list[NewJob[Any]], push: Push) -> list[Job[Any]]:
        queues = ",".join(sorted({job.options["queue"] for job in jobs}))
        with tracer.start_as_current_span(
            f"send {queues}", kind=trace.SpanKind.PRODUCER, attributes=_attributes("send", queues)
        ) as span:
            propagate.inject(carrier := dict[str, str]())
            pushed = push([job.using(headers=carrier | job.headers) for job in jobs])
            if len(pushed) == 1:
                span.set_attribute("messaging.message.id", str(pushed[0].id))
            else:
                span.set_attribute("messaging.batch.message_count", len(pushed))
            return pushed

    @app.run_middleware
    @contextlib.contextmanager
    def trace_run(job: Delivery) -> Iterator[None]:
        carrier = {name: one for name, one in job.headers.items() if isinstance(one, str)}
        token = context.attach(propagate.extract(carrier))
        try:
            with _run_span(tracer, job) as span, _recording_failures(span):
                yield
        finally:
            context.detach(token)


def _attributes(operation: str, queue: str) -> dict[str, Any]:
    return {
        "messaging.system": "rowq",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": queue,
    }


def _run_span(tracer: trace.Tracer, job: Delivery) -> contextlib.AbstractContextManager[trace.Span]:
    own: dict[str, Any] = {
        "messaging.message.id": str(job.id),
        "messaging.rowq.kind": job.kind,
        "messaging.rowq.attempt": job.attempt,
    }
    return tracer.start_as_current_span(
        f"process {job.queue}",
        kind=trace.SpanKind.CONSUMER,
        attributes=_attributes("process", job.queue) | own,
        record_exception=False,
        set_status_on_exception=False,
    )


@contextlib.contextmanager
def _recording_failures(span: trace.Span) -> Iterator[None]:
    try:
        yield
    except (Snooze, Suspended):
        raise
    except BaseException as error:
        span.record_exception(error)
        span.set_attribute("error.type", type(error).__qualname__)
        span.set_status(trace.StatusCode.ERROR)
        raise
