"""Turns the arguments of a call into a payload, and back.

A payload is a JSON object with the arguments by name, so other languages can read and write it.
"""

import contextlib
import dis
import functools
import inspect
import json
from collections.abc import Callable, Iterable
from enum import Enum
from typing import Any

from ._annotations import UNANNOTATED, evaluate, result_type, signature_of
from ._codec import Codec, ResultType
from ._errors import ArgumentError, DeadLetter, EncodeError
from ._values import encode

Convert = Callable[[Any, Any], Any]
_Kind = inspect.Parameter


class TaskSignature:
    def __init__(self, kind: str, function: Callable[..., object], codec: Codec) -> None:
        self.codec = codec
        self._kind = kind
        self._function = function
        # A decorator may add or remove arguments, so only its own signature says what a call needs.
        # The types are those of the function that it wraps.
        self._outer = signature_of(function, follow_wrapped=False)
        self._inner = signature_of(function, follow_wrapped=True)
        self._positional = _names(self._outer, _Kind.POSITIONAL_ONLY, _Kind.POSITIONAL_OR_KEYWORD)
        self._var_positional = "".join(_names(self._outer, _Kind.VAR_POSITIONAL))
        self._takes_names = not _names(self._outer, _Kind.POSITIONAL_ONLY, _Kind.VAR_POSITIONAL)
        self._var_keyword = "".join(_names(self._inner, _Kind.VAR_KEYWORD))
        self._shifts_arguments = _shifts_arguments(function)
        self._types: dict[str, Any] = {}

    @functools.cached_property
    def result(self) -> ResultType:
        return ResultType(self.codec, result_type(self._function))

    def payload_of(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> str:
        self._check(args, kwargs)
        named = dict(zip(self._positional, args, strict=False))
        if rest := args[len(named) :]:
            named[self._var_positional] = list(rest)
        if clash := kwargs.keys() & {*named, self._var_positional}:
            raise ArgumentError(
                f"{self._kind} has a parameter named {min(clash)}: rename the keyword"
            )
        data = self._converted(named | kwargs, self._encode, EncodeError)
        if rest and hasattr(self._function, "__wrapped__"):
            self._refuse_coercion(rest, data)
        return encode(data, f"the arguments of {self._kind}")

    def arguments_of(self, payload: str | bytes) -> dict[str, Any]:
        try:
            text = payload.decode() if isinstance(payload, bytes) else payload
            named = json.loads(text) if text else {}
        except (ValueError, RecursionError) as error:
            raise DeadLetter(f"the payload of {self._kind} is not JSON: {error}") from None
        if not isinstance(named, dict):
            raise DeadLetter(
                f"the payload of {self._kind} must be an object with its arguments by name"
            )
        return self._converted(named, self.codec.decode, ArgumentError)

    def call(self, payload: str | bytes) -> Any:
        args, named = [], self.arguments_of(payload)
        if not self._takes_names:
            for name in self._positional:
                if name not in named:
                    break
                args.append(named.pop(name))
            else:
                args += named.pop(self._var_positional, ())
        try:
            return self._function(*args, **named)
        except TypeError:
            self._check(args, named)
            raise

    def _check(self, args: Iterable[Any], kwargs: dict[str, Any]) -> None:
        try:
            self._outer.bind(*args, **kwargs)
        except TypeError as error:
            names = ", ".join(self._outer.parameters)
            raise ArgumentError(
                f"the arguments do not fit {self._kind}({names}): {error}"
            ) from None

    def _refuse_coercion(self, rest: tuple[Any, ...], data: dict[str, Any]) -> None:
        """Behind a decorator, a value that does not have its type may be for another parameter."""
        arriving = self._converted(data, self.codec.decode, EncodeError)[self._var_positional]
        for sent, received in zip(rest, arriving, strict=True):
            if type(sent) in (str, int) and sent != received:
                raise EncodeError(
                    f"{self._kind} has a decorator, and an argument would arrive as a "
                    f"{type(received).__name__}: pass it with that type, or by name"
                )

    def _encode(self, value: object, annotation: Any) -> Any:
        data = self.codec.encode(value, annotation)
        if isinstance(data, Enum) and annotation is UNANNOTATED:
            raise ValueError(f"annotate it as {type(data).__name__}, or pass the member's value")
        return data

    def _converted(
        self, named: dict[str, Any], convert: Convert, error_class: type[Exception]
    ) -> dict[str, Any]:
        converted: dict[str, Any] = {}
        for name, value in named.items():
            try:
                if name == self._var_positional:
                    converted[name] = list(map(convert, value, self._types_of_rest(named)))
                else:
                    converted[name] = convert(value, self._type_of(name))
            except (ValueError, TypeError) as error:
                raise error_class(f"the argument {name} of {self._kind}: {error}") from None
        return converted

    def _type_of(self, name: str) -> Any:
        """Keeps no failure, because a schedule may be declared before a class of its task."""
        parameters = self._inner.parameters
        name = name if name in parameters else self._var_keyword
        if name and self._types.get(name, UNANNOTATED) is UNANNOTATED:
            self._types[name] = evaluate(parameters[name].annotation, self._function)
        return self._types.get(name, UNANNOTATED)

    def _types_of_rest(self, named: dict[str, Any]) -> list[Any]:
        """The values of `*args` have no types if a decorator evidently changes the arguments."""
        first = len(self._positional)
        count = first + len(named[self._var_positional])
        keywords = named.keys() - {*self._positional, self._var_positional}
        with contextlib.suppress(TypeError):
            self._inner.bind(*range(count), **dict.fromkeys(keywords))
            names = _names(self._inner, _Kind.POSITIONAL_ONLY, _Kind.POSITIONAL_OR_KEYWORD)
            names += _names(self._inner, _Kind.VAR_POSITIONAL) * count
            if not self._shifts_arguments:
                return [self._type_of(name) for name in names[first:count]]
        return [UNANNOTATED] * (count - first)


def _shifts_arguments(function: Any) -> bool:
    """Whether a decorator has a call such as `function(session, *args)`."""
    if not hasattr(function, "__wrapped__"):
        return False
    code = dis.get_instructions(function) if hasattr(function, "__code__") else ()
    return any(one.opname == "LIST_EXTEND" for one in code) or _shifts_arguments(
        function.__wrapped__
    )


def _names(signature: inspect.Signature, *kinds: object) -> list[str]:
    return [one.name for one in signature.parameters.values() if one.kind in kinds]
