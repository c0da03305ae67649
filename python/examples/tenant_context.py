import contextlib
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Any

import rowq

app = rowq.App()
tenant: ContextVar[str] = ContextVar("tenant", default="")


@app.push_middleware
def send_tenant(jobs: list[rowq.NewJob[Any]], push: rowq.Push) -> list[rowq.Job[Any]]:
    return push([job.using(headers=job.headers | {"tenant": tenant.get()}) for job in jobs])


@app.run_middleware
@contextlib.contextmanager
def restore_tenant(job: rowq.Delivery) -> Iterator[None]:
    tenant.set(job.headers.get("tenant", ""))  # each run has a context of its own
    yield
