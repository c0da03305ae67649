"""A failing job is retried until it is dead, and runs again after a redrive."""

import rowq
from rowq.testing import TestQueue

app = rowq.App()
server_is_down = True
tries: list[str] = []


def deliver(address: str) -> None:
    tries.append(address)
    if server_is_down:
        raise OSError("mail server unavailable")


# begin: handler
@app.task(max_attempts=3, backoff=(60, 3600))
def send_email(address: str) -> None:
    if "@" not in address:  # no retry can help
        raise rowq.DeadLetter("invalid address")
    deliver(address)  # raises while the mail server is down


# end: handler
with TestQueue(app) as queue:
    send_email.push("ada@example.org")
    send_email.push("nobody")
    queue.run(raise_errors=False, timeout=60)
    assert len(tries) == 3
    assert len(app.jobs.list(state="dead")) == 2

    server_is_down = False
    # begin: redrive
    for job in app.jobs.list(state="dead"):
        print(job.id, job.errors[-1])

    app.jobs.redrive(search="unavailable")  # only the jobs with this text in their error
    # end: redrive
    queue.run(timeout=60)
    assert len(tries) == 4
    assert [job.attempt for job in app.jobs.list(state="dead")] == [1]
