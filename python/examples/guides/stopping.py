"""Graceful shutdown: a task is asked to stop, and its job uses no attempt."""

import threading
import time

import rowq

app = rowq.App("sqlite:app.db")
has_started = threading.Event()


def export_next_page(report: str) -> bool:
    """Stands in for a report that has no last page."""
    has_started.set()
    time.sleep(0.005)
    return True


def serve_requests() -> None:
    assert has_started.wait(60)


# begin: stop
@app.task
def export_report(report: str) -> None:
    while export_next_page(report):
        rowq.current_job().raise_if_stop_requested()  # uses no attempt


# end: stop
job = export_report.push("yearly")

# begin: stop
with rowq.Worker(app, rowq.WorkerOptions(grace=10)) as worker:  # stops at the end of the block
    serve_requests()  # your program's own main loop
# end: stop

assert worker.wait(60)
row = job.show()
assert row and (row.state, row.attempt) == ("due", 1), row
