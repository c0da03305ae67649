"""Gives a job's coroutines their stored answers in the order of the earlier runs.

A `TaskGroup` cancels its other tasks when one fails, so the order decides how far each task gets.
If a replayed failure came too early, the handler would miss bookings that it has to undo. If it
came too late, a task that was cancelled in the first run would ship an order that has been undone.

So each answer waits for those with lower positions, and new work waits for all of them. Changed
code may never ask for some answers. They are skipped once no branch can get any further.

A job's first run has no stored answers, so nothing waits in it.
"""

import asyncio
import bisect
import copy
import math
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from . import _native
from ._joins import Task, postpone_timeouts

NEW_WORK = math.inf  # the position of a step that has yet to run
TICK = 0.005  # seconds between a coroutine's checks of other branches
PATIENCE = 5  # seconds for a branch that is busy outside steps, as before a suspension
_POSTPONE_INTERVAL = 0.1  # seconds; finding the timeouts costs too much for every tick
_PROPAGATION_TURNS = 32  # of the event loop; an exception needs two for each nested gather()


async def let_exceptions_propagate() -> None:
    """Gives an exception in another task the time to cancel this one, or to end the run."""
    for _ in range(_PROPAGATION_TURNS):
        await asyncio.sleep(0)


@dataclass(eq=False)
class _Turn:
    position: float
    task: Task
    yields_to_cancellation: bool
    woken: asyncio.Event = field(default_factory=asyncio.Event)

    async def sleep(self, *, polls: bool) -> None:
        timer = self.task.get_loop().call_later(TICK, self.woken.set) if polls else None
        await self.woken.wait()
        self.woken.clear()
        if timer:
            timer.cancel()


class ReplayOrder:
    """Thread safe. `has_busy_branch` tells whether a branch is at work outside its calls."""

    def __init__(self, has_busy_branch: Callable[[], bool]) -> None:
        self._has_busy_branch = has_busy_branch
        self._lock = threading.Lock()  # guards changes of what follows
        self.is_loaded = False
        self._has_caught_up = False
        self._expected: list[tuple[int, str]] = []  # positions and names of steps, sorted
        self._turns: list[_Turn] = []  # sorted; only the first one watches the other branches
        self._fetching: dict[_native.Call, Task] = {}  # coroutines' calls that are not in _turns
        self._changed_at = self._postponed_at = time.monotonic()
        self._is_patient = True
        self._last_has_failed = False
        self._abort_cause: BaseException | None = None

    def load(self, call: _native.Call) -> None:
        """Blocks on the database, unless the library has already begun a call of this run."""
        if self.is_loaded:
            return
        answers = call.stored_answers()
        with self._lock:
            if not self.is_loaded:
                self._expected = [one for one in answers if one[0]]
                self._has_caught_up = not self._expected
                self.is_loaded = True

    def expects_step(self, name: str) -> bool:
        with self._lock:
            return any(step == name for _, step in self._expected)

    def begin(self, call: _native.Call, task: Task) -> None:
        """Announces a call of a coroutine."""
        with self._lock:
            self._fetching[call] = task
            self._changed_at = time.monotonic()

    def end(self, call: _native.Call, has_failed: bool) -> None:
        """Call it at the end of every call, also of a blocking one, which takes no turn."""
        if position := call.position:
            self.load(call)
        with self._lock:
            self._fetching.pop(call, None)
            index = bisect.bisect_left(self._expected, (position,))
            if index < len(self._expected) and self._expected[index][0] == position:
                del self._expected[index]
                self._last_has_failed = has_failed
            self._wake_first()

    def abort(self, cause: BaseException) -> None:
        """Makes waiting new work raise `cause`, because a full replay might have cancelled it."""
        with self._lock:
            self._abort_cause = self._abort_cause or copy.copy(cause)  # without its traceback
            self._wake_first()

    async def wait_for_turn(
        self, call: _native.Call, position: float, *, yields_to_cancellation: bool = False
    ) -> None:
        """Returns when the calling task may have the answer at `position`, or start new work.

        With `yields_to_cancellation`, it also waits until no other branch can cancel the task.
        """
        self.load(call)
        if self._has_caught_up:
            return
        with self._lock:
            turn = _Turn(position, self._fetching.pop(call), yields_to_cancellation)
            if not self._turns:
                self._postponed_at = time.monotonic()
            bisect.insort(self._turns, turn, key=lambda one: one.position)
        try:
            while not self._is_due(turn):
                if self._turns[0] is turn and await self._has_stalled(turn):
                    self._skip_to(position)
                    return
                await turn.sleep(polls=self._turns[0] is turn)
                self._postpone_timeouts()
        finally:
            with self._lock:
                self._turns.remove(turn)
                self._fetching[call] = turn.task
                self._wake_first()

    def _is_due(self, turn: _Turn) -> bool:
        with self._lock:
            if self._abort_cause and turn.position == NEW_WORK:
                raise copy.copy(self._abort_cause)
            if self._abort_cause or self._has_caught_up:
                return True
            if turn.yields_to_cancellation or not self._expected:
                return False
            return turn.position <= self._expected[0][0]

    async def _has_stalled(self, turn: _Turn) -> bool:
        """Whether no branch will ask for an earlier answer, or cancel the calling task."""
        with self._lock:
            if any(call.is_withdrawn or not call.has_waited for call in self._fetching):
                return False
            changed_at = self._changed_at
        await let_exceptions_propagate()
        if changed_at != self._changed_at or self._turns[0] is not turn:
            return False
        self._is_patient &= time.monotonic() < changed_at + PATIENCE
        may_matter = self._expected or self._last_has_failed  # a `finally` can delay a failure
        return not (may_matter and self._is_patient and self._has_busy_branch())

    def _postpone_timeouts(self) -> None:
        """Waiting for a turn must not cause a timeout that the earlier runs did not have."""
        with self._lock:
            if (waited := time.monotonic() - self._postponed_at) < _POSTPONE_INTERVAL:
                return
            self._postponed_at += waited
            tasks = {one.task for one in self._turns}
        postpone_timeouts(tasks, waited)

    def _skip_to(self, position: float) -> None:
        with self._lock:
            del self._expected[: bisect.bisect_left(self._expected, (position,))]
            self._has_caught_up = not self._expected

    def _wake_first(self) -> None:
        self._changed_at = time.monotonic()
        for turn in self._turns[:1]:
            turn.task.get_loop().call_soon_threadsafe(turn.woken.set)
