"""Writes and runs random workflow programs, for test_random_programs.py.

Whatever rowq fails to replay comes out differently the second time: a step returns a new value, a
flaky step succeeds, and a dead child has been redriven. Each decision leads to steps with names of
their own. So a replay that differs leaves a step in the log that the job's last run has not taken.
"""

import asyncio
import itertools
import os
import random
from pathlib import Path

import rowq

EVENTS = 60
SIGNALS = 3
app = rowq.App()


class Flaky(Exception):
    pass


def generate(seed):
    """Returns nested tuples, each with the name of a method of Run and its arguments."""
    chance, numbers = random.Random(seed), itertools.count()
    events = chance.sample(range(EVENTS), EVENTS)

    def name():
        return f"s{next(numbers)}"

    def block(depth):
        return [("step", name())] + [statement(depth) for _ in range(chance.randrange(3))]

    def statement(depth):
        leaves = ["flaky", "retried", "fatal", "loop", "sleep"]
        forks = ["branch", "attempt", "parallel", "child"] + ["race"] * bool(events)
        kind = chance.choice(leaves + forks * depth)
        more = [[events.pop(), events.pop()]] if kind == "race" else []
        blocks = [block(depth - 1), block(depth - 1)] if kind in forks else []
        return kind, name(), *blocks, *more

    return [statement(2), ("signals", name()), statement(2)]


def read_log(seed):
    path = Path(f"logs/{seed}")
    return [line.split() for line in path.read_text().splitlines()] if path.exists() else []


def log(seed, what, step, value="-"):
    with open(f"logs/{seed}", "a") as file:
        file.write(f"{what} {step} {value} {os.getpid()}\n")


async def work(seed, step, failures, is_fatal):
    earlier = sum(line[:2] == ["failed", step] for line in read_log(seed))
    log(seed, "began", step)
    try:
        await asyncio.sleep(random.random() / 20)
    except asyncio.CancelledError:
        log(seed, "cancelled", step)
        raise
    if earlier < failures:
        log(seed, "failed", step)
        raise rowq.DeadLetter(step) if is_fatal else Flaky(step)
    log(seed, "finished", step)
    return random.getrandbits(30)


class Run:
    def __init__(self, seed):
        self.seed = seed
        self.job = rowq.current_job()
        self.path = []

    async def block(self, statements):
        for kind, *arguments in statements:
            await getattr(self, kind)(*arguments)

    async def step(self, name, item="", failures=0, is_fatal=False, attempts=1):
        self.path.append(step := f"{name}:{item}")
        steps = self.job.using(max_attempts=attempts, backoff=(0.1, 1))
        value = await steps.astep(name, work, self.seed, step, failures, is_fatal)
        log(self.seed, "saw", step, value)
        return value

    async def flaky(self, name):
        await self.step(name, failures=1)

    async def retried(self, name):
        await self.step(name, failures=2, attempts=3)

    async def fatal(self, name):
        await self.step(name, failures=1, is_fatal=True)

    async def loop(self, name):
        for item in itertools.count():
            if await self.step(name, item) % 2:
                break

    async def sleep(self, name):
        await self.job.asleep(name, random.random())

    async def signals(self, name):
        for number in range(self.seed % (SIGNALS + 1)):
            assert await self.job.await_for_signal("number") == number
            await self.step(name, number)

    async def branch(self, name, one, other):
        await self.block(one if await self.step(name) % 2 else other)

    async def attempt(self, name, success, compensation):
        try:
            await self.flaky(name)
        except Flaky:
            await self.block(compensation)
        else:
            await self.block(success)

    async def parallel(self, _, one, other):
        await asyncio.gather(self.block(one), self.block(other))

    async def child(self, name, success, compensation):
        jobs = await self.job.apush(name, [dies_once.prepare(f"{self.seed}-{name}")])
        [result] = await self.job.await_for_jobs(jobs)
        await self.step(f"{name}-{result.id}-{result.state}")
        await self.block(success if result.state == "done" else compensation)

    async def race(self, name, in_time, late, events):
        try:
            first = await self.job.await_for_any(name, events=map(str, events), timeout=1)
        except rowq.WaitTimeoutError:
            await self.block(late)
        else:
            await self.step(f"{name}-{first.name}")
            await self.block(in_time)


@app.task
async def dies_once(name):
    await work(name, "child", 1, True)


@app.task(keep_result=True, max_attempts=3, backoff=(0.01, 0.1))
async def program(seed):
    run = Run(seed)
    await run.block(generate(seed))
    return run.path
