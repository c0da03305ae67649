"""Drops duplicate jobs, merges a burst of changes into one job, and allows one job a day."""

from datetime import timedelta

import rowq
from rowq.testing import TestQueue

app = rowq.App()
sent: list[str] = []
indexed: list[str] = []


@app.task(queue="mail")
def send_mail(text: str) -> None:
    sent.append(text)


@app.task(queue="index")
def index_page(text: str) -> None:
    indexed.append(text)


with TestQueue(app) as queue:
    # begin: duplicate
    first = send_mail.using(unique_key="invoice-42").push("invoice 42")  # outcome: "inserted"
    again = send_mail.using(unique_key="invoice-42").push("invoice 42")  # "duplicate", first.id
    # end: duplicate
    assert (first.outcome, again.outcome, again.id) == ("inserted", "duplicate", first.id)

    # begin: debounce
    debounced = index_page.using(unique_key="page-7", on_conflict="replace", delay=10)
    for text in ("H", "Hel", "Hello"):
        debounced.push(text)
    # end: debounce
    queue.run()
    assert indexed == ["Hello"]

    for _ in range(2):
        daily = send_mail.using(unique_key="digest-ada", unique_window=timedelta(days=1))
        daily.push("digest for ada")
        queue.run()
    assert sent == ["invoice 42", "digest for ada"], "the window outlasts its job"
