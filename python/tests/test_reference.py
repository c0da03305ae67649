"""docs/reference/python.md is made from the docstrings. ROWQ_UPDATE_GOLDEN=1 rewrites it."""

import inspect
import os
from importlib import metadata
from pathlib import Path

from packaging.version import Version

import rowq
from rowq.testing import TestQueue

PAGE = Path(__file__).parents[2] / "docs/reference/python.md"
FIRST = (
    "App Task PushOptions NewJob Job JobResult JobInfo JobGroup JobGroupStatus current_job Delivery"
)


def call(name, function):
    parameters = inspect.signature(function).parameters.values()
    bare = [one.replace(annotation=one.empty) for one in parameters if one.name != "self"]
    return f"`{name}{inspect.Signature(bare)}`"


def describe(item):
    yield f"## {item.__name__}"
    if item in (rowq.App, rowq.Worker, rowq.WorkerOptions, rowq.current_job, TestQueue):
        yield call(item.__name__, item)
    elif fields := [name for name in getattr(item, "__match_args__", ()) if name[0] != "_"]:
        yield "Attributes: " + ", ".join(f"`{name}`" for name in fields) + "."
    yield inspect.getdoc(item)
    members = vars(item)
    for name, member in members.items():
        if name.startswith("_") or inspect.iscoroutinefunction(member):
            continue
        if isinstance(member, property):
            yield f"**`{name}`**: " + inspect.getdoc(member)
        elif inspect.isfunction(member):
            variant = f", `a{name}`" if f"a{name}" in members else ""
            yield f"**{call(name, member)}**{variant}: " + inspect.getdoc(member)


def test_the_reference_is_up_to_date():
    items = [getattr(rowq, name) for name in dict.fromkeys(FIRST.split() + rowq.__all__)]
    items.remove(rowq.Push)  # a type alias
    errors = [one for one in items if isinstance(one, type) and issubclass(one, BaseException)]
    parts = [
        "# Python reference",
        "<!-- Written by python/tests/test_reference.py. -->",
        inspect.getdoc(rowq).partition("\n\n")[2] + " `TestQueue` is in `rowq.testing`.",
        *(part for item in [*items, TestQueue] if item not in errors for part in describe(item)),
        "## Exceptions",
        "| class | bases | meaning |\n|---|---|---|\n",
    ]
    text = "\n\n".join(parts)
    for error in errors:
        bases = ", ".join(base.__name__ for base in error.__bases__)
        text += f"| `{error.__name__}` | {bases} | {' '.join(error.__doc__.split())} |\n"
    if os.environ.get("ROWQ_UPDATE_GOLDEN"):
        PAGE.write_text(text)
    assert PAGE.read_text() == text


def test_the_package_and_the_library_have_one_version():
    assert Version(metadata.version("rowq")) == Version(rowq.__version__)
