"""Workflow code as a user would write it."""

import asyncio
import contextlib
import errno
import gc
import json
import threading
import time
import tracemalloc
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from decimal import Decimal
from http import HTTPStatus
from pathlib import Path
from types import SimpleNamespace

import pytest

import rowq
from conftest import SOON, command, eventually, on


class Declined(Exception):
    def __init__(self, *, code):
        super().__init__()
        self.code = code
        self.details = HTTPStatus.PAYMENT_REQUIRED
        self.amount, self.body = Decimal("1.5"), b"\xff"
        self.response = SimpleNamespace(status_code=402, reason="no funds")

    def __str__(self):
        return self.response.reason


class Trace(list):
    def do(self, name, failures=0):
        self.append(name)
        if self.count(name) <= failures:
            raise Declined(code=name)


@pytest.fixture
def trace():
    return Trace()


@pytest.fixture
def run(app):
    """A decorator that pushes its function as a task, starts a worker and returns the job."""
    with contextlib.ExitStack() as stack:

        def start(function):
            job = app.task(
                function, keep_result=True, max_attempts=3, backoff=(0.001, 0.001)
            ).push()
            start.worker = stack.enter_context(rowq.Worker(app, rowq.WorkerOptions(workers=4)))
            return job

        yield start


def dies(job, words):
    with pytest.raises(rowq.JobFailedError, match=words):
        job.result(SOON)


def waits(job):
    eventually(lambda: job.show().state == "waiting")


def test_no_step_starts_after_a_cancel_or_a_stop(run, trace):
    @run
    def flow():
        job = rowq.current_job()
        with contextlib.suppress(BaseException):
            job.step("cancel", command, "rowq", "cancel", job.id, "--timeout", "0s")
            job.step("slow", lambda: [trace.do("slow"), eventually(lambda: job.stop_requested)])
            job.step("next", trace.do, "next")

    dies(flow, "cancelled")
    assert trace == []
    command("rowq", "redrive", flow.id)
    eventually(lambda: trace)
    run.worker.stop()
    assert trace == ["slow"] and flow.show().attempt == 1


@on()
def test_a_caught_failure_is_replayed_with_its_class(run, trace):
    @run
    def flow():
        job = rowq.current_job()
        with pytest.raises(FileNotFoundError, match="/missing") as raised:
            job.step("read", open, "/missing")
        assert raised.value.errno == errno.ENOENT
        with pytest.raises(json.JSONDecodeError):
            job.step("parse", json.loads, "{")
        try:
            job.step("charge", trace.do, "charge", 1)
        except Declined as error:
            assert error.details is HTTPStatus.PAYMENT_REQUIRED
            assert (error.amount, error.body) == (Decimal("1.5"), b"\xff")
            job.step("release", trace.do, f"{error.code} {error.response.status_code} {error}")
            job.sleep("nap", 0.2)
            raise
        job.step("ship", trace.do, "ship")

    dies(flow, "--from-step charge")
    assert trace == ["charge", "charge 402 no funds"] and flow.show().attempt == 1


def test_the_fate_of_a_child_is_replayed(app, run, trace):
    child = app.task(lambda: trace.do("child", 1), kind="child", max_attempts=1)

    @run
    def flow():
        job = rowq.current_job()
        [result] = job.wait_for_jobs(job.push("child", [child.prepare()]))
        job.step(result.state, trace.do, result.state)
        job.wait_for_event("go")

    eventually(lambda: "dead" in trace)
    waits(flow)
    command("rowq", "redrive")
    app.job(2).result(SOON)
    app.send_event("go")
    flow.result(SOON)
    assert trace == ["child", "dead", "child"]


async def task_group(*coroutines):
    async with asyncio.TaskGroup() as group:
        for one in coroutines:
            group.create_task(one)


@pytest.mark.parametrize("together", [asyncio.gather, task_group])
def test_a_wait_neither_repeats_nor_prevents_a_parallel_step(app, run, trace, together):
    @run
    async def flow():
        job, slept = rowq.current_job(), asyncio.Event()

        async def charge():
            trace.do("charge")
            await slept.wait()

        async def sleeps():
            for _ in range(3):
                await job.asleep("nap", 0.4)
            slept.set()

        await together(sleeps(), job.astep("charge", charge))
        await together(job.await_for_event("reply"), job.astep("ask", trace.do, "ask"))

    waits(flow)
    assert trace == ["charge", "ask"]
    app.send_event("reply")
    flow.result(SOON)
    assert trace == ["charge", "ask"]


