"""Runs an app's tasks on a temporary database. The pytest fixture `rowq_queue` builds on it."""

import time
from typing import Any, Self

from . import _native
from ._app import App
from ._connector import Connector, new_engine
from ._errors import ConfigError, RetryAfter, WaitTimeoutError
from ._jobs import Job
from ._pushes import NewJob, Push
from ._tasks import Task
from ._values import MAX_DURATION, Duration, Id, microseconds
from ._worker import Worker, WorkerOptions

__all__ = ["TestQueue"]


class _TemporaryConnector(Connector):
    def __init__(self, engine: _native.Engine, original: Connector, use_connections: bool) -> None:
        super().__init__(engine.url)
        self.engine, self.original, self._use_connections = engine, original, use_connections

    def connection(self, given: object) -> object:
        return self.original.connection(given) if self._use_connections else None

    def _engine(self, session: object = None) -> _native.Engine:
        return self.engine


class TestQueue:
    """Within `with`, sends the jobs of `app` to a temporary database, where only `run` runs them.

    - `db`: a server on which to create the database. Default: a SQLite file. `url` is its address.
    - `queues`: those that no task declares, and that are first used after the first `run`.
    - `use_connections`: whether to obey the option `connection`, which must then lead to `url`.

    Results that are kept do not expire, and schedules do not run. Use it from one thread.
    """

    __test__ = False

    def __init__(
        self,
        app: App,
        db: str = "sqlite:",
        *,
        queues: tuple[str, ...] = (),
        use_connections: bool = False,
    ) -> None:
        self._app = app
        self._queues = set(queues)
        self._engine = new_engine(db, "rowq_jobs", is_temporary=True)
        self._engine.open(True)
        self._jobs: dict[Id, NewJob[Any]] = {}
        self._worker: Worker | None = None
        self._errors: list[BaseException] = []
        self._offset = 0  # of the clock, in microseconds
        self.url = self._engine.url
        self.use_connections = use_connections

    def __enter__(self) -> Self:
        if isinstance(self._app.connector, _TemporaryConnector):
            raise ConfigError("the app already uses a TestQueue")
        self._original = self._app.connector
        self._app.connector = _TemporaryConnector(
            self._engine, self._original, self.use_connections
        )
        self._app.push_middleware(self._record)
        return self

    def __exit__(self, *_: object) -> None:
        if self._worker:
            self._worker.stop()
            self._worker._on_error = None
        self._app.connector, self._worker = self._original, None
        self._app.remove(self._record)
        self._errors.clear()
        del self._engine

    def pushed(self, task: Task[..., Any] | str | None = None) -> list[NewJob[Any]]:
        """Returns the jobs pushed so far, of one task or kind or of all, without duplicates."""
        kind = task.kind if isinstance(task, Task) else task
        return [job for job in self._jobs.values() if kind in (None, job.kind)]

    def assert_pushed(self, task: Task[..., Any], /, *args: object, **kwargs: object) -> None:
        """Raises `AssertionError` unless the task was pushed with these arguments."""
        __tracebackhide__ = True
        wanted = task.prepare(*args, **kwargs).arguments
        if wanted not in (found := [job.arguments for job in self.pushed(task)]):
            raise AssertionError(f"{task.kind} was not pushed with {wanted}, but with {found}")

    def advance(self, duration: Duration) -> None:
        """Moves rowq's clock forward, but not Python's."""
        by = microseconds(duration, "duration")
        microseconds((self._offset + by) / 1e6, "the sum of the skipped times")
        self._offset += by
        self._engine.advance(by)

    def run(
        self, *, skip_delays: bool = True, raise_errors: bool = True, timeout: Duration = 10
    ) -> None:
        """Runs jobs one at a time on another thread, until none is due.

        - `skip_delays`: advances the clock over delays, backoffs and sleeps, but not to the
          timeout of an event.
        - `raise_errors`: raises a task's exception here, instead of skipping to its retry.
        - `timeout`: in real time. Then `WaitTimeoutError` is raised.
        """
        deadline = time.monotonic() + microseconds(timeout, "timeout") / 1e6
        worker = self._worker or self._start()
        try:
            while True:
                now = time.time_ns() // 1_000 + self._offset
                self._run_due(worker, deadline)
                errors = [error for error in self._errors if not isinstance(error, RetryAfter)]
                if errors and raise_errors:
                    raise errors[0]
                if not skip_delays or (due := self._engine.next_due_time(now)) is None:
                    break
                self.advance(max(due - self._offset - time.time_ns() // 1_000, 0) / 1e6)
        finally:
            self._errors.clear()
        if missed := self._own_queues() - self._queues:
            raise ConfigError(
                f"the queue {min(missed)} was first used too late: pass it in `queues`"
            )

    def _own_queues(self) -> set[str]:
        return {job.options["queue"] for job in self.pushed() if job.kind in self._app._handlers}

    def _start(self) -> Worker:
        self._queues |= self._app.queues | self._own_queues()
        worker = Worker(self._app, WorkerOptions(queues=sorted(self._queues), workers=1, grace=1))
        worker._on_error = self._errors.append
        worker.start()
        self._worker = worker
        return worker

    def _run_due(self, worker: Worker, deadline: float) -> None:
        worker._native.set_suspended(False)
        self._engine.advance(0)  # makes the worker look again
        try:
            if (left := deadline - time.monotonic()) <= 0:
                raise RuntimeError("new jobs keep becoming due")
            self._engine.wait_until_quiet(round(left * 1e6))
        except RuntimeError as error:
            raise WaitTimeoutError(f"the jobs have not ended in time: {error}") from None
        finally:
            worker._native.set_suspended(True)

    def _record(self, jobs: list[NewJob[Any]], push: Push) -> list[Job[Any]]:
        pushed = push(
            [
                job.using(keep_result=MAX_DURATION)
                if job.options.get("keep_result") or job.options.get("group")
                else job
                for job in jobs
            ]
        )
        for new, job in zip(jobs, pushed, strict=False):
            self._jobs.setdefault(job.id, new)
        return pushed
