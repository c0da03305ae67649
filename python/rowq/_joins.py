"""Finds out who waits for an asyncio task, and which work of threads exists.

Python has no public way to ask either question, so this module reads private attributes.
"""

import asyncio
import concurrent.futures
import contextlib
import functools
import gc
import inspect
import sys
import threading
import traceback
from concurrent.futures import Executor, ThreadPoolExecutor
from concurrent.futures.thread import _worker, _WorkItem
from types import FrameType
from typing import Any

Task = asyncio.Task[Any]
Future = asyncio.Future[Any]
ThreadWork = (
    threading.Thread | concurrent.futures.Future[Any]
)  # the future is that of a pool's item

_STARTERS = (threading.Thread.start.__code__, ThreadPoolExecutor.submit.__code__)
_THREAD_MODULES = ("threading", "concurrent.futures.thread")


class Joiners:
    """Where the result of a task would go if the task ended now."""

    def __init__(self, task: Task | None) -> None:
        self.tasks: set[Task] = set()  # those that wait for it, those that wait for them, and so on
        self.groups: set[asyncio.TaskGroup] = set()  # the groups on that way
        self.unawaited: list[Future] = []  # where the way ends; any task may await these later
        if task:
            self._follow(task, set())

    def aborting_groups(self) -> set[asyncio.TaskGroup]:
        """Returns the groups that hold back an exception until their cancelled tasks have ended."""
        return {one for one in self.groups if vars(one)["_aborting"] and vars(one)["_tasks"]}

    def _follow(self, future: Future, visited: set[Future]) -> None:
        visited.add(future)
        waiters = {one for callback in _callbacks_of(future) for one in self._woken_by(callback)}
        if not waiters:
            self.unawaited.append(future)
        for waiter in waiters:
            if isinstance(waiter, asyncio.Task):
                self.tasks.add(waiter)
            if waiter not in visited and not waiter.done():
                self._follow(waiter, visited)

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


def is_racing(task: Task) -> bool:
    """Whether the task is under `asyncio.wait(FIRST_COMPLETED)`."""
    return any(
        _captured(callback, "return_when") == asyncio.FIRST_COMPLETED
        for callback in _callbacks_of(task)
    )


def postpone_timeouts(tasks: set[Task], seconds: float) -> None:
    """Extends each `asyncio.timeout()` of the running loop that would cancel one of the tasks."""
    timers = getattr(asyncio.get_running_loop(), "_scheduled", ())
    owners = [getattr(timer._callback, "__self__", None) for timer in timers]
    if timeouts := [one for one in owners if isinstance(one, asyncio.Timeout)]:
        affected = tasks.union(*(Joiners(task).tasks for task in tasks))
        for one in timeouts:
            if vars(one)["_task"] in affected and (when := one.when()) is not None:
                one.reschedule(when + seconds)


def may_have_been_read(future: Future) -> bool:
    """Reading an exception leaves a mark, but reading a value does not."""
    return future.done() and not future._log_traceback


def has_taken(task: Task, future: Future) -> bool:
    """Whether a suspended task is gathering a finished future, or has caught its exception."""
    if future in getattr(getattr(task, "_fut_waiter", None), "_children", ()):
        return True
    catcher = catcher_of(future._exception)
    coroutine: Any = task.get_coro()
    while frame := getattr(coroutine, "cr_frame", None):
        if frame is catcher:
            return True
        coroutine = coroutine.cr_await
    return False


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


def _callbacks_of(future: Future) -> list[object]:
    return [callback for callback, _ in future._callbacks or ()]


def _captured(callback: object, name: str) -> object:
    """Returns a variable from the closure of one of asyncio's callbacks, or None."""
    if not inspect.isfunction(callback) or callback.__module__ != "asyncio.tasks":
        return None
    cells = dict(zip(callback.__code__.co_freevars, callback.__closure__ or (), strict=True))
    return cells[name].cell_contents if name in cells else None


def _pool_variables(stack: list[FrameType]) -> dict[str, Any]:
    return next((one.f_locals for one in stack if one.f_code is _worker.__code__), {})


def _stack_from(frame: FrameType | None) -> list[FrameType]:
    return [one for one, _ in traceback.walk_stack(frame)] if frame else []


def _module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))
