"""Order by key: each customer's events run in order, also when one of them has to be retried."""

import rowq

seen: dict[str, list[str]] = {"ada": [], "grace": []}


def update_account(customer: str, event: str) -> None:
    seen[customer].append(event)
    if (customer, event, rowq.current_job().attempt) == ("ada", "pay", 1):
        raise ConnectionError("the bank is down")


# begin: order
app = rowq.App("sqlite:app.db", table="events", order="key")


@app.task
def apply_event(customer: str, event: str) -> None:
    update_account(customer, event)


for event in ("order", "pay", "ship"):
    apply_event.using(partition_key="ada").push("ada", event)
    apply_event.using(partition_key="grace").push("grace", event)
# end: order

options = rowq.WorkerOptions(workers=4, backoff=(0.05, 0.05), poll_interval=0.02, drain=True)
with rowq.Worker(app, options) as worker:
    assert worker.wait(60)
assert seen == {"ada": ["order", "pay", "pay", "ship"], "grace": ["order", "pay", "ship"]}
