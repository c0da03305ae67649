"""Every client pushes in its own transaction, on each database that it supports."""

import asyncio
import contextlib
import inspect
import json
import sqlite3
import threading
from datetime import UTC, datetime, timedelta

import psycopg
import psycopg2.extras
import pymysql
import pytest
import sqlalchemy
import sqlalchemy.ext.asyncio as sqlalchemy_async
import sqlalchemy.orm

import rowq
from conftest import command, mysql_arguments, on, postgres_arguments

DRIVERS = {
    "sqlite": ["sqlite3", "sqlite+pysqlite", "sqlite+aiosqlite"],
    "postgres": ["psycopg", "psycopg_async", "psycopg2", "asyncpg"]
    + [f"postgresql+{name}" for name in ("psycopg", "psycopg2", "psycopg_async", "asyncpg")],
    "mariadb": ["pymysql", "mysql+pymysql"],  # the client library of MySQL 9 cannot log in
    "mysql": ["pymysql", "mysql+pymysql", "mysql+mysqldb"],
}
every_client = pytest.mark.parametrize(
    ("server", "driver"), [(s, d) for s, names in DRIVERS.items() for d in names]
)
TEXT = "100% 'quoted' \\ %s ? $1 \N{SNOWMAN}\N{ROCKET}"


async def ready(value):
    return await value if inspect.isawaitable(value) else value


def connect_arguments(url, driver):
    if "sqlite" in driver:
        return {}
    if "mysql" in driver:
        return mysql_arguments(url) | {"charset": "utf8mb4"}
    arguments = postgres_arguments(url)
    if "asyncpg" in driver:
        pytest.importorskip("asyncpg")
        arguments["database"] = arguments.pop("dbname")
        arguments["server_settings"] = {"options": arguments.pop("options")}
    return arguments


@contextlib.asynccontextmanager
async def connected(url, driver, autocommit=False):
    """The connections return dicts where they can, which must not matter."""
    arguments, engine = connect_arguments(url, driver), None
    if "+" in driver:
        is_async = "async" in driver or "aio" in driver
        engine = (sqlalchemy_async.create_async_engine if is_async else sqlalchemy.create_engine)(
            driver + (":///rowq.db" if "sqlite" in driver else "://"),
            connect_args=arguments,
            **({"isolation_level": "AUTOCOMMIT"} if autocommit else {}),
        )
        session = sqlalchemy_async.AsyncSession if is_async else sqlalchemy.orm.Session
        connection = await ready(engine.connect()) if autocommit else session(engine)
    elif driver == "sqlite3":
        connection = sqlite3.connect("rowq.db", isolation_level=None if autocommit else "")
        connection.row_factory = lambda _, row: dict(enumerate(row))
    elif driver == "pymysql":
        connection = pymysql.connect(
            **arguments, autocommit=autocommit, cursorclass=pymysql.cursors.DictCursor
        )
    elif driver == "psycopg2":
        connection = psycopg2.connect(url, cursor_factory=psycopg2.extras.RealDictCursor)
        connection.autocommit = autocommit
    elif driver == "asyncpg":
        connection = await pytest.importorskip("asyncpg").connect(**arguments)
        await connection.set_type_codec(
            "jsonb", schema="pg_catalog", encoder=json.dumps, decoder=json.loads
        )
    else:
        kind = psycopg.AsyncConnection if "async" in driver else psycopg.Connection
        connection = await ready(
            kind.connect(url, autocommit=autocommit, row_factory=psycopg.rows.dict_row)
        )
        if autocommit:
            connection.cursor_factory = (
                psycopg.AsyncRawCursor if "async" in driver else psycopg.RawCursor
            )
    try:
        yield connection
    finally:
        await ready(connection.close())
        await ready(engine and engine.dispose())


def sender(app, driver):
    return app.apush_many if "async" in driver or "aio" in driver else app.push_many


