"""The application: its tasks, and its connections to one job table."""

from __future__ import annotations

import atexit
import contextlib
import functools
import inspect
import json
import logging
import os
import re
import sqlite3
import sys
import weakref
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import (
    TYPE_CHECKING,
    Any,
    Literal,
    ParamSpec,
    TypeAlias,
    TypeVar,
    Unpack,
    overload,
)
from urllib.parse import quote

from . import _native, _sessions
from ._delivery import Delivery, note_pushes
from ._errors import ConfigError, SchemaError
from ._history import History
from ._jobs import Group, Job, id_of
from ._option_types import ConnectionOptions, KindOptions
from ._options import declared, reject_unknown
from ._tasks import NewJob, Task, connection_of, prepared
from ._values import Duration, Id, checked_name, encode, microseconds
from ._waiting import in_thread

if TYPE_CHECKING:
    from .testing import TestQueue

P = ParamSpec("P")
R = TypeVar("R")
Middleware: TypeAlias = "Callable[[Delivery], AbstractContextManager[object]]"
Write: TypeAlias = Callable[[_native.Engine, _sessions.Session | None], R]
Exceptions: TypeAlias = type[BaseException] | tuple[type[BaseException], ...]

MARIADB_PLUGINS = Path(__file__).with_name("mariadb_plugins")  # only in a repaired wheel
NO_CONFIG = _native.Config("", {})
logger = logging.getLogger("rowq")
_apps: weakref.WeakSet[App] = weakref.WeakSet()


class TaskOptions(KindOptions, total=False):
    kind: str
    aliases: Sequence[str]
    queue: str
    priority: int
    keep_result: bool | Duration
    retry_on: Exceptions


@dataclass(frozen=True, slots=True)
class Handler:
    """What a worker needs to know about a kind."""

    task: Task[..., Any]
    is_async: bool
    retry_on: Exceptions
    policy: dict[str, Any]


