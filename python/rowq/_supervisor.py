"""Keeps worker processes running, and collects their health and metrics.

A process settles its own jobs before it ends, because only it holds their claims. Over a socket it
sends its status as lines of JSON, and receives the numbers of signals.
"""

import contextlib
import json
import logging
import os
import queue
import re
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any, TypeAlias

from ._connector import logger

Status: TypeAlias = dict[str, Any]
# Takes a slot, the monotonic time at which the supervisor has started, and a descriptor.
Launch: TypeAlias = Callable[[int, float, int], subprocess.Popen[bytes]]

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)
STARTING: Status = {
    "state": "starting",
    "live": True,
    "ready": False,
    "problems": ["the worker is starting"],
    "reason": "",
    "metrics": "",
}
_TICK = 0.05
_EXIT_TIME = 15  # seconds in which a process must exit once its jobs have ended
_MAX_READY_SILENCE = 5  # seconds, or ten missing reports, until it no longer counts as working
_MAX_SILENCE = 60  # seconds without a status, which needs no GIL, until it counts as hung


class _LogThread(threading.Thread):
    """Passes the supervisor's log to its handlers, which block while nobody reads the output."""

    _MAX_BACKLOG = 1_000  # records; further ones are dropped
    _FLUSH_TIME = 2  # seconds, as in the CLI

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self._records: queue.SimpleQueue[logging.LogRecord | None] = queue.SimpleQueue()
        logger.addFilter(self._divert)
        self.start()

    def run(self) -> None:
        while record := self._records.get():
            logger.callHandlers(record)

    def finish(self) -> bool:
        """Returns false if a handler is still blocked."""
        logger.removeFilter(self._divert)
        self._records.put(None)
        self.join(self._FLUSH_TIME)
        return not self.is_alive()

    def _divert(self, record: logging.LogRecord) -> bool:
        if self._records.qsize() < self._MAX_BACKLOG:
            self._records.put(record)
        return False


class _Process:
    def __init__(self, launch: Launch, slot: int, since: float) -> None:
        self._channel, theirs = socket.socketpair()
        self._channel.setblocking(False)
        theirs.setblocking(True)  # the app may have set a default timeout
        with theirs:
            self._child = launch(slot, since, theirs.fileno())
        self.pid = self._child.pid
        self.status = STARTING
        self._received = b""
        self._silence = 0.0  # counted in ticks, because the supervisor may have been paused too

    @property
    def health(self) -> Status:
        if self._silence <= _MAX_READY_SILENCE:
            return self.status
        return self.status | {"ready": False, "problems": ["a process does not respond"]}

    def send(self, number: int) -> None:
        with contextlib.suppress(OSError):
            self._channel.send(bytes([number]))
        if self.status is STARTING:  # it may still be importing the app
            self._child.terminate()

    def kill(self) -> None:
        self._child.kill()

    def poll(self) -> int | None:
        """Updates `status`, and returns the exit status once the process has ended."""
        code = self._child.poll()
        with contextlib.suppress(OSError):
            while chunk := self._channel.recv(1 << 20):
                self._received += chunk
        *lines, self._received = self._received.split(b"\n")
        if lines:
            self.status = json.loads(lines[-1])
        self._silence = 0 if lines or self.status is STARTING else self._silence + _TICK
        if self._silence > (_EXIT_TIME if self.status["state"] == "stopping" else _MAX_SILENCE):
            logger.error("process %d does not respond, and is killed", self.pid)
            self.kill()
        if code is not None:
            self._channel.close()
            with contextlib.suppress(OSError):
                os.killpg(self.pid, signal.SIGKILL)  # what its tasks have started
        return code


class _Slot:
    """One process that takes jobs, and its predecessors, which finish theirs."""

    def __init__(self) -> None:
        self.active: _Process | None = None
        self.retiring: list[_Process] = []
        self.next_start = 0.0
        self.failed_starts = 0
        self.drained = False
        self.health = STARTING  # of the active process


