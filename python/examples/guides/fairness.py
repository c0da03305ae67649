"""Tenants share one queue, and one tenant's backlog does not delay the others."""

import rowq

app = rowq.App("sqlite:app.db")
order: list[str | None] = []


@app.task(queue="reports")
def make_report(period: str) -> None:
    order.append(rowq.current_job().partition_key)


# begin: fair
app.queue("reports", fair={"gold": 2})  # two jobs per turn; other tenants get one

for tenant in ["bulk", "bulk", "bulk", "bulk", "gold", "gold", "gold", "tiny"]:
    make_report.using(partition_key=tenant).push("monthly")

# max_in_flight is only there so that the order is exact.
with rowq.Worker(app, rowq.WorkerOptions(max_in_flight=1, drain=True)) as worker:
    worker.wait()
# end: fair

assert order == ["bulk", "gold", "gold", "tiny", "bulk", "gold", "bulk", "bulk"], order
