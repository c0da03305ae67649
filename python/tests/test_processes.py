"""rowq-worker, and processes that fork, exit, hang, leak or are killed."""

import contextlib
import os
import random
import re
import resource
import signal
import socket
import subprocess
from pathlib import Path

import httpx
import psycopg
import pytest

from conftest import BIN, SOON, command, eventually, is_gone, on

FAST = ("--poll-interval", "50ms")


@pytest.fixture
def work(start):
    return lambda *flags: start("rowq-worker", "worker_tasks", *FAST, *flags)


@pytest.fixture
def push(app):
    return lambda kind, **arguments: app.external(kind).using(keep_result=True).push(**arguments)


def runs(prefix=""):
    """Returns the name, process and attempt of each start."""
    lines = Path("runs").read_text().split("\n")[:-1] if Path("runs").exists() else []
    return [
        (name, int(pid), int(n))
        for name, pid, n in map(str.split, lines)
        if name.startswith(prefix)
    ]


@on()
@pytest.mark.parametrize("seconds", [4, pytest.param(10, marks=pytest.mark.slow)])
def test_a_task_that_holds_the_gil_beyond_its_lease_runs_once(work, push, seconds):
    job = push("hold_gil", seconds=seconds)
    assert work("--processes", 2, "--lease", 2, "--drain").wait(SOON) == 0
    assert job.status().state == "done"
    assert len(runs()) == 1


@on("sqlite", "postgres", pytest.param("mysql", marks=pytest.mark.slow))
def test_a_stuck_task_costs_its_process_once_its_neighbours_have_finished(work, push):
    neighbour = push("wait_once")
    work("--stuck-after", 0.2, "--grace", 0)
    eventually(runs)
    stuck = push("hang")
    eventually(lambda: "is replaced" in Path("log").read_text())
    push("impatient")  # its timeout outlasts the grace period
    eventually(lambda: runs("died:impatient"))
    Path("go").touch()
    neighbour.result(SOON)
    eventually(lambda: runs("died:hang"))
    assert "timed out" in stuck.status().error
    [(_, process, _)] = runs("once")
    assert all(is_gone(name.removeprefix("child:")) for name, *_ in runs("child:"))
    eventually(lambda: is_gone(process))


@pytest.mark.parametrize("fault", ["leak", pytest.param("hog_gil", marks=pytest.mark.slow)])
def test_a_fault_of_one_of_several_jobs_is_found_by_running_them_alone(work, push, fault):
    innocent = push("wait_for_retry")
    work("--stuck-after", 0, "--grace", 0, "--max-memory", "120M", "--lease", 2)
    eventually(runs)
    culprit = push("leak", megabytes=2_000) if fault == "leak" else push(fault)
    innocent.result(SOON)
    eventually(lambda: runs(f"died:{fault}"))
    assert ("MiB of memory" if fault == "leak" else "GIL") in culprit.status().error


@pytest.mark.parametrize("processes", [0, 1])
def test_one_worker_runs_on_the_main_thread_where_any_call_is_interrupted(work, push, processes):
    jobs = [push("on_main_thread", how=how) for how in ("read", "sleep", "backtrack")]
    worker = work("--workers", 1, "--processes", processes)
    eventually(lambda: all(job.status().state == "dead" for job in jobs))
    [process] = {pid for _, pid, _ in runs("interrupted")}
    assert len(runs("interrupted")) == len(jobs)
    os.kill(process, signal.SIGTERM)
    eventually(lambda: is_gone(process))
    assert processes or worker.wait(SOON) == 0


def test_sigterm_stops_the_supervisor_although_nobody_reads_its_log(work, push):
    push("fill_stderr")
    worker = [BIN / "rowq-worker", "worker_tasks", "--grace", "0.1"]
    with subprocess.Popen(worker, stderr=subprocess.PIPE) as process:
        try:
            eventually(runs)
            process.terminate()
            process.wait(SOON)
        finally:
            process.kill()


@on("postgres")
@pytest.mark.parametrize("processes", ["0", "1"])
def test_sigterm_ends_the_wait_for_a_free_connection(work, processes):
    url, role = os.environ["ROWQ_DB"], f"full_{os.getpid()}"
    worker = [BIN / "rowq-worker", "worker_tasks", "--processes", processes, "--grace", "1h"]
    with psycopg.connect(url, autocommit=True) as admin:
        admin.execute(f"CREATE ROLE {role} LOGIN CONNECTION LIMIT 0")
        environment = os.environ | {"ROWQ_DB": f"{url}&user={role}"}
        with subprocess.Popen(worker, env=environment, stderr=subprocess.PIPE) as process:
            try:
                assert any(b"waiting for a free connection" in line for line in process.stderr)
                process.terminate()
                assert process.wait(SOON) == 0
            finally:
                process.kill()
                admin.execute(f"DROP ROLE {role}")


