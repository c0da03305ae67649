"""How tasks are stopped: by a signal in their own process, by cancellation, or only on request."""

import ast
import asyncio
import contextlib
import sqlite3
import sys
import threading
from pathlib import Path

import pytest

import rowq
from conftest import SOON, drain, eventually, is_gone, on, runs


@pytest.mark.parametrize("how", ["read", "sleep", "backtrack", "program", "step", "log", "loop"])
def test_a_timeout_raises_on_the_main_thread_and_replaces_the_process(work, push, how):
    job, later = push("times_out", how=how), push("note", name="later")
    assert work("--workers", 1, "--drain", "--kill-after", "1h").wait(SOON) == 0
    assert "timed out" in job.status().error and later.status().state == "done"
    [(_, interrupted, _)], [(_, successor, _)] = runs("cleaned"), runs("later")
    assert interrupted != successor
    assert [name for name, *_ in runs("failed")] == ["failed:TimeoutError"]
    assert all(is_gone(name.removeprefix("child:")) for name, *_ in runs("child:"))


@pytest.mark.parametrize("count", [10, pytest.param(500, marks=pytest.mark.slow)])
def test_timeouts_inside_a_connection_pool_block_no_other_task(app, work, count):
    pair = [app.external(kind).prepare() for kind in ("exhaust_pool", "use_pool")]
    app.push_many(pair * count)
    assert work("--workers", 2, "--drain").wait(10 * SOON) == 0
    assert [attempt for *_, attempt in runs("pool")] == [1] * count


@on("postgres")
def test_a_timeout_cancels_a_query(work, push):
    job = push("times_out", how="query")
    assert work("--workers", 1, "--drain", "--kill-after", "1h").wait(SOON) == 0
    assert runs("cleaned") and job.status().state == "dead"


@pytest.mark.parametrize("cause", ["timeout", "cancel", "shutdown"])
@pytest.mark.parametrize("how", ["def", "async", "check"])
def test_a_task_that_swallows_its_interruption_does_not_succeed(work, push, how, cause):
    job = push("swallow_async" if how == "async" else "swallow", how=how)
    timeout = ["--timeout", 1] * (cause == "timeout")
    worker = work("--workers", 1, "--grace", 0, "--kill-after", "1h", *timeout)
    eventually(runs)
    if cause == "cancel":
        job.cancel()
    if cause == "shutdown":
        worker.terminate()
    outcome = {"timeout": "dead", "cancel": "cancelled", "shutdown": "interrupted"}[cause]
    assert [run.outcome for run in eventually(job.runs)] == [outcome]
    assert runs("swallowed")


@pytest.mark.parametrize("kind", ["swallow_in_step", "swallow_in_async_step"])
def test_a_step_that_swallows_its_interruption_stores_no_value(work, push, kind):
    work("--workers", 1, "--timeout", 2, "--backoff", "0..0")
    assert push(kind).result(SOON) == "done"


def test_parallel_steps_are_only_asked_to_stop_and_keep_their_values(work, push):
    work("--workers", 1, "--timeout", 1, "--backoff", "0..0", "--kill-after", "1h")
    push("charge_in_parallel").result(SOON)
    assert len(runs("charged")) == 2


def test_a_task_that_ignores_its_interruption_is_killed(work, push):
    job = push("hang")
    work("--workers", 1, "--kill-after", 0.2)
    eventually(lambda: runs("died:hang"))
    assert "timed out" in job.status().error
    assert all(is_gone(name.removeprefix("child:")) for name, *_ in runs("child:"))


def test_a_thread_that_does_not_stop_costs_its_neighbours_no_attempt(work, push):
    neighbour = push("wait_once")
    work("--workers", 2, "--threads", 2, "--kill-after", 0.2)
    eventually(runs)
    push("hang")
    eventually(lambda: len(runs("once")) == 2)
    Path("go").touch()
    neighbour.result(SOON)


def test_a_cancelled_coroutine_keeps_its_process(work, push):
    jobs = push("wait_async", name="a"), push("wait_async", name="b")
    work("--workers", 2)
    eventually(lambda: len(runs()) == 2)
    jobs[0].cancel()
    eventually(jobs[0].runs)
    push("wait_async", name="c")
    eventually(lambda: runs("c")[1:])  # after "cleanup"
    assert len({process for _, process, _ in runs()}) == 1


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

    @app.task
    async def train():
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(600)

    train.push()
    with rowq.Worker(app, rowq.WorkerOptions(lease=1)):
        assert started.wait(SOON)
        with (
            contextlib.closing(sqlite3.connect(url.partition(":")[2], timeout=SOON)) as other,
            other,
        ):
            other.execute("DELETE FROM rowq_jobs")
        assert eventually(lambda: seen) == [rowq.Interrupted]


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


