"""R2: tasks that do nothing, in 8 processes. Run it with `make bench ONLY=R2`.

Each worker imports this file. It gets one backlog to warm up, and is measured over a second one.
"""

import argparse
import contextlib
import os
import statistics
import subprocess
import sys
import tempfile
import time
from importlib.metadata import version
from pathlib import Path
from typing import NamedTuple

import psutil

REDIS = os.environ.get("BENCH_REDIS")
WORKERS = 8


def nothing(is_last):
    if is_last:
        Path("done").touch()


async def nothing_async(is_last):
    nothing(is_last)


# A worker imports only its own library, because its memory and start-up are measured.
if REDIS:
    import celery

    app = celery.Celery(
        broker=f"redis+socket://{REDIS}", task_ignore_result=True, task_acks_late=True
    )
    app.task(nothing, name="nothing")
else:
    import rowq

    app = rowq.App()
    app.task(nothing_async if os.environ.get("BENCH_ASYNC") else nothing, kind="nothing")


class Figures(NamedTuple):
    jobs_per_second: float
    cpu_per_job: float  # in microseconds, of all the worker's processes
    memory: float  # their proportional set size, in MB
    start_up: float  # seconds until the first backlog is done
    connections: int  # over TCP or to the server's socket, at the end


def family(worker):
    return [worker, *worker.children(recursive=True)]


def cpu_seconds(worker):
    return sum(sum(one.cpu_times()[:4]) for one in family(worker))


@contextlib.contextmanager
def running(command, **variables):
    program, *arguments = command.split()
    environment = os.environ | variables | {"PYTHONPATH": str(Path(__file__).parent)}
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    with psutil.Popen(
        [Path(sys.executable).with_name(program), *arguments], env=environment, **quiet
    ) as process:
        try:
            yield process
        finally:
            process.terminate()


def seconds_until_done(worker):
    start = time.monotonic()
    while not Path("done").exists():
        assert worker.poll() is None, f"{worker.args} has failed"
        time.sleep(0.005)
    Path("done").unlink()
    return time.monotonic() - start


def measure(command, push, count_connections, jobs, **variables):
    push([False] * 99 + [True])
    with running(command, **variables) as worker:
        start_up = seconds_until_done(worker)
        time.sleep(2)  # so that the last process has started
        worker.suspend()  # so that Celery finds a backlog too
        try:
            push([False] * (jobs - 1) + [True])
        finally:
            worker.resume()
        cpu_before = cpu_seconds(worker)
        seconds = seconds_until_done(worker)
        return Figures(
            jobs_per_second=jobs / seconds,
            cpu_per_job=(cpu_seconds(worker) - cpu_before) / jobs * 1e6,
            memory=sum(one.memory_full_info().pss for one in family(worker)) / 1e6,
            start_up=start_up,
            connections=count_connections(worker),
        )


def measure_celery(socket, jobs):
    import celery
    import redis

    sender = celery.Celery(broker=f"redis+socket://{socket}")

    def push(flags):
        for flag in flags:
            sender.send_task("nothing", [flag], ignore_result=True)

    def count_connections(_):
        sender.close()
        return len(redis.Redis(unix_socket_path=socket).client_list()) - 1

    quiet = "--without-gossip --without-mingle --without-heartbeat"
    command = f"celery -A benchmark worker -P prefork -c {WORKERS} {quiet}"
    return measure(command, push, count_connections, jobs, BENCH_REDIS=socket)


def measure_rowq(server, jobs, flags="", **variables):
    database = rowq._connector.new_engine(server, "unused", is_temporary=True)
    with contextlib.closing(rowq.App(database.url)) as client:
        task = client.external("nothing")
        return measure(
            f"rowq-worker benchmark --workers {WORKERS} {flags}",
            lambda flags: client.push_many(task.prepare(is_last=flag) for flag in flags),
            lambda worker: sum(len(one.net_connections("tcp")) for one in family(worker)),
            jobs,
            ROWQ_DB=database.url,
            **variables,
        )


def contenders(socket, jobs):
    yield f"Celery {version('celery')}, prefork, late acks", measure_celery(socket, jobs // 10)
    postgres = os.environ["ROWQ_TEST_POSTGRES_TCP"]
    yield "rowq, PostgreSQL", measure_rowq(postgres, jobs)
    yield f"the same, `--threads {WORKERS}`", measure_rowq(postgres, jobs, f"--threads {WORKERS}")
    yield "the same, `async def`", measure_rowq(postgres, jobs, BENCH_ASYNC="1")
    for name in ("MariaDB", "MySQL"):
        if url := os.environ.get(f"ROWQ_TEST_{name.upper()}"):
            yield f"rowq, {name}", measure_rowq(url.partition("?")[0], jobs)
    yield "rowq, SQLite", measure_rowq("sqlite:", jobs)


def report(rounds):
    print(f"R2: tasks that do nothing, {WORKERS} workers, {len(rounds)} rounds.", end=" ")
    print("Target: 3 times the jobs/s of Celery on Redis.")
    print("With SQLite, the worker's CPU time includes the database's.\n")
    print("| worker | jobs/s | ratio | CPU per job, us | memory, MB | start-up, s | connections |")
    print("|---|---|---|---|---|---|---|")
    baseline = next(iter(rounds[0]))
    for name in rounds[0]:
        median = Figures(*map(statistics.median, zip(*(one[name] for one in rounds), strict=True)))
        ratios = [one[name].jobs_per_second / one[baseline].jobs_per_second for one in rounds]
        print(
            f"| {name} | {median.jobs_per_second:,.0f}",
            f"{statistics.median(ratios):.1f} ({min(ratios):.1f} to {max(ratios):.1f})",
            f"{median.cpu_per_job:,.0f}",
            f"{median.memory:.0f}",
            f"{median.start_up:.1f}",
            f"{median.connections:.0f} |",
            sep=" | ",
        )


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--rows", type=int, default=50_000)
    options, _ = parser.parse_known_args()
    with (
        tempfile.TemporaryDirectory() as folder,
        contextlib.chdir(folder),
        running(f"redis-server --port 0 --unixsocket {folder}/redis"),
    ):
        while not Path("redis").exists():
            time.sleep(0.01)
        jobs = max(options.rows, 5_000)
        report([dict(contenders(f"{folder}/redis", jobs)) for _ in range(options.rounds)])


if __name__ == "__main__":
    main()
