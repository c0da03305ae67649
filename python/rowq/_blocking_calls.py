"""Ends the call in which a thread waits, so that it gets its pending exception.

A signal cannot do that: outside the main thread, Python repeats an interrupted system call. So this
looks at what the thread's innermost frames wait for. `time.sleep` has no frame, and is left to the
extension. A call that is not recognised goes on, and `--stuck-after` applies.
"""

import contextlib
import functools
import itertools
import os
import signal
import socket
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable
from concurrent.futures import Future
from pathlib import Path
from types import FrameType


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def end_blocking_call(thread: int, frame: FrameType) -> None:
    kill_awaited_process(frame)
    with contextlib.suppress(Exception):  # the call has ended by itself
        owner = frame.f_locals.get("self")
        if frame.f_code is threading.Condition.wait.__code__:  # also events, queues and futures
            frame.f_locals["waiter"].release()
        elif frame.f_back and module_of(frame.f_back) == "asyncio.base_events":
            frame.f_back.f_locals["self"].call_soon_threadsafe(lambda: None)
        elif (module_of(frame), frame.f_code.co_name) == ("psycopg.connection", "wait"):
            _if_still_in(thread, frame, frame.f_locals["self"].cancel)
        elif isinstance(connection := getattr(owner, "_sock", owner), socket.socket):
            _if_still_in(
                thread, frame, lambda: socket.socket.shutdown(connection, socket.SHUT_RDWR)
            )


def awaited_work(innermost: FrameType) -> list[Callable[[], object]]:
    """Returns calls that wait for the threads and futures for which this stack is waiting."""
    waits: list[Callable[[], object]] = []
    for frame, _ in traceback.walk_stack(innermost):
        if module_of(frame) not in ("threading", "concurrent.futures._base"):
            break
        names = frame.f_locals
        for one in (names.get("self"), *_as_list(names.get("fs"))):
            if isinstance(one, Future):
                waits.append(functools.partial(_cancel_or_wait, one))
            elif isinstance(one, threading.Thread) and frame.f_code.co_name == "join":
                waits.append(one.join)
    return waits


def _as_list(futures: object) -> list[object]:
    return list(futures) if isinstance(futures, (list, set)) else []


def _cancel_or_wait(future: Future[object]) -> None:
    if not future.cancel():
        future.exception()


def kill_awaited_process(innermost: FrameType) -> None:
    """The job's next attempt must not run beside a program that this one has waited for."""
    frames = (frame for frame, _ in traceback.walk_stack(innermost))
    for frame in itertools.takewhile(_may_wait_for_process, frames):
        child = frame.f_locals.get("self")
        if isinstance(child, subprocess.Popen) and getattr(child, "returncode", 0) is None:
            return _kill_tree(child.pid) if child.pid else None


def _may_wait_for_process(frame: FrameType) -> bool:
    return module_of(frame) in ("subprocess", "selectors")


def _children_of(pid: int) -> list[str]:
    if sys.platform != "linux":
        listed = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True)
        return listed.stdout.split()
    listings = Path(f"/proc/{pid}/task").glob("*/children")
    return [child for listing in listings for child in listing.read_text().split()]


def _kill_tree(pid: int) -> None:
    children: list[str] = []
    with contextlib.suppress(OSError):
        os.kill(pid, signal.SIGSTOP)  # so that it starts no more
        children = _children_of(pid)
    for child in children:
        _kill_tree(int(child))
    with contextlib.suppress(OSError):
        os.kill(pid, signal.SIGKILL)


def _if_still_in(thread: int, frame: FrameType, end_call: Callable[[], object]) -> None:
    """Spares the connection of a thread that was only passing through. `end_call` may block."""
    place = frame.f_lasti

    def check() -> None:
        if sys._current_frames().get(thread) is frame and frame.f_lasti == place:
            with contextlib.suppress(Exception):
                end_call()

    timer = threading.Timer(0.2, check)
    timer.daemon = True
    timer.start()
