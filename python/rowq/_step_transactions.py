"""Begins and ends the transaction of a step, on a connection that the application has passed.

The engine supplies the statements that store the step in it. This module knows only the clients.
"""

import contextlib
import importlib
from collections.abc import Iterator
from typing import Any

from ._errors import ConfigError
from ._sessions import Session, adapt, client_of, has_open_transaction, is_async

Statements = list[tuple[str, bool]]  # each with whether its result must have a row

_DRIVERS = ("psycopg", "psycopg2", "asyncpg", "pymysql", "sqlite3")


class MissingRow(Exception):
    """Rolls the transaction back. The engine then finds out why the step's row was not there."""


def checked_connection(connection: Any, *, for_coroutine: bool) -> Any:
    """Returns the object that has the transactions. Raises `ConfigError` if there is none."""
    client, kind = client_of(connection), type(connection).__name__
    if client == "sqlalchemy" and hasattr(connection, "registry"):  # a scoped session
        connection = connection()
    needed = {"django": "alias", "sqlalchemy": "in_transaction", "asyncpg": "transaction"}
    is_known = client in (*_DRIVERS, *needed)
    if not is_known or not hasattr(connection, needed.get(client, "commit")):
        raise ConfigError(
            f"a step cannot commit on a {kind}: pass a connection of Django, psycopg, psycopg2, "
            "asyncpg, PyMySQL or sqlite3, or a Connection or Session of SQLAlchemy"
        )
    if is_async(connection) != for_coroutine:
        method = "step" if for_coroutine else "astep"
        raise ConfigError(f"a step on a {kind} needs {method}()")
    return connection


def as_connection(argument: Any) -> Any:
    """Returns the object that has the transactions of a step's argument, or None if it has none."""
    client = client_of(argument)
    if client != "sqlalchemy":
        # A cursor knows its connection.
        return getattr(argument, "connection", argument) if client in _DRIVERS else None
    # A mapped object has base classes of SQLAlchemy too, and may have any attribute.
    bases = {one.__name__ for one in type(argument).__mro__ if one.__module__.startswith(client)}
    if bases & {"scoped_session", "async_scoped_session"}:
        return argument() if argument.registry.has() else None
    return (
        argument if bases & {"Connection", "Session", "AsyncConnection", "AsyncSession"} else None
    )


def is_in_transaction(connection: Any) -> bool:
    if connection is None:
        return False
    match client_of(connection):
        case "django":
            return connection.connection is not None and not connection.get_autocommit()
        case "sqlalchemy":
            return bool(connection.in_transaction())
    return has_open_transaction(connection)


def transaction_on(connection: Any) -> Any:
    """Returns a context manager, which is asynchronous if the connection is.

    Within the transaction of a test, it uses a savepoint. For None, it does nothing.
    """
    if connection is None:
        return contextlib.nullcontext()
    match client_of(connection):
        case "django":
            return importlib.import_module("django.db.transaction").atomic(using=connection.alias)
        case "sqlalchemy":
            return connection.begin_nested() if connection.in_transaction() else connection.begin()
        case "psycopg" | "asyncpg":
            return connection.transaction()
    return _dbapi_transaction(connection)


def require_transaction(connection: Any) -> None:
    """Raises `MissingRow` after a rollback by the step's function, where no statement could."""
    if client_of(connection) == "sqlalchemy" and not connection.in_transaction():
        raise MissingRow


def run_statements(session: Session, statements: Statements, url: str = "") -> None:
    """Raises `MissingRow`. With a `url`, first checks that the session can serve for it."""
    if url:
        session.check_database(url)
        if not session.in_transaction:
            raise ConfigError("a step cannot commit on a connection in the mode AUTOCOMMIT")
    for sql, needs_row in statements:
        if not session.run(sql, []) and needs_row:
            raise MissingRow


@contextlib.contextmanager
def _dbapi_transaction(connection: Any) -> Iterator[None]:
    with adapt(connection) as session:
        begin, commit, rollback = "BEGIN", "COMMIT", "ROLLBACK"
        if has_open_transaction(connection):
            begin = "SAVEPOINT rowq_step"
            commit, rollback = f"RELEASE {begin}", f"ROLLBACK TO {begin}"
        elif session.in_transaction:  # the driver begins by itself, and must learn of the end
            begin = commit = rollback = ""
        try:
            if begin:
                session.run(begin, [])
            yield
            session.run(commit, []) if commit else connection.commit()
        except BaseException:
            with contextlib.suppress(Exception):  # it is broken, so the server rolls back
                session.run(rollback, []) if rollback else connection.rollback()
            raise
