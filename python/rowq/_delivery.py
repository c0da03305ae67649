"""A running task's view of its job."""

from __future__ import annotations

import functools
import inspect
import sys
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, Concatenate, ParamSpec, TypeVar, cast
from uuid import UUID

from . import _protocol
from ._calls import Calls, off_loop
from ._direct_call import DirectJob
from ._errors import ConfigError, EncodeError, WaitTimeoutError, interruption_for
from ._jobs import (
    Job,
    JobGroup,
    JobGroupStatus,
    JobResult,
    id_of,
    name_of,
    read_value,
    typed_result,
)
from ._pushes import NewJob
from ._steps import StepResult, Steps, StopsSeen, stops_seen_in_step
from ._tasks import Exceptions, Task, called_directly
from ._values import (
    MAX_VALUE_BYTES,
    Duration,
    Id,
    checked_name,
    decode,
    microseconds,
    span_from_now,
    to_datetime,
)
from ._waiting import awaitable

P = ParamSpec("P")
R = TypeVar("R")

current: ContextVar[Delivery] = ContextVar("rowq.current_job")
_is_in_async_call = ContextVar("rowq.is_in_async_call", default=False)
_creating_calls = threading.Lock()


def current_job() -> Delivery:
    """Returns the job that the calling task runs. Raises `ConfigError` outside a task.

    It is a context variable, so pass the result to any thread that the task starts. A task that is
    called directly, and not from a job, gets a stand-in with the id 0.
    """
    if delivery := current.get(None):
        return delivery
    if (call := called_directly.get(None)) is None:
        raise ConfigError("no job is running here: call current_job() only within a task")
    task = call.task
    call.delivery = call.delivery or Delivery(task, DirectJob(task.kind, task._native["queue"]), ())
    return cast(Delivery, call.delivery)


@dataclass(frozen=True)
class Winner:
    """What came first in `Delivery.wait_for_any`.

    `type` is "event", "signal" or "job". `name` is its name, or the job's id as text. `value` is
    what was sent or returned. `job` tells how a job has ended, which may be without success.
    """

    type: str
    name: str
    value: Any
    job: JobResult[Any] | None


def _awaitable_call(
    name: str, method: Callable[Concatenate[Delivery, P], R]
) -> Callable[Concatenate[Delivery, P], Coroutine[Any, Any, R]]:
    """Like `awaitable`, but the call begins in the asyncio task and not on its helper thread.

    The variant is a `def`, because only that can note a coroutine which is never awaited.
    """

    @functools.wraps(method)
    def variant(self: Delivery, /, *args: P.args, **kwargs: P.kwargs) -> Coroutine[Any, Any, R]:
        calls = self._own_calls()

        def work() -> R:
            _is_in_async_call.set(True)
            return method(self, *args, **kwargs)

        async def call() -> R:
            calls.unstarted.remove(name)
            async with calls.acall():
                return await off_loop(work)

        call.__qualname__ = f"Delivery.{name}"  # for Python's own warning
        calls.unstarted.append(name)
        return call()

    variant.__doc__ = f"Like `{method.__name__}`, for coroutines."
    if sys.version_info >= (3, 12):  # so that mock.create_autospec() makes it awaitable
        inspect.markcoroutinefunction(variant)
    return variant


