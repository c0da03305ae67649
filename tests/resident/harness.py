"""Runs `rowq work --resident` in an empty folder, on a job table of its own."""
import json
import os
import signal
import subprocess
import tempfile
import time
import unittest
import uuid
from pathlib import Path

SOON = 60  # seconds; only a failing test waits this long


def eventually(condition):
    deadline = time.monotonic() + SOON
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.02)
    return value


def is_gone(pid):
    state = subprocess.run(["ps", "-o", "state=", "-p", str(pid)], capture_output=True, text=True)
    return state.stdout.strip()[:1] in ("", "Z")


class ResidentTest(unittest.TestCase):
    program = "rowq"
    command = ""  # of the resident process
    db = "sqlite:rowq.db"
    claim = "lease"

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.table = f"jobs_{uuid.uuid4().hex[:12]}"
        self.environment = os.environ | {"ROWQ_DB": self.db, "LC_ALL": "C", "TMPDIR": str(self.folder)}
        self.rowq("init", "--claim", self.claim, "--with", "binary-payload")

    def rowq(self, *arguments, status=0, input=b""):
        ended = subprocess.run(
            [self.program, "--table", self.table, *map(str, arguments)],
            cwd=self.folder, env=self.environment, input=input, capture_output=True, timeout=SOON)
        self.assertEqual(ended.returncode, status, ended.stderr.decode(errors="replace")[-3000:])
        return (ended.stdout + ended.stderr).decode() if status and "result" not in arguments else ended.stdout

    def push(self, kind, payload="x", *options):
        payload = payload if isinstance(payload, bytes) else payload.encode()
        return self.rowq("push", "--result", "--kind", kind, *options, input=payload).decode().strip()

    def result(self, job, status=0):
        return self.rowq("result", "--wait", job, status=status)

    def runs(self, job, count=1):
        """Waits for so many runs in the job's history, and returns all, oldest first."""
        def read():
            lines = self.rowq("--json", "history", job, "--logs").splitlines()
            return len(lines) >= count and [json.loads(line) for line in reversed(lines)]
        return eventually(read)

    def outcomes(self, job, count=1):
        return [(run["outcome"], run["attempt"]) for run in self.runs(job, count)]

    def assert_no_attempt_is_lost(self, job):
        """A job that was claimed for a worker that has just gone is given back first."""
        self.result(job)
        eventually(lambda: ("succeeded", 1) in self.outcomes(job))
        self.assertLessEqual(set(self.outcomes(job)), {("interrupted", 1), ("succeeded", 1)})

    def work(self, *options, command=None):
        return self.start("--exec", command or self.command, "--resident", "--poll-interval", "50ms", *options)

    def start(self, *options):
        with open(self.folder / "log", "ab") as log:
            worker = subprocess.Popen(
                [self.program, "--table", self.table, "work", *map(str, options)],
                cwd=self.folder, env=self.environment, stdout=log, stderr=log)
        self.addCleanup(lambda: (worker.kill(), worker.wait()))
        return worker

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def notes(self):
        """Returns the name and the process of each note that the handlers have written."""
        file = self.folder / "notes"
        lines = file.read_text().split("\n")[:-1] if file.exists() else []
        return [(name, int(pid)) for name, pid in map(str.split, lines)]

    def noted(self, name, count=1):
        """Waits for so many notes with this name, and returns the process of the last."""
        def read():
            found = [pid for one, pid in self.notes() if one == name]
            return len(found) >= count and found[count - 1]
        return eventually(read)

    def unblock(self, name):
        (self.folder / f"go-{name}").touch()

    def kill(self, pid):
        os.kill(pid, signal.SIGKILL)
        eventually(lambda: is_gone(pid))
