"""Tells the library in which thread or asyncio task a job calls a step or a wait.

A failure is replayed for good once the job has gone on after it. A step in a parallel branch does
not count as going on, so each call needs the number of its branch.
"""

import asyncio
import contextlib
import functools
import inspect
import sys
import threading
import traceback
import weakref
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import Executor
from contextvars import ContextVar
from types import FrameType
from typing import Any, TypeVar

from . import _native
from ._busy_branches import has_busy_task, has_busy_thread
from ._errors import ConfigError, Interrupted, interruption_for
from ._interrupts import cause_for_task
from ._waiting import in_thread

R = TypeVar("R")

in_step = ContextVar("rowq.in_step", default=False)
_TICK = 0.005  # seconds between a coroutine's checks for the end of other calls
_PROPAGATION_TURNS = 32  # of the event loop; an exception needs two for each nested gather()
_THREAD_MODULES = ("threading", "concurrent.futures.thread")


class Branches:
    """The calls of one run of a task. `main` is its asyncio task, or the id of its thread."""

    def __init__(self, job: _native.Job, main: object, delivery: object) -> None:
        self._job = job
        self._delivery = weakref.ref(delivery)
        self._main = main
        self._changed = threading.Condition()  # guards what follows
        self._numbers = {main: 0}
        self._calls: dict[_native.Call, asyncio.Task[Any] | None] = {}  # those in progress
        self._failures: dict[object, _Failure] = {}  # by branch, until the job has gone on
        self._timeline = _Timeline()
        self._followed: dict[_native.Call, int] = {}  # the last failure that each call follows
        self._is_closed = False
        self._owed_cancellations: set[asyncio.Task[Any] | None] = set()  # see off_loop

    @contextlib.contextmanager
    def call(self, *, blocks: bool) -> Iterator[_native.Call]:
        """Surrounds one step or wait. `blocks`: it may wait on the calling thread."""
        task = _current_task()
        if in_step.get():
            raise ConfigError("a step cannot contain a step or a wait: put one after the other")
        with self._changed:
            if self._is_closed:
                raise ConfigError("the job has ended, so it can have no more steps")
            if blocks and task and any(self._calls.values()):
                raise ConfigError("this would block the job's coroutines: use the async method")
            call = self._new_call(task)
            self._calls[call] = task
        try:
            if task and _is_racing(task):
                call.kill_job(
                    "a replay cannot know who has won asyncio.wait(FIRST_COMPLETED): "
                    "use await_for_any(), or put the race inside one step"
                )
            yield call
        except Interrupted as error:
            cause = cause_for_task(self._job) or "lost"
            raise interruption_for(cause).with_traceback(error.__traceback__) from None
        except (Exception, asyncio.CancelledError) as error:
            self.note_failure(error)
            raise
        finally:
            call.abandon_step()
            with self._changed:
                del self._calls[call]
                self._followed.pop(call, None)
                self._changed.notify_all()

    @contextlib.asynccontextmanager
    async def acall(self) -> AsyncIterator[_native.Call]:
        """Like `call`, for coroutines."""
        if (task := _current_task()) in self._owed_cancellations:
            self._owed_cancellations.remove(task)
            if task and task.cancelling():
                raise asyncio.CancelledError
        await self._let_failures_propagate(task)
        try:
            with self.call(blocks=False) as call:
                yield call
        except Interrupted:
            await self._until_idle()  # a TaskGroup would cancel the steps that are running
            raise

    async def off_loop(
        self,
        call: _native.Call,
        work: Callable[[], R],
        waits: bool,
        is_stored: Callable[[R], bool] = lambda _: True,
    ) -> R:
        """Runs a part of a call on a thread.

        Once an answer is stored, a replay will see it. So the task gets it even if it is cancelled.
        Its next call then raises the cancellation.
        """
        future = in_thread(work, waits)
        try:
            return await asyncio.shield(future)
        except asyncio.CancelledError:
            call.withdraw()
            while not future.done():
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.wait([future])
            if future.exception() or must_cancel(self._job) or not is_stored(future.result()):
                raise
            self._owed_cancellations.add(_current_task())
            return future.result()

    def note_failure(self, error: BaseException) -> None:
        """Remembers a failure of the calling branch. The library tracks those of the main one."""
        with self._changed:
            if (branch := self._branch_of(_current_task())) != self._main:
                self._failures[branch] = _Failure(error, self._timeline)

    def note_new_work(self, call: _native.Call) -> None:
        """Forgets the failures that a step follows, now that the library has stored them for good.

        A replayed step stores nothing, so a later compensation must still find those failures.
        """
        with self._changed:
            if last := self._followed.pop(call, None):
                self._failures = {
                    branch: one for branch, one in self._failures.items() if one.number > last
                }

    def close(self) -> None:
        """Refuses further calls, and waits for the steps that are running."""
        self._withdraw_waits()
        with self._changed:
            self._changed.wait_for(lambda: not self._calls)

    async def aclose(self) -> None:
        """Like `close`, for coroutines."""
        self._withdraw_waits()
        await self._until_idle()

    def _withdraw_waits(self) -> None:
        with self._changed:
            self._is_closed = True
            self._failures.clear()
            self._timeline = _Timeline()
            for call in self._calls:
                call.withdraw()

    async def _let_failures_propagate(self, task: asyncio.Task[Any] | None) -> None:
        """Delays the first call of a task that a sibling of a failed branch has started.

        That call counts as a compensation, and makes the failure permanent. But the exception may
        still be on its way up. If nothing catches it, the run ends during this delay, and the job's
        retry repeats the failed step.
        """
        with self._changed:
            if task is None or task in self._numbers or not self._failures:
                return
            failures = [
                one for one in self._failures.values() if one.is_followed_by(task, self._main)
            ]
        gatherers = _gatherers_of(task, asyncio.all_tasks()) if failures else set()
        if not any(one.has_sibling_among(gatherers) for one in failures):
            return
        try:
            for _ in range(_PROPAGATION_TURNS):
                await asyncio.sleep(0)
        except asyncio.CancelledError:  # repeat it inside the call, which records it for a replay
            task.uncancel()
            task.cancel()

    async def _until_idle(self) -> None:
        while tasks := list(self._calls.values()):
            for task in tasks if must_cancel(self._job) else ():
                if task and not task.cancelling():
                    task.get_loop().call_soon_threadsafe(task.cancel)
            await asyncio.sleep(_TICK)

    def _branch_of(self, task: asyncio.Task[Any] | None) -> object:
        return task or (self._main if threading.get_ident() == self._main else _work_item())

    def _new_call(self, task: asyncio.Task[Any] | None) -> _native.Call:
        branch = self._branch_of(task)
        is_known_thread = task is None and branch in self._numbers
        number = self._numbers.setdefault(branch, len(self._numbers))
        self._failures.pop(branch, None)
        follows = not is_known_thread and any(
            one.is_followed_by(task, self._main) for one in self._failures.values()
        )
        # Not every thread can be found, so the library also watches their calls.
        inspects = task is not None or number == 0
        are_busy = functools.partial(_others_are_busy, weakref.ref(self)) if inspects else None
        # A reaction to one failure may also undo the steps that have failed beside it.
        failed = {self._numbers[one] for one in self._failures} if follows else set()
        call = _native.Call(self._job, number, sys.exception() is not None, failed, are_busy)
        if follows or number == 0:
            self._followed[call] = self._timeline.last_failure
        return call


