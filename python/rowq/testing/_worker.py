"""Runs tasks where a test has its connections.

A test's uncommitted rows are visible only through its own connection, which belongs to its thread
or its event loop. So this worker hands each `def` and each hook over to the test's thread.
"""

import asyncio
import contextlib
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context
from queue import SimpleQueue

from .._app import App
from .._errors import WaitTimeoutError
from .._worker import Worker, WorkerOptions


class InlineWorker(Worker):
    def __init__(self, app: App, queues: list[str], context: Context) -> None:
        super().__init__(app, WorkerOptions(queues=queues, workers=1, grace=1))
        self._context = context  # of which each task gets a copy
        self._calls = SimpleQueue[Callable[[], None] | None]()

    @contextlib.contextmanager
    def running_on(self, loop: asyncio.AbstractEventLoop | None) -> Iterator[None]:
        """Takes jobs only within this block, and runs coroutines on `loop` if there is one."""
        own, self._loop.current = self._loop.current, loop or self._loop.current
        try:
            self._native.set_suspended(False) if self._process else self._context.run(self.start)
            yield
        finally:
            if loop:
                self._loop.current = own
            if self._process:
                self._native.set_suspended(True)

    def run_due(self, time_left: Callable[[], int]) -> None:
        """Returns when no job is due and no hook is pending. The time is in microseconds."""

        def wait() -> None:
            if not time_left():
                raise RuntimeError("new jobs keep becoming due")
            self._engine.wait_until_quiet(time_left())
            self._reader.catch_up()  # with the notices for the hooks

        try:
            while self._make_calls_during(wait):  # the last hook may have pushed a job
                pass
        except RuntimeError as error:
            raise WaitTimeoutError(f"the jobs have not ended in time: {error}") from None

    def close(self) -> None:
        self._make_calls_during(self.stop)

    def _make_calls_during(self, wait: Callable[[], None]) -> bool:
        """Returns whether there were any."""
        executor, has_called = ThreadPoolExecutor(1), False
        waiting = executor.submit(wait)
        executor.shutdown(wait=False)
        waiting.add_done_callback(lambda _: self._calls.put(None))
        while call := self._calls.get():
            has_called = True
            call()
        waiting.result()
        return has_called

    def _submit(self, call: Callable[[], None]) -> None:
        self._calls.put(call)
