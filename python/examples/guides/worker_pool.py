"""One pool of workers serves three queues, by priority and by weight."""

import time

import rowq

app = rowq.App("sqlite:app.db")
order: list[str] = []


@app.task(queue="urgent")
def note() -> None:
    order.append(rowq.current_job().queue)


names = ["reports"] * 2 + ["emails"] * 4 + ["urgent"] * 2
app.push_many(note.using(queue=name).prepare() for name in names)

begin = time.monotonic()
# begin: pool
app.queue("urgent", priority=0)
app.queue("emails", priority=1, weight=2)
app.queue("reports", priority=1)

with rowq.Worker(app, rowq.WorkerOptions(workers=1, drain=True)) as worker:
    worker.wait()
# end: pool

assert len(order) == 8
# A claim that stalls for 3 s gives up its turn.
assert time.monotonic() - begin >= 3 or order[:2] == ["urgent", "urgent"], order
