"""The log of a worker command whose app has not configured one."""

import json
import logging
from datetime import UTC, datetime

from ._connector import logger


def configure_default_log(as_json: bool) -> None:
    if not logger.hasHandlers():
        handler = logging.StreamHandler()
        handler.setFormatter(_JsonLog() if as_json else _TextLog())
        logging.basicConfig(level=logging.INFO, handlers=[handler])


class _TextLog(logging.Formatter):
    def formatMessage(self, record: logging.LogRecord) -> str:
        # The messages of the logger `rowq` name their jobs themselves.
        job = None if record.name == logger.name else getattr(record, "rowq_id", None)
        source = record.name if job is None else f"{record.name} [job {job!r}]"
        start = f"{self.formatTime(record)} [{record.process}] {record.levelname}"
        return f"{start} {source}: {record.message}"


class _JsonLog(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        time = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        line = {
            "time": time.replace("+00:00", "Z"),
            "level": record.levelname.lower(),
            "message": super().format(record),
        }
        return json.dumps(line | getattr(record, "rowq", {}))
