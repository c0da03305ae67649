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
        self.task = _joins.current_task()
        self.joiners = Joiners(self.task)
        self._pools = set(map(_joins.pool_of, threading.enumerate()))
        self._frames = {*_joins.own_stack(), *_frames_of(error)}

    def was_joined_by_unknown_task(self, main: object) -> bool:
        """Whether a task that was not waiting for the failed one may have awaited it since."""
        return any(
            _joins.may_have_been_read(one)
            and not (isinstance(main, asyncio.Task) and _joins.has_taken(main, one))
            for one in self.joiners.unawaited
        )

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
        self._note_existing_branches()
        self._failures.append(_Failure(self._count, call, branch, error))

    def clear(self) -> None:
        self._failures.clear()

    def followed_by(self, branch: object, is_first_call: bool) -> int:
        """Returns the position up to which the calling branch follows failures, or 0."""
        if not (others := [one for one in self._still_open() if one.branch is not branch]):
            return 0
        stack = set(_joins.own_stack())
        if any(_joins.catcher_of(one.error) in stack for one in others):
            follows = True
        elif isinstance(branch, asyncio.Task):
            follows = any(
                not self._ran_beside(branch, one) or one.was_joined_by_unknown_task(self._main)
                for one in others
            )
        else:
            work = _joins.own_thread_work()
            follows = is_first_call and any(
                not self._existed_at(work, one) or one.may_have_caused_thread_work(self._main)
                for one in others
            )
        # A reaction to one failure may also undo the steps that have failed beside it.
        return max(one.call.position for one in self._failures) if follows else 0

    def followed_in_doubt(self, task: Task) -> list[Joiners]:
        """Returns the joiners of the failures that a task follows but may know nothing about.

        The task may have been started by a sibling of the failed one, or be such a sibling itself.
        """
        if task is self._main or not (failures := self._still_open()):
            return []
        joiners = Joiners(task).tasks
        return [
            one.joiners
            for one in failures
            if one.was_joined_by_unknown_task(self._main)
            or (not self._existed_at(task, one) and self._has_sibling_among(joiners, one))
        ]

    def _still_open(self) -> list[_Failure]:
        self._failures = [one for one in self._failures if one.call.has_open_failure]
        return self._failures

    def _note_existing_branches(self) -> None:
        tasks = asyncio.all_tasks() if _joins.current_task() else set()
        for one in {*tasks, *_joins.all_thread_work()}.difference(self._first_seen):
            self._first_seen[one] = self._count

    def _existed_at(self, work: object, failure: _Failure) -> bool:
        seen = self._first_seen.get(work)
        return seen is not None and seen <= failure.number

    def _ran_beside(self, task: Task, failure: _Failure) -> bool:
        if failure.task is None or task.get_loop() is not failure.task.get_loop():
            return False
        return self._existed_at(task, failure) and task not in failure.joiners.tasks

    def _has_sibling_among(self, tasks: set[Task], failure: _Failure) -> bool:
        return any(self._ran_beside(one, failure) for one in tasks if one is not failure.task)


def _frames_of(error: BaseException | None) -> list[FrameType]:
    return [frame for frame, _ in traceback.walk_tb(error.__traceback__)] if error else []
