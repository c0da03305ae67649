from pathlib import Path
from uuid import uuid4

import rowq

app = rowq.App()
outbox: list[str] = []


# autoretry_for, retry_backoff, max_retries and MaxRetriesExceededError
@app.task(
    retry_on=OSError,
    backoff=(10, 600),
    max_attempts=4,
    on_death=lambda event: outbox.append(f"gave up on {event.arguments['file']}"),
)
def count_words(file: Path) -> int:
    return len(file.read_text().split())


# chord(header, body).on_error(errback)
def count_all(files: list[Path]) -> None:
    with app.job_group(f"count-{uuid4()}") as group:
        app.push_many(count_words.using(job_group=group).prepare(file) for file in files)
        report.using(after_job_group=group, run_anyway=True).push()


@app.task
def report() -> None:
    counts = rowq.current_job().parents()
    if all(one.state == "done" for one in counts):
        outbox.append(f"{sum(one.get() for one in counts)} words")
    else:
        outbox.append("some files could not be read")


# A schedule with its own is_due(): a cheap task asks, and pushes the work
@app.task
def scan_inbox() -> None:
    if files := list(Path("inbox").glob("*.txt")):
        count_all(files)


app.schedule("scan", scan_inbox.using(expires=50).prepare(), every=60, overlap="skip")
