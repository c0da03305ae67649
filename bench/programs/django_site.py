"""A Django project with one task, in one module. The database is that of BENCH_URL."""

# mypy: allow-untyped-calls, allow-untyped-decorators
# The notes and Django have no annotations.

import os
import sys
import time
from urllib.parse import urlsplit

import django
from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import transaction
from django.tasks import task
from program import count_jobs, produce

if not settings.configured:
    url = urlsplit(os.environ["BENCH_URL"])
    database = {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": url.path[1:],
        "USER": url.username,
    }
    database |= {"PASSWORD": url.password, "HOST": url.hostname, "PORT": str(url.port)}
    backend = {"BACKEND": "rowq.django.Backend", "OPTIONS": {"IMPORTS": ["django_site"]}}
    settings.configure(
        SECRET_KEY="for the benchmarks only",
        INSTALLED_APPS=["rowq.django"],
        DATABASES={"default": database},
        TASKS={"default": backend},
    )
    django.setup()


@task
def work(_pushed: float, _text: str) -> None:
    count_jobs()


def push_many(text: str, jobs: int) -> None:
    with transaction.atomic():
        for _ in range(jobs):
            work.enqueue(time.time(), text)


def main() -> None:
    if sys.argv[1] in ("fill", "push"):
        produce(lambda text: work.enqueue(time.time(), text), push_many)
    else:
        execute_from_command_line(sys.argv)
