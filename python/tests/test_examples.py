"""The examples in python/examples, and with them the Django backend."""

import contextlib
import runpy
import shutil
import sqlite3
from pathlib import Path

from fastapi.testclient import TestClient

from conftest import SOON, command, eventually, mysql_arguments, on, postgres_arguments

EXAMPLES = Path(__file__).parent.with_name("examples")


def test_the_tutorial(start, monkeypatch):
    monkeypatch.delenv("ROWQ_DB")
    shutil.copy(EXAMPLES / "tasks.py", ".")
    start("rowq-worker", "tasks")
    assert command("python", "tasks.py") == "2.0\n"
    eventually(lambda: "ZeroDivisionError" in command("rowq", "ls", "--state", "dead"))


def test_fastapi(url):
    with TestClient(runpy.run_path(EXAMPLES / "fastapi_signup/main.py")["app"]) as client:
        job = client.post("/users?email=a@example.org").json()["job"]
        assert client.post("/users?email=a@example.org").status_code == 409
        eventually(lambda: client.get(f"/jobs/{job}").json()["value"] == "sent to a@example.org")
        assert client.get(f"/jobs/{job + 1}").status_code == 404


def test_djangos_test_runner(url):
    command("python", EXAMPLES / "django_shop/manage.py", "test", "shop")


def django_database(server, url):
    if server == "sqlite":
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": "odd %41? name.db"}
    given = postgres_arguments(url) if server == "postgres" else mysql_arguments(url)
    return {
        "ENGINE": f"django.db.backends.{'postgresql' if server == 'postgres' else 'mysql'}",
        "NAME": given.pop("dbname" if server == "postgres" else "database"),
        **{key.upper(): given.pop(key) for key in ("user", "password", "host", "port")},
        "OPTIONS": given,
        "CONN_MAX_AGE": None,
    }


@on()
def test_django(server, url, start, monkeypatch):
    monkeypatch.delenv("ROWQ_DB")
    shutil.copytree(EXAMPLES / "django_shop", ".", dirs_exist_ok=True)
    with open("shop/settings.py", "a") as settings:
        if server == "mariadb":
            print("import pymysql; pymysql.install_as_MySQLdb()", file=settings)
        print(f"DATABASES['default'] = {django_database(server, url)}", file=settings)
        print("TASKS['default']['OPTIONS'] = {'IMPORTS': ['django_scenario']}", file=settings)
    command("python", "manage.py", "migrate")
    worker = start("python", "manage.py", "rowq_worker", "--workers", 1, "--poll-interval", "50ms")
    command("python", "manage.py", "shell", "-c", "import django_scenario as s; s.main()")
    assert "DoesNotExist" in command("python", "manage.py", "rowq", "ls", "--state", "dead")
    worker.terminate()
    assert worker.wait(SOON) == 0


def test_djangos_migration_upgrades_an_older_database(url):
    shutil.copytree(EXAMPLES / "django_shop", ".", dirs_exist_ok=True)
    with open("shop/settings.py", "a") as settings:
        print("DATABASES['default']['NAME'] = 'rowq.db'", file=settings)
    with contextlib.closing(sqlite3.connect("rowq.db")) as old:
        old.executescript((EXAMPLES.parents[1] / "tests/cli/data/version_0_10.sql").read_text())
    command("python", "manage.py", "migrate", "rowq")
    assert command("rowq", "history") == ""
