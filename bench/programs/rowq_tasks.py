"""rowq's Python package as a user would call it. The database is that of BENCH_URL."""

import os
import time

import rowq
from program import count_jobs, produce

STEPS = int(os.environ.get("BENCH_STEPS", 0))
app = rowq.App(os.environ["BENCH_URL"])


@app.task(kind="work", queue="q0")
def work(pushed, text=""):
    for step in range(STEPS):
        rowq.current_job().step(f"step {step}", str, "x" * 100)
    count_jobs()


if __name__ == "__main__":
    produce(
        lambda text: work.push(time.time(), text),
        lambda text, jobs: app.push_many(work.prepare(time.time(), text) for _ in range(jobs)),
    )
