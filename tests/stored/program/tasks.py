"""The tasks of a plain App. ERA is "old" while a dump is written, and "new" in its test."""

import os
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal
from functools import partial

import rowq

DAY, CENTURY = timedelta(days=1), timedelta(days=36_000)
app = rowq.App()
task = partial(app.task, queue="python", keep_result=CENTURY, backoff=(DAY, DAY))


@dataclass
class Receipt:
    note: str
    amount: Decimal
    at: datetime


def did(name, fails_in_era=None):
    with open("ran", "a") as ran:
        ran.write(name + "\n")
    if os.environ["ERA"] == fails_in_era:
        raise OSError(f"{name} has failed")
    return f"{os.environ['ERA']} {name}"


def pay(name: str, amount: Decimal, at: datetime) -> Receipt:
    return Receipt(did(name), amount, at)


def decline(name):
    raise rowq.StepFailed("declined", did(name), {"code": 51})


@task()
def order(name: str, amount: Decimal, at: datetime, naps: bool) -> Receipt:
    job = rowq.current_job()
    receipt = job.step("pay", pay, name, amount, at)
    if naps:
        job.sleep("nap", DAY)
    return receipt


@task()
def echo(text: str):
    return [text, rowq.current_job().headers.get("tenant")]


@task()
def approve():
    job = rowq.current_job()
    return [job.step("ask", did, "python-ask"), job.wait_for_signal("go")]


@task()
def ship():
    job = rowq.current_job()
    packed = job.step("pack", did, "python-pack")
    return [packed, job.step("ship", did, "python-ship", "old")]


@task()
def saga():
    job = rowq.current_job()
    try:
        job.step("charge", decline, "python-charge")
    except rowq.StepFailed as failure:
        job.sleep("nap", DAY)
        return [failure.code, failure.details]


@task()
def parent():
    job = rowq.current_job()
    children = [echo.prepare("early"), echo.prepare("late").using(delay=DAY)]
    push = getattr(job, "push_children", None) or job.push  # its name in the release of format 0
    return [child.get()[0] for child in job.wait_for_jobs(push("push", children))]


def mourn(event):
    did(f"hook-{event.arguments['name']}")


@task(max_attempts=1, on_death=mourn)
def fragile(name: str):
    raise OSError(f"{name} has failed")


@task()
def report(title: str):
    did(title)


app.limit("python", concurrency=50)
app.schedule("python-yearly", report.prepare("python-yearly"), cron="@yearly")
