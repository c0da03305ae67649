"""Gives pydantic an annotation in a form under which it keeps the value.

pydantic is made to clean up input. It drops the undeclared keys of a TypedDict, turns 1 into 1.0,
and takes a text for a UUID if a union allows both. A task must get what was pushed.
"""

import contextlib
import functools
import typing
from collections import abc
from dataclasses import dataclass
from types import NoneType, UnionType
from typing import Any

from ._annotations import UNANNOTATED

_UNIONS = (typing.Union, UnionType)
_ITERABLES = (abc.Iterable, abc.Collection)  # pydantic would make an iterator of one, or refuse
_LISTS = (list, abc.Sequence, *_ITERABLES)
_DICTS = (dict, abc.Mapping)
_JSON_TYPES = (UNANNOTATED, Any, object, NoneType, bool, int, float, str)
_forms: Any = typing  # mypy does not allow computed arguments


@dataclass(frozen=True)
class Unsupported:
    reason: str


def adapter_for(annotation: Any) -> Any:
    """Returns pydantic's `TypeAdapter`, or `Unsupported`, or None if JSON has the type."""
    try:
        return _cached_adapter(annotation)
    except TypeError:  # it is not hashable
        return _cached_adapter.__wrapped__(annotation)


def admits_text(annotation: Any) -> bool:
    return typing.get_origin(annotation) in _UNIONS and str in typing.get_args(annotation)


@functools.lru_cache(maxsize=4096)
def _cached_adapter(annotation: Any) -> Any:
    with contextlib.suppress(NameError, RecursionError):
        if _is_json(annotation):
            return None
    import pydantic

    try:
        adapter = pydantic.TypeAdapter(_faithful(annotation))
        with contextlib.suppress(ValueError):  # an undefined name in a class shows only on use
            adapter.validate_json("")
    except (pydantic.PydanticUserError, NameError, RecursionError) as error:
        if isinstance(error, NameError) or getattr(error, "code", "") == "class-not-fully-defined":
            return Unsupported(
                f"a field of {annotation} has a type that is not imported at run time"
            )
        return Unsupported(f"pydantic cannot convert {annotation}")
    return adapter


def _is_typed_dict(annotation: Any) -> bool:
    return isinstance(annotation, type) and hasattr(annotation, "__required_keys__")


def _is_json(annotation: Any) -> bool:
    origin, members = typing.get_origin(annotation) or annotation, typing.get_args(annotation)
    if _is_typed_dict(annotation):
        return all(map(_is_json, typing.get_type_hints(annotation).values()))
    if origin in _DICTS:
        return not members or (members[0] in (str, Any) and _is_json(members[1]))
    if origin in (*_LISTS, *_UNIONS):
        return all(map(_is_json, members))
    return annotation in _JSON_TYPES


def _faithful(annotation: Any) -> Any:
    import pydantic
    import typing_extensions  # before Python 3.12, pydantic accepts only this TypedDict

    origin = typing.get_origin(annotation)
    if _is_typed_dict(annotation):
        fields = {name: _faithful(one) for name, one in typing.get_type_hints(annotation).items()}
        make: Any = typing_extensions.TypedDict
        copy = make(annotation.__name__, fields, total=False)
        return pydantic.with_config({"extra": "allow"})(copy)
    if origin not in (tuple, *_LISTS, *_DICTS, *_UNIONS) or not typing.get_args(annotation):
        return float | int if annotation is float else annotation
    members = tuple(map(_faithful, typing.get_args(annotation)))
    if admits_text(annotation):
        # The inner Annotated keeps the unions apart, so that the best of the others still wins.
        others = _forms.Annotated[_forms.Union[members], pydantic.Field(union_mode="smart")]
        return _forms.Annotated[
            _forms.Union[str, others], pydantic.Field(union_mode="left_to_right")
        ]
    container: Any = _forms.Union if origin in _UNIONS else list if origin in _ITERABLES else origin
    return container[members]
