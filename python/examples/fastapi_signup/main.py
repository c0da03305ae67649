"""A user and the job that welcomes them commit together. Run it with `fastapi dev main.py`."""

import contextlib
from collections.abc import AsyncIterator

from fastapi import FastAPI, HTTPException
from sqlalchemy import text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import create_async_engine

import rowq

engine = create_async_engine("sqlite+aiosqlite:///users.db")
queue = rowq.App("sqlite:users.db")


@queue.task(keep_result=True, timeout=30)
async def welcome(email: str) -> str:
    return f"sent to {email}"


@contextlib.asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE IF NOT EXISTS users (email text UNIQUE)"))
    async with rowq.Worker(queue):  # or, in processes of their own: rowq-worker main:queue
        yield
    await engine.dispose()


app = FastAPI(lifespan=lifespan)


@app.post("/users")
async def sign_up(email: str) -> dict[str, object]:
    try:
        async with engine.begin() as connection:
            job = await welcome.using(connection=connection).apush(email)
            await connection.execute(text("INSERT INTO users VALUES (:email)"), {"email": email})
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
