from tasks import did

import rowq
from rowq.django import options, schedule

try:
    from django.tasks import task
except ImportError:  # Django 5.2
    from django_tasks import task


@task(queue_name="django")
def welcome(name):
    return f"Welcome, {name}"


@task(queue_name="django")
def refuse(name):
    raise ValueError(f"not {name}")


@task(queue_name="django")
@options(unique_key=lambda domain: domain)
def clean(domain):
    return {"cleaned": domain}


@task(queue_name="django")
def remind():
    job = rowq.current_job()
    first = job.step("first", did, "django-first")
    job.sleep("nap", 86_400)
    return [first, job.step("second", did, "django-second")]


@task(queue_name="django")
def report(title):
    did(title)


schedule("django-yearly", report, args=["django-yearly"], cron="@yearly")
