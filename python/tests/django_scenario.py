"""What test_django.py runs in the Django example's shell."""

import asyncio
import logging
import threading
from datetime import timedelta

import pytest
from asgiref.sync import async_to_sync, sync_to_async
from django.contrib.auth.models import User
from django.core.cache import caches
from django.db import connection, transaction
from django.utils import timezone
from shop.tasks import sign_up, task, welcome

import rowq
from conftest import SOON, command, drain, eventually
from rowq.django import get_app, job_id, options, schedule
from rowq.django._compat import TaskResultDoesNotExist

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


@task
@options(timeout=0.2)
def time_out_in_a_transaction():
    transaction.atomic().__enter__()  # as if the timeout had struck before the block began
    cursor = connection.cursor()  # the traceback keeps it open
    cursor.execute("SELECT * FROM auth_user")
    threading.Event().wait()


def finished(result):
    eventually(lambda: result.refresh() or result.is_finished)
    return result


def beside_a_worker_with_one_thread():
    unique = select.using(unique_key="k", delay=3_600)
    for rolls_back in (True, False):
        with transaction.atomic():
            assert async_to_sync(unique.apush)("").outcome == "inserted"
            assert unique.push("").outcome == "duplicate"
            result = sign_up("ada")
            result.refresh()
            assert get_app().send_event("signed up")
            with get_app().job_group("g") as group:
                select.using(job_group=group).push("SELECT 1")
            transaction.set_rollback(rolls_back)
        for missing in ["", "x" * 999, "9" * 30] + [result.id] * rolls_back:
            with pytest.raises(TaskResultDoesNotExist):
                welcome.get_result(missing)
    assert finished(result).return_value == "Welcome, ada"
    assert [one.value for one in group.results(SOON)] == [1]
    assert result.enqueued_at < result.started_at < result.finished_at and result.attempts == 1
    assert welcome.get_result(result.id).args == result.args

    assert "Timeout" in finished(time_out_in_a_transaction.enqueue()).errors[0].traceback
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
    assert running.started_at
    get_app().job(job_id(running.id)).cancel()
    assert finished(running).status == "FAILED"

    if connection.vendor in SESSION_SQL:
        identify, kill = SESSION_SQL[connection.vendor]
        session = select.push(identify).result(SOON)
        assert select.push(identify).result(SOON) == session
        connection.cursor().execute(kill, [session])
        assert select.push(identify).result(SOON) != session
        assert len({select_async.push(identify).result(SOON) for _ in "12"}) == 2


@task
@transaction.atomic
def read_and_write():
    User.objects.create(username=str(User.objects.count()))


@task
async def read_and_write_async():
    await read_and_write.acall()


def contend_for_sqlite():
    with transaction.atomic():
        for one in [read_and_write, read_and_write_async] * 50:
            one.enqueue()
    drain(get_app())
    assert User.objects.count() == 100


all_running = threading.Barrier(8)


@task
def hold_a_connection():
    User.objects.count()
    all_running.wait(SOON / 3)


def exceed_the_pool():
    for _ in range(all_running.parties):
        hold_a_connection.enqueue()
    connection.close()
    drain(get_app(), workers=all_running.parties)
    assert get_app().jobs.list() == []


used_caches = []


@task
def use_the_cache(together=False):
    used_caches.append(caches["default"])
    if together:
        all_running.wait(SOON / 3)


@task
async def use_the_cache_async():
    used_caches.append(caches["default"])


def reuse_cache_clients():
    at_start = caches["default"]
    for one in [use_the_cache, use_the_cache_async] * 10:
        one.enqueue()
    drain(get_app(), workers=1)
    assert len(used_caches) == 20
    assert len(set(used_caches)) <= 2  # a hook may run beside the next task
    used_caches.clear()
    for _ in range(all_running.parties):
        use_the_cache.enqueue(together=True)
    drain(get_app(), workers=all_running.parties)
    assert len(set(used_caches) - {at_start}) == all_running.parties


def use_two_backends():
    plain, patient = welcome.enqueue(0), welcome.using(backend="patient").enqueue(0)
    schedule("often", read_and_write, every=1)
    with rowq.Worker(get_app()):
        assert finished(plain).attempts == 1
        eventually(User.objects.exists)
    command("python", "manage.py", "rowq_worker", "--backend=patient", "--drain", "--in-process")
    assert (finished(patient).attempts, patient.backend) == (3, "patient")
    assert patient.started_at < patient.last_attempted_at


def transfer_in_steps():
    attempts = []

    def book(name):
        User.objects.create(username=name)
        attempts.append(name)
        if attempts == ["debit", "bank"]:
            raise ConnectionError

    @get_app().task(keep_result=True, backoff=(0, 0))
    def transfer(in_one_transaction):
        job = rowq.current_job()
        if in_one_transaction:
            with transaction.atomic():
                job.step("debit", book, "debit")
        for name in ("debit", "bank", "credit"):
            job.using(connection=connection).step(name, book, name)

    refused, supported = transfer.push(True), transfer.push(False)
    drain(get_app())
    with pytest.raises(rowq.JobFailedError, match=r"job.using\(connection"):
        refused.result(0)
    supported.result(0)
    assert attempts == ["debit", "bank", "bank", "credit"] and User.objects.count() == 3


def enqueue_a_failure():
    welcome.enqueue(404)
