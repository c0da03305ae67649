"""What the Python programs of the benchmarks share; bench/README.md describes their settings and notes."""

import base64
import os
import sys
import time

_notes = os.open(os.environ["BENCH_NOTES"], os.O_WRONLY | os.O_APPEND)
_unnoted, _noted_at = 0, 0.0


def count_jobs(jobs=1):
    """Writes at most one note in 10 ms, because a write for each job would lower the peak."""
    global _unnoted, _noted_at
    _unnoted += jobs
    if (now := time.time()) >= _noted_at + 0.01:
        count, _unnoted, _noted_at = _unnoted, 0, now
        os.write(_notes, f"{now} {count}\n".encode())


def produce(push_one, push_many):
    """Carries out the action `fill` or `push`. Both take a text, and `push_many` also the number of jobs."""
    action, _url, *words = sys.argv[1:]
    settings = dict(word.split("=") for word in words)
    text = base64.b64encode(os.urandom(int(settings.get("bytes", 0)) * 3 // 4)).decode()
    if action == "fill":
        push_many(text, int(settings["jobs"]))
    while action == "push":
        batch = int(settings["batch"])
        push_one(text) if batch == 1 else push_many(text, batch)
        count_jobs(batch)
