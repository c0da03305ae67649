"""Runs the function of a durable step."""

import contextlib
import functools
import inspect
import logging
import time
from collections.abc import Awaitable, Callable, Iterator
from contextvars import ContextVar
from typing import Any, ParamSpec, TypeVar, cast

from . import _native
from ._annotations import result_type
from ._branches import Branches, in_step
from ._codec import Codec, ResultType
from ._errors import ConfigError, DeadLetter, EncodeError, RetryAfter, Snooze, interruption_for
from ._interrupts import interruptibly, is_thread_of
from ._replay import describe_call, describe_exception, rebuild_exception
from ._values import Duration, checked_name, decode, microseconds

P = ParamSpec("P")
R = TypeVar("R")
Exceptions = type[Exception] | tuple[type[Exception], ...]

# The causes for which `raise_if_stop_requested` has raised within the current step.
raised_in_step: ContextVar[list[str]] = ContextVar("rowq.raised_in_step")


class Steps:
    """Runs steps that have retries of their own; see `Delivery.using`."""

    def __init__(
        self,
        branches: Branches,
        codec: Codec,
        max_attempts: int,
        backoff: tuple[Duration, Duration],
        retry_on: Exceptions,
    ) -> None:
        if not isinstance(backoff, (tuple, list)) or len(backoff) != 2:
            raise ConfigError("backoff must be the first and the longest delay, such as (1, 3600)")
        self._branches = branches
        self._codec = codec
        self._retry_on = retry_on
        self._waits = max_attempts != 1
        self._options = {
            "max_attempts": max_attempts,
            "backoff": microseconds(backoff[0], "backoff"),
            "max_backoff": microseconds(backoff[1], "backoff"),
        }

    def step(self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Like `Delivery.step`."""
        options = self._options_for(function, args, kwargs)
        returned = ResultType(self._codec, result_type(function))
        job = self._branches._job
        with self._branches.call(checked_name(name), blocks=self._waits) as call:
            stored = call.begin_step(name, options)
            while stored is None:
                try:
                    with _inside_step(job, can_be_forced=is_thread_of(job)):
                        value = interruptibly(function, *args, **kwargs)
                except Exception as error:
                    if not self._is_retried(call, error):
                        raise
                else:
                    _warn_if_changed(name, options, describe_call(function, args, kwargs))
                    stored = _finish(call, name, returned, value)
            return cast(R, returned.decode(_replayed(stored)))

    async def astep(
        self, name: str, function: Callable[P, Awaitable[R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Like `Delivery.astep`."""
        options = self._options_for(function, args, kwargs)
        returned = ResultType(self._codec, result_type(function))
        async with self._branches.acall(checked_name(name), is_step=True) as call:

            def run(work: Callable[..., Any], *arguments: object) -> Awaitable[Any]:
                bound = functools.partial(work, *arguments)
                return self._branches.off_loop(call, bound, self._waits, _is_stored)

            began = time.monotonic()
            stored = await run(call.begin_step, name, options)
            while stored is None:
                self._branches.note_running(call)
                try:
                    with _inside_step(self._branches._job, can_be_forced=True):
                        called = function(*args, **kwargs)
                        value = await called if inspect.isawaitable(called) else called
                except Exception as error:
                    if not await run(self._is_retried, call, error):
                        raise
                else:
                    _warn_if_changed(name, options, describe_call(function, args, kwargs))
                    stored = await run(_finish, call, name, returned, value)
            if _was_cancelled(stored):
                await self._branches.await_cancellation(call, began)
            return cast(R, returned.decode(_replayed(stored)))

    def _options_for(self, function: object, args: Any, kwargs: Any) -> dict[str, Any]:
        arguments, are_inferred = describe_call(function, args, kwargs)
        return {**self._options, "arguments": arguments, "arguments_are_inferred": are_inferred}

    def _is_retried(self, call: _native.Call, error: Exception) -> bool:
        delay = microseconds(error.delay, "the delay") if isinstance(error, RetryAfter) else -1
        is_final = isinstance(error, (DeadLetter, Snooze)) or not isinstance(error, self._retry_on)
        return call.fail_step(*describe_exception(error), is_final and delay < 0, delay)


def _is_stored(answer: object) -> bool:
    """None and True ask for an attempt of the step. A cancelled step is only cancelled again."""
    return answer is not None and answer is not True and not _was_cancelled(answer)


def _was_cancelled(answer: object) -> bool:
    return isinstance(answer, tuple) and not answer[1]


def _warn_if_changed(name: str, options: dict[str, Any], now: tuple[str, bool]) -> None:
    arguments, are_inferred = now
    if arguments != options["arguments"] and not are_inferred:
        logging.getLogger("rowq").warning(
            'step "%s" has changed an argument, which a replay will not do: return the change', name
        )


def _finish(call: _native.Call, name: str, returned: ResultType, value: object) -> bytes:
    try:
        text = returned.encode(value, f'the value of the step "{name}"')
    except EncodeError as error:  # the work is done, so the task must not compensate for it
        call.kill_job(str(error))
    return call.finish_step(text)


def _replayed(stored: bytes | tuple[str, str, str, str]) -> Any:
    """A failure without a type is that of a step that was cancelled, most likely by a timeout."""
    if isinstance(stored, bytes):
        return decode(stored)
    message, classes, state, hint = stored
    raise rebuild_exception(message, classes or "TimeoutError", state, hint)


@contextlib.contextmanager
def _inside_step(job: _native.Job, *, can_be_forced: bool) -> Iterator[None]:
    """Raises an interruption again if the step's function has swallowed it.

    A step on a thread that the task has started gets no exception from rowq, so its value counts.
    """
    causes: list[str] = []
    inside, raised = in_step.set(True), raised_in_step.set(causes)
    try:
        yield
    finally:
        in_step.reset(inside)
        raised_in_step.reset(raised)
    if can_be_forced and job.forced_by:
        raise interruption_for(job.forced_by)
    if causes:
        raise interruption_for(causes[0])
