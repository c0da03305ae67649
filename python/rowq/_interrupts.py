"""Raises an exception in a `def` task that has to stop, so that its `finally` runs.

Python can raise in another thread, but at any place, and not during a blocking call. So rowq raises
only while the thread's stack shows the task's own code, and takes back an exception that is still
pending when that code returns. `_blocking_calls` then ends the call in which the thread waits. On
the main thread, a signal does both. Each run is interrupted once, so that it can clean up.

A task or a library may swallow the exception and return half-done work, as scikit-learn does on
`KeyboardInterrupt`. So the job remembers the cause in `forced_by`, and no value counts after that.
"""

import logging
import os
import signal
import sys
import threading
import traceback
from collections.abc import Callable
from types import FrameType
from typing import Any, TypeVar

from . import _native
from ._blocking_calls import awaited_work, end_blocking_call, kill_awaited_process, module_of
from ._errors import Interrupted, TimedOut

R = TypeVar("R")

_jobs: dict[int, _native.Job] = {}  # those whose functions are running, by thread
_awaited: dict[int, list[Callable[[], object]]] = {}  # what a thread was waiting for
_signalled_threads: set[int] = set()  # the main thread, once it has the signal handler
_STREAM_WRITES = (logging.StreamHandler.emit.__code__, logging.StreamHandler.flush.__code__)
os.register_at_fork(after_in_child=_jobs.clear)


class _Unexpected(KeyboardInterrupt):
    """Libraries are prepared for Ctrl-C at any place. psycopg, for one, then cancels its query."""


class _TimedOut(TimedOut, _Unexpected):
    pass


class _Interrupted(Interrupted, _Unexpected):
    pass


# A lost claim is left to the task, because a database outage would interrupt all tasks at once.
_BY_CAUSE: dict[str, type[Interrupted]] = {
    "timed_out": _TimedOut,
    "cancelled": _Interrupted,
    "stopped": _Interrupted,
}


def call_task(job: _native.Job, call: Callable[[bytes], R]) -> R:
    """Calls a task's function with the job's payload, and lets it be interrupted."""
    thread = threading.get_ident()
    _native.make_sleep_wakeable()
    _jobs[thread] = job
    try:
        return interruptibly(call, job.payload)
    finally:
        _jobs.pop(thread, None)
        for wait in _awaited.pop(thread, ()):  # the next attempt must not run beside that work
            wait()


def interruptibly(function: Callable[..., R], /, *args: Any, **kwargs: Any) -> R:
    """Calls out of rowq's code, into code in which the thread's task may be interrupted."""
    try:
        return _boundary(function, args, kwargs)
    finally:
        _native.withdraw_exception()  # Python looks for one only after a call, or in a loop


def _boundary(function: Callable[..., R], args: Any, kwargs: Any) -> R:
    return function(*args, **kwargs)


def cause_for_task(job: _native.Job) -> str:
    """Returns why the job has to stop. A task that has been told so gets no further exception."""
    cause = job.interruption
    if cause in _BY_CAUSE and is_thread_of(job):
        job.note_interrupted()
    return cause


def is_thread_of(job: _native.Job) -> bool:
    """Whether the calling thread runs the job's `def`, and so is the one that gets interrupted."""
    return _jobs.get(threading.get_ident()) is job


def raise_if_due() -> None:
    """For calls in which a task may spend all its time."""
    job = _jobs.get(threading.get_ident())
    if job and (cause := _due_cause(job)):
        job.note_forced(cause)
        raise _BY_CAUSE[cause]


def interrupt_threads() -> None:
    """Call it regularly, because a thread may be at a place where it cannot be interrupted."""
    for thread, job in _jobs.copy().items():
        if thread in _signalled_threads or not (cause := _due_cause(job)):
            continue
        frame = sys._current_frames().get(thread)
        if not (frame and _jobs.get(thread) is job and _may_raise_in(frame)):
            continue
        _awaited[thread] = awaited_work(frame)
        if job.raise_in_thread(thread, frame, _BY_CAUSE[cause], cause):
            end_blocking_call(thread, frame)
        else:
            _awaited.pop(thread, None)


def handle_interrupt_signal() -> None:
    """Call it on the main thread. The native worker sends the signal, for which it needs no GIL."""
    signal.signal(signal.SIGURG, _on_signal)
    _signalled_threads.add(threading.get_ident())


def _on_signal(number: int, frame: FrameType | None) -> None:
    job = _jobs.get(threading.get_ident())
    if job and frame and _may_raise_in(frame) and (cause := _due_cause(job)):
        job.note_forced(cause)
        _awaited[threading.get_ident()] = awaited_work(frame)
        kill_awaited_process(frame)
        raise _BY_CAUSE[cause]


def _due_cause(job: _native.Job) -> str:
    cause = job.interruption
    return cause if cause in _BY_CAUSE and not job.was_interrupted else ""


def _may_raise_in(frame: FrameType) -> bool:
    """`logging` could be left with a lock that all tasks need, except while it writes to a stream.

    The coroutine of `async_to_sync` would go on unseen, and may need this thread.
    """
    if frame.f_code in _STREAM_WRITES:  # a task that logs in a loop is nearly always found there
        return _is_in_task(frame)
    callers = (module_of(one) for one, _ in traceback.walk_stack(frame))
    waiter = next((one for one in callers if one not in ("threading", "queue")), "")
    return waiter not in ("logging", "asgiref.current_thread_executor") and _is_in_task(frame)


def _is_in_task(innermost: FrameType) -> bool:
    """An import does not count, because some modules cannot be imported a second time."""
    for frame, _ in traceback.walk_stack(innermost):
        module = module_of(frame)
        if module.startswith(("rowq._", "importlib._bootstrap")) and module != "rowq._signature":
            return frame.f_code is _boundary.__code__
    return False
