"""What earlier releases have stored, as frozen in tests/stored."""

import contextlib
import json
import re
import shutil
import sqlite3
import subprocess
import uuid
from pathlib import Path
from urllib.parse import parse_qsl, urlencode, urlsplit

import psycopg
import pymysql
import pytest
from pymysql.constants import CLIENT

from conftest import BIN, mysql_arguments, on

STORED = Path(__file__).parents[2] / "tests/stored"
FORMATS = sorted(int(path.name.split("_")[1]) for path in STORED.glob("format_*_sqlite.sql"))


def dump(number, server):
    return (STORED / f"format_{number}_{server}.sql").read_text(encoding="utf-8")


@pytest.fixture
def database(server, url, monkeypatch):
    """An empty database. A dump of PostgreSQL names its schema, so a schema is not enough."""
    if server != "postgres":
        yield url
        return
    name = f"rowq_test_{uuid.uuid4().hex}"
    with psycopg.connect(url, autocommit=True) as admin:
        admin.execute(f"CREATE DATABASE {name}")
        parts = urlsplit(url)
        query = [pair for pair in parse_qsl(parts.query) if pair[0] != "options"]
        own = parts._replace(path=f"/{name}", query=urlencode(query)).geturl()
        monkeypatch.setenv("ROWQ_DB", own)
        yield own
        admin.execute(f"DROP DATABASE {name} WITH (FORCE)")


def restore(number, server, url):
    if server == "sqlite":
        with contextlib.closing(sqlite3.connect(url.removeprefix("sqlite:"))) as connection:
            connection.executescript(dump(number, server))
    elif server == "postgres":
        with psycopg.connect(url) as connection:
            connection.execute(dump(number, server))
    else:
        text = dump(number, "mariadb")
        if server == "mysql":
            text = in_mysql_syntax(text)
        flags = {"client_flag": CLIENT.MULTI_STATEMENTS, "autocommit": True}
        with pymysql.connect(**mysql_arguments(url), **flags) as connection:
            connection.cursor().execute(text)


def in_mysql_syntax(text):
    """Undoes how MariaDB prints the type json, and defaults that are expressions."""
    text = re.sub(r"longtext (.*) CHECK \(json_valid\S+\)", r"json \1", text)
    return re.sub(r"DEFAULT (utc_timestamp\(\d?\)|'\{\}')", r"DEFAULT (\1)", text)


def run_program(script, number, era, monkeypatch):
    shutil.copytree(STORED / "program", ".", dirs_exist_ok=True)
    monkeypatch.setenv("ERA", era)
    monkeypatch.setenv("PATH", str(BIN), prepend=":")
    subprocess.run([BIN / "python", script, str(number)], check=True, timeout=600)


@on()
@pytest.mark.parametrize("number", FORMATS)
def test_a_stored_database_opens_whole_and_its_jobs_finish(number, server, database, monkeypatch):
    restore(number, server, database)
    run_program("verify.py", number, "new", monkeypatch)


def member_paths(value, path):
    if isinstance(value, dict):
        for name, member in value.items():
            yield f"{path}.{name}"
            yield from member_paths(member, f"{path}.{name}")
    elif isinstance(value, list):
        for element in value:
            yield from member_paths(element, path)


def stored_names(connection):
    """Returns each column of rowq's tables, and each member of the JSON values in them."""
    names = set()
    tables = "SELECT name FROM sqlite_master WHERE type = 'table' AND name LIKE 'rowq%'"
    for (table,) in connection.execute(tables).fetchall():
        rows = connection.execute(f"SELECT * FROM {table}")
        columns = [f"{table}.{column[0]}" for column in rows.description]
        names.update(columns)
        for row in rows if table != "rowq_workers" else ():  # a heartbeat counts for only 15 s
            for column, value in zip(columns, row, strict=True):
                with contextlib.suppress(TypeError, ValueError):
                    names.update(member_paths(json.loads(value), column))
    # Only some versions of Django's tasks have metadata.
    return {name for name in names if not name.endswith(".metadata")}


def test_rowq_stores_the_names_of_its_newest_format(url, monkeypatch):
    """If this fails, follow docs/recipes.md#add-a-stored-format."""
    run_program("fill.py", FORMATS[-1], "old", monkeypatch)
    with (
        contextlib.closing(sqlite3.connect(url.removeprefix("sqlite:"))) as present,
        contextlib.closing(sqlite3.connect(":memory:")) as frozen,
    ):
        frozen.executescript(dump(FORMATS[-1], "sqlite"))
        assert stored_names(present) == stored_names(frozen)
