"""Copies what a task logs into the log of its run, and tells each record its job.

A handler on the root logger would not do. It would miss loggers that do not propagate, be removed
by `dictConfig`, and switch off `basicConfig` and the handler of last resort. A record factory would
see records before the filters that remove secrets. So this module wraps `Logger.callHandlers`.
"""

import contextlib
import copy
import logging
import sys
import threading
import time

from ._delivery import current
from ._interrupts import raise_if_due

_installed = threading.Lock()  # acquired once, and never released
_formatter = logging.Formatter(
    "%(asctime)s.%(msecs)03dZ %(levelname)s %(name)s: %(message)s", "%H:%M:%S"
)
_formatter.converter = time.gmtime


def capture_task_logs() -> None:
    """Applies to the whole process from now on. Safe to repeat."""
    if not _installed.acquire(blocking=False):
        return
    call_handlers = logging.Logger.callHandlers

    def with_job(self: logging.Logger, record: logging.LogRecord) -> None:
        fields, delivery = vars(record), current.get(None)
        # A task's push also forwards the engine's records, which may be about any job.
        job = delivery._job if delivery and "rowq" not in fields else None
        if job:
            fields["rowq"] = {"id": job.id, "kind": job.kind, "attempt": job.attempt}
        if isinstance(about := fields.get("rowq"), dict) and "id" in about:
            fields["rowq_id"] = about["id"]
        call_handlers(self, record)
        # Libraries put tokens into debug lines, which an application may hide by a handler's level.
        if delivery and job and record.levelno >= logging.INFO:
            # The application's handlers report a malformed record. A forked child has no job.
            with contextlib.suppress(Exception):
                delivery.log(_formatter.format(copy.copy(record)))
        if job:
            raise_if_due(sys._getframe(1))

    logging.Logger.callHandlers = with_job  # type: ignore[method-assign]
