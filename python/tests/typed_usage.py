"""Checked by `mypy --strict`, which also reports each `ignore` that is not needed."""

from typing import assert_type

import rowq

app = rowq.App()


@app.task
def add(a: int, b: int = 0) -> int:
    return a + b


@app.task(timeout=5)
async def fetch(url: str) -> list[str]:
    return [url]


async def usage(job: rowq.Delivery) -> None:
    assert_type(add(1), int)
    assert_type(add.using(delay=3).push(1, b=2).result(), int)
    assert_type(await (await fetch.apush("x")).aresult(), list[str])
    assert_type(app.push_many([fetch.prepare("x")]), list[rowq.Job[list[str]]])
    assert_type(job.step("sum", add, 1), int)
    assert_type((await job.await_for_jobs(await job.apush("x", [add.prepare(1)])))[0].get(), int)
    assert_type(await add.push(1).acancel(), bool)
    add.push("1")  # type: ignore[arg-type]
    add.using(countdown=3)  # type: ignore[call-arg]
    fetch.push()  # type: ignore[call-overload]
