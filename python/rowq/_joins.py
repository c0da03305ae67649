"""Finds out who waits for an asyncio task, and which work of threads exists.

Python has no public way to ask either question, so this module reads private attributes.
"""

import asyncio
import concurrent.futures
import contextlib
import functools
import gc
import inspect
import itertools
import sys
import threading
import time
import traceback
from collections.abc import Iterable
from concurrent.futures import Executor, ThreadPoolExecutor
from concurrent.futures.thread import _worker, _WorkItem
from types import FrameType
from typing import Any

Task = asyncio.Task[Any]
Future = asyncio.Future[Any]
ThreadWork = (
    threading.Thread | concurrent.futures.Future[Any]
)  # the future is that of a pool's item

START_GRACE = 0.25  # seconds for threads that are started together; the same as in C++
_SUBMITTERS = (
    ThreadPoolExecutor.submit.__code__,
    asyncio.BaseEventLoop.run_in_executor.__code__,
    asyncio.wrap_future.__code__,
)
_STARTERS = (threading.Thread.start.__code__, ThreadPoolExecutor.submit.__code__)
_COLLECTIONS = (list, tuple, set)
_THREAD_MODULES = ("threading", "concurrent.futures.thread")


class Joiners:
    """Where the result of a task or another future would go if it ended now."""

    def __init__(self, future: Future | None) -> None:
        self.tasks: set[Task] = set()  # those that wait for it, those that wait for them, and so on
        self.cancellers: set[Task] = set()  # those of them whose cancellation would reach it
        self.groups: set[asyncio.TaskGroup] = set()  # the groups on that way
        self.unawaited: list[Future] = []  # where the way ends; any task may await these later
        pending, visited = [(future, True)] if future else [], set()
        while pending:  # a chain of tasks can be too long for recursion
            one, passes_cancellation = pending.pop()
            if one not in visited:
                visited.add(one)
                pending += self._add_waiters(one, passes_cancellation)

    def has_failed_group(self) -> bool:
        """Whether a group has cancelled its tasks because one of them has failed."""
        return any(vars(one)["_errors"] for one in self.groups)

    def aborting_groups(self) -> set[asyncio.TaskGroup]:
        """Returns the groups that hold back an exception until their cancelled tasks have ended."""
        return {one for one in self.groups if vars(one)["_aborting"] and vars(one)["_tasks"]}

    def _add_waiters(self, future: Future, passes_cancellation: bool) -> list[tuple[Future, bool]]:
        """Returns the unfinished waiters, and whether each can cancel the original future."""
        unfinished = []
        waiters = {one for callback in _callbacks_of(future) for one in self._woken_by(callback)}
        if not waiters:
            self.unawaited.append(future)
        for waiter in waiters:
            # Unlike the future of gather(), those of wait() and shield() cancel nothing.
            passes = passes_cancellation and type(waiter) is not asyncio.Future
            if isinstance(waiter, asyncio.Task):
                self.tasks.add(waiter)
                if passes:
                    self.cancellers.add(waiter)
            if not waiter.done():
                unfinished.append((waiter, passes))
        return unfinished

    def _woken_by(self, callback: object) -> list[Future]:
        owner = getattr(callback, "__self__", None)
        if isinstance(owner, asyncio.TaskGroup):
            self.groups.add(owner)
            candidates = [vars(owner)["_parent_task"]]
        elif isinstance(callback, functools.partial):  # wait_for() in Python 3.11
            candidates = list(callback.args)
        else:  # a plain await; gather() and shield(); wait()
            candidates = [owner, _captured(callback, "outer"), _captured(callback, "waiter")]
        return [one for one in candidates if isinstance(one, asyncio.Future)]


def current_task() -> Task | None:
    with contextlib.suppress(RuntimeError):
        return asyncio.current_task()
    return None


def own_task() -> Task:
    """Like `current_task`, for a coroutine."""
    task = asyncio.current_task()
    assert task is not None
    return task


def is_racing(task: Task) -> bool:
    """Whether the task is under `asyncio.wait(FIRST_COMPLETED)`."""
    return any(
        _captured(callback, "return_when") == asyncio.FIRST_COMPLETED
        for callback in _callbacks_of(task)
    )


def timeouts_around(tasks: set[Future]) -> dict[asyncio.Timeout, float]:
    """Returns each `asyncio.timeout()` that would cancel one of the tasks, with its deadline.

    It finds only those of the running loop, and none under uvloop.
    """
    timers = getattr(asyncio.get_running_loop(), "_scheduled", ())
    owners = [(getattr(one._callback, "__self__", None), one.when()) for one in timers]
    if not (found := {one: when for one, when in owners if isinstance(one, asyncio.Timeout)}):
        return {}
    affected = tasks.union(*(Joiners(task).cancellers for task in tasks))
    return {one: when for one, when in found.items() if vars(one)["_task"] in affected}


def may_have_been_read(future: Future) -> bool:
    """Reading an exception leaves a mark, but reading a value does not."""
    return future.done() and not future._log_traceback


