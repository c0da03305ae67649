"""The exceptions that rowq raises, and those with which a task chooses its outcome."""

import re
from datetime import timedelta
from typing import Any, Literal


class Error(Exception):
    """The base class of rowq's errors.

    `outcome_unknown` is true if the connection broke during a commit, which may have succeeded.
    """

    outcome_unknown: bool = False


class ConfigError(Error, ValueError):
    """An option is invalid, or an object is used where it cannot be."""


class ConnectError(Error, ConnectionError):
    """The URL or the password is wrong, or the database cannot be reached."""


class ServerFullError(ConnectError):
    """The server, the database or the user is at its connection limit."""


class SchemaError(Error):
    """A table or a column is missing, or is not as described."""


class DatabaseError(Error):
    """The database has refused or failed a statement."""


class NotFoundError(Error, LookupError):
    """A job or a group does not exist, or its result is not kept or has expired."""


class ArgumentError(Error, TypeError):
    """A job's arguments do not fit its task's signature."""


class EncodeError(Error, TypeError):
    """An argument, a result or another value is not JSON."""


class JobFailedError(Error):
    """The job whose result was asked for has ended without success. The message has its error."""


class WaitTimeoutError(Error, TimeoutError):
    """A job, a group, an event or a signal was not ready in time."""


class WorkflowError(Error):
    """A task has broken a rule of steps. The run fails even if the task catches this."""


class StepFailed(Exception):
    """The final failure of a step. It has the same contents in every run, and no cause.

    If it leaves the task, the job is dead. Raise it in a step's function to fail for good at once.
    `details` is JSON of at most 64 KiB. After any other exception, `code` is the name of its class
    and `details` is None. `step` is the step's name as `rowq show` prints it.
    """

    step = ""

    def __init__(self, code: str, message: str = "", details: Any = None) -> None:
        super().__init__(code, message, details)
        self.code = code
        self.message = message
        self.details = details

    def __str__(self) -> str:
        return f"{self.code}: {self.message}" if self.message else str(self.code)


class RetryAfter(Exception):
    """Raise it in a task to fail this attempt, and to replace the backoff with `delay`."""

    def __init__(self, delay: float | timedelta) -> None:
        super().__init__(delay)
        self.delay = delay


class Snooze(Exception):
    """Raise it in a task to run the job again after `delay`, without using an attempt.

    With `pause="key"`, the other jobs of its partition key wait too, for up to an hour. With
    `pause="queue"`, all jobs of its queue do.
    """

    def __init__(
        self, delay: float | timedelta = 0, *, pause: Literal["key", "queue"] | None = None
    ) -> None:
        if pause not in (None, "key", "queue"):
            raise ConfigError(f'pause must be "key" or "queue", not {pause!r}')
        super().__init__(delay)
        self.delay = delay
        self.pause = pause


class DeadLetter(Exception):
    """Raise it in a task to make the job dead at once. `rowq redrive ID` revives it."""


class Interrupted(BaseException):
    """Leaves a task that has to stop. Catching it does not let the run succeed."""


class TimedOut(Interrupted):
    """The `Interrupted` of a `def` that has exceeded its timeout."""


def interruption_for(cause: str) -> Interrupted:
    return TimedOut(cause) if cause == "timed_out" else Interrupted(cause)


class Suspended(BaseException):
    """Leaves a task that has to wait. The job waits even if the task catches it."""


_BY_CODE: dict[str, type[BaseException]] = {
    "connect": ConnectError,
    "server_full": ServerFullError,
    "schema": SchemaError,
    "not_found": NotFoundError,
    "job_failure": WorkflowError,
    "suspended": Suspended,
    "interrupted": Interrupted,
    **dict.fromkeys(
        ("invalid_config", "already_subscribed", "closed", "header", "missing_driver"), ConfigError
    ),
}


# The engine's errors give advice for C++ and for the CLI.
_ADVICE = {
    "call rowq::migrate()": "call app.connector.migrate()",
    "(--partition-key)": "with using(partition_key=...)",
    "(PushOptions::columns, --column)": "as its default",
    "set Subscription::dead_letter()": "pass dead_letter to app.queue()",
    "create a new Broker": "create a new App",
    ', or in a script to "rowq step --each"': "",
    " or use the database clock (BrokerOptions::clock)": "",
}


def in_terms_of_python(message: str) -> str:
    for general, own in _ADVICE.items():
        message = message.replace(general, own)
    return re.sub(r"^the worker's options:\d+:\d+: ", "", message)


def from_native(code: str, message: str, outcome_unknown: bool) -> BaseException:
    error = _BY_CODE.get(code, DatabaseError)(in_terms_of_python(message))
    if isinstance(error, Error):
        error.outcome_unknown = outcome_unknown
    return error
