"""Runs tasks under rowq-worker: each process is set up once, and a task that hangs times out."""

import subprocess
import sys
import time
from pathlib import Path

import rowq


def load_template() -> str:
    return "Report for {}"


# begin: app
app = rowq.App()  # the URL in ROWQ_DB, or else sqlite:rowq.db
templates: dict[str, str] = {}


@app.on_worker_start
def set_up() -> None:  # once in each worker process, before its first job
    templates["report"] = load_template()


@app.task(queue="reports", timeout=60, keep_result=True)
def build_report(customer: str) -> str:
    return templates["report"].format(customer)


# end: app


@app.task(queue="reports", timeout=0.2, max_attempts=1, keep_result=True)
def hang() -> None:
    time.sleep(3600)


if __name__ == "__main__":
    subprocess.run([Path(sys.executable).with_name("rowq"), "init"], check=True)
    report, hung = build_report.push("ada"), hang.push()
    worker = Path(sys.executable).with_name("rowq-worker")
    subprocess.run([worker, "reports:app", "--workers", "2", "--drain"], check=True)

    assert report.result(0) == "Report for ada"
    assert hung.status().state == "dead"
    assert "timed out" in hung.status().error
