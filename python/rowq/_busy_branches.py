"""Finds the asyncio tasks and threads of a job that are at work outside its steps and waits.

Such a branch may be about to cause what another one waits for, so the job should not suspend yet.
A branch that only waits for another, or for a lock or a queue, is not at work.
"""

import asyncio
import gc
import sys
import threading
import traceback
from contextvars import Context
from types import FrameType
from typing import Any

_WAITING_MODULES = ("threading", "asyncio.locks", "asyncio.queues", "asyncio.taskgroups")


def has_busy_task(delivery: object, callers: set[asyncio.Task[Any]]) -> bool:
    """`callers` are the job's tasks that are in a call. This may run on any thread."""
    return any(
        is_at_work(task)
        for loop in {one.get_loop() for one in callers}
        for task in asyncio.all_tasks(loop) - callers
        for context in gc.get_referents(task)  # Task.get_context() needs Python 3.12
        if isinstance(context, Context) and any(one is delivery for one in context.values())
    )


def has_busy_thread(delivery: object) -> bool:
    """A thread belongs to the job if one of the application's functions on it has the delivery."""
    for thread, innermost in sys._current_frames().items():
        if thread == threading.get_ident() or _module_of(innermost) in _WAITING_MODULES:
            continue
        frames = [frame for frame, _ in traceback.walk_stack(innermost)]
        if any(_module_of(one).startswith(("rowq.", "asyncio.")) for one in frames):
            continue
        if any(value is delivery for one in frames for value in list(one.f_locals.values())):
            return True
    return False


def is_at_work(task: asyncio.Task[Any]) -> bool:
    awaited = getattr(task, "_fut_waiter", None)
    if awaited is None or awaited.done():
        return True
    if isinstance(awaited, asyncio.Task):
        return False
    if children := getattr(awaited, "_children", None):  # of gather()
        pending = [one for one in children if not one.done()]
        return not pending or not all(isinstance(one, asyncio.Task) for one in pending)
    coroutine: Any = task.get_coro()
    while hasattr(inner := getattr(coroutine, "cr_await", None), "cr_frame"):
        coroutine = inner
    if (frame := getattr(coroutine, "cr_frame", None)) is None:
        return True
    if _module_of(frame) == "asyncio.tasks":
        return bool(frame.f_code.co_name == "sleep")
    return _module_of(frame) not in _WAITING_MODULES


def _module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))
