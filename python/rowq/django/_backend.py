"""Maps Django's tasks and results to rowq's.

A payload has the members of `Backend.enqueue`. An ack deletes the job's row, so the result repeats
them.
"""

import asyncio
import contextlib
import inspect
import os
import re
import socket
import traceback
from datetime import UTC, datetime
from typing import Any

from asgiref.sync import async_to_sync
from django.conf import settings
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.base import TaskContext, TaskError, TaskResult, TaskResultStatus
from django.tasks.exceptions import TaskResultDoesNotExist
from django.tasks.signals import task_enqueued, task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json

from .._app import TaskOptions
from .._branches import must_cancel
from .._delivery import current_job
from .._errors import ConfigError, EncodeError, NotFoundError, Snooze
from .._jobs import Job, JobInfo
from .._outcomes import RAISED
from .._replay import class_path
from ._app import app_of, import_tasks

_MAX_KEPT_ARGUMENTS = 256 * 1024  # bytes; they share the 1 MiB of a result with its value
_OPTIONS = {
    "DATABASE",
    "URL",
    "TABLE",
    "IMPORTS",
    "KEEP_RESULT",
    "MAX_ATTEMPTS",
    "BACKOFF",
    "TIMEOUT",
}


class Backend(BaseTaskBackend):  # type: ignore[misc]
    """The class to name in the setting TASKS. Enqueues in Django's current transaction."""

    supports_defer = supports_async_task = supports_get_result = supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        if unknown := self.options.keys() - _OPTIONS:
            raise ConfigError(
                f"there is no option {min(unknown)}; choose from {', '.join(sorted(_OPTIONS))}"
            )
        self._app = app_of(alias)

    def validate_task(self, task: Any) -> None:
        """Django calls this for each task that is declared, which is how a worker learns of it."""
        super().validate_task(task)
        if task.module_path in self._app.django_tasks:
            return
        policy: TaskOptions = {
            "kind": task.module_path,
            "queue": task.queue_name,
            "keep_result": self.options.get("KEEP_RESULT", True),
            "max_attempts": self.options.get("MAX_ATTEMPTS"),
            "backoff": self.options.get("BACKOFF"),
            "timeout": self.options.get("TIMEOUT"),
            "retry_on": BaseException if "MAX_ATTEMPTS" in self.options else (),
        }
        self._app.task(self._run, **policy)
        self._app.django_tasks[task.module_path] = task

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        self.validate_task(task)
        due_at = task.run_after and task.run_after.astimezone(UTC)
        try:
            call = normalize_json({"args": args, "kwargs": kwargs})
        except (TypeError, ValueError, RecursionError) as error:
            raise EncodeError(
                f"the arguments of {task.module_path} are not JSON: {error}"
            ) from None
        call.update(
            enqueued_at=_now(), priority=int(task.priority), run_after=due_at and due_at.isoformat()
        )
        own = self._app._handlers[task.module_path].task
        job = own.using(queue=task.queue_name, priority=-call["priority"], due_at=due_at).push(
            **call
        )
        result = self._result(task, job.id, TaskResultStatus.READY, call)
        task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        job = self._app.job(result_id)
        row = job.show()  # first, because the ack replaces the row with the result
        if row is None or row.state == "done":
            try:
                record, status = job.status().value, TaskResultStatus.SUCCESSFUL
            except (NotFoundError, ConfigError):
                raise TaskResultDoesNotExist(result_id) from None
        else:
            record, status = self._record_of(job, row)
        if not isinstance(record, dict):
            raise TaskResultDoesNotExist(result_id)
        if record.get("kind") not in self._app.django_tasks:
            import_tasks(self._app)
        if record.get("kind") not in self._app.django_tasks:
            raise TaskResultDoesNotExist(result_id)
        return self._result(self._task_of(record), result_id, status, record)

    @staticmethod
    def _record_of(job: Job[Any], row: JobInfo) -> tuple[dict[str, Any], Any]:
        record = dict(row.arguments) if isinstance(row.arguments, dict) else {}
        record.update(kind=row.kind, queue=row.queue, errors=row.errors, attempts=row.attempt or 1)
        if row.state == "running":
            return record, TaskResultStatus.RUNNING
        if row.state not in ("dead", "cancelled", "expired"):
            return record | {"attempts": record["attempts"] - 1}, TaskResultStatus.READY
        with contextlib.suppress(NotFoundError):
            ended_at = job.status().ended_at
            record["finished_at"] = ended_at and ended_at.isoformat()
        return record, TaskResultStatus.FAILED

    def _task_of(self, record: dict[str, Any]) -> Any:
        queue = record["queue"]  # an operator may have moved the job to any queue
        return self._app.django_tasks[record["kind"]].using(
            priority=record.get("priority"),
            queue_name=queue if queue in self.queues or not self.queues else None,
            run_after=_time(record.get("run_after")),
        )

    def _result(self, task: Any, id: object, status: Any, record: dict[str, Any]) -> Any:
        errors = record.get("errors", [])
        workers = [worker for _, worker in errors] + (
            [record["worker"]] if "worker" in record else []
        )
        attempts = min(record.get("attempts", 0), 10_000)
        result = TaskResult(
            task=task,
            id=str(id),
            status=status,
            enqueued_at=_time(record.get("enqueued_at")),
            started_at=_time(record.get("started_at")),
            last_attempted_at=_time(record.get("started_at")),
            finished_at=_time(record.get("finished_at")),
            args=record.get("args", []),
            kwargs=record.get("kwargs", {}),
            backend=self.alias,
            errors=[_task_error(message) for message, _ in errors],
            worker_ids=([""] * attempts + workers)[len(workers) :],  # Django counts attempts by it
        )
        object.__setattr__(result, "_return_value", record.get("value"))
        return result

    def _run(self, **record: Any) -> dict[str, Any]:
        job = current_job()
        earlier = self._app.job(job.id).show() if job.attempt > 1 else None
        record.update(kind=job.kind, queue=job.queue, attempts=job.attempt, started_at=_now())
        record.update(
            errors=earlier.errors if earlier else [], worker=f"{socket.gethostname()}:{os.getpid()}"
        )
        task = self._task_of(record)

        def announce(signal: Any, status: Any) -> Any:
            result = self._result(task, job.id, status, record)
            signal.send_robust(type(self), task_result=result)
            return result

        started = announce(task_started, TaskResultStatus.RUNNING)
        context = [TaskContext(task_result=started)] if task.takes_context else []
        call = _interruptible(task.func) if inspect.iscoroutinefunction(task.func) else task.call
        try:
            value = normalize_json(call(*context, *started.args, **started.kwargs))
        except Snooze:
            raise
        except Exception as error:
            message = f"{RAISED}{class_path(type(error))}: {traceback.format_exc()}"
            record["errors"].append((message, record.pop("worker")))
            record["finished_at"] = _now()
            announce(task_finished, TaskResultStatus.FAILED)
            raise
        record.update(value=value, finished_at=_now())
        announce(task_finished, TaskResultStatus.SUCCESSFUL)
        if len(job._job.payload) > _MAX_KEPT_ARGUMENTS:
            record.update(args=[], kwargs={})
        return record


def _interruptible(function: Any) -> Any:
    """Like Django's `Task.call` for a coroutine, which keeps the ORM on the calling thread."""

    async def call(*args: Any, **kwargs: Any) -> Any:
        running = asyncio.create_task(function(*args, **kwargs))
        while not (await asyncio.wait([running], timeout=0.05))[0]:
            if must_cancel(current_job()._job) and not running.cancelling():
                running.cancel()
        if running.cancelled():
            current_job().raise_if_stop_requested()
        return running.result()

    return async_to_sync(call)


def _now() -> str:
    return datetime.now(UTC).isoformat()


def _time(text: str | None) -> datetime | None:
    time = datetime.fromisoformat(text) if text else None
    return time if time is None or settings.USE_TZ else timezone.make_naive(time)


def _task_error(message: str) -> Any:
    raised = re.search(rf"{RAISED}(\S+): (.*)", message, re.DOTALL)
    path, trace = raised.groups() if raised else ("rowq.JobFailedError", message)
    return TaskError(
        exception_class_path=path if "." in path else f"builtins.{path}", traceback=trace
    )
