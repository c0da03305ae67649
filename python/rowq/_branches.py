"""Tells the library in which thread or asyncio task a job calls a step or a wait.

A failure is replayed for good once the job has gone on after it. A step in a parallel branch does
not count as going on, so each call needs the number of its branch.

`_failures` decides which calls react to a failure, and `_replay_order` when a call gets its answer.
This module applies both to each call, and handles its cancellation.
"""

import asyncio
import contextlib
import functools
import sys
import threading
import time
import weakref
from collections.abc import AsyncIterator, Callable, Iterator
from contextvars import ContextVar
from typing import Any, TypeVar

from . import _native
from ._busy_branches import has_busy_task, has_busy_thread
from ._errors import ConfigError, Interrupted, Suspended, interruption_for
from ._failures import OpenFailures
from ._interrupts import cause_for_task
from ._joins import (
    START_GRACE,
    Future,
    Joiners,
    awaited_as,
    current_task,
    is_racing,
    may_start_threads,
    outermost_frame,
    own_task,
    timeouts_around,
)
from ._replay_order import NEW_WORK, PATIENCE, TICK, ReplayOrder, let_exceptions_propagate
from ._waiting import LoopWaits, in_thread

R = TypeVar("R")

in_step = ContextVar("rowq.in_step", default=False)
_CANCELLATION_GRACE = 1  # seconds; for a task that cancels a step after a pause of its own
_ENDED = "the job has ended, so it can have no more steps"


