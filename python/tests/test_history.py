"""The history of runs, and what tasks log into it."""

import asyncio
import json
import logging
import os
import threading
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

import rowq
from conftest import SOON, command, drain, eventually, on


@on("sqlite", "postgres")
def test_a_finished_job_is_found_and_pushed_again(app):
    @app.task(kind="email", backoff=(0.01, 0.01))
    def email(to):
        rowq.current_job().log(f"sending to {to} \udc80")
        assert to == "bob" or rowq.current_job().attempt > 1

    job, _ = email.using(partition_key=7, headers={"h": "i"}).push("ada"), email.push("bob")
    with pytest.raises(rowq.ConfigError, match="run twice"):
        job.push_again()
    drain(app)
    last, first = job.runs()
    assert (first.outcome, last.outcome, last.attempt) == ("failed", "succeeded", 2)
    assert (last.arguments, last.headers["h"]) == ({"to": "ada"}, "i")
    assert last.log == "sending to ada ?\n" and "AssertionError" in first.error
    assert last.started_at + last.run_time == last.ended_at <= datetime.now(UTC)
    runs = app.history.runs
    assert runs(search="to ada", outcome="succeeded", since=timedelta(days=1)) == [last]
    assert asyncio.run(app.history.aruns(key="7", until=last.ended_at)) == [first]
    assert [(one.kind, one.runs, one.failed) for one in app.history.stats()] == [("email", 3, 1)]
    for wrong in ({"outcome": "fine"}, {"serch": "a"}, {"limit": 0}, {"since": "x"}, {"kind": 1}):
        with pytest.raises(rowq.ConfigError):
            runs(**wrong)

    app.history.set("default", log_bytes=0)
    app.history.set(max_age=3_600)
    again = job.push_again()
    drain(app)
    assert (again.runs()[0].arguments, again.runs()[0].log) == ({"to": "ada"}, "")
    app.history.reset("default")
    settings = app.history.settings("default")
    assert (settings.log_bytes, settings.max_age) == (4_096, timedelta(hours=1))
    with pytest.raises(rowq.NotFoundError):
        app.job(99).push_again()

    app.history.set(payload_bytes=3, max_bytes=50_000)
    assert app.history.settings().max_bytes == 50_000
    email.push("bob")
    drain(app)
    with pytest.warns(UserWarning, match="were cut"):
        assert len(runs(search="TO BOB")) == 2


def test_concurrent_tasks_each_get_their_own_records_after_the_filters(app, capsys):
    def scrub(record):
        record.msg = record.msg.replace("hunter2", "***")
        return True

    log = logging.Logger("shop", logging.INFO)
    for handler in rowq.RunLogHandler(), logging.StreamHandler():
        handler.addFilter(scrub)
        log.addHandler(handler)
    log.addFilter(lambda record: record.msg != "filtered")
    together = threading.Barrier(4)

    @app.task
    def plain(n):
        together.wait(SOON)
        log.debug("too detailed")
        log.info("filtered")
        log.info("hunter2 %s", n)

    @app.task
    async def coroutine(n):
        await asyncio.gather(asyncio.to_thread(plain.function, n))

    jobs = [task.push(n) for n, task in enumerate([plain, coroutine] * 2)]
    drain(app, workers=4)
    lines = [f"*** {n}" for n in range(4)]
    assert [job.runs()[0].log.partition(" INFO shop: ")[2].strip() for job in jobs] == lines
    assert sorted(capsys.readouterr().err.splitlines()) == lines


def test_a_worker_stores_no_log_unless_asked_and_leaves_logging_as_it_is(app):
    log = logging.Logger("shop", logging.INFO)
    log.addHandler(logging.StreamHandler())
    job = app.task(lambda: log.warning("the password is hunter2")).push()
    drain(app)
    assert job.runs()[0].log == ""
    assert logging.Logger.callHandlers.__module__ == "logging"


