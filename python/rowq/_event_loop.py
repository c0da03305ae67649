"""The event loop that the coroutines of a worker share, and their cancellation."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import inspect
import threading
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from ._connector import enabled_logger
from ._delivery import current
from ._errors import ConfigError, interruption_for
from ._protocol import Job
from ._unrun import refuse_unrun
from ._waiting import spawn

_POLL = 0.05  # seconds between looks at a job that cannot be told at once that it has to stop


class _TrackingExecutor(ThreadPoolExecutor):
    """Notes a job's calls of `asyncio.to_thread`, which go on when the job is cancelled."""

    calls: contextvars.ContextVar[set[Future[Any]]] = contextvars.ContextVar("rowq.calls")

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future, calls = super().submit(fn, *args, **kwargs), self.calls.get(set())
        calls.add(future)
        future.add_done_callback(calls.discard)
        return future


class EventLoop:
    """Starts a loop of its own when it needs one and has been given none. Thread safe."""

    def __init__(self) -> None:
        self.workers = 1  # how many jobs may be in `asyncio.to_thread` at once
        self.current: asyncio.AbstractEventLoop | None = None  # assign it only while no job runs
        self.on_closed: Callable[[], object] = lambda: None  # the application has closed its loop
        self._starting = threading.Lock()
        self._own_thread: threading.Thread | None = None
        self._tasks: set[asyncio.Task[None]] = set()  # the loop refers to them only weakly

    def call(self, function: Callable[..., object], *args: object) -> None:
        """Calls a `def` here, or awaits an `async def` on the loop."""
        if inspect.isawaitable(value := function(*args)):
            value = self.wait_for(value)
        refuse_unrun(value, "a hook", ConfigError)

    def wait_for(self, pending: Awaitable[object], job: Job | None = None) -> object:
        """Awaits on the loop, for another thread, which meanwhile reads a job's request to stop."""
        awaiting = asyncio.wait_for(pending, None)
        future = asyncio.run_coroutine_threadsafe(awaiting, self._started())
        while job and not job.must_stop and concurrent.futures.wait([future], _POLL).not_done:
            pass
        return future.result()

    def start_job(
        self,
        job: Job,
        run: Callable[[], Coroutine[Any, Any, None]],
        context: contextvars.Context,
    ) -> None:
        def start() -> None:
            self._tasks.add(task := asyncio.create_task(run(), context=context))
            task.add_done_callback(self._tasks.discard)

        try:
            self._started().call_soon_threadsafe(start)
        except (RuntimeError, OSError):
            enabled_logger().exception("the worker stops, because it has no event loop")
            self.on_closed()
            job.end("snooze", delay=0)

    async def cancellable(self, job: Job, coroutine: Awaitable[object]) -> object:
        """Awaits a task's coroutine, and cancels it when its job has to stop."""
        running, loop, delivery = asyncio.current_task(), asyncio.get_running_loop(), current.get()
        calls: set[Future[Any]] = set()
        _TrackingExecutor.calls.set(calls)

        def cancel() -> None:
            if running and running.cancelling():  # it may catch that, as asyncio.timeout() does
                loop.call_later(_POLL, cancel)
            elif running and not job.forced_by:
                job.forced_by = job.interruption
                running.cancel()

        def cancel_soon() -> None:
            with contextlib.suppress(RuntimeError):  # the application has closed its loop
                loop.call_soon_threadsafe(cancel)

        job.on_stop = cancel_soon
        if job.must_stop:
            cancel_soon()
        try:
            return await coroutine
        except asyncio.CancelledError as error:
            if cause := job.interruption:
                raise interruption_for(cause) from error
            raise
        finally:
            running = None
            if delivery._calls:
                await delivery._calls.aclose()
            while calls:  # the next attempt must not run beside them
                await asyncio.sleep(0.005)

    def close(self) -> None:
        if self.current and self._own_thread:
            self.current.call_soon_threadsafe(self.current.stop)
            self._own_thread.join(1)

    def _started(self) -> asyncio.AbstractEventLoop:
        with self._starting:
            if self.current is None:
                loop = asyncio.new_event_loop()
                loop.set_default_executor(_TrackingExecutor(max(32, self.workers)))
                self._own_thread, self.current = spawn(_run_loop, loop), loop
            return self.current


def _run_loop(loop: asyncio.AbstractEventLoop) -> None:
    with asyncio.Runner(loop_factory=lambda: loop):
        while True:
            # asyncio lets these escape from any task, such as one that a job has created.
            with contextlib.suppress(SystemExit, KeyboardInterrupt):
                return loop.run_forever()
