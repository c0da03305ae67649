"""Tasks, their options and outcomes, workflows and the testing kit."""

import asyncio
import contextlib
import contextvars
import functools
import json
import os
import sqlite3
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import datetime, timedelta

import pytest

import rowq
from conftest import SOON, command, drain, eventually, on


@on()
def test_functions_and_coroutines_get_their_arguments_and_return_results(app):
    @app.task(keep_result=True)
    def spread(a, /, b=2, *rest, c=3, **more):
        return [a, b, rest, c, more]

    @app.task(keep_result=True, queue="other")
    async def describe(self):
        job = rowq.current_job()
        return [self, job.attempt, job.queue, job.partition_key, job.headers]

    jobs = app.push_many([spread.prepare(1), spread.prepare(None, 2**70, 5, d="\0\N{ROCKET}")])
    jobs.append(asyncio.run(describe.using(partition_key=7, headers={"h": [1]}).apush(self=1.5)))
    drain(app)
    assert [job.result(0) for job in jobs] == [
        [1, 2, [], 3, {}],
        [None, 2**70, [5], 3, {"d": "\0\N{ROCKET}"}],
        [1.5, 1, "other", "7", {"h": [1]}],
    ]


@on()
@pytest.mark.parametrize("claim", ["lease", "row-lock", "advisory"])
def test_workers_bounds_the_tasks_of_all_queues_and_is_reached(app, claim):
    command("rowq", "init", "--claim", claim)
    together, slots = threading.Barrier(4), threading.Semaphore(4)

    @app.task(max_attempts=1)
    def meet():
        assert slots.acquire(blocking=False)
        together.wait(SOON)
        slots.release()

    app.push_many(meet.using(queue="ab"[i < 3]).prepare() for i in range(20))
    drain(app, workers=4, queues=["a", "b"])
    assert command("rowq", "--json", "ls") == ""


def test_a_backlog_does_not_starve_another_queue(app):
    done = []

    @app.task(keep_result=True)
    def count():
        return len(done)

    @app.task(queue="bulk")
    def bulk():
        time.sleep(0.05)
        done.append(True)

    app.push_many([bulk.prepare()] * 1000)
    with rowq.Worker(app, rowq.WorkerOptions(workers=4)):
        eventually(lambda: len(done) > 50)
        assert max(count.push().result(SOON) for _ in range(4)) < 900


def test_coroutines_share_the_applications_loop(app):
    async def main():
        together = asyncio.Barrier(201)

        @app.task
        async def meet():
            await together.wait()

        await app.apush_many([meet.prepare()] * 200)
        threads = threading.active_count()
        async with rowq.Worker(app, rowq.WorkerOptions(workers=200)):
            await asyncio.wait_for(together.wait(), SOON)
            assert threading.active_count() < threads + 10

    asyncio.run(main())


def test_the_cli_and_python_run_each_others_jobs(app):
    app.task(lambda a, b: a + b, kind="add", aliases=["sum"])
    ours = app.external("shout").using(keep_result=True).push(text="hi")
    theirs = command("rowq", "push", "--kind", "sum", "--result", '{"a": 1, "b": 2}').strip()
    drain(app)
    command("rowq", "work", "--drain", "--exec", "tr a-z A-Z")
    assert ours.result(0) == {"TEXT": "HI"}
    assert command("rowq", "result", theirs).strip() == "3"


