"""Reports each task's exception to Sentry, with its job."""

import contextlib
from collections.abc import Iterator
from typing import Any

import sentry_sdk

import rowq

app = rowq.App("sqlite:app.db")
events: list[Any] = []
sentry_sdk.init("https://key@localhost/1", before_send=lambda event, _: events.append(event))


@app.run_middleware
@contextlib.contextmanager
def report_to_sentry(job: rowq.Delivery) -> Iterator[None]:
    with sentry_sdk.isolation_scope() as scope:  # no breadcrumbs pass from job to job
        scope.set_tags({"job.id": job.id, "job.kind": job.kind, "job.attempt": job.attempt})
        try:
            yield
        except (rowq.RetryAfter, rowq.Snooze):
            raise
        except (Exception, rowq.TimedOut):
            sentry_sdk.capture_exception()
            raise


app.task(lambda: 1 / 0, kind="divide", max_attempts=1).push()
with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    assert worker.wait(60)
assert [one["tags"]["job.kind"] for one in events if "tags" in one] == ["divide"], events
