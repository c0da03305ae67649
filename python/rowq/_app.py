"""The application: its tasks, queues, schedules and extensions."""

from __future__ import annotations

import functools
import inspect
import os
import sys
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from pathlib import Path
from typing import (
    Any,
    Literal,
    ParamSpec,
    TypeAlias,
    TypeVar,
    Unpack,
    overload,
)

from . import _native
from ._codec import Codec
from ._connector import Client, Connector, Write
from ._control import OMITTED, Control, limit_fields
from ._delivery import Delivery
from ._errors import ConfigError
from ._history import History
from ._hooks import DeclaredHook, Hook
from ._job_list import Jobs
from ._jobs import Job, JobGroup, id_of
from ._option_types import ConnectionOptions, KindOptions, QueueOptions
from ._options import declared, reject_unknown
from ._pushes import NewJob, Publisher, PushMiddleware, fields_of, prepared
from ._tasks import Exceptions, Handler, Task
from ._values import Duration, Id, checked_name, encode, microseconds

P = ParamSpec("P")
R = TypeVar("R")
RunMiddleware: TypeAlias = Callable[[Delivery], AbstractContextManager[object]]
CoroutineMiddleware: TypeAlias = Callable[[Delivery], AbstractAsyncContextManager[object]]

_OUTCOMES_OF_HOOKS = {
    "on_success": "succeeded",
    "on_retry": "failed",
    "on_failure": "dead",
    "on_death": None,
}


class TaskOptions(KindOptions, total=False):
    kind: str
    aliases: Sequence[str]
    queue: str
    priority: int
    keep_result: bool | Duration
    retry_on: Exceptions
    codec: Codec
    on_success: Hook
    on_retry: Hook
    on_failure: Hook
    on_death: Hook


