"""Handles for jobs and job groups that have been pushed."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import TYPE_CHECKING, Any, Generic, Self, TypeVar, cast

from ._connector import Client
from ._errors import ConfigError, ConnectError, EncodeError, JobFailedError
from ._history import History, RunRecord
from ._signature import TaskSignature
from ._values import (
    Duration,
    Id,
    JobState,
    PushOutcome,
    ResultState,
    checked_name,
    decode,
    encode,
    to_datetime,
)
from ._waiting import awaitable, in_thread, pauses

if TYPE_CHECKING:
    from ._native import Engine, _Info, _Result
    from ._sessions import Session

R = TypeVar("R", covariant=True)

# The result of a Django task is an object with what Django needs. This member has the task's value.
_WRAPPED_VALUE = "rowq_value"
# In format 0, that member is "value", and only its neighbours tell it from a task's own.
_WRAPPER_OF_FORMAT_0 = frozenset(
    ("value", "args", "kwargs", "kind", "queue", "worker", "last_attempted_at", "finished_at")
)


@dataclass(frozen=True)
class JobResult(Generic[R]):
    """What has become of a job whose result is kept.

    `state` is "pending", "done", "dead", "cancelled", "expired", "deleted" or "dropped". `value` is
    what a done job has returned, decoded if it is JSON. `error` says why any other has ended, or
    why the value could not be kept or converted.
    """

    id: Id
    state: ResultState
    value: R | None
    error: str
    ended_at: datetime | None

    def get(self) -> R:
        """Returns the value, or raises `JobFailedError` if there is an error or no end yet."""
        if self.state != "done" or self.error:
            raise JobFailedError(f"job {self.id} is {self.state}: {self.error}")
        return cast(R, self.value)


def read_value(stored: bytes | None) -> Any:
    value = decode(stored)
    if not isinstance(value, dict):
        return value
    return value.get("value" if value.keys() >= _WRAPPER_OF_FORMAT_0 else _WRAPPED_VALUE, value)


def read_results(rows: list[_Result]) -> list[JobResult[Any]]:
    return [
        JobResult(id, state, read_value(value), error, to_datetime(ended_at))
        for id, state, value, error, ended_at in rows
    ]


@dataclass(frozen=True)
class JobInfo:
    """A job's row, as `rowq show` prints it.

    `state` is a `JobState`. `errors` has the message and the worker of recent failures, oldest
    first. `progress` is the latest fraction and message of a running job, but is None in a list.
    """

    id: Id
    state: JobState
    kind: str
    queue: str
    attempt: int | None
    due_at: datetime | None
    arguments: Any
    errors: list[tuple[str, str]]
    progress: tuple[float, str] | None
    partition_key: str | None = None


def read_info(row: _Info) -> JobInfo:
    return JobInfo(*row[:5], to_datetime(row[5]), decode(row[6]), *row[7:])


@dataclass(frozen=True)
class Job(Generic[R]):
    """A pushed job. Store its `id`, and get it back with `Task.job`. Thread safe.

    `outcome` is "inserted" or, with a unique key, "replaced", "deferred" or "duplicate". The `id`
    of a duplicate is that of the existing job.
    """

    _client: Client = field(repr=False)
    id: Id
    outcome: PushOutcome = field(default="inserted", compare=False)
    _signature: TaskSignature | None = field(default=None, repr=False, compare=False)

    def status(self) -> JobResult[R]:
        """Returns the result so far. Raises `NotFoundError` unless it is kept."""
        [result] = read_results(self._client.engine().results([self.id]))
        try:
            return typed_result(self, result)
        except EncodeError as error:
            return replace(result, value=None, error=str(error))

    def _stored_result(self) -> Any:
        """Returns the value as plain JSON, with any object that wraps it."""
        [(_, _, stored, _, _)] = self._client.engine().results([self.id])
        return decode(stored)

    def result(self, timeout: Duration | None = None) -> R:
        """Waits for the job, by default for ever, and returns what its task has returned.

        Raises `JobFailedError`, `WaitTimeoutError`, or `NotFoundError` without `keep_result`.
        A task should call `Delivery.wait_for_jobs` instead, which frees its worker.
        """
        waits, status = pauses(timeout, f"job {self.id}"), self.status()
        while status.state == "pending":
            time.sleep(next(waits))
            status = self._refreshed(status)
        return status.get()

    async def aresult(self, timeout: Duration | None = None) -> R:
        """Like `result`, for coroutines."""
        waits = pauses(timeout, f"job {self.id}")
        status = pending = await in_thread(self.status)
        while status.state == "pending":
            await asyncio.sleep(next(waits))
            status = await in_thread(lambda: self._refreshed(pending))
        return status.get()

    def _refreshed(self, last: JobResult[R]) -> JobResult[R]:
        try:
            return self.status()
        except ConnectError:  # a wait outlasts an outage
            return last

    def show(self) -> JobInfo | None:
        """Returns the job's row, or None if there is none. An ack usually deletes the row."""
        row = self._client.engine().show(self.id)
        return read_info(row) if row else None

    def runs(self, limit: int = 20) -> list[RunRecord]:
        """Returns the job's runs from the history, newest first, even if its row is gone."""
        return History(self._client).runs(job=self.id, limit=limit)

    def push_again(self) -> Job[Any]:
        """Pushes a copy of this finished job, in a transaction of its own. It keeps no result.

        Raises `NotFoundError` if the history has no record of the job, and `ConfigError` if it is
        unfinished or its arguments were not kept.
        """
        return Job(self._client, *self._client.engine().push_again(self.id))

    def cancel(self) -> bool:
        """Cancels the job, and waits up to 3 s if it is running. False if it had ended."""
        return self._client.engine().cancel(self.id) not in ("finished", "not_found")

    def redrive(self) -> bool:
        """Runs a dead, cancelled or expired job again, from attempt 1. False for any other."""
        return self._client.engine().change_jobs("redrive", {"ids": [self.id]}, False) > 0

    def signal(self, name: str, value: object = None, *, connection: object = None) -> None:
        """Sends the job a message for `Delivery.wait_for_signal`. `connection` is as for a push.

        Signals with one name queue in order, are consumed once, and last as long as the job.
        Raises `NotFoundError` if the job is done or does not exist.
        """
        self._client.write(connection, self._signalling(name, value))

    async def asignal(self, name: str, value: object = None, *, connection: object = None) -> None:
        """Like `signal`, for coroutines."""
        await self._client.awrite(connection, self._signalling(name, value))

    def _signalling(self, name: str, value: object) -> Callable[[Engine, Session | None], None]:
        name, text = checked_name(name), encode(value, "the signal's value")
        return lambda engine, session: engine.send_signal(self.id, name, text, session)

    async def astatus(self) -> JobResult[R]:
        """Like `status`, for coroutines."""
        return await in_thread(self.status)

    ashow = awaitable(show)
    aruns = awaitable(runs)
    apush_again = awaitable(push_again)
    aredrive = awaitable(redrive)
    acancel = awaitable(cancel)


