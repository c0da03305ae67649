"""Runs blocking calls for coroutines, and paces polling."""

import asyncio
import contextlib
import contextvars
import functools
import os
import threading
import time
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, ParamSpec, TypeVar

from ._errors import WaitTimeoutError
from ._values import Duration, microseconds

P = ParamSpec("P")
R = TypeVar("R")


@functools.cache
def _executor(process: int, may_block: bool) -> ThreadPoolExecutor:
    # A push in a transaction must not queue behind those that wait for that transaction's locks.
    # Nor must a step queue behind the waits of its job, which block until it has ended.
    return ThreadPoolExecutor(10_000 if may_block else 32, thread_name_prefix="rowq")


def spawn(target: Callable[..., object], *args: object) -> threading.Thread:
    thread = threading.Thread(target=target, args=args, name="rowq", daemon=True)
    thread.start()
    return thread


def in_thread(call: Callable[[], R], may_block: bool = False) -> "asyncio.Future[R]":
    executor = _executor(os.getpid(), may_block)
    return asyncio.wrap_future(executor.submit(contextvars.copy_context().run, call))


class LoopWaits:
    """Lets threads wait for coroutines, but not for an event loop that is blocked. Thread safe.

    The loop may be blocked on those very threads, as at the end of `with ThreadPoolExecutor()`.
    """

    _LIMIT = 1  # seconds without an answer, after which a loop counts as blocked

    def __init__(self) -> None:
        self._asked_at: dict[asyncio.AbstractEventLoop, float] = {}  # until the loop has answered

    def wait_for(
        self, loop: asyncio.AbstractEventLoop, wait: Callable[[], Coroutine[Any, Any, None]]
    ) -> None:
        if not self._responds(loop):
            return
        future = asyncio.run_coroutine_threadsafe(wait(), loop)
        while self._responds(loop):
            with contextlib.suppress(TimeoutError):
                return future.result(self._LIMIT / 10)
        future.cancel()

    def _responds(self, loop: asyncio.AbstractEventLoop) -> bool:
        if not loop.is_running():
            return False
        asked_at = self._asked_at.setdefault(loop, time.monotonic())
        loop.call_soon_threadsafe(self._asked_at.pop, loop, None)
        return time.monotonic() < asked_at + self._LIMIT


def awaitable(method: Callable[P, R]) -> Callable[P, Coroutine[Any, Any, R]]:
    """Returns the variant of a blocking method that does not block the event loop."""

    @functools.wraps(method)
    async def variant(*args: P.args, **kwargs: P.kwargs) -> R:
        return await in_thread(lambda: method(*args, **kwargs))

    variant.__doc__ = f"Like `{method.__name__}`, for coroutines."
    return variant


def pauses(timeout: Duration | None, subject: str) -> Iterator[float]:
    """Yields the seconds to sleep between polls. Polling in Python keeps Ctrl-C working."""
    start = time.monotonic()
    limit = float("inf") if timeout is None else microseconds(timeout, "timeout") / 1e6
    while (elapsed := time.monotonic() - start) < limit:
        yield min(max(elapsed / 4, 0.002), 0.2, limit - elapsed)
    raise WaitTimeoutError(f"{subject} has not ended within {limit:g} s")
