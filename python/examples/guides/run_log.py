"""Configures logging so that a task's records are printed and stored, both without passwords."""

import logging
import logging.config
import re

import rowq


# begin: configure
class HidePasswords(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return re.sub(r"password=\S+", "password=***", super().format(record))


LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "formatters": {"safe": {"()": HidePasswords, "fmt": "%(levelname)s %(message)s"}},
    "handlers": {
        "console": {"class": "logging.StreamHandler", "formatter": "safe"},
        "run_log": {"class": "rowq.RunLogHandler", "formatter": "safe", "level": "INFO"},
    },
    "root": {"handlers": ["console", "run_log"], "level": "INFO"},
}
logging.config.dictConfig(LOGGING)  # Django does this with the setting LOGGING
# end: configure

app = rowq.App("sqlite:app.db")


@app.task
def sign_in() -> None:
    logging.info("signing in with password=hunter2")


job = sign_in.push()
with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    assert worker.wait(60)

assert job.runs()[0].log == "INFO signing in with password=***\n"
