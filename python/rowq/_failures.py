"""Decides whether a call in one branch may be a reaction to the failure of another.

Such a call may be a compensation, so the failed step must never run again. A call *follows* a
failure if its branch was started after the failure, or has joined the failed branch. In doubt it
follows: a dead job can be redriven, but a second charge cannot be taken back.

The library tracks the rest itself: the main branch, and a branch's own failures.
"""

import asyncio
import threading
import traceback
import weakref
from types import FrameType

from . import _joins, _native
from ._joins import Joiners, Task


class _Failure:
    """A failed call, and how its branch was connected to others. Create it in that branch."""

    def __init__(
        self, number: int, call: _native.Call, branch: object, error: BaseException | None
    ) -> None:
        self.number = number
        self.call = call
        self.branch = branch
        self.error = error  # None if the call has returned its failure, as wait_for_jobs() does
        self.future = _joins.awaited_as()
        self.joiners = Joiners(self.future)
        self._pools = set(map(_joins.pool_of, threading.enumerate()))
        self._frames = {*_joins.own_stack(), *_frames_of(error)}

    def may_have_caused_thread_work(self, main: object) -> bool:
        """Whether another branch has got the exception, and may have given this thread its work."""
        was_joined = not self._frames.issuperset(_frames_of(self.error))
        # On its way out of `with ThreadPoolExecutor()`, an exception waits for the queued items.
        is_in_old_pool = _joins.pool_of(threading.current_thread()) in self._pools
        return was_joined and not (is_in_old_pool and _joins.closes_pool(main))


class OpenFailures:
    """The failures after which a run has not gone on yet. Not thread safe."""

    def __init__(self, main: object) -> None:
        self._main = main
        self._failures: list[_Failure] = []
        self._count = 0
        # The number of the first failure at which a task, a thread or a pool's item existed. A set
        # of them for each failure would take quadratic memory when a whole fan-out fails.
        self._first_seen = weakref.WeakKeyDictionary[object, int]()

    def add(self, call: _native.Call, branch: object, error: BaseException | None) -> None:
        """Call it in the failed branch, just before that branch gets the failure."""
        self._count += 1
        failure = _Failure(self._count, call, branch, error)
        self._note_existing_branches(failure.future)
        self._failures.append(failure)

    def clear(self) -> None:
        self._failures.clear()

    def followed_by(self, branch: object, is_first_call: bool) -> int:
        """Returns the position up to which the calling branch follows failures, or 0."""
        if not (others := [one for one in self._still_open() if one.branch is not branch]):
            return 0
        stack = _joins.own_stack()
        if isinstance(branch, asyncio.Task):
            follows = self._task_follows(branch, stack, others)
        else:
            follows = _catches(stack, others) or (is_first_call and self._thread_follows(others))
        # A reaction to one failure may also undo the steps that have failed beside it.
        return max(one.call.position for one in self._failures) if follows else 0

    def followed_in_doubt(self, task: Task) -> list[Joiners]:
        """Returns the joiners of the failures that a task follows but may know nothing about.

        The task may have been started by a sibling of the failed one, or be such a sibling itself.
        """
        if task is self._main or not (failures := self._still_open()):
            return []
        joiners, joined_late = Joiners(task).tasks, self._joined_late(_joins.own_stack())
        return [
            one.joiners
            for one in failures
            if one in joined_late
            or (
                not self._existed_at(task, one)
                and any(self._ran_beside(joiner, one) for joiner in joiners)
            )
        ]

    def joiners(self) -> list[Joiners]:
        """Returns those of every failure."""
        return [one.joiners for one in self._still_open()]

    def _task_follows(self, task: Task, frames: list[FrameType], failures: list[_Failure]) -> bool:
        is_sibling = all(self._ran_beside(task, one) for one in failures)
        return not is_sibling or _catches(frames, failures) or bool(self._joined_late(frames))

    def _thread_follows(self, failures: list[_Failure]) -> bool:
        work = _joins.own_thread_work()
        earlier = [one for one in failures if not self._existed_at(work, one)]
        if (future := _joins.awaited_as()) is None:
            return bool(earlier) or any(
                one.may_have_caused_thread_work(self._main) for one in failures
            )
        # With `await asyncio.to_thread(job.step, ...)`, it is the task that goes on.
        if earlier and (task := _joins.task_awaiting(future)) and task is not self._main:
            return self._task_follows(task, _joins.frames_of_task(task), earlier)
        return bool(earlier)

    def _joined_late(self, frames: list[FrameType]) -> set[_Failure]:
        """Returns the failures that the task with these frames may have read without waiting.

        It may have read a finished task that it has in a variable. It may also have read one that
        nobody was awaiting, unless that one evidently belongs to the main task.
        """
        ended = [one for one in self._failures if one.future and one.future.done()]
        if not ended:
            return set()
        main_frames = _joins.frames_of_task(self._main)
        own, mains = _joins.futures_in(frames), _joins.futures_in(main_frames)

        def was_read(failure: _Failure, future: _joins.Future) -> bool:
            is_mains = future in mains or _joins.catcher_of(failure.error) in main_frames
            return _joins.may_have_been_read(future) and (future in own or not is_mains)

        return {
            one
            for one in ended
            if any(was_read(one, future) for future in one.joiners.unawaited)
            or any(was_read(one, future) for future in own & {one.future, *one.joiners.tasks})
        }

    def _still_open(self) -> list[_Failure]:
        self._failures = [one for one in self._failures if one.call.has_open_failure]
        return self._failures

    def _note_existing_branches(self, failed: _joins.Future | None) -> None:
        tasks = asyncio.all_tasks(failed.get_loop()) if failed else set()
        for one in {*tasks, *_joins.all_thread_work()}.difference(self._first_seen):
            self._first_seen[one] = self._count
        del tasks  # inspecting the stacks has left this frame in a reference cycle

    def _existed_at(self, work: object, failure: _Failure) -> bool:
        seen = self._first_seen.get(work)
        return seen is not None and seen <= failure.number

    def _ran_beside(self, task: Task, failure: _Failure) -> bool:
        if failure.future is None or task.get_loop() is not failure.future.get_loop():
            return False
        has_it = task is failure.future or task in failure.joiners.tasks
        return self._existed_at(task, failure) and not has_it


def _catches(frames: list[FrameType], failures: list[_Failure]) -> bool:
    return not set(frames).isdisjoint(_joins.catcher_of(one.error) for one in failures)


def _frames_of(error: BaseException | None) -> list[FrameType]:
    return [frame for frame, _ in traceback.walk_tb(error.__traceback__)] if error else []