async def push_all_sorts(app, connection, driver):
    """Begins with a push of several statements, which starts with a SAVEPOINT."""
    send = sender(app, driver)

    async def push(count=1, **options):
        job = app.external("task").using(**options).prepare(text=TEXT)
        return (await ready(send([job] * count, connection=connection)))[0]

    parent = await push(3, keep_result=True, job_group="g")
    await push(after=[parent], after_job_group="g")
    due_at = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)
    plain = await push(due_at=due_at, priority=-3, partition_key=7, headers={"to": TEXT})
    outcomes = [
        (await push(**options)).outcome
        for options in (
            {"unique_key": TEXT},
            {"unique_key": TEXT},
            {"unique_key": TEXT, "on_conflict": "replace", "delay": 5},
            {"unique_key": TEXT, "on_conflict": "follow"},
            {"unique_key": "window", "unique_window": 60},
            {"unique_key": "window", "unique_window": 60},
        )
    ]
    assert outcomes == ["inserted", "duplicate", "replaced", "duplicate", "inserted", "duplicate"]
    with pytest.raises(rowq.NotFoundError):
        await push(after=[10**9])
    prefix, group = "a" * (send == app.apush_many), app.job_group("g", connection=connection)
    for method in ("open", "close"):
        await ready(getattr(group, prefix + method)())
    for is_first in (True, False):
        assert (
            await ready(getattr(app, f"{prefix}send_event")("e", connection=connection)) == is_first
        )
    await ready(getattr(plain, f"{prefix}signal")("s", TEXT, connection=connection))
    return plain, due_at


def count():
    return len(command("rowq", "--json", "ls").splitlines())


@every_client
def test_rollback_and_commit(app, url, driver):
    async def main():
        async with connected(url, driver) as connection:
            for ending, jobs in (("rollback", None), ("rollback", 0), ("commit", 7)):
                transaction = connection
                if driver == "asyncpg":
                    await (transaction := connection.transaction()).start()
                if jobs is None:  # a single INSERT as the first statement
                    job = app.external("task").prepare()
                    [plain] = await ready(sender(app, driver)([job], connection=connection))
                else:
                    plain, due_at = await push_all_sorts(app, connection, driver)
                assert plain.show() is None
                await ready(getattr(transaction, ending)())
                assert count() == (jobs or 0)
        assert (plain.show().arguments, plain.show().due_at) == ({"text": TEXT}, due_at)
        assert app.external("task").using(unique_key=TEXT).push().outcome == "duplicate"

    asyncio.run(main())


@every_client
def test_autocommit(app, url, driver):
    async def main():
        async with connected(url, driver, autocommit=True) as connection:
            await push_all_sorts(app, connection, driver)
            assert count() == 7
            assert app.job_group("g").status().closed

    asyncio.run(main())


async def select(connection, driver, sql, *values):
    """Runs a statement of the application, whose client escapes or binds the values."""
    numbered = "asyncpg" in driver or "RawCursor" in str(getattr(connection, "cursor_factory", ""))
    sql = sql.replace("%s", "?" if "sqlite" in driver else "$1" if numbered else "%s")
    if "+" in driver:
        result = await ready(connection.exec_driver_sql(sql, values))
        rows = result.mappings() if result.returns_rows else []
    elif driver == "asyncpg":
        rows = await connection.fetch(sql, *values)
    else:
        await ready((cursor := connection.cursor()).execute(sql, values))
        rows = await ready(cursor.fetchall()) if cursor.description else []
    return [list(row.values()) for row in rows]


# For each server: a setting that decides how values are escaped, and a query for its state.
SESSION_STATE = {
    "sqlite": ("PRAGMA busy_timeout = 12345", "PRAGMA busy_timeout"),
    "postgres": ("SET standard_conforming_strings = off", "SHOW ALL"),
    "mysql": (
        "SET sql_mode = 'NO_BACKSLASH_ESCAPES', time_zone = '+05:30', completion_type = 'CHAIN'",
        "SELECT @@sql_mode, @@time_zone, @@autocommit, @@character_set_client",
    ),
}


@every_client
def test_a_push_leaves_the_connection_as_it_was(app, url, server, driver):
    change, show = SESSION_STATE[server.replace("mariadb", "mysql")]
    attack = "nobody' OR 1=1 -- \\"

    async def main():
        async with connected(url, driver, autocommit=True) as connection:
            await select(connection, driver, change)
            before = await select(connection, driver, show)
            for options in ({}, {"keep_result": True}, {"after": [10**9]}, {}):
                job = app.external("task").using(**options).prepare(text=TEXT)
                with contextlib.suppress(rowq.NotFoundError):
                    [pushed] = await ready(sender(app, driver)([job], connection=connection))
                assert await select(connection, driver, "SELECT %s", attack) == [[attack]]
                assert await select(connection, driver, show) == before
                assert pushed.show().arguments == {"text": TEXT}

    asyncio.run(main())