@pytest.mark.parametrize("cause", ["timeout", "cancel", "shutdown"])
def test_a_task_on_a_thread_that_asks_and_returns_after_an_abort_has_given_up(app, cause):
    started = threading.Event()

    @app.task(max_attempts=1, timeout=0.1 if cause == "timeout" else SOON)
    def task():
        started.set()
        eventually(lambda: rowq.current_job().stop_requested)
        eventually(lambda: rowq.current_job()._job.must_stop)  # outlasts the grace period

    job = task.push()
    with rowq.Worker(app, rowq.WorkerOptions(grace=0)):
        assert started.wait(SOON)
        if cause == "cancel":
            job.cancel()
        if cause != "shutdown":
            eventually(job.runs)
    outcome = {"timeout": "dead", "cancel": "cancelled", "shutdown": "interrupted"}[cause]
    assert [run.outcome for run in eventually(job.runs)] == [outcome]


def test_a_step_that_asks_and_returns_after_a_timeout_runs_again(app):
    @app.task(timeout=0.3, backoff=(0, 0), keep_result=True)
    def task():
        job = rowq.current_job()
        first = job.attempt == 1
        return job.step("export", lambda: not first or not eventually(lambda: job.stop_requested))

    job = task.push()
    with rowq.Worker(app):
        assert job.result(SOON) is True


def test_an_embedded_thread_keeps_its_job_beyond_its_timeout(app, caplog):
    @app.task(timeout=0.01, keep_result=True)
    def task():
        eventually(lambda: "keeps its worker" in caplog.text)
        return rowq.current_job().attempt

    job = task.push()
    drain(app)
    assert job.result(0) == 1


def test_the_package_leaves_the_interpreter_alone():
    """It may neither assign to nor read a private name of a standard module, nor use these."""
    forbidden = {"ctypes", "f_back", "f_locals", "settrace", "setprofile", "walk_stack"}
    root = Path(__file__).parents[1]
    for file in (root / "rowq").rglob("*.py"):
        nodes = [*ast.walk(ast.parse(file.read_text()))]
        imported = [
            (one.name, one.asname)
            for node in nodes
            if isinstance(node, ast.Import)
            for one in node.names
        ]
        standard = {
            alias or name.partition(".")[0]
            for name, alias in imported
            if name.partition(".")[0] in sys.stdlib_module_names
        }
        assert not standard & forbidden, file
        for node in nodes:
            if isinstance(node, ast.ImportFrom) and node.module in sys.stdlib_module_names:
                assert node.level or not any(one.name[0] == "_" for one in node.names), file
            if not isinstance(node, ast.Attribute):
                continue
            place = f"{file}:{node.lineno}"
            assert node.attr not in forbidden, place
            if ast.unparse(node).partition(".")[0] in standard:
                is_private = node.attr.startswith("_") and not node.attr.endswith("__")
                assert not is_private or ast.unparse(node) == "os._exit", place  # it is documented
                assert isinstance(node.ctx, ast.Load), place
    for file in (root / "native").iterdir():
        for name in ("SetAsyncExc", "_current_frames", "ml_meth", "_Py"):
            assert name not in file.read_text(), file


@pytest.mark.parametrize("attempts", [float("inf"), -1, 1.5, 2**70, "3", object()])
def test_an_invalid_option_of_a_step_does_not_cost_the_worker_its_connection(app, attempts):
    @app.task(keep_result=True, max_attempts=1)
    def careless():
        with pytest.raises(rowq.ConfigError):
            rowq.current_job().using(max_attempts=attempts).step("a", int)
        return rowq.current_job().step("b", int)

    job = careless.push()
    drain(app, workers=1)
    assert job.result(0) == 0


def test_a_stop_during_the_start_is_not_lost(app):
    app.task(lambda: None, kind="nothing")
    worker = rowq.Worker(app)
    app.on_worker_start(worker.stop)
    worker.start()
    assert worker.wait(SOON)