def test_a_slow_task_can_cause_what_another_waits_for(app, run, trace):
    @run
    async def flow():
        job = rowq.current_job()
        trace.do("run")

        async def ask():
            await asyncio.sleep(0.6)
            await job.astep("ask", trace.do, "ask")

        async with asyncio.TaskGroup() as group:
            group.create_task(ask())
            group.create_task(job.await_for_event("reply"))

    waits(flow)
    assert trace == ["run", "ask"]
    app.send_event("reply")
    flow.result(SOON)


@pytest.mark.parametrize("slow_one_is_main", [False, True])
def test_a_slow_thread_can_cause_what_another_waits_for(app, run, slow_one_is_main):
    @run
    def flow():
        job = rowq.current_job()

        def ask():
            time.sleep(0.6)
            job.step("ask", app.send_event, "reply")

        def wait():
            job.wait_for_event("reply")

        other = ThreadPoolExecutor(1).submit(wait if slow_one_is_main else ask)
        (ask if slow_one_is_main else wait)()
        other.result()

    flow.result(SOON)


def test_only_the_parallel_step_that_failed_runs_again(run, trace):
    @run
    async def flow():
        job, started = rowq.current_job(), asyncio.Event()

        async def fails():
            await (started.wait() if job.attempt == 1 else asyncio.sleep(0))
            trace.do("a", 1)

        async def slow():
            trace.do("b")
            started.set()
            await asyncio.sleep(0.5)

        await asyncio.gather(job.astep("a", fails), job.astep("b", slow))

    flow.result(SOON)
    assert trace == ["b", "a", "a"]


def test_the_next_item_of_a_pool_is_no_compensation(run, trace):
    @run
    def flow():
        job = rowq.current_job()
        with ThreadPoolExecutor(1) as pool:
            for one in [pool.submit(job.step, n, trace.do, n, n == "a") for n in "abc"]:
                one.result()

    flow.result(SOON)
    assert trace == [*"abca"]


def test_a_compensation_in_the_same_pool_is_one(run, trace):
    @run
    def flow():
        job = rowq.current_job()
        with ThreadPoolExecutor(1) as pool:
            try:
                pool.submit(job.step, "charge", trace.do, "charge", 1).result()
            except Declined:
                pool.submit(job.step, "release", trace.do, "release", 1).result()

    flow.result(SOON)
    assert trace == ["charge", "release", "release"]


def test_a_child_from_outside_a_step_is_refused(app, run):
    child = app.task(lambda: None, kind="child", keep_result=True)
    dies(run(lambda: rowq.current_job().wait_for_jobs([child.push()])), "outside a step")


def test_a_compensation_in_new_branches_is_one(run, trace):
    @run
    async def flow():
        job = rowq.current_job()
        try:
            await asyncio.gather(job.astep("charge", trace.do, "charge", 1))
        except Declined:
            await asyncio.gather(job.astep("release", trace.do, "release"))
            raise

    dies(flow, "no funds")
    assert trace == ["charge", "release"]


@pytest.mark.parametrize("depth", [0, 1, 8])
def test_a_branch_that_forks_while_a_failure_ends_the_task_is_no_compensation(run, trace, depth):
    @run
    async def flow():
        job, charged = rowq.current_job(), asyncio.Event()

        async def charge(levels):
            try:
                if levels:
                    await asyncio.gather(charge(levels - 1))
                else:
                    await job.astep("charge", trace.do, "charge", 1)
            finally:
                charged.set()

        async def notify():
            await charged.wait()
            await asyncio.gather(job.astep("mail", trace.do, "mail"))

        await asyncio.gather(charge(depth), notify())

    flow.result(SOON)
    assert trace == ["charge", "charge", "mail"]


@pytest.mark.parametrize("replaying_branch", ["main", "new"])
def test_a_replay_in_another_branch_does_not_hide_a_compensation(run, trace, replaying_branch):
    @run
    async def flow():
        job, declined, packed = rowq.current_job(), asyncio.Event(), asyncio.Event()

        async def pay():
            try:
                await job.astep("charge", trace.do, "charge", 9)
            except Declined:
                declined.set()
                if job.attempt > 1:
                    await packed.wait()
                    await asyncio.gather(job.astep("release", trace.do, "release"))
                raise

        if job.attempt == 1:  # packing is the faster branch in this run, and the slower one later
            await job.astep("pack", trace.do, "pack")
            await pay()
        payment = asyncio.create_task(pay())
        await declined.wait()
        pack = job.astep("pack", trace.do, "pack")
        await (pack if replaying_branch == "main" else asyncio.create_task(pack))
        packed.set()
        await payment

    dies(flow, "no funds")
    assert trace == ["pack", "charge", "charge", "release"]


