"""A worker in the background of the application's own process."""

from __future__ import annotations

import asyncio
import atexit
import dataclasses
import os
import socket
import sys
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Self, TypeVar

from . import _native
from ._app import App
from ._connector import enabled_logger, forward_log
from ._errors import ConfigError, ServerFullError
from ._event_loop import EventLoop
from ._option_types import DeclaredWorkerOptions
from ._plan import Plan
from ._task_runner import TaskRunner
from ._threads import Reader, Threads
from ._values import Duration, microseconds
from ._waiting import in_thread, spawn

R = TypeVar("R")

_LOG_INTERVAL = 0.1  # seconds between looks for the engine's log lines
_CLEANUP_TIME = 1  # seconds that `stop` waits after the grace period


@dataclass(frozen=True, kw_only=True)
class WorkerOptions(DeclaredWorkerOptions):
    """The options of a `Worker`, which `rowq-worker` has as flags.

    - `queues`: those to serve. Default: `App.queues`.
    - `drain`: ends the worker when all jobs have finished, even delayed and waiting ones.

    The others are [rowq's common options](options.md). None stands for the value of
    the app's configuration file, or else for the default. All queues share the `workers`.
    """

    queues: Sequence[str] = ()
    drain: bool = False


def refuse_green_threads() -> None:
    """They would share one thread with the reader of the worker's connections."""
    gevent, eventlet = sys.modules.get("gevent.monkey"), sys.modules.get("eventlet.patcher")
    if (gevent and gevent.is_anything_patched()) or (eventlet and eventlet.already_patched):
        raise ConfigError(
            "a worker cannot run after the monkey patching of gevent or eventlet: patch only in "
            "the web server, and use `async def` or --threads for tasks that wait"
        )


def prepare_worker(
    app: App,
    options: dict[str, Any],
    use: Callable[[Plan, _native.Worker], R],
    until: threading.Event,
) -> R:
    """Calls `use`, and again each second while the server has no free connection."""
    refuse_green_threads()
    has_warned = False
    while True:
        try:
            engine = app.connector._worker_engine()
            if engine.url.startswith("sqlite::memory:"):
                raise ConfigError("a worker cannot share an in-memory database: use a file")
            plan = Plan(app, options, engine.order)
            return use(plan, _native.Worker(engine, plan.text(), options["drain"]))
        except ServerFullError as error:
            if not has_warned:
                enabled_logger().warning("waiting for a free connection: %s", error)
            has_warned = True
            if until.wait(1):
                raise


class Worker:
    """Runs tasks in the background of this process, within `with` or `async with`.

    Each `def` has a thread, and is only asked to stop; see `Delivery.stop_requested`. All
    `async def` share an event loop: that of `async with`, or else one of the worker's own. A worker
    starts once, and stops at the latest when the interpreter exits.
    """

    def __init__(self, app: App, options: WorkerOptions | None = None) -> None:
        self._app = app
        self._options = options or WorkerOptions()
        self._process = 0  # the one that has started it
        self._ended = threading.Event()
        self._is_unwanted = threading.Event()  # also reaches a start that is under way
        self._loop = EventLoop()
        self._threads = Threads()

    def start(self) -> None:
        """Checks the table and starts the threads. Raises `ConfigError`, and as `App` does.

        Tasks get a copy of the caller's context variables. While the server has no free
        connection, it logs a warning and waits until `stop()`.
        """
        if self._process:
            raise ConfigError("this worker has been started before: create another")
        if not self._app.connector._admits(self):
            return self._ended.set()
        options = dataclasses.asdict(self._options)
        self._runner = TaskRunner(self._app, self._loop, self._submit)
        self._has_called_start_hooks = False
        try:
            sockets = prepare_worker(self._app, options, self._start_broker, self._is_unwanted)
        except BaseException:
            self._loop.close()
            raise
        self._process = os.getpid()
        self._loop.on_closed = self._native.request_stop
        self._reader = Reader([socket.socket(fileno=one) for one in sockets], self._runner)
        _running.add(self)
        for work in (self._native.wait, self._serve, self._forward_log):
            spawn(work)
        if self._is_unwanted.is_set():
            self._native.request_stop()

    def wait(self, timeout: Duration | None = None) -> bool:
        """Waits until the worker has stopped or drained. False after `timeout`."""
        return self._ended.wait(None if timeout is None else microseconds(timeout, "timeout") / 1e6)

    def stop(self) -> None:
        """Starts no more jobs, and waits for the grace period at most. Then cancels the coroutines.

        A thread that is still running keeps its job until it ends or the process exits.
        """
        self._request_stop()
        if self._process == os.getpid():
            self.wait(self._native.grace / 1e6 + _CLEANUP_TIME)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    async def __aenter__(self) -> Self:
        self._loop.current = asyncio.get_running_loop()
        try:
            await in_thread(self.start)
        except BaseException:  # after a cancellation, the start goes on
            self._request_stop()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await in_thread(self.stop)

    def _request_stop(self) -> None:
        self._is_unwanted.set()
        if self._process == os.getpid():
            self._native.request_stop()

    def _start_broker(self, plan: Plan, native: _native.Worker) -> list[int]:
        self._engine, self._native = self._app._client.engine(), native
        self._loop.workers = plan.workers
        if not self._has_called_start_hooks:
            self._runner.start()
            self._has_called_start_hooks = True
        try:
            return native.start(plan.workers)
        finally:
            forward_log(self._engine)

    def _submit(self, call: Callable[[], None]) -> None:
        self._threads.submit(call)

    def _serve(self) -> None:
        try:
            self._reader.run()
            self._threads.join()
            self._runner.stop()
            forward_log(self._engine)
        finally:
            _running.discard(self)
            self._ended.set()

    def _forward_log(self) -> None:
        while not self._ended.wait(_LOG_INTERVAL):
            forward_log(self._engine)


_running: set[Worker] = set()


@atexit.register
def _stop_at_exit() -> None:
    own = [worker for worker in _running.copy() if worker._process == os.getpid()]
    unstopped = [worker for worker in own if not worker._native.is_stopping]
    for worker in own:
        worker._native.abandon_after_exit()
        worker._native.request_stop()
    for worker in unstopped:
        worker.stop()
