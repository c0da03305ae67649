"""A step commits with the application's own writes, on every client."""

import asyncio
import contextlib
import functools
import signal
import sqlite3

import pytest
import sqlalchemy
import sqlalchemy.orm

import rowq
from conftest import SOON, command, drain, on, sqlalchemy_url
from test_transactions import TEXT, connect_arguments, connected, every_client, ready


@pytest.fixture
def database(server, url):
    """An engine for the test's own statements. The table `ledger` has the column `entry`."""
    driver = {"sqlite": "pysqlite", "postgres": "psycopg"}.get(server, "pymysql")
    engine = sqlalchemy.create_engine(sqlalchemy_url(url, driver), isolation_level="AUTOCOMMIT")
    with engine.connect() as connection:
        connection.exec_driver_sql("CREATE TABLE ledger (entry varchar(20))")
        yield connection
    engine.dispose()


def entries(database):
    return sorted(database.exec_driver_sql("SELECT entry FROM ledger").scalars())


def write(connection, entry):
    sql = f"INSERT INTO ledger VALUES ('{entry}')"
    if type(connection).__module__.startswith("sqlalchemy"):
        return connection.execute(sqlalchemy.text(sql))
    return (connection if hasattr(connection, "execute") else connection.cursor()).execute(sql)


@every_client
@pytest.mark.parametrize("autocommit", [False, True])
def test_the_writes_of_a_failed_attempt_are_rolled_back(app, url, database, driver, autocommit):
    attempts, is_async = [], "async" in driver or "aio" in driver
    connect_arguments(url, driver)  # skips the test if the driver is missing

    def end_attempt(entry):
        attempts.append(entry)
        if attempts == ["debit", "credit"]:
            raise ConnectionError
        return TEXT

    def book(connection, entry):
        write(connection, entry)
        return end_attempt(entry)

    async def abook(connection, entry):
        await write(connection, entry)
        return end_attempt(entry)

    @app.task(keep_result=True, backoff=(0, 0))
    async def transfer():
        async with connected(url, driver, autocommit) as connection:
            steps = rowq.current_job().using(connection=connection)
            step, function = (steps.astep, abook) if is_async else (steps.step, book)
            return [await ready(step(n, function, connection, n)) for n in ("debit", "credit")]

    job = transfer.push()
    drain(app)
    if autocommit and "+" in driver:
        with pytest.raises(rowq.JobFailedError, match="AUTOCOMMIT"):
            job.result(0)
        assert attempts == []
    else:
        assert job.result(0) == [TEXT, TEXT] and attempts == ["debit", "credit", "credit"]
        assert entries(database) == ["credit", "debit"]


def inside_a_transaction(job, session):
    with session.begin():
        job.using(connection=session).step("debit", write, session, "debit")


def passes_its_transaction(job, session):
    with session.begin():
        job.step("debit", write, session, "debit")


def passes_its_connection_by_name(job, session):
    job.step("debit", write, entry="debit", connection=session.connection())


def passes_it_to_parallel_steps(job, session):
    session.execute(sqlalchemy.text("SELECT 1"))
    job.parallel("both", {"debit": functools.partial(write, session, "debit")})


def passes_a_scoped_session(job, session):
    scoped = sqlalchemy.orm.scoped_session(lambda: session)
    with scoped.begin():
        job.step("debit", write, scoped, "debit")


def passes_the_transaction_of_a_driver(job, _):
    with contextlib.closing(sqlite3.connect("rowq.db")) as connection:
        connection.execute("BEGIN")
        job.step("debit", connection.execute, "INSERT INTO ledger VALUES ('debit')")


def passes_a_cursor(job, _):
    with contextlib.closing(sqlite3.connect("rowq.db")) as connection:
        connection.execute("BEGIN")
        job.step("debit", write, connection.cursor(), "debit")


def leaves_its_transaction_open(job, session):
    job.step("debit", lambda passed: write(passed, "debit").rowcount, session)


def commits_by_itself(job, session):
    job.using(connection=session).step("debit", session.commit)


def rolls_back_by_itself(job, session):
    job.using(connection=session).step("debit", session.close)


def uses_another_file(job, _):
    with contextlib.closing(sqlite3.connect("other.db")) as other:
        job.using(connection=other).step("debit", int)


@pytest.mark.parametrize(
    ("mistake", "words"),
    [
        (inside_a_transaction, "inside an open transaction"),
        (passes_its_transaction, "inside an open transaction"),
        (passes_its_connection_by_name, "inside an open transaction"),
        (passes_it_to_parallel_steps, "a query opens one too"),
        (passes_a_scoped_session, "inside an open transaction"),
        (passes_the_transaction_of_a_driver, "inside an open transaction"),
        (passes_a_cursor, "inside an open transaction"),
        (leaves_its_transaction_open, "has left a transaction open.*a redrive runs it again"),
        (commits_by_itself, "leave the commit to rowq"),
        (rolls_back_by_itself, "has rolled back"),
        (uses_another_file, "the same file"),
    ],
)
def test_a_step_that_could_not_commit_once_is_refused(app, url, database, mistake, words):
    engine = sqlalchemy.create_engine(sqlalchemy_url(url, "pysqlite"))

    @app.task(keep_result=True)
    def transfer():
        with sqlalchemy.orm.Session(engine) as session, contextlib.suppress(Exception):
            mistake(rowq.current_job(), session)

    job = transfer.push()
    drain(app)
    with pytest.raises(rowq.JobFailedError, match=words):
        job.result(0)
    assert entries(database) == [] and job.show().attempt == 1


