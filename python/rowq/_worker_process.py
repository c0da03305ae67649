"""A process that exists for its worker, which may therefore use its signals and its main thread.

Python's signal handlers wait for the GIL and for the main thread, and a task can hold both. So stop
signals arrive through the wake-up socket, to which the interpreter's C handler writes at once.
"""

import contextlib
import dataclasses
import json
import os
import signal
import socket
import threading
import time
from collections.abc import Iterator
from typing import Any

from . import _native
from ._app import App
from ._connector import logger
from ._interrupts import handle_interrupt_signal
from ._supervisor import STARTING, STOP_SIGNALS, Status
from ._waiting import spawn
from ._worker import Worker, WorkerOptions


class WorkerProcess:
    def __init__(self, app: App, options: dict[str, Any], plan: _native.WorkerPlan) -> None:
        own = {one.name: options[one.name] for one in dataclasses.fields(WorkerOptions)}
        self._worker = Worker(app, WorkerOptions(**own))
        now = time.monotonic()
        self._options = options | {
            "exports_metrics": bool(plan.listen),
            # A replacement must not win against a newer release that has started meanwhile.
            "declaration_age": round((now - options.get("supervised_since", now)) * 1e6),
            "exports_backlog": not options.get("slot"),
            "uses_main_thread": plan.workers == 1,
        }
        self._wakeup, self._signals = socket.socketpair()
        self._wakeup.setblocking(False)
        self._signals.setblocking(True)  # the app may have set a default timeout

    def status(self) -> Status:
        """May be called from any thread."""
        worker = self._worker
        return dict(json.loads(worker._native.status())) if worker._process else STARTING

    def run_standalone(self) -> int:
        with self._signals, self._handling_signals():
            self._worker._start(_native.Mode.STANDALONE, self._signals.fileno(), self._options)
            self._work()
        if reason := self.status()["reason"]:
            logger.warning("the process ends, because %s", reason)
        return os.EX_TEMPFAIL if reason else os.EX_OK

    def run_supervised(self, channel: int) -> int:
        with self._handling_signals():
            self._worker._start(_native.Mode.SUPERVISED, channel, self._options)
            spawn(self._stop_on_signal)
            self._work()
        return os.EX_OK

    def _work(self) -> None:
        if self._options["uses_main_thread"]:
            handle_interrupt_signal()
            while self._worker._run_next():
                self._set_wakeup()  # asyncio's add_signal_handler() replaces it
        self._worker.wait()

    def _stop_on_signal(self) -> None:
        """systemd signals every process. That must not count as the supervisor's second signal."""
        with self._signals:
            while number := self._signals.recv(1):
                if number[0] in STOP_SIGNALS:
                    self._worker._native.request_stop()

    def _set_wakeup(self) -> None:
        signal.set_wakeup_fd(self._wakeup.fileno(), warn_on_full_buffer=False)

    @contextlib.contextmanager
    def _handling_signals(self) -> Iterator[None]:
        os.register_at_fork(
            before=_block_stop_signals,
            after_in_parent=_restore_signal_mask,
            after_in_child=_restore_default_signals,
        )
        self._set_wakeup()
        for number in STOP_SIGNALS:
            signal.signal(number, lambda *_: None)
        try:
            yield
        finally:
            signal.set_wakeup_fd(-1)
            self._wakeup.close()


_forking = threading.local()


def _block_stop_signals() -> None:
    """A child may get a signal at once, while it still has the worker's handler and socket."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)


def _restore_signal_mask() -> None:
    signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


def _restore_default_signals() -> None:
    """A task's forked child must be able to die, and must not stop the worker."""
    signal.set_wakeup_fd(-1)
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_DFL)
    _restore_signal_mask()
