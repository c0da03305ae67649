"""Turns a step's arguments and exceptions into text, so that a later run can replay the step."""

import contextlib
import dataclasses
import functools
import json
from collections.abc import Callable, Iterator, Mapping, Set
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import PurePath
from types import FunctionType, SimpleNamespace
from typing import Any
from uuid import UUID

from ._errors import EncodeError
from ._values import encode

_JSON_SCALARS = (str, int, float, type(None))
_TEXT_LIKE = (bytes, date, time, timedelta, Decimal, Enum, PurePath, UUID)
_MAX_ATTRIBUTE = 4_000  # characters; the library stores 64 KiB for all together
_FINAL = "_rowq_is_final"
_FROM_TEXT: dict[str, Callable[[str], object]] = {
    "str": str,
    "bytes": bytes.fromhex,
    "date": date.fromisoformat,
    "datetime": datetime.fromisoformat,
    "Decimal": Decimal,
    "UUID": UUID,
}


def class_path(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")


def describe_arguments(*values: object) -> str:
    """Is the same in every process for equal values."""
    return json.dumps(_comparable(values, ()))


def describe_call(function: object, args: tuple[Any, ...], kwargs: Any) -> tuple[str, bool]:
    """Returns a step's arguments, and whether they are only inferred from its function."""
    while isinstance(function, functools.partial):
        args, kwargs = function.args + args, function.keywords | kwargs
        function = function.func
    if args or kwargs:
        owner = _identity(getattr(function, "__self__", None))
        return describe_arguments(owner, args, kwargs), False
    return describe_arguments(*map(_identity, _captured_by(function))), True


def _captured_by(function: object) -> Iterator[object]:
    yield getattr(function, "__self__", None)
    if isinstance(function, FunctionType):
        yield from function.__defaults__ or ()
        for cell in function.__closure__ or ():
            with contextlib.suppress(ValueError):  # the variable has no value yet
                yield cell.cell_contents


def _identity(value: object) -> object:
    """Leaves out what can change while the object stays the same one, as a list or a client can."""
    if isinstance(value, _JSON_SCALARS):
        return value
    if isinstance(value, _TEXT_LIKE):
        return str(value)
    if isinstance(value, tuple):
        return [_identity(one) for one in value]
    for name in ("pk", "id"):
        with contextlib.suppress(Exception):
            key = value[name] if type(value) is dict else getattr(value, name)
            if isinstance(key, (str, int, UUID)):
                return str(key)
    return None


def _comparable(value: Any, outer: tuple[int, ...]) -> object:
    if isinstance(value, (*_JSON_SCALARS, type)) or id(value) in outer:
        return _identity(value)
    outer = (*outer, id(value))
    if dataclasses.is_dataclass(value):
        value = {one.name: getattr(value, one.name, None) for one in dataclasses.fields(value)}
    elif hasattr(type(value), "model_dump"):  # pydantic
        value = value.model_dump()
    if isinstance(value, (Mapping, Set)):
        members = value.items() if isinstance(value, Mapping) else value
        return sorted((_comparable(one, outer) for one in members), key=json.dumps)
    if isinstance(value, (list, tuple, range)):
        return [_comparable(one, outer) for one in value]
    return _identity(value)


def describe_exception(error: Exception) -> tuple[str, str, str]:
    """Returns its message, its classes and its state."""
    state = [[*map(_packed, error.args)], {name: _packed(one) for name, one in vars(error).items()}]
    classes = " ".join(map(class_path, type(error).__mro__))
    return _message(error).encode(errors="replace").decode(), classes, json.dumps(state)


def rebuild_exception(message: str, classes: str, state: str, hint: str) -> Exception:
    """Returns an exception that takes the same `except` as the one that was described.

    The texts are untrusted, so this imports nothing, and calls only built-in constructors.
    """
    known = _classes_by_path(Exception)
    error = Exception(message)
    for name in classes.split():
        with contextlib.suppress(Exception):  # then its base class has to do
            error = _instance_of(known[name], state)
            if _message(error) != message:
                error = _instance_of(_with_stored_message(known[name]), state)
                vars(error)["_rowq_message"] = message
            break
    if hint:
        vars(error).update({_FINAL: True, "__notes__": [hint]})
    return error


def is_final(error: BaseException) -> bool:
    """Whether every further attempt of the job would replay this exception again."""
    return _FINAL in vars(error)


def _packed(value: Any) -> tuple[str, object]:
    """Returns the name of a form, and JSON.

    A long text keeps its end, where a program's error is. An object such as an HTTP response keeps
    only its numbers, because its texts may be secret.
    """
    if isinstance(value, Enum):
        return "enum", [class_path(type(value)), value.name]
    if isinstance(value, bytes):
        return "bytes", value[-_MAX_ATTRIBUTE:].hex()
    if type(value).__name__ in _FROM_TEXT:
        return type(value).__name__, str(value)[-_MAX_ATTRIBUTE:]
    with contextlib.suppress(EncodeError):
        if len(encode(value, "")) <= _MAX_ATTRIBUTE:
            return "tuple" if isinstance(value, tuple) else "json", value
    members = getattr(value, "__dict__", {})
    return "object", {name: one for name, one in members.items() if type(one) in (int, bool)}


def _unpacked(form: str, value: Any) -> object:
    if form == "enum":
        return _classes_by_path(Enum)[value[0]][value[1]]
    if form == "object":
        return SimpleNamespace(**value)
    if form == "tuple":
        return tuple(value)
    return value if form == "json" else _FROM_TEXT[form](value)


def _message(error: Exception) -> str:
    with contextlib.suppress(Exception):
        return str(error)
    return ""


def _classes_by_path(base: type) -> dict[str, Any]:
    """If a function defines a class each time that it runs, the newest one counts."""
    known = {} if "_rowq_message" in vars(base) else {class_path(base): base}
    for one in type.__subclasses__(base):
        known |= _classes_by_path(one)
    return known


@functools.lru_cache
def _with_stored_message(kind: type) -> type[Exception]:
    members = {"__module__": kind.__module__, "__qualname__": kind.__qualname__}
    message = {"_rowq_message": "", "__str__": lambda self: self._rowq_message}
    return type(kind.__name__, (kind,), members | message)


def _instance_of(kind: type[Exception], state: str) -> Exception:
    base: Any = kind
    while base.__module__ != "builtins":
        base = base.__base__
    error: Exception = base.__new__(kind)
    with contextlib.suppress(Exception):  # a large state has been cut off
        args, attributes = json.loads(state)
        vars(error).update({name: _unpacked(*one) for name, one in attributes.items()})
        error.args = tuple(_unpacked(*one) for one in args)
        base.__init__(error, *error.args)
        if isinstance(error, OSError):
            error.errno, error.strerror = error.args
    return error
