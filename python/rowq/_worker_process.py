"""A resident process of `rowq-worker`. Its parent has the engine, and replaces it if necessary."""

import faulthandler
import os
import signal
import socket
import sys
import threading
from collections import deque
from collections.abc import Callable

from ._app import App
from ._connector import enabled_logger
from ._event_loop import EventLoop
from ._protocol import Connection, Message
from ._task_runner import TaskRunner
from ._threads import Reader, Threads
from ._worker import refuse_green_threads

# Few programs use it, and it is harmless while it has no handler.
_INTERRUPT_SIGNAL = signal.SIGURG


def stop_signals() -> list[signal.Signals]:
    """Returns the signals that begin a shutdown. SIGHUP is one unless ignored, as under nohup."""
    is_ignored = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    return [signal.SIGINT, signal.SIGTERM, *([] if is_ignored else [signal.SIGHUP])]


def serve(app: App, threads: int) -> None:
    """Runs jobs until the parent closes the connections. `threads` is 0 for coroutines."""
    refuse_green_threads()
    _leave_stopping_to_parent()
    if sys.version_info >= (3, 14) and faulthandler.is_enabled():
        # A job's error has only the end of the output, from which C's stack would push Python's.
        faulthandler.enable(2, c_stack=False)
    loop = EventLoop()
    loop.workers = offered = int(os.environ["ROWQ_WORKERS"])
    if threads == 1:
        return _serve_on_main_thread(app, loop)
    pool = Threads()
    runner = TaskRunner(app, loop, pool.submit)
    runner.start()
    Reader([_connect() for _ in range(min(threads or offered, offered))], runner).run()
    pool.join()
    runner.stop()


def _serve_on_main_thread(app: App, loop: EventLoop) -> None:
    pending = deque[Callable[[], None]]()
    runner = TaskRunner(app, loop, pending.append)

    def dispatch(connection: Connection, message: Message) -> None:
        if message["type"] == "job" and connection.job:
            connection.job.signalled_thread = threading.get_ident()
        runner.dispatch(connection, message)

    def interrupt(*_: object) -> None:
        connection.has_signal = True
        if connection.job:
            connection.job.raise_for_signal()

    runner.start()
    connection = Connection(_connect(), dispatch, has_reader=False)
    signal.signal(_INTERRUPT_SIGNAL, interrupt)
    connection.send(runner.hello() | {"stop_signal": _INTERRUPT_SIGNAL})
    while connection.read():
        while pending:
            pending.popleft()()
    connection.close()
    runner.stop()


def _connect() -> socket.socket:
    connected = socket.socket(socket.AF_UNIX)
    connected.connect(os.environ["ROWQ_WORKER_SOCKET"])
    return connected


def _leave_stopping_to_parent() -> None:
    """systemd signals every process of a service. But a task's forked child must be able to die.

    It may get a signal at once, while it still has this process's handlers.
    """
    forking, numbers = threading.local(), stop_signals()

    def block() -> None:
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, numbers)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)

    def restore_defaults() -> None:
        for number in numbers:
            signal.signal(number, signal.SIG_DFL)
        unblock()

    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=restore_defaults)
    for number in numbers:
        signal.signal(number, lambda *_: None)


def skip_breakpoint(*_: object, **__: object) -> None:
    """What `breakpoint()` calls, unless the variable PYTHONBREAKPOINT names another debugger."""
    enabled_logger().warning(
        "breakpoint() is skipped, because this process has no terminal: start the worker with "
        "--in-process, or call the task in a test"
    )
