"""python_publisher.py URL JOBS_PER_SECOND HANDLER_SECONDS: pushes single jobs at random times."""

import random
import sys
import time

import rowq

url, rate, seconds = sys.argv[1:]
app = rowq.App(url)


@app.task(kind="work", queue="q0")
def work(pushed, seconds):
    raise NotImplementedError("the workers have the handler")


due = time.monotonic()
while True:
    work.push(pushed=time.time(), seconds=float(seconds))
    due += random.expovariate(float(rate))
    time.sleep(max(due - time.monotonic(), 0))
