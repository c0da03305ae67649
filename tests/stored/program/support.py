"""What fill.py and verify.py share. They run in a copy of this folder, on the database ROWQ_DB."""

import contextlib
import json
import os
import subprocess
import time
from importlib import import_module
from pathlib import Path

from django import setup
from django.db import connection

import rowq

# The CLI itself starts much sooner than the script that wraps it.
os.environ["PATH"] = f"{Path(rowq.__file__).with_name('bin')}:{os.environ['PATH']}"
os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
setup()
tasks, django = import_module("tasks"), import_module("shop.tasks")  # they need those settings

WORK = ["rowq", "work", "--quiet", "--exec", 'eval "$(cat)"']  # each payload is a script
LETTERS = ["--config", "rowq.toml", "--table", "letters"]
PYTHON_WORKERS = [
    ["rowq-worker", "tasks", "--workers", "1"],
    ["python", "manage.py", "rowq_worker", "--workers", "1"],
]


def cli(*arguments):
    """Runs rowq, and returns the objects that it prints."""
    command = ["rowq", "--json", *map(str, arguments)]
    output = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    return [json.loads(line) for line in output.splitlines()]


def sql(statement, *parameters):
    with connection.cursor() as cursor:
        cursor.execute(statement, parameters or None)
        return list(cursor.fetchall()) if cursor.description else []


def states():
    """Returns the state of each job that has a row, by its id."""
    return {job["id"]: job["state"] for job in cli("ls", "--limit", 1000)}


def until(read, expected):
    deadline = time.monotonic() + 90
    while (found := read()) != expected:
        assert time.monotonic() < deadline, f"expected {expected}, but found {found}"
        time.sleep(0.1)


@contextlib.contextmanager
def running(*commands):
    workers = [subprocess.Popen(command) for command in commands]
    try:
        yield
    finally:
        for worker in workers:
            worker.terminate()
        for worker in workers:
            worker.wait()
