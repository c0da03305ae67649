"""The shop's saga, tasks, limits and schedules."""

import os
from datetime import datetime
from urllib.error import HTTPError
from urllib.request import urlopen

from django.db import transaction
from django.tasks import task

import rowq
from rowq.django import get_app, options, schedule

from . import RELEASE
from .models import Entry, Order, Tick

app = get_app()
app.limit("orders", concurrency=5)
app.limit("orders", concurrency=2, per_partition_key=True)
app.limit("mail", rate="1/s", per_partition_key=True)


class Refused(Exception):
    """A service has said no, and the saga must compensate."""


def call(action: str, order: int) -> None:
    try:
        urlopen(f"{os.environ['SHOP_SERVICES']}/{action}/{order}/{os.getpid()}", b"", 60).close()
    except HTTPError as error:
        if error.code == 402:
            raise Refused(action) from None
        raise


def ledger_job(account: str) -> rowq.Task:
    """Returns the task with which the C++ workers book an entry."""
    return app.external(account, queue="ledger")


def publish(event: str, order: int) -> None:
    get_app("outbox").external(event).using(partition_key=order).push(order=order)


@transaction.atomic
def close(order: int, state: str) -> None:
    """A Python task cannot write in its job's transaction, so the state guards against a repeat.

    The guard lets the other state through, so that a saga that takes both paths books both.
    """
    if Order.objects.filter(id=order).exclude(state=state).update(state=state):
        Entry.objects.create(order_id=order, account=state, cents=Order.objects.get(id=order).cents)
        publish(state, order)


@app.task(queue="orders")
def fulfil(order: int, cents: int) -> None:
    job = rowq.current_job()
    patiently = job.using(max_attempts=10, retry_on=OSError)
    undo = []
    try:
        patiently.step("reserve", call, "reserve", order)
        undo.append("release")
        if RELEASE >= 2 and job.added("screen"):
            patiently.step("screen", call, "screen", order)
        patiently.step("charge", call, "charge", order)
        undo.append("refund")
        job.sleep("packing", 3)
        patiently.step("ship", call, "ship", order)
    except rowq.StepFailed as failure:
        if failure.code != Refused.__name__:
            raise
        for action in reversed(undo):
            patiently.step(action, call, action, order)
        job.sleep("before the apology", 10)  # the replay must take this path again
        job.step("cancel", close, order, "cancelled")
    else:
        job.push("commission", [ledger_job("commission").prepare(order=order, cents=cents)])
        job.step("complete", close, order, "shipped")


def mail_task(**more):
    """Declares a Django task whose first argument is the tenant."""
    retrying = options(max_attempts=25, partition_key=lambda tenant, order: tenant, **more)
    return lambda function: task(queue_name="mail")(retrying(function))


if RELEASE < 3:

    @mail_task()
    def send_receipt(tenant, order):
        call("receipt", Order.objects.get(id=order).id)

    confirm = send_receipt
else:

    @mail_task(aliases=["shop.tasks.send_receipt"])
    def send_confirmation(tenant, order):
        call("receipt", Order.objects.get(id=order).id)

    confirm = send_confirmation

if RELEASE >= 2:

    @mail_task()
    def send_voucher(tenant, order):
        call("voucher", order)


@task(queue_name="mail")
@options(max_attempts=25)
def digest():
    job = rowq.current_job()
    time = datetime.fromisoformat(job.headers["rowq_scheduled_at"]).timestamp()
    Tick.objects.create(schedule="digest", time=time, job=job.id)


books = ledger_job("close-books").prepare()
app.schedule("books", books, every=10 if RELEASE < 3 else 6, missed="all")
if RELEASE < 3:
    schedule("digest", digest, cron="* * * * *")
