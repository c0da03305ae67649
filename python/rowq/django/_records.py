"""What is stored about a call of a Django task, and how it becomes a `TaskResult`.

A payload has `args`, `kwargs`, `priority`, `run_after` and `enqueued_at`. An ack deletes the job's
row, so the result repeats these, and adds the value and the times. Either is called a record.
"""

import contextlib
import json
import re
from datetime import UTC, datetime
from typing import Any, NewType

from django.conf import settings
from django.utils import timezone

import rowq

from ._compat import HAS_METADATA, SUCCESSFUL, Status, base, normalize_json

Record = dict[str, Any]
FinalRecord = NewType("FinalRecord", Record)
RecordMember = NewType("RecordMember", object)

WRAPPED_VALUE = "rowq_value"  # a wait returns this member of the record, in place of the whole
_MAX_RESULT_BYTES = 2**20
_MAX_ATTEMPTS = 10_000  # bounds a list whose length comes from the table


class RecordCodec(rowq.Codec):
    """Follows Django's rules for a record, and so ignores the annotations of Django's task.

    The values of the task's steps are converted as in any other task.
    """

    def encode(self, value: Any, annotation: Any) -> Any:
        if annotation not in (RecordMember, FinalRecord):
            return super().encode(value, annotation)
        text = json.dumps(value, ensure_ascii=False)  # turns the key 1 into "1", as JSONField does
        if annotation is FinalRecord and len(text.encode()) > _MAX_RESULT_BYTES:
            return json.loads(text) | {"args": [], "kwargs": {}}  # the value matters more
        return json.loads(text)

    def decode(self, data: Any, annotation: Any) -> Any:
        if annotation not in (RecordMember, FinalRecord):
            return super().decode(data, annotation)
        return data


def now() -> str:
    return datetime.now(UTC).isoformat()


def read_time(text: str | None) -> datetime | None:
    time = datetime.fromisoformat(text) if text else None
    return time if time is None or settings.USE_TZ else timezone.make_naive(time)


def call_record(task: Any, args: Any, kwargs: Any) -> Record:
    return {
        "args": normalize_json(args),
        "kwargs": normalize_json(kwargs),
        "priority": int(task.priority),
        "run_after": task.run_after and task.run_after.astimezone(UTC).isoformat(),
    }


def read_committed(job: rowq.Job[Any]) -> tuple[Record, Any] | None:
    """Returns a job's record and status."""
    row = job.show()  # first, because the ack replaces the row with the result
    if row is None or row.state == "done":
        with contextlib.suppress(rowq.NotFoundError, rowq.ConfigError):
            if isinstance(record := job._stored_result(), dict):
                return record, SUCCESSFUL
        return None
    status = Status.RUNNING if row.state == "running" else Status.READY
    if row.state in ("dead", "cancelled", "expired"):
        status = Status.FAILED
    record = dict(row.arguments) if isinstance(row.arguments, dict) else {}
    attempts = (row.attempt or 1) - (row.state not in ("running", "dead"))
    record.update(kind=row.kind, queue=row.queue, errors=row.errors, attempts=attempts)
    if attempts or status == Status.FAILED:
        record |= _times(job, row, status, has_started=attempts > 0)
    return record, status


def _times(job: rowq.Job[Any], row: rowq.JobInfo, status: Any, has_started: bool) -> Record:
    """Only the history knows when a run began. Without it, the nearest known time stands in."""
    runs, ended_at = [], None
    with contextlib.suppress(rowq.SchemaError):
        runs = job.runs(limit=100)
    starts = sorted(run.started_at for run in runs if run.started_at)
    if status == Status.FAILED:
        ended_at = runs[0].ended_at if runs else None
        with contextlib.suppress(rowq.NotFoundError):
            ended_at = ended_at or job.status().ended_at
    if status == Status.RUNNING or (has_started and not starts):
        starts.append(min(filter(None, [ended_at, row.due_at, datetime.now(UTC)])))
    times = {
        "started_at": min(starts, default=None),
        "last_attempted_at": max(starts, default=None),
        "finished_at": ended_at,
    }
    return {name: time.isoformat() for name, time in times.items() if time}


def read_uncommitted(connection: Any, table: str, id: str) -> tuple[Record, Any] | None:
    """Finds a job that only Django's connection can see, so that no worker can have started it."""
    in_transaction = connection.connection is not None and not connection.autocommit
    in_memory = connection.vendor == "sqlite" and connection.is_in_memory_db()
    if not (in_transaction or in_memory) or not re.fullmatch(r"[0-9]{1,18}", id):
        return None
    quoted = ".".join(map(connection.ops.quote_name, table.split(".")))
    with connection.cursor() as cursor, contextlib.suppress(ValueError, TypeError):
        cursor.execute(f"SELECT kind, queue, payload FROM {quoted} WHERE id = %s", [int(id)])
        for kind, queue, payload in cursor.fetchall():
            return json.loads(payload) | {"kind": kind, "queue": queue}, Status.READY
    return None


def task_result(task: Any, id: str, record: Record, status: Any) -> Any:
    errors = record.get("errors", [])
    workers = list(filter(None, [*(worker for _, worker in errors), record.get("worker")]))
    attempts = min(record.get("attempts", 0), _MAX_ATTEMPTS)
    result = base.TaskResult(
        task=task,
        id=id,
        status=status,
        # The payload of a schedule is the same for all its jobs, so it has no time.
        enqueued_at=read_time(record.get("enqueued_at") or record.get("started_at")),
        started_at=read_time(record.get("started_at")),
        last_attempted_at=read_time(record.get("last_attempted_at") or record.get("started_at")),
        finished_at=read_time(record.get("finished_at")),
        args=record.get("args", []),
        kwargs=record.get("kwargs", {}),
        backend=task.backend,
        errors=[_task_error(message) for message, _ in errors],
        worker_ids=([""] * attempts + workers)[len(workers) :],  # Django counts attempts by it
        **({"metadata": record.get("metadata", {})} if HAS_METADATA else {}),
    )
    value = record.get(WRAPPED_VALUE, record.get("value"))  # the latter in format 0
    object.__setattr__(result, "_return_value", value)
    return result


def _task_error(message: str) -> Any:
    raised = re.search(r"the task raised (\S+): (.*)", message, re.DOTALL)
    path, trace = raised.groups() if raised else ("rowq.JobFailedError", message)
    return base.TaskError(
        exception_class_path=path if "." in path else f"builtins.{path}",
        traceback=trace.rstrip("\n") + "\n",
    )
