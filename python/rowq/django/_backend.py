"""Django's interface to the `App` of a backend."""

from datetime import UTC
from typing import Any

import rowq

from ._checks import problems_of
from ._compat import BaseTaskBackend, Status, TaskResultDoesNotExist, signals
from ._ids import job_id, signer_of
from ._options import key_options
from ._records import call_record, now, read_committed, read_uncommitted, task_result
from ._registry import own_options, registry_of


class Backend(BaseTaskBackend):  # type: ignore[misc]
    """The class to name in the setting TASKS. Enqueues in Django's current transaction."""

    supports_defer = supports_async_task = supports_get_result = supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self.registry = registry_of(alias)

    def validate_task(self, task: Any) -> None:
        super().validate_task(task)
        self.registry.declare(task)

    def kind_of(self, task: Any) -> str:
        """Returns the kind of the task's jobs on this backend."""
        return self.registry.declare(task).kind

    def prepare(self, task: Any, args: Any, kwargs: Any) -> rowq.NewJob[Any]:
        """Returns the job for a call, without a unique key and a time of enqueueing."""
        return self._rowq_task(task).prepare(**call_record(task, args, kwargs))

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        own = self._rowq_task(task)
        record = call_record(task, args, kwargs) | {"enqueued_at": now()}
        keys = key_options(own_options.get(task.module_path, {}), args, kwargs)
        self.registry.warn_if_unserved(task.queue_name)
        signer = signer_of(self.alias)
        job = own.using(**keys).push(**record)
        result = task_result(task, signer.sign(job.id), record, Status.READY)
        if job.outcome != "duplicate":
            signals.task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        app, connector = self.registry.app, self.registry.connector
        id = str(job_id(result_id, self.alias))
        found = read_committed(app.job(id))
        if not found and app.connector is connector:  # or else the jobs are in another database
            found = read_uncommitted(connector.connection(None), connector._table, id)
        if not found or not (runner := self.registry.runner_of(str(found[0].get("kind")))):
            raise TaskResultDoesNotExist(result_id)
        return runner.result(id, *found)

    def check(self, **kwargs: Any) -> list[Any]:
        return list(problems_of(self.alias, self.registry.connector))

    def save_metadata(self, result_id: str, metadata: dict[str, Any]) -> None:
        """Only django-tasks 0.11 has this method."""
        raise NotImplementedError(
            "rowq saves metadata when the task succeeds: use rowq.current_job().set_progress()"
        )

    def _rowq_task(self, task: Any) -> rowq.Task[..., Any]:
        self.validate_task(task)
        return self.registry.declare(task).using(
            queue=task.queue_name,
            priority=-int(task.priority),  # in Django, higher values run first
            due_at=task.run_after and task.run_after.astimezone(UTC),
        )
