"""Adds the job to each line that a task logs with structlog."""

import contextlib

import structlog

import rowq

app = rowq.App("sqlite:app.db")
captured = structlog.testing.LogCapture()
structlog.configure([structlog.contextvars.merge_contextvars, captured])


@app.run_middleware
def name_the_job(job: rowq.Delivery) -> contextlib.AbstractContextManager[object]:
    return structlog.contextvars.bound_contextvars(job_id=job.id, job_kind=job.kind)


job = app.task(lambda: structlog.get_logger().info("sent"), kind="mail").push()
with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    assert worker.wait(60)
assert [(one["job_id"], one["job_kind"]) for one in captured.entries] == [(job.id, "mail")]