class App:
    """A set of tasks and their job table. Connects on first use, and again after a fork.

    - `db`: a URL such as "postgresql://user@host/db", "mysql://user@host/db" or "sqlite:path".
      Default: the variable ROWQ_DB, or else the database of `config`, or else "sqlite:rowq.db".
    - `table`: a table that `rowq init` would create, or one that `config` describes.
      It needs `queue` and `kind` columns. Default: that of `[defaults]`, or else "rowq_jobs".
    - `config`: a [configuration file](workers.md#the-configuration-file). Raises `ConfigError` if
      it is invalid.
    - `options`: the [options of connections](../interfaces/options.md#connections), such as
      `pool_size`. They override the file.
    - `create_tables`: whether to create a missing table, with the control tables.

    Whatever uses the database may raise `ConnectError`, `SchemaError` or `DatabaseError`.
    Thread safe, but declare tasks, schedules and middleware before a worker starts.
    """

    def __init__(
        self,
        db: str | None = None,
        *,
        table: str | None = None,
        config: str | os.PathLike[str] = "",
        create_tables: bool = True,
        **options: Unpack[ConnectionOptions],
    ) -> None:
        if not isinstance(db, str | None) or db == "" or not isinstance(table, str | None):
            raise ConfigError('db must be a URL such as "sqlite:jobs.db", and table a name')
        reject_unknown("an app", options, ConnectionOptions)
        self._config = _native.Config(os.path.abspath(config) if config else "", declared(options))
        self._db = _normalized(db or self._config.url())
        self._table = self._config.table if table is None else table
        self._create_tables = create_tables
        self._handlers: dict[str, Handler] = {}
        self._schedules: dict[str, dict[str, Any]] = {}
        self._middleware: list[Middleware] = []
        self._engines: dict[tuple[int, str], _native.Engine] = {}  # by process and URL
        self._test_queue: TestQueue | None = None
        _apps.add(self)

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
        - the [options of kinds](../interfaces/options.md#kinds), such as `max_attempts`, `backoff`
          and `timeout`.

        Raises `ConfigError` for an invalid option, or a kind that another function has.
        """
        reject_unknown("a task", options, TaskOptions)
        if function is None:
            return functools.partial(self.task, **options)
        if not inspect.isroutine(function) or _is_generator(function):
            raise ConfigError(f"a task must be a function that does not yield, not {function!r}")
        task = Task(self, function, options.get("kind", _default_kind(function))).using(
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
        return task

    def external(self, kind: str, *, queue: str = "default") -> Task[..., Any]:
        """Returns a task that another program runs. Its keyword arguments become a JSON object."""

        def elsewhere(**arguments: object) -> None:
            raise ConfigError(f"{kind} belongs to another program, and can only be pushed")

        return Task(self, elsewhere, kind).using(queue=queue)

    def middleware(self, manager: Middleware) -> Middleware:
        """Runs every task within `with manager(delivery):`. The first one added is outermost."""
        self._middleware.append(manager)
        return manager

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

        A starting worker stores the schedule under `name`, until `rowq schedule` deletes it.
        `missed` says which runs to make up after downtime, and `overlap` what to do while the
        previous job is unfinished. No result is kept. Raises `ConfigError`.
        """
        fields = _fields_of(prepared([job]))[0]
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
        return self._write(*self._prepare_push(jobs, connection))

    async def apush_many(
        self, jobs: Iterable[NewJob[R]], *, connection: object = None
    ) -> list[Job[R]]:
        """Like `push_many`, for coroutines."""
        return await self._awrite(*self._prepare_push(jobs, connection))

    def job(self, id: Id) -> Job[Any]:
        """Returns a handle for the job with this id, without checking that it exists."""
        return Job(self, id_of(id))

    @property
    def history(self) -> History:
        """The past runs of all jobs, with their times and logs."""
        return History(self)

    def group(self, name: str, *, connection: object = None) -> Group:
        """Returns a handle for a job group. A name is used once, so put the subject into it.

        With `connection`, it is opened and closed in that connection's transaction.
        """
        return Group(self, checked_name(name), connection)

    def send_event(self, name: str, value: object = None, *, connection: object = None) -> bool:
        """Stores an event, and wakes its waiters. Returns False if it had been sent before.

        It stays for 7 days, and then while a job that was pushed by that time may still run.
        """
        return self._write(connection, _sending(name, value))

    async def asend_event(
        self, name: str, value: object = None, *, connection: object = None
    ) -> bool:
        """Like `send_event`, for coroutines."""
        return await self._awrite(connection, _sending(name, value))

    def close(self) -> None:
        """Closes the connections, as the interpreter's exit does. A later use opens new ones."""
        self._engines.clear()

    # rowq.django overrides the next six.

    async def _awrite(self, connection: object, write: Write[R]) -> R:
        if connection is None or self._ignores_connections():
            return await in_thread(lambda: self._write_in(write, None))
        return await _sessions.push_async(connection, functools.partial(self._write_in, write))

    def _around_coroutine(self) -> AbstractAsyncContextManager[object]:
        return contextlib.nullcontext()

    def _url(self) -> str:
        return self._db

    def _default_connection(self) -> object:
        return None

    def _queues(self) -> set[str]:
        tasks = [one.task._native for one in self._handlers.values()]
        return {one["queue"] for one in (*tasks, *self._schedules.values())}

    def _open(self, engine: _native.Engine) -> None:
        if not engine.open(self._create_tables):
            raise SchemaError(
                f'there is no table {self._table}: run "rowq init --table {self._table}"'
            )

    def _engine(self, session: _sessions.Session | None = None) -> _native.Engine:
        if self._test_queue is not None:
            return self._test_queue._engine
        process, url = os.getpid(), self._url()
        # While the caller's transaction locks a SQLite file, nobody else can set it up.
        locked = session if session and session.holds_file and ":memory:" not in url else None
        if locked and (process, url) not in self._engines:
            url = url.partition("?")[0] + "?mode=ro"
        if (engine := self._engines.get((process, url))) is not None:
            return engine
        engine = new_engine(url, self._table, config=self._config)
        if not (locked and self._create_tables):
            self._open(engine)
        elif not engine.open(False):
            for statement in engine.creation_sql():
                locked.run(statement, [])
            return engine  # not kept, because the transaction may roll the tables back
        return self._engines.setdefault((process, url), engine)

    def _ignores_connections(self) -> bool:
        return self._test_queue is not None and not self._test_queue.use_connections

    def _write(self, connection: object, write: Write[R]) -> R:
        connection = self._default_connection() if connection is None else connection
        if connection is None or self._ignores_connections():
            return self._write_in(write, None)
        with _sessions.adapt(connection) as session:
            return self._write_in(write, session)

    def _write_in(self, write: Write[R], session: _sessions.Session | None) -> R:
        if session is not None:
            session.check_database(self._test_queue.url if self._test_queue else self._url())
        engine = self._engine(session)
        result = write(engine, session)
        forward_log(engine)
        return result

    def _fields(self, jobs: list[NewJob[Any]]) -> list[dict[str, Any]]:
        fields = _fields_of(jobs)
        if self._test_queue is not None:
            self._test_queue._keep_results(fields)
        return fields

    def _prepare_push(
        self, jobs: Iterable[NewJob[R]], connection: object
    ) -> tuple[object, Write[list[Job[R]]]]:
        new = prepared(jobs)
        fields = self._fields(new)
        return connection_of(new, connection), lambda engine, session: self._pushed(
            new, engine.push(fields, session)
        )

    def _pushed(self, jobs: list[NewJob[R]], pushed: list[tuple[Id, str]]) -> list[Job[R]]:
        pairs = zip(jobs, pushed, strict=False)
        note_pushes(id for job, (id, _) in pairs if job.options.get("unique_key") is None)
        if self._test_queue is not None:
            self._test_queue._record(jobs, pushed)
        return [Job(self, id, outcome) for id, outcome in pushed]


def _fields_of(jobs: list[NewJob[Any]]) -> list[dict[str, Any]]:
    fields = [job._native | {"payload": job.payload} for job in jobs]
    if any(one.get("unique_key") is not None for one in fields):
        shared = [
            job._native | {"unique_key": job._native.get("unique_key") is None} for job in jobs
        ]
        if shared.count(shared[0]) < len(shared):
            raise ConfigError(
                "unique jobs that are pushed together must all have a key, and the same task and "
                "options: push them separately, on one connection if they must commit together"
            )
    return fields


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


def _normalized(url: str) -> str:
    """Drops SQLAlchemy's driver name, and ties a SQLite file to the present working directory."""
    url = re.sub(r"^(postgresql|mysql|mariadb)\+\w+:", r"\1:", url)
    if not url.startswith("sqlite:") or url.startswith(("sqlite:/", "sqlite::memory:")):
        return url
    return f"sqlite:{quote(os.getcwd().rstrip('/'))}/{url.removeprefix('sqlite:')}"


def new_engine(
    url: str, table: str, is_temporary: bool = False, config: _native.Config = NO_CONFIG
) -> _native.Engine:
    if url.lower().startswith("sqlite:") and not _SHARES_SQLITE:
        raise ConfigError(
            "this Python has a private copy of SQLite, and two copies in one process break each "
            "other's locks and lose data: use a Python that links libsqlite3.so.0, such as that of "
            "your distribution, Docker's python image or conda, or use a database server"
        )
    if url.lower().startswith(("mysql:", "mariadb:")):
        for plugin in MARIADB_PLUGINS.glob("*.so"):
            _native.load_mariadb_plugin(str(MARIADB_PLUGINS), plugin.stem)
    return _native.Engine(url, table, config, is_temporary)


def _probe_sqlite() -> bool:
    """Whether Python's sqlite3 module sees a global setting that the extension makes."""
    with contextlib.closing(sqlite3.connect(":memory:")) as probe:
        before = _native.soft_heap_limit(-1)
        mark = (before or 2**62) - 1
        _native.soft_heap_limit(mark)
        try:
            return bool(probe.execute("PRAGMA soft_heap_limit").fetchone()[0] == mark)
        finally:
            _native.soft_heap_limit(before)


_SHARES_SQLITE = _probe_sqlite()


def forward_log(engine: _native.Engine) -> None:
    for level, message, event in engine.take_log():
        try:
            logger.log(level, "%s", message, extra={"rowq": json.loads(event)})
        except Exception:  # a faulty filter or handler must not fail a push that has committed
            sys.excepthook(*sys.exc_info())


@atexit.register
def _close_apps() -> None:
    for app in list(_apps):
        app.close()
