"""A user and the job that welcomes them commit together.

Run it with `fastapi dev main.py`, and test it with `pytest`. For a server, set DATABASE_URL to one
such as postgresql+psycopg://user@host/db or mysql+pymysql://user@host/db.
"""

import contextlib
import os
from collections.abc import AsyncIterator

from fastapi import FastAPI, HTTPException
from sqlalchemy import Boolean, Column, MetaData, String, Table, create_engine
from sqlalchemy.exc import IntegrityError

import rowq

SERVER = os.environ.get("DATABASE_URL")
engine = create_engine(SERVER or "sqlite:///users.db")
queue = rowq.App(SERVER or "sqlite:users.db")
users = Table(
    "users", MetaData(), Column("email", String(254), primary_key=True), Column("welcomed", Boolean)
)


@queue.task(keep_result=True, timeout=30)
def welcome(email: str) -> str:
    with engine.begin() as connection:
        connection.execute(users.update().filter_by(email=email).values(welcomed=True))
    return f"sent to {email}"


@contextlib.asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    users.metadata.create_all(engine)
    async with rowq.Worker(queue):  # or, in processes of their own: rowq-worker main:queue
        yield
    engine.dispose()


app = FastAPI(lifespan=lifespan)


@app.post("/users")
def sign_up(email: str) -> dict[str, object]:
    try:
        with engine.begin() as connection:
            job = welcome.using(connection=connection).push(email)  # async engine: await apush()
            connection.execute(users.insert().values(email=email))
    except IntegrityError:
        raise HTTPException(409, "this address is taken") from None
    return {"job": job.id}


@app.get("/jobs/{id}")
async def show_job(id: int) -> dict[str, object]:
    try:
        status = await queue.job(id).astatus()
    except rowq.NotFoundError:
        raise HTTPException(404) from None
    return {"state": status.state, "value": status.value}