@on()
def test_a_failure_is_recorded_with_its_traceback_and_logged(app, caplog):
    @app.task(max_attempts=2, backoff=(0, 0), keep_result=True)
    def charge(card):
        raise KeyError(f"no card {card}")

    jobs = [charge.push(card) for card in (1, 22)]
    drain(app)
    with pytest.raises(rowq.JobFailedError, match=r"(?s)is dead.*in charge.*KeyError: 'no card 1'"):
        jobs[0].result(0)
    assert len(jobs[0].show().errors) == 2
    [group] = map(json.loads, command("rowq", "--json", "errors").splitlines())
    assert group["summary"].startswith("KeyError")
    # asyncio may log here too, when it collects the tasks of an earlier test.
    records = [record for record in caplog.records if record.name.startswith("rowq")]
    assert sum(bool(record.exc_info) for record in records) == 4
    assert {"opened", "failed"} & {record.rowq["event"] for record in records}


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(
    ("error", "state", "attempt"),
    [
        (OSError("\udc80\0"), "retrying", 2),
        (ValueError(), "dead", 1),
        (rowq.DatabaseError(), "retrying", 2),
        (SystemExit(), "dead", 1),
        (KeyboardInterrupt(), "dead", 1),
        (asyncio.CancelledError(), "dead", 1),
        (rowq.DeadLetter(), "dead", 1),
        (rowq.RetryAfter(60), "retrying", 2),
        (rowq.Snooze(60), "scheduled", 1),
        (ExceptionGroup("", [rowq.Snooze(60)]), "scheduled", 1),
        (rowq.Snooze("soon"), "dead", 1),
    ],
    ids=ascii,
)
def test_the_exception_chooses_the_outcome(app, rowq_queue, is_async, error, state, attempt):
    def fail():
        raise error

    async def fail_async():
        fail()

    queue = rowq_queue(app)
    job = app.task(fail_async if is_async else fail, retry_on=OSError, backoff=(60, 60)).push()
    queue.run(skip_delays=False, raise_errors=False)
    assert (job.show().state, job.show().attempt) == (state, attempt)


def test_jobs_that_cannot_run_are_kept_and_explained(app):
    app.task(lambda a: {a}, kind="known", backoff=(60, 60), retry_on=())
    unknown, misfit = app.external("unknown").push(), app.external("known").push(b=1)
    unstorable = app.external("known").using(keep_result=True).push(a=1)
    garbled = [
        app.job(command("rowq", "push", "--kind", "known", text).strip())
        for text in ("{", "7", "[" * 99_999)
    ]
    with rowq.Worker(app):
        eventually(lambda: all(job.show().errors for job in (misfit, unstorable, *garbled)))
        eventually(lambda: "kind" in command("rowq", "explain", unknown.id))
    assert (unknown.show().state, unknown.show().attempt) == ("due", 1)
    assert misfit.show().state == "retrying"
    assert "do not fit known(a)" in command("rowq", "explain", misfit.id)
    assert {job.show().state for job in (unstorable, *garbled)} == {"dead"}


def test_bad_input_raises_a_documented_error_and_stores_nothing(app):
    task = app.task(lambda a=0: None, kind="task")
    cycle = []
    cycle.append(cycle)
    for value in (object(), b"x", {1: 2}, {"at": [datetime.now()]}, float("nan"), cycle, "\udc80"):
        with pytest.raises(rowq.EncodeError):
            task.push(value)
    with pytest.raises(rowq.ArgumentError):
        task.push(1, 2)
    for name in [*rowq.PushOptions.__annotations__, "countdown"]:
        for value in (object(), float("inf"), [[]], "\udc80"):
            with pytest.raises(rowq.Error):
                task.using(**{name: value}).push()
    for call in (
        lambda: task.using(due_at=datetime.now()),
        lambda: task.using(priority=2**70).push(),
        lambda: app.push_many([task]),
        lambda: app.push_many([task.using(unique_key="k").prepare(), task.prepare()]),
        lambda: app.schedule("s", task.prepare(), cron="61 * * * *"),
        lambda: app.task(print, kind="task"),
        lambda: app.task(retries=3),
        lambda: app.task(lambda: None, kind="task"),
        lambda: app.send_event(1),
        rowq.current_job,
    ):
        with pytest.raises(rowq.ConfigError):
            call()
    assert command("rowq", "--json", "ls") == ""