def frames_of_task(task: object) -> list[FrameType]:
    """Returns the frames of a suspended task, or none if this is no task."""
    frames = []
    coroutine: Any = task.get_coro() if isinstance(task, asyncio.Task) else None
    while frame := getattr(coroutine, "cr_frame", None):
        frames.append(frame)
        coroutine = coroutine.cr_await
    return frames


def futures_in(frames: Iterable[FrameType]) -> set[Future]:
    """Returns the futures that coroutines have in their variables, alone or in a collection."""
    found: set[Future] = set()
    for frame in filter(_is_coroutine, frames):
        for value in list(frame.f_locals.values()):
            if type(value) is dict:
                found.update(_leading_futures(value), _leading_futures(value.values()))
            else:
                found.update(_leading_futures(value if type(value) in _COLLECTIONS else [value]))
    return found


def catcher_of(error: BaseException | None) -> FrameType | None:
    """Returns the last frame that an exception has reached."""
    return error.__traceback__.tb_frame if error and error.__traceback__ else None


def own_stack() -> list[FrameType]:
    """Returns the frames of the caller, innermost first."""
    return _stack_from(sys._getframe(1))


def outermost_frame() -> FrameType:
    """A pool runs many items on one thread. Each has its own outermost frame."""
    return [one for one in own_stack() if _module_of(one) not in _THREAD_MODULES][-1]


def own_thread_work() -> ThreadWork:
    item = _pool_variables(own_stack()).get("work_item")
    return item.future if item else threading.current_thread()


def awaited_as() -> Future | None:
    """Returns the calling task, or the future by which a task awaits the calling thread."""
    if task := current_task():
        return task
    if isinstance(work := own_thread_work(), threading.Thread):
        return None
    deadline = time.monotonic() + START_GRACE
    while not _destination_of(work) and _coroutine_submits() and time.monotonic() < deadline:
        time.sleep(0.001)  # an item can start before run_in_executor() has wrapped its future
    return _destination_of(work)


def task_awaiting(future: Future) -> Task | None:
    """Returns the task that awaits a future directly."""
    owners = [getattr(one, "__self__", None) for one in _callbacks_of(future)]
    return next((one for one in owners if isinstance(one, asyncio.Task)), None)


def all_thread_work() -> set[ThreadWork]:
    """Returns the application's threads, and the queued and running items of its pools."""
    threads = [one for one in threading.enumerate() if pool_of(one) != "rowq"]
    frames = sys._current_frames()
    stacks = [_stack_from(frames.get(one.ident or 0)) for one in threads]
    queues = {_pool_variables(one).get("work_queue") for one in stacks}
    items = gc.get_referents(*queues)
    items += [item for one in items if isinstance(one, list) for item in one]  # before Python 3.13
    items += [_pool_variables(one).get("work_item") for one in stacks]
    return {*threads, *(one.future for one in items if isinstance(one, _WorkItem))}


def may_start_threads(main: Any) -> bool:
    """False if no work is being started, and the thread with the id `main` waits for others."""
    frames = sys._current_frames()
    if main not in frames or _module_of(frames[main]) != "threading":
        return True
    return any(one.f_code in _STARTERS for top in frames.values() for one in _stack_from(top))


def closes_pool(thread: Any) -> bool:
    stack = _stack_from(sys._current_frames().get(thread))
    return any(frame.f_code is Executor.__exit__.__code__ for frame in stack)


def pool_of(thread: threading.Thread) -> str:
    return thread.name.rpartition("_")[0] or thread.name


def _destination_of(work: concurrent.futures.Future[Any]) -> Future | None:
    destinations = [_captured(one, "destination") for one in vars(work)["_done_callbacks"]]
    return next((one for one in destinations if isinstance(one, asyncio.Future)), None)


def _coroutine_submits() -> bool:
    return any(
        any(one.f_code in _SUBMITTERS for one in stack) and any(map(_is_coroutine, stack))
        for stack in map(_stack_from, sys._current_frames().values())
    )


def _is_coroutine(frame: FrameType) -> bool:
    return bool(frame.f_code.co_flags & inspect.CO_COROUTINE)


def _leading_futures(values: Iterable[Any]) -> Iterable[Future]:
    """Stops early, so that a large list of other data costs nothing."""
    return itertools.takewhile(lambda one: issubclass(type(one), asyncio.Future), values)


def _callbacks_of(future: Future) -> list[object]:
    return [callback for callback, _ in future._callbacks or ()]


def _captured(callback: object, name: str) -> object:
    """Returns a variable from the closure of one of asyncio's callbacks, or None."""
    if not inspect.isfunction(callback) or not str(callback.__module__).startswith("asyncio."):
        return None
    cells = dict(zip(callback.__code__.co_freevars, callback.__closure__ or (), strict=True))
    return cells[name].cell_contents if name in cells else None


def _pool_variables(stack: list[FrameType]) -> dict[str, Any]:
    return next((one.f_locals for one in stack if one.f_code is _worker.__code__), {})


def _stack_from(frame: FrameType | None) -> list[FrameType]:
    return [one for one, _ in traceback.walk_stack(frame)] if frame else []


def _module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))
