"""Makes writes to a test's SQLite file reversible after they have committed.

Deleting a job would not undo its push, which may also have replaced another job, taken a unique
key or joined a group. So triggers record the statements that restore each changed row.
"""

import contextlib
import sqlite3
import threading
from collections.abc import Iterator

from .._sessions import Session, adapt


class UndoLog:
    """Thread safe."""

    def __init__(self, file: str) -> None:
        self._lock = threading.RLock()  # middleware may push within a push
        self._db = sqlite3.connect(file, timeout=60, isolation_level=None, check_same_thread=False)
        self._db.execute("PRAGMA synchronous = OFF")

    @contextlib.contextmanager
    def recording(self, statements: list[str]) -> Iterator[Session]:
        """Adds to `statements` those that undo what is written through the session."""
        with self._lock, adapt(self._db) as session:
            if not self._column("SELECT 1 FROM sqlite_temp_master LIMIT 1"):
                self._create_triggers()
            (start,) = self._column("SELECT coalesce(max(rowid), 0) FROM undo")
            try:
                yield session
            finally:
                newer = f"FROM undo WHERE rowid > {start}"
                statements += self._column(f"SELECT statement {newer} ORDER BY rowid DESC")
                self._db.execute(f"DELETE {newer}")

    def undo(self, statements: list[str]) -> None:
        with self.recording([]), self._db:
            self._db.execute("BEGIN IMMEDIATE")
            for statement in statements:
                self._db.execute(statement)

    def close(self) -> None:
        self._db.close()

    def _column(self, sql: str) -> list[str]:
        return [row[0] for row in self._db.execute(sql)]

    def _create_triggers(self) -> None:
        self._db.execute("CREATE TEMP TABLE undo (statement)")
        tables = "SELECT name FROM sqlite_master WHERE type = 'table' AND name LIKE 'rowq%'"
        for table in self._column(tables):
            columns = self._column(f"SELECT name FROM pragma_table_info('{table}')")
            key = self._column(f"SELECT name FROM pragma_table_info('{table}') WHERE pk")
            old_values = ", ".join(f"' || quote(old.{name}) || '" for name in columns)
            is_new_row = " AND ".join(f"{name} = ' || quote(new.{name}) || '" for name in key)
            names = ", ".join(columns)
            for change, inverse in {
                "INSERT": f"DELETE FROM {table} WHERE {is_new_row}",
                "UPDATE": f"UPDATE {table} SET ({names}) = ({old_values}) WHERE {is_new_row}",
                "DELETE": f"INSERT OR IGNORE INTO {table} VALUES ({old_values})",
            }.items():
                self._db.execute(
                    f"CREATE TEMP TRIGGER {table}_{change} AFTER {change} ON {table} "
                    f"BEGIN INSERT INTO undo VALUES ('{inverse}'); END"
                )
