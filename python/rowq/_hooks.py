"""Calls the application's hooks once the outcome of a job has committed.

A task's thread cannot know that outcome: the claim may be lost, or the result too large. So hooks
follow rowq's notices. A death hook must not be lost, so it is a job, which the engine pushes.
"""

import contextlib
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Literal, TypeAlias

from ._codec import Codec
from ._connector import Client, enabled_logger
from ._delivery import current
from ._protocol import Job, Message, id_in, payload_in
from ._signature import TaskSignature
from ._tasks import Handler, Task
from ._values import Id

_Outcome: TypeAlias = Literal["succeeded", "failed", "dead", "expired"]
_OUTCOMES: dict[str, _Outcome] = {
    "ack": "succeeded",
    "retry": "failed",
    "retry_after": "failed",
    "dead_letter": "dead",
}


@dataclass(frozen=True)
class JobEvent:
    """What a [hook](../guides/python/extending.md#hooks) is told about a job.

    - `outcome`: the `RunOutcome` "succeeded", "failed" if a retry follows, "dead" or "expired".
    - `arguments`: by name. Empty if they cannot be decoded, or the job's row is gone.
    - `value`, `exception`: what the task has returned or raised, if its process is still there.
      A timeout is always a `TimeoutError`. A death hook gets neither.
    - `error`: describes any failure, also a crash.
    """

    id: Id
    kind: str
    queue: str
    attempt: int
    outcome: _Outcome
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


def death_hook_kind(kind: str) -> str:
    return f"rowq.on_death:{kind}"


class HookRunner:
    """The hooks of one worker. `call` calls a `def` or an `async def`, and waits for it."""

    def __init__(
        self,
        client: Client,
        hooks: list[DeclaredHook],
        handlers: dict[str, Handler],
        call: Callable[[Hook, JobEvent], None],
    ) -> None:
        self._client = client
        self._hooks = list(hooks)
        self._call_function = call
        self._tasks = {kind: one.task for kind, one in handlers.items()}
        self.handlers = dict(handlers)  # with those that call the death hooks
        for kind, task in self._tasks.items():
            if self._hooks_of(task, None):
                own = self._task_for_death(kind, task)
                self.handlers[own.kind] = Handler(own, False, BaseException, {})

    def notified_kinds(self) -> list[str]:
        return [
            kind
            for kind, task in self._tasks.items()
            if any(self._hooks_of(task, outcome) for outcome in _OUTCOMES.values())
        ]

    def deliver(self, notice: Message, last_job: Job | None) -> None:
        """A notice has a payload if its job has run in a process that is gone."""
        value, exception, payload = None, None, payload_in(notice)
        if payload is None and last_job:
            (value, exception), payload = last_job.ending, last_job.payload
            last_job.ending = None, None  # a traceback may hold on to much
        outcome, task = _OUTCOMES.get(notice["outcome"]), self._tasks.get(notice["handler"])
        if outcome == "succeeded":
            exception = None
        elif notice["timed_out"] and not exception:
            exception = TimeoutError("the task has exceeded its timeout")
        if task is None or outcome is None:
            return
        for hook in self._hooks_of(task, outcome):
            try:
                with self._client.connector._around_hook():  # a codec may use a connection
                    arguments = _arguments_if_valid(task, payload or "")
                job = id_in(notice), task.kind, notice["queue"], notice["attempt"]
                self._call(
                    hook, JobEvent(*job, outcome, arguments, value, exception, notice["error"])
                )
            except Exception:
                enabled_logger().exception(
                    "a hook for job %s (%s) has raised", notice["id"], task.kind
                )

    def _hooks_of(self, task: Task[..., Any], outcome: str | None) -> list[Hook]:
        own = (one for one in self._hooks if one.kind in (None, task.kind))
        return [one.function for one in own if one.outcome == outcome]

    def _task_for_death(self, kind: str, dead: Task[..., Any]) -> Task[..., Any]:
        def call_hooks(payload: str | bytes) -> None:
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
            for hook in self._hooks_of(dead, None):
                self._call(hook, event)

        task = Task(dead._publisher, call_hooks, death_hook_kind(kind), Codec())
        task._signature = _RawPayload(task.kind, call_hooks, Codec())
        return task

    def _call(self, hook: Hook, event: JobEvent) -> None:
        with self._client.connector._around_hook():
            self._call_function(hook, event)


class _RawPayload(TaskSignature):
    """A job may have died because its payload cannot be decoded, and its hook must still run."""

    def call(self, payload: str | bytes) -> Any:
        return self._function(payload)


def _arguments_if_valid(task: Task[..., Any], payload: str | bytes) -> dict[str, Any]:
    with contextlib.suppress(Exception):
        return task._signature.arguments_of(payload)
    return {}
