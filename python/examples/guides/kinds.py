"""Runs two kinds of jobs from one queue, and leaves an unknown kind alone."""

import rowq

app = rowq.App("sqlite:app.db")
log: list[str] = []


# begin: kinds
@app.task(kind="email", max_attempts=8, backoff=(60, 6 * 3600))
def send_email(to: str) -> None:
    log.append(f"mailed {to}")


@app.task(kind="thumbnail", aliases=["resize"], timeout=30)  # "resize" is its former name
def make_thumbnail(file: str) -> None:
    log.append(f"resized {file}")


send_email.push("ada")
app.external("resize").push(file="a.png")
app.external("invoice").push(order=7)  # no handler
with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    worker.wait()
# end: kinds

assert sorted(log) == ["mailed ada", "resized a.png"]
assert [job.kind for job in app.jobs.list(state="due")] == ["invoice"]
