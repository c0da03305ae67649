"""A running task's view of its job."""

from __future__ import annotations

import contextlib
import functools
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, Concatenate, ParamSpec, TypeVar, cast

from . import _native
from ._branches import Branches, in_step
from ._errors import ConfigError, WaitTimeoutError, interruption_for
from ._interrupts import cause_for_task, raise_if_due
from ._jobs import (
    Job,
    JobGroup,
    JobGroupStatus,
    JobResult,
    id_of,
    name_of,
    read_results,
    typed_result,
)
from ._pushes import NewJob, Push, connection_of, prepared
from ._replay import describe_arguments
from ._steps import Exceptions, Steps, raised_in_step
from ._tasks import Task
from ._values import Duration, Id, checked_name, decode, microseconds
from ._waiting import awaitable

P = ParamSpec("P")
R = TypeVar("R")

current: ContextVar[Delivery] = ContextVar("rowq.current_job")
_async_call: ContextVar[_native.Call] = ContextVar("rowq.async_call")
_creating_branches = threading.Lock()


def current_job() -> Delivery:
    """Returns the job that the calling task runs. Raises `ConfigError` outside a worker.

    It is a context variable, so pass the result to any thread that the task starts.
    """
    if (delivery := current.get(None)) is None:
        raise ConfigError("no job is running here: push the task instead of calling it")
    return delivery


def note_pushes(jobs: list[NewJob[Any]], push: Push) -> list[Job[Any]]:
    """Middleware that remembers the jobs which a replay of the calling task would push again."""
    raise_if_due()
    pushed = push(jobs)
    if (delivery := current.get(None)) and not in_step.get():
        pairs = zip(jobs, pushed, strict=False)
        delivery._unrecorded_pushes.update(
            job.id for new, job in pairs if new.options.get("unique_key") is None
        )
    return pushed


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
    method: Callable[Concatenate[Delivery, P], R], *, is_named: bool = True, has_value: bool = True
) -> Callable[Concatenate[Delivery, P], Coroutine[Any, Any, R]]:
    """Like `awaitable`, but the call belongs to the asyncio task and not to its helper thread.

    `is_named`: its first argument names a stored answer. `has_value`: it returns something that
    even a cancelled task must get.
    """

    @functools.wraps(method)
    async def variant(self: Delivery, /, *args: P.args, **kwargs: P.kwargs) -> R:
        name = (
            checked_name(cast(str, args[0] if args else kwargs.get("name"))) if is_named else None
        )
        async with self._own_branches().acall(name, is_step=False) as call:

            def work() -> R:
                _async_call.set(call)
                return method(self, *args, **kwargs)

            return await self._own_branches().off_loop(call, work, True, lambda _: has_value)

    variant.__doc__ = f"Like `{method.__name__}`, for coroutines."
    return variant


