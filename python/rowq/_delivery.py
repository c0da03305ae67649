"""A running task's view of its job."""

from __future__ import annotations

import contextlib
import inspect
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar, cast

from . import _native
from ._errors import ConfigError, DeadLetter, EncodeError, Interrupted, WaitTimeoutError
from ._jobs import Group, GroupStatus, Job, JobResult, id_of, name_of, read_results
from ._tasks import NewJob, connection_of, prepared
from ._values import Duration, Id, checked_name, decode, encode, microseconds
from ._waiting import awaitable, in_thread

if TYPE_CHECKING:
    from ._app import App

P = ParamSpec("P")
R = TypeVar("R")

current: ContextVar[Delivery] = ContextVar("rowq.current_job")
_in_step = ContextVar("rowq.in_step", default=False)


def current_job() -> Delivery:
    """Returns the job that the calling task runs. Raises `ConfigError` outside a worker.

    It is a context variable, so pass the result to any thread that the task starts.
    """
    if (delivery := current.get(None)) is None:
        raise ConfigError("no job is running here: push the task instead of calling it")
    return delivery


def encode_final(value: object, what: str) -> str:
    """Another attempt would repeat the work, only to produce such a value again."""
    try:
        return encode(value, what)
    except EncodeError as error:
        raise DeadLetter(str(error)) from None


class Delivery:
    """One attempt at a job; see `current_job`. Thread safe, and valid until the task ends.

    A method that has to wait raises `Suspended`. The job then holds no worker and uses no attempt,
    and later runs again from its start. Values are JSON of at most 1 MiB, or the job dies.
    """

    __slots__ = ("_app", "_job")

    def __init__(self, app: App, job: _native.Job) -> None:
        self._app = app
        self._job = job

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
    def headers(self) -> dict[str, Any]:
        """Empty if there are none."""
        headers = decode(self._job.headers.encode())
        return headers if isinstance(headers, dict) else {}

    @property
    def stop_requested(self) -> bool:
        """True after a timeout, a cancellation or a lost claim, and while the worker stops."""
        return bool(self._job.interruption)

    def raise_if_stop_requested(self) -> None:
        """Raises `Interrupted` if `stop_requested`. Only a timeout then uses an attempt."""
        if cause := self._job.interruption:
            raise Interrupted(cause)

    def set_progress(self, fraction: float, message: str = "") -> None:
        """Reports progress from 0 to 1 with the next heartbeat. Sends nothing itself."""
        self._job.set_progress(fraction, message)

    def parents(self) -> list[JobResult[Any]]:
        """Returns the results of the jobs in `after`, and then of the members of `after_group`."""
        return read_results(self._job.parents())

    def step(self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Calls `function` and stores its value, or returns the value of an earlier attempt.

        A crash between the two repeats the call. A step cannot contain a step or a wait.
        """
        if (stored := self._outside_step().find_step(checked_name(name))) is None:
            with _inside_step():
                stored = self._store(name, function(*args, **kwargs))
        return cast(R, decode(stored))

    async def astep(
        self, name: str, function: Callable[P, Awaitable[R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Like `step`, for coroutines."""
        if (
            stored := await in_thread(lambda: self._outside_step().find_step(checked_name(name)))
        ) is None:
            with _inside_step():
                called = function(*args, **kwargs)
                value = await called if inspect.isawaitable(called) else called
            stored = await in_thread(lambda: self._store(name, value))
        return cast(R, decode(stored))

    def push(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """A step that pushes prepared jobs exactly once, and keeps their results for this job."""
        new = prepared(jobs)
        fields = [
            one | {"keep_result": one.get("keep_result") or 0} for one in self._app._fields(new)
        ]
        if connection_of(new, None) is not None:
            raise ConfigError("a step pushes in its own transaction: omit the connection")
        ids = self._outside_step().push_step(checked_name(name), fields)
        return self._app._pushed(new, [(id, "inserted") for id in ids])

    def sleep(self, name: str, duration: Duration) -> None:
        """Waits until `duration` has passed since the job first got here."""
        self._outside_step().sleep(checked_name(name), microseconds(duration, "duration"))

    def wait_for_event(self, name: str, timeout: Duration | None = None) -> Any:
        """Waits for `App.send_event`, and returns its value. Raises `WaitTimeoutError`."""
        limit = -1 if timeout is None else microseconds(timeout, "timeout")
        if (value := self._outside_step().wait_for_event(checked_name(name), limit)) is None:
            raise WaitTimeoutError(f'the event "{name}" was not sent in time')
        return decode(value)

    def wait_for(self, jobs: Iterable[Job[R] | Id]) -> list[JobResult[R]]:
        """Waits until up to 1,000 jobs have ended in any way, and returns their results.

        C++ and the CLI call this `await`, which Python reserves.
        """
        return read_results(self._outside_step().await_jobs([id_of(job) for job in jobs]))

    def wait_for_group(self, group: Group | str) -> GroupStatus:
        """Waits until a job group is complete."""
        return GroupStatus(*self._outside_step().await_group(name_of(group)))

    aparents = awaitable(parents)
    apush = awaitable(push)
    asleep = awaitable(sleep)
    await_for_event = awaitable(wait_for_event)
    await_for = awaitable(wait_for)
    await_for_group = awaitable(wait_for_group)

    @property
    def _must_cancel(self) -> bool:
        return self._job.interruption not in ("", "stopping")

    def _outside_step(self) -> _native.Job:
        if _in_step.get():
            raise ConfigError("a step cannot contain a step or a wait: put one after the other")
        return self._job

    def _store(self, name: str, value: object) -> bytes:
        return self._job.store_step(name, encode_final(value, f'the value of the step "{name}"'))


@contextlib.contextmanager
def _inside_step() -> Iterator[None]:
    token = _in_step.set(True)
    try:
        yield
    finally:
        _in_step.reset(token)
