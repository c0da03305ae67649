"""One thread waits for a hundred slow responses concurrently."""

import asyncio

import rowq

app = rowq.App("sqlite:app.db")
everyone = asyncio.Barrier(100)
answers: list[str] = []


async def ask(question: str) -> str:
    """Stands in for a slow server. It answers only once all requests are open at the same time."""
    await everyone.wait()
    return question + "!"


# begin: handler
@app.task
async def handler(question: str) -> None:
    answers.append(await ask(question))


app.push_many(handler.prepare("well") for _ in range(100))
with rowq.Worker(app, rowq.WorkerOptions(workers=100, drain=True)) as worker:
    worker.wait(timeout=60)
# end: handler

assert answers == ["well!"] * 100
