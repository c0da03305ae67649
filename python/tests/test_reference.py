"""docs/reference/python.md is made from the docstrings. ROWQ_UPDATE_GOLDEN=1 rewrites it."""

import inspect
import os
import re
from importlib import metadata
from operator import attrgetter
from pathlib import Path
from typing import get_args

import pytest
from packaging.version import Version

import rowq
from rowq.testing import TestQueue

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs/reference/python.md"
FIRST = (
    "App Task PushOptions NewJob Job JobResult JobInfo JobGroup JobGroupStatus current_job Delivery"
)
# A class stands for all its members.
PROVISIONAL = """
    Steps StepResult StepFailed Suspended WorkflowError Winner App.send_event Job.signal
    Delivery.step Delivery.parallel Delivery.push_children Delivery.using Delivery.added
    Delivery.removed Delivery.sleep Delivery.wait_for_event Delivery.wait_for_signal
    Delivery.wait_for_any Delivery.wait_for_jobs Delivery.wait_for_job_group Delivery.parents
    JobGroup JobGroupStatus App.job_group
    App.push_middleware App.run_middleware App.coroutine_middleware
    History HistorySettings RunFilter RunRecord RunStats App.history Job.runs Job.push_again
    Jobs.redrive_from KeyInfo Control.largest_keys Control.held_keys Control.delete_limit
"""
LITERALS = {
    "PushOutcome": "what a push did",
    "ResultState": "the states of `rowq result`",
    "JobState": "the states of `rowq ls`",
    "RunOutcome": "the [outcomes](../guides/operations/history.md#outcomes) of `rowq history`",
}


def mark(name):
    return " *(provisional)*" if name in PROVISIONAL.split() else ""


def call(name, function):
    parameters = inspect.signature(function).parameters.values()
    bare = [one.replace(annotation=one.empty) for one in parameters if one.name != "self"]
    return f"`{name}{inspect.Signature(bare)}`"


def describe(item):
    yield f"## {item.__name__}"
    if mark(item.__name__):
        yield "*Provisional.*"
    if item in (rowq.App, rowq.Worker, rowq.WorkerOptions, rowq.current_job, TestQueue):
        yield call(item.__name__, item)
    elif fields := [name for name in getattr(item, "__match_args__", ()) if name[0] != "_"]:
        yield "Attributes: " + ", ".join(f"`{name}`" for name in fields) + "."
    yield inspect.getdoc(item)
    members = vars(item)
    variants = {
        one: name for name in members for one in (f"a{name}", f"async_{name}") if one in members
    }
    for name, member in members.items():
        if name.startswith("_") or name in variants:
            continue
        note = mark(f"{item.__name__}.{name}")
        if isinstance(member, property):
            yield f"**`{name}`**{note}: " + inspect.getdoc(member)
        elif inspect.isfunction(member):
            variant = "".join(f", `{one}`" for one, plain in variants.items() if plain == name)
            yield f"**{call(name, member)}**{variant}{note}: " + inspect.getdoc(member)


def describe_literal(name):
    yield f"## {name}"
    values = ", ".join(f'"{one}"' for one in get_args(getattr(rowq, name)))
    yield f"A `Literal` type with {LITERALS[name]}: {values}."


def test_the_reference_is_up_to_date():
    assert all(attrgetter(name)(rowq) for name in PROVISIONAL.split())
    names = dict.fromkeys(FIRST.split() + rowq.__all__)
    items = [getattr(rowq, name) for name in names if name not in ("Push", *LITERALS)]
    errors = [one for one in items if isinstance(one, type) and issubclass(one, BaseException)]
    parts = [
        "# Python reference",
        "<!-- Written by python/tests/test_reference.py. -->",
        inspect.getdoc(rowq).partition("\n\n")[2] + " `TestQueue` is in `rowq.testing`.",
        "A minor release may change what is marked as [provisional](compatibility.md).",
        *(part for item in [*items, TestQueue] if item not in errors for part in describe(item)),
        *(part for name in LITERALS for part in describe_literal(name)),
        "## Exceptions",
        "| class | bases | meaning |\n|---|---|---|\n",
    ]
    text = "\n\n".join(parts)
    for error in errors:
        bases = ", ".join(base.__name__ for base in error.__bases__)
        name = f"`{error.__name__}`{mark(error.__name__)}"
        text += f"| {name} | {bases} | {' '.join(error.__doc__.split())} |\n"
    if os.environ.get("ROWQ_UPDATE_GOLDEN"):
        PAGE.write_text(text)
    assert PAGE.read_text() == text


def test_the_package_and_the_library_have_one_version():
    assert Version(metadata.version("rowq")) == Version(rowq.__version__)


@pytest.mark.parametrize(
    ("literal", "enumeration"),
    [
        (lambda: rowq.JobState, "JobState"),
        (lambda: rowq.RunOutcome, "RunOutcome"),
        (lambda: rowq.ResultState, "ResultState"),
        (lambda: rowq.PushOutcome, "PushOutcome"),
    ],
)
def test_a_literal_type_has_the_values_of_the_library(literal, enumeration):
    headers = "".join(path.read_text() for path in (ROOT / "include/rowq").glob("*.hpp"))
    [body] = re.findall(rf"enum class {enumeration} [^{{]*{{(.*?)}};", headers, re.DOTALL)
    assert set(get_args(literal())) == set(re.findall(r"^ +(\w+),", body, re.MULTILINE))


def test_a_connector_has_only_the_methods_that_users_need():
    assert [name for name in dir(rowq.Connector()) if name[0] != "_"] == ["connection", "migrate"]
