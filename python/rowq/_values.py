"""Converts JSON, durations and times for the extension, which counts in microseconds."""

import json
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, TypeAlias

from ._errors import ConfigError, EncodeError

Duration: TypeAlias = float | timedelta
Id: TypeAlias = int | str
JobState: TypeAlias = Literal[
    "due",
    "deferred",
    "scheduled",
    "retrying",
    "waiting",
    "running",
    "done",
    "dead",
    "cancelled",
    "expired",
    "other",
]
ResultState: TypeAlias = Literal[
    "pending", "done", "dead", "cancelled", "expired", "deleted", "dropped"
]
PushOutcome: TypeAlias = Literal["inserted", "replaced", "deferred", "duplicate"]

MAX_VALUE_BYTES = 2**20  # of a result, or of the value of a step
MAX_DURATION = timedelta(days=36_525)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MAX_DEPTH = 200  # rowq's other readers accept 512 levels
_encoder = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))


def encode(value: object, what: str) -> str:
    try:
        _check_json(value, ())
        text = _encoder.encode(value)
        text.encode()
    except ValueError as error:
        raise EncodeError(f"{what} cannot be stored as JSON: {error}") from None
    return text


def _check_json(value: object, path: tuple[object, ...]) -> None:
    """Is stricter than the json module, which would turn the key 1 into "1"."""
    if value is None or isinstance(value, (str, int, float)):
        return
    if len(path) > _MAX_DEPTH:
        raise ValueError("a list or a dict contains itself, or is nested too deeply")
    if isinstance(value, (list, tuple)):
        for index, member in enumerate(value):
            _check_json(member, (*path, index))
    elif isinstance(value, dict) and all(isinstance(key, str) for key in value):
        for key, member in value.items():
            _check_json(member, (*path, key))
    else:
        where = ".".join(map(str, path)) or "it"
        if isinstance(value, dict):
            raise ValueError(f"{where} has a key that is not a string")
        raise ValueError(
            f"{where} has the type {type(value).__name__}; "
            "annotate that type and pass it by name, or pass an id"
        )


def decode(stored: bytes | None) -> Any:
    """Commands and C++ handlers may store any text, which is returned as it is."""
    if not stored:
        return None
    try:
        return json.loads(stored)
    except (ValueError, RecursionError):
        return stored.decode(errors="surrogateescape")


def checked_name(name: str) -> str:
    if not isinstance(name, str) or name.encode(errors="ignore").decode() != name:
        raise ConfigError(f"a name or an id must be a string of valid Unicode, not {name!r}")
    return name


def key_text(partition_key: Id) -> str:
    """Returns a partition key as it is stored."""
    if not isinstance(partition_key, int | str):
        raise ConfigError(f"partition_key must be a string or a number, not {partition_key!r}")
    return checked_name(str(partition_key))


def microseconds(duration: Duration, name: str) -> int:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not isinstance(seconds, (int, float)) or not 0 <= seconds <= MAX_DURATION.total_seconds():
        raise ConfigError(
            f"{name} must be seconds or a timedelta from 0 to 100 years, not {duration!r}"
        )
    return round(seconds * 1e6)


def span_from_now(duration: Duration, name: str) -> int:
    """Like `microseconds`, but a negative span means zero. `due - now` is one in a late replay."""
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    return 0 if isinstance(seconds, (int, float)) and seconds < 0 else microseconds(duration, name)


def from_datetime(time: datetime, name: str) -> int:
    if not isinstance(time, datetime) or time.utcoffset() is None:
        raise ConfigError(f"{name} must be a datetime with a time zone, not {time!r}")
    return (time - _EPOCH) // timedelta(microseconds=1)


def to_datetime(time: int | None) -> datetime | None:
    return None if time is None else _EPOCH + timedelta(microseconds=time)
