"""The function and the hooks with which rowq runs a Django task."""

import logging
import os
import socket
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from asgiref.sync import sync_to_async

import rowq

from ._compat import (
    HAS_METADATA,
    SUCCESSFUL,
    Status,
    base,
    normalize_json,
    signals,
    task_backends,
    tasks_logger,
)
from ._ids import result_id
from ._records import (
    WRAPPED_VALUE,
    FinalRecord,
    Record,
    RecordMember,
    now,
    read_committed,
    read_time,
    task_result,
)

_announced = ContextVar[BaseException | None]("rowq.django.announced", default=None)


def _mark_repeated_traceback(record: logging.LogRecord) -> bool:
    """Django logs a task's exception after rowq has, so the worker's log omits that traceback."""
    if record.exc_info and record.exc_info[1] is _announced.get():
        vars(record)["_repeats_traceback"] = True
    return True


tasks_logger.addFilter(_mark_repeated_traceback)


@dataclass
class Runner:
    app: rowq.App
    alias: str  # of the backend
    task: Any  # as it was declared, perhaps for another backend

    def run(self, **record: RecordMember) -> FinalRecord:
        started = self._start(record)
        return _ended(record, started, self._call(started))

    async def arun(self, **record: RecordMember) -> FinalRecord:
        started = await sync_to_async(self._start)(record)
        return _ended(record, started, await self._call(started))

    def announce_end(self, event: rowq.JobEvent) -> None:
        """A hook, because a job may still die after its task has returned, or without raising."""
        status = SUCCESSFUL if event.outcome == "succeeded" else Status.FAILED
        if status == SUCCESSFUL and event.value:
            record = event.value
        elif stored := read_committed(self.app.job(event.id)):
            record = stored[0]
        else:
            record = event.arguments | {"queue": event.queue, "attempts": event.attempt}
            record.update(errors=[(event.error, "")] if event.error else [], finished_at=now())
        sender, result = type(task_backends[self.alias]), self.result(event.id, record, status)
        before = _announced.set(event.exception)
        try:
            if event.exception:
                raise event.exception  # Django's receivers look for it in sys.exc_info()
        except BaseException:
            signals.task_finished.send_robust(sender, task_result=result)
        else:
            signals.task_finished.send_robust(sender, task_result=result)
        finally:
            _announced.reset(before)

    def announce_expiry(self, event: rowq.JobEvent) -> None:
        """A death hook, because any worker of the table may expire the job."""
        if event.outcome == "expired":
            self.announce_end(event)

    def result(self, id: int | str, record: Record, status: Any) -> Any:
        task = self.task.using(
            backend=self.alias,
            priority=record.get("priority"),
            queue_name=self.valid_queue(record["queue"]),  # an operator may have moved the job
            run_after=read_time(record.get("run_after")),
        )
        return task_result(task, result_id(id, self.alias), record, status)

    def valid_queue(self, wanted: str) -> str:
        queues = task_backends[self.alias].queues
        return wanted if wanted in queues else min(queues, default=wanted)

    def _start(self, record: Record) -> Any:
        job, time = rowq.current_job(), now()
        record["started_at"] = time
        if job.attempt > 1 and (earlier := read_committed(self.app.job(job.id))):
            record |= earlier[0]
        record.update(kind=job.kind, queue=job.queue, attempts=job.attempt, last_attempted_at=time)
        record["worker"] = f"{socket.gethostname()}:{os.getpid()}"
        started = self.result(job.id, record, Status.RUNNING)
        signals.task_started.send(type(task_backends[self.alias]), task_result=started)
        return started

    def _call(self, started: Any) -> Any:
        context = [base.TaskContext(task_result=started)] if self.task.takes_context else []
        return self.task.func(*context, *started.args, **started.kwargs)


def _ended(record: Record, started: Any, value: object) -> FinalRecord:
    if HAS_METADATA:
        record["metadata"] = normalize_json(started.metadata)
    return FinalRecord(record | {WRAPPED_VALUE: normalize_json(value), "finished_at": now()})
