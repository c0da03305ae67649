"""Pushes jobs, and commits one with application data on the application's own connection."""

import contextlib
import sqlite3
from datetime import timedelta

import rowq

# begin: push
app = rowq.App("sqlite:app.db")


@app.task(queue="emails")
def send_email(template: str, to: str) -> None:
    print(template, to)


send_email.push("welcome", "ada")
send_email.using(delay=timedelta(hours=24), priority=3).push("tips", "ada")
app.push_many(send_email.prepare("news", to) for to in ("bob", "cy"))  # both or neither
# end: push
assert len(app.jobs.list(state="due")) == 3
assert len(app.jobs.list(state="scheduled")) == 1

db = sqlite3.connect("app.db", timeout=30)
db.execute("CREATE TABLE users (name TEXT PRIMARY KEY)")


# begin: transaction
def sign_up() -> None:
    with db:  # commits, or rolls back after an exception
        send_email.using(connection=db).push("welcome", "dee")
        db.execute("INSERT INTO users VALUES ('dee')")


sign_up()
with contextlib.suppress(sqlite3.IntegrityError):
    sign_up()  # the name is taken, and the rollback also discards the job
# end: transaction
assert len(app.jobs.list(search="dee")) == 1
db.close()
