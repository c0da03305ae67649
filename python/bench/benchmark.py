"""N6: the worker's CPU time per task that does nothing. Run it with `make bench ONLY=N6`.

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

import celery
import psutil
import redis
import rq

import rowq

REDIS = os.environ.get("BENCH_REDIS", "")
app = rowq.App()
celery_app = celery.Celery(
    broker=f"redis+socket://{REDIS}", task_ignore_result=True, worker_prefetch_multiplier=1_000
)


def nothing(is_last):
    if is_last:
        Path("done").touch()


async def nothing_async(is_last):
    nothing(is_last)


app.task(nothing, kind="def")
app.task(nothing_async, kind="async def")
celery_app.task(nothing, name="nothing")


def cpu_seconds(worker):
    return sum(sum(one.cpu_times()[:4]) for one in [worker, *worker.children(recursive=True)])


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


def measure(command, push, jobs, **variables):
    """Returns the microseconds of CPU per job, and the jobs per second."""
    with running(command, **variables) as worker:
        for count in (100, jobs):
            worker.suspend()  # so that Celery and RQ find a backlog too
            try:
                push([False] * (count - 1) + [True])
            finally:
                worker.resume()
            cpu, start = cpu_seconds(worker), time.monotonic()
            while not Path("done").exists():
                assert worker.poll() is None, f"{command} has failed"
                time.sleep(0.005)
            Path("done").unlink()
        return (cpu_seconds(worker) - cpu) / jobs * 1e6, jobs / (time.monotonic() - start)


def measure_rowq(server, kind, jobs):
    database = rowq._connector.new_engine(server, "unused", is_temporary=True)
    with contextlib.closing(rowq.App(database.url)) as client:
        task = client.external(kind)
        return measure(
            "rowq-worker benchmark --poll-interval 100ms",
            lambda flags: client.push_many(task.prepare(is_last=flag) for flag in flags),
            jobs,
            ROWQ_DB=database.url,
        )


def contenders(socket, jobs):
    sender = celery.Celery(broker=f"redis+socket://{socket}")
    queue = rq.Queue(connection=redis.Redis(unix_socket_path=socket))

    def to_celery(flags):
        for flag in flags:
            sender.send_task("nothing", [flag], ignore_result=True)

    def to_rq(flags):
        queue.enqueue_many(
            [queue.prepare_data("benchmark.nothing", [one], result_ttl=0) for one in flags]
        )

    solo = "celery -A benchmark:celery_app worker -P solo --without-gossip --without-mingle"
    simple = f"rq worker -q -w rq.worker.SimpleWorker --url unix://{socket}"
    yield (
        f"Celery {version('celery')}, solo pool, Redis",
        measure(f"{solo} --without-heartbeat", to_celery, jobs // 20, BENCH_REDIS=socket),
    )
    yield f"RQ {version('rq')}, SimpleWorker, Redis", measure(simple, to_rq, jobs // 50)
    servers = {"PostgreSQL": "POSTGRES", "MariaDB": "MARIADB", "MySQL": "MYSQL"}
    urls = {name: os.environ.get(f"ROWQ_TEST_{key}") for name, key in servers.items()}
    for name, url in (urls | {"SQLite": "sqlite:"}).items():
        for kind in ["def", "async def"] if name == "PostgreSQL" else ["def"]:
            if url:
                yield f"rowq, `{kind}`, {name}", measure_rowq(url, kind, jobs)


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
        rounds = [
            dict(contenders(f"{folder}/redis", max(options.rows, 5_000)))
            for _ in range(options.rounds)
        ]
    print(
        f"N6: tasks that do nothing, one process, {options.rounds} rounds. Target: 0.05 of Celery."
    )
    print("With SQLite, the worker's time includes the database's.\n")
    print("| worker | CPU per job, us | jobs/s | CPU as a ratio of Celery's |\n|---|---|---|---|")
    baseline = next(iter(rounds[0]))
    for name in rounds[0]:
        cpu, rate = (statistics.median(one[name][i] for one in rounds) for i in (0, 1))
        ratios = [one[name][0] / one[baseline][0] for one in rounds]
        ratio = f"{statistics.median(ratios):.3f} ({min(ratios):.3f} to {max(ratios):.3f})"
        print(f"| {name} | {cpu:,.0f} | {rate:,.0f} | {ratio} |")


if __name__ == "__main__":
    main()
