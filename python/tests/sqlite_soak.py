"""sqlite_soak.py SECONDS: two copies of SQLite use rowq.db in processes that fork and are killed.

In each process, one thread writes through rowq and another through Python's sqlite3 module. Both
open and close the database all the time, so that each is often its last user. The program fails if
a confirmed write is missing, the file is damaged, a process hangs, or descriptors pile up.
"""

import collections
import contextlib
import json
import os
import random
import select
import signal
import sqlite3
import sys
import threading
import time
import traceback
import uuid

import rowq

URL = "sqlite:rowq.db?synchronous=off&busy_timeout=20000"  # a killed process needs no disk sync
HANG = 30  # seconds
MAX_DESCRIPTORS = 60  # a process needs about 25, and inherits about 6 from each ancestor


def connect():
    db = sqlite3.connect("rowq.db", timeout=20, isolation_level=None)
    db.execute("PRAGMA synchronous = OFF")
    return contextlib.closing(db)


class Writer:
    """A process that reports each confirmed write to a pipe, until it is killed."""

    def __init__(self, pipe, may_fork):
        self.pipe, self.may_fork = pipe, may_fork
        self.app = rowq.App(URL)

    def run(self):
        threading.Thread(target=self.repeat, args=[self.use_rowq]).start()
        self.repeat(self.use_sqlite3)

    def repeat(self, action):
        try:
            while True:
                action()
                assert len(os.listdir("/dev/fd")) < MAX_DESCRIPTORS, "descriptors pile up"
        except BaseException:
            traceback.print_exc()
            self.report("failure")
            os._exit(1)

    def report(self, event, name="-"):
        os.write(self.pipe, f"{event} {name}\n".encode())

    def push(self, event, connection=None):
        name = uuid.uuid4().hex
        self.app.push_many([self.app.external("x").prepare(name=name)], connection=connection)
        self.report(event, name)

    def use_rowq(self):
        for _ in range(random.randint(1, 8)):
            self.push("rowq")
        self.app.close()
        self.report("close")

    def use_sqlite3(self):
        with connect() as db:
            for _ in range(random.randint(0, 8)):
                name = uuid.uuid4().hex
                db.execute("INSERT INTO notes VALUES (?, randomblob(2000))", [name])
                self.report("sqlite3", name)
            if random.random() < 0.2:
                self.push("shared", db)
            if random.random() < 0.2:
                db.execute("PRAGMA busy_timeout = 10")
                db.execute(f"PRAGMA wal_checkpoint({random.choice(['PASSIVE', 'TRUNCATE'])})")
                self.report("checkpoint")
        # Python's connections must not cross a fork, but rowq's thread may be doing anything.
        if self.may_fork and random.random() < 0.1:
            self.may_fork = False
            self.report("fork")
            if os.fork() == 0:
                Writer(self.pipe, may_fork=False).run()


def run_round(events, names):
    """Starts one or two writers and kills them. Their children must be able to go on."""
    pipe, write_end = os.pipe()
    writers = []
    for _ in range(random.randint(1, 2)):
        if (pid := os.fork()) == 0:
            try:
                os.setpgid(0, 0)
                Writer(write_end, may_fork=True).run()
            finally:
                os._exit(1)
        os.setpgid(pid, pid)
        writers.append(pid)
    os.close(write_end)

    def read(count):
        while count > 0:
            assert select.select([pipe], [], [], HANG)[0], "the writers hang"
            if not (line := lines.readline()):
                return
            event, name = line.decode().split()
            assert event != "failure"
            events[event] += 1
            names.add(name)
            count -= 1

    def kill_all():
        for pid in writers:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)

    with open(pipe, "rb", buffering=0) as lines:
        try:
            for pid in writers:
                read(random.randint(1, 200))
                os.kill(pid, signal.SIGKILL)
                events["kill"] += 1
            read(random.randint(1, 200))
        finally:
            kill_all()
        read(sys.maxsize)  # the pipe ends when the last child has died
    for pid in writers:
        assert os.waitpid(pid, 0)[1] == signal.SIGKILL, "a writer has crashed"


def check_and_empty(names):
    with connect() as db:
        assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        stored = {name for (name,) in db.execute("SELECT name FROM notes")}
        stored |= {
            json.loads(job)["name"] for (job,) in db.execute("SELECT payload FROM rowq_jobs")
        }
        lost = names - stored - {"-"}
        assert not lost, f"{len(lost)} confirmed writes are lost"
        db.executescript("DELETE FROM notes; DELETE FROM rowq_jobs")


def main(seconds):
    with contextlib.closing(rowq.App(URL)) as app, connect() as db:
        app.external("x").push(name="first")
        db.execute("CREATE TABLE notes (name PRIMARY KEY, filler)")
    events = collections.Counter()
    kinds = {"rowq", "sqlite3", "shared", "close", "checkpoint", "fork", "kill"}
    end = time.monotonic() + seconds
    while time.monotonic() < end or kinds - set(events):
        names = set()
        run_round(events, names)
        check_and_empty(names)
    print(dict(events))


if __name__ == "__main__":
    main(float(sys.argv[1]))
