"""How an app reaches its database.

A framework has its own settings, transactions and rules about threads, and a test wants another
database. Both replace the app's `Connector`, so nothing else has to know about them.
"""

import atexit
import contextlib
import functools
import json
import logging
import os
import sqlite3
import sys
import weakref
from collections.abc import Callable
from typing import TypeAlias, TypeVar, Unpack
from urllib.parse import quote

from . import _native, _sessions
from ._errors import ConfigError, SchemaError, in_terms_of_python
from ._option_types import ConnectionOptions
from ._options import declared, reject_unknown
from ._waiting import in_thread

R = TypeVar("R")
Write: TypeAlias = Callable[[_native.Engine, _sessions.Session | None], R]

NO_CONFIG = _native.Config("", {})
logger = logging.getLogger("rowq")
_connectors: "weakref.WeakSet[Connector]" = weakref.WeakSet()


class Connector:
    """An app's way to its job table.

    [Subclass it](../guides/python/extending.md#connectors) to choose the transaction of each push.

    It takes the arguments of `App`, and connects on first use, and again after a fork. A subclass
    must be thread safe.
    """

    _is_temporary = False  # the queue is that of a test, and not in the application's database

    def __init__(
        self,
        db: str | None = None,
        *,
        table: str | None = None,
        order: str | None = None,
        config: str | os.PathLike[str] = "",
        create_tables: bool = True,
        allow_replication: bool = False,
        **options: Unpack[ConnectionOptions],
    ) -> None:
        if not isinstance(db, str | None) or db == "" or not isinstance(table, str | None):
            raise ConfigError('db must be a URL such as "sqlite:jobs.db", and table a name')
        if not isinstance(allow_replication, bool):
            raise ConfigError("allow_replication must be True or False")
        reject_unknown("an app", options, ConnectionOptions)
        self._config_file = os.path.abspath(config) if config else ""
        self._options = declared({**options, "order": order})
        self._config = _native.Config(self._config_file, self._options)
        self._db = _normalized(db or self._config.url())
        is_named = db or os.environ.get("ROWQ_DB") or self._config.names_database
        self._implicit_file = "" if is_named else _native.sqlite_file(self._db)
        self._table = self._config.table if table is None else table
        self._create_tables = create_tables
        self._allow_replication = allow_replication
        self._engines: dict[tuple[int, str], _native.Engine] = {}  # by process and URL
        _connectors.add(self)

    def connection(self, given: object) -> object:
        """Returns the connection in whose transaction a push is written, or None for rowq's own.

        `given` is the option `connection`, or None. By default, it is returned.
        """
        return given

    def migrate(self) -> None:
        """Creates a missing job table, and creates or upgrades the control tables."""
        engine = self._new_engine(self._url())
        engine.migrate()
        engine.open(True)

    def _url(self) -> str:
        """Returns the URL for rowq's own connections. It is asked before each use."""
        return self._db

    async def _run_blocking(self, call: Callable[[], R]) -> R:
        """Runs the push of a coroutine that has no asynchronous connection. Default: on a thread.

        `call` asks for the `connection` again, and needs the caller's context variables.
        """
        return await in_thread(call)

    def _around_hook(self) -> contextlib.AbstractContextManager[object]:
        """Encloses a hook or a thread of parallel steps, as to close the connections they open."""
        return contextlib.nullcontext()

    def _has_open_transaction(self) -> bool:
        """Whether the calling task is in a transaction of the framework. A step is then refused."""
        return False

    def _around_test_run(self) -> contextlib.AbstractContextManager[object]:
        """Encloses `TestQueue.run` on the test's thread, to lend its connections to the tasks."""
        return contextlib.nullcontext()

    def _admits(self, worker: object) -> bool:
        """Whether a `Worker` may start. If not, it runs no job, as within a `TestQueue`."""
        return True

    def _migration_sql(self) -> list[str]:
        """Returns idempotent statements that do what `migrate` does. Does not connect."""
        return self._new_engine(self._url()).creation_sql()

    def _setup_hint(self) -> str:
        """Returns the advice in the error about a missing table."""
        return f'run "rowq init --table {self._table}"'

    def _close(self) -> None:
        """Closes rowq's connections, as the interpreter's exit does. A later use opens new ones."""
        self._engines.clear()

    def _defers(self, connection: object, refusal: str) -> bool:
        """Whether a step may run in the connection's open transaction, which may be a test's."""
        return False

    def _new_engine(self, url: str) -> _native.Engine:
        return new_engine(
            url, self._table, config=self._config, allow_replication=self._allow_replication
        )

    def _write(self, write: Write[R], session: _sessions.Session | None) -> R:
        if session is not None:
            session.check_database(self._url())
        engine = self._engine(session)
        result = write(engine, session)
        forward_log(engine)
        return result

    def _worker_engine(self) -> _native.Engine:
        """Like `_engine`, but also creates the file of an app that names no database."""
        self._implicit_file = ""
        return self._engine()

    def _engine(self, session: _sessions.Session | None = None) -> _native.Engine:
        process, url = os.getpid(), self._url()
        # While the caller's transaction locks a SQLite file, nobody else can set it up.
        locked = session if session and session.holds_file and ":memory:" not in url else None
        if locked and (process, url) not in self._engines:
            url = url.partition("?")[0] + "?mode=ro"
        if (engine := self._engines.get((process, url))) is not None:
            return engine
        if self._implicit_file and not os.path.exists(self._implicit_file):
            raise ConfigError(
                f"no database is named, and the default file {self._implicit_file} does not exist, "
                'so no worker reads it: set ROWQ_DB, pass a URL to App(), or run "rowq init"'
            )
        engine = self._new_engine(url)
        if not (locked and self._create_tables):
            # The tables of a private in-memory database only describe those of the application.
            if not engine.open(self._create_tables or url == "sqlite::memory:"):
                raise SchemaError(f"there is no table {self._table}: {self._setup_hint()}")
        elif not engine.open(False):
            for statement in engine.creation_sql():
                locked.run(statement, [])
            return engine  # not kept, because the transaction may roll the tables back
        return self._engines.setdefault((process, url), engine)


