"""Converts typed values to JSON and back.

Payloads carry no type names, so other languages can read them, and a row cannot make a worker
import or construct anything. The function's annotation decides instead. pydantic does the
converting, and is imported only for a type that JSON lacks.
"""

import contextlib
import dataclasses
import functools
import json
import typing
from collections import abc
from datetime import datetime
from enum import Enum
from types import NoneType, UnionType
from typing import Any

from ._annotations import UNANNOTATED
from ._errors import EncodeError
from ._values import encode

_SEQUENCES = (abc.Iterable, abc.Collection)  # pydantic would make an iterator of one, or refuse
_JSON_TYPES = (UNANNOTATED, Any, object, NoneType, bool, int, float, str, list, dict)


class Codec:
    """Converts a task's arguments and result, and the values of steps, by their annotations.

    It knows [the types that pydantic knows](arguments.md). For others, pass an instance of a
    subclass to `App` or `App.task`. A subclass must be thread safe. A missing annotation is
    `inspect.Parameter.empty`.
    """

    def encode(self, value: Any, annotation: Any) -> Any:
        """Returns what `json.dumps` accepts. Raises `ValueError` if the value would not survive."""
        if value is None or (adapter := _adapter_for(annotation)) is None:
            return value
        with _without_input_in_errors():
            wanted = adapter.validate_python(value)
            dump = functools.partial(
                adapter.dump_python, wanted, mode="json", round_trip=True, warnings=False
            )
            for by_alias in (True, False):
                data = dump(by_alias=by_alias)
                _omit_unset_nulls(data, dump(by_alias=by_alias, exclude_unset=True))
                with contextlib.suppress(ValueError):
                    if _is_same(wanted, adapter.validate_json(json.dumps(data))):
                        return data
        raise ValueError(
            "it would arrive changed, as a subclass, a secret or a member of an ambiguous union "
            "does; annotate its exact type"
        )

    def decode(self, data: Any, annotation: Any) -> Any:
        """Undoes `encode`. The data is untrusted. Raises `ValueError` if it does not fit."""
        if data is None or (adapter := _adapter_for(annotation)) is None:
            return data
        with _without_input_in_errors():
            return adapter.validate_json(json.dumps(data))


@dataclasses.dataclass(frozen=True, slots=True)
class ResultType:
    """The work is done by then, so a result that contradicts its annotation stays plain JSON."""

    codec: Codec
    annotation: Any

    def encode(self, value: object, what: str) -> str:
        try:
            data = self.codec.encode(value, self.annotation)
        except Exception as error:
            with contextlib.suppress(EncodeError):
                return encode(value, what)
            raise EncodeError(f"{what} cannot be stored: {error}") from None
        return encode(data, what)

    def decode(self, data: object) -> Any:
        with contextlib.suppress(ValueError):
            return self.codec.decode(data, self.annotation)
        return data


def _adapter_for(annotation: Any) -> Any:
    """Returns None if JSON has the type, or if pydantic does not know it."""
    try:
        return _cached_adapter(annotation)
    except TypeError:  # it is not hashable
        return _cached_adapter.__wrapped__(annotation)


@functools.lru_cache(maxsize=4096)
def _cached_adapter(annotation: Any) -> Any:
    if _is_json(annotation):
        return None
    import pydantic

    try:
        adapter = pydantic.TypeAdapter(_with_lists(annotation))
        with contextlib.suppress(ValueError):  # an undefined name in a class shows only on use
            adapter.validate_json("")
    except (pydantic.PydanticUserError, NameError):
        return None
    return adapter


def _with_lists(annotation: Any) -> Any:
    origin, members = typing.get_origin(annotation), typing.get_args(annotation)
    if origin in (typing.Union, UnionType):
        return typing.Union[tuple(map(_with_lists, members))]  # noqa: UP007
    return list.__class_getitem__(members) if origin in _SEQUENCES else annotation


def _is_json(annotation: Any) -> bool:
    origin, members = typing.get_origin(annotation) or annotation, typing.get_args(annotation)
    if origin in (dict, abc.Mapping):
        return not members or (members[0] in (str, Any) and _is_json(members[1]))
    if origin in (list, abc.Sequence, *_SEQUENCES, typing.Union, UnionType):
        return all(map(_is_json, members))
    return annotation in _JSON_TYPES


@contextlib.contextmanager
def _without_input_in_errors() -> abc.Iterator[None]:
    import pydantic

    try:
        yield
    except pydantic.ValidationError as error:
        first = error.errors()[0]
        raise ValueError(": ".join([*map(str, first["loc"]), first["msg"]])) from None


def _omit_unset_nulls(data: Any, set_fields: Any) -> None:
    """A model for a partial update tells a field that was left out from one that is None."""
    if isinstance(data, list) and isinstance(set_fields, list):
        for pair in zip(data, set_fields, strict=False):
            _omit_unset_nulls(*pair)
    elif isinstance(data, dict) and isinstance(set_fields, dict):
        for name in list(data):
            if name in set_fields:
                _omit_unset_nulls(data[name], set_fields[name])
            elif data[name] is None:
                del data[name]


def _is_same(sent: Any, received: Any) -> bool:
    """Unlike ==, it tells an enum from its value, and does not depend on a class's `__eq__`."""
    if isinstance(sent, (list, tuple)) and isinstance(received, (list, tuple)):
        return len(sent) == len(received) and all(map(_is_same, sent, received))
    if isinstance(sent, abc.Mapping) and isinstance(received, abc.Mapping):
        return sent.keys() == received.keys() and all(_is_same(sent[k], received[k]) for k in sent)
    if isinstance(sent, datetime) and isinstance(received, datetime):
        return sent.isoformat() == received.isoformat()  # == fails in an hour that is repeated
    if (fields := _field_names(sent)) is not None:
        return type(sent) is type(received) and all(
            _is_same(getattr(sent, name), getattr(received, name)) for name in fields
        )
    return bool(sent == received) and isinstance(sent, Enum) == isinstance(received, Enum)


def _field_names(value: object) -> abc.Iterable[str] | None:
    if dataclasses.is_dataclass(value):
        return [one.name for one in dataclasses.fields(value)]
    return getattr(type(value), "model_fields", None)
