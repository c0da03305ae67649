"""The event loop that the coroutines of a worker share, and their cancellation."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from . import _native
from ._calls import must_cancel
from ._delivery import current
from ._errors import (
    interruption_for,
)
from ._waiting import spawn

Run = Callable[[_native.Job], Awaitable[None]]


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
        self._starting = threading.Lock()
        self._own_thread: threading.Thread | None = None
        self._coroutines: dict[asyncio.Task[None], _native.Job] = {}  # only the loop changes it
        self._unstarted: dict[_native.Job, Run] = {}
        self._jobs: set[_native.Job] = set()  # includes those that have yet to start
        self._was_woken = False
        self._unanswered_ticks = 0  # for how long the loop has been blocked

    def wait_for(self, pending: Awaitable[object]) -> object:
        """Awaits on the loop, for another thread."""
        awaiting = asyncio.wait_for(pending, None)
        return asyncio.run_coroutine_threadsafe(awaiting, self._started()).result()

    def wait_for_job(self, job: _native.Job, pending: Awaitable[object]) -> object:
        self._jobs.add(job)
        try:
            return self.wait_for(pending)
        finally:
            self._jobs.discard(job)

    def start_job(self, job: _native.Job, run: Run) -> None:
        """If there is no loop, gives back the jobs that wait for it, and raises."""
        self._jobs.add(job)
        self._unstarted[job] = run
        try:
            if not self._was_woken:  # a wake-up costs more than a short task
                self._was_woken = True
                loop = self._started()
                loop.call_soon_threadsafe(self._start_jobs, loop)
        except (RuntimeError, OSError):
            self._was_woken = False
            for unstarted in self._unstarted.copy():
                unstarted.release()
            raise

    @property
    def is_own(self) -> bool:
        """Whether the caller is on rowq's loop. That of an application may close at any time."""
        return threading.current_thread() is self._own_thread

    def start_job_here(self, job: _native.Job, run: Run) -> None:
        """Like `start_job`, for the loop's thread. The job gets none of the caller's context."""
        self._jobs.add(job)
        loop = asyncio.get_running_loop()
        # The loop refers to the task until it starts, and `_coroutines` from then on.
        loop.create_task(self._run_job(job, run), context=contextvars.Context())  # noqa: RUF006

    async def cancellable(self, job: _native.Job, coroutine: Awaitable[object]) -> object:
        """Awaits a task's coroutine, and cancels it when its job has to stop."""
        running = asyncio.current_task()
        assert running is not None
        self._coroutines[running] = job
        delivery = current.get()
        calls: set[Future[Any]] = set()
        _TrackingExecutor.calls.set(calls)
        try:
            return await coroutine
        except asyncio.CancelledError as error:
            if cause := job.interruption:
                raise interruption_for(cause) from error
            raise
        finally:
            del self._coroutines[running]
            if delivery._calls:
                await delivery._calls.aclose()
            while calls:  # the next attempt must not run beside them
                await asyncio.sleep(0.005)

    def tick(self) -> None:
        """Call it regularly, to cancel coroutines and to notice that the loop is blocked."""
        if self.current and self._jobs:
            self._unanswered_ticks += 1
            with contextlib.suppress(RuntimeError):  # the application has closed its loop
                self.current.call_soon_threadsafe(self._cancel_interrupted)

    def blockage(self) -> tuple[list[_native.Job], _native.Job | None]:
        """One coroutine that does not yield makes all others exceed their timeouts.

        Once that has happened, returns the loop's jobs, and the one that is running if it is known.
        """
        jobs = self._jobs.copy() if self._unanswered_ticks > 2 else set()
        if not any(job.interruption == "timed_out" for job in jobs):
            return [], None
        running = asyncio.current_task(self.current)
        return list(jobs), self._coroutines.get(running) if running else None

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

    def _start_jobs(self, loop: asyncio.AbstractEventLoop) -> None:
        self._was_woken = False
        for job in self._unstarted.copy():
            loop.create_task(self._run_job(job, self._unstarted.pop(job)))

    async def _run_job(self, job: _native.Job, run: Run) -> None:
        try:
            await run(job)
        finally:
            self._jobs.discard(job)

    def _cancel_interrupted(self) -> None:
        self._unanswered_ticks = 0
        for running, job in self._coroutines.items():
            if must_cancel(job) and not running.cancelling():
                job.note_forced(job.interruption)
                running.cancel()


def _run_loop(loop: asyncio.AbstractEventLoop) -> None:
    with asyncio.Runner(loop_factory=lambda: loop):
        while True:
            # asyncio lets these escape from any task, such as one that a job has created.
            with contextlib.suppress(SystemExit, KeyboardInterrupt):
                return loop.run_forever()
