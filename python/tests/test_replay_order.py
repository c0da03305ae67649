"""A replay must take each coroutine exactly as far as the earlier runs did."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

import rowq
from conftest import SOON, eventually
from test_steps import Declined, dies, run, trace

__all__ = ["run", "trace"]  # fixtures


async def in_group(*branches):
    async with asyncio.TaskGroup() as group:
        for one in branches:
            group.create_task(one)


@pytest.fixture
def step(trace):
    return lambda name, failures=0: rowq.current_job().astep(name, trace.do, name, failures)


def is_replay():
    return rowq.current_job().attempt > 1


@pytest.mark.parametrize("failure", ["step", "value", "wait"])
@pytest.mark.parametrize("pause", [0, 0.1])
def test_a_failure_is_replayed_after_the_steps_that_preceded_it(run, trace, step, failure, pause):
    @run
    async def flow():
        booked, all_booked = [], asyncio.Barrier(4)

        async def book(item):
            await step(f"quote {item}")
            await asyncio.sleep(pause)
            await step(f"hold {item}")
            await step(f"book {item}")
            booked.append(item)
            await all_booked.wait()

        async def pay():
            if not is_replay():
                await all_booked.wait()
            if failure == "wait":
                await rowq.current_job().await_for_event("paid", timeout=0)
            await step("charge", failure == "step")
            raise Declined(code="by value")

        try:
            await in_group(pay(), *map(book, "abc"))
        except* (Declined, rowq.WaitTimeoutError):
            for item in sorted(booked):
                await step(f"undo {item}", item == "a")

    flow.result(SOON)
    assert trace[-4:] == ["undo a", "undo a", "undo b", "undo c"]


@pytest.mark.parametrize("work", ["step", "push"])
@pytest.mark.parametrize("cleanup", [0, 0.1])
def test_a_branch_that_a_failure_has_cancelled_gets_no_further(
    app, run, trace, step, work, cleanup
):
    child = app.task(lambda: None, kind="child")

    async def ship(job):
        if not is_replay():
            await asyncio.Event().wait()
        await (step("ship") if work == "step" else job.apush("ship", [child.prepare()]))
        trace.do("shipped")

    async def pay():
        for _ in range(5):
            await step("check")
        try:
            await step("charge", 1)
        finally:
            await asyncio.sleep(cleanup)

    @run
    async def flow():
        try:
            await in_group(ship(rowq.current_job()), pay())
        except* Declined:
            await step("undo", 1)

    flow.result(SOON)
    assert trace[5:] == ["charge", "undo", "undo"]


@pytest.mark.parametrize("cleanup", [0, 1.5])
def test_steps_that_a_group_has_cancelled_raise_no_timeout_in_a_replay(run, trace, step, cleanup):
    @run
    async def flow():
        job, all_started = rowq.current_job(), asyncio.Barrier(21)

        async def hang():
            await all_started.wait()
            await asyncio.Event().wait()

        async def charge():
            await all_started.wait()
            trace.do("charge", 1)

        async def pay():
            try:
                await job.astep("charge", charge)
            finally:
                await asyncio.sleep(cleanup)

        try:
            await in_group(pay(), *(job.astep(f"{n}", hang) for n in range(20)))
        except* Declined:
            await step("undo", 1)
        return job.attempt

    assert flow.result(SOON) == 2


@pytest.mark.parametrize("other_branch", ["waits", "stays busy"])
def test_answers_that_changed_code_never_asks_for_are_skipped(run, trace, step, other_branch):
    @run
    async def flow():
        job = rowq.current_job()
        other = asyncio.create_task(
            job.asleep("long", 3600) if other_branch == "waits" else asyncio.sleep(3600)
        )
        try:
            for number in range(20):
                if not is_replay():
                    await step(f"removed {number}")
                await step(f"kept {number}")
            await step("last", 1)
        finally:
            other.cancel()

    flow.result(SOON)
    assert trace[-3:] == ["kept 19", "last", "last"]


def test_new_work_does_not_start_if_the_run_ends_before_its_replay(run, trace, step):
    @run
    async def flow():
        if not is_replay():
            await step("reserve")
            await step("charge", 1)
        ship = asyncio.create_task(step("ship"))
        await asyncio.sleep(0.1)
        assert not ship.done()

    flow.result(SOON)
    assert trace == ["reserve", "charge"]


def test_waiting_for_a_turn_does_not_use_up_a_timeout(run, trace, step):
    @run
    async def flow():
        if not is_replay():
            await step("reserve")
            await step("charge", 1)
        deadlines = []

        async def reserve():
            while len(set(deadlines)) < 2 and not charge.done():
                deadlines.append(limit.when())
                await asyncio.sleep(0.01)
            await step("reserve")

        async with asyncio.timeout(SOON) as limit:
            charge = asyncio.create_task(step("charge", 1))
            await asyncio.gather(charge, reserve())
        return deadlines[-1] - deadlines[0]

    assert flow.result(SOON) > 0


def test_a_step_that_waits_for_its_turn_does_not_start_after_a_stop(run, trace, step):
    @run
    async def flow():
        if not is_replay():
            await step("reserve")
            await step("charge", 1)
        charge = asyncio.create_task(step("charge", 1))
        await asyncio.sleep(0.1)
        trace.do("stop me")
        while not rowq.current_job().stop_requested:
            await asyncio.sleep(0.01)
        await charge

    eventually(lambda: "stop me" in trace)
    run.worker.stop()
    assert trace == ["reserve", "charge", "stop me"]


@pytest.mark.parametrize("wait", ["sleep", "signal"])
def test_a_cancelled_wait_does_not_end_in_a_replay(app, rowq_queue, trace, step, wait):
    delay = timedelta(days=100)  # positions never decrease, and other tests have advanced clocks

    @app.task(keep_result=True)
    async def flow():
        job = rowq.current_job()

        async def ship():
            await (job.asleep("delay", delay) if wait == "sleep" else job.await_for_signal("go"))
            trace.do("ship")

        async def pay():
            await asyncio.sleep(0.1)
            await step("charge", 1)

        try:
            await in_group(ship(), pay())
        except* Declined:
            await step("undo")
        await job.asleep("pause", delay)
        await job.await_for_signal("go")

    queue = rowq_queue(app)
    job = flow.push()
    queue.run(skip_delays=False, timeout=SOON)
    job.signal("go")
    queue.run(timeout=SOON)
    job.result(0)
    assert trace == ["charge", "undo"]


@pytest.mark.parametrize("join", [in_group, asyncio.gather])
def test_a_timeout_between_two_steps_cancels_all_its_branches_again(run, trace, step, join):
    @run
    async def flow():
        job = rowq.current_job()

        async def book():
            await job.astep("reserve", lambda: limit.reschedule(0))
            await step("book")

        async def ship():
            await asyncio.sleep(0 if is_replay() else SOON)
            await step("ship")

        try:
            async with asyncio.timeout(2 * SOON) as limit:
                await join(book(), ship())
        except TimeoutError:
            await step("undo", 1)

    flow.result(SOON)
    assert trace == ["undo", "undo"]


def test_a_job_dies_rather_than_skip_the_compensation_of_an_unrecorded_timeout(run, trace, step):
    @run
    async def flow():
        await asyncio.gather(step("quote", 1), return_exceptions=True)
        await step("estimate")
        try:
            async with asyncio.timeout(SOON if is_replay() else 0):
                await asyncio.sleep(0.01)
                await step("ship")
        except TimeoutError:
            await step("release")
        await step("mail")
        await step("archive", 1)

    dies(flow, "takes another path")
    assert "ship" not in trace


def test_a_step_that_outlasts_a_compensation_does_not_take_its_branch_past_it(run, trace, step):
    @run
    async def flow():
        is_packing, is_released = asyncio.Event(), asyncio.Event()

        async def check():
            if not is_replay():
                await is_packing.wait()
                raise LookupError

        async def pack():
            is_packing.set()
            await is_released.wait()

        async def fulfil():
            await rowq.current_job().astep("pack", pack)
            await step("ship")

        try:
            await asyncio.gather(check(), fulfil())
        except LookupError:
            await step("release")
            is_released.set()
            raise

    dies(flow, "takes another path")
    assert trace == ["release"]


def test_steps_on_threads_take_their_turns_too(run, trace, step):
    def on_thread(name, failures=0):
        return asyncio.to_thread(rowq.current_job().step, name, trace.do, name, failures)

    @run
    async def flow():
        booked = asyncio.Event()

        async def book():
            await asyncio.sleep(0.5)
            await step("book")
            booked.set()

        async def pay():
            await (asyncio.sleep(0) if is_replay() else booked.wait())
            await on_thread("charge", 1)

        async def ship():
            await asyncio.sleep(0 if is_replay() else SOON)
            await on_thread("ship")

        try:
            await in_group(book(), pay(), ship())
        except* Declined:
            if booked.is_set():
                await on_thread("undo", 1)

    flow.result(SOON)
    assert trace == ["book", "charge", "undo", "undo"]


@pytest.mark.parametrize("threaded", [None, "charge", "mail"])
def test_a_failure_keeps_its_retry_while_an_inner_group_holds_it_back(run, trace, step, threaded):
    def call(name, failures=0):
        if name != threaded:
            return step(name, failures)
        return asyncio.to_thread(rowq.current_job().step, name, trace.do, name, failures)

    @run
    async def flow():
        is_aborting = asyncio.Event()

        async def slow_to_cancel():
            try:
                await asyncio.sleep(0 if is_replay() else SOON)
            finally:
                is_aborting.set()
                await asyncio.sleep(0.1)

        async def notify():
            await is_aborting.wait()
            await in_group(call("mail"))

        await in_group(in_group(call("charge", 1), slow_to_cancel()), notify())

    flow.result(SOON)
    assert trace.count("charge") == 2


@pytest.mark.parametrize("has_own_loop", [False, True])
def test_a_replay_ends_although_its_loop_is_blocked_on_a_thread(run, trace, step, has_own_loop):
    @run
    async def flow():
        job = rowq.current_job()
        first = asyncio.create_task(step("first"))
        await (asyncio.sleep(0) if is_replay() else first)
        work = (asyncio.run, step("second")) if has_own_loop else (job.step, "second", int)
        with ThreadPoolExecutor(1) as pool:
            pool.submit(*work).result()
        await first
        await step("last", 1)

    flow.result(SOON)


def test_a_thread_does_not_wait_for_a_loop_that_is_closing_its_pool(run, trace):
    @run
    async def flow():
        job, loop = rowq.current_job(), asyncio.get_running_loop()
        with ThreadPoolExecutor(1) as pool:
            await asyncio.gather(
                *(loop.run_in_executor(pool, job.step, n, trace.do, n, n == "a") for n in "abcdef")
            )

    flow.result(SOON)
    assert sorted(trace) == [*"aabcdef"]


def test_a_retried_step_can_wait_for_a_new_one_although_its_name_has_an_answer(run, trace, step):
    @run
    async def flow():
        job, packed = rowq.current_job(), asyncio.Event()

        async def mail(user):
            await (packed.wait() if is_replay() else asyncio.sleep(0))
            trace.do(user, user == "ann")

        async def mail_all():
            one_at_a_time = asyncio.Lock()

            async def mail_one(user):
                async with one_at_a_time:
                    await job.astep("mail", mail, user)

            return await asyncio.gather(*map(mail_one, ["ann", "bob"]), return_exceptions=True)

        mails = asyncio.create_task(mail_all())
        if is_replay():
            await step("pack")
            packed.set()
        assert not any(await mails)

    flow.result(SOON)
    assert trace == ["ann", "bob", "pack", "ann"]


def test_a_failure_passes_through_a_long_chain_of_tasks(run, step):
    async def after(previous):
        await previous

    @run
    async def flow():
        last = asyncio.create_task(step("charge", 1))
        for _ in range(1_500):  # more than Python's recursion limit
            last = asyncio.create_task(after(last))
        [error] = await asyncio.gather(last, return_exceptions=True)
        return type(error).__name__

    assert flow.result(SOON) == "Declined"
