"""rowq-worker, and processes that fork, exit, hang, leak or are killed."""

import contextlib
import os
import random
import re
import signal
import subprocess
import time
from pathlib import Path
from urllib.parse import urlsplit

import httpx
import psycopg
import pytest

from conftest import BIN, SOON, command, eventually, is_gone, on, runs


@on()
@pytest.mark.parametrize("seconds", [4, pytest.param(10, marks=pytest.mark.slow)])
def test_a_task_that_holds_the_gil_beyond_its_lease_runs_once(work, push, seconds):
    job = push("hold_gil", seconds=seconds)
    assert work("--workers", 2, "--lease", 2, "--drain").wait(SOON) == 0
    assert job.status().state == "done"
    assert len(runs()) == 1


def test_sigterm_stops_the_supervisor_although_nobody_reads_its_log(work, push):
    push("fill_stderr")
    worker = [BIN / "rowq-worker", "worker_tasks", "--workers", "1", "--grace", "0.1"]
    with subprocess.Popen(worker, stderr=subprocess.PIPE) as process:
        try:
            eventually(runs)
            process.terminate()
            process.wait(SOON)
        finally:
            process.kill()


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
finishing.push()
endless = app.task(lambda: (started.release(), os.read(os.pipe()[0], 1))).push()
rowq.Worker(app, rowq.WorkerOptions(grace=1)).start()
started.acquire(), started.acquire()
"""
    assert command("python", "-c", script) == "running\n"
    assert app.job(1).status().state == "done"
    assert (app.job(2).show().state, app.job(2).show().attempt) == ("due", 1)


def get(path):
    address = eventually(lambda: re.search(r"listening on (\S+)", Path("log").read_text()))[1]
    return httpx.get(address + path, trust_env=False)


def test_a_worker_that_cannot_start_says_why_and_exits(start, monkeypatch):
    assert "no module typo" in command("rowq-worker", "typo", status=2)
    assert "lease" in command("rowq-worker", "worker_tasks", "--lease", "1ms", status=2)
    assert "--threads" in command("rowq-worker", "worker_tasks", "--processes", 2, status=2)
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
    worker = work("--workers", 32, "--threads", 8, "--backoff", "0..0", "--drain")
    kills = 0
    for done in range(300, jobs - 1_000, 450):
        eventually(lambda done=done: len(runs()) >= done)
        with contextlib.suppress(ProcessLookupError):
            os.kill(random.choice(runs()[-20:])[1], signal.SIGKILL)
        kills += 1
    assert worker.wait(5 * SOON) == 0
    assert {int(name) for name, *_ in runs()} == set(range(jobs))
    assert len(runs()) <= jobs + kills * 8
    assert command("rowq", "--json", "ls") == ""


@pytest.mark.slow
def test_memory_is_flat_over_a_million_tasks(app, work, push, monkeypatch):
    # Each of glibc's arenas keeps what it once needed, and their sum rises like a slow leak.
    monkeypatch.setenv("MALLOC_ARENA_MAX", "1")
    worker = work("--in-process")
    jobs = [app.external("nothing").prepare()] * 4_500 + [
        app.external("nothing_async").prepare()
    ] * 500
    kib = []
    for _ in range(20):
        for _ in range(10):  # in small batches, so that the limit on a wait requires no speed
            app.push_many(jobs)
            push("nothing").result(SOON)
        kib.append(
            int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{worker.pid}/status").read_text())[1])
        )
    print(kib)
    assert min(kib[-5:]) < max(kib[:10]) + 1_024  # 4 bytes per task would exceed it


@on("postgres")
def test_sigterm_ends_the_wait_for_a_free_connection(work):
    url, role = os.environ["ROWQ_DB"], f"full_{os.getpid()}"
    worker = [BIN / "rowq-worker", "worker_tasks", "--grace", "1h"]
    with psycopg.connect(url, autocommit=True) as admin:
        admin.execute(f"CREATE ROLE {role} LOGIN CONNECTION LIMIT 0")
        environment = os.environ | {"ROWQ_DB": f"{url}&user={role}"}
        with subprocess.Popen(worker, env=environment, stderr=subprocess.PIPE) as process:
            try:
                assert any(b"waiting for a free connection" in line for line in process.stderr)
                process.terminate()
                process.wait(SOON)
            finally:
                process.kill()
                admin.execute(f"DROP ROLE {role}")


@pytest.mark.parametrize("limit", [("--max-jobs", 1), ("--max-memory", "200M")])
def test_a_process_is_replaced_at_its_limit(work, push, limit):
    work("--workers", 1, *limit)
    push("leak", megabytes=200).result(SOON)
    push("note", name="next").result(SOON)
    assert len({pid for _, pid, _ in runs()}) == 2


@pytest.mark.parametrize(
    ("flags", "number"),
    [([], signal.SIGTERM), ([], signal.SIGINT), (["--in-process"], signal.SIGINT)],
)
def test_a_signal_lets_running_tasks_finish(work, push, number, flags):
    running, later = push("finish_when_asked"), push("note", name="later")
    worker = work("--workers", 1, *flags)
    [(_, process, _)] = eventually(runs)
    for pid in {process, worker.pid}:  # as systemd does
        os.kill(pid, number)
    assert worker.wait(SOON) == 0
    assert (running.status().state, later.show().state) == ("done", "due")


@pytest.mark.parametrize("flags", [[], ["--in-process"], ["--reload"]])
def test_sighup_begins_a_stop_and_is_never_a_second_signal(work, push, flags):
    job = push("wait", name="running")
    inherited = signal.signal(signal.SIGHUP, signal.SIG_DFL)  # the tests may run under nohup
    worker = work("--workers", 1, *flags)
    signal.signal(signal.SIGHUP, inherited)
    [(_, process, _)] = eventually(runs)
    worker.send_signal(signal.SIGHUP)
    eventually(lambda: "stopping" in Path("log").read_text())
    for pid in process, worker.pid:
        os.kill(pid, signal.SIGHUP)
    Path("go").touch()
    assert worker.wait(SOON) == 0
    assert (job.status().state, len(runs())) == ("done", 1)


@on("postgres")
@pytest.mark.parametrize("flags", [[], ["--in-process"]])
def test_the_start_is_logged_once_and_without_the_password(work, url, monkeypatch, flags):
    password = urlsplit(url).password or "secret"
    monkeypatch.setenv("ROWQ_DB", f"{url}&password={password}")
    assert work("--queue=a", "--queue=b", "--workers", 2, "--drain", *flags).wait(SOON) == 0
    started, stopping, *_ = (log := Path("log").read_text()).splitlines()
    assert re.search(r"starting: database postgres\S+; queues a, b; 2 workers$", started)
    assert "stopping" in stopping
    assert f"={password}" not in log and f":{password}@" not in log


@pytest.mark.slow
@pytest.mark.parametrize("flags", [[], ["--threads", 2], ["--in-process"]])
def test_a_task_that_ignores_the_stop_is_given_back_before_kubernetes_kills(work, push, flags):
    job = push("ignore_the_stop")
    worker = work("--workers", 1, *flags)
    eventually(runs)
    began = time.monotonic()
    worker.terminate()
    assert worker.wait(SOON) == 0
    assert 20 <= time.monotonic() - began < 30
    assert (job.show().state, job.show().attempt) == ("due", 1)


def test_jobs_are_claimed_only_for_processes_that_have_loaded(app, start):
    Path("slow.py").write_text("""
