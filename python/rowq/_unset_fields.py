"""A pydantic model knows which of its fields were set, and a partial update depends on that.

The task's model counts every field of the payload as set. So an unset field is left out of the
payload, if the task's model would give it the same value by itself.
"""

import copy
import dataclasses
import typing
from collections import deque
from collections.abc import Callable
from typing import Any

# Takes pydantic's description of an unset field, and the field's value.
MayOmit = Callable[[Any, Any], bool]


def is_restored(field: Any, value: Any) -> bool:
    """A factory may return another id or date next time. A tag tells a union's members apart."""
    if field.default_factory is not None:
        if _is_model(value):
            fields = type(value).model_fields.items()
            return not value.model_fields_set and all(
                is_restored(inner, getattr(value, name)) for name, inner in fields
            )
        return value is None or (
            isinstance(value, (list, tuple, set, frozenset, dict)) and not value
        )
    is_tag = typing.get_origin(field.annotation) is typing.Literal
    if is_tag and len(typing.get_args(field.annotation)) == 1:
        return False
    return type(value) is type(field.default) and (value == field.default) is True


def is_none(field: Any, value: Any) -> bool:
    return value is None and is_restored(field, value)


def with_needed_fields_set(value: Any, may_omit: MayOmit) -> Any:
    """Returns a copy to dump with `exclude_unset`, in which only omissible fields are unset."""

    def visit(part: Any) -> Any:
        if _is_model(part):
            fields = {
                name: getattr(part, name)
                for name, field in type(part).model_fields.items()
                if name in part.model_fields_set or not may_omit(field, getattr(part, name))
            }
            return part.model_copy(update=visit(fields))
        if isinstance(part, dict):
            changed = copy.copy(part)
            for key, one in part.items():
                changed[key] = visit(one)
            return changed
        if isinstance(part, tuple) and hasattr(part, "_make"):
            return part._make(map(visit, part))
        if type(part) in (list, tuple, set, frozenset, deque):
            return type(part)(map(visit, part))
        if dataclasses.is_dataclass(part):
            part = copy.copy(part)
            for one in dataclasses.fields(part):
                object.__setattr__(part, one.name, visit(getattr(part, one.name)))
        return part

    return visit(value)


def _is_model(value: object) -> bool:
    return hasattr(type(value), "model_fields_set")
