"""What a test sees. It extends the app with a connector, middleware and hooks."""

import asyncio
import contextlib
import contextvars
import functools
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Self

from .._annotations import signature_of
from .._app import App
from .._connector import Connector, new_engine
from .._delivery import Delivery
from .._errors import ConfigError, DeadLetter, RetryAfter
from .._hooks import JobEvent
from .._pushes import NewJob
from .._tasks import Task, backend_of, kind_of
from .._values import Duration, microseconds
from .._worker import _running
from ._connector import TemporaryConnector
from ._worker import InlineWorker


class TestQueue:
    """Within `with`, sends the jobs of `app` to a temporary database, for the test to run.

    - `db`: a server on which to create the database. Default: a SQLite file. `url` is its address.
    - `queues`: those that no task declares, and that are first used after the first `run`.
    - `replay`: runs a task again from its start after each of its steps, so that one that breaks
      the [rules](../guides/steps.md#rules) fails its test.
    - `eager`: each push, event and signal also runs the jobs that are then due, as
      `run(skip_delays=False)` does. Delayed jobs wait for `run` or `advance`.

    A push that is [rolled back](../guides/python/testing.md#transactions) does not count.
    A `Worker` that starts meanwhile runs no job, and results that are kept do not expire. The app's
    schedules begin with the first `advance` or `jump`. Any thread may push, but call these methods
    from one.
    """

    __test__ = False

    def __init__(
        self,
        app: App,
        db: str = "sqlite:",
        *,
        queues: tuple[str, ...] = (),
        replay: bool = True,
        eager: bool = False,
    ) -> None:
        self._app = app
        self._is_eager = eager
        self._is_running = False
        self._queues = set(queues)
        config = Connector("sqlite::memory:", order=app.connector._config.order)._config
        allowed = app.connector._allow_replication
        self._engine = new_engine(
            db, "rowq_jobs", is_temporary=True, config=config, allow_replication=allowed
        )
        self._engine.open(True)
        self._engine.replay_after_steps(replay)
        self._worker: InlineWorker | None = None
        self._errors: list[BaseException] = []
        self._has_schedules = False
        self.url = self._engine.url

    def __enter__(self) -> Self:
        app = self._app
        if isinstance(app.connector, TemporaryConnector):
            raise ConfigError("the app already uses a TestQueue")
        app.connector = self._connector = TemporaryConnector(
            self._engine, app.connector, self._errors
        )
        # The context of a coroutine can tie calls to its thread, as Django's `sync_to_async` does.
        self._context = contextvars.Context() if _running_loop() else contextvars.copy_context()
        if self._is_eager:
            self._connector.after_write = self._run_eagerly
        app.push_middleware(self._connector.record)
        app.run_middleware(self._refuse_rolled_back)
        app.run_middleware(self._check_steps)
        app.on_retry(self._note_error)
        app.on_failure(self._note_error)
        return self

    def __exit__(self, *_: object) -> None:
        if self._worker:
            self._worker.close()
        self._app.connector, self._worker = self._connector.real, None
        middleware = self._connector.record, self._refuse_rolled_back, self._check_steps
        for extension in (*middleware, self._note_error):
            self._app.remove(extension)
        self._connector.discard()
        self._errors.clear()
        del self._engine

    def pushed(self, task: object = None) -> list[NewJob[Any]]:
        """Returns the jobs pushed so far, without duplicates: all, or those of a task or a kind."""
        if not isinstance(task, str | None):
            task = kind_of(task)
        return [job for job in self._connector.pushed() if task in (None, job.kind)]

    def assert_pushed(self, task: object, /, *args: object, **kwargs: object) -> None:
        """Raises `AssertionError` unless a task of rowq or Django was pushed with the arguments."""
        __tracebackhide__ = True
        if isinstance(task, Task):
            expected = task.prepare(*args, **kwargs)
        else:
            expected = backend_of(task).prepare(task, args, kwargs)
        wanted, *found = (_arguments(task, job) for job in [expected, *self.pushed(task)])
        if wanted not in found:
            raise AssertionError(f"{expected.kind} was not pushed with {wanted}, but with {found}")

    def advance(
        self, duration: Duration, *, raise_errors: bool = True, timeout: Duration = 10
    ) -> None:
        """Lets time pass, and runs each job when it is due. Python's own clock does not move.

        An hourly schedule runs 24 times in a day. On a server, schedules and limits stay in real
        time. The options are those of `run`, but `timeout` starts again at each due time.
        """
        self._work(functools.partial(self._advance, duration, raise_errors, timeout))

    async def aadvance(
        self, duration: Duration, *, raise_errors: bool = True, timeout: Duration = 10
    ) -> None:
        """Like `advance`, for coroutines."""
        await self._awork(functools.partial(self._advance, duration, raise_errors, timeout))

    def jump(self, duration: Duration) -> None:
        """Moves rowq's clock forward and runs no job, as if all workers had been down."""
        self._add_schedules()
        self._engine.jump(microseconds(duration, "duration"))

    def run(
        self, *, skip_delays: bool = True, raise_errors: bool = True, timeout: Duration = 10
    ) -> None:
        """Runs jobs and their hooks until none is due. Each `def` runs on the calling thread.

        - `skip_delays`: advances the clock over delays, backoffs, sleeps and rate limits, but not
          to the timeout of an event or to a scheduled run.
        - `raise_errors`: raises the exception of a task or a hook here, instead of going on.
        - `timeout`: in real time. Then `WaitTimeoutError` is raised, once no `def` is running.
        """
        self._work(functools.partial(self._run, skip_delays, raise_errors, timeout))

    async def arun(
        self, *, skip_delays: bool = True, raise_errors: bool = True, timeout: Duration = 10
    ) -> None:
        """Like `run`, for coroutines."""
        await self._awork(functools.partial(self._run, skip_delays, raise_errors, timeout))

    def _run_eagerly(self) -> None:
        if not self._is_running:  # or else a task has pushed, and its run includes the new job
            self.run(skip_delays=False)

    def _run(
        self, skip_delays: bool, raise_errors: bool, timeout: Duration, worker: InlineWorker
    ) -> None:
        time_left = _countdown(timeout)
        while True:
            began = self._engine.now()
            self._run_due(worker, raise_errors, time_left)
            if not skip_delays:
                return
            held_until = self._engine.held_until()
            if held_until and not self.url.startswith("sqlite:"):
                time.sleep(0.01)  # a server's limits go by its own clock
            elif ends := [*filter(None, (held_until, self._engine.end_of_next_delay(began)))]:
                self._jump_to(min(ends))
            else:
                return

    def _advance(
        self, duration: Duration, raise_errors: bool, timeout: Duration, worker: InlineWorker
    ) -> None:
        by = microseconds(duration, "duration")
        self._add_schedules()
        self._run_due(worker, raise_errors, _countdown(timeout))
        stop, end = 0, self._engine.now() + by
        while stop < end:
            stop = min(self._engine.next_due_time() or end, end)
            self._jump_to(stop)
            self._run_due(worker, raise_errors, _countdown(timeout))

    def _run_due(
        self, worker: InlineWorker, raise_errors: bool, time_left: Callable[[], int]
    ) -> None:
        worker.run_due(time_left)
        if self._errors and raise_errors:
            raise self._errors[0]

    def _jump_to(self, moment: int) -> None:
        self._engine.jump(max(moment - self._engine.now(), 0))

    def _add_schedules(self) -> None:
        if not self._has_schedules:
            for fields in self._app._schedules.values():
                self._engine.add_schedule(fields)
            self._has_schedules = True

    def _work(self, work: Callable[[InlineWorker], None]) -> None:
        blocked, loop = _running_loop(), self._loop_of_embedded_worker()
        if blocked is None:
            return self._work_on(loop, work)
        with ThreadPoolExecutor(1) as executor:  # a `def` does not expect a loop on its thread
            executor.submit(self._work_on, None if loop is blocked else loop, work).result()

    async def _awork(self, work: Callable[[InlineWorker], None]) -> None:
        loop = self._loop_of_embedded_worker() or asyncio.get_running_loop()
        await self._connector._run_blocking(lambda: self._work_on(loop, work))

    def _work_on(
        self, loop: asyncio.AbstractEventLoop | None, work: Callable[[InlineWorker], None]
    ) -> None:
        self._errors.clear()
        with self._connector.real._around_test_run(), contextlib.ExitStack() as stack:
            self._is_running = True
            stack.callback(setattr, self, "_is_running", False)
            used = self._used_queues()
            if self._worker is None:
                self._queues |= self._app.queues | used
                self._worker = InlineWorker(self._app, sorted(self._queues), self._context)
            with self._worker.running_on(loop):
                work(self._worker)
        self._connector.raise_deferred_refusal()
        if missed := self._used_queues() - self._queues:
            raise ConfigError(
                f"the queue {min(missed)} was first used too late: pass it in `queues`"
            )

    def _used_queues(self) -> set[str]:
        kinds = self._app.tasks
        return {job.options["queue"] for job in self.pushed() if job.kind in kinds}

    def _loop_of_embedded_worker(self) -> asyncio.AbstractEventLoop | None:
        """The application's asynchronous connections work only on that loop."""
        workers = [*self._connector.idle_workers, *(_running - {self._worker})]
        loops = [worker._loop.current for worker in workers if worker._app is self._app]
        return next((loop for loop in loops if loop and loop.is_running()), None)

    def _refuse_rolled_back(self, job: Delivery) -> contextlib.nullcontext[None]:
        """The worker may have prefetched a job before the task that pushed it has rolled back."""
        if self._connector.is_rolled_back(job.id):
            raise _RolledBack("the push of this job was rolled back")
        return contextlib.nullcontext()

    @contextlib.contextmanager
    def _check_steps(self, job: Delivery) -> Iterator[None]:
        """Raises what would override the task's success, so that the test gets to see it."""
        yield
        job._job.call("end_calls")

    def _note_error(self, event: JobEvent) -> None:
        if not isinstance(event.exception, RetryAfter | _RolledBack | None):
            self._errors.append(event.exception)


class _RolledBack(DeadLetter):
    pass


def _running_loop() -> asyncio.AbstractEventLoop | None:
    with contextlib.suppress(RuntimeError):
        return asyncio.get_running_loop()
    return None


def _countdown(timeout: Duration) -> Callable[[], int]:
    """Returns a function that tells how many microseconds of real time are left."""
    deadline = time.monotonic_ns() // 1_000 + microseconds(timeout, "timeout")
    return lambda: max(deadline - time.monotonic_ns() // 1_000, 0)


def _arguments(task: Any, job: NewJob[Any]) -> dict[str, Any]:
    """By name, so that it does not matter which were passed by position."""
    stored = job.arguments
    if isinstance(task, Task):
        return stored
    function = functools.partial(task.func, *[None] * task.takes_context)
    with contextlib.suppress(TypeError):  # Django does not check the arguments
        signature = signature_of(function, follow_wrapped=True)
        return signature.bind(*stored["args"], **stored["kwargs"]).arguments
    return {"args": stored["args"], "kwargs": stored["kwargs"]}