class Supervisor:
    def __init__(self, launch: Launch, processes: int, workers: int, grace: float) -> None:
        self._launch = launch
        self._grace = grace
        self._workers = workers
        self._slots = [_Slot() for _ in range(processes)]
        self._deadline: float | None = None  # set once it is stopping
        self._started_at = time.monotonic()
        self._has_run = False
        self._exit_status = 0

    def run(self) -> int:
        log = _LogThread()
        signals: list[int] = []
        for number in STOP_SIGNALS:
            signal.signal(number, lambda received, _: signals.append(received))
        while self._processes() or not (
            self._deadline or all(slot.drained for slot in self._slots)
        ):
            while signals:
                self._stop(signals.pop())
            for index, slot in enumerate(self._slots):
                self._check(slot)
                if not (slot.active or slot.drained or self._deadline):
                    self._start(slot, index)
            if self._deadline and time.monotonic() > self._deadline:
                for process in self._processes():
                    process.kill()
            time.sleep(_TICK)
        if not log.finish():
            os._exit(self._exit_status)  # a normal exit would wait for the handler
        return self._exit_status

    def status(self) -> Status:
        """May be called from any thread."""
        health = [slot.health for slot in self._slots]
        problems = {problem for one in health for problem in one["problems"]}
        return {
            "state": "stopping" if self._deadline else "running" if self._has_run else "starting",
            "live": True,  # a process with a stuck task ends itself
            "ready": not self._deadline and any(one["ready"] for one in health),
            "problems": ["the worker is stopping"] if self._deadline else sorted(problems),
            "metrics": merge_metrics([one["metrics"] for one in health]),
        }

    def _processes(self) -> list[_Process]:
        return [one for slot in self._slots for one in (slot.active, *slot.retiring) if one]

    def _stop(self, number: int) -> None:
        grace = 0 if self._deadline else self._grace
        if self._has_run and grace:
            logger.info("stopping; tasks have %g s to finish, or until the next signal", grace)
        self._deadline = min(time.monotonic() + grace + _EXIT_TIME, self._deadline or float("inf"))
        for process in self._processes():
            process.send(number)

    def _start(self, slot: _Slot, index: int) -> None:
        busy = sum(process.status["running"] for process in slot.retiring)
        try:
            if time.monotonic() >= slot.next_start and (not busy or busy < self._workers):
                slot.active = _Process(self._launch, index, self._started_at)
        except OSError as error:
            logger.error("cannot start a process: %s", error)
            self._start_failed(slot, 1)

    def _start_failed(self, slot: _Slot, code: int) -> None:
        slot.next_start = time.monotonic() + min(0.5 * 2 ** min(slot.failed_starts, 5), 10)
        slot.failed_starts += 1
        if not self._has_run and code >= 0:  # the options, the database or the command are wrong
            self._exit_status = code or 1
            self._stop(signal.SIGTERM)

    def _check(self, slot: _Slot) -> None:
        slot.retiring = [process for process in slot.retiring if process.poll() is None]
        if (process := slot.active) is None:
            return
        code = process.poll()
        if process.status is not STARTING:
            self._has_run, slot.failed_starts = True, 0
        if reason := process.status["reason"]:
            logger.warning("process %d is replaced, because %s", process.pid, reason)
            slot.active, slot.health = None, STARTING | {"metrics": slot.health["metrics"]}
            slot.retiring += [process] if code is None else []
        elif code is not None:
            self._exited(slot, process, code)
        elif process.status is not STARTING:
            slot.health = process.health

    def _exited(self, slot: _Slot, process: _Process, code: int) -> None:
        slot.active, slot.health = None, STARTING
        slot.drained = process.status.get("drained", False)
        if process.status is STARTING and not self._deadline:
            self._start_failed(slot, code)
        if not (slot.drained or self._deadline):
            how = f"status {code}" if code >= 0 else f"signal {-code} ({signal.strsignal(-code)})"
            logger.error("process %d has ended with %s, and is restarted", process.pid, how)


def merge_metrics(texts: list[str]) -> str:
    """Joins texts in Prometheus's format. The label `process` tells several apart."""
    if len(texts) == 1:
        return texts[0]
    families: dict[str, dict[str, None]] = {}
    for index, text in enumerate(texts):
        family: dict[str, None] = {}
        for line in text.split("\n"):
            if line.startswith("#"):
                family = families.setdefault(line.split()[2], {})
                family[line] = None
            elif sample := re.fullmatch(r"(\w+)(?:\{(.+)\})? (\S+)", line):
                labels = ",".join(filter(None, [sample[2], f'process="{index}"']))
                family[f"{sample[1]}{{{labels}}} {sample[3]}"] = None
    return "".join(f"{line}\n" for family in families.values() for line in family)