class Branches:
    """The calls of one run of a task. `main` is its asyncio task, or the id of its thread."""

    def __init__(self, job: _native.Job, main: object, delivery: object) -> None:
        self._job = job
        self._delivery = weakref.ref(delivery)
        self._main = main
        self._order = ReplayOrder(functools.partial(_has_busy_branch, weakref.ref(self)))
        self._loop_waits = LoopWaits()
        self._changed = threading.Condition()  # guards what follows
        self._numbers = {main: 0}
        self._calls: dict[_native.Call, asyncio.Task[Any] | None] = {}  # those in progress
        self._cancelled_calls: dict[_native.Call, asyncio.AbstractEventLoop] = {}  # until they end
        self._failures = OpenFailures(main)
        self._is_closed = False
        self._owed_cancellations: dict[asyncio.Task[Any], int] = {}  # see _owe_cancellation

    def call(
        self, name: str | None, *, blocks: bool
    ) -> contextlib.AbstractContextManager[_native.Call]:
        """Surrounds one step or wait. `blocks`: it may wait on the calling thread.

        `name` is None for a wait for jobs, whose success is not stored.
        """
        future = None if threading.get_ident() == self._main else awaited_as()
        if isinstance(future, asyncio.Task):
            if self._take_owed_cancellation(future):
                raise asyncio.CancelledError
        elif future and not in_step.get():
            return self._call_for_task(future, name, blocks=blocks)
        return self._call(blocks=blocks)

    @contextlib.asynccontextmanager
    async def acall(self, name: str | None, *, is_step: bool) -> AsyncIterator[_native.Call]:
        """Like `call`, for coroutines."""
        task, is_cancelled = own_task(), False
        try:
            if self._take_owed_cancellation(task):
                raise asyncio.CancelledError
            # gather() does not wait for cancelled tasks, but a compensation must come after them.
            while task.get_loop() in self._cancelled_calls.values():
                await asyncio.sleep(TICK)
            with self._changed:
                ways = self._failures.followed_in_doubt(task)
            if ways:
                await _let_failures_propagate(task, ways)
        except asyncio.CancelledError:
            if not (is_cancelled := is_step and self._cancel_inside_step(task)):
                raise
        try:
            with self._call(blocks=False, is_cancelled=is_cancelled) as call:
                self._order.begin(call, task)
                try:
                    if name is not None and not is_cancelled:
                        await self._hold_back_if_new(call, name)
                except asyncio.CancelledError:
                    if not (is_step and self._cancel_inside_step(task)):
                        raise
                    self._cancelled_calls[call] = asyncio.get_running_loop()
                yield call
        except Suspended as error:
            self._order.abort(error)
            raise
        except Interrupted as error:
            self._order.abort(error)
            await self._until_idle()  # a TaskGroup would cancel the steps that are running
            raise

    async def off_loop(
        self,
        call: _native.Call,
        work: Callable[[], R],
        waits: bool,
        is_stored: Callable[[R], bool] = lambda _: True,
    ) -> R:
        """Runs a part of a call on a thread, and returns its answer in the order of the replay.

        Once an answer is stored, a replay will see it. So the task gets it even if it is cancelled.
        Its next `await` then raises the cancellation.
        """
        future = in_thread(work, waits)
        try:
            with contextlib.suppress(Exception):  # the timeout of a wait is an answer too
                await asyncio.shield(future)
            if call.position:
                await self._order.wait_for_turn(call, call.position)
        except asyncio.CancelledError:
            call.withdraw()
            self._cancelled_calls[call] = asyncio.get_running_loop()
            while not future.done():
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.wait([future])
            if future.exception() or must_cancel(self._job) or not is_stored(future.result()):
                raise
            self._owe_cancellation()
        return future.result()

    def note_running(self, call: _native.Call) -> None:
        """Call it before a coroutine runs the function of its step."""
        self._order.note_running(call)

    async def await_cancellation(self, call: _native.Call, began: float) -> None:
        """Lets whatever has cancelled a step in an earlier run do so again, such as a TaskGroup.

        If nothing does, it was a timeout. That one expires now, and cancels its other tasks too.
        """
        await asyncio.sleep(began + _CANCELLATION_GRACE - time.monotonic())
        await self._order.wait_for_turn(call, call.position, yields_to_cancellation=True)
        if timeouts := timeouts_around({own_task()}):
            min(timeouts, key=timeouts.__getitem__).reschedule(0)
            await let_exceptions_propagate()

    def close(self) -> None:
        """Refuses further calls, and waits for the steps that are running."""
        self._withdraw_waits()
        with self._changed:
            self._changed.wait_for(lambda: not self._calls)

    async def aclose(self) -> None:
        """Like `close`, for coroutines."""
        self._withdraw_waits()
        await self._until_idle()

    @contextlib.contextmanager
    def _call_for_task(
        self, future: Future, name: str | None, *, blocks: bool
    ) -> Iterator[_native.Call]:
        """A thread that a task awaits, as in `asyncio.to_thread`, is delayed like that task."""
        on_loop = functools.partial(self._loop_waits.wait_for, future.get_loop())
        with self._changed:
            is_first_call = outermost_frame() not in self._numbers
            ways = self._failures.joiners() if is_first_call else []
        if ways:
            on_loop(lambda: _let_failures_propagate(future, ways))
        if is_first_call and future.cancelled():
            raise asyncio.CancelledError
        with self._call(blocks=blocks) as call:
            if name is not None:
                self._order.load(call)
                if self._order.holds_back(name):
                    on_loop(lambda: self._order.wait_for_turn(call, NEW_WORK, future))
                    if future.cancelled():
                        raise asyncio.CancelledError
            try:
                yield call
            finally:
                if call.position and not self._order.has_caught_up:
                    on_loop(lambda: self._order.wait_for_turn(call, call.position, future))

    @contextlib.contextmanager
    def _call(self, *, blocks: bool, is_cancelled: bool = False) -> Iterator[_native.Call]:
        """`is_cancelled`: the call will do no work, so it is no reaction to another's failure."""
        task, began = current_task(), time.monotonic()
        if in_step.get():
            raise ConfigError("a step cannot contain a step or a wait: put one after the other")
        with self._changed:
            if self._is_closed:
                raise ConfigError(_ENDED)
            if blocks and task and any(self._calls.values()):
                raise ConfigError("this would block the job's coroutines: use the async method")
            call = self._new_call(task, is_cancelled)
            self._calls[call] = task
            if is_cancelled:
                self._cancelled_calls[call] = asyncio.get_running_loop()
        has_failed = True
        try:
            if task and is_racing(task):
                call.kill_job(
                    "a replay cannot know who has won asyncio.wait(FIRST_COMPLETED): "
                    "use await_for_any(), or put the race inside one step"
                )
            yield call
            has_failed = False
        except Interrupted as error:
            cause = cause_for_task(self._job) or "lost"
            raise interruption_for(cause).with_traceback(error.__traceback__) from None
        finally:
            call.abandon_step()
            try:
                if call.has_open_failure:
                    self._note_failure(call, task, began)
                self._order.end(call, has_failed)
            finally:
                with self._changed:
                    del self._calls[call]
                    self._cancelled_calls.pop(call, None)
                    self._changed.notify_all()

    def _withdraw_waits(self) -> None:
        with self._changed:
            self._is_closed = True
            self._failures.clear()
            self._order.abort(ConfigError(_ENDED))
            for call in self._calls:
                call.withdraw()

    async def _hold_back_if_new(self, call: _native.Call, name: str) -> None:
        if not self._order.is_loaded:
            await self.off_loop(call, lambda: self._order.load(call), False, lambda _: False)
        if self._order.holds_back(name):
            await self._order.wait_for_turn(call, NEW_WORK)

    def _cancel_inside_step(self, task: asyncio.Task[Any]) -> bool:
        """Repeats a cancellation that came just before a step, so that the step records it.

        Returns False if there is no need, because a replay repeats the failure that has caused it.
        """
        with self._changed:
            ways = [one for one in self._failures.joiners() if task in one.tasks]
        if any(one.has_failed_group() for one in [Joiners(task), *ways]):
            return False
        task.uncancel()
        return task.cancel()

    def _owe_cancellation(self) -> None:
        """Cancels the calling task again at its next call, or when it next suspends."""
        task = own_task()
        self._owed_cancellations[task] = task.cancelling()

        def repeat() -> None:
            if self._take_owed_cancellation(task):
                task.uncancel()
                task.cancel()

        task.get_loop().call_soon(repeat)

    def _take_owed_cancellation(self, task: asyncio.Task[Any]) -> bool:
        """An `asyncio.timeout()` takes back its request to cancel when the task leaves it."""
        return 0 < self._owed_cancellations.pop(task, 0) <= task.cancelling()

    def _note_failure(
        self, call: _native.Call, task: asyncio.Task[Any] | None, began: float
    ) -> None:
        if (branch := self._branch_of(task)) == self._main:
            return
        # After a quick failure, the rest of a loop that starts threads would look like a reaction.
        if task is None and (future := awaited_as()):
            self._loop_waits.wait_for(future.get_loop(), lambda: asyncio.sleep(0))
        elif task is None:
            while time.monotonic() < began + START_GRACE and may_start_threads(self._main):
                time.sleep(TICK)
            time.sleep(TICK)  # an idle thread may not have picked up its item yet
        with self._changed:
            self._failures.add(call, branch, sys.exception())

    async def _until_idle(self) -> None:
        while tasks := list(self._calls.values()):
            for task in tasks if must_cancel(self._job) else ():
                if task and not task.cancelling():
                    self._job.note_forced(self._job.interruption)
                    task.get_loop().call_soon_threadsafe(task.cancel)
            await asyncio.sleep(TICK)

    def _branch_of(self, task: asyncio.Task[Any] | None) -> object:
        return task or (self._main if threading.get_ident() == self._main else outermost_frame())

    def _new_call(self, task: asyncio.Task[Any] | None, is_cancelled: bool) -> _native.Call:
        branch = self._branch_of(task)
        is_first_call = branch not in self._numbers
        number = self._numbers.setdefault(branch, len(self._numbers))
        follows = 0 if is_cancelled else self._failures.followed_by(branch, is_first_call)
        # Not every thread can be found, so the library also watches their calls.
        inspects = task is not None or number == 0
        are_busy = functools.partial(_others_are_busy, weakref.ref(self)) if inspects else None
        return _native.Call(self._job, number, sys.exception() is not None, follows, are_busy)