@pytest.mark.parametrize("is_async", [False, True])
def test_timeouts_and_cancellations_interrupt_a_task(app, is_async):
    def spin():
        rowq.current_job().set_progress(0.5, "half")
        while True:
            with contextlib.suppress(Exception):
                rowq.current_job().raise_if_stop_requested()
            time.sleep(0.01)

    async def wait():
        rowq.current_job().set_progress(0.5, "half")
        await asyncio.Event().wait()

    limited = app.task(wait if is_async else spin, kind="a", timeout=0.05, max_attempts=1).push()
    endless = app.task(wait if is_async else spin, kind="b").push()
    with rowq.Worker(app):
        eventually(lambda: endless.show().progress == (0.5, "half"))
        assert endless.cancel()
        eventually(lambda: (limited.show().state, endless.show().state) == ("dead", "cancelled"))
    assert "timed out" in limited.show().errors[0][0]


def test_a_retry_waits_for_the_threads_of_a_cancelled_coroutine(app):
    seen = []

    def work():
        seen.append("start")
        time.sleep(0.5)
        seen.append("end")

    @app.task(timeout=0.01, max_attempts=2, backoff=(0, 0))
    async def task():
        await asyncio.to_thread(work)

    task.push()
    drain(app)
    assert seen == ["start", "end"] * 2


def test_a_decorator_may_add_arguments_and_hide_a_coroutine(app):
    async def query(database, text):
        return [database, text, rowq.current_job().attempt]

    wrapped = functools.wraps(query)(lambda *args: query("db", *args))
    job = app.task(wrapped, keep_result=True).push("x")
    drain(app)
    assert job.result(0) == ["db", "x", 1]


def yields():
    yield


async def yields_async():
    yield


async def forgets_to_await():
    return asyncio.sleep(0)


async def forgets_to_gather():
    return [asyncio.sleep(0) for _ in range(3)]


async def forgets_to_await_its_tasks():
    return {asyncio.create_task(asyncio.sleep(SOON))}


async def forgets_to_await_the_gathering():
    return asyncio.gather(asyncio.sleep(SOON))


def hides_a_failure():
    with ThreadPoolExecutor() as pool:
        return [pool.submit(int, "x")]


UNRUN = [
    lambda: yields(),
    lambda: yields_async(),
    lambda: forgets_to_await(),
    lambda: contextlib.contextmanager(yields)(),
    lambda: map(print, "x"),
    forgets_to_await,
    forgets_to_gather,
    forgets_to_await_its_tasks,
    forgets_to_await_the_gathering,
    hides_a_failure,
    lambda: {"mail": yields()},
    lambda: (1, Future()),
]


def test_a_task_may_return_work_that_it_has_awaited(app):
    @app.task
    async def gathers():
        work = [asyncio.sleep(0), asyncio.create_task(asyncio.sleep(0))]
        await asyncio.gather(*work)
        return work

    job = gathers.push()
    drain(app)
    assert [run.outcome for run in job.runs()] == ["succeeded"]


def test_a_task_that_returns_work_which_has_not_run_is_dead(app):
    jobs = [app.task(one, kind=f"unrun{i}").push() for i, one in enumerate(UNRUN)]
    drain(app)
    dead = app.jobs.list(state="dead", search="which has not run")
    assert [one.id for one in dead] == [job.id for job in jobs]


@pytest.mark.parametrize("function", UNRUN)
def test_the_test_queue_also_refuses_work_that_has_not_run(app, rowq_queue, function):
    queue = rowq_queue(app)
    app.task(function, kind="unrun").push()
    with pytest.raises(rowq.DeadLetter, match="which has not run"):
        queue.run()


async def forgets_to_raise():
    return rowq.DeadLetter("bad")


def test_a_task_that_returns_an_exception_is_dead(app):
    @app.task
    def in_a_step():
        rowq.current_job().step("charge", lambda: rowq.StepFailed("declined"))

    tasks = [lambda: rowq.RetryAfter(60), lambda: rowq.Snooze, lambda: OSError(), forgets_to_raise]
    jobs = [app.task(one, kind=f"unraised{i}").push() for i, one in enumerate(tasks)]
    with_step = in_a_step.push()
    drain(app)
    dead = app.jobs.list(state="dead", search="raise it instead")
    assert [one.id for one in dead] == [job.id for job in jobs]
    assert with_step.show().state == "dead"


def test_a_start_hook_that_yields_is_refused(app):
    app.task(print)
    app.on_worker_start(yields)
    with pytest.raises(rowq.ConfigError, match="which has not run"):
        drain(app)