class Client:
    """What the tasks and job handles of an app share. They follow when `connector` is replaced."""

    def __init__(self, connector: Connector) -> None:
        self.connector = connector

    def engine(self) -> _native.Engine:
        return self.connector._engine()

    def write(self, given: object, write: Write[R]) -> R:
        if (connection := self.connector.connection(given)) is None:
            return self.connector._write(write, None)
        with _sessions.adapt(connection) as session:
            return self.connector._write(write, session)

    async def awrite(self, given: object, write: Write[R]) -> R:
        connection = self.connector.connection(given)
        if connection is None or (given is None and not _sessions.is_async(connection)):
            return await self.connector._run_blocking(lambda: self.write(given, write))
        return await _sessions.push_async(
            connection, functools.partial(self.connector._write, write)
        )


def _normalized(url: str) -> str:
    """Ties a SQLite file to the present working directory."""
    if not url.startswith("sqlite:") or url.startswith(("sqlite:/", "sqlite::memory:")):
        return url
    return f"sqlite:{quote(os.getcwd().rstrip('/'))}/{url.removeprefix('sqlite:')}"


def new_engine(
    url: str,
    table: str,
    is_temporary: bool = False,
    config: _native.Config = NO_CONFIG,
    allow_replication: bool = False,
) -> _native.Engine:
    if url.lower().startswith("sqlite:") and not _SHARES_SQLITE:
        _native.isolate_sqlite_locks()
    return _native.Engine(url, table, config, is_temporary, allow_replication)


def _probe_sqlite() -> bool:
    """Whether Python's sqlite3 module sees a global setting that the extension makes.

    rowq's wheels have a private copy of SQLite. `pip install .` links the system's, as Python may.
    """
    with contextlib.closing(sqlite3.connect(":memory:")) as probe:
        before = _native.soft_heap_limit(-1)
        mark = (before or 2**62) - 1
        _native.soft_heap_limit(mark)
        try:
            return bool(probe.execute("PRAGMA soft_heap_limit").fetchone()[0] == mark)
        finally:
            _native.soft_heap_limit(before)


_SHARES_SQLITE = _probe_sqlite()


def enabled_logger() -> logging.Logger:
    """`dictConfig` disables every logger that it does not name, and jobs would then die unseen."""
    logger.disabled = False
    return logger


def forward_log(engine: _native.Engine) -> None:
    for level, message, event in engine.take_log():
        try:
            enabled_logger().log(
                level, "%s", in_terms_of_python(message), extra={"rowq": json.loads(event)}
            )
        except Exception:  # a faulty filter or handler must not fail a push that has committed
            sys.excepthook(*sys.exc_info())


@atexit.register
def _close_connectors() -> None:
    for connector in list(_connectors):
        connector._close()
