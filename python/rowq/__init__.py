"""Durable job queues in PostgreSQL, MySQL, MariaDB and SQLite.

Create an `App`, declare tasks with `App.task`, and run them with the command `rowq-worker`.
A duration is a number of seconds or a `timedelta`, from 0 to 100 years.
"""

import sqlite3 as _sqlite3  # noqa: F401  (first, so that a build from source shares its library)

from . import _native
from ._app import App
from ._codec import Codec
from ._commands import add_worker_arguments, run_worker_command
from ._connector import Connector
from ._control import Control, KeyInfo
from ._delivery import Delivery, Winner, current_job
from ._errors import (
    ArgumentError,
    ConfigError,
    ConnectError,
    DatabaseError,
    DeadLetter,
    EncodeError,
    Error,
    Interrupted,
    JobFailedError,
    NotFoundError,
    RetryAfter,
    SchemaError,
    Snooze,
    StepFailed,
    Suspended,
    TimedOut,
    WaitTimeoutError,
    WorkflowError,
)
from ._history import History, HistorySettings, RunFilter, RunOutcome, RunRecord, RunStats
from ._hooks import JobEvent
from ._job_list import JobFilter, JobPage, Jobs
from ._jobs import Job, JobGroup, JobGroupStatus, JobInfo, JobResult
from ._pushes import NewJob, Push, PushOptions
from ._steps import StepResult, Steps
from ._task_log import JobLogFilter, RunLogHandler
from ._tasks import Task
from ._values import JobState, PushOutcome, ResultState
from ._worker import Worker, WorkerOptions

__version__: str = _native.version
__all__ = [
    "App",
    "ArgumentError",
    "Codec",
    "ConfigError",
    "ConnectError",
    "Connector",
    "Control",
    "DatabaseError",
    "DeadLetter",
    "Delivery",
    "EncodeError",
    "Error",
    "History",
    "HistorySettings",
    "Interrupted",
    "Job",
    "JobEvent",
    "JobFailedError",
    "JobFilter",
    "JobGroup",
    "JobGroupStatus",
    "JobInfo",
    "JobLogFilter",
    "JobPage",
    "JobResult",
    "JobState",
    "Jobs",
    "KeyInfo",
    "NewJob",
    "NotFoundError",
    "Push",
    "PushOptions",
    "PushOutcome",
    "ResultState",
    "RetryAfter",
    "RunFilter",
    "RunLogHandler",
    "RunOutcome",
    "RunRecord",
    "RunStats",
    "SchemaError",
    "Snooze",
    "StepFailed",
    "StepResult",
    "Steps",
    "Suspended",
    "Task",
    "TimedOut",
    "WaitTimeoutError",
    "Winner",
    "Worker",
    "WorkerOptions",
    "WorkflowError",
    "add_worker_arguments",
    "current_job",
    "run_worker_command",
]

for _name in __all__:  # tracebacks then name the public module
    if isinstance(_type := globals()[_name], type) and issubclass(_type, BaseException):
        _type.__module__ = __name__
