"""A handler that stores what a task logs, and a filter that tells each record its job."""

import contextlib
import copy
import logging
import time

from ._connector import logger
from ._delivery import current
from ._errors import ConfigError

_default_formatter = logging.Formatter(
    "%(asctime)s.%(msecs)03dZ %(levelname)s %(name)s: %(message)s", "%H:%M:%S"
)
_default_formatter.converter = time.gmtime


class RunLogHandler(logging.Handler):
    """A `logging.Handler` that stores a task's records in the database, as the log of its run.

    Its level, filters and formatter apply as for any handler, and those of other handlers do not.
    The default format has the time in UTC, the level, the logger and the message. It ignores
    records from outside a task, and those of the logger `rowq`. It finds the job in the caller's
    context, so it does not work behind a `QueueHandler`. Thread safe. The log is stored when the
    run ends.
    """

    def format(self, record: logging.LogRecord) -> str:
        """Returns the text to store."""
        # A formatter leaves the traceback's text in the record, where later handlers would find it.
        return (self.formatter or _default_formatter).format(copy.copy(record))

    def emit(self, record: logging.LogRecord) -> None:
        """Adds the record to the log of the calling task's run."""
        # A task's push also forwards the engine's records, which may be about any job.
        if (delivery := current.get(None)) and record.name != logger.name:
            try:
                text = self.format(record)
                with contextlib.suppress(ConfigError):  # a task's forked child has no job
                    delivery.log(text)
            except Exception:
                self.handleError(record)


class JobLogFilter(logging.Filter):
    """A `logging.Filter` that tells a handler's formatter which job a record is about.

    Such a record gets the job's id in its attribute `rowq_id`, and a dictionary with `id`, `kind`
    and `attempt` in `rowq`. Other records get neither. Thread safe.
    """

    def filter(self, record: logging.LogRecord) -> bool:
        """Adds the attributes. Lets every record pass."""
        fields = vars(record)
        if "rowq" not in fields and (job := current.get(None)):  # the engine's records have it
            fields["rowq"] = {"id": job.id, "kind": job.kind, "attempt": job.attempt}
        if isinstance(about := fields.get("rowq"), dict) and "id" in about:
            fields["rowq_id"] = about["id"]
        return True
