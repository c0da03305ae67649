"""Takes one job through the middleware and its task's function to its outcome.

A task or a middleware may swallow an interruption. It is raised again after each of them, so the
middleware further out sees a failure, and the job is not acked.
"""

from __future__ import annotations

import contextlib
from collections.abc import Awaitable
from types import CoroutineType

from . import _native
from ._app import App, Handler
from ._delivery import Delivery, current
from ._event_loop import EventLoop
from ._interrupts import call_task
from ._outcomes import Outcomes


class TaskRunner:
    """Thread safe. Each run needs a `contextvars.Context` of its own."""

    def __init__(self, app: App, loop: EventLoop, outcomes: Outcomes) -> None:
        self._app = app
        self._loop = loop
        self._outcomes = outcomes

    def run(self, job: _native.Job, handler: Handler) -> None:
        try:
            value = None
            with self._enter(job, handler):
                value = self._call_function(job, handler)
                current.get()._raise_if_swallowed()
            current.get()._raise_if_swallowed()
            self._outcomes.ack(job, handler, value)
        except BaseException as error:
            self._outcomes.fail(job, handler, error)

    async def arun(self, job: _native.Job, handler: Handler) -> None:
        try:
            value = None
            with self._enter(job, handler):
                value = await self._awaiting(job, handler.task._signature.call(job.payload))
                current.get()._raise_if_swallowed()
            current.get()._raise_if_swallowed()
            self._outcomes.ack(job, handler, value)
        except BaseException as error:
            self._outcomes.fail(job, handler, error)

    def _enter(
        self, job: _native.Job, handler: Handler
    ) -> contextlib.AbstractContextManager[object]:
        current.set(delivery := Delivery(handler.task, job, handler.retry_on))
        if not self._app._run_middleware:
            return contextlib.nullcontext()
        with contextlib.ExitStack() as stack:
            for manager in self._app._run_middleware:
                stack.enter_context(manager(delivery))
            return stack.pop_all()

    def _call_function(self, job: _native.Job, handler: Handler) -> object:
        try:
            value = call_task(job, handler.task._signature.call)
            if isinstance(value, CoroutineType):  # a decorator has hidden an `async def`
                value = self._loop.wait_for_job(job, self._awaiting(job, value))
            return value
        finally:
            if calls := current.get()._calls:
                calls.close()

    def _awaiting(self, job: _native.Job, coroutine: Awaitable[object]) -> Awaitable[object]:
        if self._app._coroutine_middleware:
            coroutine = self._within_middleware(coroutine)
        return self._loop.cancellable(job, coroutine)

    async def _within_middleware(self, coroutine: Awaitable[object]) -> object:
        async with contextlib.AsyncExitStack() as stack:
            for manager in self._app._coroutine_middleware:
                await stack.enter_async_context(manager(current.get()))
            value = await coroutine
            current.get()._raise_if_swallowed()
            return value
        return None