def test_a_compensation_starts_although_its_neighbour_ends_the_task(run, trace):
    async def give_up():
        raise rowq.DeadLetter("gave up")

    async def pay(job):
        try:
            await job.astep("charge", trace.do, "charge", 1)
        except Declined:
            await asyncio.gather(job.astep("release", trace.do, "release"), give_up())

    @run
    async def flow():
        await asyncio.gather(pay(rowq.current_job()))

    dies(flow, "gave up")
    assert trace == ["charge", "release"]


def test_a_timeout_of_a_step_that_forks_beside_a_failure_is_replayed(run, trace):
    @run
    async def flow():
        job, charged = rowq.current_job(), asyncio.Event()

        async def charge():
            with contextlib.suppress(Declined):
                await job.astep("charge", trace.do, "charge", 1)
            charged.set()

        async def notify():
            await charged.wait()
            try:
                async with asyncio.timeout(SOON) as limit:
                    mail = asyncio.gather(job.astep("mail", trace.do, "mail"))
                    if job.attempt == 1:
                        limit.reschedule(0)
                    await mail
            except TimeoutError:
                await job.astep("text", trace.do, "text", 1)

        await asyncio.gather(charge(), notify())

    flow.result(SOON)
    assert trace == ["charge", "text", "text"]


async def step_after(event, trace, name, failures=0):
    await event.wait()
    await rowq.current_job().astep(name, trace.do, name, failures)


@pytest.mark.parametrize("next_call", ["step", "sleep"])
def test_a_handled_failure_does_not_make_later_ones_permanent(run, trace, next_call):
    @run
    async def flow():
        job, quoted, charged = rowq.current_job(), asyncio.Event(), asyncio.Event()
        charge = asyncio.create_task(step_after(quoted, trace, "charge", 1))
        charge.add_done_callback(lambda _: charged.set())
        await asyncio.gather(job.astep("quote", trace.do, "quote", 1), return_exceptions=True)
        await (job.astep("estimate", int) if next_call == "step" else job.asleep("pause", 0))
        quoted.set()
        await asyncio.create_task(step_after(charged, trace, "pack"))
        await charge

    flow.result(SOON)
    assert trace == ["quote", "charge", "pack", "charge"]


def test_a_replay_in_the_failed_branch_does_not_hide_a_compensation(run, trace):
    async def pay(job):
        try:
            await job.astep("charge", trace.do, "charge", 9)
        except Declined:
            if job.attempt > 1:
                await job.astep("lookup", trace.do, "lookup")
                await asyncio.gather(job.astep("release", trace.do, "release"))
            raise

    @run
    async def flow():
        job = rowq.current_job()
        if job.attempt == 1:
            await job.astep("lookup", trace.do, "lookup")
        await asyncio.gather(pay(job))

    dies(flow, "no funds")
    assert trace == ["lookup", "charge", "charge", "release"]


async def in_task_group(work):
    async with asyncio.TaskGroup() as group:
        group.create_task(work)


async def by_wait(work):
    [task], _ = await asyncio.wait([asyncio.create_task(work)])
    task.result()


async def by_as_completed(work):
    for one in asyncio.as_completed([work]):
        await one


async def after_its_end(work):
    future, ended = asyncio.ensure_future(work), asyncio.Event()
    future.add_done_callback(lambda _: ended.set())
    await ended.wait()
    await future


async def by_late_gather(work):
    await after_its_end(asyncio.gather(work))


async def by_wait_for(work):
    await asyncio.wait_for(asyncio.create_task(work), SOON)


JOINS = [
    asyncio.create_task,
    asyncio.gather,
    asyncio.shield,
    in_task_group,
    by_wait,
    by_wait_for,
    by_as_completed,
    after_its_end,
    by_late_gather,
]


@pytest.mark.parametrize("join", JOINS)
def test_a_task_that_has_joined_a_failure_compensates_for_it(run, trace, join):
    async def is_paid(job):
        with contextlib.suppress(Exception):
            await join(job.astep("charge", trace.do, "charge", 1))
            return True
        return False

    async def order(job):
        if not await is_paid(job):
            await job.astep("release", trace.do, "release", 1)

    @run
    async def flow():
        await asyncio.gather(order(rowq.current_job()))

    flow.result(SOON)
    assert trace == ["charge", "release", "release"]


