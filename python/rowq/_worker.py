"""Starts and stops the threads that run an app's tasks in this process."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import dataclasses
import inspect
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Self, TypeVar

from . import _native
from ._app import App, Handler
from ._codec import Codec
from ._connector import forward_log, logger
from ._errors import (
    ConfigError,
    ServerFullError,
)
from ._event_loop import EventLoop
from ._hooks import HookRunner
from ._interrupts import interrupt_threads
from ._option_types import DeclaredWorkerOptions
from ._options import declared
from ._outcomes import Outcomes
from ._task_runner import TaskRunner
from ._tasks import Task
from ._values import Duration, microseconds
from ._waiting import in_thread, spawn

R = TypeVar("R")

_TICK = 0.05  # seconds between checks for log lines, and for tasks to interrupt


@dataclass(frozen=True, kw_only=True)
class WorkerOptions(DeclaredWorkerOptions):
    """The options of a `Worker`, which `rowq-worker` has as flags.

    - `queues`: those to serve. Default: `App.queues`.
    - `drain`: ends the worker when all jobs have finished, even delayed and waiting ones.
    - `stuck_after`: how long a task may continue after its timeout.

    The others are [rowq's common options](options.md). None stands for the value of
    the app's configuration file, or else for the default. All queues share the `workers`.
    """

    queues: Sequence[str] = ()
    drain: bool = False
    stuck_after: Duration = 10


def plan_for(app: App, options: dict[str, Any]) -> _native.WorkerPlan:
    """Combines a worker's options with the app's queues, limits and file."""
    names = options["queues"] or sorted(app.queues)
    if isinstance(names, str):
        raise ConfigError(f'queues must be a list, such as ["{names}"]')
    queues = [app._queue_options.get(name, {}) | {"name": name} for name in names]
    queues.sort(key=lambda one: one.get("priority", 0))  # the first to ask gets the first workers
    limits = list(app._limits.values())
    return app.connector._config.plan(app.connector.table, queues, limits, declared(options))


def _has_stop_signal(control: int) -> bool:
    """Whether the socket has the number of such a signal, or its supervisor has died."""
    with socket.socket(fileno=os.dup(control)) as copy, contextlib.suppress(BlockingIOError):
        numbers = copy.recv(1024, socket.MSG_PEEK | socket.MSG_DONTWAIT)
        return not numbers or signal.SIGINT in numbers or signal.SIGTERM in numbers
    return False


class Worker:
    """Runs tasks in the background of this process, within `with` or `async with`.

    Each `def` has a thread. All `async def` share an event loop: that of `async with`, or else one
    of the worker's own. Only `rowq-worker` can end a task that ignores `TimedOut`. A worker
    starts once, and stops at the latest when the interpreter exits.
    """

    def __init__(self, app: App, options: WorkerOptions | None = None) -> None:
        self._app = app
        self._options = options or WorkerOptions()
        self._process = 0  # the one that has started it
        self._ended = threading.Event()
        self._is_unwanted = threading.Event()  # ends the wait for a connection
        self._lock = threading.Lock()  # guards the counts of threads
        self._threads = self._busy_threads = 0
        self._loop = EventLoop()

    def start(self) -> None:
        """Checks the table and starts the threads. Raises `ConfigError`, and as `App` does.

        While the server has no free connection, it logs a warning and waits until `stop()`.
        """
        self._start(_native.Mode.EMBEDDED, -1, {})

    def wait(self, timeout: Duration | None = None) -> bool:
        """Waits until the worker has stopped or drained. False after `timeout`."""
        return self._ended.wait(None if timeout is None else microseconds(timeout, "timeout") / 1e6)

    def stop(self) -> None:
        """Starts no more jobs, waits for the grace period at most, and then interrupts the tasks.

        A thread that is still running keeps its job until it ends or the process exits.
        """
        self._is_unwanted.set()
        if self._process == os.getpid():
            self._native.request_stop()
            self.wait(self._plan.grace / 1e6 + 1)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    async def __aenter__(self) -> Self:
        self._loop.current = asyncio.get_running_loop()
        try:
            await in_thread(self.start)
        finally:
            self._is_unwanted.set()
        return self

    async def __aexit__(self, *_: object) -> None:
        await in_thread(self.stop)

    def _start(self, mode: _native.Mode, control: int, process_options: dict[str, Any]) -> None:
        app, options = self._app, dataclasses.asdict(self._options) | process_options
        if self._process:
            raise ConfigError("this worker has been started before: create another")
        if not app._handlers:
            raise ConfigError("the app has no tasks: import the modules that declare them")
        self._plan = plan_for(app, options)
        if not app.connector.admits(self):
            return self._ended.set()
        self._workers = self._loop.workers = self._plan.workers
        options["stuck_after"] = microseconds(options["stuck_after"], "stuck_after")
        self._engine = self._when_server_has_room(control, app._client.engine)
        if self._engine.url.startswith("sqlite::memory:"):
            raise ConfigError("a worker cannot share an in-memory database: use a file")
        self._hooks = HookRunner(app._client, app._hooks, app.tasks, self._loop.wait_for)
        self._runner = TaskRunner(app, self._loop, Outcomes(self._hooks))
        self._handlers, options["hooks"] = dict(app._handlers), self._hooks.watched
        if self._hooks.watched:
            task = Task(app._publisher, self._hooks.take_over, _native.hook_kind, Codec())
            self._handlers[task.kind] = Handler(task, False, Exception, {})
        options["death_hooks"] = {}
        for kind, hook_task in self._hooks.tasks_for_deaths().items():
            options["death_hooks"][kind] = hook_task.kind
            self._handlers[hook_task.kind] = Handler(hook_task, False, BaseException, {})
        options["is_async"] = {kind: one.is_async for kind, one in self._handlers.items()}
        tasks = {kind: one.policy for kind, one in self._handlers.items()}
        schedules = list(app._schedules.values())
        try:
            for hook in app._start_hooks:
                self._call_worker_hook(hook)
            self._native = self._when_server_has_room(
                control, lambda: _native.Worker(self._engine, self._plan, options, tasks, schedules)
            )
        except BaseException:
            self._loop.close()
            raise
        finally:
            forward_log(self._engine)
        self._process = os.getpid()
        _running.add(self)
        if mode is _native.Mode.SUPERVISED:  # or a first job's crash would count as a failed start
            with contextlib.suppress(OSError), open(control, "wb", closefd=False) as channel:
                channel.write(self._native.status().encode())
        self._threads = 1
        spawn(self._watch, mode, control)
        spawn(self._tick)
        spawn(self._forward_log)
        if self._hooks.watched:
            spawn(self._hooks.serve, self._native, self._call_hooks)
        if not options.get("uses_main_thread"):
            spawn(self._serve)

    def _call_worker_hook(self, hook: Callable[[], object]) -> None:
        if inspect.isawaitable(pending := hook()):
            self._loop.wait_for(pending)

    def _when_server_has_room(self, control: int, start: Callable[[], R]) -> R:
        has_warned = False
        while True:
            try:
                return start()
            except ServerFullError as error:
                if not has_warned:
                    logger.warning("waiting for a free connection: %s", error)
                has_warned = True
                if self._is_unwanted.wait(1):
                    raise
            if control >= 0 and _has_stop_signal(control):
                sys.exit()

    def _watch(self, mode: _native.Mode, control: int) -> None:
        try:
            self._native.watch(mode, control)
            for hook in reversed(self._app._stop_hooks):
                try:
                    self._call_worker_hook(hook)
                except Exception:
                    logger.exception("an on_worker_stop hook has raised")
            self._loop.close()
            forward_log(self._engine)
        finally:
            _running.discard(self)
            self._ended.set()

    def _call_hooks(self, deliver: Callable[[], None]) -> None:
        deliver()

    def _forward_log(self) -> None:
        while not self._ended.wait(_TICK):
            forward_log(self._engine)

    def _tick(self) -> None:
        while not self._ended.wait(_TICK):
            self._native.note_python_runs(*self._loop.blockage())
            if self._native.is_exiting:
                time.sleep(2 * _TICK)  # for the last log lines
                self._native.block_python()
            self._loop.tick()
            interrupt_threads()

    def _serve(self) -> None:
        while self._run_next():
            pass

    def _run_next(self) -> bool:
        """Waits for a job, and runs it on this thread if it is a `def`. False at the end."""
        if (job := self._native.take()) is None:
            return False
        handler = self._handlers[job.task]
        if handler.is_async:
            self._pass_to_loop(job)
        elif self._threads >= self._workers:
            contextvars.Context().run(self._run, job, handler)
        else:
            self._keep_a_thread_free()
            contextvars.Context().run(self._run, job, handler)
            with self._lock:
                self._busy_threads -= 1
        return True

    def _run(self, job: _native.Job, handler: Handler) -> None:
        self._runner.run(job, handler)

    def _keep_a_thread_free(self) -> None:
        with self._lock, contextlib.suppress(RuntimeError):  # the system has no more threads
            self._busy_threads += 1
            if self._busy_threads == self._threads < self._workers:
                spawn(self._serve)
                self._threads += 1

    async def _arun(self, job: _native.Job) -> None:
        await self._runner.arun(job, self._handlers[job.task])
        if self._loop.is_own and (following := self._native.take_coroutine()):
            self._loop.start_job_here(following, self._arun)

    def _pass_to_loop(self, job: _native.Job) -> None:
        try:
            self._loop.start_job(job, self._arun)
        except (RuntimeError, OSError):
            logger.exception("the worker stops, because it has no event loop")
            self._native.request_stop()


_running: set[Worker] = set()


def _stop_at_exit() -> None:
    own = [worker for worker in _running.copy() if worker._process == os.getpid()]
    for worker in own:
        worker._native.abandon_after_exit()
        worker._native.request_stop()
    for worker in own:
        if not worker._native.grace_is_over:
            worker.stop()


# When the atexit module runs its functions, tasks can no longer use threads or executors.
threading._register_atexit(_stop_at_exit)  # type: ignore[attr-defined]
