"""Finds out why jobs died, runs some of them again, and cleans up."""

import rowq

app = rowq.App("sqlite:app.db")
REASONS = {"ada": "mail server down", "bob": "mail server down", "nobody": "no such address"}


@app.task(queue="mail", max_attempts=1)
def send(to: str) -> None:
    raise RuntimeError(REASONS[to])


app.push_many([send.prepare(to) for to in REASONS])
with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    assert worker.wait(60)

# begin: operate
for job in app.jobs.list(state="dead"):
    print(job.arguments, job.errors[-1])

redriven = app.jobs.redrive(search="server down")
deleted = app.jobs.delete(state="dead", search="nobody")
# end: operate

assert (redriven, deleted) == (2, 1)
assert [job.state for job in app.jobs.list()] == ["due", "due"]