@pytest.mark.parametrize("join", JOINS)
def test_a_failure_that_the_main_task_has_joined_keeps_its_retry(run, trace, join):
    @run
    async def flow():
        job, charged = rowq.current_job(), asyncio.Event()
        pack = asyncio.create_task(step_after(charged, trace, "pack"))
        try:
            await join(job.astep("charge", trace.do, "charge", 1))
        finally:
            charged.set()
            await pack

    flow.result(SOON)
    assert trace == ["charge", "pack", "charge"]


def test_a_failure_that_escapes_from_a_late_join_keeps_its_retry(run, trace):
    async def order(job, charged):
        try:
            await after_its_end(job.astep("charge", trace.do, "charge", 1))
        finally:
            charged.set()

    @run
    async def flow():
        job, charged = rowq.current_job(), asyncio.Event()
        await asyncio.gather(order(job, charged), step_after(charged, trace, "pack"))

    flow.result(SOON)
    assert sorted(trace) == ["charge", "charge", "pack"]


@pytest.mark.parametrize("sibling_has_the_task", [False, True])
def test_a_sibling_acts_on_a_finished_task_only_if_it_has_it(run, trace, sibling_has_the_task):
    async def pay(job):
        with contextlib.suppress(Declined):
            return await job.astep("charge", trace.do, "charge", 1) is None

    async def sibling(charged, tasks):
        await step_after(charged, trace, "mail")

    @run
    async def flow():
        job, charged = rowq.current_job(), asyncio.Event()
        payment = asyncio.create_task(pay(job))
        payment.add_done_callback(lambda _: charged.set())
        known = [payment] if sibling_has_the_task else []
        await asyncio.gather(*known, sibling(charged, known))
        assert job.attempt > 1

    flow.result(SOON)
    assert trace.count("charge") == (1 if sibling_has_the_task else 2)


def test_a_pool_compensates_for_a_failure_that_was_never_raised(run, trace):
    @run
    def flow():
        job = rowq.current_job()
        with ThreadPoolExecutor(1) as pool:
            if pool.submit(job.step, "charge", trace.do, "charge", 1).exception():
                pool.submit(job.step, "release", trace.do, "release", 1).result()

    flow.result(SOON)
    assert trace == ["charge", "release", "release"]


def test_a_thread_that_has_joined_a_failure_compensates_for_it(run, trace):
    def order(job, pool):
        job.step("reserve", trace.do, "reserve")
        with contextlib.suppress(Declined):
            return pool.submit(job.step, "charge", trace.do, "charge", 1).result()
        return job.step("release", trace.do, "release", 1)

    @run
    def flow():
        with ThreadPoolExecutor(2) as pool:
            pool.submit(order, rowq.current_job(), pool).result()

    flow.result(SOON)
    assert trace == ["reserve", "charge", "release", "release"]


def test_a_failed_branch_takes_no_memory_for_each_of_its_siblings(run):
    async def bytes_per_branch(job, count):
        async def decline():
            raise Declined(code=count)

        all_failed = asyncio.Barrier(count)

        async def branch(number):
            with contextlib.suppress(Declined):
                await job.astep(f"charge {number} of {count}", decline)
            await all_failed.wait()

        gc.disable()  # so that the result does not depend on when cycles are collected
        tracemalloc.start()
        try:
            await asyncio.gather(*map(branch, range(count)))
            return tracemalloc.get_traced_memory()[1] / count
        finally:
            tracemalloc.stop()
            gc.enable()

    @run
    async def flow():
        return [await bytes_per_branch(rowq.current_job(), count) for count in (50, 700)]

    among_few, among_many = flow.result(SOON)
    assert among_many < 1.5 * among_few


def test_one_of_two_parallel_compensations_is_retried(run, trace):
    @run
    async def flow():
        job = rowq.current_job()
        await asyncio.gather(job.astep("charge", trace.do, "charge", 1), return_exceptions=True)
        release = asyncio.create_task(job.astep("release", trace.do, "release", 1))

        async def mail():
            await asyncio.wait([release])
            trace.do("mail", 1)

        steps = job.using(max_attempts=2, backoff=(0.001, 0.001))
        await asyncio.create_task(steps.astep("mail", mail))
        await release

    flow.result(SOON)
    assert trace == ["charge", "release", "mail", "mail", "release"]


