"""Runs blocking calls for coroutines, and paces polling."""

import asyncio
import contextvars
import functools
import os
import threading
import time
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, ParamSpec, TypeVar

from ._errors import WaitTimeoutError
from ._values import Duration, span_from_now

P = ParamSpec("P")
R = TypeVar("R")


@functools.cache
def _executor(process: int, may_block: bool) -> ThreadPoolExecutor:
    # A push in a transaction must not queue behind those that wait for that transaction's locks.
    return ThreadPoolExecutor(10_000 if may_block else 32, thread_name_prefix="rowq")


def spawn(target: Callable[..., object], *args: object) -> threading.Thread:
    thread = threading.Thread(target=target, args=args, name="rowq", daemon=True)
    thread.start()
    return thread


def in_thread(call: Callable[[], R], may_block: bool = False) -> "asyncio.Future[R]":
    executor = _executor(os.getpid(), may_block)
    return asyncio.wrap_future(executor.submit(contextvars.copy_context().run, call))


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
    limit = float("inf") if timeout is None else span_from_now(timeout, "timeout") / 1e6
    while (elapsed := time.monotonic() - start) < limit:
        yield min(max(elapsed / 4, 0.002), 0.2, limit - elapsed)
    raise WaitTimeoutError(f"{subject} has not ended within {limit:g} s")