def test_a_job_that_times_out_because_another_blocks_its_loop_uses_no_attempt(work, push):
    innocent, culprit = push("impatient"), push("block_loop")
    assert work("--stuck-after", 0.2, "--grace", 0, "--drain").wait(SOON) == 0
    assert (innocent.status().state, culprit.status().state) == ("done", "dead")


def test_long_jobs_in_replaced_processes_do_not_hold_up_the_queue(work, push):
    for name in "ab":
        push("wait", name=name)
    work("--max-jobs", 1, "--workers", 3)
    push("nothing").result(SOON)


def test_an_exit_lets_tasks_finish_and_keeps_a_job_while_its_thread_runs(start, app):
    script = """
import asyncio, atexit, os, threading
atexit.register(lambda: print(endless.show().state))
import rowq
app, started = rowq.App(), threading.Semaphore(0)
@app.task(keep_result=True, max_attempts=1)
async def finishing():
    started.release()
    while not rowq.current_job().stop_requested:
        await asyncio.sleep(0.01)
    await asyncio.to_thread(int)
finishing.push()
endless = app.task(lambda: (started.release(), os.read(os.pipe()[0], 1))).push()
rowq.Worker(app, rowq.WorkerOptions(grace=1)).start()
started.acquire(), started.acquire()
"""
    assert command("python", "-c", script) == "running\n"
    assert app.job(1).status().state == "done"
    assert (app.job(2).show().state, app.job(2).show().attempt) == ("due", 1)


@pytest.mark.parametrize("limit", [("--max-jobs", 2), ("--max-memory", "200M")])
def test_a_process_that_is_replaced_in_good_time_finishes_its_jobs(work, push, limit):
    long = push("wait", name="long")
    work("--grace", 0, *limit)
    push("leak", megabytes=200).result(SOON)
    push("note", name="next").result(SOON)
    Path("go").touch()
    long.result(SOON)
    assert len(runs()) == len({pid for _, pid, _ in runs()}) == 2


@pytest.mark.parametrize("processes", [0, 1])
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_lets_running_tasks_finish(work, push, number, processes):
    running, later = push("wait", name="a"), push("note", name="b")
    worker = work("--processes", processes, "--workers", 1, "--listen", "127.0.0.1:0")
    eventually(runs)
    worker.send_signal(number)
    eventually(lambda: get("/readyz").json()["state"] == "stopping" and later.show().state == "due")
    Path("go").touch()
    assert worker.wait(SOON) == 0
    assert running.status().state == "done"


@pytest.mark.parametrize(
    ("processes", "numbers"),
    [
        (0, [signal.SIGTERM, signal.SIGINT]),
        (1, [signal.SIGTERM, signal.SIGINT]),
        (1, [signal.SIGKILL]),
    ],
)
def test_a_second_signal_or_the_end_of_the_supervisor_gives_jobs_back(
    work, push, processes, numbers
):
    jobs = [push("wait", name="a"), push("wait_async", name="b")]
    worker = work("--processes", processes, "--grace", "1h")
    eventually(lambda: len(runs()) == 2)
    for number in numbers:
        worker.send_signal(number)
    eventually(lambda: is_gone(runs()[0][1]))
    assert [(job.show().state, job.show().attempt) for job in jobs] == [("due", 1)] * 2
    assert runs("cleanup")


def get(path):
    address = eventually(lambda: re.search(r"listening on (\S+)", Path("log").read_text()))[1]
    return httpx.get(address + path, trust_env=False)


def test_health_and_metrics_cover_all_processes_while_one_holds_the_gil(work, push):
    work("--processes", 2, "--listen", "127.0.0.1:0")
    push("hold_gil", seconds=600)
    eventually(runs)
    eventually(lambda: all(f'process="{i}"' in get("/metrics").text for i in (0, 1)))
    eventually(
        lambda: re.search(r'state="running".*\} 1$|in_flight.*\} 1$', get("/metrics").text, re.M)
    )
    types = re.findall(r"# TYPE (\S+)", get("/metrics").text)
    assert len(types) == len(set(types))
    assert [get(path).status_code for path in ("/healthz", "/readyz", "/")] == [200, 200, 404]


def test_the_supervisor_is_not_ready_until_a_replacement_works(work, push):
    work("--max-jobs", 1, "--listen", "127.0.0.1:0")
    eventually(lambda: get("/readyz").is_success)
    Path("slow_start").touch()
    push("nothing")
    eventually(lambda: get("/readyz").status_code == 503)
    assert get("/healthz").is_success
    Path("slow_start").unlink()
    eventually(lambda: get("/readyz").is_success)


