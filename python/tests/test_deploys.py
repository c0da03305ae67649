"""New releases, the documented database users, and the commands that start workers."""

import contextlib
import re
import uuid
from pathlib import Path
from urllib.parse import urlsplit

import psycopg
import pymysql
import pytest

import rowq
from conftest import SOON, command, drain, eventually, is_gone, mysql_arguments, on


def test_a_renamed_schedule_goes_on_under_its_new_name_and_a_removed_one_stops(url):
    seen = []

    def release(**schedules):
        app = rowq.App()
        task = app.task(lambda what: seen.append((what, rowq.current_job().headers)), kind="note")
        for name, what in schedules.items():
            app.schedule(name, task.prepare(what), every=1)
        return rowq.Worker(app, rowq.WorkerOptions(workers=1))

    def times(what):
        return [headers["rowq_scheduled_at"] for one, headers in seen if one == what]

    with contextlib.ExitStack() as old:
        old.enter_context(release(before="renamed", removed="removed"))
        with release(after="renamed"):
            eventually(lambda: times("renamed") and times("removed"))
            old.close()
            eventually(lambda: sum(one > max(times("removed")) for one in times("renamed")) > 1)
    assert seen[-1][1]["rowq_schedule"] == "after"


@pytest.fixture
def roles(url, server):
    """An app for each user of the page on privileges."""
    command("rowq", "init")
    page = (Path(__file__).parents[2] / "docs/guides/operations/privileges.md").read_text()
    prefix, apps, is_postgres = f"u{uuid.uuid4().hex[:12]}_", {}, server == "postgres"
    grants = re.findall(r"(?s)```sql\n(.*?);\n```", page)[0 if is_postgres else 1]
    owner = (
        psycopg.connect(url, autocommit=True)
        if is_postgres
        else pymysql.connect(**mysql_arguments(url))
    )
    with owner, contextlib.ExitStack() as cleanup:
        run = owner.cursor().execute
        for role in ("publisher", "worker", "operator", "viewer"):
            user, password = prefix + role, uuid.uuid4().hex
            run(f"CREATE USER {user} {'PASSWORD' if is_postgres else 'IDENTIFIED BY'} '{password}'")
            cleanup.callback(run, f"DROP OWNED BY {user}; " * is_postgres + f"DROP USER {user}")
            if is_postgres:
                schema = run("SELECT current_schema()").fetchone()[0]
                run(f"GRANT USAGE ON SCHEMA {schema} TO {user}")
            address = f"{user}:{password}@{urlsplit(url).netloc.rpartition('@')[2]}"
            apps[role] = rowq.App(urlsplit(url)._replace(netloc=address).geturl())
            cleanup.callback(apps[role].close)
        for statement in re.sub(r"\bjobs_", prefix, grants).split(";"):
            run(statement)
        yield apps


@on("postgres", "mysql", pytest.param("mariadb", marks=pytest.mark.slow))
def test_the_documented_roles_work_with_default_settings(roles, caplog):
    seen, task = [], roles["publisher"].external("note")
    first = task.push(n=1)
    roles["publisher"].push_many([task.prepare(n=2), task.prepare(n=3)])
    assert not caplog.text
    assert roles["viewer"].job(first.id).show().state == "due"
    assert roles["operator"].job(first.id).cancel()
    roles["worker"].task(lambda n: seen.append(n), kind="note")
    drain(roles["worker"])
    assert sorted(seen) == [2, 3]
    assert not re.search("(?i)denied|grant", caplog.text)


def test_reload_follows_changes_and_outlives_a_syntax_error(app, start, monkeypatch):
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    source = "import os, rowq\napp = rowq.App()\napp.task(lambda: [{}, os.getpid()], kind='v')"
    task = app.external("v").using(keep_result=True)
    Path("edited.py").write_text(source.format(1))
    reloader = start("rowq-worker", "edited", "--reload", "--workers", 1, "--poll-interval", "50ms")
    assert task.push().result(SOON)[0] == 1
    Path("edited.py").write_text("def (")
    eventually(lambda: "starts again when a file changes" in Path("log").read_text())
    Path("edited.py").write_text(source.format(2))
    version, process = task.push().result(SOON)
    assert version == 2
    reloader.kill()
    eventually(lambda: is_gone(process))


def test_reload_names_the_package_that_it_needs(url):
    Path("watchfiles.py").write_text("raise ImportError")
    assert "rowq[reload]" in command("rowq-worker", "any", "--reload", status=2)


MANAGE = """
import builtins, os, sys, django
from django.core.management import call_command, execute_from_command_line
os.chdir(os.path.dirname(__file__))
os.environ["DJANGO_SETTINGS_MODULE"], builtins.prepared = "settings", True
django.setup()
if sys.argv[1] == "set_up":
    call_command("migrate", verbosity=0)
    __import__("shop.tasks").tasks.report.enqueue()
    if sys.argv[2:]:
        call_command("rowq_worker", drain=True, workers=1)
else:
    execute_from_command_line()
"""


@pytest.mark.parametrize(
    ("script", "how"),
    [
        ("manage.py", "--drain"),
        ("manage.py", "call_command"),
        pytest.param("manage.py", "--reload", marks=pytest.mark.slow),
        pytest.param("deploy.py", "call_command", marks=pytest.mark.slow),
    ],
)
def test_worker_processes_have_what_manage_py_sets_up(start, script, how):
    Path("project/shop").mkdir(parents=True)
    Path("project", script).write_text(MANAGE)
    Path("project/settings.py").write_text(
        "SECRET_KEY = 'for tests'\n"
        "INSTALLED_APPS = ['rowq.django', 'shop']\n"
        "DATABASES = {'default': {'ENGINE': 'django.db.backends.sqlite3', 'NAME': 'shop.db'}}\n"
        "TASKS = {'default': {'BACKEND': 'rowq.django.Backend'}}\n"
    )
    Path("project/shop/tasks.py").write_text("""
import builtins, django, importlib
@importlib.import_module("django.tasks" if django.VERSION >= (6,) else "django_tasks").task
def report():
    with open("../report", "a") as file:
        file.write(str(hasattr(builtins, "prepared")))
""")
    Path("report").touch()
    if how == "call_command":
        command("python", f"project/{script}", "set_up", "and_work")
    else:
        command("python", f"project/{script}", "set_up")
        worker = start("python", f"project/{script}", "rowq_worker", "--workers=1", how)
        eventually(Path("report").read_text)
        if how == "--reload":
            worker.terminate()
        assert worker.wait(SOON) == 0
    assert Path("report").read_text() == str(script == "manage.py")


def test_the_documented_command_of_ones_own_calls_the_hooks_in_each_process(app):
    page = (Path(__file__).parents[2] / "docs/guides/python/workers.md").read_text()
    Path("work.py").write_text(re.search(r"(?s)```python\n(import argparse.*?)```", page)[1])
    Path("tasks.py").write_text("""
import rowq
app = rowq.App()
app.task(lambda: print("task"), kind="task")
app.on_worker_start(lambda: print("start"))
@app.on_worker_stop
async def stop():
    print("stop")
""")
    app.external("task").push()
    said = command("python", "work.py", "--drain", "--workers", 1)
    assert said.startswith("start") and said.strip().endswith("stop")
    assert [said.count(word) for word in ("start", "task", "stop")] == [1, 1, 1]