def typed_result(job: Job[Any] | Id, result: JobResult[Any]) -> JobResult[Any]:
    """Only a handle that knows its task can convert the value. Raises `EncodeError`."""
    if not isinstance(job, Job) or job._signature is None or result.value is None:
        return result
    what = f"the result of job {result.id}"
    return replace(result, value=job._signature.result.decode(result.value, what))


def ids_of(jobs: Any) -> list[Id]:
    is_one = isinstance(jobs, str) or not isinstance(jobs, Iterable)
    return [id_of(job) for job in ([jobs] if is_one else jobs)]


def id_of(job: Job[Any] | Id) -> Id:
    if isinstance(job, Job):
        return job.id
    if not isinstance(job, (int, str)) or isinstance(job, bool):
        raise ConfigError(f"expected a pushed job or its id, not {type(job).__name__}")
    return job if isinstance(job, int) and job.bit_length() < 64 else checked_name(str(job))


@dataclass(frozen=True)
class JobGroupStatus:
    """Whether a job group takes members, and how many it has in each state."""

    closed: bool
    cancelled: bool
    pending: int
    done: int
    failed: int

    @property
    def complete(self) -> bool:
        """It is closed, and all members have ended."""
        return self.closed and not self.pending

    @property
    def succeeded(self) -> bool:
        """It is complete, was not cancelled, and no member has failed."""
        return self.complete and not self.cancelled and not self.failed


@dataclass
class JobGroup:
    """A job group, which jobs join with the option `job_group`. Thread safe.

    `with` and `async with` open it, and close it unless the block raises. All methods but `open`
    raise `NotFoundError` if it does not exist.
    """

    _client: Client = field(repr=False)
    name: str
    _connection: object = field(repr=False)
    _is_entered: bool = field(default=False, repr=False)

    def open(self) -> None:
        """Creates the group unless it exists, as pushing a member does."""
        self._client.write(self._connection, self._open)

    def close(self) -> None:
        """Lets the group complete. Waits for other transactions that have added members."""
        self._client.write(self._connection, self._close)

    def cancel(self) -> None:
        """Closes the group and cancels its unfinished members."""
        self._client.engine().cancel_job_group(self.name)

    def status(self) -> JobGroupStatus:
        """Counts the members."""
        return JobGroupStatus(*self._client.engine().job_group(self.name))

    def results(self, timeout: Duration | None = None) -> list[JobResult[Any]]:
        """Waits until the group is complete, and returns its members' results in their order.

        Raises `WaitTimeoutError`. Default: no timeout.
        """
        waits = pauses(timeout, f'the job group "{self.name}"')
        while not self.status().complete:
            time.sleep(next(waits))
        return read_results(self._client.engine().job_group_results(self.name))

    async def aresults(self, timeout: Duration | None = None) -> list[JobResult[Any]]:
        """Like `results`, for coroutines."""
        waits = pauses(timeout, f'the job group "{self.name}"')
        while not (await self.astatus()).complete:
            await asyncio.sleep(next(waits))
        return read_results(
            await in_thread(lambda: self._client.engine().job_group_results(self.name))
        )

    async def aopen(self) -> None:
        """Like `open`, for coroutines."""
        await self._client.awrite(self._connection, self._open)

    async def aclose(self) -> None:
        """Like `close`, for coroutines."""
        await self._client.awrite(self._connection, self._close)

    acancel = awaitable(cancel)
    astatus = awaitable(status)

    def __enter__(self) -> Self:
        self.open()
        self._is_entered = True
        return self

    def __exit__(self, raised: object, *_: object) -> None:
        self._is_entered = False
        if raised is None:
            self.close()

    async def __aenter__(self) -> Self:
        await self.aopen()
        self._is_entered = True
        return self

    async def __aexit__(self, raised: object, *_: object) -> None:
        self._is_entered = False
        if raised is None:
            await self.aclose()

    def _open(self, engine: Engine, session: Session | None) -> None:
        engine.open_job_group(self.name, session)

    def _close(self, engine: Engine, session: Session | None) -> None:
        engine.close_job_group(self.name, session)


def name_of(group: JobGroup | str) -> str:
    return group.name if isinstance(group, JobGroup) else checked_name(group)
