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
import contextlib
import copy
import math
import threading
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

from . import _native
from ._busy_branches import is_at_work
from ._joins import Future, Joiners, Task, awaited_as, own_task, task_awaiting, timeouts_around

NEW_WORK = math.inf  # the position of a step that has yet to run
TICK = 0.005  # seconds between a coroutine's checks of other branches
PATIENCE = 5  # seconds for a branch that is busy outside steps, as before a suspension
_POSTPONE_INTERVAL = 0.025  # seconds; finding the timeouts costs too much for every tick
_PROPAGATION_TURNS = 32  # of the event loop; an exception needs two for each nested gather()


async def let_exceptions_propagate() -> None:
    """Gives an exception in another task the time to cancel this one, or to end the run."""
    for _ in range(_PROPAGATION_TURNS):
        await asyncio.sleep(0)


@dataclass(eq=False)
class _Turn:
    position: float
    task: Task
    caller: Future
    yields_to_cancellation: bool
    woken: asyncio.Event = field(default_factory=asyncio.Event)

    async def sleep(self, *, polls: bool) -> None:
        timer = self.task.get_loop().call_later(TICK, self.woken.set) if polls else None
        await self.woken.wait()
        self.woken.clear()
        if timer:
            timer.cancel()


class ReplayOrder:
    """The turns of one run. Thread safe.

    `has_busy_branch` tells whether a branch other than the given tasks is at work outside calls.
    """

    def __init__(self, has_busy_branch: Callable[[set[Task]], bool]) -> None:
        self._has_busy_branch = has_busy_branch
        self._lock = threading.Lock()  # guards changes of what follows
        self.is_loaded = False
        self.has_caught_up = False
        self._expected: list[int] = []  # the positions that later ones wait for, sorted
        self._names: dict[int, str] = {}  # of the answers that no call has got yet, by position
        self._answers_by_name = Counter[str]()
        self._loops: set[asyncio.AbstractEventLoop] = set()
        self._turns: list[_Turn] = []  # sorted; only the first one watches the other branches
        self._fetching: dict[_native.Call, Task] = {}  # coroutines' calls that are not in _turns
        self._changed_at = self._postponed_at = time.monotonic()
        self._is_patient = True
        self._unwinding: set[Task] = set()  # who gets the latest answer, if it was a failure
        self._abort_cause: BaseException | None = None

    def load(self, call: _native.Call) -> None:
        """Blocks on the database, unless the library has already begun a call of this run."""
        if self.is_loaded:
            return
        answers = call.stored_answers()
        with self._lock:
            if not self.is_loaded:
                self._names = {position: name for position, name in answers if position}
                self._answers_by_name.update(self._names.values())
                self._expected = list(self._names)
                self.has_caught_up = not self._expected
                self.is_loaded = True

    def holds_back(self, name: str) -> bool:
        """Whether the next call with this name is new work that has to wait for the replay."""
        return not self.has_caught_up and self._answers_by_name[name] == 0

    def begin(self, call: _native.Call, task: Task) -> None:
        """Announces a call of a coroutine."""
        with self._lock:
            self._fetching[call] = task
            self._loops.add(task.get_loop())
            self._changed_at = time.monotonic()

    def note_running(self, call: _native.Call) -> None:
        """No turn may wait for the function of a step, which may itself wait for that turn."""
        with self._lock:
            self._fetching.pop(call, None)

    def end(self, call: _native.Call, has_failed: bool) -> None:
        """Call it at the end of every call, also of a blocking one, which takes no turn."""
        if position := call.position:
            self.load(call)
        with self._lock:
            self._fetching.pop(call, None)
            if (name := self._names.pop(position, None)) is not None:
                self._answers_by_name[name] -= 1
                self._unwinding = _receivers() if has_failed else set()
                with contextlib.suppress(ValueError):  # it has been skipped
                    self._expected.remove(position)
            self._wake_first()

    def abort(self, cause: BaseException) -> None:
        """Makes waiting new work raise `cause`, because a full replay might have cancelled it."""
        with self._lock:
            self._abort_cause = self._abort_cause or copy.copy(cause)  # without its traceback
            self._wake_first()

    async def wait_for_turn(
        self,
        call: _native.Call,
        position: float,
        caller: Future | None = None,
        *,
        yields_to_cancellation: bool = False,
    ) -> None:
        """Returns when the calling task may have the answer at `position`, or start new work.

        If it waits on behalf of a thread, `caller` is the future by which that thread is awaited.
        With `yields_to_cancellation`, it also waits until no other branch can cancel the task.
        """
        self.load(call)
        if self.has_caught_up:
            return
        turn = _Turn(position, own_task(), caller or own_task(), yields_to_cancellation)
        with self._lock:
            self._fetching.pop(call, None)
            self._loops.add(turn.task.get_loop())
            if not self._turns:
                self._postponed_at = time.monotonic()
            bisect.insort(self._turns, turn, key=lambda one: one.position)
        try:
            while not self._is_due(turn):
                if self._turns[0] is turn and await self._has_stalled(turn):
                    self._skip_to(position)
                    return
                await turn.sleep(polls=self._turns[0] is turn or len(self._loops) > 1)
                self._postpone_timeouts()
        finally:
            with self._lock:
                self._turns.remove(turn)
                if caller is None:
                    self._fetching[call] = turn.task
                self._wake_first()

    def _is_due(self, turn: _Turn) -> bool:
        with self._lock:
            if self._abort_cause and turn.position == NEW_WORK:
                raise copy.copy(self._abort_cause)
            if len(self._loops) > 1 and time.monotonic() > self._changed_at + PATIENCE:
                self.has_caught_up = True  # one loop may be blocked until another has its answer
            if self._abort_cause or self.has_caught_up:
                return True
            if turn.yields_to_cancellation or not self._expected:
                return False
            return turn.position <= self._expected[0]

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
        return not (self._is_patient and self._depends_on_busy_branch(turn))

    def _depends_on_busy_branch(self, turn: _Turn) -> bool:
        with self._lock:
            lacks_answers = bool(self._expected) and self._expected[0] < turn.position
            held = {one.task for one in self._turns}
            held.update(filter(None, (task_awaiting(one.caller) for one in self._turns)))
            unwinding = self._unwinding.difference(held, self._fetching.values())
        if any(not task.done() and is_at_work(task) for task in unwinding):
            return True  # a `finally` may be delaying the failure
        return lacks_answers and self._has_busy_branch(held)

    def _postpone_timeouts(self) -> None:
        """Waiting for a turn must not cause a timeout that the earlier runs did not have."""
        with self._lock:
            if (waited := time.monotonic() - self._postponed_at) < _POSTPONE_INTERVAL:
                return
            self._postponed_at += waited
            callers = {one.caller for one in self._turns}
        for timeout, deadline in timeouts_around(callers).items():
            timeout.reschedule(deadline + waited)

    def _skip_to(self, position: float) -> None:
        with self._lock:
            del self._expected[: bisect.bisect_left(self._expected, position)]
            self.has_caught_up = not self._expected

    def _wake_first(self) -> None:
        self._changed_at = time.monotonic()
        for turn in self._turns[:1]:
            turn.task.get_loop().call_soon_threadsafe(turn.woken.set)


def _receivers() -> set[Task]:
    """Returns the tasks that an exception of the calling branch may pass through."""
    future = awaited_as()
    return Joiners(future).tasks | ({future} if isinstance(future, asyncio.Task) else set())
