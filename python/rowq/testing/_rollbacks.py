"""Learns which of a test's pushes the application has rolled back.

The jobs of a test are in a temporary database, so the application's rollback does not reach them.
Django and SQLAlchemy let us watch their transactions. A plain driver does not, so a mark is written
in its transaction, and a mark that has vanished means a rollback.
"""

import contextlib
import re
import sys
import threading
import uuid
from collections.abc import Callable
from typing import Any, TypeAlias
from unittest import mock

from .._connector import Connector
from .._sessions import Session, adapt, client_of, has_open_transaction, is_async

Undo: TypeAlias = Callable[[], None]

_SAVEPOINT = re.compile(r"\s*(SAVEPOINT|ROLLBACK\s+TO(?:\s+SAVEPOINT)?)\s+\W?(\w+)", re.IGNORECASE)


class Rollbacks:
    """Undoes each write whose transaction or savepoint is rolled back, newest first."""

    def __init__(self, real: Connector) -> None:
        self._real = real
        self._watched: dict[Any, _WatchedConnection] = {}
        self._marked: dict[Any, _MarkedConnection] = {}
        self._listeners = contextlib.ExitStack()

    def follow(self, session: Session, undo: Undo) -> None:
        connection = session.connection
        if (watch := _WATCHERS.get(client_of(connection))) is None:
            marked = self._marked.setdefault(connection, _MarkedConnection(connection, self._real))
            return marked.add(session, undo)
        if connection not in self._watched:
            self._watched[connection] = _WatchedConnection()
            watch(connection, self._watched[connection], self._listeners)
        self._watched[connection].writes.append(undo)

    def catch_up(self, session: Session | None = None) -> None:
        """Looks for vanished marks. `session` is that of a write which is about to start."""
        for connection, marked in self._marked.copy().items():
            marked.check(session if session and session.connection is connection else None)

    def close(self) -> None:
        self._listeners.close()
        self._watched.clear()
        self._marked.clear()


class _WatchedConnection:
    def __init__(self) -> None:
        self.writes: list[Undo] = []  # of the open transaction
        self._savepoints: dict[str, int] = {}  # how many writes precede each
        self._committing: list[Undo] = []

    def note_statement(self, sql: object) -> None:
        self._committing = []
        if not (found := _SAVEPOINT.match(str(sql))):
            return
        if found[1].upper() == "SAVEPOINT":
            self._savepoints[found[2]] = len(self.writes)
        else:  # an unknown savepoint is older than the first write
            self._undo_down_to(self._savepoints.get(found[2], 0))

    def note_commit(self, *_: object) -> None:
        self._committing, self.writes, self._savepoints = self.writes, [], {}

    def note_failed_commit(self) -> None:
        self.writes, self._committing = self._committing + self.writes, []
        self.note_rollback()

    def note_rollback(self, *_: object) -> None:
        self._undo_down_to(0)
        self._savepoints = {}

    def _undo_down_to(self, count: int) -> None:
        while len(self.writes) > count:
            self.writes.pop()()


def _watch_django(connection: Any, seen: _WatchedConnection, stack: contextlib.ExitStack) -> None:
    """`on_commit` would do, but would show up in the test's `captureOnCommitCallbacks`."""

    def on_statement(execute: Callable[..., object], sql: object, *rest: object) -> object:
        seen.note_statement(sql)
        return execute(sql, *rest)

    def after(name: str, note: Callable[[], object]) -> None:
        method = getattr(connection, name)
        stack.enter_context(mock.patch.object(connection, name, lambda: method() or note()))

    connection.execute_wrappers.insert(0, on_statement)  # Django pops others from the end
    stack.callback(connection.execute_wrappers.remove, on_statement)
    after("commit", seen.note_commit)
    after("rollback", seen.note_rollback)
    after("connect", seen.note_rollback)  # the previous connection was lost


def _watch_sqlalchemy(
    connection: Any, seen: _WatchedConnection, stack: contextlib.ExitStack
) -> None:
    def on_error(context: Any) -> None:  # the event "commit" comes before the COMMIT
        if context.connection is connection and context.statement is None:
            seen.note_failed_commit()

    event = sys.modules["sqlalchemy.event"]
    for listener in (
        (connection, "before_cursor_execute", lambda *call: seen.note_statement(call[2])),
        (connection, "commit", seen.note_commit),
        (connection, "rollback", seen.note_rollback),
        (connection.engine, "handle_error", on_error),
    ):
        event.listen(*listener)
        stack.callback(event.remove, *listener)


_WATCHERS = {"django": _watch_django, "sqlalchemy": _watch_sqlalchemy}


class _MarkedConnection:
    """A mark is an event in the app's real database. Nothing waits for it, and it expires."""

    def __init__(self, connection: object, real: Connector) -> None:
        self._connection = connection
        self._real = real
        self._lock = threading.Lock()
        self._marks: list[tuple[str, Undo]] = []
        self._thread: int | None = None  # the only one that may use the connection

    def add(self, session: Session, undo: Undo) -> None:
        self._send(name := f"rowq.testing:{uuid.uuid4()}", session)
        self._marks.append((name, undo))
        self._thread = None if is_async(self._connection) else threading.get_ident()

    def check(self, session: Session | None) -> None:
        if not self._marks or not self._lock.acquire(blocking=session is not None):
            return
        try:
            if not has_open_transaction(self._connection):
                self._undo_vanished(None)
                self._marks.clear()
            elif session:
                self._undo_vanished(session)
            elif self._thread == threading.get_ident():
                # A transaction that has failed answers only after its rollback.
                with contextlib.suppress(Exception), adapt(self._connection) as own:
                    self._undo_vanished(own)
        finally:
            self._lock.release()

    def _undo_vanished(self, session: Session | None) -> None:
        """Each write starts with a check, so a mark that is still there vouches for older ones."""
        while self._marks and self._send(self._marks[-1][0], session):
            self._marks.pop()[1]()

    def _send(self, name: str, session: Session | None) -> bool:
        """Returns whether the event was missing."""
        return self._real._write(lambda engine, to: engine.send_event(name, "null", to), session)
