"""Limits a queue to two jobs at once and 50 a second, however many workers there are."""

import time

import rowq

app = rowq.App("sqlite:app.db")
running: set[str] = set()
counts: list[int] = []


def call_provider(to: str) -> None:
    running.add(to)
    counts.append(len(running))
    time.sleep(0.05)
    running.remove(to)


# begin: limit
app.limit("mail", concurrency=2, rate="50/s")


@app.task(queue="mail")
def send_mail(to: str) -> None:
    call_provider(to)


# end: limit

app.push_many(send_mail.prepare(to) for to in "abcdef")
with rowq.Worker(app, rowq.WorkerOptions(workers=8, drain=True)) as worker:
    assert worker.wait(60)
assert len(counts) == 6
assert max(counts) <= 2
