"""Takes rowq's database from Django's settings, and looks after Django's connections in a worker.

Django's defaults suit short requests, which are cleaned up by signals that a worker does not send.
"""

import contextlib
import contextvars
import logging
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, TypeVar

from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django.core.cache import caches
from django.db import close_old_connections, connections, reset_queries
from django.db.backends.signals import connection_created

import rowq

from ._compat import task_backends
from ._options import connection_options
from ._urls import following_tests, url_of

R = TypeVar("R")

_SQLITE_WAIT_MS = 600_000  # SQLite's lock is not fair, so a task may wait for many others
_in_task = contextvars.ContextVar("rowq.django.in_task", default=False)


def table_in(options: dict[str, Any]) -> tuple[str, str]:
    """Returns the alias of a backend's database, and the name of its table."""
    return options.get("DATABASE", "default"), options.get("TABLE", "rowq_jobs")


class DjangoConnector(rowq.Connector):
    """Looks up the database on each use, because tests change it after the tasks are imported."""

    def __init__(self, alias: str, import_tasks: Callable[[], None] = lambda: None) -> None:
        self._alias = alias
        self._import_tasks = import_tasks
        self._lent: list[Any] = []  # the connections of a test that is running jobs
        self._blocks_of_test = 0  # how many `atomic` blocks enclose that test
        self._pools = _PoolSizes()
        self._cache_clients = _CacheClients()
        super().__init__(
            "sqlite::memory:",  # unused, because `_url` follows the settings
            table=table_in(self.options)[1],
            order=self.options.get("ORDER"),
            create_tables=False,
            allow_replication=self.options.get("ALLOW_REPLICATION", False),
            **connection_options(self.options),
        )

    @property
    def options(self) -> dict[str, Any]:
        return dict(task_backends.settings[self._alias].get("OPTIONS", {}))

    def _url(self) -> str:
        url, connection = self.options.get("URL"), self.connection(None)
        return following_tests(url, connection) if url else url_of(connection)

    def connection(self, given: object) -> Any:
        return connections[table_in(self.options)[0]] if given is None else given

    async def _run_blocking(self, call: Callable[[], R]) -> R:
        return await sync_to_async(call)()

    def _setup_hint(self) -> str:
        return (
            'add "rowq.django" to INSTALLED_APPS and run "manage.py migrate", or for a table that '
            f'you have configured since then, run "manage.py rowq --backend {self._alias} init"'
        )

    def _around_hook(self) -> contextlib.AbstractContextManager[object]:
        return self.around_task(None)

    def _has_open_transaction(self) -> bool:
        connection = self.connection(None)
        if connection in self._lent and self._blocks_of_test:
            return len(connection.atomic_blocks) > self._blocks_of_test
        return connection.connection is not None and not connection.autocommit

    @contextlib.contextmanager
    def _around_test_run(self) -> Iterator[None]:
        self._import_tasks()
        self._blocks_of_test = len(self.connection(None).atomic_blocks)
        with contextlib.ExitStack() as stack:
            stack.callback(self._lent.clear)
            for connection in connections.all():
                connection.inc_thread_sharing()
                stack.callback(connection.dec_thread_sharing)
                self._lent.append(connection)
            yield

    @contextlib.contextmanager
    def around_task(self, _: object) -> Iterator[None]:
        if self._lent:  # closing a test's connection would end its transaction
            yield
            return
        with self._pools.with_room_for_one_more(), contextlib.ExitStack() as stack:
            stack.callback(_in_task.reset, _in_task.set(True))
            stack.callback(close_old_connections)
            stack.push(_discard_unclean_connections)
            stack.enter_context(self._cache_clients.lent())
            reset_queries()
            close_old_connections()
            for connection in connections.all(initialized_only=True):
                if connection.connection is None:
                    continue
                if connection.is_usable():
                    _make_sqlite_wait(connection)
                else:
                    connection.close()
            yield

    @contextlib.asynccontextmanager
    async def around_coroutine(self, _: object) -> AsyncIterator[None]:
        """Gives the ORM a thread and connections of its own, as in an ASGI request."""
        async with contextlib.AsyncExitStack() as stack:
            await stack.enter_async_context(ThreadSensitiveContext())  # type: ignore[no-untyped-call, unused-ignore]
            if self._lent:
                await sync_to_async(self._borrow_connections)()
            else:
                stack.push_async_callback(sync_to_async(connections.close_all))
            yield

    def _borrow_connections(self) -> None:
        for connection in self._lent:
            connections[connection.alias] = connection


class _PoolSizes:
    """A task keeps its connection until it ends, so in a smaller pool the others would time out."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._users = self._peak = 0

    @contextlib.contextmanager
    def with_room_for_one_more(self) -> Iterator[None]:
        with self._lock:
            if self._users == self._peak:
                self._grow_to(self._peak + 1)
            self._users += 1
        try:
            yield
        finally:
            with self._lock:
                self._users -= 1

    def _grow_to(self, size: int) -> None:
        for connection in connections.all():
            pool = connection.pool if connection.vendor == "postgresql" else None
            if pool and pool.max_size < size:
                pool.resize(pool.min_size, size)
                logging.getLogger("rowq").info(
                    'the pool of the database "%s" grows to %d, one connection per running task',
                    connection.alias,
                    size,
                )
        self._peak = size


def _discard_unclean_connections(_: object, raised: object, __: object) -> None:
    """A timeout can interrupt a query or `atomic()` itself, from which Django does not recover."""
    for connection in connections.all(initialized_only=True):
        if connection.in_atomic_block or isinstance(raised, rowq.Interrupted):
            del connections[connection.alias]
            with contextlib.suppress(Exception):  # it may be broken or closed
                connection.connection.rollback()  # SQLite does not close while a cursor is left
            connection.close()


def _make_sqlite_wait(connection: Any, **_: object) -> None:
    """A transaction that reads and then writes fails at once if anyone has written in between.

    The worker itself writes all the time, so a task's transactions take the lock at their start.
    """
    if connection.vendor == "sqlite" and _in_task.get():
        connection.transaction_mode = connection.transaction_mode or "IMMEDIATE"
        if "timeout" not in connection.settings_dict["OPTIONS"]:
            connection.connection.execute(f"PRAGMA busy_timeout = {_SQLITE_WAIT_MS}")


connection_created.connect(_make_sqlite_wait)


class _CacheClients:
    """Django keeps cache clients in context variables, but each task has a context of its own.

    Clients need not be thread safe. So each set of them serves one task at a time, and those of the
    start-up, which every context has, serve none.
    """

    def __init__(self) -> None:
        self._idle: list[tuple[object, dict[str, Any]]] = []  # with the settings that they follow

    @contextlib.contextmanager
    def lent(self) -> Iterator[None]:
        self._take_from_context()
        with contextlib.suppress(IndexError):
            settings, clients = self._idle.pop()
            for alias in clients if settings is caches.settings else ():
                caches[alias] = clients[alias]
        yield  # an exception discards the clients, because it may have interrupted a request
        with contextlib.suppress(Exception):  # the task has succeeded all the same
            caches.close_all()  # as after a request
            self._idle.append((caches.settings, self._take_from_context()))

    @staticmethod
    def _take_from_context() -> dict[str, Any]:
        clients, aliases = caches.all(initialized_only=True), []
        for alias in caches:
            with contextlib.suppress(AttributeError):  # the alias has no client yet
                del caches[alias]
                aliases.append(alias)
        return dict(zip(aliases, clients, strict=True))
