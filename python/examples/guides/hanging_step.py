"""A provider that hangs ends in a compensation, and a death hook makes up for any other end."""

import asyncio

import rowq
from rowq.testing import TestQueue

app = rowq.App()
refunded: set[str] = set()
CARRIER_TIMEOUT = 0.05


async def charge(order: str) -> None:
    if order == "dies":
        raise rowq.DeadLetter("the card was charged, but the receipt is invalid")


async def call_carrier(order: str) -> None:
    await asyncio.Event().wait()  # it never answers


async def refund(order: str) -> None:
    refunded.add(order)


async def ship(order: str) -> None:
    async with asyncio.timeout(CARRIER_TIMEOUT):  # a hang becomes a failure of this step
        await call_carrier(order)


async def refund_after_death(event: rowq.JobEvent) -> None:
    await refund(event.arguments["order"])  # it must do nothing unless the order is charged


@app.task(on_death=refund_after_death)
async def fulfil(order: str) -> None:
    job = rowq.current_job()
    await job.astep("charge", charge, order)
    try:
        await job.using(max_attempts=2).astep("ship", ship, order)
    except rowq.StepFailed:
        await job.astep("refund", refund, order)


with TestQueue(app) as queue:
    hanging, dying = (fulfil.using(keep_result=True).push(order) for order in ("hangs", "dies"))
    queue.run(raise_errors=False)
    assert (hanging.status().state, dying.status().state) == ("done", "dead")
assert refunded == {"hangs", "dies"}
