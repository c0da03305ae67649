"""rowq.testing. test_examples.py and test_django.py use it with FastAPI and Django."""

import asyncio
import contextlib
import sqlite3
import threading
import time

import pytest
import sqlalchemy
from fastapi import FastAPI
from fastapi.testclient import TestClient

import rowq
import rowq.testing
from conftest import SOON, eventually, on
from test_transactions import DRIVERS, connected, ready, sender


@pytest.fixture
def engine(url):
    made = sqlalchemy.create_engine("sqlite://")
    yield made
    made.dispose()


def recording_task(app):
    ran = []
    return app.task(lambda name: ran.append(name), kind="note", keep_result=True), ran


@pytest.mark.parametrize(
    ("server", "driver"),
    [
        pytest.param(server, name, marks=[pytest.mark.slow] * (server != "sqlite" and "+" in name))
        for server in ("sqlite", "postgres", "mysql")
        for name in DRIVERS[server]
    ],
)
def test_a_push_that_was_rolled_back_does_not_count(app, url, driver, rowq_queue):
    (note, ran), queue = recording_task(app), rowq_queue(app)

    async def push(connection, name):
        job = note.using(unique_key=name[:4]).prepare(name)
        await ready(sender(app, driver)([job], connection=connection))

    async def begin(connection):
        if driver != "asyncpg":
            return connection
        await (transaction := connection.transaction()).start()
        return transaction

    async def savepoint(connection):
        if "+" in driver:
            return (await ready(connection.begin_nested())).rollback
        cursor = connection if driver == "asyncpg" else connection.cursor()
        await ready(cursor.execute("SAVEPOINT mine"))
        return lambda: cursor.execute("ROLLBACK TO SAVEPOINT mine")

    async def main():
        async with connected(url, driver) as connection:
            transaction = await begin(connection)
            await push(connection, "same key, rolled back")
            await ready(transaction.rollback())
            transaction = await begin(connection)
            await push(connection, "same key")
            roll_back = await savepoint(connection)
            await push(connection, "in a savepoint")
            await ready(roll_back())
            await push(connection, "later")
            await ready(transaction.commit())
            await begin(connection)
            await push(connection, "closed without a commit")

    asyncio.run(main())
    queue.run(timeout=SOON)
    assert ran == [job.arguments["name"] for job in queue.pushed()] == ["same key", "later"]


def test_a_rollback_takes_back_all_effects(app, engine, rowq_queue):
    (note, ran), queue = recording_task(app), rowq_queue(app)
    replacing = note.using(unique_key="r", on_conflict="replace")
    daily = note.using(unique_key="d", unique_window=86_400)
    replacing.push("old")
    with engine.connect() as connection:
        replacing.using(connection=connection).push("new")
        job = daily.using(connection=connection, job_group="g").push("first")
        app.send_event("e", connection=connection)
        queue.assert_pushed(note, "new")
    for read in (job.status, app.job_group("g").status):
        with pytest.raises(rowq.NotFoundError):
            read()
    assert app.send_event("e")
    daily.push("second")
    queue.run(timeout=SOON)
    assert ran == [job.arguments["name"] for job in queue.pushed()] == ["old", "second"]