def test_a_schedule_runs_within_the_middleware(app):
    seen = []

    @app.run_middleware
    @contextlib.contextmanager
    def trace(job):
        seen.append(job)
        yield
        seen.append(job.headers["rowq_schedule"])

    app.schedule("tick", app.task(lambda n: seen.append(n)).prepare(5), every=1)
    with rowq.Worker(app, rowq.WorkerOptions(workers=1)):
        eventually(lambda: seen[1:3] == [5, "tick"])
    with pytest.raises(rowq.ConfigError, match="has ended"):
        seen[0].step("late", print)


@on()
def test_groups_and_dependencies(app):
    square = app.task(lambda n: n * n, kind="square")
    total = app.task(
        lambda: sum(one.get() for one in rowq.current_job().parents()), keep_result=True
    )
    with app.job_group("squares") as group:
        app.push_many(
            square.using(job_group=group, unique_key=str(n)).prepare(n) for n in (1, 2, 2, 3)
        )
    last = total.using(after=[total.using(after_job_group=group).push()]).push()
    with pytest.raises(rowq.WaitTimeoutError):
        last.result(0.01)
    with rowq.Worker(app):
        assert asyncio.run(last.aresult(SOON)) == 14
    assert [one.value for one in group.results()] == [1, 4, 9]


def test_a_member_survives_a_result_that_nobody_asked_for(app):
    task = app.task(lambda: {1, 2}, kind="returns a set")
    member, asked = (task.using(job_group="g", keep_result=keep).push() for keep in (False, True))
    with rowq.Worker(app):
        for job, words in ((member, "is done: its result was not kept"), (asked, "is dead")):
            with pytest.raises(rowq.JobFailedError, match=words):
                job.result(SOON)


def test_a_task_expires(app):
    task = app.task(lambda: "ran", kind="code", keep_result=True, expires=0.01)
    late, in_time = task.using(queue="unserved").push(), task.using(expires=3600).push()
    with rowq.Worker(app):
        assert in_time.result(SOON) == "ran"
        with pytest.raises(rowq.JobFailedError, match="is expired"):
            late.result(SOON)


@on()
def test_steps_run_once_across_waits_and_failures(app, url, rowq_queue):
    calls = []

    @app.task
    async def child(n):
        await rowq.current_job().asleep("nap", 60)
        return await rowq.current_job().astep("double", asyncio.sleep, 0, 2 * n)

    @app.task(keep_result=True)
    def parent():
        job = rowq.current_job()
        job.step("first", calls.append, "once")
        children = job.push_children("children", [child.prepare(n) for n in (1, 2)])
        with contextlib.suppress(BaseException):
            job.sleep("a month", timedelta(days=30))
        doubled = [one.get() for one in job.wait_for_jobs(children)]
        if job.attempt == 1:
            raise rowq.RetryAfter(5)
        with pytest.raises(rowq.WaitTimeoutError):
            job.wait_for_event("never", 0)
        return [*doubled, job.wait_for_event("approved", 60), job.attempt]

    queue = rowq_queue(app, url)
    job = parent.push()
    queue.run(timeout=SOON)
    assert job.show().state == "waiting"
    assert app.send_event("approved", {"by": "ada"})
    queue.run(timeout=SOON)
    assert job.result(0) == [2, 4, {"by": "ada"}, 2]
    assert calls == ["once"] and len(queue.pushed(child)) == 2


def test_the_fixture_asserts_on_pushes_and_skips_delays(app, rowq_queue, tmp_path):
    order = []
    invert = app.task(lambda n: order.append(1 / n))
    queue = rowq_queue(app)
    for n, days in ((1, 9), (2, 3), (4, 0)):
        invert.using(delay=timedelta(days=days)).push(n)
    queue.assert_pushed(invert, n=2)
    with pytest.raises(AssertionError):
        queue.assert_pushed(invert, 3)
    queue.run(skip_delays=False)
    assert order == [0.25]
    queue.run()
    assert order == [0.25, 0.5, 1]
    job = invert.push(0)
    with pytest.raises(ZeroDivisionError):
        queue.run()
    queue.run(raise_errors=False)
    assert (job.show().state, job.show().attempt) == ("dead", 25)
    assert not list(tmp_path.iterdir())