def _others_are_busy(of: "weakref.ref[Branches]", waits: int) -> bool:
    """The reference is weak, because the garbage collector does not look into a native call."""
    if (branches := of()) is None or (delivery := branches._delivery()) is None:
        return False
    with branches._changed:
        callers = list(branches._calls.values())
    is_busy = has_busy_task(delivery, set(filter(None, callers))) or has_busy_thread(delivery)
    return is_busy or len(branches._calls) > waits


class _Timeline:
    """Numbers a job's failures from 1, and knows which asyncio tasks existed at each.

    All failures share it. A set of tasks for each would take quadratic memory if a fan-out fails.
    """

    def __init__(self) -> None:
        self.last_failure = 0
        self._first_seen: dict[asyncio.Task[Any], int] = {}  # at which failure

    def add_failure(self, tasks: set[asyncio.Task[Any]]) -> int:
        """Returns the number of a new failure. `tasks` are the unfinished ones of its loop."""
        self.last_failure += 1
        if len(self._first_seen) > 2 * len(tasks):  # most entries are of finished tasks
            self._first_seen = {
                task: at for task, at in self._first_seen.items() if not task.done()
            }
        self._first_seen |= dict.fromkeys(tasks.difference(self._first_seen), self.last_failure)
        return self.last_failure

    def existed_at(self, task: asyncio.Task[Any], failure: int) -> bool:
        """Whether an unfinished task was started before a failure in its loop."""
        seen = self._first_seen.get(task)
        return seen is not None and seen <= failure


