"""The fixtures of the guide tests: code blocks of the documentation, the CLI and databases."""

import json
import os
import re
import sqlite3
import subprocess
import tempfile
import unittest
import uuid
from contextlib import closing
from pathlib import Path
from urllib.parse import unquote, urlsplit

import psycopg
import pymysql

ROOT = Path(__file__).resolve().parents[2]
ROWQ = os.environ["ROWQ"]
TIMEOUT = 120  # seconds


def code_blocks(page, language):
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", text)


def run(*command, check=True, **options):
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, **options)
    if check and result.returncode != 0:
        raise AssertionError(f"{command[0]} failed:\n{result.stdout}{result.stderr}")
    return result


class Database(unittest.TestCase):
    """Gives each test the tables of `rowq init`. Subclasses define create() and connect()."""

    def setUp(self):
        self.urls = {}  # by role
        self.create()
        self.rowq("owner", "init")

    def rowq(self, role, *arguments, check=True):
        return run(ROWQ, "--db", self.urls[role], *arguments, check=check)

    def rowq_json(self, role, *arguments):
        output = self.rowq(role, "--json", *arguments).stdout
        return [json.loads(line) for line in output.splitlines()]

    def sql(self, script, url=None):
        with closing(self.connect(url or self.urls["owner"])) as connection:
            for statement in script.strip().rstrip(";").split(";"):
                connection.cursor().execute(statement)


class Sqlite(Database):
    def create(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.urls = dict.fromkeys(["owner", "publisher", "worker"], f"sqlite:{folder}/app.db")

    def connect(self, url):
        return sqlite3.connect(url.removeprefix("sqlite:"), isolation_level=None)


class Server(Database):
    """Also creates the users of docs/guides/operations/privileges.md, and runs its code block number `grants`."""

    def create(self):
        admin = os.environ.get(self.variable)
        if not admin:
            error = AssertionError if os.environ.get("ROWQ_REQUIRE") == "all" else unittest.SkipTest
            raise error(f"{self.variable} is not set; use tools/servers run")
        self.name = f"guides_{uuid.uuid4().hex[:12]}"
        url = urlsplit(admin)._replace(path=self.name, query="")
        self.urls["owner"] = url.geturl()
        for role in "publisher", "worker", "operator", "viewer":
            user, password = f"{self.name}_{role}", uuid.uuid4().hex
            self.sql(f"CREATE USER {user} {self.password_clause} '{password}'", admin)
            self.addCleanup(self.sql, f"DROP USER {user}", admin)
            address = url.netloc.rpartition("@")[2]
            self.urls[role] = url._replace(netloc=f"{user}:{password}@{address}").geturl()
        self.sql(f"CREATE DATABASE {self.name} {self.create_option}", admin)
        self.addCleanup(self.sql, f"DROP DATABASE {self.name} {self.drop_option}", admin)

    def setUp(self):
        super().setUp()
        grants = code_blocks("guides/operations/privileges.md", "sql")[self.grants]
        self.sql(re.sub(r"\bjobs_", f"{self.name}_", grants))


class Postgres(Server):
    variable, grants = "ROWQ_TEST_POSTGRES_TCP", 0
    password_clause, create_option, drop_option = "PASSWORD", "", "(FORCE)"

    def connect(self, url):
        return psycopg.connect(url, autocommit=True)


class Mysql(Server):
    variable, grants = "ROWQ_TEST_MYSQL", 1
    password_clause, create_option, drop_option = "IDENTIFIED BY", "CHARACTER SET utf8mb4", ""

    def connect(self, url):
        url = urlsplit(url)
        return pymysql.connect(
            host=url.hostname, port=url.port or 3306, database=url.path[1:], autocommit=True,
            user=unquote(url.username), password=unquote(url.password or ""))


class Mariadb(Mysql):
    variable = "ROWQ_TEST_MARIADB"
