"""Reads the time and makes a UUID in steps, so that every replay has the same ones."""

from datetime import UTC, datetime, timedelta
from uuid import UUID, uuid4

import rowq
from rowq.testing import TestQueue

app = rowq.App()
seen: list[tuple[datetime, UUID]] = []


# begin: values
def now() -> datetime:
    return datetime.now(UTC)


def new_id() -> UUID:
    return uuid4()


@app.task
def start_trial() -> None:
    job = rowq.current_job()
    started_at = job.step("start", now)  # the same in every replay
    token = job.step("token", new_id)
    # end: values
    seen.append((started_at, token))
    job.sleep("trial", timedelta(days=14))


with TestQueue(app) as queue:
    start_trial.push()
    queue.run()

assert len(seen) > 1 and len(set(seen)) == 1, seen
assert isinstance(seen[0][0], datetime) and isinstance(seen[0][1], UUID)
