from django.contrib.auth.models import User
from django.db import transaction

from rowq.django import options, schedule

try:
    from django.tasks import task
except ImportError:  # Django 5.2
    from django_tasks import task


@task
def welcome(user_id):
    return f"Welcome, {User.objects.get(pk=user_id).username}"


@transaction.atomic
def sign_up(name):
    user = User.objects.create(username=name)
    return welcome.enqueue(user.pk)  # commits with the user; no on_commit() is needed


@task
@options(max_attempts=5, timeout=60, unique_key=lambda domain: domain)
def remove_users(domain):
    User.objects.filter(email__endswith=f"@{domain}").delete()


schedule("remove-demo-users", remove_users, args=["example.org"], cron="@daily")
