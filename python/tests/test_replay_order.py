"""A replay must take each coroutine exactly as far as the earlier runs did."""

import asyncio

import pytest

import rowq
from conftest import SOON
from test_steps import Declined, run, trace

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


def test_a_failure_keeps_its_retry_while_an_inner_group_holds_it_back(run, trace, step):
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
            await in_group(step("mail"))

        await in_group(in_group(step("charge", 1), slow_to_cancel()), notify())

    flow.result(SOON)
    assert sorted(trace) == ["charge", "charge", "mail"]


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