@on("sqlite", "postgres")
def test_a_commit_that_fails_is_a_rollback(app, url, engine, rowq_queue):
    (note, _), queue = recording_task(app), rowq_queue(app, url)
    with pytest.raises(sqlalchemy.exc.IntegrityError), engine.begin() as connection:
        run = connection.exec_driver_sql
        run("PRAGMA foreign_keys = ON")
        run("CREATE TABLE t (id PRIMARY KEY, up REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
        run("INSERT INTO t VALUES (1, 2)")
        note.using(connection=connection).push("lost")
    assert queue.pushed() == app.jobs.list() == []


def test_tasks_and_hooks_share_the_open_transaction_of_the_test(app, rowq_queue):
    (note, ran), queue = recording_task(app), rowq_queue(app)
    with contextlib.closing(sqlite3.connect("rowq.db")) as db:

        def count():
            return db.execute("SELECT count(*) FROM users").fetchone()[0]

        task = app.task(count, on_success=lambda event: note.push([event.value, count()]))
        db.executescript("BEGIN; CREATE TABLE users AS SELECT 'ada'")
        task.using(connection=db).push()
        db.execute("SAVEPOINT mine")
        task.using(connection=db).push()
        db.execute("ROLLBACK TO mine")
        queue.run(timeout=SOON)
    assert ran == [[1, 1]]


def test_a_prefetched_job_does_not_run_after_its_rollback(app, engine, rowq_queue):
    (note, ran), queue = recording_task(app), rowq_queue(app)
    app.queue("other", workers=1)

    @app.task
    def regret():
        with engine.connect() as connection:
            job = note.using(connection=connection, queue="other").push("lost")
            eventually(lambda: job.show().state == "running")

    regret.push()
    queue.run(timeout=SOON)
    assert ran == queue.pushed(note) == []


def test_coroutines_run_on_the_loop_of_the_application(app, rowq_queue):
    threads, queue = [], rowq_queue(app)

    @app.task
    async def where():
        threads.append(threading.current_thread())

    async def main():
        await where.apush()
        await queue.arun(timeout=SOON)
        async with rowq.Worker(app):
            await where.apush()
            await asyncio.to_thread(queue.run, timeout=SOON)
            await where.apush()
            queue.run(timeout=SOON)  # blocks that loop, so it needs another

    asyncio.run(main())
    assert [one is threading.current_thread() for one in threads] == [True, True, False]


@on("postgres")
def test_a_task_uses_the_asynchronous_connection_of_a_fastapi_app(app, url, rowq_queue):
    pytest.importorskip("asyncpg")
    queue = rowq_queue(app)

    @contextlib.asynccontextmanager
    async def lifespan(api):
        async with connected(url, "asyncpg") as api.state.db, rowq.Worker(app):
            yield

    @app.task(keep_result=True)
    async def select():
        return await api.state.db.fetchval("SELECT 1")

    with TestClient(api := FastAPI(lifespan=lifespan)):
        job = select.push()
        queue.run(timeout=SOON)
    assert job.result(0) == 1


def test_run_gives_up_on_jobs_that_never_end(app, rowq_queue):
    queue = rowq_queue(app)
    again = app.task(lambda: again.push())
    again.push()
    with pytest.raises(rowq.WaitTimeoutError):
        queue.run(timeout=0.1)


def test_run_raises_the_exception_of_a_hook(app, rowq_queue):
    queue = rowq_queue(app)
    app.task(lambda: None, on_success=lambda event: 1 / 0).push()
    with pytest.raises(ZeroDivisionError):
        queue.run()


def test_advance_runs_schedules_and_jump_misses_their_runs(app, rowq_queue):
    (note, ran), queue = recording_task(app), rowq_queue(app)
    hour = 3_600
    app.schedule("hourly", note.prepare("tick"), cron=f"{(time.gmtime().tm_min + 30) % 60} * * * *")
    note.using(delay=5 * hour).push("delayed")
    queue.run(timeout=SOON)
    assert ran == ["delayed"]
    queue.advance(24 * hour, timeout=SOON)
    assert ran.count("tick") == 24
    queue.jump(10 * hour)
    assert ran.count("tick") == 24
    asyncio.run(queue.aadvance(0, timeout=SOON))
    assert ran.count("tick") == 25


def test_a_rate_limit_follows_the_skipped_time(app, rowq_queue):
    note, ran = recording_task(app)
    app.limit("default", rate="1/h")
    queue = rowq_queue(app)
    for name in "abcde":
        note.push(name)
    queue.run(skip_delays=False, timeout=SOON)
    assert len(ran) == 1
    queue.advance(2.5 * 3_600, timeout=SOON)
    assert len(ran) == 3
    queue.run(timeout=SOON)
    assert len(ran) == 5


@on("postgres")
def test_time_passes_in_a_database_that_was_made_from_another_test_database(app, url):
    task = app.task(lambda: None, kind="later", keep_result=True)
    for _ in range(8):  # the names of the two databases are random
        with rowq.testing.TestQueue(app, url) as queue:
            job = task.using(delay=3_600).push()
            queue.run(timeout=SOON)
            job.result(0)


def test_an_eager_queue_runs_each_job_at_its_push(app, rowq_queue):
    (note, ran), queue = recording_task(app), rowq_queue(app, eager=True)
    app.task(lambda: note.push("child"), kind="parent")
    failing = app.task(lambda: 1 / 0, kind="failing", max_attempts=1)
    note.using(delay=60).push("later")
    app.tasks["parent"].push()
    assert ran == ["child"]
    with pytest.raises(ZeroDivisionError):
        failing.push()
    queue.run()
    assert ran == ["child", "later"]


def test_a_task_with_steps_can_be_called_directly(app):
    @app.task
    def flow(waits):
        job = rowq.current_job()
        if waits:
            job.wait_for_event("go")
        both = job.parallel("both", {"a": lambda: (1,), "b": lambda: 1 / 0})
        return [job.step("one", int, "7"), both[0].get(), both[1].failure.code]

    @app.task
    async def coroutine():
        return await rowq.current_job().astep("one", asyncio.sleep, 0, 7)

    assert flow(False) == [7, [1], "ZeroDivisionError"] and asyncio.run(coroutine()) == 7
    with pytest.raises(rowq.ConfigError, match="TestQueue"):
        flow(True)


def test_errors_give_advice_for_python(url):
    with pytest.raises(rowq.Error, match=r"using\(partition_key") as raised:
        rowq.App(order="key").external("kind").push()
    assert "::" not in str(raised.value)
