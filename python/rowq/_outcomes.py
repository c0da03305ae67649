"""Turns what a task has returned or raised into the outcome of its job."""

from __future__ import annotations

import os

from ._errors import (
    ArgumentError,
    ConnectError,
    DatabaseError,
    DeadLetter,
    EncodeError,
    Interrupted,
    RetryAfter,
    Snooze,
    StepFailed,
    Suspended,
    TimedOut,
)
from ._protocol import Job
from ._tasks import Handler
from ._tracebacks import class_path, report
from ._values import MAX_VALUE_BYTES, span_from_now


def ack(job: Job, handler: Handler, value: object) -> None:
    _leave_forked_child(job, 0)
    job.ending = value, None
    if not job.keeps_result:
        return job.end("ack")
    try:
        result = handler.task._signature.result.encode(value, "the task's result")
        if (size := len(result.encode())) > MAX_VALUE_BYTES:
            raise EncodeError(
                f"the task's result has {size} bytes, but the limit is 1 MiB: store it elsewhere, "
                "and return its location"
            )
    except EncodeError as error:  # the job is dead if its push has asked for the result
        job.ending = value, DeadLetter(str(error))
        job.end("ack", result_error=str(error))
    else:
        job.end("ack", result=result)


def fail(job: Job, handler: Handler, error: BaseException) -> None:
    is_exit = isinstance(error, SystemExit) and isinstance(error.code, int)
    _leave_forked_child(job, getattr(error, "code", 1) if is_exit else 1)
    delay, error = None, _deciding(error)
    try:
        if isinstance(error, (RetryAfter, Snooze)):
            delay = span_from_now(error.delay, "the delay") / 1e3
    except Exception as invalid:
        error = invalid
    # A library may have made another exception of the interruption.
    if isinstance(error, Interrupted) or job.forced_by not in ("", "timed_out"):
        return job.end("interrupted", error="the task raised rowq.Interrupted")
    if isinstance(error, (Snooze, Suspended)):
        pause = error.pause if isinstance(error, Snooze) else None
        return job.end("snooze", delay=delay or 0, pause=pause)
    # A newer or older release of the task may accept arguments that this one does not.
    retried = isinstance(
        error, (RetryAfter, ArgumentError, ConnectError, DatabaseError, handler.retry_on)
    )
    outcome = "retry" if delay is None else "retry_after"
    if isinstance(error, DeadLetter | StepFailed) or not retried:
        outcome = "dead_letter"
    trace = report(job, error, is_expected=isinstance(error, RetryAfter))
    job.ending = None, error
    job.end(outcome, error=f"the task raised {class_path(type(error))}", details=trace, delay=delay)


def _leave_forked_child(job: Job, status: int) -> None:
    """A task may fork, and its child may come back here."""
    if os.getpid() != job.process:
        os._exit(status)


def _deciding(error: BaseException) -> BaseException:
    """Finds a job's outcome also in what an asyncio.TaskGroup raises."""
    outcomes = (DeadLetter, Interrupted, RetryAfter, Snooze, StepFailed, Suspended)
    while isinstance(error, BaseExceptionGroup) and (found := error.subgroup(outcomes)):
        error = found.exceptions[0]
    if not isinstance(error, TimedOut):
        return error
    place = (error.__cause__ or error).__traceback__
    return TimeoutError("the task has exceeded its timeout").with_traceback(place)
