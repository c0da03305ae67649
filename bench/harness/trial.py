"""One run of one system: its database, its processes, and the notes that they write."""

import collections
import contextlib
import os
import signal
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from .databases import Database

START_LIMIT = 300  # seconds; only a broken program takes this long


class Note(NamedTuple):
    time: float
    jobs: float  # 0: a process is ready
    wait_ms: float | None = None


class Trial:
    """A context manager. At its end it kills the processes, and drops the database."""

    def __init__(self, server="postgres"):
        self._stack = contextlib.ExitStack()
        self.folder = Path(self._stack.enter_context(tempfile.TemporaryDirectory()))
        self.database = Database(server, self.folder, self._stack)
        self.url = self.database.url  # for producers
        self.worker_url, self._relay = self.url, None
        self._notes, self._log = self.folder / "notes", self.folder / "log"
        self._notes.touch()
        self._processes = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self._stack:
            for process in reversed(self._processes.copy()):
                self.kill(process)

    def add_relay(self, **options):
        """Puts a relay in front of the workers that start from now on; see Database.relay()."""
        self._relay, self.worker_url = self.database.relay(**options)

    def spawn(self, command, ends_with_input=False):
        """A process that `ends_with_input` is not killed, but gets the time to drop a database of its own."""
        environment = os.environ | {"BENCH_NOTES": str(self._notes), "BENCH_URL": self.url}
        with self._log.open("a") as log:
            self._processes.append(subprocess.Popen(
                [*map(str, command)], env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log,
                cwd=self.folder, start_new_session=True))
        self._processes[-1].ends_with_input = ends_with_input
        return self._processes[-1]

    def run(self, command):
        process = self.spawn(command)
        process.communicate(timeout=START_LIMIT)
        self._check_processes()
        self._processes.remove(process)

    def kill(self, process):
        with contextlib.suppress(ProcessLookupError):
            if not process.ends_with_input:
                os.killpg(process.pid, signal.SIGKILL)
        process.communicate()
        self._processes.remove(process)

    def notes(self):
        return [Note(*map(float, line.split())) for line in self._notes.read_text().split("\n")[:-1]]

    def wait_until(self, condition):
        deadline = time.monotonic() + START_LIMIT
        while not condition():
            self._check_processes()
            if time.monotonic() > deadline:
                raise RuntimeError(f"the run has not started:\n{self._log.read_text()[-2000:]}")
            time.sleep(0.05)

    def wait_for_jobs(self):
        self.wait_until(lambda: any(note.jobs for note in self.notes()))

    def measure(self, warm_up, seconds):
        """Returns the figures of the next `seconds` after the warm-up. Those of the server need a relay."""
        time.sleep(warm_up)
        before = self._read_meters()
        time.sleep(seconds)
        after = self._read_meters()
        self._check_processes()
        elapsed = after["time"] - before["time"]
        notes = [note for note in self.notes() if before["time"] <= note.time < after["time"]]
        figures = {"jobs_per_second": sum(note.jobs for note in notes) / elapsed}
        if self._relay:
            figures["server_cores"] = (after["cpu"] - before["cpu"]) / elapsed
            figures["round_trips_per_second"] = (after["round_trips"] - before["round_trips"]) / elapsed
            figures["connections"] = after["connections"]
        if waits := [note.wait_ms for note in notes if note.wait_ms is not None]:
            figures["median_wait_ms"] = statistics.median(waits)
            # Two digits keep the raw data small.
            figures["waits_ms"] = sorted(collections.Counter(float(f"{wait:.2g}") for wait in waits).items())
        return figures

    def _read_meters(self):
        if not self._relay:
            return {"time": time.time()}
        round_trips, connections = self._relay.counts()
        cpu = self.database.cpu_seconds()
        return {"time": time.time(), "cpu": cpu, "round_trips": round_trips, "connections": connections}

    def _check_processes(self):
        for process in self._processes:
            if process.poll():
                raise RuntimeError(f"{process.args} has failed:\n{self._log.read_text()[-2000:]}")
