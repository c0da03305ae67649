"""Runs the functions of durable steps. The engine decides which to attempt, and when."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import inspect
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, Generic, ParamSpec, TypeVar, cast

from . import _native
from ._annotations import result_type
from ._calls import Calls, off_loop
from ._codec import ResultType
from ._errors import (
    ConfigError,
    ConnectError,
    DatabaseError,
    DeadLetter,
    EncodeError,
    RetryAfter,
    Snooze,
    StepFailed,
    WorkflowError,
    interruption_for,
)
from ._interrupts import interruptibly, is_thread_of
from ._jobs import Job
from ._pushes import NewJob, connection_of, prepared
from ._sessions import Session, adapt, push_async
from ._step_transactions import (
    MissingRow,
    Statements,
    checked_connection,
    is_in_transaction,
    require_transaction,
    run_statements,
    transaction_on,
)
from ._tasks import Task
from ._tracebacks import report, text_of
from ._values import Id, checked_name, decode, encode, microseconds

P = ParamSpec("P")
R = TypeVar("R")
Exceptions = type[BaseException] | tuple[type[BaseException], ...]

# The causes for which `raise_if_stop_requested` has raised within the current step.
raised_in_step = contextvars.ContextVar[list[str]]("rowq.raised_in_step")

_IN_TRANSACTION = (
    'step "{}" is inside an open transaction, whose rollback would undo its writes but not the '
    "step: end that transaction first, and let each step commit by itself with "
    "job.using(connection=connection).step(...)"
)


@dataclass(frozen=True)
class StepResult(Generic[R]):
    """How one of the steps of `Delivery.parallel` has ended: with a `value` or a `failure`."""

    name: str
    value: R | None = None
    failure: StepFailed | None = None

    def get(self) -> R:
        """Returns the value, or raises the failure."""
        if self.failure:
            raise self.failure
        return cast(R, self.value)


@dataclass
class _Step:
    name: str
    function: Callable[[], Any]
    returned: ResultType
    has_raised: bool = False  # its function, and not the transaction around it

    def encode(self, call: _native.Call, value: object) -> str:
        try:
            return self.returned.encode(value, f'the value of the step "{self.name}"')
        except EncodeError as error:  # the work is done, so the task must not compensate for it
            call.kill_job(str(error))

    def result(self, stored: bytes | _native._Failure) -> StepResult[Any]:
        if isinstance(stored, bytes):
            return StepResult(self.name, self.returned.decode(decode(stored)))
        return StepResult(self.name, failure=_stored_failure(stored))


class Steps:
    """Runs steps with options; see `Delivery.using`."""

    def __init__(
        self,
        calls: Calls,
        task: Task[..., Any],
        options: dict[str, Any],
        retry_on: Exceptions,
        connection: object,
    ) -> None:
        self._calls = calls
        self._task = task
        self._connector = task._publisher.client.connector
        self._options = options
        self._retry_on = retry_on
        self._connection = connection

    def step(self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Like `Delivery.step`."""
        step = self._step(name, function, *args, **kwargs)
        connection = self._checked_connection(for_coroutine=False)
        with self._calls.call() as call:
            self._refuse_open_transaction(call, name, connection)
            if call.begin(name, None, self._options) is not None:
                self._attempt(call, 0, step, connection)
            return cast(R, step.result(call.end()[0]).get())

    async def astep(
        self, name: str, function: Callable[P, Awaitable[R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Like `Delivery.astep`."""
        step = self._step(name, function, *args, **kwargs)
        connection = self._checked_connection(for_coroutine=True)
        async with self._calls.acall() as call:
            self._refuse_open_transaction(call, name, connection)
            if await off_loop(lambda: call.begin(name, None, self._options)) is not None:
                await self._aattempt(call, 0, step, connection)
            return cast(R, step.result(call.end()[0]).get())

    def parallel(self, name: str, steps: Mapping[str, Callable[[], R]], /) -> list[StepResult[R]]:
        """Like `Delivery.parallel`."""
        members = self._members(steps)
        with self._calls.call() as call:
            self._refuse_open_transaction(call, name, None)

            def work(index: int | None) -> None:
                while index is not None:
                    self._attempt(call, index, members[index], None)
                    index = call.next()

            def work_on_thread(index: int) -> None:
                with self._connector.around_hook():
                    work(index)

            first = call.begin(checked_name(name), [*steps], self._options)
            if self._connector._is_temporary:  # only this thread has the test's connections
                work(first)
            elif first is not None:
                with ThreadPoolExecutor(self._options["concurrency"], "rowq-step") as threads:
                    running = [
                        threads.submit(contextvars.copy_context().run, work_on_thread, index)
                        for index in self._first_steps(call, first)
                    ]
                for one in running:
                    one.result()
            return list(map(_Step.result, members, call.end()))

    async def aparallel(
        self, name: str, steps: Mapping[str, Callable[[], Awaitable[R]]], /
    ) -> list[StepResult[R]]:
        """Like `Delivery.aparallel`."""
        members = self._members(steps)
        async with self._calls.acall() as call:
            self._refuse_open_transaction(call, name, None)

            async def work(index: int | None) -> None:
                while index is not None:
                    await self._aattempt(call, index, members[index], None)
                    index = await off_loop(call.next)

            def begin() -> list[int]:
                first = call.begin(checked_name(name), [*steps], self._options)
                return [] if first is None else self._first_steps(call, first)

            running = map(work, await off_loop(begin))
            for error in await asyncio.gather(*running, return_exceptions=True):
                if error:
                    raise error
            return list(map(_Step.result, members, call.end()))

    def push(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """Like `Delivery.push`."""
        with self._calls.call() as call:
            self._refuse_open_transaction(call, name, None)
            return self._push(call, name, jobs)

    async def apush(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """Like `Delivery.apush`."""
        async with self._calls.acall() as call:
            self._refuse_open_transaction(call, name, None)
            return await off_loop(lambda: self._push(call, name, jobs))

    def _push(self, call: _native.Call, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        new = prepared(jobs)
        if connection_of(new, self._connection) is not None:
            raise ConfigError("this step pushes in its own transaction: omit the connection")

        def insert(fields: list[dict[str, Any]]) -> list[tuple[Id, str]]:
            kept = [one | {"keep_result": one.get("keep_result") or 0} for one in fields]
            stored = call.push(checked_name(name), self._options, kept)
            if isinstance(stored, tuple):
                raise _stored_failure(stored)
            return [(id, "inserted") for id in stored]

        return self._task._publisher.through_middleware(new, insert)

    def _step(self, name: str, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> _Step:
        if not callable(function):
            raise ConfigError(f'step "{name}" needs a function: pass it without calling it')
        returned = ResultType(self._task._signature.codec, result_type(function))
        return _Step(checked_name(name), functools.partial(function, *args, **kwargs), returned)

    def _members(self, steps: Mapping[str, Callable[[], Any]]) -> list[_Step]:
        if not isinstance(steps, Mapping):
            raise ConfigError('parallel steps need names: pass {"a": first, "b": second}')
        if self._connection is not None:
            raise ConfigError("parallel steps cannot share a connection: run them one by one")
        return [self._step(name, function) for name, function in steps.items()]

    def _first_steps(self, call: _native.Call, first: int) -> list[int]:
        """Returns one step for each thread or task."""
        indexes = [first]
        while len(indexes) < self._options["concurrency"] and (index := call.next()) is not None:
            indexes.append(index)
        return indexes

    def _checked_connection(self, *, for_coroutine: bool) -> Any:
        if self._connection is None:
            return None
        return checked_connection(self._connection, for_coroutine=for_coroutine)

    def _refuse_open_transaction(self, call: _native.Call, name: str, connection: Any) -> None:
        refusal = _IN_TRANSACTION.format(name)
        if self._connector.has_open_transaction():
            call.kill_job(refusal)
        if is_in_transaction(connection) and not self._connector._defers(connection, refusal):
            call.kill_job(refusal)

    def _attempt(self, call: _native.Call, index: int, step: _Step, connection: Any) -> None:
        def value() -> str:
            job = self._calls.job
            with _inside_step(job, step, can_be_forced=is_thread_of(job)):
                returned = interruptibly(step.function)
            if inspect.iscoroutine(returned):
                returned.close()
                call.kill_job(f'step "{step.name}" is a coroutine: use astep() or aparallel()')
            return step.encode(call, returned)

        try:
            if connection is None or self._connector._is_temporary:
                with transaction_on(connection):
                    text = value()
                return call.finish(index, text)
            first = call.first_statements()
            with contextlib.suppress(MissingRow), transaction_on(connection):
                with adapt(connection) as session:
                    self._run_first(call, first, session)
                last = call.last_statements(value())
                require_transaction(connection)
                with adapt(connection) as session:
                    run_statements(session, last)
            call.end_transaction()
        except Exception as error:
            self._fail(call, index, step, error)

    async def _aattempt(self, call: _native.Call, index: int, step: _Step, connection: Any) -> None:
        async def value() -> str:
            with _inside_step(self._calls.job, step, can_be_forced=True):
                called = step.function()
                returned = await called if inspect.isawaitable(called) else called
            return step.encode(call, returned)

        try:
            if connection is None or self._connector._is_temporary:
                async with transaction_on(connection):
                    text = await value()
                return await off_loop(lambda: call.finish(index, text))
            first = await off_loop(call.first_statements)
            with contextlib.suppress(MissingRow):
                async with transaction_on(connection):
                    await push_async(connection, functools.partial(self._run_first, call, first))
                    last = await off_loop(functools.partial(call.last_statements, await value()))
                    require_transaction(connection)
                    await push_async(connection, lambda session: run_statements(session, last))
            await off_loop(call.end_transaction)
        except Exception as error:
            await off_loop(functools.partial(self._fail, call, index, step, error))

    def _run_first(self, call: _native.Call, statements: Statements, session: Session) -> None:
        try:
            run_statements(session, statements, self._connector.url())
        except ConfigError as error:
            call.kill_job(str(error))

    def _fail(self, call: _native.Call, index: int, step: _Step, error: Exception) -> None:
        if isinstance(error, WorkflowError):  # the run has halted, and end() raises that
            return
        code, message, details = type(error).__name__, text_of(error), "null"
        outcome, delay = "dead_letter", 0
        if isinstance(error, StepFailed):
            code, message = str(error.code), str(error.message)
            try:
                details = encode(error.details, f'the details of the failure of step "{step.name}"')
            except EncodeError as invalid:
                call.kill_job(str(invalid))
        elif isinstance(error, RetryAfter | Snooze):
            outcome = "snooze" if isinstance(error, Snooze) else "retry_after"
            delay = microseconds(error.delay, "the delay")
        elif not isinstance(error, DeadLetter):
            is_retried = isinstance(error, (ConnectError, DatabaseError, self._retry_on))
            outcome = "retry" if is_retried or not step.has_raised else outcome
        is_expected = isinstance(error, StepFailed | RetryAfter | Snooze)
        trace = report(self._calls.job, error, step=step.name, is_expected=is_expected)
        texts = [one.encode(errors="replace").decode() for one in (code, message, details, trace)]
        call.fail(index, texts, outcome, delay)


def _stored_failure(stored: _native._Failure) -> StepFailed:
    code, message, details, trace, step = stored
    failure = StepFailed(code, message, decode(details.encode()))
    failure.step = step
    if trace:
        failure.add_note(f'\nThe last attempt of step "{step}" has raised:\n{trace.rstrip()}')
    return failure


@contextlib.contextmanager
def _inside_step(job: _native.Job, step: _Step, *, can_be_forced: bool) -> Iterator[None]:
    """Raises an interruption again if the step's function has swallowed it.

    A step on another thread than the task's gets no exception from rowq, so its value counts.
    """
    causes: list[str] = []
    raised = raised_in_step.set(causes)
    try:
        yield
    except Exception:
        step.has_raised = True
        raise
    finally:
        raised_in_step.reset(raised)
    if can_be_forced and job.forced_by:
        raise interruption_for(job.forced_by)
    if causes:
        raise interruption_for(causes[0])
