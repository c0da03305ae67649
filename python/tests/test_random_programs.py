"""Runs random workflow programs while workers are killed, and jobs are cancelled and redriven."""

import contextlib
import itertools
import os
import random
import signal
import sys
import time
from pathlib import Path

import pytest

import rowq
from conftest import SOON, command, on

WORKER = """
import random_programs, rowq, signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with rowq.Worker(random_programs.app, rowq.WorkerOptions(workers=20, lease=10)):
    signal.sigwait([signal.SIGTERM])
"""


def check(log, length, killed):
    """`length`: how many entries the run that succeeded has passed, or None if there was none."""
    latest, journal = {}, []
    for what, position, step, value, process in log:
        position = int(position)
        # A redrive tries the last entry again if it has failed.
        is_redriven = position == len(journal) - 1 and journal[-1][1] == "failure"
        if what == "saw":
            if is_redriven and journal[-1][0] == step:
                journal.pop()
            journal += [(step, value)] * (position == len(journal))
            assert journal[position] == (step, value), f"a run has departed at {step}"
        elif what == "began":
            assert position == len(journal) or is_redriven, f"{step} has run before the end"
            end, by = latest.get(step, ("failed", None))
            assert end in ("failed", "cancelled") or int(by) in killed, f"{step} has run twice"
        latest[step] = "failed" if value == "failure" else what, process
    assert length in (None, len(journal)), "a run has succeeded before the last entry"


def run_programs(app, start, seeds):
    sys.modules.pop("random_programs", None)  # its app has the database of an earlier test
    import random_programs as programs

    Path("logs").mkdir()
    chance, killed = random.Random(seeds[0]), set()
    jobs = dict(
        zip(seeds, programs.app.push_many(map(programs.program.prepare, seeds)), strict=True)
    )
    unsignalled = [(seed, n) for n in range(programs.SIGNALS) for seed in seeds if n < seed % 4]
    programs.app.close()
    workers = [start("python", "-c", WORKER) for _ in range(2)]
    progress_at, size, unfinished = time.monotonic(), 0, [*seeds]
    for turn in itertools.count():
        app.send_event(str(chance.randrange(programs.EVENTS)))
        for seed, number in unsignalled[turn * 40 : (turn + 1) * 40]:
            with contextlib.suppress(rowq.NotFoundError):  # it has broken the rules, and quit
                app.job(jobs[seed].id).signal("number", number)
        time.sleep(chance.random() / 2)  # varies the interleaving
        latest = sorted(os.scandir("logs"), key=lambda file: file.stat().st_mtime)
        if turn < 15 + len(seeds) // 10:
            busy = [int(file.name) for file in latest[-3:] if file.name.isdigit()]
            victims = [str(jobs[seed].id) for seed in [*busy, chance.choice(seeds)] if seed in jobs]
            command("rowq", "cancel", "--timeout=0s", *victims, status=None)
            if turn % 4 == 3:
                victim = workers.pop(0)
                victim.send_signal(chance.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGTERM]))
                if victim.wait(SOON) != 0:
                    killed.add(victim.pid)
                workers.append(start("python", "-c", WORKER))
        for state in ("dead", "cancelled"):
            command("rowq", "redrive", "--state", state)
        unfinished = [seed for seed in unfinished if app.job(jobs[seed].id).show()]
        if not (left := [*filter(programs.is_lawful, unfinished)]):
            break
        steps = sum(line[0] == "began" for seed in left for line in programs.read_log(seed))
        if steps != size:
            progress_at, size = time.monotonic(), steps
        assert time.monotonic() - progress_at < SOON, f"these seeds make no progress: {left}"
    for worker in workers:
        worker.kill()
        worker.wait()
    for seed, job in jobs.items():
        length = None if seed in unfinished else app.job(job.id).result(0)
        try:
            check(programs.read_log(seed), length, killed)
        except AssertionError as error:
            error.add_note(f"seed {seed}: {programs.generate(seed)}")
            raise


@on("postgres")
def test_some_programs(app, start):
    command("rowq", "init", "--claim", "advisory")
    run_programs(app, start, range(40))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("server", "claim", "first_seed"),
    [
        ("postgres", "lease", 0),
        ("sqlite", "lease", 500),
        ("mariadb", "advisory", 1_000),
        ("mysql", "row-lock", 1_500),
    ],
)
def test_2000_programs(app, start, claim, first_seed):
    command("rowq", "init", "--claim", claim)
    run_programs(app, start, range(first_seed, first_seed + 500))
