"""Serves several connections: one thread reads them all, and others run the tasks."""

import selectors
import socket
import threading
from collections.abc import Callable, Iterable
from queue import SimpleQueue

from ._protocol import Connection
from ._task_runner import TaskRunner
from ._waiting import spawn


class Reader:
    def __init__(self, sockets: Iterable[socket.socket], runner: TaskRunner) -> None:
        self._connections = [Connection(one, runner.dispatch, has_reader=True) for one in sockets]
        self._reading = threading.Lock()
        self._selector = selectors.DefaultSelector()
        for connection in self._connections:
            self._selector.register(connection.socket, selectors.EVENT_READ, connection)
            connection.send(runner.hello())

    def run(self) -> None:
        """Returns when rowq has closed all connections."""
        with self._selector:
            while self._selector.get_map():
                for key, _ in self._selector.select():
                    with self._reading:
                        if not key.data.read(socket.MSG_DONTWAIT):
                            self._selector.unregister(key.fileobj)
                            key.data.close()

    def catch_up(self) -> None:
        """Dispatches the short messages that have arrived. For another thread."""
        with self._reading:
            for connection in self._connections:
                connection.read(socket.MSG_DONTWAIT)


class Threads:
    """Starts threads as calls need them. Unlike an executor's, they do not delay an exit."""

    def __init__(self) -> None:
        self._calls = SimpleQueue[Callable[[], None] | None]()
        self._free = threading.Semaphore(0)
        self._threads: list[threading.Thread] = []

    def submit(self, call: Callable[[], None]) -> None:
        """Only one thread may call it."""
        self._calls.put(call)
        if not self._free.acquire(blocking=False):
            try:
                self._threads.append(spawn(self._serve))
            except RuntimeError:  # the system has no more, so the call waits for one of these
                if not self._threads:
                    raise

    def join(self) -> None:
        for _ in self._threads:
            self._calls.put(None)
        for thread in self._threads:
            thread.join()

    def _serve(self) -> None:
        while call := self._calls.get():
            call()
            self._free.release()
