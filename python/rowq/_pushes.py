"""Prepared jobs, and their way through the push middleware into the table."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Any, Generic, Literal, Self, TypeAlias, TypedDict, TypeVar, Unpack

from ._connector import Client, Write
from ._errors import ConfigError
from ._jobs import Job, JobGroup, ids_of, name_of
from ._signature import TaskSignature
from ._values import Duration, Id, PushOutcome, encode, from_datetime, microseconds, span_from_now

R = TypeVar("R", covariant=True)
T = TypeVar("T")

_MAX_KEY_BYTES = 255


class PushOptions(TypedDict, total=False):
    """The keywords of `Task.using`. None stands for the default.

    - `queue`: default "default".
    - `priority`: lower values run first. Default: 0.
    - `delay`, `due_at`: when the job is due, as a duration or an aware datetime. Default: now.
    - `expires`: no run starts after this time, not even a retry. Default: no deadline.
    - `partition_key`: its tenant or entity, for order, fairness and limits.
    - `headers`: JSON values that the task finds in `Delivery.headers`.
    - `unique_key`: in each queue, the task has one unfinished job per key. It must not be empty.
      It is stored as "KIND:KEY", or above 255 bytes as the hexadecimal SHA-256 of that text.
    - `on_conflict`: "keep" (the default), "replace" or "follow" the job that has the key.
    - `unique_window`: keeps the key taken for this long, even if the job ends sooner.
    - `keep_result`: how long to keep the result; True is one day. Default: not at all.
    - `after`: jobs with `keep_result` that must succeed first. If one dies, so does this job.
    - `after_job_group`: likewise, a job group.
    - `run_anyway`: runs the job even if those have failed.
    - `job_group`: the job group that it joins.
    - `connection`: a database client's connection, in whose transaction the job is inserted.
    """

    queue: str
    priority: int | None
    delay: Duration | None
    due_at: datetime | None
    expires: Duration | None
    partition_key: Id | None
    headers: Mapping[str, Any] | None
    unique_key: str | None
    on_conflict: Literal["keep", "replace", "follow"] | None
    unique_window: Duration | None
    keep_result: bool | Duration | None
    after: Iterable[Job[Any] | Id] | None
    after_job_group: JobGroup | str | None
    run_anyway: bool
    job_group: JobGroup | str | None
    connection: object


def native_options(options: PushOptions) -> dict[str, Any]:
    if unknown := options.keys() - PushOptions.__annotations__:
        known = ", ".join(PushOptions.__annotations__)
        raise ConfigError(f"there is no option {min(unknown)}; choose from {known}")
    return {
        name: None if value is None else _to_native(name, value)
        for name, value in options.items()
        if name != "connection"
    }


def _to_native(name: str, value: Any) -> object:
    match name:
        case "keep_result" if isinstance(value, bool):
            return microseconds(timedelta(days=1), name) if value else None
        case "delay" | "expires":
            return span_from_now(value, name)
        case "unique_window" | "keep_result":
            return microseconds(value, name)
        case "due_at":
            return from_datetime(value, name)
        case "headers":
            return encode(dict(value) if isinstance(value, Mapping) else value, "the headers")
        case "partition_key" if isinstance(value, int):
            return str(value)
        case "after":
            return ids_of(value)
        case "job_group" | "after_job_group":
            return name_of(value)
        case "on_conflict" if value not in ("keep", "replace", "follow"):
            raise ConfigError(f'on_conflict must be "keep", "replace" or "follow", not {value!r}')
    return value


@dataclass(frozen=True)
class NewJob(Generic[R]):
    """A job that has yet to be pushed; see `Task.prepare`. `payload` is JSON text."""

    kind: str
    payload: str
    options: PushOptions
    _native: dict[str, Any] = field(repr=False, compare=False)
    _signature: TaskSignature = field(repr=False, compare=False)

    @property
    def arguments(self) -> dict[str, Any]:
        """The arguments by name, as the task will get them."""
        return self._signature.arguments_of(self.payload)

    @property
    def headers(self) -> dict[str, Any]:
        """A copy of the option `headers`. Empty if there are none."""
        return dict(self.options.get("headers") or {})

    def using(self, **options: Unpack[PushOptions]) -> Self:
        """Returns a copy with these `PushOptions`, except `connection`. Raises `ConfigError`."""
        if "connection" in options:
            raise ConfigError("pass the connection to push_many(), or choose it in a Connector")
        native = self._native | native_options(options)
        return replace(self, options=self.options | options, _native=native)


def prepared(jobs: Iterable[NewJob[T]]) -> list[NewJob[T]]:
    new = list(jobs) if isinstance(jobs, Iterable) else None
    if new is None or not all(isinstance(job, NewJob) for job in new):
        raise ConfigError("expected prepared jobs, as in [task.prepare(arguments)]")
    return new


def connection_of(jobs: list[NewJob[Any]], given: object) -> object:
    """Returns the one connection that the jobs and their caller name, or None."""
    named = [given, *(job.options.get("connection") for job in jobs)]
    chosen = next((one for one in named if one is not None), None)
    if any(one is not None and one is not chosen for one in named):
        raise ConfigError("jobs that are pushed together must use one connection")
    for job in jobs:  # one connection would wait for the other's lock on the group
        group = job.options.get("job_group")
        if isinstance(group, JobGroup) and group._is_entered and group._connection is not chosen:
            raise ConfigError(
                "within `with`, pass the same connection to app.job_group() and its jobs"
            )
    return chosen


def fields_of(jobs: list[NewJob[Any]]) -> list[dict[str, Any]]:
    fields = [job._native | {"payload": job.payload} for job in jobs]
    if any(one.get("unique_key") is not None for one in fields):
        for job, one in zip(jobs, fields, strict=True):
            one["unique_key"] = _stored_key(job.kind, one.get("unique_key"))
        shared = [
            job._native | {"unique_key": job._native.get("unique_key") is None} for job in jobs
        ]
        if shared.count(shared[0]) < len(shared):
            raise ConfigError(
                "unique jobs that are pushed together must all have a key, and the same task and "
                "options: push them separately, on one connection if they must commit together"
            )
    return fields


def _stored_key(kind: str, key: object) -> object:
    """In the table, all kinds of a queue share their keys. The prefix gives each task its own."""
    if not (isinstance(key, str) and key):
        return key  # for the engine to refuse
    encoded = (text := f"{kind}:{key}").encode(errors="surrogatepass")
    return hashlib.sha256(encoded).hexdigest() if len(encoded) > _MAX_KEY_BYTES else text


Push: TypeAlias = Callable[[list[NewJob[Any]]], list[Job[Any]]]
PushMiddleware: TypeAlias = Callable[[list[NewJob[Any]], Push], list[Job[Any]]]
Insert: TypeAlias = Callable[[list[dict[str, Any]]], list[tuple[Id, PushOutcome]]]


class Publisher:
    def __init__(self, client: Client) -> None:
        self.client = client
        self.middleware: list[PushMiddleware] = []

    def push(self, jobs: Iterable[NewJob[T]], connection: object = None) -> list[Job[T]]:
        return self.client.write(*self._plan(prepared(jobs), connection))

    async def apush(self, jobs: Iterable[NewJob[T]], connection: object = None) -> list[Job[T]]:
        return await self.client.awrite(*self._plan(prepared(jobs), connection))

    def through_middleware(self, jobs: list[NewJob[T]], insert: Insert) -> list[Job[T]]:
        return self._through(self.middleware, jobs, insert)

    # As a nested function, this would be a reference cycle, and keep a closed app's connections.
    def _through(
        self, rest: list[PushMiddleware], jobs: list[NewJob[Any]], insert: Insert
    ) -> list[Job[Any]]:
        if not (rest and jobs):
            pairs = zip(jobs, insert(fields_of(jobs)), strict=False)
            return [Job(self.client, *pushed, job._signature) for job, pushed in pairs]
        pushed = rest[0](jobs, lambda changed: self._through(rest[1:], prepared(changed), insert))
        if not isinstance(pushed, list):
            raise ConfigError("push middleware must be a `def` that returns push(jobs)")
        return pushed

    def _plan(self, jobs: list[NewJob[T]], given: object) -> tuple[object, Write[list[Job[T]]]]:
        return connection_of(jobs, given), lambda engine, session: self.through_middleware(
            jobs, lambda fields: engine.push(fields, session)
        )
