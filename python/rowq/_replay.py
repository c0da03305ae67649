"""Turns a step's arguments and exceptions into text, so that a later run can replay the step."""

import contextlib
import dataclasses
import functools
import json
from collections.abc import Iterator, Mapping, Set
from datetime import date, time, timedelta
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
        return describe_arguments(args, kwargs), False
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
    """Returns its message, its classes and its state.

    Of an attribute that is not JSON, such as an HTTP response, only the numbers are kept.
    """
    state = {
        "args": [one if _is_small_json(one) else None for one in error.args],
        "values": {name: one for name, one in vars(error).items() if _is_small_json(one)},
        "objects": {
            name: {key: part for key, part in vars(one).items() if type(part) in (int, bool)}
            for name, one in vars(error).items()
            if hasattr(one, "__dict__")
        },
    }
    classes = " ".join(map(class_path, type(error).__mro__))
    return _message(error).encode(errors="replace").decode(), classes, json.dumps(state)


def rebuild_exception(message: str, classes: str, state: str, hint: str) -> Exception:
    """Returns an exception that takes the same `except` as the one that was described.

    The texts are untrusted, so this imports nothing, and calls only built-in constructors.
    """
    known: dict[str, Any] = {class_path(one): one for one in _subclasses(Exception)}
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


def _is_small_json(value: object) -> bool:
    with contextlib.suppress(EncodeError):
        return len(encode(value, "")) <= _MAX_ATTRIBUTE
    return False


def _message(error: Exception) -> str:
    with contextlib.suppress(Exception):
        return str(error)
    return ""


def _subclasses(kind: type[Exception]) -> Iterator[type[Exception]]:
    if "_rowq_message" not in vars(kind):
        yield kind
    for one in type.__subclasses__(kind):
        yield from _subclasses(one)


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
        parts = json.loads(state)
        vars(error).update({name: SimpleNamespace(**of) for name, of in parts["objects"].items()})
        vars(error).update(parts["values"])
        error.args = tuple(parts["args"])
        base.__init__(error, *error.args)
        if isinstance(error, OSError):
            error.errno, error.strerror = error.args
    return error
