"""Queues and limits that Python declares, and actions on many jobs."""

import json
import runpy
from pathlib import Path

import pytest

import rowq
from conftest import command, drain, eventually, on


def test_priority_and_limits(url):
    app, runs = runpy.run_path(Path(__file__).parents[1] / "examples/queues.py")["app"], []

    @app.task
    def note(name):
        runs.append(name)

    names = ["default", "reports", "payments"] * 20
    app.push_many(note.using(queue=name).prepare(name) for name in names)
    drain(app, workers=1)
    assert runs[:20] == ["payments"] * 20
    assert "100/" in command("rowq", "limit")


def test_a_burst(app):

    @app.task
    def nothing():
        pass

    app.limit(rate="10/h", burst=7)
    drain(app)
    assert json.loads(command("rowq", "--json", "limit"))["burst"] == 7


@pytest.mark.parametrize("how", ["key", "test queue", "queue"])
def test_order(url, how, rowq_queue):
    app, runs = rowq.App(order=None if how == "queue" else "key"), []
    if how == "queue":
        app.queue("default", order="queue")

    @app.task(backoff=(0.1, 0.1))
    def note(name):
        assert name != "first" or rowq.current_job().attempt == 2
        runs.append(name)

    queue = how == "test queue" and rowq_queue(app)
    app.push_many(map(note.using(partition_key=1).prepare, ["first", "second"]))
    queue.run(raise_errors=False) if queue else drain(app)
    assert runs == ["first", "second"]


def test_weights(app):
    app.queue("heavy", weight=3)
    runs = []

    @app.task
    def note():
        runs.append(rowq.current_job().queue)

    app.push_many(note.using(queue=name).prepare() for name in ["heavy", "default"] * 60)
    drain(app, workers=1, max_attempts=1)  # no prefetching, which would make the turns longer
    assert 38 <= runs[:60].count("heavy") <= 52


def test_retention(app):
    app.queue("default", keep_dead=0.001)
    job = app.task(lambda: 1 / 0, kind="fail", max_attempts=1).push()
    drain(app)
    with rowq.Worker(app):
        eventually(lambda: job.show() is None)


@on()
def test_listing_cancelling_and_redriving(app):
    fail = app.task(lambda name: 1 / 0, kind="fail", aliases=["old"], max_attempts=1)
    ada, bob = fail.push("ada"), app.external("old").push(name="bob")
    drain(app)
    app.push_many([app.external("other").using(delay=600).prepare()] * 1_001)
    assert len(app.jobs.list(limit=2_000, state="scheduled")) == 1_001
    [found] = app.jobs.list(kind=fail, search='"bob"')
    assert (found.id, found.state, found.arguments) == (bob.id, "dead", {"name": "bob"})
    assert app.jobs.delete(ids=[]) == 0
    assert app.jobs.redrive(kind=fail, dry_run=True) == 2
    assert (ada.redrive(), ada.redrive(), app.jobs.redrive(kind=fail)) == (True, False, 1)
    assert app.jobs.retry_now(state="scheduled") == 1_001
    assert app.jobs.cancel(ids=[ada]) == app.jobs.delete(state="cancelled") == 1


def test_a_dead_letter_is_an_ordinary_job_until_it_is_redriven(app):
    app.queue("default", dead_letter="failed")
    job = app.task(lambda: 1 / 0, kind="fail", max_attempts=1).push()
    drain(app, queues=["default"])
    assert (job.show().queue, job.show().state) == ("failed", "due")
    assert app.jobs.delete(state="dead") == 0
    assert app.jobs.redrive_from("failed", kind="fail") == 1
    assert job.show().queue == "default"


@pytest.mark.parametrize(
    "mistake",
    [
        lambda app: app.jobs.delete(),
        lambda app: app.jobs.cancel(queue="default", kind=None),
        lambda app: app.jobs.list(state="failed"),
        lambda app: app.queue("q", order="fifo"),
        lambda app: app.queue("q", weight=0),
        lambda app: app.queue("q", max_attempts=3),
        lambda app: app.jobs.list(cursor="page 2"),
        lambda app: app.limit("q"),
        lambda app: app.limit("q", rate="fast"),
        lambda app: app.limit("q", concurrency=1, burst=5),
    ],
)
def test_mistakes(app, mistake):
    with pytest.raises(rowq.ConfigError):
        mistake(app)


def test_paging(app):
    task = app.task(lambda: None, kind="new", aliases=["old"])
    pushed = app.push_many([task.prepare()] * 3 + [app.external("old").prepare()] * 4)
    pages = [app.jobs.list(kind=task, limit=2)]
    while cursor := pages[-1].next_cursor:
        pages.append(app.jobs.list(kind=task, limit=2, cursor=cursor))
    assert [job.id for page in pages for job in page] == [job.id for job in pushed]