class Delivery:
    """One attempt at a job; see `current_job`. Thread safe, and valid until the task ends.

    Its steps and waits are [one sequence](../guides/steps.md#rules). One that has to wait raises
    `Suspended`. The job then holds no worker and uses no attempt, and later runs again from its
    start. Values are JSON of at most 1 MiB, or the job dies. It also dies if the coroutine of a
    wait has not been awaited by the next step or wait, or when the task returns.
    """

    __slots__ = ("__weakref__", "_calls", "_has_asked", "_job", "_raised_for", "_retry_on", "_task")

    def __init__(self, task: Task[..., Any], job: _protocol.Job, retry_on: Exceptions) -> None:
        self._task = task
        self._job = job
        self._retry_on = retry_on
        self._calls: Calls | None = None  # a task without steps does not pay for it
        self._raised_for = ""  # the cause for which the run has raised, or has given up
        self._has_asked = False  # `stop_requested` has been read since the latest return

    @property
    def id(self) -> Id:
        """The same in every attempt, and so fit for an idempotency key."""
        return self._job.id

    @property
    def attempt(self) -> int:
        """Counted from 1."""
        return self._job.attempt

    @property
    def kind(self) -> str:
        """As stored, so it may be an alias."""
        return self._job.kind

    @property
    def queue(self) -> str:
        """The job's queue."""
        return self._job.queue

    @property
    def partition_key(self) -> str | None:
        """As text."""
        return self._job.partition_key

    @property
    def arguments(self) -> dict[str, Any]:
        """A new copy of the arguments, by name. Raises `ArgumentError` if they do not fit."""
        return self._task._signature.arguments_of(self._job.payload)

    @property
    def headers(self) -> dict[str, Any]:
        """Empty if there are none."""
        headers = decode(self._job.headers.encode())
        return headers if isinstance(headers, dict) else {}

    @property
    def stop_requested(self) -> bool:
        """True after a timeout, a cancellation or a lost claim, and while the worker stops.

        A task or step that has read it, and returns after a timeout, a cancellation, a lost claim
        or the grace period, has given up. That counts as raising `Interrupted`.
        """
        self._has_asked = stops_seen_in_step.get(StopsSeen()).has_asked = True
        return bool(self._job.interruption)

    def raise_if_stop_requested(self) -> None:
        """Raises `Interrupted` if `stop_requested`. Only a timeout then uses an attempt.

        Once it has raised, the run cannot succeed, even if the task catches the exception.
        """
        if cause := self._job.interruption:
            self._raised_for = cause
            self._job.note_raised()
            stops_seen_in_step.get(StopsSeen()).raised_for = cause
            raise interruption_for(cause)

    def set_progress(self, fraction: float, message: str = "") -> None:
        """Reports progress from 0 to 1 with the next heartbeat. Sends nothing itself."""
        fraction = min(max(0.0, float(fraction)), 1.0)
        self._job.notify("progress", fraction=fraction, message=str(message)[:200])

    def log(self, text: str) -> None:
        """Adds a line to this run's log in the history. Bypasses `logging`, and prints nothing."""
        self._job.notify("log", text=str(text)[-MAX_VALUE_BYTES:])

    def parents(self) -> list[JobResult[Any]]:
        """Returns the results of the jobs in `after`, then of the members of `after_job_group`."""
        return [*map(_read_result, self._job.call("parents")["results"])]

    def step(self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Calls `function` and stores its value, or returns the value of an earlier run.

        A crash between the two repeats the call. If `function` raises, a later run tries it again,
        with the task's `max_attempts` and backoff. Raises `StepFailed` after the last attempt, and
        `Interrupted` if the job has to stop. A step cannot contain a step or a wait. The job dies
        if an argument is a database connection or session that has an open transaction, before or
        after the call. The attempt fails if the stored value cannot be converted to the function's
        return annotation.
        """
        return self.using().step(name, function, *args, **kwargs)

    async def astep(
        self, name: str, function: Callable[P, Awaitable[R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Like `step`, for coroutines."""
        return await self.using().astep(name, function, *args, **kwargs)

    def parallel(self, name: str, steps: Mapping[str, Callable[[], R]], /) -> list[StepResult[R]]:
        """Runs up to 1,000 steps on threads, and returns how each has ended, in their order.

        Each is stored and retried by itself. A replay must pass the same names. A timeout or a
        cancel raises nothing during this call, so let a long step check `stop_requested`.
        """
        return self.using().parallel(name, steps)

    async def aparallel(
        self, name: str, steps: Mapping[str, Callable[[], Awaitable[R]]], /
    ) -> list[StepResult[R]]:
        """Like `parallel`, for functions that return coroutines. They run as asyncio tasks."""
        return await self.using().aparallel(name, steps)

    def push_children(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """A step that pushes prepared jobs exactly once, and keeps their results for this job."""
        return self.using().push_children(name, jobs)

    async def apush_children(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """Like `push_children`, for coroutines."""
        return await self.using().apush_children(name, jobs)

    def using(
        self,
        *,
        key: str | int | UUID | None = None,
        max_attempts: int | None = None,
        backoff: tuple[Duration, Duration] | None = None,
        retry_on: Exceptions | None = None,
        concurrency: int = 8,
        connection: object = None,
    ) -> Steps:
        """Gives a step options: `job.using(key=user.id).step("mail", send_mail, user)`.

        - `key`: tells apart the steps that share a name, as in a loop.
        - `max_attempts`, `backoff`: counted apart from the job's attempts. `backoff` is the first
          and the longest delay. Default: those of the task. Only an exception from the step counts:
          a crash or the task's timeout uses an attempt of the job, which can die without
          compensating. So put a time limit inside the step.
        - `retry_on`: after any other exception, the step has failed for good. Default: that of the
          task or, if you give `max_attempts`, any exception.
        - `concurrency`: how many steps of `parallel` run at once.
        - `connection`: rowq [runs the step in a transaction](../guides/steps.md#write-exactly-once)
          on it, which also stores the value. It must be to the app's database. Only for `step`.
        """
        options: dict[str, object] = {
            "key": _key(key),
            "max_attempts": max_attempts,
            "concurrency": concurrency,
        }
        if backoff is not None:
            if not isinstance(backoff, (tuple, list)) or len(backoff) != 2:
                raise ConfigError("backoff must be the first and the longest delay: (1, 3600)")
            first, longest = (microseconds(delay, "backoff") / 1e3 for delay in backoff)
            options |= {"backoff": first, "max_backoff": longest}
        if retry_on is None:
            retry_on = self._retry_on if max_attempts is None else Exception
        return Steps(self._own_calls(), self._task, options, retry_on, connection)

    def added(self, name: str, key: str | int | UUID | None = None) -> bool:
        """Declares a step or a wait that a deploy has added: `if job.added("check"): ...`.

        Returns False if the job has already gone past this place without it.
        """
        return bool(self._call("added", name=checked_name(name), key=_key(key))["applies"])

    def removed(self, name: str, key: str | int | UUID | None = None) -> bool:
        """Declares a step or a wait that a deploy has removed, in its former place.

        A replay passes over its entry. Returns whether the job had finished it with success.
        """
        return bool(self._call("removed", name=checked_name(name), key=_key(key))["was_done"])

    def sleep(self, name: str, duration: Duration) -> None:
        """Waits until `duration` has passed since the job first got here. A negative one is 0."""
        milliseconds = span_from_now(duration, "duration") // 1_000
        self._call("sleep", name=checked_name(name), duration=milliseconds)

    def wait_for_event(self, name: str, timeout: Duration | None = None) -> Any:
        """Waits for `App.send_event`, and returns its value. Raises `WaitTimeoutError`.

        The job dies if it has received this event before. Use a signal in a loop.
        """
        return self._wait_for("event", name, timeout)

    def wait_for_signal(self, name: str, timeout: Duration | None = None) -> Any:
        """Consumes the next `Job.signal`, and returns its value. Raises `WaitTimeoutError`."""
        return self._wait_for("signal", name, timeout)

    def wait_for_any(
        self,
        name: str,
        *,
        events: Iterable[str] = (),
        signals: Iterable[str] = (),
        jobs: Iterable[Job[Any] | Id] = (),
        timeout: Duration | None = None,
    ) -> Winner:
        """Waits for the first of up to 1,000 events, signals and jobs. Raises `WaitTimeoutError`.

        `name` names this wait, as for a step. A signal is consumed only if it wins.
        """
        if any(isinstance(one, str) for one in (events, signals, jobs)):
            raise ConfigError("events, signals and jobs must be lists, not strings")
        handles = {str(id_of(one)): one for one in jobs}
        first = self._call(
            "wait_for_any",
            name=checked_name(name),
            events=[*map(checked_name, events)],
            signals=[*map(checked_name, signals)],
            jobs=[*handles],
            timeout=_limit(timeout),
        )
        if first["timed_out"]:
            raise WaitTimeoutError(f'nothing has ended the wait "{name}" in time')
        target, job = first["name"], first.get("result")
        result = self._typed_result(handles[target], job) if job else None
        sent = result.value if result else decode(_protocol.bytes_in(first, "value"))
        return Winner(first["winner"], target, sent, result)

    def wait_for_jobs(self, jobs: Iterable[Job[R] | Id]) -> list[JobResult[R]]:
        """Waits until up to 1,000 jobs have ended in any way, and returns their results."""
        jobs = list(jobs)
        results = self._call("wait_for_jobs", jobs=[str(id_of(job)) for job in jobs])["results"]
        return list(map(self._typed_result, jobs, results))

    def wait_for_job_group(self, group: JobGroup | str) -> JobGroupStatus:
        """Waits until a job group is complete."""
        ended = self._call("wait_for_job_group", name=name_of(group))
        return JobGroupStatus(True, ended["cancelled"], 0, ended["done"], ended["failed"])

    aparents = awaitable(parents)
    aadded = _awaitable_call("aadded", added)
    aremoved = _awaitable_call("aremoved", removed)
    asleep = _awaitable_call("asleep", sleep)
    async_wait_for_event = _awaitable_call("async_wait_for_event", wait_for_event)
    async_wait_for_signal = _awaitable_call("async_wait_for_signal", wait_for_signal)
    async_wait_for_any = _awaitable_call("async_wait_for_any", wait_for_any)
    async_wait_for_jobs = _awaitable_call("async_wait_for_jobs", wait_for_jobs)
    async_wait_for_job_group = _awaitable_call("async_wait_for_job_group", wait_for_job_group)

    def _check_return(self) -> None:
        """Call it when the task or middleware has returned.

        Raises any interruption again, and refuses a wait that was not awaited.
        """
        if self._has_asked and self._job.must_stop:
            self._raised_for = self._job.interruption
        self._has_asked = False
        if cause := self._job.forced_by or self._raised_for:
            raise interruption_for(cause)
        if self._calls:
            self._calls.refuse_unstarted()

    def _own_calls(self) -> Calls:
        with _creating_calls:
            self._calls = self._calls or Calls(self._job)
            return self._calls

    def _call(self, type: str, **members: object) -> _protocol.Message:
        if _is_in_async_call.get():
            return self._job.call(type, **members)
        with self._own_calls().call() as job:
            return job.call(type, **members)

    def _typed_result(self, job: Job[Any] | Id, stored: _protocol.Message) -> JobResult[Any]:
        try:
            return typed_result(job, _read_result(stored))
        except EncodeError as error:
            self._job.fail_attempt(f"{error}; let the annotation accept that value")

    def _wait_for(self, what: str, name: str, timeout: Duration | None) -> Any:
        reply = self._call(f"wait_for_{what}", name=checked_name(name), timeout=_limit(timeout))
        if reply["timed_out"]:
            raise WaitTimeoutError(f'the {what} "{name}" was not sent in time')
        return decode(_protocol.bytes_in(reply, "value"))


def _read_result(one: _protocol.Message) -> JobResult[Any]:
    value = read_value(_protocol.bytes_in(one, "value"))
    ended_at = to_datetime(round(one["ended_at"] * 1e3) if "ended_at" in one else None)
    return JobResult(_protocol.id_in(one), one["state"], value, one["error"], ended_at)


def _key(key: object) -> str:
    """The text of another object may have its address, or change with a deploy."""
    if not isinstance(key, str | int | UUID | None):
        raise ConfigError(f"a step's key must be a str, an int or a UUID, not {type(key).__name__}")
    return "" if key is None else checked_name(str(key))


def _limit(timeout: Duration | None) -> int | None:
    return None if timeout is None else span_from_now(timeout, "timeout") // 1_000
