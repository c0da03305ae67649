"""Enqueues a job every second and another every night, and stops after the first job."""

import threading

import rowq

app = rowq.App("sqlite:app.db")
synced = threading.Event()


# begin: declare
@app.task
def perform(task: str) -> None:
    print(task, "for", rowq.current_job().headers["rowq_scheduled_at"])


app.schedule("nightly", perform.prepare("report"), cron="30 2 * * *", time_zone="Europe/Berlin")
app.schedule("sync", perform.prepare("inbox"), every=1, overlap="skip")
# end: declare


@app.on_success
def note(event: rowq.JobEvent) -> None:
    if event.arguments == {"task": "inbox"}:
        synced.set()


with rowq.Worker(app):
    assert synced.wait(60)
