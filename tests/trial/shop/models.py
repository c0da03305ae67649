"""The shop's tables. Entries and ticks have no unique constraint, so that repeats show."""

from django.db import models


class Order(models.Model):
    id = models.BigIntegerField(primary_key=True)
    tenant = models.TextField()
    cents = models.IntegerField()
    release = models.IntegerField()
    state = models.TextField(default="placed")


class Entry(models.Model):
    order_id = models.BigIntegerField()
    account = models.TextField()
    cents = models.IntegerField()
    time = models.FloatField()


class Tick(models.Model):
    schedule = models.TextField()
    time = models.BigIntegerField()
    job = models.TextField()
