"""The options of the configuration file, and their precedence."""

import argparse
import asyncio
import contextlib
import json
import threading
from pathlib import Path
from urllib.parse import urlsplit

import pytest

import rowq
from conftest import SOON, command, drain, eventually, on


@pytest.fixture
def configured(url):
    with contextlib.ExitStack() as apps:

        def make(text, *arguments, **options):
            Path("rowq.toml").write_text(text)
            made = rowq.App(*arguments, config="rowq.toml", **options)
            return apps.enter_context(contextlib.closing(made))

        yield make


def test_a_file_need_not_describe_the_table(configured, monkeypatch):
    monkeypatch.delenv("ROWQ_DB")
    app = configured('db = "sqlite:own.db"\npool_size = 4')
    job = app.task(lambda: 7, kind="k", keep_result=True).push()
    drain(app)
    assert job.result() == 7
    assert Path("own.db").exists()


def test_a_file_from_windows(configured):
    app = configured("\ufeff[defaults]\r\nmax_attempts = 1\r\n")
    job = app.task(lambda: 1 / 0, kind="k", keep_result=True).push()
    drain(app)
    assert job.status().state == "dead"


def test_the_flags_of_a_worker_are_read_like_those_of_the_cli(url):
    for flag in ("--queue", "--listen", "--dead-letter"):
        assert "the value is empty" in command("rowq-worker", "tasks", flag, "", status=2)
    parser = argparse.ArgumentParser()
    rowq.add_worker_arguments(parser)
    options = parser.parse_args(["--grace", "1 min", "--lease", "1m30s", "--timeout", "1.5"])
    assert (options.grace, options.lease, options.timeout) == (60, 90, 1.5)


@on("postgres", "mariadb")
def test_the_password_command_runs_and_an_argument_overrides_it(configured, url):
    password = urlsplit(url).password
    Path("token").write_text(password or "unused")
    expired, text = url.replace(f":{password}@", ":expired@"), 'password_command = "cat token"'
    app = configured(text, expired)
    app.task(lambda: None, kind="k").push()
    drain(app)
    with pytest.raises(rowq.ConnectError, match="status 3"):
        configured(text, password_command="exit 3").external("k").push()


@pytest.mark.parametrize("argument", [None, 5])
def test_the_code_overrides_the_options_and_those_the_file(configured, argument):
    app = configured("""
        defaults = { table = "own", backoff = "0s..0s", max_attempts = 1 }
        [[subscription]]
        max_attempts = 2
        dead_letter = "failed"
        kind = [{ name = "task" }, { name = "entry", aliases = ["old"], max_attempts = 4 }]
    """)
    attempts = {}

    def fail():
        attempts[rowq.current_job().kind] = rowq.current_job().attempt
        raise OSError

    app.task(fail, kind="plain").push()
    app.task(fail, kind="task", max_attempts=3).push()
    app.task(fail, kind="entry").push()
    app.external("old").push()
    drain(app, max_attempts=argument)
    assert attempts == {"plain": argument or 2, "task": 3} | dict.fromkeys(
        ["entry", "old"], argument or 4
    )
    listed = command("rowq", "--table", "own", "--json", "ls", "--queue", "failed")
    assert len(listed.splitlines()) == 4


def test_each_queue_gets_the_workers_of_its_entry(configured):
    app = configured('subscription = [{ queue = "a", workers = 1 }, { queue = "b", workers = 9 }]')
    together, started = threading.Barrier(10, lambda: started.append("all")), []

    def meet():
        started.append(rowq.current_job().queue)
        if "all" not in started:
            together.wait(SOON)

    for queue in "ab":
        app.push_many([app.task(meet, kind=queue, queue=queue).prepare()] * 9)
    drain(app)
    assert sorted(started[:10]) == list("abbbbbbbbb")


def test_sync_settle_commits_before_the_next_job(configured):
    app = configured("defaults = { sync_settle = true, workers = 1 }")
    earlier = []

    @app.task
    def look():
        earlier.append(app.job(rowq.current_job().id - 1).show())

    app.push_many([look.prepare()] * 100)
    drain(app)
    assert earlier == [None] * 100


def test_the_command_takes_its_service_limits_and_schedules_from_the_file(configured, start):
    configured("""
        listen = "127.0.0.1:0"
        log_format = "json"
        limit = [{ concurrency = 37 }]
        schedule = [{ name = "tick", every = "1s", kind = "k" }]
    """)
    Path("filed.py").write_text(
        "import rowq\napp = rowq.App(config='rowq.toml')\n"
        "app.task(lambda: open('ran', 'w').close(), kind='k')"
    )
    worker = start(
        "rowq-worker", "filed", "--workers", 1, "--backoff", "1..5m", "--max-attempts", "unlimited"
    )
    eventually(Path("ran").exists)
    worker.terminate()
    assert worker.wait(SOON) == 0
    assert "37" in command("rowq", "limit")
    log = [json.loads(line)["message"] for line in Path("log").read_text().splitlines()]
    assert any("127.0.0.1" in message for message in log)


def test_what_python_cannot_do_is_refused(configured):
    app = configured("[[subscription]]\nbatch = 5")
    app.task(lambda: None, kind="k")
    with pytest.raises(rowq.ConfigError, match=r"toml: .* batch"):
        drain(app)
    with pytest.raises(rowq.ConfigError, match="pool_size must be a whole number"):
        rowq.App(pool_size=1.5)
    with pytest.raises(rowq.ConfigError, match="no option lease"):
        rowq.App(lease=1)


@pytest.mark.parametrize(
    ("queues", "is_async"), [(["a"], False), (["a"], True), (["a", "b", "own"], False)]
)
def test_a_worker_reports_its_busy_threads(configured, queues, is_async):
    app = configured('subscription = [{ queue = "own", workers = 2 }]')
    finish = threading.Event()

    def block():
        finish.wait(SOON)

    async def block_async():
        await asyncio.to_thread(block)

    task = app.task(block_async if is_async else block, kind="k", queue="a")
    for _ in range(8):
        task.push()
    sharing = queues[:2]
    with rowq.Worker(app, rowq.WorkerOptions(queues=queues)):
        try:
            eventually(lambda: command("rowq", "workers").count("8/8") == len(sharing))
            job = task.using(queue=sharing[-1]).push()
            eventually(lambda: "All 8 workers" in command("rowq", "explain", job.id))
        finally:
            finish.set()
