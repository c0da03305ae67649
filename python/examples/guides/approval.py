"""Pays an expense once it is approved. The test queue skips the days that this would take."""

from datetime import timedelta

import rowq
from rowq.testing import TestQueue

app = rowq.App()
requests: list[str] = []


def mail_manager(expense: str) -> None:
    requests.append(expense)


def transfer(expense: str) -> str:
    return f"receipt for {expense}"


# begin: handler
@app.task(queue="expenses", keep_result=True)
def pay(expense: str) -> str:
    job = rowq.current_job()
    job.step("ask", mail_manager, expense)  # calls mail_manager(expense)

    try:
        approver = job.wait_for_event(f"approved:{expense}", timeout=timedelta(days=3))
    except rowq.WaitTimeoutError:
        return "expired"

    job.sleep("time to object", timedelta(days=1))
    receipt = job.step("pay", transfer, expense)
    return f"{receipt}, approved by {approver}"


# end: handler

with TestQueue(app) as queue:
    train, yacht = pay.push("train"), pay.push("yacht")
    queue.run()
    assert train.status().state == yacht.status().state == "pending"

    # begin: approve
    app.send_event("approved:train", "ada")
    # end: approve
    queue.advance(timedelta(days=3))

    assert train.result(0) == "receipt for train, approved by ada"
    assert yacht.result(0) == "expired"
    assert sorted(requests) == ["train", "yacht"], "each asked only once"
