"""Reserves, charges and ships an order. If a step fails for good, undoes the earlier ones."""

import rowq
from rowq.testing import TestQueue

app = rowq.App("sqlite:shop.db")
calls: dict[str, list[str]] = {}


def call(action: str, order: str) -> None:
    """Stands in for other services. The order "no charge" is refused at the charge."""
    calls.setdefault(order, []).append(action)
    if order == "no charge" and action == "charge":
        raise rowq.StepFailed("declined", "the card has expired")
    if order == f"no {action}":
        raise ConnectionError(f"{action} has failed")


# begin: saga
@app.task
def fulfil(order: str) -> str:
    job = rowq.current_job()
    undo = []
    try:
        job.step("reserve", call, "reserve", order)
        undo.append("release")
        job.step("charge", call, "charge", order)
        undo.append("refund")
        job.using(max_attempts=2, backoff=(3600, 3600)).step("ship", call, "ship", order)
        return "shipped"
    except rowq.StepFailed as failure:
        for action in reversed(undo):
            job.step(action, call, action, order)
        job.sleep("before the apology", 3600)  # the replay after it takes this path again
        return failure.code


# end: saga
if __name__ == "__main__":
    with TestQueue(app) as queue:
        app.push_many(fulfil.prepare(order) for order in ("fine", "no charge", "no ship"))
        queue.run()
    assert calls["fine"] == ["reserve", "charge", "ship"]
    assert calls["no charge"] == ["reserve", "charge", "release"]
    assert calls["no ship"] == ["reserve", "charge", "ship", "ship", "refund", "release"]
