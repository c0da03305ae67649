"""Converts typed values to JSON and back.

Payloads carry no type names, so other languages can read them, and a row cannot make a worker
import or construct anything. The function's annotation decides instead. pydantic does the
converting, and is imported only for a type that JSON lacks.
"""

import contextlib
import dataclasses
import functools
import itertools
import json
from collections import abc
from datetime import datetime
from enum import Enum
from types import NoneType
from typing import Any

from ._adapters import Unsupported, adapter_for, admits_text
from ._errors import EncodeError
from ._unset_fields import is_none, is_restored, with_needed_fields_set
from ._values import encode


class Codec:
    """Converts a task's arguments and result, and the values of steps, by their annotations.

    It knows [the types that pydantic knows](../guides/python/arguments.md). For others, pass an
    instance of a subclass to `App` or `App.task`. A subclass must be thread safe. A missing
    annotation is `inspect.Parameter.empty`.
    """

    def encode(self, value: Any, annotation: Any) -> Any:
        """Returns what `json.dumps` accepts. Raises `ValueError` if the value would not survive."""
        if value is None or (adapter := adapter_for(annotation)) is None:
            return value
        if isinstance(adapter, Unsupported):
            if not _is_plain(value):
                raise ValueError(
                    f"{adapter.reason}; see the page on typed arguments, or pass an id"
                )
            return value
        with _without_input_in_errors():
            wanted = adapter.validate_python(value)
            dump = functools.partial(
                adapter.dump_python, mode="json", round_trip=True, warnings=False
            )
            # The members of a union may differ only in the fields that have defaults.
            for may_omit, by_alias in itertools.product((is_restored, is_none), (True, False)):
                marked = with_needed_fields_set(wanted, may_omit)
                data = dump(marked, by_alias=by_alias, exclude_unset=True)
                if isinstance(data, str) and admits_text(annotation):
                    return data
                with contextlib.suppress(ValueError):
                    if _is_same(wanted, adapter.validate_json(json.dumps(data))):
                        return data
        raise ValueError(
            "it would arrive changed, as a subclass, a secret or a member of an ambiguous union "
            "does; annotate its exact type"
        )

    def decode(self, data: Any, annotation: Any) -> Any:
        """Undoes `encode`. The data is untrusted. Raises `ValueError` if it does not fit."""
        adapter = adapter_for(annotation)
        if data is None or adapter is None or isinstance(adapter, Unsupported):
            return data
        with _without_input_in_errors():
            return adapter.validate_json(json.dumps(data))


@dataclasses.dataclass(frozen=True, slots=True)
class ResultType:
    """The work is done by then, so a value that contradicts its annotation is still stored."""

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

    def decode(self, data: object, what: str) -> Any:
        try:
            return self.codec.decode(data, self.annotation)
        except Exception as error:
            raise EncodeError(f"{what} does not fit its return annotation: {error}") from None


@contextlib.contextmanager
def _without_input_in_errors() -> abc.Iterator[None]:
    import pydantic

    try:
        yield
    except pydantic.ValidationError as error:
        first = error.errors()[0]
        raise ValueError(": ".join([*map(str, first["loc"]), first["msg"]])) from None


def _is_plain(value: object) -> bool:
    if isinstance(value, (list, tuple, dict)):
        return all(map(_is_plain, value.values() if isinstance(value, dict) else value))
    return isinstance(value, (str, int, float, NoneType)) and not isinstance(value, Enum)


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
    fields = getattr(type(value), "model_fields", None)
    return None if fields is None else [*fields, "model_extra"]