def test_slow_http_clients_keep_out_neither_probes_nor_new_processes(work, push):
    worker = work("--max-jobs", 1, "--listen", "127.0.0.1:0")
    address = ("127.0.0.1", get("/healthz").url.port)
    resource.prlimit(worker.pid, resource.RLIMIT_NOFILE, (64, 64))
    with contextlib.ExitStack() as clients:
        for _ in range(200):
            clients.enter_context(socket.create_connection(address, 5)).send(b"GET /")
        assert get("/healthz").is_success
        for _ in range(2):
            push("nothing").result(SOON)
    assert not re.search("cannot start|Traceback", Path("log").read_text())


@pytest.mark.parametrize("processes", [0, 1])
def test_a_task_may_use_a_process_pool(work, push, processes):
    work("--processes", processes)
    assert [push("pool").result(SOON) for _ in range(3)] == [[1, 2]] * 3
    assert push("terminate_children").result(SOON) == 0


def test_a_worker_that_cannot_start_says_why_and_exits(start, monkeypatch):
    assert "no module typo" in command("rowq-worker", "typo", status=2)
    assert "lease" in command("rowq-worker", "worker_tasks", "--lease", "1ms", status=2)
    monkeypatch.setenv("ROWQ_DB", "postgresql://me:secret@127.0.0.1:1/db")
    said = command("rowq-worker", "worker_tasks", status=1)
    assert "cannot connect" in said and "secret" not in said


@on()
def test_both_sides_of_a_fork_can_push(start):
    script = """
import asyncio, os, sys, worker_tasks as t
asyncio.run(t.nothing.apush())
children = [os.fork() for _ in range(2)]
for _ in range(10):
    t.nothing.push()
    asyncio.run(t.nothing.apush())
if children[1]:
    assert all(os.waitpid(pid, 0)[1] == 0 for pid in children if pid)
"""
    command("python", "-c", script)
    assert len(command("rowq", "--json", "ls", "--limit", 1_000).splitlines()) == 1 + 4 * 20


@on()
@pytest.mark.parametrize("exits", [4, pytest.param(52, marks=pytest.mark.slow)])
def test_the_interpreter_exits_with_a_running_worker(start, exits):
    script = """
import random, sys, threading, time, rowq, worker_tasks as t
def keep_pushing():
    while True:
        t.app.push_many([t.nothing.prepare(), t.nothing_async.prepare(), t.busy.prepare("x")])
rowq.Worker(t.app, rowq.WorkerOptions(grace=random.choice([0, 5]))).start()
threading.Thread(target=keep_pushing, daemon=True).start()
time.sleep(random.random() / 10)
"""
    endings = {"pass": 0, "sys.exit(3)": 3, "1 / 0": 1, "raise KeyboardInterrupt": -signal.SIGINT}
    for ending, status in [*endings.items()] * (exits // 4):
        assert "Fatal" not in command("python", "-c", script + ending, status=status)


@on()
@pytest.mark.parametrize("jobs", [pytest.param(10_000, marks=pytest.mark.slow)])
def test_no_job_is_lost_when_processes_are_killed(app, work, jobs):
    app.push_many(app.external("busy").prepare(name=i) for i in range(jobs))
    worker = work("--processes", 4, "--lease", 2, "--drain")
    children = Path(f"/proc/{worker.pid}/task/{worker.pid}/children")
    kills = 0
    for done in range(300, jobs - 1_000, 450):
        eventually(lambda done=done: len(runs()) >= done)
        os.kill(
            int(random.choice(eventually(lambda: children.read_text().split()))), signal.SIGKILL
        )
        kills += 1
    assert worker.wait(5 * SOON) == 0
    assert {int(name) for name, *_ in runs()} == set(range(jobs))
    assert len(runs()) <= jobs + kills * 200
    assert command("rowq", "--json", "ls") == ""


@pytest.mark.slow
def test_memory_is_flat_over_a_million_tasks(app, work, push):
    worker = work("--processes", 0)
    jobs = [app.external("nothing").prepare()] * 45_000 + [
        app.external("nothing_async").prepare()
    ] * 5_000
    kib = []
    for _ in range(20):
        app.push_many(jobs)
        push("nothing").result(SOON)
        kib.append(
            int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{worker.pid}/status").read_text())[1])
        )
    print(kib)
    assert min(kib[-5:]) < max(kib[:10]) + 1_024  # 4 bytes per task would exceed it
