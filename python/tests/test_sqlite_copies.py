"""The wheel's private copy of SQLite beside Python's, on the same files in one process.

Every other test on SQLite runs that way too, including the README's example and the pytest fixture.
"""

import contextlib
import os
import signal
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest

import rowq
from conftest import SOON, command, eventually

pytestmark = pytest.mark.usefixtures("start")


def connect(file="rowq.db"):
    return contextlib.closing(sqlite3.connect(file, timeout=0, isolation_level=None))


def push(app):
    return app.external("x").push()


def count_jobs():
    """Counts in another process, which deletes the write-ahead log if it sees no other user."""
    return len(command("rowq", "--json", "ls", "--limit", 1_000).splitlines())


def open_files():
    names = []
    for descriptor in Path("/proc/self/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            names.append(descriptor.readlink())
    return sorted(name.name for name in names if name.parent == Path.cwd())


def test_the_copy_is_private_even_if_python_exports_its_own():
    script = """
import ctypes, os, _sqlite3
assert ctypes.CDLL(_sqlite3.__file__, os.RTLD_GLOBAL) and ctypes.CDLL(None).sqlite3_open
import rowq
assert not rowq._connector._SHARES_SQLITE
assert not hasattr(ctypes.CDLL(rowq._native.__file__), "sqlite3_open")
"""
    command("python", "-c", script)


def test_pythons_close_leaves_rowqs_log_and_locks_alone(app):
    push(app)
    with connect() as db:
        db.execute("SELECT * FROM rowq_jobs").fetchall()
    assert count_jobs() == 1
    for _ in range(100):
        push(app)
    assert count_jobs() == 101


def test_rowqs_close_leaves_pythons_log_and_locks_alone(app):
    push(app)
    with connect() as db:
        db.execute("BEGIN IMMEDIATE")
        app.close()
        other = "import sqlite3; sqlite3.connect('rowq.db', timeout=0).execute('BEGIN IMMEDIATE')"
        assert "database is locked" in command("python", "-c", other, status=1)
        db.execute("COMMIT")
        assert count_jobs() == 1
        db.execute("DELETE FROM rowq_jobs")
        assert count_jobs() == 0


def test_a_child_keeps_its_jobs_although_its_parent_has_forked_with_an_open_connection(app):
    """Python's copy takes no shared lock in such a child, so rowq's must keep the log."""
    script = """
import os, rowq, sqlite3
app = rowq.App()
app.external("x").push()
inherited = sqlite3.connect("rowq.db")
inherited.execute("SELECT * FROM rowq_jobs").fetchall()
has_pushed, has_closed = os.pipe(), os.pipe()
if os.fork() == 0:
    db = sqlite3.connect("rowq.db")
    for number in range(10):
        with db:
            app.external("x").using(connection=db).push()
        if number == 0:
            os.write(has_pushed[1], b"x")
            os.read(has_closed[0], 1)
    os._exit(0)
os.close(has_pushed[1])
os.read(has_pushed[0], 1)
app.close()
inherited.close()
os.write(has_closed[1], b"x")
assert os.wait()[1] == 0
"""
    command("python", "-c", script)
    assert count_jobs() == 11


def test_rowq_waits_for_pythons_write_lock(url):
    with contextlib.closing(rowq.App(url + "?busy_timeout=10")) as app, connect() as db:
        push(app)
        db.execute("BEGIN IMMEDIATE")
        with pytest.raises(rowq.Error, match="by another transaction of this process"):
            push(app)


def test_descriptors_that_cannot_be_closed_yet_are_reused(app):
    push(app)
    with connect() as db:
        db.execute("SELECT * FROM rowq_jobs").fetchall()
        app.close()
        before = open_files()
        for _ in range(50):
            push(app)
            app.close()
        assert open_files() == before
    assert not Path("rowq.db-wal").exists()  # the descriptors have kept no lock
    push(app)
    app.close()
    assert open_files() == []


@pytest.mark.parametrize("count", [20, pytest.param(2_000, marks=pytest.mark.slow)])
def test_deleted_databases_are_closed(count):
    for number in range(count):
        file = Path(f"{number}.db")
        app = rowq.App(f"sqlite:{file}?synchronous=off")
        with connect(file) as db, contextlib.closing(app):
            push(app)
            db.execute("SELECT * FROM rowq_jobs").fetchall()
        file.unlink()
        assert all(name.startswith(file.name) for name in open_files())


def test_a_file_that_cannot_be_written_stays_open_until_it_is_deleted():
    script = """
import os, rowq, sqlite3, tempfile
def held():
    return len(os.listdir("/proc/self/fd"))
def read():
    app = rowq.App("sqlite:a.db?mode=ro")
    assert len(list(app.jobs.list())) == 1
    app.close()
def create(name):
    app = rowq.App("sqlite:" + name)
    app.external("x").push()
    list(app.jobs.list())
    app.close()

create("imports.db")
if os.getuid() == 0:
    os.setuid(65534)
with tempfile.TemporaryDirectory(dir="/tmp") as folder:
    os.chdir(folder)
    at_first = held()
    create("a.db")
    os.chmod("a.db", 0o444)
    read()
    kept = held()
    for _ in range(20):
        read()
    assert held() == kept > at_first
    for name in os.listdir():
        os.unlink(name)
    create("b.db")
    assert held() == at_first
"""
    command("python", "-c", script)


def test_a_database_does_not_become_a_standard_stream():
    script = """
import os, rowq
app = rowq.App()
os.closerange(0, 3)
app.external("x").push()
os._exit(any("rowq.db" in os.path.realpath(f"/proc/self/fd/{n}") for n in range(3)))
"""
    command("python", "-c", script)


@pytest.fixture
def writer(start, app):
    """A process in which rowq has the write lock, and which has forked since it took that."""
    push(app)
    with connect() as db:
        db.execute(
            "CREATE TRIGGER endless AFTER INSERT ON rowq_jobs WHEN new.kind = 'endless' BEGIN "
            "SELECT count(*) FROM (WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i FROM n) "
            "SELECT i FROM n); END"
        )
    script = """
import os, pathlib, rowq, signal, threading
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
app = rowq.App()
app.external("x").push()
pathlib.Path("ready").touch()  # from here on, only the endless push takes the lock
threading.Thread(target=app.external("endless").push).start()
signal.sigwait([signal.SIGUSR1])
if os.fork() == 0:
    pathlib.Path("new").write_text(str(os.getpid()))
    os.rename("new", "child")
signal.pause()
"""
    process = start("python", "-c", script)
    eventually(lambda: Path("ready").exists() and is_locked())
    process.send_signal(signal.SIGUSR1)
    eventually(Path("child").exists)
    yield process
    os.kill(int(Path("child").read_text()), signal.SIGKILL)


def is_locked():
    with connect() as db:
        try:
            db.execute("BEGIN IMMEDIATE")
        except sqlite3.OperationalError:
            return True
    return False


def test_a_forked_child_does_not_keep_the_write_lock_of_its_dead_parent(writer):
    assert is_locked()
    writer.kill()
    writer.wait()
    assert not is_locked()


def test_a_lock_timeout_names_the_python_process_that_has_the_lock(url, writer):
    with (
        contextlib.closing(rowq.App(url + "?busy_timeout=10")) as app,
        pytest.raises(rowq.Error, match=rf"by process {writer.pid} \(python"),
    ):
        push(app)


@pytest.mark.parametrize("seconds", [3, pytest.param(120, marks=pytest.mark.slow)])
def test_soak(seconds):
    soak = [sys.executable, Path(__file__).with_name("sqlite_soak.py"), str(seconds)]
    subprocess.run(soak, check=True, timeout=seconds + 2 * SOON)
