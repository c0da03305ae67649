"""Starts the workers of rowq and its peers, and gives them jobs.

A job's payload has the time of its push and the mean duration of its handler. Each handler sleeps
for 0.5 to 1.5 times that mean, and then logs a line with three times: push, start and end.
"""

import contextlib
import os
import random
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from meter import Database

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PYTHON = os.environ.get("ROWQ_PYTHON", ROOT / "build/python/test/bin/python")


class System:
    def __init__(self, queues, pooled=False):
        self.queues = [f"q{n}" for n in range(queues)]
        self.database = Database(pooled)
        self._folder = tempfile.TemporaryDirectory()
        self._runs, self._errors = (Path(self._folder.name, name) for name in ("runs", "errors"))
        self._children = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        failed = [child for child in self._children if child.poll()]
        for child in reversed(self._children):
            child.kill()
            child.wait()
        errors = self._errors.read_text()[-2000:] if failed else ""
        self.database.close()
        self._folder.cleanup()
        if failed:
            raise RuntimeError(f"{failed[0]} has failed:\n{errors}")

    def spawn(self, *command, **options):
        with self._runs.open("a") as runs, self._errors.open("a") as errors:
            options = {"stdin": subprocess.PIPE, "stdout": runs, "stderr": errors} | options
            self._children.append(subprocess.Popen([*map(str, command)], bufsize=0, **options))
        return self._children[-1]

    def runs(self):
        return [tuple(map(float, line.split())) for line in self._runs.read_text().split("\n")[:-1]]

    def start(self, processes, workers, fair=False):
        """Waits for the connection of each, as a rolling deployment would."""
        for _ in range(processes):
            before = self.database.relay.connections.value
            child = self.spawn(*self.worker_command(workers, fair))
            deadline = time.monotonic() + 2
            while self.database.relay.connections.value <= before and time.monotonic() < deadline:
                if child.poll() is not None:
                    break
                time.sleep(0.01)
        return self._children[-processes:]


class Cli(System):
    """`rowq work --post`, because a command per job would take the server's processors."""

    def __init__(self, queues, program, history, init=(), pooled=False):
        super().__init__(queues, pooled)
        self._program = program
        self.rowq("init", *init)
        if not history:
            self.rowq("history", "settings", "--disable")
        with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
            self._port = listener.getsockname()[1]
            self.spawn(sys.executable, HERE / "http_handler.py", stdin=listener)

    def rowq(self, *arguments, lines=None):
        command = [self._program, "--db", self.database.url, *arguments]
        return subprocess.run(command, input=lines, text=True, capture_output=True, check=True).stdout

    def worker_command(self, workers, fair):
        config = Path(self._folder.name, f"{len(self._children)}.toml")
        entry = f'post = "http://127.0.0.1:{self._port}/"\n' + "fair = true\n" * fair
        entry += 'worker_pool = "main"\n' if len(self.queues) > 1 else f"workers = {workers}\n"
        config.write_text(
            f'[[worker_pool]]\nname = "main"\nworkers = {workers}\n' * (len(self.queues) > 1)
            + "".join(f'[[subscription]]\nqueue = "{queue}"\n{entry}' for queue in self.queues)
        )
        return self._program, "--db", self.database.counted_url, "--config", config, "work"

    def insert_sql(self, jobs, seconds, key=None, due="clock_timestamp()"):
        """`key` is an SQL expression of the job's number `n`."""
        payload = f"json_build_object('pushed', extract(epoch FROM now()), 'seconds', {seconds})"
        column, value = (", partition_key", f", {key}") if key else ("", "")
        return f"""WITH pushed AS (INSERT INTO rowq_jobs (queue, kind, retry_after, payload{column})
            SELECT 'q' || n % {len(self.queues)}, 'work', {due}, {payload}{value}
            FROM generate_series(1, {jobs}) AS n RETURNING queue)
            SELECT count(pg_notify('rowq_jobs', queue)) FROM (SELECT DISTINCT queue FROM pushed) AS q"""

    def fill(self, jobs, seconds, key=None):
        self.database.sql(self.insert_sql(jobs, seconds, key) + "; VACUUM ANALYZE rowq_jobs")

    def session(self):
        return self.spawn("psql", "-qX", self.database.url, stdout=subprocess.DEVNULL).stdin

    def arrive(self, rate, seconds, jobs=1):
        session = self.session()

        def push():
            try:
                while True:
                    session.write(f"{self.insert_sql(jobs, seconds)};\n".encode())
                    time.sleep(-time.monotonic() % (1 / rate))
            except BrokenPipeError:
                return

        threading.Thread(target=push, daemon=True).start()

    def arrive_at_random(self, rate, seconds, keys=None):
        """Inserts single jobs without a notification of its own."""
        session = self.session()
        payload = f"json_build_object('pushed', extract(epoch FROM now()), 'seconds', {seconds})"
        key = f"'k' || floor(random() * {keys})" if keys else "NULL"
        insert = f"INSERT INTO rowq_jobs (queue, kind, payload, partition_key) VALUES ('q0', 'work', {payload}, {key})"
        session.write(f"PREPARE pushed AS {insert};\n".encode())

        def push():
            due = time.monotonic()
            with contextlib.suppress(BrokenPipeError):
                while True:
                    session.write(b"EXECUTE pushed;\n")
                    due += random.expovariate(rate)
                    time.sleep(max(due - time.monotonic(), 0))

        threading.Thread(target=push, daemon=True).start()

    def publish_at_random(self, processes, rate, seconds):
        """The inserts are counted as round trips too."""
        for _ in range(processes):
            self.spawn(PYTHON, HERE / "python_publisher.py", self.database.counted_url, rate / processes, seconds)


class Python(Cli):
    """Uses the package that python/tests/run has installed."""

    def worker_command(self, workers, fair):
        url = self.database.counted_url
        return PYTHON, HERE / "python_worker.py", url, workers, int(fair), *self.queues


class Peer(System):
    """See bench/peers/fleet.mjs."""

    def __init__(self, queues, name):
        super().__init__(queues)
        own_node = ROOT / "build/node/bin/node"
        script = ROOT / "build/peers/fleet.mjs"
        self._command = own_node if own_node.exists() else "node", script, name, queues
        self.spawn(*self._command, self.database.url, "fill", 0, 0).wait()

    def worker_command(self, workers, fair):
        return *self._command, self.database.counted_url, "work", workers

    def fill(self, jobs, seconds):
        self.spawn(*self._command, self.database.url, "fill", jobs, seconds).wait()
        self.database.sql("VACUUM ANALYZE")

    def arrive(self, rate, seconds):
        self.spawn(*self._command, self.database.url, "arrive", rate, seconds)
