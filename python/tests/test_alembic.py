"""rowq.alembic, through the contexts that Alembic's commands set up."""

import contextlib
import io

import pytest
import sqlalchemy
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from alembic.operations import Operations

import rowq
from conftest import drain, on, sqlalchemy_url
from rowq.alembic import ignore_tables, migrate


@pytest.fixture
def engine(server, url):
    driver = {"sqlite": "pysqlite", "postgres": "psycopg"}.get(server, "pymysql")
    return sqlalchemy.create_engine(sqlalchemy_url(url, driver), poolclass=sqlalchemy.NullPool)


def online(connection, *table, **options):
    with Operations.context(MigrationContext.configure(connection)):
        migrate(*table, **options)


def offline(connection, *table):
    options = {"as_sql": True, "literal_binds": True, "output_buffer": (script := io.StringIO())}
    context = MigrationContext.configure(
        url=connection.engine.url, dialect_opts={"paramstyle": "named"}, opts=options
    )
    with Operations.context(context):
        migrate(*table)
    for statement in script.getvalue().split(";\n\n")[:-1]:
        connection.exec_driver_sql(statement, None, {"no_parameters": True})


@on()
@pytest.mark.parametrize("upgrade", [online, offline])
def test_a_migration_creates_and_upgrades_the_tables_and_keeps_the_jobs(engine, upgrade):
    with engine.begin() as connection:
        upgrade(connection, "mail")
    with contextlib.closing(rowq.App(table="mail", create_tables=False)) as app:
        job = app.task(lambda: 7, keep_result=True).using(unique_key="k").push()
        with engine.begin() as connection:
            connection.exec_driver_sql("DROP TABLE rowq_history")
            connection.exec_driver_sql("DELETE FROM rowq_migrations")
            upgrade(connection, "mail")
        drain(app)
        assert (job.result(0), len(job.runs())) == (7, 1)


@on()
def test_autogenerate_leaves_the_tables_alone(engine):
    with engine.begin() as connection:
        online(connection)
        online(connection, "mail")
        for name in ("obsolete", "legacy"):
            connection.exec_driver_sql(f"CREATE TABLE {name} (id integer PRIMARY KEY)")
        include = ignore_tables("mail", include_name=lambda name, *_: name != "legacy")
        context = MigrationContext.configure(connection, opts={"include_name": include})
        changes = compare_metadata(context, sqlalchemy.MetaData())
    assert [(action, table.name) for action, table in changes] == [("remove_table", "obsolete")]


@on("postgres")
def test_a_repeated_migration_does_not_wait_for_a_push(engine, app):
    with engine.begin() as pushing, engine.begin() as migrating:
        app.external("task").using(connection=pushing, unique_key="k", keep_result=True).push()
        migrating.exec_driver_sql("SET lock_timeout = '1s'")
        online(migrating, migrating.scalar(sqlalchemy.func.current_schema()) + ".rowq_jobs")


@on("postgres")
def test_a_migration_creates_published_tables_only_if_that_is_allowed(engine, publication):
    with engine.begin() as connection, pytest.raises(rowq.ConfigError, match="allow_replication"):
        online(connection)
    assert publication() == 0
    with engine.begin() as connection:
        online(connection, allow_replication=True)
        online(connection)
        offline(connection, "mail")
    assert publication() > 0


def test_tables_of_an_unknown_version_are_refused(engine):
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE rowq_migrations (version integer PRIMARY KEY)")
    with engine.begin() as connection, pytest.raises(rowq.ConfigError, match="unknown version"):
        online(connection)
