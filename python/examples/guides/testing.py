"""Tests tasks with a temporary database and an adjustable clock."""

from datetime import timedelta

import rowq
from rowq.testing import TestQueue

app = rowq.App("sqlite:app.db")
reminded: list[str] = []


# begin: test
# The code under test: new users get a reminder one day later.
@app.task
def welcome(user: str) -> None:
    remind.using(delay=timedelta(hours=24)).push(user)


@app.task
def remind(user: str) -> None:
    reminded.append(user)


def test_a_new_user_is_reminded() -> None:
    with TestQueue(app) as queue:
        welcome.push("ada")
        queue.run(skip_delays=False)
        queue.assert_pushed(remind, "ada")
        assert reminded == []  # not due yet

        queue.advance(timedelta(hours=24))
        assert reminded == ["ada"]


# end: test

test_a_new_user_is_reminded()
