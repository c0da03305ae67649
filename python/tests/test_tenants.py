"""Pauses, limits and filters for one partition key."""

import asyncio
import json
from datetime import UTC, datetime, timedelta

import pytest

import rowq
from conftest import command, drain, eventually, on


@pytest.fixture
def runs():
    return []


@pytest.fixture
def push(app, runs):
    @app.task
    def note(key):
        runs.append(key)

    return lambda *keys: [note.using(partition_key=key).push(key) for key in keys]


@on("sqlite", "postgres", "mysql")
def test_a_paused_key_waits(app, push, runs):
    push(7, 7, "other")
    assert app.control.pause(partition_key=7, duration=timedelta(minutes=10))
    with rowq.Worker(app):
        eventually(lambda: runs)
    assert runs == ["other"]
    [key] = app.control.held_keys()
    assert (key.queue, key.partition_key, key.jobs, key.hold) == ("default", "7", 2, "paused")
    assert timedelta(minutes=8) < key.until - datetime.now(UTC) < timedelta(minutes=11)
    assert not app.control.resume()
    assert asyncio.run(app.control.aresume(partition_key="7"))
    drain(app)
    assert runs == ["other", 7, 7]


def test_a_missing_key_does_not_stand_for_all_keys(app):
    for call in (app.control.pause, app.control.resume, app.control.delete_limit, app.jobs.delete):
        for key in (None, ""):
            with pytest.raises(rowq.ConfigError):
                call(partition_key=key)
    with pytest.raises(rowq.ConfigError, match="partition_key"):
        app.limit(concurrency=1, partition_key=None)


def test_the_jobs_of_a_key(app, push):
    push(7, 7, 70)
    assert [job.partition_key for job in app.jobs.list(partition_key=7)] == ["7", "7"]
    assert [key.partition_key for key in app.control.largest_keys(limit=1)] == ["7"]
    assert app.jobs.delete(partition_key=7) == 2


def test_the_limit_of_a_key(app, push):
    def limits():
        lines = command("rowq", "--json", "limit").splitlines()
        return {one.get("partition_key"): one["concurrency"] for one in map(json.loads, lines)}

    app.limit(concurrency=1, per_partition_key=True)
    app.limit(concurrency=2, partition_key="silver")
    app.limit(concurrency=3, partition_key="gold")
    drain(app)
    app.control.set_limit(concurrency=9, partition_key="gold")
    assert limits() == {None: 1, "silver": 2, "gold": 9}
    assert app.control.delete_limit(partition_key="gold")
    assert limits()["gold"] == 3


@pytest.mark.parametrize("in_step", [False, True])
def test_a_task_pauses_its_key(app, runs, in_step):
    def refuse():
        raise rowq.Snooze(300, pause="key")

    @app.task(max_attempts=1)
    def deliver(key):
        runs.append(key)
        if key == "down":
            rowq.current_job().step("send", refuse) if in_step else refuse()

    for key in ["down"] * 20 + ["up"]:
        deliver.using(partition_key=key).push(key)
    with rowq.Worker(app, rowq.WorkerOptions(workers=1)):
        eventually(lambda: "up" in runs)
    assert runs == ["down", "up"]
    assert [key.hold for key in app.control.held_keys()] == ["paused_by_handler"]
    assert not app.jobs.list(state="dead")


def test_an_unknown_scope_is_refused():
    with pytest.raises(rowq.ConfigError, match="pause"):
        rowq.Snooze(1, pause=True)
