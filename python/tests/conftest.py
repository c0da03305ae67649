"""Fixtures for tests against the installed wheel. `tools/servers run` provides the servers."""

import contextlib
import os
import subprocess
import sys
import time
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest

import rowq

SERVERS = ["sqlite", "postgres", "mariadb", "mysql"]
BIN = Path(sys.executable).parent
SOON = 60  # seconds; only a failing test waits this long


def on(*servers):
    return pytest.mark.parametrize("server", servers or SERVERS)


def eventually(condition, limit=SOON):
    deadline = time.monotonic() + limit
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.02)
    return value


def is_gone(pid):
    try:
        return ") Z" in Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return True


def mysql_arguments(url):
    parts = urlsplit(url)
    return {
        "host": parts.hostname,
        "port": parts.port,
        "user": parts.username,
        "password": parts.password,
        "database": parts.path[1:],
    }


def postgres_arguments(url):
    parts = urlsplit(url)
    query = {key: values[-1] for key, values in parse_qs(parts.query).items()}
    return {
        "user": parts.username,
        "password": parts.password,
        "host": parts.hostname,
        "port": parts.port,
        "dbname": parts.path[1:],
    } | query


def sqlalchemy_url(url, driver):
    scheme, _, rest = url.partition(":")
    if scheme == "sqlite":
        return f"sqlite+{driver}:///{rest}"
    if scheme.startswith("postgres"):
        return f"postgresql+{driver}:{rest}"
    return f"{scheme}+{driver}:{rest.partition('?')[0]}"


@pytest.fixture
def server():
    return "sqlite"


@pytest.fixture
def url(server, tmp_path, monkeypatch):
    """An empty database, which is also the default of apps and commands."""
    monkeypatch.chdir(tmp_path)
    if server == "sqlite":
        address = f"sqlite:{tmp_path}/rowq.db"
    elif base := os.environ.get(f"ROWQ_TEST_{server.upper()}"):
        database = rowq._connector.new_engine(base, "unused", is_temporary=True)
        address = database.url
    else:
        (pytest.fail if os.environ.get("ROWQ_REQUIRE") else pytest.skip)(f"no {server} server")
    monkeypatch.setenv("ROWQ_DB", address)
    yield address


@pytest.fixture
def publication(url):
    """Publishes the test's PostgreSQL schema. Returns a function that counts its tables."""
    with pytest.importorskip("psycopg").connect(url, autocommit=True) as connection:
        if connection.info.server_version < 150_000:
            pytest.skip("publications of schemas need PostgreSQL 15")
        (name,) = connection.execute("SELECT current_schema()").fetchone()
        connection.execute(f'CREATE PUBLICATION "{name}" FOR TABLES IN SCHEMA "{name}"')
        yield lambda: connection.execute(
            "SELECT count(*) FROM pg_publication_tables WHERE pubname = %s", [name]
        ).fetchone()[0]
        connection.execute(f'DROP PUBLICATION "{name}"')


@pytest.fixture
def app(url):
    with contextlib.closing(rowq.App()) as made:
        yield made


def drain(app, **options):
    with rowq.Worker(app, rowq.WorkerOptions(drain=True, poll_interval=0.05, **options)) as worker:
        assert worker.wait(SOON)


def command(name, *arguments, status=0, **options):
    ended = subprocess.run(
        [BIN / name, *map(str, arguments)], capture_output=True, text=True, timeout=SOON, **options
    )
    assert status in (None, ended.returncode), ended.stdout + ended.stderr
    return ended.stdout if status == 0 else ended.stdout + ended.stderr


@pytest.fixture
def start(url, monkeypatch):
    """Starts a program in the background, where it can import worker_tasks."""
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parent))
    started = []

    def start_one(name, *arguments):
        with open("log", "a") as log:
            started.append(subprocess.Popen([BIN / name, *map(str, arguments)], stderr=log))
        return started[-1]

    yield start_one
    for process in started:
        process.kill()
        process.wait()
    if started:
        print(Path("log").read_text()[-5_000:])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """Some tasks log invalid Unicode, which pytest-xdist cannot send to its main process."""
    report = yield
    report.sections = [
        (name, text.encode(errors="replace").decode()) for name, text in report.sections
    ]
    return report


@pytest.fixture
def work(start):
    return lambda *flags: start("rowq-worker", "worker_tasks", "--poll-interval", "50ms", *flags)


@pytest.fixture
def push(app):
    return lambda kind, **arguments: app.external(kind).using(keep_result=True).push(**arguments)


def runs(prefix=""):
    """Returns the name, process and attempt of each note that worker_tasks has written."""
    lines = Path("runs").read_text().split("\n")[:-1] if Path("runs").exists() else []
    return [
        (name, int(pid), int(n))
        for name, pid, n in map(str.split, lines)
        if name.startswith(prefix)
    ]
