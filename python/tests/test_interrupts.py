"""A `def` that has to stop gets an exception: once, in its own code, and also while it waits."""

import asyncio
import contextlib
import logging
import os
import queue
import random
import signal
import socket
import subprocess
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from time import sleep

import psycopg
import pytest
from asgiref.sync import async_to_sync

import rowq
from conftest import SOON, drain, eventually, is_gone, on


def forever(action):
    while True:
        with contextlib.suppress(Exception):
            action()


def test_a_timeout_ends_what_a_thread_does_and_lets_it_clean_up(app):
    elsewhere, (ours, theirs) = app.external("other", queue="other"), socket.socketpair()
    log = logging.Logger("busy")
    log.addHandler(handler := logging.FileHandler("/dev/null"))
    ways = {
        "compute": lambda: forever(int),
        "sleep": lambda: sleep(600),
        "queue": queue.Queue().get,
        "socket": ours.makefile("rb").readline,
        "program": lambda: subprocess.check_output("sleep 600 & echo $! > pid; wait", shell=True),
        "step": lambda: rowq.current_job().step("s", sleep, 600),
        "result": lambda: elsewhere.using(keep_result=True).push().result(),
        "push": lambda: forever(elsewhere.push),
        "log": lambda: forever(lambda: log.warning("busy")),
    }
    cleaned, deaths = [], []

    @app.task(timeout=0.5, max_attempts=1, on_death=deaths.append)
    def task(way):
        try:
            ways[way]()
        except rowq.TimedOut:
            sleep(0.2)  # long enough for a second exception
            cleaned.append(way)
            raise

    app.push_many(map(task.prepare, ways))
    with ours, theirs, contextlib.closing(handler):
        drain(app, workers=len(ways))
    assert sorted(cleaned) == sorted(ways)
    assert [type(one.exception) for one in deaths] == [TimeoutError] * len(ways)
    assert all(is_gone(one.read_text().strip()) for one in Path().glob("pid"))


@pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning")
def test_a_signal_ends_the_sleep_of_a_tasks_forked_child(app):
    statuses = []

    @app.task(timeout=3 * SOON, max_attempts=1)
    def task():
        if (child := os.fork()) == 0:
            began = time.monotonic()
            signal.signal(signal.SIGALRM, lambda *_: os._exit(time.monotonic() - began >= SOON / 2))
            signal.setitimer(signal.ITIMER_REAL, 0.2)
            sleep(SOON / 2)
            os._exit(2)
        statuses.append(os.waitpid(child, 0)[1])

    task.push()
    drain(app, workers=2)
    assert statuses == [0]


@on("postgres")
def test_a_timeout_cancels_a_query_and_leaves_its_connection_usable(app, url):
    with psycopg.connect(url, autocommit=True) as connection:

        @app.task(timeout=0.5, keep_result=True, max_attempts=1)
        def task():
            with contextlib.suppress(rowq.TimedOut):
                connection.execute("SELECT pg_sleep(600)")
            return connection.execute("SELECT 7 FROM pg_sleep(0.3)").fetchone()[0]

        job = task.push()
        drain(app)
    assert job.result(0) == 7


def test_a_cancellation_and_the_end_of_the_grace_period_interrupt_a_thread(app):
    started = threading.Semaphore(0)

    @app.task(max_attempts=1)
    def task():
        try:
            started.release()
            sleep(600)
        except rowq.Interrupted as error:
            raise RuntimeError("aborted") from error

    cancelled, stopped = task.push(), task.push()
    with rowq.Worker(app, rowq.WorkerOptions(grace=0)) as worker:
        assert started.acquire(timeout=SOON) and started.acquire(timeout=SOON)
        cancelled.cancel()
        eventually(lambda: cancelled.show().state == "cancelled")
    assert worker.wait(SOON)
    assert (stopped.show().state, stopped.show().attempt) == ("due", 1)


@pytest.mark.parametrize("count", [100, pytest.param(3_000, marks=pytest.mark.slow)])
def test_the_exception_reaches_neither_middleware_nor_the_next_job(app, count):
    left, dead, misplaced = [], [], []

    @app.run_middleware
    @contextlib.contextmanager
    def middleware(job):
        try:
            yield
        except rowq.TimedOut:
            if "in _boundary" not in (trace := traceback.format_exc(chain=False)):
                misplaced.append(trace)
        finally:
            sleep(0.02)
            left.append(job.id)

    @app.task(timeout=0.01, max_attempts=1)
    def late():
        silent.settimeout(random.uniform(0.005, 0.1))
        silent.recv(1)  # raises, which leaves rowq's exception pending

    healthy = app.task(lambda: sleep(0.01), max_attempts=1, on_death=dead.append)
    app.push_many([late.prepare(), healthy.prepare()] * count)
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        drain(app, workers=32)
    assert (len(left), dead, misplaced) == (2 * count, [], [])


def test_sleep_is_unchanged_for_a_task_in_time(app):
    @app.task(keep_result=True, max_attempts=1)
    def task():
        for invalid in (-1, "1", float("nan"), 10**400):
            with pytest.raises((ValueError, TypeError, OverflowError)):
                sleep(invalid)
        start = time.monotonic()
        sleep(0.15)
        return time.monotonic() - start

    job = task.push()
    drain(app)
    assert job.result(0) >= 0.15


@pytest.mark.parametrize("how", ["future", "map", "async_to_sync"])
def test_a_retry_does_not_run_beside_the_work_that_its_task_waited_for(app, how):
    events, retried = [], threading.Event()

    def work(job):
        eventually(lambda: job.stop_requested)
        retried.wait(1)  # the time in which a wrong retry would start
        events.append("ended")

    @app.task(timeout=0.1, backoff=(0, 0))
    def delegate():
        if (job := rowq.current_job()).attempt > 1:
            events.append("retried")
            return retried.set()
        if how == "async_to_sync":
            async_to_sync(asyncio.to_thread)(work, job)
        else:
            pool.submit(work, job).result() if how == "future" else list(pool.map(work, [job]))
        raise TimeoutError

    delegate.push()
    with ThreadPoolExecutor() as pool:
        drain(app)
    assert events[:2] == ["ended", "retried"]


def test_a_def_is_interrupted_in_its_own_event_loop(app):
    @app.task(timeout=0.2, max_attempts=1)
    def wait():
        asyncio.run(asyncio.sleep(600))

    job = wait.push()
    drain(app)
    assert job.show().state == "dead"
