"""Logs from a task, and reads the log back after the job has left the table."""

from datetime import timedelta

import rowq

app = rowq.App("sqlite:app.db")


# begin: find
@app.task(kind="email")
def send(address: str) -> None:
    rowq.current_job().log(f"sent to {address}")


# end: find

send.push("ada@example.org")
with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    assert worker.wait(60)

# begin: find
# Later, in any process:
runs = app.history.runs(search="ada@example.org", since=timedelta(days=2))
for run in runs:
    print(run.job, run.outcome, run.ended_at, run.run_time, run.log)
# end: find

assert [(run.outcome, run.log) for run in runs] == [("succeeded", "sent to ada@example.org\n")]
