"""Prepares PostgreSQL and PgBouncer as an administrator would, and reads them for the trial."""

import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import psycopg
from psycopg.conninfo import conninfo_to_dict
from psycopg.rows import dict_row

SOURCE = Path(__file__).resolve().parent
BUILD = SOURCE.parents[1] / "build/trial"
ROWQ = BUILD / "cli/bin/rowq"

POSTGRES = conninfo_to_dict(os.environ["ROWQ_TEST_POSTGRES"])
PGBOUNCER = conninfo_to_dict(os.environ["ROWQ_TEST_PGBOUNCER"])
ROLES = ["jobs_publisher", "jobs_worker", "jobs_operator", "jobs_viewer"]

# From "What needs more" in the guide to privileges, because Django's tasks keep their results.
GRANTS_FOR_RESULTS = """
    GRANT SELECT, INSERT, UPDATE, DELETE ON rowq_promises, rowq_waits, rowq_wakeups
        TO jobs_publisher;
    GRANT SELECT ON rowq_jobs TO jobs_publisher;
"""
GRANTS_FOR_THE_SHOP = """
    GRANT INSERT ON shop_order TO jobs_publisher;
    GRANT SELECT, UPDATE ON shop_order TO jobs_operator;
    GRANT SELECT, INSERT ON shop_entry, shop_tick TO jobs_operator, jobs_worker;
"""


def url(role, server=PGBOUNCER):
    return f"postgresql://{role}@/shop?host={server['host']}&port={server['port']}"


def django_environment(role, server=PGBOUNCER):
    return os.environ | {
        "PYTHONPATH": str(SOURCE),
        "DJANGO_SETTINGS_MODULE": "shop.settings",
        "SHOP_DB_USER": role,
        "SHOP_DB_HOST": server["host"],
        "SHOP_DB_PORT": server["port"],
    }


def query(sql, server=POSTGRES, dbname="shop"):
    """Runs as the superuser, on a connection of its own, because the server comes and goes."""
    settings = server | {"dbname": dbname}
    with psycopg.connect(**settings, autocommit=True, row_factory=dict_row) as connection:
        cursor = connection.execute(sql)
        return cursor.fetchall() if cursor.description else []


def documented_grants():
    """Reads the statements from the released guide, so that a mistake in it fails the trial."""
    guide = next((BUILD / "library/source/docs").rglob("privileges.md")).read_text()
    return re.search(r"## PostgreSQL\n.*?```sql\n(.*?)```", guide, re.DOTALL)[1]


def as_owner(*arguments):
    command = [ROWQ, *arguments, "--db", url("shop_owner", POSTGRES)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def create():
    for role in ["shop_owner", *ROLES]:
        query(f"CREATE ROLE {role} LOGIN", dbname="postgres")
    query("CREATE DATABASE shop OWNER shop_owner", dbname="postgres")
    as_owner("init")
    as_owner("init", "--table", "outbox", "--order", "key")
    subprocess.run(
        [sys.executable, "-m", "django", "migrate", "--run-syncdb", "--verbosity=0"],
        env=django_environment("shop_owner", POSTGRES),
        check=True,
    )
    grants = documented_grants()
    query(grants + grants.replace("rowq_jobs", "outbox") + GRANTS_FOR_RESULTS + GRANTS_FOR_THE_SHOP)

    folder = Path(PGBOUNCER["host"])
    with (folder / "users").open("a") as users:
        users.writelines(f'"{role}" ""\n' for role in ROLES)
    with (folder / "pgbouncer.ini").open("a") as settings:
        settings.write(f"stats_users = {PGBOUNCER['user']}\n")
    os.kill(int((folder / "pid").read_text()), signal.SIGHUP)


def migrate():
    """Adds an index to the job table, and then does what a migration of a later rowq may do."""
    as_owner("init", "--with", "key-index")
    for table in query("SELECT tablename FROM pg_tables WHERE tablename ~ '^rowq_(?!jobs)'"):
        query(f"ALTER TABLE {table['tablename']} ADD COLUMN added_later text")
    query(
        "INSERT INTO rowq_migrations (schema_version, compatible_since)"
        " SELECT max(schema_version) + 1, max(compatible_since) FROM rowq_migrations"
    )


def wait_for_standby(name):
    """No standby exists, so any name but the empty one stalls all commits."""
    query(f"ALTER SYSTEM SET synchronous_standby_names = '{name}'")
    query("SELECT pg_reload_conf()")


def shut_down():
    """Does a fast shutdown, which ends all sessions and writes a checkpoint."""
    pid_file = Path(POSTGRES["host"]) / "data/postmaster.pid"
    os.kill(int(pid_file.read_text().split()[0]), signal.SIGINT)
    while pid_file.exists():
        time.sleep(0.1)


def crash_and_start():
    """Ends the server without a checkpoint, if it is running, and starts it."""
    command = [SOURCE.parents[1] / "tools/servers", "crash", Path(POSTGRES["host"]).parent]
    subprocess.run(command, env=os.environ | {"ROWQ_SERVERS": "postgres"}, check=True)
