"""Celery on the Redis server of BENCH_URL. Like rowq, it acks a task only after running it."""

import os
import time

import celery
from program import count_jobs, produce

app = celery.Celery(broker=os.environ["BENCH_URL"], task_ignore_result=True, task_acks_late=True)
app.conf.worker_prefetch_multiplier = 64  # for short tasks


@app.task(name="work")
def work(pushed, text):
    count_jobs()


if __name__ == "__main__":
    produce(
        lambda text: work.delay(time.time(), text),
        lambda text, jobs: celery.group(work.s(time.time(), text) for _ in range(jobs)).delay(),
    )
