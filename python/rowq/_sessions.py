"""Lets a push send its statements through a database client's own `execute`.

A client's raw handle would belong to another copy of its C library, and would bypass the BEGIN
that most clients send lazily. Clients are recognized by their modules, so none is imported here.
"""

import asyncio
import concurrent.futures
import contextlib
import inspect
import json
import os
import re
import sys
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any, TypeAlias, TypeVar

from . import _native
from ._errors import ConfigError
from ._waiting import in_thread

R = TypeVar("R")
Rows: TypeAlias = Sequence[Sequence[Any]]
Execute: TypeAlias = Callable[[str, list[Any]], Rows]
AsyncExecute: TypeAlias = Callable[[str, list[Any]], Awaitable[Rows]]

_SCHEMES = {"PostgreSQL": ("postgres",), "MySQL": ("mysql", "mariadb"), "SQLite": ("sqlite",)}
_ER_DUP_ENTRY, _ER_LOCK_DEADLOCK = 1062, 1213
_SERVER_STATUS_IN_TRANS = 1
# How PostgreSQL and SQLite refuse a second result for one id, which the extension explains.
_REUSED_ID = re.compile(r"rowq_promises_pkey|UNIQUE constraint failed: rowq_promises\.")


@dataclass
class Session:
    """A connection, for the length of one push. The extension calls `run`."""

    execute: Execute
    database: str
    placeholder: str
    in_transaction: bool  # the next statement is part of one that the application will commit
    needs_begin: bool = False
    connection: Any = None  # the object that commits and rolls back

    @property
    def holds_file(self) -> bool:
        return self.database == "SQLite" and self.in_transaction and not self.needs_begin

    def check_database(self, url: str) -> None:
        if not url.lower().startswith(_SCHEMES[self.database]):
            raise ConfigError(
                f"the connection is to {self.database}, but the app's database is not: pass the "
                "URL of the connection's database to App()"
            )

        if self.database == "SQLite" and (own := _native.sqlite_file(url)):
            files = [os.fsdecode(row[2]) for row in self.execute("PRAGMA database_list", [])]
            if os.path.realpath(own) not in map(os.path.realpath, files):
                raise ConfigError(
                    f"the connection is to {files[0] or 'memory'}, but the app uses {own}: "
                    "give both the same file"
                )

    def run(self, sql: str, parameters: list[Any]) -> Rows | str:
        """Returns the rows, or the name of an error from which the push can recover."""
        if self.needs_begin:
            self.needs_begin = False
            self.execute("BEGIN IMMEDIATE", [])
        if self.database == "SQLite" and sql == "BEGIN":
            sql += " IMMEDIATE"  # a reader that becomes a writer would not wait for the lock
        if self.placeholder == "%s" and not parameters:
            sql = sql.replace("%%", "%")
        try:
            return [[_plain(value) for value in row] for row in self.execute(sql, parameters)]
        except Exception as error:
            number = getattr(error, "orig", error).args[:1] if self.database == "MySQL" else ()
            if number == (_ER_DUP_ENTRY,) or _REUSED_ID.search(str(error)):
                return "duplicate"
            if number == (_ER_LOCK_DEADLOCK,) and not self.in_transaction:
                return "deadlock"
            raise


def _plain(value: object) -> object:
    if value is None or isinstance(value, (int, float, str, bytes)):
        return value
    if isinstance(value, (memoryview, bytearray)):
        return bytes(value)
    if isinstance(value, datetime) and value.tzinfo is not None:
        value = value.astimezone(UTC).replace(tzinfo=None)
    return json.dumps(value) if isinstance(value, (list, dict)) else str(value)


def client_of(connection: object) -> str:
    """The package that defines the connection's class, or else a base class."""
    known = (
        "psycopg",
        "psycopg2",
        "asyncpg",
        "pymysql",
        "MySQLdb",
        "sqlite3",
        "aiosqlite",
        "aiomysql",
        "sqlalchemy",
        "django",
    )
    packages = (base.__module__.partition(".")[0] for base in type(connection).__mro__)
    return next((package for package in packages if package in known), "")


def _unsupported(connection: object) -> ConfigError:
    kind = type(connection)
    return ConfigError(
        f"cannot push through a {kind.__module__}.{kind.__name__}: pass a connection of "
        "psycopg, psycopg2, PyMySQL, sqlite3 or Django, or a Connection or Session of SQLAlchemy; "
        "for asyncpg and other asynchronous connections, await apush() instead"
    )