class _Failure:
    """Remembers which branches existed when a call failed."""

    def __init__(self, error: BaseException, timeline: _Timeline) -> None:
        self._error = error
        self._task = task = _current_task()
        tasks = asyncio.all_tasks() if task else set()
        self._gatherers = _gatherers_of(task, tasks) if task else set()  # may get it as a value
        self._timeline = timeline
        self.number = timeline.add_failure(tasks)
        del tasks  # _frames keeps this frame alive, with its variables
        self._pools = set(map(_pool_of, threading.enumerate()))
        self._frames = {*_stack(), *_frames_of(error)}

    def is_followed_by(self, task: asyncio.Task[Any] | None, main: object) -> bool:
        """Whether the calling branch has joined the failed one, or was started after it."""
        if task:
            return not self._ran_beside(task)
        was_joined = not self._frames.issuperset(_frames_of(self._error))
        # On its way out of `with ThreadPoolExecutor()`, an exception waits for the queued items.
        was_queued = _pool_of(threading.current_thread()) in self._pools and _closes_pool(main)
        return was_joined and not was_queued

    def has_sibling_among(self, gatherers: set[asyncio.Task[Any]]) -> bool:
        """Whether one of a task's gatherers ran beside the failed task, under a common `gather`."""
        return bool(gatherers & self._gatherers) and any(
            self._ran_beside(one) for one in gatherers if one is not self._task
        )

    def _ran_beside(self, task: asyncio.Task[Any]) -> bool:
        if self._task is None or task.get_loop() is not self._task.get_loop():
            return False
        return self._timeline.existed_at(task, self.number) and task not in self._gatherers


def must_cancel(job: _native.Job) -> bool:
    return job.interruption not in ("", "stopping")


def _current_task() -> asyncio.Task[Any] | None:
    with contextlib.suppress(RuntimeError):
        return asyncio.current_task()
    return None


def _gatherers_of(task: asyncio.Task[Any], tasks: set[asyncio.Task[Any]]) -> set[asyncio.Task[Any]]:
    """Returns those of `tasks` that `gather` this one, those that gather them, and so on."""
    found: set[asyncio.Task[Any]] = set()
    level = {task}
    while level:
        level = {
            one
            for one in tasks - found
            if level.intersection(getattr(getattr(one, "_fut_waiter", None), "_children", ()))
        }
        found |= level
    return found


def _stack() -> list[FrameType]:
    return [frame for frame, _ in traceback.walk_stack(inspect.currentframe())]


def _frames_of(error: BaseException) -> list[FrameType]:
    return [frame for frame, _ in traceback.walk_tb(error.__traceback__)]


def _work_item() -> FrameType:
    """A pool runs many branches on one thread. Each has its own outermost frame."""
    return [one for one in _stack() if one.f_globals.get("__name__") not in _THREAD_MODULES][-1]


def _pool_of(thread: threading.Thread) -> str:
    return thread.name.rpartition("_")[0] or thread.name


def _closes_pool(thread: Any) -> bool:
    stack = traceback.walk_stack(sys._current_frames().get(thread))
    return any(frame.f_code is Executor.__exit__.__code__ for frame, _ in stack)


def _is_racing(task: asyncio.Task[Any]) -> bool:
    """asyncio has no public way to ask who waits for a task."""
    return any(
        inspect.getclosurevars(callback).nonlocals.get("return_when") == asyncio.FIRST_COMPLETED
        for callback, _ in getattr(task, "_callbacks", None) or ()
        if getattr(callback, "__qualname__", "") == "_wait.<locals>._on_completion"
    )
