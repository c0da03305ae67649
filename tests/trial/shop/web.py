"""The front end: POST /orders saves an order and enqueues its work, in one transaction."""

import json
import time

from django.db import connection, transaction
from django.http import HttpResponse
from django.urls import path

from . import RELEASE, tasks
from .models import Order


@transaction.atomic
def place(request):
    form = json.loads(request.body)
    order, tenant, cents = form["id"], form["tenant"], form["cents"]
    Order.objects.create(id=order, tenant=tenant, cents=cents, release=RELEASE)
    tasks.publish("placed", order)
    tasks.fulfil.using(partition_key=tenant).push(order, cents)
    tasks.confirm.enqueue(tenant, order)
    tasks.ledger_job("deposit").push(order=order, cents=cents)
    tasks.invoice.push(order)
    with connection.cursor() as cursor:  # as an application in any other language would
        cursor.execute(
            "INSERT INTO rowq_jobs (queue, kind, payload) VALUES ('parcels', 'parcel', %s)",
            [json.dumps({"order": order, "cents": cents})],
        )
    if RELEASE >= 2 and order % 4 == 0:
        tasks.send_voucher.enqueue(tenant, order)
        tasks.ledger_job("fee").push(order=order, cents=cents)

    time.sleep(form["hold"])
    if form["fate"] == "invalid":  # found so late that the rollback has to take the jobs back
        transaction.set_rollback(True)
        return HttpResponse(status=422)
    return HttpResponse(status=201)


urlpatterns = [path("orders", place), path("readyz", lambda request: HttpResponse())]