def test_a_branch_that_gathers_a_failure_acts_on_it(run, trace):
    async def order(job):
        [error] = await asyncio.gather(
            job.astep("charge", trace.do, "charge", 1), return_exceptions=True
        )
        await job.astep("release" if error else "ship", trace.do, "release" if error else "ship", 1)

    run(lambda: asyncio.run(order(rowq.current_job()))).result(SOON)
    assert trace == ["charge", "release", "release"]


@pytest.mark.parametrize("forks", [False, True])
def test_a_cancellation_during_the_storing_of_a_step_is_not_lost(run, trace, forks):
    @run
    async def flow():
        job = rowq.current_job()

        async def branch():
            await job.astep("first", asyncio.current_task().cancel)
            second = job.astep("second", trace.do, "second")
            await (asyncio.gather(second) if forks else second)

        await asyncio.gather(branch(), return_exceptions=True)

    flow.result(SOON)
    assert trace == []


def test_a_timeout_around_a_step_is_replayed(run, trace):
    @run
    async def flow():
        job = rowq.current_job()

        async def charge():
            trace.do("charge")
            limit.reschedule(0)
            await asyncio.Event().wait()

        with pytest.raises(TimeoutError):
            async with asyncio.timeout(SOON) as limit:
                await job.astep("charge", charge)
        await job.asleep("nap", 0.2)

    flow.result(SOON)
    assert trace == ["charge"]


@on()
def test_races_and_signals(app, run, trace):
    @run
    def flow():
        job = rowq.current_job()
        first = job.wait_for_any("verdict", events=["approved", "rejected"], timeout=3600)
        while (verdict := job.wait_for_signal("review")) != "ok":
            job.step("mail", trace.do, [first.name, first.value, verdict])
        job.wait_for_event("rejected")

    waits(flow)
    app.send_event("rejected", 7)
    for verdict in (1, 2, "ok"):
        flow.signal("review", verdict)
    dies(flow, "use a signal")
    assert trace == [["rejected", 7, 1], ["rejected", 7, 2]]


def test_a_race_in_asyncio_is_refused(run):
    @run
    async def flow():
        tasks = [asyncio.create_task(rowq.current_job().await_for_event(name)) for name in "ab"]
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)

    dies(flow, "await_for_any")


def test_retries(app, run, trace):
    @run
    def flow():
        job = rowq.current_job()
        for name in "abcdef":
            job.step(name, trace.do, name, 1)
        job.using(max_attempts=5, backoff=(0.01, 0.1)).step("own", trace.do, "x", 4)
        with pytest.raises(Declined):
            job.using(max_attempts=5, retry_on=OSError).step("other", trace.do, "y", 1)
        job.wait_for_event("paid", 0.05)

    dies(flow, "not sent in time")
    app.send_event("paid")
    command("rowq", "redrive")
    flow.result(SOON)
    assert trace == [*"aabbccddeeffxxxxxy"]


@pytest.mark.parametrize("in_closure", [False, True])
def test_a_loop_over_what_is_left_fails_clearly(run, trace, in_closure):
    unmailed = [*"abcde"]

    def mail(user):
        trace.do(user, user == "b")
        unmailed.remove(user)

    @run
    def flow():
        job, client = rowq.current_job(), threading.Lock()
        attempt = job.attempt
        job.step("one use may capture anything", lambda: attempt)
        for n in [1, 2] if attempt == 1 else [2, 1]:
            assert job.step("any order", lambda n, _: n, n, client) == n
        for user in unmailed.copy():
            job.step("mail", *([lambda user=user: mail(user)] if in_closure else [mail, user]))

    dies(flow, 'step "mail" was stored for other arguments')


def test_an_event_outlasts_a_long_sleep(app, rowq_queue):
    @app.task(keep_result=True)
    def flow():
        rowq.current_job().sleep("trial", timedelta(days=14))
        return rowq.current_job().wait_for_event("paid", 0)

    queue = rowq_queue(app)
    job = flow.push()
    app.send_event("paid", 5)
    for _ in range(4):
        queue.run(skip_delays=False, timeout=SOON)
        queue.advance(timedelta(days=5))
    assert job.result(0) == 5


def test_the_saga_example(url):
    command("python", Path(__file__).parents[1] / "examples/saga.py")