def _session_for(raw: Any, execute: Execute, autocommit: bool = True) -> Session:
    """`autocommit`: false if SQLAlchemy will begin a transaction for asyncpg."""
    with contextlib.suppress(AttributeError):  # a cursor or a pool
        match client_of(raw):
            case "psycopg" | "psycopg2":
                is_open = raw.info.transaction_status != 0
                return Session(execute, "PostgreSQL", "%s", is_open or not raw.autocommit)
            case "asyncpg":
                return Session(
                    execute, "PostgreSQL", "$1", raw.is_in_transaction() or not autocommit
                )
            case "pymysql" | "aiomysql" | "MySQLdb":
                is_open = bool(getattr(raw, "server_status", 0) & _SERVER_STATUS_IN_TRANS)
                return Session(execute, "MySQL", "%s", is_open or not raw.get_autocommit())
            case "sqlite3" | "aiosqlite":
                # The module begins a transaction before an INSERT, but not before a SAVEPOINT.
                is_open = raw.in_transaction
                begins = (
                    raw.isolation_level is not None and getattr(raw, "autocommit", 0) is not True
                )
                return Session(execute, "SQLite", "?", is_open or begins, begins and not is_open)
    raise _unsupported(raw)


def has_open_transaction(raw: Any) -> bool:
    """Whether a driver's connection has work that it may still commit or roll back."""
    with contextlib.suppress(Exception):  # it is closed, or back in its pool
        match client_of(raw):
            case "psycopg" | "psycopg2":
                return not raw.closed and raw.info.transaction_status != 0
            case "asyncpg":
                return not raw.is_closed() and bool(raw.is_in_transaction())
            case "pymysql":
                return bool(raw.open and raw.server_status & _SERVER_STATUS_IN_TRANS)
            case "sqlite3":
                return bool(raw.in_transaction)
    return False


def _plain_cursor(raw: Any) -> Any:
    """Returns a cursor whose rows are tuples, whatever the connection's default is."""
    match client := client_of(raw):
        case "psycopg":
            psycopg = sys.modules["psycopg"]
            factory = raw.cursor_factory
            if any(base.__name__.endswith("RawCursor") for base in factory.__mro__):  # wants $1
                factory = psycopg.AsyncCursor if is_async(raw) else psycopg.Cursor
            return factory(raw, row_factory=psycopg.rows.tuple_row)
        case "psycopg2":
            return raw.cursor(cursor_factory=sys.modules["psycopg2.extensions"].cursor)
        case "pymysql" | "MySQLdb":
            return raw.cursor(sys.modules[f"{client}.cursors"].Cursor)
    cursor = raw.cursor()
    cursor.row_factory = None
    return cursor


def _generated_id(sql: str, result: Any) -> Rows:
    return [[result.lastrowid]] if "INSERT" in sql and result.lastrowid else []


def _dbapi_session(raw: Any, owner: Any) -> Session:
    def execute(sql: str, parameters: list[Any]) -> Rows:
        with contextlib.closing(_plain_cursor(raw)) as cursor:
            cursor.execute(sql, *([parameters] if parameters else []))
            if cursor.description:
                return list(cursor.fetchall())
            return _generated_id(sql, cursor) if session.database == "MySQL" else []

    session = _session_for(raw, execute)
    session.connection = owner
    return session


def _sqlalchemy_session(connection: Any) -> Session:
    if hasattr(connection, "get_bind"):  # an ORM session
        connection = connection.connection()
    if not hasattr(connection, "exec_driver_sql"):
        raise _unsupported(connection)
    pooled = connection.connection

    def execute(sql: str, parameters: list[Any]) -> Rows:
        if session.placeholder == "$1":
            sql, parameters = pooled.dbapi_connection.run_async(
                lambda raw: _for_asyncpg(raw, sql, parameters)
            )
        options = {"no_parameters": not parameters}
        result = connection.exec_driver_sql(sql, tuple(parameters) or None, options)
        if result.returns_rows:
            return list(result)
        return _generated_id(sql, result) if session.database == "MySQL" else []

    autocommit = getattr(pooled.dbapi_connection, "autocommit", False) is True
    session = _session_for(pooled.driver_connection, execute, autocommit)
    if not connection.in_transaction():
        connection.begin()  # its event listeners may send BEGIN
        session = _session_for(pooled.driver_connection, execute, autocommit)
    session.connection = connection
    return session


def is_async(connection: object) -> bool:
    return inspect.iscoroutinefunction(getattr(connection, "execute", None)) or client_of(
        connection
    ) in ("asyncpg", "aiosqlite", "aiomysql")