class App:
    """A set of tasks and their job table. Connects on first use, and again after a fork.

    - `db`: a URL such as "postgresql://user@host/db", "mysql://user@host/db" or "sqlite:path".
      Default: the variable ROWQ_DB, or else the database of `config`, or else "sqlite:rowq.db".
      Only a worker or `rowq init` creates that default file; until then, a push raises
      `ConfigError`. So does an empty ROWQ_DB, if nothing else names a database.
      A `Connector` replaces this and the next six arguments.
    - `table`: a table that `rowq init` would create, or one that `config` describes.
      It needs `queue` and `kind` columns. Default: that of `[defaults]`, or else "rowq_jobs".
    - `order`: the [order](../guides/python/workers.md#run-jobs-in-order) of all queues, with which
      a missing table is created. Default: that of the table, or else none.
    - `config`: a [configuration file](../guides/python/workers.md#the-configuration-file). Raises
      `ConfigError` if it is invalid.
    - `options`: the [options of connections](options.md#connections), such as
      `pool_size`. They override the file.
    - `create_tables`: whether to create a missing table, with the control tables.
    - `allow_replication`: whether to create tables that a PostgreSQL
      [publication](postgresql.md#logical-replication) would include. If not, that raises
      `ConfigError`.
    - `codec`: converts arguments and results. Default: `Codec()`.

    Whatever uses the database may raise `ConnectError`, `SchemaError` or `DatabaseError`.
    Thread safe, but declare tasks, queues, schedules and extensions before a worker starts.
    """

    def __init__(
        self,
        db: str | Connector | None = None,
        *,
        table: str | None = None,
        order: str | None = None,
        config: str | os.PathLike[str] = "",
        create_tables: bool = True,
        allow_replication: bool = False,
        codec: Codec | None = None,
        **options: Unpack[ConnectionOptions],
    ) -> None:
        if not isinstance(db, Connector):
            db = Connector(
                db,
                table=table,
                order=order,
                config=config,
                create_tables=create_tables,
                allow_replication=allow_replication,
                **options,
            )
        elif table or order or config or options or allow_replication or not create_tables:
            raise ConfigError("pass the table and the options of connections to the Connector")
        self._client = Client(db)
        self._publisher = Publisher(self._client)
        self._codec = codec or Codec()
        self._handlers: dict[str, Handler] = {}
        self._schedules: dict[str, dict[str, Any]] = {}
        self._queue_options: dict[str, dict[str, Any]] = {}
        self._limits: dict[tuple[str, bool, str | None], dict[str, Any]] = {}
        self._run_middleware: list[RunMiddleware] = []
        self._coroutine_middleware: list[CoroutineMiddleware] = []
        self._hooks: list[DeclaredHook] = []
        self._start_hooks: list[Callable[[], object]] = []
        self._stop_hooks: list[Callable[[], object]] = []

    @overload
    def task(self, function: Callable[P, R], /, **options: Unpack[TaskOptions]) -> Task[P, R]: ...
    @overload
    def task(self, /, **options: Unpack[TaskOptions]) -> Callable[[Callable[P, R]], Task[P, R]]: ...
    def task(self, function: Any = None, /, **options: Unpack[TaskOptions]) -> Any:
        """Declares a `def` or `async def` as a task: `@app.task` or `@app.task(timeout=60)`.

        - `kind`: its name in the database. Default: "module.function".
        - `aliases`: former kinds, whose jobs it also runs.
        - `queue`, `priority`, `keep_result`, `expires`: the defaults of these `PushOptions`.
        - `retry_on`: the exceptions to retry. Others, except rowq's own database errors, make
          the job dead. Default: all.
        - `on_success`, `on_retry`, `on_failure`, `on_death`: hooks for this task alone.
        - `codec`: replaces that of the app.
        - the [options of kinds](options.md#kinds), such as `max_attempts`, `backoff`
          and `timeout`.

        Raises `ConfigError` for an invalid option, or a kind that another function has.
        """
        reject_unknown("a task", options, TaskOptions)
        if function is None:
            return functools.partial(self.task, **options)
        if not inspect.isroutine(function) or _is_generator(function):
            raise ConfigError(f"a task must be a function that does not yield, not {function!r}")
        kind, codec = (
            options.get("kind", _default_kind(function)),
            options.get("codec", self._codec),
        )
        task = Task(self._publisher, function, kind, codec).using(
            queue=options.get("queue", "default"),
            priority=options.get("priority"),
            keep_result=options.get("keep_result"),
            expires=options.get("expires"),
        )
        handler = _handler_for(task, options)
        aliases = options.get("aliases") or ()
        for kind in (task.kind, *([aliases] if isinstance(aliases, str) else aliases)):
            other = self._handlers.get(checked_name(kind), handler).task.function
            if other != function and not _is_reimport(function, other):
                raise ConfigError(f'another task has the kind "{kind}": give this one its own')
            self._handlers[kind] = handler
        self._hooks = [one for one in self._hooks if one.kind != task.kind]  # of an earlier import
        for name in options.keys() & _OUTCOMES_OF_HOOKS:
            self._add_hook(name, options.get(name), task.kind)
        return task

    def external(self, kind: str, *, queue: str = "default") -> Task[..., Any]:
        """Returns a task that another program runs. Its keyword arguments become a JSON object."""

        def elsewhere(**arguments: object) -> None:
            raise ConfigError(f"{kind} belongs to another program, and can only be pushed")

        return Task(self._publisher, elsewhere, kind, self._codec).using(queue=queue)

    def queue(
        self, name: str, *, priority: int = 0, weight: int = 1, **options: Unpack[QueueOptions]
    ) -> None:
        """Declares a [queue](../guides/python/workers.md#queues-and-limits).

        Workers serve it even without tasks.

        - `priority`: a queue gets a worker only while those with lower values have no due job.
        - `weight`: its share of the jobs among queues of equal priority, from 1 to 1,000,000.
        - the [options of subscriptions](options.md#subscriptions), such as
          `order`, `fair` and `keep_dead`. `workers` gives the queue workers of its own.

        A further call for the queue adds to its options. Raises `ConfigError`.
        """
        if misplaced := options.keys() & KindOptions.__annotations__:
            raise ConfigError(f"{min(misplaced)} is an option of a task: pass it to @app.task")
        reject_unknown("a queue", options, QueueOptions)
        if not (isinstance(priority, int) and isinstance(weight, int) and 1 <= weight <= 10**6):
            raise ConfigError("priority must be a whole number, and weight from 1 to 1,000,000")
        values = declared(options)
        own = self._queue_options.setdefault(checked_name(name), {"options": {}})
        own["options"] |= values
        if (priority, weight) != (0, 1):
            own.update(priority=priority, weight=weight)

    def limit(
        self,
        queue: str = "default",
        *,
        concurrency: int | None = None,
        rate: str | None = None,
        burst: int | None = None,
        per_partition_key: bool = False,
        partition_key: Id = OMITTED,
    ) -> None:
        """Declares a [limit](../guides/limits.md) for a queue, across all workers.

        `concurrency` is the number of jobs that run at once, and `rate` a text such as "100/1m".
        `burst` is the number of jobs that may start at once after a lull, as in `rowq limit`.
        Of the live workers that declare it, the one that has started last wins, and `rowq limit`
        overrides them all. It stays when they stop. `partition_key` gives one key its own values.
        Raises `ConfigError`.
        """
        fields = limit_fields(
            queue,
            partition_key,
            concurrency=concurrency,
            rate=rate,
            burst=burst,
            per_partition_key=per_partition_key,
        )
        _native.check_limit(fields)
        subject = queue, per_partition_key, fields.get("partition_key")
        if self._limits.setdefault(subject, fields) != fields:
            raise ConfigError(f'the queue "{queue}" has such a limit: give its values in one call')

    def schedule(
        self,
        name: str,
        job: NewJob[Any],
        *,
        cron: str = "",
        every: Duration | None = None,
        time_zone: str = "UTC",
        missed: Literal["skip", "one", "all"] = "one",
        overlap: Literal["allow", "skip"] = "allow",
    ) -> None:
        """Has the workers push `job` at the times of `cron`, or `every` so often.

        It runs while a worker whose code declares it does, so you can
        [remove or rename it](../guides/schedules.md#removing-and-renaming) in any release.
        `missed` says which runs to make up after downtime, and `overlap` what to do while the
        previous job is unfinished. No result is kept. Raises `ConfigError`.
        """
        fields = fields_of(prepared([job]))[0]
        allowed = {"queue", "priority", "partition_key", "headers", "keep_result", "expires"}
        if other := {key for key, value in job.options.items() if value is not None} - allowed:
            raise ConfigError(f"a scheduled job cannot have the option {min(other)}")
        if missed not in ("skip", "one", "all") or overlap not in ("allow", "skip"):
            raise ConfigError('missed is "skip", "one" or "all", and overlap "allow" or "skip"')
        fields.update(name=name, cron=cron, time_zone=time_zone, missed=missed, overlap=overlap)
        fields["every"] = None if every is None else microseconds(every, "every")
        fields["headers"] = job.options.get("headers")
        _native.check_schedule(fields)
        if self._schedules.setdefault(name, fields) != fields:
            raise ConfigError(f'there is already a schedule "{name}": choose another name')

    def push_many(self, jobs: Iterable[NewJob[R]], *, connection: object = None) -> list[Job[R]]:
        """Pushes all of the prepared jobs or none, and returns them in order.

        With `connection`, they commit with its transaction, and its client's own exceptions pass
        through. Jobs with unique keys must agree in their task and all other options. Raises
        `ConfigError` for an invalid option, and `NotFoundError` for an unknown parent.
        """
        return self._publisher.push(jobs, connection)

    async def apush_many(
        self, jobs: Iterable[NewJob[R]], *, connection: object = None
    ) -> list[Job[R]]:
        """Like `push_many`, for coroutines."""
        return await self._publisher.apush(jobs, connection)

    def job(self, id: Id) -> Job[Any]:
        """Returns a handle for the job with this id, without checking that it exists."""
        return Job(self._client, id_of(id))

    @property
    def jobs(self) -> Jobs:
        """Lists, cancels and redrives jobs: `app.jobs.redrive(kind=send_mail)`."""
        return Jobs(self._client, self.tasks)

    @property
    def control(self) -> Control:
        """Pauses and limits at run time: `app.control.pause(partition_key=customer.id)`."""
        return Control(self._client)

    @property
    def history(self) -> History:
        """The past runs of all jobs, with their times and logs."""
        return History(self._client)

    def job_group(self, name: str, *, connection: object = None) -> JobGroup:
        """Returns a handle for a job group. A name is used once, so put the subject into it.

        With `connection`, it is opened and closed in that connection's transaction.
        """
        return JobGroup(self._client, checked_name(name), connection)

    def send_event(self, name: str, value: object = None, *, connection: object = None) -> bool:
        """Stores an event, and wakes its waiters. Returns False if it had been sent before.

        It stays for 7 days, and then while a job that was pushed by that time may still run.
        """
        return self._client.write(connection, _sending(name, value))

    async def asend_event(
        self, name: str, value: object = None, *, connection: object = None
    ) -> bool:
        """Like `send_event`, for coroutines."""
        return await self._client.awrite(connection, _sending(name, value))

    def push_middleware(self, middleware: PushMiddleware) -> PushMiddleware:
        """Passes every push through `middleware(jobs, push)`, which returns `push(jobs)`.

        It may change the list of `NewJob`s, or raise to refuse them. The first one added is
        outermost. See [extending](../guides/python/extending.md).
        """
        self._publisher.middleware.append(middleware)
        return middleware

    def run_middleware(self, manager: RunMiddleware) -> RunMiddleware:
        """Runs every task within `with manager(delivery):`. The first one added is outermost."""
        self._run_middleware.append(manager)
        return manager

    def coroutine_middleware(self, manager: CoroutineMiddleware) -> CoroutineMiddleware:
        """Runs every `async def` within `async with manager(delivery):`, inside all others."""
        self._coroutine_middleware.append(manager)
        return manager

    def on_success(self, hook: Hook) -> Hook:
        """Calls `hook` with a `JobEvent` after the success of any job has committed."""
        return self._add_hook("on_success", hook)

    def on_retry(self, hook: Hook) -> Hook:
        """Likewise after an exception or a timeout, if the job will be retried."""
        return self._add_hook("on_retry", hook)

    def on_failure(self, hook: Hook) -> Hook:
        """Likewise after the last attempt. It gets the exception, but a crash can lose it."""
        return self._add_hook("on_failure", hook)

    def on_death(self, hook: Hook) -> Hook:
        """Calls `hook` in a [job of its own](../guides/outcomes.md#death-hooks).

        That happens if a job dies or expires.
        """
        return self._add_hook("on_death", hook)

    def on_worker_start(self, hook: Callable[[], R]) -> Callable[[], R]:
        """Calls `hook` in each worker process before its first job. An exception fails the start.

        An `async def` runs on the event loop of the tasks.
        """
        self._start_hooks.append(hook)
        return hook

    def on_worker_stop(self, hook: Callable[[], R]) -> Callable[[], R]:
        """Likewise after its last job, unless it is killed. Exceptions are logged.

        The hooks run in reverse order. A supervisor gives them 15 s.
        """
        self._stop_hooks.append(hook)
        return hook

    def remove(self, extension: object) -> None:
        """Removes middleware or a hook, if the app has it. Call it while no worker runs."""
        self._hooks = [one for one in self._hooks if one.function != extension]
        chains: list[Any] = [
            self._publisher.middleware,
            self._start_hooks,
            self._stop_hooks,
            self._run_middleware,
            self._coroutine_middleware,
        ]
        for chain in chains:
            chain[:] = [one for one in chain if one != extension]

    @property
    def tasks(self) -> dict[str, Task[..., Any]]:
        """A copy of the declared tasks, by kind and alias."""
        return {kind: one.task for kind, one in self._handlers.items()}

    @property
    def queues(self) -> set[str]:
        """The queues that are declared, or that tasks and schedules name."""
        named = [*(one._native for one in self.tasks.values()), *self._schedules.values()]
        return {one["queue"] for one in named} | self._queue_options.keys()

    @property
    def connector(self) -> Connector:
        """The way to the database. Assign another while no worker runs, as a `TestQueue` does."""
        return self._client.connector

    @connector.setter
    def connector(self, connector: Connector) -> None:
        self._client.connector = connector

    def close(self) -> None:
        """Closes the connections, as the interpreter's exit does. A later use opens new ones."""
        self.connector._close()

    def _add_hook(self, name: str, hook: object, kind: str | None = None) -> Hook:
        if not callable(hook):
            raise ConfigError(f"{name} must be a function that takes a JobEvent")
        self._hooks.append(DeclaredHook(hook, _OUTCOMES_OF_HOOKS[name], kind))
        return hook


def _sending(name: str, value: object) -> Write[bool]:
    text = encode(value, "the event's value")
    return lambda engine, session: engine.send_event(checked_name(name), text, session)


def _is_generator(function: object) -> bool:
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


def _is_reimport(new: Callable[..., object], old: Callable[..., object]) -> bool:
    name = _default_kind(new)
    return name == _default_kind(old) and "<" not in name and not inspect.ismethod(new)


def _default_kind(function: Callable[..., object]) -> str:
    """A script's tasks get the names under which a worker imports them."""
    module = function.__module__
    if module in ("__main__", "__mp_main__"):
        script = sys.modules[module]
        file = getattr(script, "__file__", module)
        module = script.__spec__.name if script.__spec__ else Path(file).stem
    return f"{module}.{function.__qualname__}"


def _handler_for(task: Task[..., Any], options: TaskOptions) -> Handler:
    policy = declared(options)
    retry_on = options.get("retry_on", BaseException)
    try:
        isinstance(None, retry_on)
    except TypeError:
        raise ConfigError("retry_on must be an exception class, or a tuple of them") from None
    return Handler(task, inspect.iscoroutinefunction(task.function), retry_on, policy)
