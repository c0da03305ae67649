"""Calls the application's hooks once the outcome of a job has committed.

A task's thread cannot know that outcome: the claim may be lost, or the result too large. And a job
that expires, or has crashed too often, reaches no task at all. So hooks follow the engine's events.
"""

import contextlib
import inspect
import json
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any, TypeAlias

from . import _native
from ._connector import Client, logger
from ._errors import ArgumentError, Error
from ._tasks import Task
from ._values import Id


@dataclass(frozen=True)
class JobEvent:
    """What a [hook](../guides/python/extending.md#hooks) is told about a job.

    - `outcome`: "succeeded", "failed" if the job will be retried, "dead" or "expired".
    - `arguments`: by name. Empty if they cannot be decoded, or the job's row is gone.
    - `value`, `exception`: what the task has returned or raised, if it did so in this process.
      A timeout is a `TimeoutError`.
    - `error`: describes any failure, also a crash.
    """

    id: Id
    kind: str
    queue: str
    attempt: int
    outcome: str
    arguments: dict[str, Any]
    value: Any
    exception: BaseException | None
    error: str


Hook: TypeAlias = Callable[[JobEvent], object]


@dataclass(frozen=True)
class DeclaredHook:
    function: Hook
    outcomes: tuple[str, ...]
    kind: str | None  # None: all


class HookRunner:
    """The hooks of one worker. `wait_for` runs a coroutine on its event loop."""

    def __init__(
        self,
        client: Client,
        hooks: list[DeclaredHook],
        tasks: Mapping[str, Task[..., Any]],
        wait_for: Callable[[Awaitable[object]], object],
    ) -> None:
        self._client = client
        self._hooks = list(hooks)
        self._tasks = tasks
        self._wait_for = wait_for
        self._endings: dict[tuple[Id, int], tuple[object, BaseException | None]] = {}
        self.watched = {  # the outcomes that have hooks, by kind
            kind: [outcome for one in own for outcome in one.outcomes]
            for kind, task in tasks.items()
            if (own := self._hooks_of(task))
        }

    def remember(self, job: _native.Job, value: object, error: BaseException | None) -> None:
        """Call it before settling. The job's notice follows, whatever becomes of the settlement."""
        outcomes = self.watched.get(job.task)
        if outcomes and (error or "succeeded" in outcomes) and job.interruption != "lost":
            self._endings[job.id, job.attempt] = value, error

    def serve(self, worker: _native.Worker, call: Callable[[Callable[[], None]], None]) -> None:
        while text := worker.next_notice():
            try:
                call(lambda: self._deliver(json.loads(text)))
            except BaseException:
                logger.exception("the hooks of a job could not be called")

    def take_over(self, **notice: Any) -> None:
        """The task for a notice whose own process had to end."""
        if notice["kind"] and notice["kind"] not in self._tasks:
            raise ArgumentError(f"this worker does not have the hooks of {notice['kind']}")
        self._deliver(notice)

    def _hooks_of(self, task: Task[..., Any]) -> list[DeclaredHook]:
        return [one for one in self._hooks if one.kind in (None, task.kind)]

    def _deliver(self, notice: dict[str, Any]) -> None:
        value, exception = self._endings.pop((notice["id"], notice["attempt"]), (None, None))
        payload = notice.pop("payload").encode()
        if not payload and notice["outcome"] in ("dead", "expired"):  # it has not started here
            with contextlib.suppress(Error):
                if row := self._client.engine().show(notice["id"]):
                    notice.update(kind=notice["kind"] or row[2], queue=notice["queue"] or row[3])
                    payload = row[6]
        if (task := self._tasks.get(notice["kind"])) is None:
            return
        for hook in self._hooks_of(task):
            if notice["outcome"] not in hook.outcomes:
                continue
            try:
                with self._client.connector.around_hook():
                    arguments = _arguments_if_valid(task, payload)
                    event = JobEvent(
                        **notice, arguments=arguments, value=value, exception=exception
                    )
                    if inspect.isawaitable(pending := hook.function(event)):
                        self._wait_for(pending)
            except Exception:
                logger.exception("a hook for job %s (%s) has raised", notice["id"], task.kind)


def _arguments_if_valid(task: Task[..., Any], payload: bytes) -> dict[str, Any]:
    with contextlib.suppress(Exception):
        return task._signature.arguments_of(payload)
    return {}