@contextlib.contextmanager
def adapt(connection: Any) -> Iterator[Session]:
    client = client_of(connection)
    # mysqlclient does not tell whether an explicit BEGIN has overridden its autocommit mode.
    if is_async(connection) or client == "MySQLdb":
        raise _unsupported(connection)
    if client == "sqlalchemy":
        yield _sqlalchemy_session(connection)
    elif client == "django" and hasattr(connection, "ensure_connection"):
        connection.validate_no_broken_transaction()
        connection.cursor().close()  # connects, after Django's health check
        with connection.wrap_database_errors:
            yield _dbapi_session(connection.connection, connection.ops.connection)  # not a proxy
    else:
        yield _dbapi_session(connection, connection)


_parameter_types: dict[str, list[str]] = {}


async def _for_asyncpg(raw: Any, sql: str, parameters: list[Any]) -> tuple[str, list[Any]]:
    """asyncpg wants each parameter as its column's Python type, so let the server cast text."""
    if not parameters:
        return sql, parameters
    if (types := _parameter_types.get(sql)) is None:
        # A named statement would stay in the session, which a pooler passes on to other clients.
        described = (await raw.prepare(sql, name="")).get_parameters()
        types = [f'"{one.schema}"."{one.name}"'.replace('[]"', '"[]') for one in described]
        if len(_parameter_types) >= 256:
            _parameter_types.clear()
        _parameter_types[sql] = types
    is_binary = [name.endswith('"bytea"') for name in types]

    def cast(match: re.Match[str]) -> str:
        index = int(match[1] or 0) - 1
        return match[0] if index < 0 or is_binary[index] else f"{match[0]}::text::{types[index]}"

    def convert(value: Any, binary: bool) -> Any:
        if value is None or isinstance(value, bytes):
            return value if binary or value is None else value.decode()
        return str(value).encode() if binary else str(value)

    return re.sub(r"""'[^']*'|"[^"]*"|\$(\d+)""", cast, sql), [*map(convert, parameters, is_binary)]


async def _adapt_async(connection: Any, relay: Execute) -> tuple[Session, AsyncExecute]:
    """Returns a session that sends its statements to `relay`, and the way to execute them."""

    async def through_asyncpg(sql: str, parameters: list[Any]) -> Rows:
        sql, parameters = await _for_asyncpg(connection, sql, parameters)
        return list(await connection.fetch(sql, *parameters))

    async def through_psycopg(sql: str, parameters: list[Any]) -> Rows:
        async with _plain_cursor(connection) as cursor:
            await cursor.execute(sql, parameters or None)
            return list(await cursor.fetchall()) if cursor.description else []

    if not is_async(connection):
        raise ConfigError(
            f"a {type(connection).__name__} is not an asynchronous connection: call push()"
        )
    match client_of(connection):
        case "asyncpg":
            return replace(_session_for(connection, relay), connection=connection), through_asyncpg
        case "psycopg":
            return replace(_session_for(connection, relay), connection=connection), through_psycopg
        case "sqlalchemy":
            if hasattr(connection, "get_bind"):
                connection = await connection.connection()
            session = await connection.run_sync(_sqlalchemy_session)
            execute, session.execute = session.execute, relay
            return session, lambda sql, values: connection.run_sync(lambda _: execute(sql, values))
    raise _unsupported(connection)


async def push_async(connection: object, push: Callable[[Session], R]) -> R:
    """Runs `push` on a thread, and its statements in this coroutine.

    A cancellation reaches the push as a failed statement. It then undoes its work, and only after
    that does the application get its connection back.
    """
    loop = asyncio.get_running_loop()
    requests: asyncio.Queue[tuple[str, list[Any], concurrent.futures.Future[Rows]] | None] = (
        asyncio.Queue()
    )

    def relay(sql: str, parameters: list[Any]) -> Rows:
        reply: concurrent.futures.Future[Rows] = concurrent.futures.Future()
        loop.call_soon_threadsafe(requests.put_nowait, (sql, parameters, reply))
        while not concurrent.futures.wait([reply], 1).done:
            if not loop.is_running():
                raise ConfigError("the event loop has stopped during a push")
        return reply.result()

    session, execute = await _adapt_async(connection, relay)
    pushed = in_thread(lambda: push(session), may_block=True)
    pushed.add_done_callback(lambda _: requests.put_nowait(None))
    cancellation: asyncio.CancelledError | None = None
    has_failed = False
    while True:
        request = None
        try:
            if (request := await requests.get()) is None:
                break
            if cancellation and not has_failed:
                raise cancellation
            request[2].set_result(await execute(*request[:2]))
        except (Exception, asyncio.CancelledError) as error:
            if isinstance(error, asyncio.CancelledError):
                cancellation = error
            if request:
                has_failed = cancellation is not None
                request[2].set_exception(error)
    if cancellation:
        pushed.exception()  # or else asyncio would log it
        raise cancellation
    return pushed.result()
