"""What test_examples.py runs in the Django example's shell, beside a worker with one thread."""

import asyncio
import logging
from datetime import timedelta

import pytest
from asgiref.sync import async_to_sync, sync_to_async
from django.contrib.auth.models import User
from django.db import connection, transaction
from django.tasks import task
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils import timezone
from shop.tasks import sign_up, welcome

from conftest import SOON, eventually
from rowq.django import get_app

SESSION_SQL = {
    "postgresql": ("SELECT pg_backend_pid()", "SELECT pg_terminate_backend(%s, 10000)"),
    "mysql": ("SELECT connection_id()", "KILL %s"),
}


@task(takes_context=True, priority=5)
async def count_users(context):
    await sync_to_async(logging.getLogger("shop").info)("counting users")
    return [context.attempt, await User.objects.acount()]


@get_app().task(keep_result=True, max_attempts=1)
def select(sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchone()[0]


@get_app().task(keep_result=True, max_attempts=1)
async def select_async(sql):
    return await sync_to_async(select)(sql)


@task
async def endless():
    await asyncio.Event().wait()


def finished(result):
    eventually(lambda: result.refresh() or result.is_finished)
    return result


def main():
    unique = select.using(unique_key="k", delay=3_600)
    for rolls_back in (True, False):
        with transaction.atomic():
            assert async_to_sync(unique.apush)("").outcome == "inserted"
            assert unique.push("").outcome == "duplicate"
            result = sign_up("ada")
            assert get_app().send_event("signed up")
            with get_app().group("g") as group:
                select.using(group=group).push("SELECT 1")
            transaction.set_rollback(rolls_back)
        for missing in ["", "x" * 999, "9" * 30] + [result.id] * rolls_back:
            with pytest.raises(TaskResultDoesNotExist):
                welcome.get_result(missing)
    assert finished(result).return_value == "Welcome, ada"
    assert [one.value for one in group.results(SOON)] == [1]
    assert result.enqueued_at < result.started_at < result.finished_at and result.attempts == 1
    assert welcome.get_result(result.id).args == result.args

    failed = finished(welcome.enqueue(user_id=999))
    assert (failed.status, failed.attempts) == ("FAILED", 1)
    assert "in welcome" in failed.errors[0].traceback
    assert failed.errors[0].exception_class_path.endswith("User.DoesNotExist")
    later = welcome.using(run_after=timezone.now() + timedelta(hours=1), priority=9).enqueue(1)
    assert finished(asyncio.run(count_users.aenqueue())).return_value == [1, 1]
    assert len(get_app().history.runs(search="INFO shop: counting users")) == 1
    assert welcome.get_result(later.id) == later

    running = endless.enqueue()
    eventually(lambda: running.refresh() or running.status == "RUNNING")
    get_app().job(running.id).cancel()
    assert finished(running).status == "FAILED"

    if connection.vendor in SESSION_SQL:
        identify, kill = SESSION_SQL[connection.vendor]
        session = select.push(identify).result(SOON)
        assert select.push(identify).result(SOON) == session
        connection.cursor().execute(kill, [session])
        assert select.push(identify).result(SOON) != session
        assert len({select_async.push(identify).result(SOON) for _ in "12"}) == 2