class Delivery:
    """One attempt at a job; see `current_job`. Thread safe, and valid until the task ends.

    A method that has to wait raises `Suspended`. The job then holds no worker and uses no attempt,
    and later runs again from its start. Values are JSON of at most 1 MiB, or the job dies.
    """

    __slots__ = (
        "__weakref__",
        "_branches",
        "_job",
        "_main",
        "_raised_for",
        "_task",
        "_unrecorded_pushes",
    )

    def __init__(self, task: Task[..., Any], job: _native.Job) -> None:
        self._task = task
        self._job = job
        self._main: object = threading.get_ident()  # or the asyncio task
        self._branches: Branches | None = None  # a task without steps does not pay for it
        self._unrecorded_pushes: set[Id] = set()
        self._raised_for = ""  # the cause for which `raise_if_stop_requested` has raised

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
        """True after a timeout, a cancellation or a lost claim, and while the worker stops."""
        return bool(cause_for_task(self._job))

    def raise_if_stop_requested(self) -> None:
        """Raises `Interrupted` if `stop_requested`. Only a timeout then uses an attempt.

        Once it has raised, the run cannot succeed, even if the task catches the exception.
        """
        if cause := cause_for_task(self._job):
            self._raised_for = cause
            raised_in_step.get([]).append(cause)
            raise interruption_for(cause)

    def set_progress(self, fraction: float, message: str = "") -> None:
        """Reports progress from 0 to 1 with the next heartbeat. Sends nothing itself."""
        self._job.set_progress(fraction, message)

    def log(self, text: str) -> None:
        """Adds a line to this run's log in the history. Bypasses `logging`, and prints nothing."""
        self._job.log(text.encode(errors="replace").decode())

    def parents(self) -> list[JobResult[Any]]:
        """Returns the results of the jobs in `after`, then of the members of `after_job_group`."""
        return read_results(_native.Call(self._job, 0, False, 0, None).parents())

    def step(self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Calls `function` and stores its value, or returns the value of an earlier run.

        A crash between the two repeats the call. If `function` raises and the task goes on to
        another step or wait, later runs get that exception again. The job dies if a later run has
        other arguments. Raises `Interrupted` if the job has to stop. A step cannot contain a step
        or a wait.
        """
        return self.using().step(name, function, *args, **kwargs)

    async def astep(
        self, name: str, function: Callable[P, Awaitable[R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Like `step`, for coroutines."""
        return await self.using().astep(name, function, *args, **kwargs)

    def using(
        self,
        *,
        max_attempts: int = 1,
        backoff: tuple[Duration, Duration] = (1, 3600),
        retry_on: Exceptions = Exception,
    ) -> Steps:
        """Gives a step its own retries: `job.using(max_attempts=5).step("charge", charge, order)`.

        The task sees only the exception of the last attempt, or one that is not among `retry_on`.
        `backoff` is the first and the longest delay, during which the job waits as in a sleep.
        """
        return Steps(
            self._own_branches(), self._task._signature.codec, max_attempts, backoff, retry_on
        )

    def push(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """A step that pushes prepared jobs exactly once, and keeps their results for this job."""
        new = prepared(jobs)
        if connection_of(new, None) is not None:
            raise ConfigError("a step pushes in its own transaction: omit the connection")
        arguments = describe_arguments(*(decode(one.payload.encode()) for one in new))

        def insert(fields: list[dict[str, Any]]) -> list[tuple[Id, str]]:
            kept = [one | {"keep_result": one.get("keep_result") or 0} for one in fields]
            with self._call(name) as call:
                return [(id, "inserted") for id in call.push(checked_name(name), arguments, kept)]

        pushed = self._task._publisher.through_middleware(new, insert)
        self._unrecorded_pushes.difference_update(job.id for job in pushed)
        return pushed

    def sleep(self, name: str, duration: Duration) -> None:
        """Waits until `duration` has passed since the job first got here."""
        with self._call(name) as call:
            call.sleep(checked_name(name), microseconds(duration, "duration"))

    def wait_for_event(self, name: str, timeout: Duration | None = None) -> Any:
        """Waits for `App.send_event`, and returns its value. Raises `WaitTimeoutError`.

        The job dies if it has received this event before. Use a signal in a loop.
        """
        with self._call(name) as call:
            if (value := call.wait_for_event(checked_name(name), _limit(timeout))) is None:
                raise WaitTimeoutError(f'the event "{name}" was not sent in time')
        return decode(value)

    def wait_for_signal(self, name: str, timeout: Duration | None = None) -> Any:
        """Consumes the next `Job.signal`, and returns its value. Raises `WaitTimeoutError`."""
        with self._call(name) as call:
            if (value := call.wait_for_signal(checked_name(name), _limit(timeout))) is None:
                raise WaitTimeoutError(f'the signal "{name}" was not sent in time')
        return decode(value)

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
        targets = (
            [*map(checked_name, events)],
            [*map(checked_name, signals)],
            [*map(id_of, handles.values())],
        )
        with self._call(name) as call:
            self._check_children(call, targets[2])
            if (first := call.wait_for_any(checked_name(name), *targets, _limit(timeout))) is None:
                raise WaitTimeoutError(f'nothing has ended the wait "{name}" in time')
        type, target, value, job = first
        result = typed_result(handles.get(target, target), read_results([job])[0]) if job else None
        sent = result.value if result else decode(value)
        return Winner(("event", "signal", "job")[type], target, sent, result)

    def wait_for_jobs(self, jobs: Iterable[Job[R] | Id]) -> list[JobResult[R]]:
        """Waits until up to 1,000 jobs have ended in any way, and returns their results."""
        jobs = list(jobs)
        ids = [id_of(job) for job in jobs]
        with self._call(None) as call:
            self._check_children(call, ids)
            results = read_results(call.wait_for_jobs(ids))
        return list(map(typed_result, jobs, results))

    def wait_for_job_group(self, group: JobGroup | str) -> JobGroupStatus:
        """Waits until a job group is complete."""
        with self._call(None) as call:
            return JobGroupStatus(*call.wait_for_job_group(name_of(group)))

    aparents = awaitable(parents)
    apush = _awaitable_call(push)
    asleep = _awaitable_call(sleep, has_value=False)
    await_for_event = _awaitable_call(wait_for_event)
    await_for_signal = _awaitable_call(wait_for_signal)
    await_for_any = _awaitable_call(wait_for_any)
    await_for_jobs = _awaitable_call(wait_for_jobs, is_named=False)
    await_for_job_group = _awaitable_call(wait_for_job_group, is_named=False)

    def _raise_if_swallowed(self) -> None:
        """Call it when the task or middleware has returned. Raises any interruption again."""
        if cause := self._job.forced_by or self._raised_for:
            raise interruption_for(cause)

    def _check_children(self, call: _native.Call, ids: list[Id]) -> None:
        if self._unrecorded_pushes.intersection(ids):
            call.kill_job(
                "the task waits for a job that it has pushed outside a step, so each replay would "
                'push another: use job.push("name", [task.prepare(...)])'
            )

    def _own_branches(self) -> Branches:
        with _creating_branches:
            self._branches = self._branches or Branches(self._job, self._main, self)
            return self._branches

    def _call(self, name: str | None) -> contextlib.AbstractContextManager[_native.Call]:
        if call := _async_call.get(None):
            return contextlib.nullcontext(call)
        return self._own_branches().call(name, blocks=True)


def _limit(timeout: Duration | None) -> int:
    return -1 if timeout is None else microseconds(timeout, "timeout")
