"""Runs 500 coroutines at once in one process, beside a `def` that has processes of its own."""

import asyncio
import contextlib
import os
import subprocess
import sys
from pathlib import Path

import rowq

app = rowq.App("sqlite:app.db")
everyone = asyncio.Barrier(500)


async def download(url: str) -> None:
    """Stands in for a slow server. It answers only once this process has all requests open."""
    await asyncio.wait_for(everyone.wait(), 60)


# begin: queue
app.queue("crawl", workers=500)  # has only `async def` tasks, which share one process


@app.task(queue="crawl")
async def crawl(url: str) -> None:
    await download(url)


# end: queue


@app.task(keep_result=True)
def count_processes() -> int:
    """Counts the children of the supervisor."""
    parents = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has ended
            parents.append((process / "stat").read_text().rpartition(")")[2].split()[1])
    return parents.count(str(os.getppid()))


if __name__ == "__main__":
    app.push_many(crawl.prepare(f"https://example.org/{page}") for page in range(500))
    processes = count_processes.push()
    worker = Path(sys.executable).with_name("rowq-worker")
    subprocess.run([worker, "many_coroutines:app", "--workers", "1", "--drain"], check=True)

    assert not app.jobs.list(), "all jobs are done"
    assert processes.result(0) < 10, processes.result(0)
