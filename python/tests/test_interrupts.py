"""A `def` that has to stop gets an exception: once, in its own code, and also while it waits."""

import asyncio
import contextlib
import logging
import os
import queue
import random
import signal
import socket
import sqlite3
import subprocess
import sys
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

    @app.task(timeout=0.5, max_attempts=1, on_failure=deaths.append)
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

        @app.task(timeout=0.5, max_attempts=1)
        def task():
            connection.execute("SELECT pg_sleep(600)")

        task.push()
        drain(app)
        assert connection.execute("SELECT 7 FROM pg_sleep(0.3)").fetchone()[0] == 7


def train():
    """Like scikit-learn, takes a KeyboardInterrupt for the wish to stop early."""
    with contextlib.suppress(KeyboardInterrupt):
        sleep(600)
    return "half done"


async def atrain():
    with contextlib.suppress(asyncio.CancelledError):
        await asyncio.sleep(600)
    return "half done"


def train_and_check():
    with contextlib.suppress(rowq.Interrupted):
        forever(rowq.current_job().raise_if_stop_requested)
    return "half done"


@pytest.mark.parametrize("cause", ["timeout", "cancel", "shutdown"])
@pytest.mark.parametrize("how", ["def", "async", "check", "middleware"])
def test_a_task_that_swallows_its_interruption_does_not_succeed(app, how, cause):
    started, seen = threading.Event(), []

    @app.run_middleware
    @contextlib.contextmanager
    def middleware(job):
        started.set()
        try:
            yield
        except rowq.Interrupted:
            seen.append("interrupted")
            if how != "middleware":
                raise

    function = {"def": train, "async": atrain, "check": train_and_check}.get(how)
    timeout = {"timeout": 0.2} if cause == "timeout" else {}
    job = app.task(function or (lambda: sleep(600)), max_attempts=1, **timeout).push()
    with rowq.Worker(app, rowq.WorkerOptions(grace=0)):
        assert started.wait(SOON)
        if cause == "cancel":
            job.cancel()
        if cause != "shutdown":
            eventually(job.runs)
    outcome = {"timeout": "dead", "cancel": "cancelled", "shutdown": "interrupted"}[cause]
    assert {run.outcome for run in eventually(job.runs)} == {outcome}
    assert seen == ["interrupted"]
    if cause == "shutdown":
        assert (job.show().state, job.show().attempt) == ("due", 1)


def test_a_coroutine_that_swallows_the_loss_of_its_claim_does_not_succeed(app, url):
    started, seen = threading.Event(), []

    @app.run_middleware
    @contextlib.contextmanager
    def middleware(job):
        started.set()
        try:
            yield
        finally:
            seen.append(type(sys.exception()))

    app.task(atrain).push()
    with rowq.Worker(app, rowq.WorkerOptions(lease=1)):
        assert started.wait(SOON)
        with (
            contextlib.closing(sqlite3.connect(url.partition(":")[2], timeout=SOON)) as other,
            other,
        ):
            other.execute("DELETE FROM rowq_jobs")
        assert eventually(lambda: seen) == [rowq.Interrupted]


@pytest.mark.parametrize("function", [train, atrain, train_and_check])
def test_a_step_that_swallows_its_interruption_stores_no_value(app, function):
    def plain():
        job = rowq.current_job()
        return job.step("train", function if job.attempt == 1 else lambda: "done")

    async def coroutine():
        job = rowq.current_job()
        return await job.astep("train", function if job.attempt == 1 else lambda: "done")

    task = coroutine if function is atrain else plain
    job = app.task(task, timeout=2, backoff=(0, 0), keep_result=True).push()
    drain(app)
    assert job.result(0) == "done"


def test_a_step_on_another_thread_keeps_its_value_when_the_task_is_interrupted(app):
    def charge():
        charged.append("card")
        eventually(interrupted.is_set)

    @app.task(timeout=2, backoff=(0, 0), keep_result=True)
    def delegates():
        job = rowq.current_job()
        step = pool.submit(job.step, "charge", charge)
        try:
            sleep(600 if job.attempt == 1 else 0)
        finally:
            interrupted.set()
        step.result()

    charged, interrupted = [], threading.Event()
    delegates.push()
    with ThreadPoolExecutor() as pool:
        drain(app)
    assert charged == ["card"]


def test_a_task_that_only_asks_whether_to_stop_may_still_succeed(app):
    started = threading.Event()

    @app.task(keep_result=True)
    def task():
        started.set()
        eventually(lambda: rowq.current_job().stop_requested)
        return "enough"

    job = task.push()
    with rowq.Worker(app):
        assert started.wait(SOON)
    assert job.result(SOON) == "enough"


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
