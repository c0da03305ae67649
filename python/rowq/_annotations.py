"""Finds the types of a function's parameters and result.

An annotation may name a class that is defined later, or is imported only under `TYPE_CHECKING`.
`typing.get_type_hints` would then fail for the whole function. So each annotation is evaluated by
itself and on first use, and a missing name is imported as the module's source says.
"""

import ast
import contextlib
import functools
import inspect
import sys
import typing
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

UNANNOTATED = inspect.Parameter.empty


def signature_of(function: Callable[..., object], follow_wrapped: bool) -> inspect.Signature:
    options: dict[str, Any] = {"follow_wrapped": follow_wrapped}
    if sys.version_info >= (3, 14):
        import annotationlib

        options["annotation_format"] = annotationlib.Format.FORWARDREF
    return inspect.signature(function, **options)


def evaluate(annotation: Any, function: Callable[..., object]) -> Any:
    """Returns the type that an annotation of `function` stands for, or else UNANNOTATED."""
    if type(annotation) is type:
        return annotation
    while isinstance(function := inspect.unwrap(function), functools.partial):
        function = function.func
    names = getattr(function, "__globals__", {})
    holder, imported = SimpleNamespace(__annotations__={"value": annotation}), dict[str, Any]()
    while True:
        try:
            return typing.get_type_hints(holder, names, imported, include_extras=True)["value"]
        except NameError as error:
            name = error.name or ""
            found = _import_for_type_checkers(names.get("__name__"), name)
            if found is UNANNOTATED or name in imported:
                return UNANNOTATED
            imported[name] = found
        except Exception:  # such as a class that is generic only in its stubs
            return UNANNOTATED


def result_type(function: Callable[..., object]) -> Any:
    try:
        return evaluate(signature_of(function, follow_wrapped=True).return_annotation, function)
    except (TypeError, ValueError):  # a built-in function may have no signature
        return UNANNOTATED


@functools.cache
def _import_for_type_checkers(module_name: str, name: str) -> Any:
    with contextlib.suppress(Exception):  # the source or the imported package may be missing
        module = sys.modules[module_name]
        for node in ast.walk(ast.parse(inspect.getsource(module))):
            if not isinstance(node, (ast.Import, ast.ImportFrom)):
                continue
            node.names = [
                one for one in node.names if (one.asname or one.name).split(".")[0] == name
            ]
            if node.names:
                scope = {"__name__": module_name, "__package__": module.__package__}
                exec(compile(ast.Module([node], []), module_name, "exec"), scope)
                return scope[name]
    return UNANNOTATED
