"""A login code that comes too late is not sent. A test queue's clock stands in for the outage."""

from datetime import timedelta

import rowq
from rowq.testing import TestQueue

app = rowq.App("sqlite:app.db")
sent: list[str] = []


@app.task
def send(text: str) -> None:
    sent.append(text)


with TestQueue(app) as queue:
    # begin: expire
    code = send.using(expires=timedelta(minutes=10)).push("your login code is 1234")
    send.using(expires=timedelta(hours=24)).push("your invoice is ready")

    queue.jump(timedelta(hours=2))  # the workers are down for too long
    queue.run()  # sends only the second message
    # end: expire
    assert sent == ["your invoice is ready"]
    assert [job.id for job in app.jobs.list(state="expired")] == [code.id]
