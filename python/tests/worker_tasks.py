"""The tasks of test_processes.py and test_interrupts.py.

Each start appends "NAME PID ATTEMPT" to the file `runs`.
"""

import asyncio
import contextlib
import contextvars
import ctypes
import decimal
import functools
import importlib
import logging
import multiprocessing
import os
import re
import signal
import subprocess
import sys
import threading
import time

import rowq

app = rowq.App()
leaked = []
origin = contextvars.ContextVar("origin")
origin.set("import")
decimal.getcontext().rounding = decimal.ROUND_HALF_UP


@app.task(kind="note")
def note(name):
    with open("runs", "a") as runs:
        runs.write(f"{name} {os.getpid()} {rowq.current_job().attempt}\n")


@app.task(kind="fill_stderr")
def fill_stderr():
    pipe = os.open(f"/proc/{os.getppid()}/fd/2", os.O_WRONLY | os.O_NONBLOCK)
    try:
        while True:
            os.write(pipe, b"x")
    except BlockingIOError:
        note("full")


@app.task(kind="nothing")
def nothing():
    pass


@app.task(kind="nothing_async")
async def nothing_async():
    pass


@app.task(kind="busy", max_attempts=1_000)
def busy(name):
    time.sleep(0.02)
    note(name)


@app.task(kind="wait")
def wait(name):
    note(name)
    while not os.path.exists("go"):
        time.sleep(0.01)


@app.task(kind="wait_async")
async def wait_async(name):
    note(name)
    try:
        await asyncio.Event().wait()
    finally:
        note("cleanup")


@app.task(kind="hold_gil")
def hold_gil(seconds):
    note("hold")
    libc = ctypes.PyDLL(None)
    libc.sigblock(-1)
    libc.sleep(seconds)


def note_death(event):
    with open("runs", "a") as runs:
        runs.write(f"died:{event.kind} {os.getpid()} {event.attempt}\n")


@app.task(kind="wait_once", max_attempts=1)
def wait_once():
    wait("once")


@app.task(kind="hang", timeout=0.5, max_attempts=1, on_death=note_death)
def hang():
    try:
        note(f"child:{subprocess.Popen(['sleep', '600']).pid}")
        time.sleep(600)
    finally:
        time.sleep(600)


@app.task(kind="terminate_children")
def terminate_children():
    """Returns how many have survived a signal that came before they had run any Python code."""
    survivors = 0
    for _ in range(50):
        if (child := os.fork()) == 0:
            time.sleep(1)
            os._exit(0)
        os.kill(child, signal.SIGTERM)
        survivors += os.waitpid(child, 0)[1] == 0
    return survivors


@app.task(kind="pool")
def pool():
    with multiprocessing.get_context("fork").Pool(2) as children:
        return children.map(abs, [-1, -2])


@app.task(kind="leak")
def leak(megabytes):
    note("leak")
    leaked.append(b"x" * megabytes * 2**20)


@app.task(kind="crash", max_attempts=1)
def crash():
    ctypes.string_at(0)


@app.task(kind="debug")
def debug():
    breakpoint()


@app.task(kind="context")
def context():
    rounded = str(decimal.Decimal("2.665").quantize(decimal.Decimal("0.01")))
    is_main = threading.current_thread() is threading.main_thread()
    return [rounded, origin.get(), is_main, threading.active_count() == 1]


@app.task(kind="context_async")
async def context_async():
    return context()


@app.task(kind="lazy", max_attempts=1)
def lazy(module):
    note(module)
    sys.path.append(os.getcwd())
    importlib.import_module(module)


def wait_until_asked():
    while not rowq.current_job().stop_requested:
        time.sleep(0.01)


@app.task(kind="finish_when_asked")
def finish_when_asked():
    note("running")
    wait_until_asked()


@app.task(kind="ignore_the_stop")
def ignore_the_stop():
    note("running")
    while True:
        with contextlib.suppress(BaseException):
            time.sleep(600)


def forever(action):
    while True:
        with contextlib.suppress(Exception):
            action()


def run_program():
    program = subprocess.Popen(["sleep", "600"])
    note(f"child:{program.pid}")
    program.wait()


def run_query():
    import psycopg

    with psycopg.connect(os.environ["ROWQ_DB"], autocommit=True) as connection:
        try:
            connection.execute("SELECT pg_sleep(600)")
        except rowq.TimedOut:
            connection.execute("SELECT 1")
            raise


def note_failure(event):
    with open("runs", "a") as runs:
        runs.write(f"failed:{type(event.exception).__name__} {os.getpid()} {event.attempt}\n")


@app.task(kind="times_out", timeout=2, max_attempts=1, on_failure=note_failure)
def times_out(how):
    ways = {
        "read": lambda: os.read(os.pipe()[0], 1),
        "sleep": lambda: time.sleep(600),
        "backtrack": lambda: re.match("(a+)+b", "a" * 99),
        "program": run_program,
        "query": run_query,
        "step": lambda: rowq.current_job().step("s", time.sleep, 600),
        "log": lambda: forever(lambda: rowq.current_job().log("busy")),
        "loop": lambda: asyncio.run(asyncio.sleep(600)),
    }
    try:
        ways[how]()
    except rowq.TimedOut:
        time.sleep(0.2)  # long enough for a second exception
        note("cleaned")
        raise


@functools.cache
def pooled_engine():
    import sqlalchemy

    return sqlalchemy.create_engine("sqlite://", poolclass=sqlalchemy.QueuePool, pool_size=1)


@app.task(kind="exhaust_pool", timeout=0.5, max_attempts=1)
def exhaust_pool():
    logging.disable()
    forever(lambda: pooled_engine().connect().close())


@app.task(kind="use_pool")
def use_pool():
    pooled_engine().connect().close()
    note("pool")


def train(how="def"):
    """Like scikit-learn, takes a KeyboardInterrupt for the wish to stop early."""
    with contextlib.suppress(KeyboardInterrupt, rowq.Interrupted):
        note("training")
        forever(rowq.current_job().raise_if_stop_requested) if how == "check" else time.sleep(600)
    note("swallowed")
    return "half done"


async def atrain(how="async"):
    with contextlib.suppress(asyncio.CancelledError):
        note("training")
        await asyncio.sleep(600)
    note("swallowed")
    return "half done"


app.task(train, kind="swallow", max_attempts=1)
app.task(atrain, kind="swallow_async", max_attempts=1)


@app.task(kind="swallow_in_step")
def swallow_in_step():
    job = rowq.current_job()
    return job.step("train", train if job.attempt == 1 else lambda: "done")


@app.task(kind="swallow_in_async_step")
async def swallow_in_async_step():
    job = rowq.current_job()
    return await job.astep("train", atrain if job.attempt == 1 else lambda: "done")


@app.task(kind="charge_in_parallel")
def charge_in_parallel():
    def charge():
        # A step that has read `stop_requested` would give up.
        while not rowq.current_job()._job.interruption:
            time.sleep(0.01)
        note("charged")

    rowq.current_job().parallel("charge", {"a": charge, "b": charge})
