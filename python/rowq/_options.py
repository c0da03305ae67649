"""Converts the options that the library declares into values as its configuration file has them."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from . import _native
from ._errors import ConfigError
from ._native import OptionType
from ._values import Duration, microseconds


class Option(NamedTuple):
    type: OptionType
    words: list[str]  # special values, such as "unlimited"
    help: str
    is_for_service: bool  # only a command has it
    is_for_process: bool  # the file has it at its top


OPTIONS = {name: Option(*fields) for name, fields in _native.declared_options()}


def declared(options: Mapping[str, Any]) -> dict[str, Any]:
    """Picks out the library's options that are set, and checks them. Raises `ConfigError`."""
    values = {
        name: _converted(name, value)
        for name, value in options.items()
        if name in OPTIONS and value is not None
    }
    _native.check_options(values)
    return values


def reject_unknown(owner: str, options: Mapping[str, object], keywords: type) -> None:
    if unknown := options.keys() - keywords.__annotations__:
        known = ", ".join(keywords.__annotations__)
        raise ConfigError(f"{owner} has no option {min(unknown)}; choose from {known}")


def _converted(name: str, value: Any) -> object:
    option = OPTIONS[name]
    if option.type == OptionType.DURATION and value not in option.words:
        return duration_text(name, value)
    if option.type == OptionType.DURATION_RANGE:
        if not isinstance(value, (tuple, list)) or len(value) != 2:
            raise ConfigError(f"{name} must be the first and the longest delay, such as (1, 3600)")
        return "..".join(duration_text(name, one) for one in value)
    return value


def duration_text(name: str, duration: Duration) -> str:
    return f"{(microseconds(duration, name) + 999) // 1000}ms"
