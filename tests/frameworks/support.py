"""The fixture of the framework tests: a database, a framework's application and the CLI."""

import json
import os
import re
import select
import shlex
import subprocess
import tempfile
import time
import unittest
import uuid
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import unquote, urlsplit

HERE = Path(__file__).resolve().parent
TIMEOUT = 30  # seconds
# The PDO driver of each server, its default port and the variable with its URL.
SERVERS = {
    "postgresql": ("pgsql", 5432, "ROWQ_TEST_POSTGRES_TCP"),
    "mysql": ("mysql", 3306, "ROWQ_TEST_MYSQL"),
    "mariadb": ("mysql", 3306, "ROWQ_TEST_MARIADB"),
}
DATABASES = [*SERVERS, "sqlite"]


class Script:
    """A PHP or Ruby process that answers each line `[command, arguments]` with a line of JSON.

    An application has three commands: `migrate` creates its table, `enqueue(name, delay, queue)`
    adds a job, and `work` lets the framework's worker run at most one job.
    """

    def __init__(self, name, connection, folder):
        self.name, self.log = name, folder / "log"
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                ["php" if name.endswith(".php") else "ruby", HERE / name],
                cwd=folder, env={**os.environ, "CONNECTION": json.dumps(connection)},
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.process:
            self.process.kill()

    def send(self, command, *arguments):
        print(json.dumps([command, arguments]), file=self.process.stdin, flush=True)

    def receive(self):
        ready, _, _ = select.select([self.process.stdout], [], [], TIMEOUT)
        line = ready and self.process.stdout.readline()
        if not line:
            self.process.kill()  # a late answer would be mistaken for the next one
            raise AssertionError(f"{self.name} did not answer:\n{self.log.read_text()}")
        return json.loads(line)

    def call(self, command, *arguments):
        self.send(command, *arguments)
        return self.receive()


class Fixture(unittest.TestCase):
    """Subclasses set `cli`, `database`, `script` and `table`. Each test gets an empty table."""

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="rowq.")))
        url, connection = cls.create_database()
        cls.session = cls.start_script("sql.php", connection)
        cls.application = cls.start_script(cls.script, connection)
        cls.application.call("migrate")
        config = cls.folder / "rowq.toml"
        cls.command = [cls.cli, "--db", url]
        config.write_text(cls.answered(cls.rowq("adopt", cls.table)))
        cls.command += ["--config", config, "--table", cls.table]

    @classmethod
    def answered(cls, description):
        """Uncomments the first answer that gives a column its role in `roles`."""
        roles = {cls.payload: "payload", cls.reserved: "locked_at", **cls.roles}
        for column, role in roles.items():
            description = re.sub(rf'(?m)^# ({role} = .*"{column}")', r"\1", description, count=1)
        description = description.replace("lease = ?", f'lease = "{cls.lease}s"')
        description = description.replace("format = ?", 'format = "epoch_seconds"')
        return re.sub(r"(?m)^question\..*", "", description) + "\n" + cls.settings

    @classmethod
    def start_script(cls, name, connection):
        return cls.enterClassContext(Script(name, connection, cls.folder))

    @classmethod
    def create_database(cls):
        """Returns the connection URL for rowq and the connection settings for the scripts."""
        if cls.database == "sqlite":
            path = str(cls.folder / "app.db")
            Path(path).touch()  # Laravel does not create it
            return f"sqlite:{path}", dict(driver="sqlite", database=path, username="", password="")
        driver, port, variable = SERVERS[cls.database]
        if not os.environ.get(variable):
            error = AssertionError if os.environ.get("ROWQ_REQUIRE") == "all" else unittest.SkipTest
            raise error(f"{variable} is not set; use tools/servers run")
        url = urlsplit(os.environ[variable])
        connection = dict(
            driver=driver, host=url.hostname, port=url.port or port, database=url.path[1:],
            username=unquote(url.username or ""), password=unquote(url.password or ""))
        name = f"rowq_frameworks_{uuid.uuid4().hex[:12]}"
        admin = cls.start_script("sql.php", connection)
        admin.call("query", f"CREATE DATABASE {name}")
        cls.addClassCleanup(admin.call, "query", f"DROP DATABASE {name}")
        return url._replace(path=name).geturl(), {**connection, "database": name}

    @classmethod
    def rowq(cls, *arguments, stdin=""):
        result = subprocess.run(
            [*cls.command, *arguments], input=stdin, capture_output=True, text=True,
            timeout=TIMEOUT)
        if result.returncode != 0:
            raise AssertionError(f"rowq {arguments[0]} failed:\n{result.stderr}")
        return result.stdout

    def setUp(self):
        self.sql(f"DELETE FROM {self.table}")
        for name in "runs", "log":
            (self.folder / name).write_text("")

    def sql(self, text):
        return self.session.call("query", text)

    def column(self, name):
        return [value for value, in self.sql(f"SELECT {name} FROM {self.table} ORDER BY id")]

    def enqueue(self, *names, delay=0, queue=None):
        for name in names:
            self.application.call("enqueue", f"job-{name}", delay, queue)

    def log(self):
        return (self.folder / "log").read_text()

    def records(self):
        return [line.split() for line in (self.folder / "runs").read_text().split("\n")[:-1]]

    def runs(self):
        """Every start of the handler so far, as (job, side, attempt)."""
        return [(job, side, int(attempt)) for job, side, attempt, _ in self.records()]

    def first_run_time(self):
        return float(self.records()[0][3])

    def assert_runs(self, *expected):
        self.assertEqual(self.runs(), list(expected), self.log())

    def wait_until(self, condition, step=lambda: time.sleep(0.01)):
        deadline = time.monotonic() + TIMEOUT
        while not condition():
            if time.monotonic() > deadline:
                self.fail(f"timed out after the runs {self.runs()}\n{self.log()}")
            step()

    def wait_for_runs(self, count):
        self.wait_until(lambda: len(self.runs()) >= count)

    @contextmanager
    def flag(self, name):
        """Creates one of the files that control the handler."""
        (self.folder / name).touch()
        try:
            yield
        finally:
            (self.folder / name).unlink()

    def framework_works(self):
        self.application.call("work")

    def framework_works_until(self, condition):
        def step():
            self.framework_works()
            time.sleep(0.01)

        self.wait_until(condition, step)

    @contextmanager
    def framework_holds_a_job(self):
        """Keeps the framework inside the handler of the next job, which ends after the block."""
        count = len(self.runs())
        try:
            with self.flag("hold-framework"):
                self.application.send("work")
                self.wait_for_runs(count + 1)
                yield
        finally:
            self.application.receive()

    @contextmanager
    def rowq_worker(self, *options):
        """Runs `rowq work` during the block, and then shuts it down gracefully."""
        handler = f'exec {shlex.quote(str(HERE / "handler"))} rowq "$ROWQ_ATTEMPT" "$(cat)"'
        with (self.folder / "log").open("a") as log, subprocess.Popen(
                [*self.command, "work", "--exec", handler, "--poll-interval", "50ms", *options],
                cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as worker:
            try:
                yield worker
                if worker.returncode is None:
                    worker.terminate()
                    self.assertEqual(worker.wait(TIMEOUT), 0, self.log())
            finally:
                worker.kill()

    def rowq_drains(self, *options):
        with self.rowq_worker("--drain", *options) as worker:
            self.wait_until(lambda: worker.poll() is not None)
            self.assertEqual(worker.returncode, 0, self.log())
