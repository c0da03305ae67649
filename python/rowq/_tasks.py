"""Tasks, and the jobs that are made from them.

A payload is a JSON object with the arguments by name, so other languages can read and write it.
"""

from __future__ import annotations

import functools
import inspect
import json
from collections.abc import Callable, Coroutine, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import (
    TYPE_CHECKING,
    Any,
    Generic,
    Literal,
    ParamSpec,
    Self,
    TypedDict,
    TypeVar,
    Unpack,
    overload,
)

from ._errors import ArgumentError, ConfigError, DeadLetter
from ._jobs import Group, Job, id_of, name_of
from ._values import Duration, Id, encode, from_datetime, microseconds

if TYPE_CHECKING:
    from ._app import App

P = ParamSpec("P")
R = TypeVar("R", covariant=True)
T = TypeVar("T")


class PushOptions(TypedDict, total=False):
    """The keywords of `Task.using`. None stands for the default.

    - `queue`: default "default".
    - `priority`: lower values run first. Default: 0.
    - `delay`, `due_at`: when the job is due, as a duration or an aware datetime. Default: now.
    - `expires`: the job never runs unless it starts within this time. Default: no deadline.
    - `partition_key`: its tenant or entity, for order, fairness and limits.
    - `headers`: JSON values that the task finds in `Delivery.headers`.
    - `unique_key`: up to 255 bytes. A queue has one unfinished job per key, whatever its kind.
    - `on_conflict`: "keep" (the default), "replace" or "follow" the job that has the key.
    - `unique_window`: keeps the key taken for this long, even if the job ends sooner.
    - `keep_result`: how long to keep the result; True is one day. Default: not at all.
    - `after`: jobs with `keep_result` that must succeed first. If one dies, so does this job.
    - `after_group`: likewise, a job group.
    - `run_anyway`: runs the job even if those have failed.
    - `group`: the job group that it joins.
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
    after_group: Group | str | None
    run_anyway: bool
    group: Group | str | None
    connection: object


def _to_native(name: str, value: Any) -> object:
    match name:
        case "keep_result" if isinstance(value, bool):
            return microseconds(timedelta(days=1), name) if value else None
        case "delay" | "expires" | "unique_window" | "keep_result":
            return microseconds(value, name)
        case "due_at":
            return from_datetime(value, name)
        case "headers":
            return encode(dict(value) if isinstance(value, Mapping) else value, "the headers")
        case "partition_key" if isinstance(value, int):
            return str(value)
        case "after":
            is_one = isinstance(value, str) or not isinstance(value, Iterable)
            return [id_of(job) for job in ([value] if is_one else value)]
        case "group" | "after_group":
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

    @property
    def arguments(self) -> dict[str, Any]:
        """The arguments by name."""
        return dict(json.loads(self.payload))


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
        group = job.options.get("group")
        if isinstance(group, Group) and group._is_entered and group._connection is not chosen:
            raise ConfigError("within `with`, pass the same connection to app.group() and its jobs")
    return chosen


class Task(Generic[P, R]):
    """A function that `App.task` has declared. Calling it runs it in place. Thread safe.

    `kind` is its name in the database, and `function` the undecorated function.
    """

    def __init__(self, app: App, function: Callable[P, R], kind: str) -> None:
        functools.update_wrapper(self, function, updated=())
        self.app = app
        self.function = function
        self.kind = kind
        self._options: PushOptions = {}
        self._native: dict[str, Any] = {"kind": kind}
        # A decorator may add or remove arguments, so only its own signature can be trusted.
        self._signature = inspect.signature(function, follow_wrapped=False)
        parameters = self._signature.parameters.values()
        self._positional = [p.name for p in parameters if p.kind < p.VAR_POSITIONAL]
        self._var_positional = next((p.name for p in parameters if p.kind == p.VAR_POSITIONAL), "")
        self._takes_names = all(
            p.kind not in (p.POSITIONAL_ONLY, p.VAR_POSITIONAL) for p in parameters
        )

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> R:
        return self.function(*args, **kwargs)

    def __reduce__(self) -> str:  # by name, like a function
        return self.function.__qualname__

    def __repr__(self) -> str:
        return f"<rowq.Task {self.kind}>"

    def using(self, **options: Unpack[PushOptions]) -> Self:
        """Returns a copy that pushes with these `PushOptions`. Raises `ConfigError`."""
        if unknown := options.keys() - PushOptions.__annotations__:
            known = ", ".join(PushOptions.__annotations__)
            raise ConfigError(f"there is no option {min(unknown)}; choose from {known}")
        changed = object.__new__(type(self))
        vars(changed).update(vars(self))
        changed._options = self._options | options
        changed._native = self._native | {
            name: None if value is None else _to_native(name, value)
            for name, value in options.items()
            if name != "connection"
        }
        return changed

    @overload
    def prepare(
        self: Task[P, Coroutine[Any, Any, T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> NewJob[T]: ...
    @overload
    def prepare(self, /, *args: P.args, **kwargs: P.kwargs) -> NewJob[R]: ...
    def prepare(self, /, *args: Any, **kwargs: Any) -> NewJob[Any]:
        """Makes a job for `App.push_many`, `App.schedule` or `Delivery.push`.

        Arguments are None, booleans, numbers, strings, lists, and dicts with string keys. A tuple
        arrives as a list. Raises `EncodeError` for any other or beyond 200 levels,
        and `ArgumentError`.
        """
        self._check_arguments(args, kwargs)
        named = dict(zip(self._positional, args, strict=False))
        if rest := args[len(named) :]:
            named[self._var_positional] = rest
        if clash := kwargs.keys() & {*named, self._var_positional}:
            raise ArgumentError(
                f"{self.kind} has a parameter named {min(clash)}: rename the keyword"
            )
        option = self._native.get
        if option("unique_key") is None and (option("on_conflict") or option("unique_window")):
            raise ConfigError("on_conflict and unique_window need a unique_key")
        payload = encode(named | kwargs, f"the arguments of {self.kind}")
        return NewJob(self.kind, payload, self._options, self._native)

    @overload
    def push(
        self: Task[P, Coroutine[Any, Any, T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> Job[T]: ...
    @overload
    def push(self, /, *args: P.args, **kwargs: P.kwargs) -> Job[R]: ...
    def push(self, /, *args: Any, **kwargs: Any) -> Job[Any]:
        """Pushes one job. Raises like `prepare` and `App.push_many`."""
        return self.app.push_many([self.prepare(*args, **kwargs)])[0]

    @overload
    async def apush(
        self: Task[P, Coroutine[Any, Any, T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> Job[T]: ...
    @overload
    async def apush(self, /, *args: P.args, **kwargs: P.kwargs) -> Job[R]: ...
    async def apush(self, /, *args: Any, **kwargs: Any) -> Job[Any]:
        """Like `push`, for coroutines."""
        return (await self.app.apush_many([self.prepare(*args, **kwargs)]))[0]

    def _check_arguments(self, args: Iterable[Any], kwargs: dict[str, Any]) -> None:
        try:
            self._signature.bind(*args, **kwargs)
        except TypeError as error:
            names = ", ".join(self._signature.parameters)
            raise ArgumentError(f"the arguments do not fit {self.kind}({names}): {error}") from None

    def _run(self, payload: bytes) -> Any:
        try:
            named = json.loads(payload.decode()) if payload else {}
        except (ValueError, RecursionError) as error:
            raise DeadLetter(f"the payload of {self.kind} is not JSON: {error}") from None
        if not isinstance(named, dict):
            raise DeadLetter(
                f"the payload of {self.kind} must be an object with its arguments by name"
            )
        args = []
        if not self._takes_names:
            for name in self._positional:
                if name not in named:
                    break
                args.append(named.pop(name))
            else:
                args += named.pop(self._var_positional, ())
        try:
            return self.function(*args, **named)
        except TypeError:
            self._check_arguments(args, named)
            raise
