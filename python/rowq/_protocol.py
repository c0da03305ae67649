"""Python's client of the handler protocol; see docs/reference/handler-protocol.md.

Every worker speaks it: to `rowq work` under `rowq-worker`, and to the extension if it is embedded.
"""

from __future__ import annotations

import base64
import contextlib
import json
import os
import socket
import threading
from collections.abc import Callable, Iterator
from queue import SimpleQueue
from typing import Any, NoReturn, TypeAlias

from ._errors import ConfigError, Interrupted, TimedOut, WorkflowError, from_native
from ._values import Id

Message: TypeAlias = dict[str, Any]

_encoder = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))
_MAX_MESSAGE_BYTES = 64 * 2**20
_CLOSED: Message = {"type": "error", "code": "closed", "message": "rowq has gone"}


def bytes_in(message: Message, name: str) -> bytes | None:
    if name in message:
        return str(message[name]).encode()
    return base64.b64decode(message[f"{name}_base64"]) if f"{name}_base64" in message else None


def payload_in(message: Message) -> str | bytes | None:
    """Returns bytes only for a payload that is not UTF-8, so that a large text is not copied."""
    return str(message["payload"]) if "payload" in message else bytes_in(message, "payload")


def id_in(message: Message) -> Id:
    return int(message["id"]) if message["has_integer_id"] else str(message["id"])


class Connection:
    """One worker's socket. Thread safe.

    `dispatch` gets each job and each notice of a settlement, and must pass the work on. With
    `has_reader`, some thread calls `read` whenever there is something to read. Otherwise nobody
    does during a job, so the job's own calls read.
    """

    def __init__(
        self,
        connected: socket.socket,
        dispatch: Callable[[Connection, Message], None],
        has_reader: bool,
    ) -> None:
        connected.setblocking(True)  # the app may have set a default timeout
        self.socket = connected
        self.job: Job | None = None  # the latest
        self.has_signal = False  # it may come before its job has been read
        self._dispatch = dispatch
        self._has_reader = has_reader
        self._received = bytearray()
        self._replies = SimpleQueue[Message]()
        self._calling = threading.Lock()  # held from a call to its reply
        self._sending = threading.RLock()  # also guards the next two
        self._is_in_hooks = self._owes_pong = False

    def send(self, message: Message) -> None:
        """Ignores a closed connection, which the next `read` reports.

        Raises `ConfigError` for a message that would make rowq close the connection.
        """
        try:
            line = (_encoder.encode(message) + "\n").encode(errors="replace")
        except (TypeError, ValueError) as error:
            raise ConfigError(f"an option of this {message['type']} is invalid: {error}") from None
        if len(line) > _MAX_MESSAGE_BYTES:
            raise ConfigError(f"this {message['type']} exceeds 64 MiB: store large data elsewhere")
        with self._sending, contextlib.suppress(OSError):
            self.socket.sendall(line, getattr(socket, "MSG_NOSIGNAL", 0))

    def read(self, flags: int = 0) -> bool:
        """Deals with the messages that one read completes. Returns False at the end."""
        try:
            chunk = self.socket.recv(65_536, flags)
        except BlockingIOError:
            return True
        except OSError:
            chunk = b""
        self._received += chunk
        if b"\n" in chunk:
            *lines, self._received = self._received.split(b"\n")
            for line in lines:
                self._receive(json.loads(line.decode()))
        if not chunk:
            self._replies.put(_CLOSED)
        return bool(chunk)

    def close(self) -> None:
        with self._sending:
            self.socket.close()

    def catch_up(self, waits: bool = False) -> None:
        """Reads a request to stop, unless another thread is reading."""
        if not self._has_reader and self._calling.acquire(blocking=waits):
            try:
                self.read(socket.MSG_DONTWAIT)
            finally:
                self._calling.release()

    def call(self, job: Job, message: Message) -> Message:
        with self._calling:
            if job.has_ended:
                raise ConfigError("the job has ended, so it can have no more steps")
            self.send(message)
            while not self._has_reader and self._replies.empty():
                self.read()
            if (reply := self._replies.get()) is _CLOSED:
                self._replies.put(reply)  # for all further calls
            return reply

    def notify(self, job: Job, message: Message) -> None:
        """Drops the message if the job has ended, because it would apply to the next one."""
        with self._sending:
            if not job.has_ended:
                self.send(message)

    def end(self, job: Job, outcome: Message) -> None:
        with self._calling, self._sending:
            job.has_ended = True
            self.send(outcome)

    def end_hooks(self) -> None:
        """Call it after dealing with a settlement. Until then, the worker takes no job."""
        with self._sending:
            if self._owes_pong:
                self.send({"type": "pong"})
            self._is_in_hooks = self._owes_pong = False

    def _receive(self, message: Message) -> None:
        match message["type"]:
            case "ping":
                with self._sending:
                    self._owes_pong = True
                    if not self._is_in_hooks:
                        self.end_hooks()
            case "job":
                self.job = Job(self, message)
                self._dispatch(self, message)
            case "settled":
                self._is_in_hooks = True
                self._dispatch(self, message)
            case "reply" | "error":
                self._replies.put(message)
            case "stop" | "stopping" if self.job:
                self.job.note_stop(message.get("cause", "stopping"))