def test_a_step_may_get_a_session_without_a_transaction_and_the_test_may_have_one(
    app, url, rowq_queue, database
):
    engine = sqlalchemy.create_engine(sqlalchemy_url(url, "pysqlite"))

    class Base(sqlalchemy.orm.DeclarativeBase):
        in_transaction = True

    def book(session, _engine, _model):
        write(session, "debit")
        session.commit()

    @app.task
    def transfer():
        rowq.current_job().step("debit", book, session, engine, Base())

    @app.task
    def report():
        rowq.current_job().step("count", lambda _: None, session)

    with sqlalchemy.orm.Session(engine) as session:
        queue = rowq_queue(app)
        transfer.push()
        queue.run()
        with session.begin():
            report.push()
            queue.run()
    assert entries(database) == ["debit"]


def test_the_error_about_the_lock_of_sqlite_names_the_supported_form(url, database):
    app = rowq.App(f"{url}?busy_timeout=200")
    engine = sqlalchemy.create_engine(sqlalchemy_url(url, "pysqlite"))

    @app.task(keep_result=True, max_attempts=1)
    def transfer():
        with sqlalchemy.orm.Session(engine) as session, session.begin():
            rowq.current_job().step("debit", lambda: write(session, "debit").rowcount)

    job = transfer.push()
    drain(app)
    with pytest.raises(rowq.JobFailedError, match=r"locked.*using\(connection="):
        job.result(0)


@on("postgres")
def test_an_async_step_must_end_the_transaction_that_it_opens(app, url, database):
    async def book(connection):
        await write(connection, "debit")

    @app.task(keep_result=True)
    async def transfer():
        async with connected(url, "postgresql+psycopg_async", False) as connection:
            await rowq.current_job().astep("debit", book, connection)

    job = transfer.push()
    drain(app)
    with pytest.raises(rowq.JobFailedError, match="has left a transaction open"):
        job.result(0)
    assert entries(database) == []


@on("sqlite", "postgres")
def test_only_the_transaction_of_a_test_may_enclose_a_step(app, url, server, rowq_queue, database):
    def book(entry):
        write(connection, entry)
        if not attempts:
            attempts.append(entry)
            raise ConnectionError

    @app.task
    def transfer(is_mistaken):
        if is_mistaken:
            write(connection, "outside")
        try:
            rowq.current_job().using(connection=connection).step("debit", book, "debit")
        finally:
            if is_mistaken:
                connection.rollback()

    with asyncio.Runner() as runner:
        manager = connected(url, "sqlite3" if server == "sqlite" else "psycopg")
        connection, attempts = runner.run(manager.__aenter__()), []
        queue = rowq_queue(app)
        write(connection, "of the test")
        transfer.push(False)
        queue.run()
        assert entries(database) == []
        connection.commit()
        assert entries(database) == ["debit", "of the test"]
        transfer.push(True)
        with pytest.raises(rowq.WorkflowError, match="open transaction"):
            queue.run()
        runner.run(manager.__aexit__(None, None, None))


DOOMED = """
import itertools, os, signal, sys, rowq, sqlalchemy, sqlalchemy.orm
app, engine, moments = rowq.App(), sqlalchemy.create_engine(sys.argv[1]), itertools.count(1)

def pass_moment(*_):
    if next(moments) == int(sys.argv[2]):
        os.kill(os.getpid(), signal.SIGKILL)

for event in ("before_cursor_execute", "after_cursor_execute", "commit", "checkin"):
    sqlalchemy.event.listen(engine, event, pass_moment)

@app.task(kind="transfer", max_attempts=1_000)
def transfer(steps):
    with sqlalchemy.orm.Session(engine) as session:
        def write(number):
            session.execute(sqlalchemy.text(f"INSERT INTO ledger VALUES ('{number}')"))
        for number in range(steps):
            rowq.current_job().using(connection=session, key=number).step("write", write, number)

with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    worker.wait()
"""


@on("sqlite", "postgres", "mariadb")
@pytest.mark.parametrize("kills", [4, pytest.param(100, marks=pytest.mark.slow)])
def test_a_step_writes_exactly_once_through_kills(app, start, database, kills):
    """A step has up to 16 such moments. `checkin` comes right after the commit."""

    def run(moment):
        database.exec_driver_sql("UPDATE rowq_jobs SET locked_until = NULL")  # spares the wait
        address = database.engine.url.render_as_string(hide_password=False)
        return start("python", "-c", DOOMED, address, moment).wait(SOON)

    command("rowq", "init", "--claim", "lease")
    app.external("transfer").push(steps=150)
    for kill in range(kills):
        assert run(1 + (kill + 12) % 32) == -signal.SIGKILL
    assert run(0) == 0
    assert entries(database) == sorted(map(str, range(150)))
