"""Runs each task in a Flask application context, with SQLAlchemy's scoped session."""

import contextlib
from collections.abc import Iterator

import flask
import sqlalchemy
from sqlalchemy.orm import scoped_session, sessionmaker

import rowq

web = flask.Flask("shop")
engine = sqlalchemy.create_engine("sqlite:///shop.db")
session = scoped_session(sessionmaker(engine))
app = rowq.App("sqlite:shop.db")


# begin: flask
@app.run_middleware
def in_app_context(job: rowq.Delivery) -> contextlib.AbstractContextManager[object]:
    return web.app_context()  # a fresh `g`, and the teardown functions run afterwards


# end: flask


# begin: session
@app.run_middleware
@contextlib.contextmanager
def with_session(job: rowq.Delivery) -> Iterator[None]:
    try:
        yield
    finally:
        session.remove()  # rolls back what the task has not committed


# end: session


@app.task(keep_result=True, max_attempts=1)
def add_user(name: str, fails: bool) -> str:
    session.execute(sqlalchemy.text("INSERT INTO users VALUES (:name)"), {"name": name})
    assert not fails
    session.commit()
    return flask.current_app.name


with engine.begin() as connection:
    connection.exec_driver_sql("CREATE TABLE users (name text)")
add_user.push("lost", fails=True)
job = add_user.push("ada", fails=False)
with rowq.Worker(app, rowq.WorkerOptions(workers=1, drain=True)) as worker:
    assert worker.wait(60)
assert job.result(0) == "shop"
assert session.scalars(sqlalchemy.text("SELECT name FROM users")).all() == ["ada"]