class _Signalled(KeyboardInterrupt):
    """Libraries are prepared for Ctrl-C at any place. psycopg, for one, then cancels its query."""


class _TimedOut(TimedOut, _Signalled):
    pass


class _Interrupted(Interrupted, _Signalled):
    pass


class Job:
    """One attempt at a job. Thread safe.

    A `def` that has its process to itself is interrupted by a signal. A task or a library may
    swallow that exception and return half-done work, as scikit-learn does on `KeyboardInterrupt`.
    So the job remembers the cause in `forced_by`, and no value counts after that.
    """

    def __init__(self, connection: Connection, message: Message) -> None:
        self.id = id_in(message)
        self.attempt: int = message["attempt"]
        self.kind: str = message["kind"]
        self.task: str = message["handler"]  # the kind of its task; `kind` may be an alias
        self.queue: str = message["queue"]
        self.headers: str = message["headers"]
        self.partition_key: str | None = message.get("partition_key")
        self.keeps_result: bool = message["keeps_result"]
        self.payload = payload_in(message) or ""
        self.has_ended = False
        self.ending: tuple[object, BaseException | None] = (None, None)  # for its hooks
        self.forced_by = ""  # why rowq has raised in the task or cancelled it
        self.on_stop: Callable[[], object] = lambda: None  # is called on any thread
        self.signalled_thread: int | None = None  # the one that runs the task, if a signal can come
        self._connection = connection
        self.process = os.getpid()
        self._cause = ""
        self._is_interruptible = False

    @property
    def interruption(self) -> str:
        """Empty, "stopping", or the cause of a request to stop, such as "timed_out"."""
        if not self.has_ended and os.getpid() == self.process:
            with self.interruptible(False):
                self._connection.catch_up()
        return self._cause

    @property
    def must_stop(self) -> bool:
        return self.interruption not in ("", "stopping")

    def note_stop(self, cause: str) -> None:
        if self._cause in ("", "stopping"):
            self._cause = cause
            if cause != "stopping":
                self.on_stop()

    def call(self, type: str, **members: object) -> Message:
        """Returns the reply, or raises the exception for its error."""
        self._refuse_forked_child()
        with self.interruptible(False):
            reply = self._connection.call(self, {"type": type, **members})
        if reply["type"] == "error":
            raise from_native(reply["code"], reply["message"], reply.get("outcome_unknown", False))
        return reply

    def notify(self, type: str, **members: object) -> None:
        self._refuse_forked_child()
        with self.interruptible(False):
            self._connection.notify(self, {"type": type, **members})

    def kill(self, message: str) -> NoReturn:
        """Makes the job dead, even if its task catches the error."""
        self.call("halt", error=message, dead=True)
        raise WorkflowError(message)

    def fail_attempt(self, message: str) -> NoReturn:
        """Fails this attempt, even if its task catches the error."""
        self.call("halt", error=message)
        raise WorkflowError(message)

    def end(self, outcome: str, **members: object) -> None:
        self._connection.end(
            self, {"type": "outcome", "outcome": outcome, "ready": True, **members}
        )

    @contextlib.contextmanager
    def interruptible(self, is_allowed: bool) -> Iterator[None]:
        """Says whether the signal may raise within this block. One that may not is put off."""
        if threading.get_ident() != self.signalled_thread:
            yield
            return
        before = self._is_interruptible
        try:
            self._is_interruptible = is_allowed
            self.raise_for_signal()
            yield
        finally:
            self._is_interruptible = before
        self.raise_for_signal()

    def note_raised(self) -> None:
        """Spares a task that has raised by itself the signal's exception, during its clean-up."""
        if threading.get_ident() == self.signalled_thread and self.must_stop:
            self.forced_by = self._cause

    def raise_for_signal(self) -> None:
        """Raises once, so that the task can clean up."""
        if not (self._is_interruptible and self._connection.has_signal) or self.forced_by:
            return
        self._connection.has_signal = False
        with self.interruptible(False):
            self._connection.catch_up(waits=True)
        if self._cause not in ("", "stopping"):  # or else the signal was not rowq's
            self.forced_by = self._cause
            raise (_TimedOut if self._cause == "timed_out" else _Interrupted)(self._cause)

    def _refuse_forked_child(self) -> None:
        if os.getpid() != self.process:
            raise ConfigError("a job cannot be used in a forked child")