import os, time
from worker_tasks import app
@app.on_worker_start
def load():
    try:
        os.mkdir(os.environ["ROWQ_WORKERS"])  # the process of the coroutines has another number
    except FileExistsError:
        time.sleep(600)
""")
    first, *others = [app.external("wait").push(name=name) for name in "abc"]
    start("rowq-worker", "slow", "--workers", 3)
    eventually(runs)
    assert [job.show().state for job in (first, *others)] == ["running", "due", "due"]


def test_coroutines_do_not_wait_for_the_process_of_their_death_hook(app, start):
    Path("hooked.py").write_text("""
import asyncio, rowq
app, together = rowq.App(), asyncio.Barrier(3)
@app.task(kind="meet", on_death=lambda event: None)
async def meet():
    await together.wait()
""")
    app.push_many([app.external("meet").prepare()] * 3)
    command("rowq-worker", "hooked", "--workers", 3, "--drain")


@pytest.mark.parametrize("flags", [[], ["--reload"]])
def test_worker_processes_get_the_sitecustomize_of_a_wrapper(app, start, monkeypatch, flags):
    Path("wrapper").mkdir()
    Path("wrapper/sitecustomize.py").write_text("""
import builtins, os
builtins.is_instrumented = True
os.environ["PYTHONPATH"] = os.environ["PYTHONPATH"].partition(":")[2]  # as OpenTelemetry does
""")
    Path("traced.py").write_text("""
