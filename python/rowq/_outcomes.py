"""Turns what a task has returned or raised into the outcome of its job."""

from __future__ import annotations

import os

from . import _native
from ._app import Handler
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
    WorkflowError,
)
from ._hooks import HookRunner
from ._tracebacks import class_path, report
from ._values import microseconds


class Outcomes:
    """Settles jobs, and keeps their values and exceptions for the hooks. Thread safe."""

    def __init__(self, hooks: HookRunner) -> None:
        self._hooks = hooks
        self._process = os.getpid()

    def ack(self, job: _native.Job, handler: Handler, value: object) -> None:
        self._hooks.remember(job, value, None)
        try:
            _ack(job, handler, value)
        except WorkflowError as error:  # the push has asked for a result that cannot be stored
            raise DeadLetter(str(error)) from None

    def fail(self, job: _native.Job, handler: Handler, error: BaseException) -> None:
        if os.getpid() != self._process:  # the task has forked, and the child has come back
            os._exit(
                error.code if isinstance(error, SystemExit) and isinstance(error.code, int) else 1
            )
        if job.was_interrupted and job.interruption == "stopped":
            return job.release()  # also if a library has made another exception of the interruption
        delay, error = -1, _deciding(error)
        try:
            if isinstance(error, (RetryAfter, Snooze)):
                delay = microseconds(error.delay, "the delay")
        except Exception as invalid:
            error = invalid
        if isinstance(error, (Snooze, Suspended, Interrupted)):
            return job.release() if isinstance(error, Interrupted) else job.snooze(max(delay, 0))
        # A newer or older release of the task may accept arguments that this one does not.
        retried = isinstance(
            error, (RetryAfter, ArgumentError, ConnectError, DatabaseError, handler.retry_on)
        )
        dies = isinstance(error, DeadLetter | StepFailed) or not retried
        trace = report(job, error, is_expected=isinstance(error, RetryAfter))
        self._hooks.remember(job, None, error)
        job.fail(f"the task raised {class_path(type(error))}", trace, dies, delay)


def _ack(job: _native.Job, handler: Handler, value: object) -> None:
    returned = handler.task._signature.result
    try:
        result = returned.encode(value, "the task's result") if job.keeps_result else ""
    except EncodeError as error:
        job.ack_without_result(str(error))
    else:
        job.ack(result)


def _deciding(error: BaseException) -> BaseException:
    """Finds a job's outcome also in what an asyncio.TaskGroup raises."""
    outcomes = (DeadLetter, Interrupted, RetryAfter, Snooze, StepFailed, Suspended)
    while isinstance(error, BaseExceptionGroup) and (found := error.subgroup(outcomes)):
        error = found.exceptions[0]
    if not isinstance(error, TimedOut):
        return error
    place = (error.__cause__ or error).__traceback__
    return TimeoutError("the task has exceeded its timeout").with_traceback(place)
