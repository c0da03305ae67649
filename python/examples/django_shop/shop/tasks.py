from django.contrib.auth.models import User
from django.db import transaction
from django.tasks import task


@task
def welcome(user_id):
    return f"Welcome, {User.objects.get(pk=user_id).username}"


@transaction.atomic
def sign_up(name):
    user = User.objects.create(username=name)
    return welcome.enqueue(user.pk)  # commits with the user; no on_commit() is needed
