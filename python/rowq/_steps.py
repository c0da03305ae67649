"""Runs the functions of durable steps. The engine decides which to attempt, and when."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import inspect
import threading
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any, Generic, ParamSpec, TypeVar, cast

from . import _protocol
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
from ._jobs import Job
from ._protocol import Message
from ._pushes import NewJob, connection_of, prepared
from ._sessions import Session, adapt, push_async
from ._step_transactions import (
    MissingRow,
    Statements,
    as_connection,
    checked_connection,
    is_in_transaction,
    require_transaction,
    run_statements,
    transaction_on,
)
from ._tasks import Exceptions, Task
from ._tracebacks import report, text_of
from ._values import MAX_VALUE_BYTES, Id, PushOutcome, checked_name, decode, encode, span_from_now

P = ParamSpec("P")
R = TypeVar("R")


@dataclass
class StopsSeen:
    """What the function of a step has learnt about a request to stop."""

    has_asked: bool = False  # it has read `stop_requested`
    raised_for: str = ""  # the cause for which `raise_if_stop_requested` has raised


stops_seen_in_step = contextvars.ContextVar[StopsSeen]("rowq.stops_seen_in_step")

_IN_TRANSACTION = (
    'step "{}" is inside an open transaction, whose rollback would undo its writes but not the '
    "step: end that transaction first (a query opens one too), and let each step commit by itself "
    "with job.using(connection=connection).step(...)"
)
_LEFT_OPEN = (
    'step "{}" has left a transaction open, whose rollback would undo its writes but not the step. '
    "Its function has run, but the step is not stored, so a redrive runs it again. "
    "End that transaction inside the step (a query opens one too, and so does reading an object "
    "after a commit), or let the step commit by itself with "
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
    function: functools.partial[Any]
    returned: ResultType
    must_end: list[Any] = field(default_factory=list)  # see _refuse_open_transaction()
    has_raised: bool = False  # its function, and not the transaction around it

    def encode(self, job: _protocol.Job, value: object) -> str:
        """The work is done, so the task must not see a failure, and compensate for it."""
        what = f'the value of the step "{self.name}"'
        try:
            text = self.returned.encode(value, what)
        except EncodeError as error:
            job.kill(f"{error}. A step's value follows the return annotation of its function")
        if len(text) > MAX_VALUE_BYTES:
            job.kill(f"{what} exceeds 1 MiB: store it elsewhere, and return its location")
        return text

    def refuse_transaction_left_open(self, job: _protocol.Job) -> None:
        if any(map(is_in_transaction, map(as_connection, self.must_end))):
            job.kill(_LEFT_OPEN.format(self.name))

    def arguments(self) -> list[object]:
        """Includes the object of a method, and the arguments that a `partial` has bound."""
        call = self.function
        return [getattr(call.func, "__self__", None), *call.args, *call.keywords.values()]

    def result(self, job: _protocol.Job, stored: Message) -> StepResult[Any]:
        if "failure" in stored:
            return StepResult(self.name, failure=_stored_failure(stored["failure"]))
        value = decode(_protocol.bytes_in(stored, "value"))
        what = f'the stored value of step "{self.name}"'
        try:
            return StepResult(self.name, self.returned.decode(value, what))
        except EncodeError as error:
            job.fail_attempt(f"{error}; let the annotation accept that value")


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
        self._job = calls.job
        self._task = task
        self._connector = task._publisher.client.connector
        self._options = options
        self._retry_on = retry_on
        self._connection = connection

    def step(self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Like `Delivery.step`."""
        step = self._step(name, function, *args, **kwargs)
        connection = self._checked_connection(for_coroutine=False)
        with self._calls.call():
            self._refuse_open_transaction(name, [step], connection)
            if (reply := self._begin(name))["attempt"]:
                reply = self._attempt(0, step, connection)
        return cast(R, step.result(self._job, reply["results"][0]).get())

    async def astep(
        self, name: str, function: Callable[P, Awaitable[R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Like `Delivery.astep`."""
        step = self._step(name, function, *args, **kwargs)
        connection = self._checked_connection(for_coroutine=True)
        async with self._calls.acall():
            self._refuse_open_transaction(name, [step], connection)
            if (reply := await off_loop(lambda: self._begin(name)))["attempt"]:
                reply = await self._aattempt(0, step, connection)
        return cast(R, step.result(self._job, reply["results"][0]).get())

    def parallel(self, name: str, steps: Mapping[str, Callable[[], R]], /) -> list[StepResult[R]]:
        """Like `Delivery.parallel`."""
        members = self._members(steps)

        def work(index: int) -> Message:
            while (reply := self._attempt(index, members[index], None))["attempt"]:
                [index] = reply["attempt"]
            return reply

        def work_on_thread(index: int) -> Message:
            with self._connector._around_hook():
                return work(index)

        with self._calls.call():
            self._refuse_open_transaction(name, members)
            if self._connector._is_temporary:  # only this thread has the test's connections
                first = self._begin(name, parallel=[*steps], concurrency=1)
                return self._results_in([first, *map(work, first["attempt"])], members)
            first = self._begin(name, parallel=[*steps])
            with ThreadPoolExecutor(self._options["concurrency"], "rowq-step") as threads:
                running = [
                    threads.submit(contextvars.copy_context().run, work_on_thread, index)
                    for index in first["attempt"]
                ]
            return self._results_in([first, *(one.result() for one in running)], members)

    async def aparallel(
        self, name: str, steps: Mapping[str, Callable[[], Awaitable[R]]], /
    ) -> list[StepResult[R]]:
        """Like `Delivery.aparallel`."""
        members = self._members(steps)

        async def work(index: int) -> Message:
            while (reply := await self._aattempt(index, members[index], None))["attempt"]:
                [index] = reply["attempt"]
            return reply

        async with self._calls.acall():
            self._refuse_open_transaction(name, members)
            replies = [await off_loop(lambda: self._begin(name, parallel=[*steps]))]
            running = map(work, replies[0]["attempt"])
            for last in await asyncio.gather(*running, return_exceptions=True):
                if isinstance(last, BaseException):
                    raise last
                replies.append(last)
            return self._results_in(replies, members)

    def push_children(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """Like `Delivery.push_children`."""
        with self._calls.call():
            self._refuse_open_transaction(name, [])
            return self._push(name, jobs)

    async def apush_children(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        """Like `Delivery.apush_children`."""
        async with self._calls.acall():
            self._refuse_open_transaction(name, [])
            return await off_loop(lambda: self._push(name, jobs))

    def _begin(self, name: str, **more: object) -> Message:
        return self._job.call("step", name=checked_name(name), **self._options | more)

    def _push(self, name: str, jobs: Iterable[NewJob[R]]) -> list[Job[R]]:
        new = prepared(jobs)
        if connection_of(new, self._connection) is not None:
            raise ConfigError("this step pushes in its own transaction: omit the connection")

        def insert(fields: list[dict[str, Any]]) -> list[tuple[Id, PushOutcome]]:
            jobs = [*map(_job_in_protocol, fields)]
            reply = self._job.call("push", step=checked_name(name), jobs=jobs, **self._options)
            if "failure" in reply:
                raise _stored_failure(reply["failure"])
            as_id = type(self._job.id)
            return [(as_id(id), "inserted") for id in reply["ids"]]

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

    def _checked_connection(self, *, for_coroutine: bool) -> Any:
        if self._connection is None:
            return None
        return checked_connection(self._connection, for_coroutine=for_coroutine)

    def _refuse_open_transaction(self, name: str, steps: list[_Step], own: Any = None) -> None:
        """A plain step must also end any transaction that it opens on one of its arguments."""
        refusal = _IN_TRANSACTION.format(name)
        if self._connector._has_open_transaction():
            self._job.kill(refusal)

        def belongs_to_test(connection: Any) -> bool:
            is_open = is_in_transaction(connection)
            if is_open and not self._connector._defers(connection, refusal):
                self._job.kill(refusal)
            return is_open

        belongs_to_test(own)
        for step in steps:
            others = [one for one in step.arguments() if not belongs_to_test(as_connection(one))]
            step.must_end = others if own is None else []

    def _results_in(self, replies: list[Message], members: list[_Step]) -> list[StepResult[Any]]:
        [results] = (one["results"] for one in replies if "results" in one)
        return [step.result(self._job, one) for step, one in zip(members, results, strict=True)]

    def _attempt(self, index: int, step: _Step, connection: Any) -> Message:
        """Runs a step's function, reports how it has ended, and returns the reply."""
        job, text = self._job, ""

        def value() -> str:
            can_be_forced = threading.get_ident() == job.signalled_thread
            with _inside_step(job, step, can_be_forced=can_be_forced), job.interruptible(True):
                returned = step.function()
            if inspect.iscoroutine(returned):
                returned.close()
                job.kill(f'step "{step.name}" is a coroutine: use astep() or aparallel()')
            step.refuse_transaction_left_open(job)
            return step.encode(job, returned)

        try:
            if connection is None or self._connector._is_temporary:
                with transaction_on(connection):
                    text = value()
            else:
                first = self._statements("step_begin_transaction")
                with contextlib.suppress(MissingRow), transaction_on(connection):
                    with adapt(connection) as session:
                        self._run_first(first, session)
                    last = self._statements("step_prepare_commit", text := value())
                    require_transaction(connection)
                    with adapt(connection) as session:
                        run_statements(session, last)
        except Exception as error:
            return self._fail(index, step, error)
        return job.call("step_done", index=index, value=text)

    async def _aattempt(self, index: int, step: _Step, connection: Any) -> Message:
        job, text = self._job, ""

        async def value() -> str:
            with _inside_step(job, step, can_be_forced=True):
                called = step.function()
                returned = await called if inspect.isawaitable(called) else called
            step.refuse_transaction_left_open(job)
            return step.encode(job, returned)

        try:
            if connection is None or self._connector._is_temporary:
                async with transaction_on(connection):
                    text = await value()
            else:
                first = await off_loop(lambda: self._statements("step_begin_transaction"))
                with contextlib.suppress(MissingRow):
                    async with transaction_on(connection):
                        await push_async(connection, functools.partial(self._run_first, first))
                        text = await value()
                        last = await off_loop(lambda: self._statements("step_prepare_commit", text))
                        require_transaction(connection)
                        await push_async(connection, lambda session: run_statements(session, last))
        except Exception as error:
            return await off_loop(functools.partial(self._fail, index, step, error))
        return await off_loop(lambda: job.call("step_done", index=index, value=text))

    def _statements(self, type: str, value: str = "") -> Statements:
        reply = self._job.call(type, value=value)
        return [(one["sql"], one["needs_row"]) for one in reply["statements"]]

    def _run_first(self, statements: Statements, session: Session) -> None:
        try:
            run_statements(session, statements, self._connector._url())
        except ConfigError as error:
            self._job.kill(str(error))

    def _fail(self, index: int, step: _Step, error: Exception) -> Message:
        if isinstance(error, WorkflowError):  # the run has halted
            raise error
        code, message, details = type(error).__name__, text_of(error), "null"
        outcome, delay = "dead_letter", 0.0
        if isinstance(error, StepFailed):
            code, message = str(error.code), str(error.message)
            try:
                details = encode(error.details, f'the details of the failure of step "{step.name}"')
            except EncodeError as invalid:
                self._job.kill(str(invalid))
        elif isinstance(error, RetryAfter | Snooze):
            outcome = "snooze" if isinstance(error, Snooze) else "retry_after"
            delay = span_from_now(error.delay, "the delay") / 1e3
        elif not isinstance(error, DeadLetter):
            is_retried = isinstance(error, (ConnectError, DatabaseError, self._retry_on))
            outcome = "retry" if is_retried or not step.has_raised else outcome
        is_expected = isinstance(error, StepFailed | RetryAfter | Snooze)
        trace = report(self._job, error, step=step.name, is_expected=is_expected)
        failure = {"code": code, "message": message, "details": details, "trace": trace}
        pause = error.pause if isinstance(error, Snooze) else None
        return self._job.call(
            "step_failed", index=index, outcome=outcome, delay=delay, pause=pause, **failure
        )


def _job_in_protocol(fields: dict[str, Any]) -> Message:
    """Converts microseconds and ids. A child's result is kept while its parent needs it."""
    job: Message = fields | {"keep_result": fields.get("keep_result") or 0}
    for name in ("delay", "due_at", "expires", "unique_window", "keep_result"):
        job[name] = None if job.get(name) is None else job[name] / 1e3
    return job | {"after": [*map(str, job.get("after") or ())]}


def _stored_failure(stored: Message) -> StepFailed:
    failure = StepFailed(stored["code"], stored["message"], decode(stored["details"].encode()))
    failure.step = stored["step"]
    if trace := stored["trace"].rstrip():
        failure.add_note(f'\nThe last attempt of step "{failure.step}" has raised:\n{trace}')
    return failure


@contextlib.contextmanager
def _inside_step(job: _protocol.Job, step: _Step, *, can_be_forced: bool) -> Iterator[None]:
    """Raises an interruption again if the step's function has swallowed it, or has given up.

    A step on another thread than the task's gets no exception from rowq, so its value counts.
    """
    seen = StopsSeen()
    outer = stops_seen_in_step.set(seen)
    try:
        yield
    except Exception:
        step.has_raised = True
        raise
    finally:
        stops_seen_in_step.reset(outer)
    if can_be_forced and job.forced_by:
        raise interruption_for(job.forced_by)
    if seen.raised_for or (seen.has_asked and job.must_stop):
        raise interruption_for(seen.raised_for or job.interruption)