import builtins, os, rowq
app = rowq.App()
app.task(lambda: [hasattr(builtins, "is_instrumented"), os.environ["PYTHONPATH"]], kind="look")
""")
    job = app.external("look").using(keep_result=True).push()
    monkeypatch.setenv("PYTHONPATH", f"{Path('wrapper').resolve()}:/other")
    start("rowq-worker", "traced", "--workers", 1, *flags)
    assert job.result(SOON) == [True, "/other"]


def test_no_task_outlives_a_killed_supervisor(work, push):
    push("wait", name="a"), push("wait_async", name="b")
    worker = work("--workers", 2)
    eventually(lambda: len(runs()) == 2)
    worker.kill()
    eventually(lambda: all(is_gone(process) for _, process, _ in runs()))


def test_a_crash_costs_no_other_job_an_attempt(work, push):
    innocent = push("wait_once")
    work("--workers", 2)
    eventually(runs)
    crashed = push("crash")
    assert re.search("(?s)signal 11.*in crash", eventually(crashed.runs)[0].error)
    Path("go").touch()
    innocent.result(SOON)
    assert len(runs("once")) == 1


def test_health_and_metrics_answer_while_a_task_holds_the_gil(work, push):
    work("--workers", 1, "--listen", "127.0.0.1:0")
    push("hold_gil", seconds=600)
    eventually(runs)
    eventually(lambda: re.search(r"rowq_workers_busy.*\} 1$", get("/metrics").text, re.M))
    assert [get(path).status_code for path in ("/healthz", "/readyz", "/")] == [200, 200, 404]


@pytest.mark.parametrize("flags", [[], ["--threads", 2]])
def test_a_task_may_use_a_process_pool(work, push, flags):
    work("--workers", 2, *flags)
    assert [push("pool").result(SOON) for _ in range(3)] == [[1, 2]] * 3
    assert push("terminate_children").result(SOON) == 0


@pytest.mark.parametrize("flags", [[], ["--threads", 2], ["--in-process"]])
def test_tasks_have_what_the_application_has_set_up(work, push, flags):
    work("--workers", 2, *flags)
    assert push("context").result(SOON) == ["2.67", "import", not flags, not flags]
    assert push("context_async").result(SOON)[:2] == ["2.67", "import"]


def test_two_tasks_cannot_deadlock_in_a_lazy_import(work, push):
    for own, other in "ab", "ba":
        Path(f"lazy_{own}.py").write_text(f"""
import pathlib, time
pathlib.Path("in_{own}").touch()
while not pathlib.Path("in_{other}").exists():
    time.sleep(0.01)
value = 1
from lazy_{other} import value
""")
    jobs = [push("lazy", module=f"lazy_{name}") for name in "ab"]
    assert work("--workers", 2, "--drain").wait(SOON) == 0
    assert [job.status().state for job in jobs] == ["done", "done"]
    assert len({process for _, process, _ in runs()}) == 2


def test_a_queue_of_coroutines_adds_no_processes(app, start):
    Path("mixed.py").write_text("""
import rowq
app = rowq.App()
app.queue("web", workers=50)
app.task(lambda: None, kind="plain")
@app.task(queue="web")
async def fetch(): ...
app.on_worker_start(lambda: print("started"))
""")
    app.external("plain", queue="web").push()
    assert command("rowq-worker", "mixed", "--workers", 1, "--drain").count("started") == 2


@pytest.mark.parametrize("flags", [[], ["--in-process"]])
def test_failures_are_logged_after_a_plain_dict_config(app, start, flags):
    Path("quiet.py").write_text("""
import logging.config, rowq
app = rowq.App()
app.task(lambda: 1 / 0, kind="divide", max_attempts=1)
logging.config.dictConfig({"version": 1})
""")
    app.external("divide").push()
    assert start("rowq-worker", "quiet", "--workers", 1, "--drain", *flags).wait(SOON) == 0
    log = Path("log").read_text()  # two processes write it, in any order
    assert "division by zero" in log
    assert "failed on attempt 1" in log


def test_gevent_is_refused(url):
    Path("green.py").write_text(
        "from gevent import monkey\nmonkey.patch_all()\n"
        "import rowq\napp = rowq.App()\napp.task(lambda: None)"
    )
    assert "gevent" in command("rowq-worker", "green", status=2)


def test_a_breakpoint_gets_a_hint(work, push):
    work("--workers", 1)
    push("debug").result(SOON)
    eventually(lambda: "--in-process" in Path("log").read_text())


@on("postgres")
def test_the_supervisor_logs_in_with_the_variables_that_the_app_has_set(url):
    Path("dotenv_tasks.py").write_text("""
import os, rowq
os.environ["TOKEN_FILE"] = "token"
app = rowq.App(password_command='cat "$TOKEN_FILE"')
app.task(lambda: None, kind="nothing")
""")
    Path("token").write_text(urlsplit(url).password or "unused")
    command("rowq-worker", "dotenv_tasks", "--workers", 1, "--drain")