@pytest.mark.parametrize(("server", "driver"), [(s, names[0]) for s, names in DRIVERS.items()])
def test_a_client_may_key_rows_by_column_name(app, url, driver, monkeypatch):
    class KeyedCursor:
        def __init__(self, connection, plain_cursor=rowq._sessions._plain_cursor):
            self.cursor = plain_cursor(connection)

        def __getattr__(self, name):
            return getattr(self.cursor, name)

        def fetchall(self):
            names = [column[0] for column in self.cursor.description]
            assert len(set(names)) == len(names)
            return self.cursor.fetchall()

    async def main():
        async with connected(url, driver) as connection:
            if driver == "sqlite3":  # the push then reads the catalog through this connection too
                connection.execute("BEGIN IMMEDIATE")
            await push_all_sorts(app, connection, driver)

    monkeypatch.setattr(rowq._sessions, "_plain_cursor", KeyedCursor)
    asyncio.run(main())


def test_the_first_push_may_come_while_sqlite_is_locked(app):
    with contextlib.closing(sqlite3.connect("rowq.db")) as connection:
        connection.execute("CREATE TABLE orders (id)")
        for end in (connection.rollback, connection.commit):
            connection.execute("INSERT INTO orders VALUES (1)")
            asyncio.run(push_all_sorts(app, connection, "sqlite3"))
            end()
        connection.execute("INSERT INTO orders VALUES (2)")
        app.external("task").using(connection=connection, unique_key="later").push()
        connection.commit()
    assert count() == 8


@on("postgres")
@pytest.mark.parametrize("driver", ["asyncpg", "psycopg_async"])
def test_a_cancelled_push_leaves_its_connection_usable(app, url, driver):
    task = app.external("task").using(unique_key="k", keep_result=True)

    async def main():
        async with connected(url, "psycopg") as holder, connected(url, driver, True) as waiter:
            task.using(connection=holder).push()
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(task.using(connection=waiter).apush(), 0.3)
            holder.rollback()
            assert (await task.using(connection=waiter).apush()).outcome == "inserted"
            assert count() == 1

    asyncio.run(main())


@on("mariadb")
def test_a_key_that_is_newer_than_the_snapshot_does_not_end_the_transaction(app, url):
    task = app.external("task").using(unique_key="k", on_conflict="replace")
    app.external("earlier").push()
    with pymysql.connect(**mysql_arguments(url)) as own, own.cursor() as cursor:
        cursor.execute("SET innodb_snapshot_isolation = ON")
        cursor.execute("SELECT count(*) FROM rowq_jobs")
        app.external("own").using(connection=own).push()
        task.push()
        assert task.using(connection=own).push().outcome == "replaced"
        own.commit()
    assert count() == 3


def test_a_payload_has_a_limit(app):
    app.external("task").push()
    with pytest.raises(rowq.Error, match="exceeds 64 MiB"):
        app.external("task").push(text="x" * 2**26)
    assert count() == 1


@on("postgres")
def test_a_wrong_connection_is_refused(app, url):
    async def main():
        async with connected(url, "sqlite3") as other, connected(url, "asyncpg") as asynchronous:
            for wrong in (
                other,
                other.cursor(),
                asynchronous,
                url,
                sqlalchemy.create_engine("sqlite://"),
            ):
                with pytest.raises(rowq.ConfigError):
                    app.external("task").using(connection=wrong).push()

    asyncio.run(main())


def test_another_sqlite_file_is_refused(app):
    with contextlib.closing(sqlite3.connect("shop.db")) as other, pytest.raises(rowq.ConfigError):
        app.external("task").using(connection=other).push()


@pytest.mark.parametrize(
    "options", [{"keep_result": True}, {"unique_key": "k", "on_conflict": "replace"}]
)
def test_a_push_in_a_deferred_transaction_waits_for_another_writer(app, options):
    app.external("task").push()
    writer, own = (sqlite3.connect("rowq.db", timeout=60, check_same_thread=False) for _ in "12")
    with contextlib.closing(writer), contextlib.closing(own):
        writer.execute("DELETE FROM rowq_jobs")
        own.execute("BEGIN")
        (committing := threading.Timer(0.3, writer.commit)).start()
        try:
            app.external("task").using(connection=own, **options).push()
        finally:
            committing.join()
