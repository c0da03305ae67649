"""Calls the application's hooks once the outcome of a job has committed.

A task's thread cannot know that outcome: the claim may be lost, or the result too large. And a job
that has crashed too often reaches no task at all. So hooks follow the engine's events. A death hook
must not be lost, so it is a job, which the engine pushes.
"""

import contextlib
import inspect
import json
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any, TypeAlias

from . import _native
from ._codec import Codec
from ._connector import Client, logger
from ._delivery import current
from ._errors import ArgumentError, Error
from ._signature import TaskSignature
from ._tasks import Task
from ._values import Id


@dataclass(frozen=True)
class JobEvent:
    """What a [hook](../guides/python/extending.md#hooks) is told about a job.

    - `outcome`: "succeeded", "failed" if the job will be retried, "dead" or "expired".
    - `arguments`: by name. Empty if they cannot be decoded, or the job's row is gone.
    - `value`, `exception`: what the task has returned or raised, if it did so in this process.
      A timeout is a `TimeoutError`. A death hook gets neither.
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
    outcome: str | None  # that of its notices; None for a death hook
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
            kind: outcomes
            for kind, task in tasks.items()
            if (outcomes := [one.outcome for one in self._hooks_of(task) if one.outcome])
        }

    def tasks_for_deaths(self) -> dict[str, Task[..., Any]]:
        """Returns the task that calls the death hooks, for each kind that has any."""
        return {
            kind: self._task_for_death(kind, task)
            for kind, task in self._tasks.items()
            if any(one.outcome is None for one in self._hooks_of(task))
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

    def _task_for_death(self, kind: str, dead: Task[..., Any]) -> Task[..., Any]:
        def call_hooks(payload: bytes) -> None:
            death = current.get().headers["rowq_death"]
            event = JobEvent(
                id=death["id"],
                kind=dead.kind,
                queue=death["queue"],
                attempt=death["attempt"],
                outcome=death["state"],
                arguments=_arguments_if_valid(dead, payload),
                value=None,
                exception=None,
                error=death["error"],
            )
            for hook in self._hooks_of(dead):
                if hook.outcome is None:
                    self._call(hook, event)

        task = Task(dead._publisher, call_hooks, f"rowq.on_death:{kind}", Codec())
        task._signature = _RawPayload(task.kind, call_hooks, Codec())
        return task

    def _call(self, hook: DeclaredHook, event: JobEvent) -> None:
        with self._client.connector.around_hook():
            if inspect.isawaitable(pending := hook.function(event)):
                self._wait_for(pending)

    def _deliver(self, notice: dict[str, Any]) -> None:
        value, exception = self._endings.pop((notice["id"], notice["attempt"]), (None, None))
        payload = notice.pop("payload").encode()
        if not payload and notice["outcome"] == "dead":  # it has not started here
            with contextlib.suppress(Error):
                if row := self._client.engine().show(notice["id"]):
                    payload = row[6]
        if (task := self._tasks.get(notice["kind"])) is None:
            return
        for hook in self._hooks_of(task):
            if notice["outcome"] != hook.outcome:
                continue
            try:
                with self._client.connector.around_hook():  # a codec may use a connection
                    arguments = _arguments_if_valid(task, payload)
                event = JobEvent(**notice, arguments=arguments, value=value, exception=exception)
                self._call(hook, event)
            except Exception:
                logger.exception("a hook for job %s (%s) has raised", notice["id"], task.kind)


class _RawPayload(TaskSignature):
    """A job may have died because its payload cannot be decoded, and its hook must still run."""

    def call(self, payload: bytes) -> Any:
        return self._function(payload)


def _arguments_if_valid(task: Task[..., Any], payload: bytes) -> dict[str, Any]:
    with contextlib.suppress(Exception):
        return task._signature.arguments_of(payload)
    return {}