async def _let_failures_propagate(caller: Future, ways: list[Joiners]) -> None:
    """Delays a call that follows failures only in doubt. `ways` are their joiners.

    That call counts as a compensation, and makes the failures permanent. But an exception may
    still be on its way up. If nothing catches it, the run ends during this delay, and the job's
    retry repeats the failed step.
    """
    own_groups, deadline = Joiners(caller).groups, time.monotonic() + PATIENCE

    def is_held_back() -> bool:
        return any(one.aborting_groups() - own_groups for one in ways)

    while time.monotonic() < deadline:
        was_held_back = is_held_back()
        await let_exceptions_propagate()
        if not was_held_back and not is_held_back():
            return
        await asyncio.sleep(TICK)


def _has_busy_branch(of: "weakref.ref[Branches]", held: set[asyncio.Task[Any]]) -> bool:
    """The reference is weak, because the garbage collector does not look into a native call."""
    if (branches := of()) is None or (delivery := branches._delivery()) is None:
        return False
    with branches._changed:
        callers = held.union(filter(None, branches._calls.values()))
    return has_busy_task(delivery, callers) or has_busy_thread(delivery)


def _others_are_busy(of: "weakref.ref[Branches]", waits: int) -> bool:
    return _has_busy_branch(of, set()) or (
        (branches := of()) is not None and len(branches._calls) > waits
    )


def must_cancel(job: _native.Job) -> bool:
    return job.interruption not in ("", "stopping")