def test_the_run_log_handler_obeys_its_level_filter_and_formatter(app):
    class Masking(logging.Formatter):
        def format(self, record):
            return super().format(record).replace("hunter2", "***")

    log, handler = logging.Logger("shop", logging.INFO), rowq.RunLogHandler(logging.WARNING)
    handler.setFormatter(Masking("%(rowq_id)s %(message)s"))
    handler.addFilter(rowq.JobLogFilter())
    handler.addFilter(lambda record: "token" not in record.msg)
    log.addHandler(handler)

    @app.task
    def task():
        log.info("below the level")
        log.error("token 123")
        log.error("password %s", "hunter2")

    job = task.push()
    log.error("outside a task")
    drain(app)
    assert job.runs()[0].log == f"{job.id} password ***\n"


@pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning")
def test_the_run_log_handler_ignores_a_tasks_forked_child(app):
    log, handler = logging.Logger("shop"), rowq.RunLogHandler()
    handler.handleError = lambda record: os._exit(1)
    log.addHandler(handler)

    @app.task(keep_result=True)
    def task():
        if (child := os.fork()) == 0:
            log.error("in the child")
            os._exit(0)
        return os.waitpid(child, 0)[1]

    job = task.push()
    drain(app)
    assert (job.result(0), job.runs()[0].log) == (0, "")


def test_a_worker_command_stores_nothing_once_the_app_has_changed_its_handler(app, start):
    Path("mail.py").write_text("""
import logging, rowq
app = rowq.App()
@app.task
def send():
    logging.root.handlers[0].setFormatter(logging.Formatter("%(name)s: masked"))
    logging.getLogger("shop.mail").warning("hunter2")
""")
    job = app.external("mail.send").push()
    assert start("rowq-worker", "mail", "--workers", 1, "--drain").wait(SOON) == 0
    assert job.runs()[0].log == ""


@pytest.mark.parametrize("logger", ["", "shop"])
@pytest.mark.parametrize("when", ["configure()", "app.on_worker_start(configure)"])
def test_a_worker_command_stores_nothing_that_the_app_handles(app, start, logger, when):
    Path("mail.py").write_text(f"""
import logging, rowq
app = rowq.App()
def configure(): logging.getLogger({logger!r}).addHandler(logging.FileHandler("masked"))
{when}
@app.task
def send(): logging.getLogger("shop.mail").warning("hunter2")
""")
    job = app.external("mail.send").push()
    assert start("rowq-worker", "mail", "--workers", 1, "--drain").wait(SOON) == 0
    assert "hunter2" in Path("masked").read_text()
    assert job.runs()[0].log == ""


def test_a_shutdown_is_recorded_as_an_interruption_with_the_log(app):
    started, log = threading.Event(), logging.Logger("shop")
    log.addHandler(rowq.RunLogHandler())

    @app.task
    async def endless():
        log.warning("halfway")
        started.set()
        await asyncio.Event().wait()

    job = endless.push()
    with rowq.Worker(app, rowq.WorkerOptions(grace=0)):
        assert started.wait(SOON)
    (run,) = eventually(job.runs)
    assert (run.outcome, job.show().attempt) == ("interrupted", 1) and "halfway" in run.log


@pytest.mark.parametrize("log_format", ["text", "json"])
def test_a_worker_without_log_settings_keeps_info_and_prints_the_id(app, start, log_format):
    Path("mail.py").write_text(
        "import logging, rowq\napp = rowq.App()\n@app.task\ndef send(): logging.info('sent')"
    )
    job = app.external("mail.send").push()
    assert (
        start("rowq-worker", "mail", "--workers", 1, "--drain", "--log-format", log_format).wait(
            SOON
        )
        == 0
    )
    (line,) = (line for line in Path("log").read_text().splitlines() if "sent" in line)
    assert json.loads(line)["id"] == 1 if log_format == "json" else "[job 1]: sent" in line
    assert "INFO root: sent" in command("rowq", "history", job.id)
