# Generated from src/operations/config/options.cpp: run the golden tests with ROWQ_UPDATE_GOLDEN=1.
from dataclasses import dataclass
from typing import Literal, TypedDict

from ._values import Duration


class ConnectionOptions(TypedDict, total=False):
    on_connect: list[str] | None
    password_command: str | None
    pool_size: int | None
    connect_timeout: Duration | None
    statement_timeout: Duration | None
    poll_only: bool | None


class KindOptions(TypedDict, total=False):
    max_attempts: int | Literal["unlimited"] | None
    backoff: tuple[Duration, Duration] | None
    timeout: Duration | None
    expires: Duration | None


class QueueOptions(TypedDict, total=False):
    workers: int | None
    dead_letter: str | None
    order: str | None
    fair: bool | dict[str, int] | None
    keep_done: Duration | None
    keep_dead: Duration | None
    lease: Duration | None
    poll_interval: Duration | None
    max_in_flight: int | None
    sync_settle: bool | None


@dataclass(frozen=True, kw_only=True)
class DeclaredWorkerOptions:
    max_attempts: int | Literal["unlimited"] | None = None
    backoff: tuple[Duration, Duration] | None = None
    timeout: Duration | None = None
    expires: Duration | None = None
    workers: int | None = None
    dead_letter: str | None = None
    order: str | None = None
    fair: bool | dict[str, int] | None = None
    keep_done: Duration | None = None
    keep_dead: Duration | None = None
    lease: Duration | None = None
    poll_interval: Duration | None = None
    max_in_flight: int | None = None
    sync_settle: bool | None = None
    grace: Duration | None = None