def test_only_a_worker_creates_the_default_file(url, monkeypatch):
    monkeypatch.delenv("ROWQ_DB")
    with contextlib.closing(rowq.App()) as app:
        task = app.task(lambda: 7, kind="k", keep_result=True)
        for use in task.push, lambda: asyncio.run(task.apush()), app.job(1).show:
            with pytest.raises(rowq.ConfigError, match="rowq init"):
                use()
        assert not os.listdir()
        with rowq.Worker(app):
            assert task.push().result(SOON) == 7


def test_an_empty_variable_does_not_select_the_default_file(url, monkeypatch):
    monkeypatch.setenv("ROWQ_DB", "")
    with pytest.raises(rowq.ConfigError, match="ROWQ_DB is empty"):
        rowq.App()
    for name in "init", "ls":
        assert "ROWQ_DB is empty" in command("rowq", name, status=1)
    assert not os.listdir()
    with contextlib.closing(rowq.App(url)) as app:
        assert app.task(print).push().show()


def test_a_configuration_file_gives_the_database_and_its_connection_setup(tmp_path, monkeypatch):
    monkeypatch.delenv("ROWQ_DB", raising=False)
    config = tmp_path / "rowq.toml"
    config.write_text(f"""
        db = "sqlite:{tmp_path}/own.db"
        on_connect = ["PRAGMA cache_size = 1234"]
        [[table]]
        name = "mail"
        id = "id"
        queue = "queue"
        kind = "kind"
        payload = "payload"
    """)
    with contextlib.closing(sqlite3.connect(tmp_path / "own.db")) as connection:
        connection.execute(
            "CREATE TABLE mail (id INTEGER PRIMARY KEY, queue TEXT, kind TEXT, payload TEXT)"
        )

        def push():
            rowq.App(table="mail", config=config).task(lambda: None, kind="send").push()

        push()
        assert connection.execute("SELECT kind FROM mail").fetchall() == [("send",)]
        config.write_text(config.read_text().replace("PRAGMA", "NONSENSE"))
        with pytest.raises(rowq.Error, match="NONSENSE"):
            push()


def test_coroutines_in_a_backlog_share_no_context_and_let_functions_run(app):
    tenant, seen = contextvars.ContextVar("tenant", default=None), []

    @app.task
    def function():
        seen.append(tenant.get())
        tenant.set("acme")

    @app.task
    async def coroutine():
        function()

    app.push_many(task.prepare() for task in [coroutine, coroutine, coroutine, function] * 100)
    drain(app, workers=2)
    assert seen == [None] * 400


@pytest.mark.parametrize("key", ["7", "é" * 127], ids=["short", "long"])
def test_a_unique_key_belongs_to_its_task(app, key):
    mail, bill = (app.task(lambda: None, kind=kind) for kind in ("mail", "bill"))
    tasks = mail, bill, app.external("ship"), mail, app.external("bill")
    jobs = [task.using(unique_key=key).push() for task in tasks]
    jobs += app.push_many([mail.prepare().using(unique_key=key)])
    assert [job.id for job in jobs] == [jobs[n].id for n in (0, 1, 2, 0, 1, 0)]
    assert [job.outcome for job in jobs] == ["inserted"] * 3 + ["duplicate"] * 3


def test_children_and_other_programs_meet_the_key_with_its_prefix(app, rowq_queue):
    mail = app.external("mail").using(unique_key="7")
    job = mail.push()
    assert command("rowq", "push", "{}", "--unique-key", "mail:7") == f"{job.id} duplicate\n"
    for invalid in ("", 7):
        with pytest.raises(rowq.ConfigError):
            mail.using(unique_key=invalid).push()

    @app.task
    def parent():
        rowq.current_job().push_children("mail", [mail.prepare()])

    queue = rowq_queue(app)
    parent.push()
    queue.run()
    assert mail.push().outcome == "duplicate"
