"""Runs an app's tasks in this process."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import dataclasses
import os
import signal
import socket
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from types import CoroutineType
from typing import Any, Self, TypeVar

from . import _native
from ._app import App, Handler
from ._branches import must_cancel
from ._codec import Codec
from ._connector import forward_log, logger
from ._delivery import Delivery, current
from ._errors import (
    ArgumentError,
    ConfigError,
    ConnectError,
    DatabaseError,
    DeadLetter,
    EncodeError,
    Interrupted,
    RetryAfter,
    ServerFullError,
    Snooze,
    Suspended,
)
from ._hooks import HookRunner
from ._option_types import DeclaredWorkerOptions
from ._options import declared
from ._replay import class_path, is_final
from ._task_log import capture_task_logs
from ._tasks import Task
from ._values import Duration, microseconds
from ._waiting import in_thread

R = TypeVar("R")

RAISED = "the task raised "  # begins a recorded error, before the class and the traceback
_TICK = 0.05  # seconds between checks for log lines, and for coroutines to cancel


@dataclass(frozen=True, kw_only=True)
class WorkerOptions(DeclaredWorkerOptions):
    """The options of a `Worker`, which `rowq-worker` has as flags.

    - `queues`: those to serve. Default: `App.queues`.
    - `drain`: ends the worker when no job is due, running, scheduled or retrying.
    - `stuck_after`: how long a task may continue after its timeout.

    The others are [rowq's common options](../interfaces/options.md). None stands for the value of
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
    limits = list(app._limits.values())
    return app.connector._config.plan(app.connector.table, queues, limits, declared(options))


def _has_stop_signal(control: int) -> bool:
    """Whether the socket has the number of such a signal, or its supervisor has died."""
    with socket.socket(fileno=os.dup(control)) as copy, contextlib.suppress(BlockingIOError):
        numbers = copy.recv(1024, socket.MSG_PEEK | socket.MSG_DONTWAIT)
        return not numbers or signal.SIGINT in numbers or signal.SIGTERM in numbers
    return False


class _TrackingExecutor(ThreadPoolExecutor):
    """Notes a job's calls of `asyncio.to_thread`, which go on when the job is cancelled."""

    calls: contextvars.ContextVar[set[Future[Any]]] = contextvars.ContextVar("rowq.calls")

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future, calls = super().submit(fn, *args, **kwargs), self.calls.get(set())
        calls.add(future)
        future.add_done_callback(calls.discard)
        return future


class Worker:
    """Runs tasks in the background of this process, within `with` or `async with`.

    Each `def` has a thread. All `async def` share an event loop: that of `async with`, or else one
    of the worker's own. Only `rowq-worker` can end a task that ignores its timeout. A worker
    starts once, and stops at the latest when the interpreter exits.
    """

    def __init__(self, app: App, options: WorkerOptions | None = None) -> None:
        self._app = app
        self._options = options or WorkerOptions()
        self._process = 0  # the one that has started it
        self._ended = threading.Event()
        self._is_unwanted = threading.Event()  # ends the wait for a connection
        self._lock = threading.Lock()  # guards the next three
        self._threads = self._busy_threads = 0
        self._loop: asyncio.AbstractEventLoop | None = None
        self._own_loop: threading.Thread | None = None
        self._coroutines: dict[asyncio.Task[None], _native.Job] = {}  # only the loop changes it
        self._async_jobs: set[_native.Job] = set()  # includes those that have yet to start
        self._for_loop: deque[tuple[_native.Job, Handler]] = deque()
        self._loop_was_woken = False
        self._unanswered_ticks = 0  # for how long the loop has been blocked

    def start(self) -> None:
        """Checks the table and starts the threads. Raises `ConfigError`, and as `App` does.

        While the server has no free connection, it logs a warning and waits until `stop()`.
        """
        self._start(_native.Mode.EMBEDDED, -1, {})

    def wait(self, timeout: Duration | None = None) -> bool:
        """Waits until the worker has stopped or drained. False after `timeout`."""
        return self._ended.wait(None if timeout is None else microseconds(timeout, "timeout") / 1e6)

    def stop(self) -> None:
        """Starts no more jobs, waits for the grace period at most, and then cancels coroutines.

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
        self._loop = asyncio.get_running_loop()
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
        self._workers = self._plan.workers
        options["stuck_after"] = microseconds(options["stuck_after"], "stuck_after")
        self._engine = self._when_server_has_room(control, app._client.engine)
        if self._engine.url.startswith("sqlite::memory:"):
            raise ConfigError("a worker cannot share an in-memory database: use a file")
        self._hooks = HookRunner(app._client, app._hooks, app.tasks, self._wait_on_loop)
        self._handlers, options["hooks"] = dict(app._handlers), self._hooks.watched
        if self._hooks.watched:
            task = Task(app._publisher, self._hooks.take_over, _native.hook_kind, Codec())
            self._handlers[task.kind] = Handler(task, False, Exception, {})
        tasks = {kind: one.policy for kind, one in self._handlers.items()}
        schedules = list(app._schedules.values())
        try:
            self._native = self._when_server_has_room(
                control, lambda: _native.Worker(self._engine, self._plan, options, tasks, schedules)
            )
        finally:
            forward_log(self._engine)
        self._process = os.getpid()
        _running.add(self)
        capture_task_logs()
        self._threads = 1
        _spawn(self._watch, mode, control)
        _spawn(self._tick)
        _spawn(self._forward_log)
        if self._hooks.watched:
            _spawn(self._hooks.serve, self._native, self._call_hooks)
        _spawn(self._serve)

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
            if self._loop and self._own_loop:
                self._loop.call_soon_threadsafe(self._loop.stop)
                self._own_loop.join(1)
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
            if self._native.is_exiting:
                self._blame_for_blocked_loop()
                time.sleep(2 * _TICK)  # for the last log lines
                self._native.block_python()
            if self._loop and self._coroutines:
                self._unanswered_ticks += 1
                with contextlib.suppress(RuntimeError):  # the application has closed its loop
                    self._loop.call_soon_threadsafe(self._cancel_interrupted)

    def _blame_for_blocked_loop(self) -> None:
        """One coroutine that does not yield makes all others exceed their timeouts."""
        running = asyncio.current_task(self._loop) if self._unanswered_ticks > 2 else None
        jobs = self._async_jobs.copy()
        culprit = self._coroutines.get(running) if running else None
        if culprit and any(job.interruption == "timed_out" for job in jobs):
            for job in jobs:
                job.set_blame("")
            culprit.set_blame("the task has blocked the event loop, so its process was ended")

    def _serve(self) -> None:
        take, handlers = self._native.take, self._handlers
        while (job := take()) is not None:
            handler = handlers[job.task]
            if handler.is_async:
                self._pass_to_loop(job, handler)
            elif self._threads >= self._workers:
                contextvars.Context().run(self._run, job, handler)
            else:
                self._keep_a_thread_free()
                contextvars.Context().run(self._run, job, handler)
                with self._lock:
                    self._busy_threads -= 1

    def _keep_a_thread_free(self) -> None:
        with self._lock, contextlib.suppress(RuntimeError):  # the system has no more threads
            self._busy_threads += 1
            if self._busy_threads == self._threads < self._workers:
                _spawn(self._serve)
                self._threads += 1

    def _run(self, job: _native.Job, handler: Handler) -> None:
        try:
            value = None
            with self._enter(job, handler):
                value = self._call_function(job, handler)
            self._ack(job, handler, value)
        except BaseException as error:
            self._fail(job, handler, error)

    def _call_function(self, job: _native.Job, handler: Handler) -> object:
        try:
            value = handler.task._signature.call(job.payload)
            if isinstance(value, CoroutineType):  # a decorator has hidden an `async def`
                value = asyncio.run_coroutine_threadsafe(
                    self._cancellable(job, value), self._event_loop()
                ).result()
            return value
        finally:
            if branches := current.get()._branches:
                branches.close()

    def _enter(
        self, job: _native.Job, handler: Handler
    ) -> contextlib.AbstractContextManager[object]:
        current.set(delivery := Delivery(handler.task, job))
        if not self._app._run_middleware:
            return contextlib.nullcontext()
        with contextlib.ExitStack() as stack:
            for manager in self._app._run_middleware:
                stack.enter_context(manager(delivery))
            return stack.pop_all()

    def _event_loop(self) -> asyncio.AbstractEventLoop:
        with self._lock:
            if self._loop is None:
                loop = asyncio.new_event_loop()
                loop.set_default_executor(_TrackingExecutor(max(32, self._workers)))
                self._own_loop, self._loop = _spawn(_run_loop, loop), loop
            return self._loop

    def _wait_on_loop(self, pending: Awaitable[object]) -> object:
        awaiting = asyncio.wait_for(pending, None)
        return asyncio.run_coroutine_threadsafe(awaiting, self._event_loop()).result()

    def _pass_to_loop(self, job: _native.Job, handler: Handler) -> None:
        try:
            loop = self._event_loop()
            self._async_jobs.add(job)
            self._for_loop.append((job, handler))
            if not self._loop_was_woken:  # a wake-up costs more than a short task
                self._loop_was_woken = True
                loop.call_soon_threadsafe(self._start_coroutines, loop)
        except (RuntimeError, OSError):
            logger.exception("the worker stops, because it has no event loop")
            self._native.request_stop()
            self._loop_was_woken = False
            for unstarted, _ in [(job, handler), *self._for_loop]:
                unstarted.release()

    def _start_coroutines(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop_was_woken = False
        while self._for_loop:
            loop.create_task(self._run_async(*self._for_loop.popleft()))

    async def _run_async(self, job: _native.Job, handler: Handler) -> None:
        try:
            value = None
            job.move_to_this_thread()
            with self._enter(job, handler):
                value = await self._cancellable(job, handler.task._signature.call(job.payload))
            self._ack(job, handler, value)
        except BaseException as error:
            self._fail(job, handler, error)
        finally:
            self._async_jobs.discard(job)

    async def _cancellable(self, job: _native.Job, coroutine: Awaitable[object]) -> object:
        running = asyncio.current_task()
        assert running is not None
        self._coroutines[running] = job
        delivery = current.get()
        delivery._main = running
        _TrackingExecutor.calls.set(calls := set[Future[Any]]())
        try:
            if not self._app._coroutine_middleware:
                return await coroutine
            async with contextlib.AsyncExitStack() as stack:
                for manager in self._app._coroutine_middleware:
                    await stack.enter_async_context(manager(delivery))
                return await coroutine
            return None
        except asyncio.CancelledError as error:
            if cause := job.interruption:
                raise Interrupted(cause) from error
            raise
        finally:
            del self._coroutines[running]
            if delivery._branches:
                await delivery._branches.aclose()
            while calls:  # the next attempt must not run beside them
                await asyncio.sleep(_TICK / 10)

    def _cancel_interrupted(self) -> None:
        self._unanswered_ticks = 0
        for running, job in self._coroutines.items():
            if must_cancel(job) and not running.cancelling():
                running.cancel()

    def _ack(self, job: _native.Job, handler: Handler, value: object) -> None:
        self._hooks.remember(job, value, None)
        signature = handler.task._signature
        try:
            result = signature.result.encode(value, "the task's result") if job.keeps_result else ""
        except EncodeError as error:  # the job dies only if its push has asked for the result
            job.ack_without_result(str(error))
        else:
            job.ack(result)

    def _fail(self, job: _native.Job, handler: Handler, error: BaseException) -> None:
        if os.getpid() != self._process:  # the task has forked, and the child has come back
            os._exit(
                error.code if isinstance(error, SystemExit) and isinstance(error.code, int) else 1
            )
        delay, error = -1, _deciding(error)
        try:
            if isinstance(error, (RetryAfter, Snooze)):
                delay = microseconds(error.delay, "the delay")
        except Exception as invalid:
            error = invalid
        if isinstance(error, (Snooze, Suspended, Interrupted)) and not is_final(error):
            return job.release() if isinstance(error, Interrupted) else job.snooze(max(delay, 0))
        # A newer or older release of the task may accept arguments that this one does not.
        retried = isinstance(
            error, (RetryAfter, ArgumentError, ConnectError, DatabaseError, handler.retry_on)
        )
        dies = isinstance(error, DeadLetter) or is_final(error) or not retried
        trace = ""
        try:
            error = _without_own_frames(error)
            trace = "".join(traceback.format_exception(error)).encode(errors="replace").decode()
            if not isinstance(error, RetryAfter):
                event = {"event": "raised", "id": job.id, "kind": job.kind, "attempt": job.attempt}
                logger.error(
                    "job %s (%s) has raised",
                    job.id,
                    job.kind,
                    exc_info=error,
                    extra={"rowq": event},
                )
        except Exception:  # a faulty log handler must not cost the job its outcome
            sys.excepthook(*sys.exc_info())
        self._hooks.remember(job, None, error)
        job.fail(f"{RAISED}{class_path(type(error))}", trace, dies, delay)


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


def _deciding(error: BaseException) -> BaseException:
    """Finds a job's outcome also in what an asyncio.TaskGroup raises."""
    outcomes = (DeadLetter, Interrupted, RetryAfter, Snooze, Suspended)
    while isinstance(error, BaseExceptionGroup) and (found := error.subgroup(outcomes)):
        error = found.exceptions[0]
    if not isinstance(error, Interrupted) or error.args != ("timed_out",):
        return error
    place = (error.__cause__ or error).__traceback__
    return TimeoutError("the task has exceeded its timeout").with_traceback(place)


def _without_own_frames(error: BaseException) -> BaseException:
    frames = error.__traceback__
    while frames and frames.tb_next and frames.tb_frame.f_globals.get("__package__") == "rowq":
        frames = frames.tb_next
    return error.with_traceback(frames)


def _spawn(target: Callable[..., None], *args: object) -> threading.Thread:
    thread = threading.Thread(target=target, args=args, name="rowq", daemon=True)
    thread.start()
    return thread


def _run_loop(loop: asyncio.AbstractEventLoop) -> None:
    with asyncio.Runner(loop_factory=lambda: loop):
        while True:
            # asyncio lets these escape from any task, such as one that a job has created.
            with contextlib.suppress(SystemExit, KeyboardInterrupt):
                return loop.run_forever()
