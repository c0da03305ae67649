"""The examples in python/examples. test_django.py has the one for Django."""

import runpy
import shutil
from pathlib import Path

import pytest
from fastapi.testclient import TestClient

from conftest import (
    command,
    eventually,
    on,
    sqlalchemy_url,
)

EXAMPLES = Path(__file__).parent.with_name("examples")
GUIDES = sorted(
    f"{folder}/{path.name}"
    for folder in ("guides", "recipes")
    for path in EXAMPLES.glob(f"{folder}/*.py")
)


def test_the_tutorial(start, monkeypatch):
    monkeypatch.delenv("ROWQ_DB")
    shutil.copy(EXAMPLES / "tasks.py", ".")
    command("rowq", "init")
    start("rowq-worker", "tasks")
    assert command("python", "tasks.py") == "2.0\n"
    eventually(lambda: "ZeroDivisionError" in command("rowq", "ls", "--state", "dead"))


@pytest.mark.parametrize("name", GUIDES)
def test_an_example_of_the_guides(name, url, monkeypatch):
    """Each runs on SQLite in an empty folder, and checks its own result."""
    monkeypatch.delenv("ROWQ_DB")
    shutil.copy(EXAMPLES / name, ".")
    command("python", Path(name).name)


def test_fastapi(url):
    with TestClient(runpy.run_path(EXAMPLES / "fastapi_signup/main.py")["app"]) as client:
        job = client.post("/users?email=a@example.org").json()["job"]
        assert client.post("/users?email=a@example.org").status_code == 409
        eventually(lambda: client.get(f"/jobs/{job}").json()["value"] == "sent to a@example.org")
        assert client.get(f"/jobs/{job + 1}").status_code == 404


@on("sqlite", *(pytest.param(name, marks=pytest.mark.slow) for name in ("postgres", "mysql")))
def test_the_tests_of_the_fastapi_example(server, url, monkeypatch):
    shutil.copytree(EXAMPLES / "fastapi_signup", ".", dirs_exist_ok=True)
    if server != "sqlite":
        driver = "psycopg" if server == "postgres" else "pymysql"
        monkeypatch.setenv("DATABASE_URL", sqlalchemy_url(url, driver))
    assert "1 passed" in command("pytest")
