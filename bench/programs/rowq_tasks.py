"""rowq's Python package as a user would call it. The database is that of BENCH_URL."""

import os
import time

import rowq
from program import count_jobs, produce

app = rowq.App(os.environ["BENCH_URL"])


@app.task(kind="work", queue="q0")
def work(pushed):
    count_jobs()


if __name__ == "__main__":
    produce(
        lambda: work.push(time.time()),
        lambda jobs: app.push_many(work.prepare(time.time()) for _ in range(jobs)),
    )
