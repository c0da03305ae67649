"""Arguments and results that JSON has no type for."""

import enum
import functools
import json
import runpy
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Literal, TypedDict
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pydantic
import pytest

import rowq
from conftest import command, drain

ID = uuid4()


class Colour(enum.StrEnum):
    RED = "red"


@dataclass
class Point:
    x: int


@dataclass
class NamedPoint(Point):
    name: str


class Patch(pydantic.BaseModel):
    id: UUID = pydantic.Field(default_factory=uuid4)
    first_name: str | None = pydantic.Field(None, alias="firstName")
    last_name: str | None = None


class Flags(pydantic.BaseModel, frozen=True):
    name: str = ""
    is_active: bool = pydantic.Field(True, alias="isActive")


class Update(pydantic.BaseModel):
    tags: list[str] = pydantic.Field(default_factory=list)
    flags: Flags = pydantic.Field(default_factory=Flags)
    colour: Colour = Colour.RED


@dataclass(frozen=True)
class Change:
    flags: Flags


class Cat(pydantic.BaseModel):
    type: Literal["cat"] = "cat"
    lives: int = 9
    seen: date = pydantic.Field(default_factory=date.today)


class Dog(pydantic.BaseModel):
    type: Literal["dog"] = "dog"


class Webhook(TypedDict):
    colour: Colour


class Open(pydantic.BaseModel, extra="allow"):
    pass


def echo_task(app, annotation):
    def echo(value):
        return value

    echo.__annotations__ = {"value": annotation, "return": annotation}
    return app.task(echo, kind=str(len(app.tasks)), keep_result=True)


def test_values_arrive_and_return_with_their_types(app):
    cases = [
        (UUID, ID),
        (Decimal, Decimal("0.10")),
        (Colour, Colour.RED),
        (datetime, datetime(2026, 1, 2, 3, 4, 5, 6)),
        (timedelta, timedelta(days=400, microseconds=1)),
        (Path, Path("/a b")),
        (dict[int, set[Colour]], {1: {Colour.RED}}),
        (tuple[date, Point | None], (date.max, Point(1))),
        (Iterable[UUID] | None, [ID]),
        (Sequence[Patch], [Patch(firstName="Ada")]),
        (UUID, None),
        (list[Webhook], [{"colour": Colour.RED, "undeclared": 1}]),
        (tuple[float, ...], (1, 2.0)),
        (list[UUID | Point | str | None], [str(ID), Point(1), None]),
        (dict[float, date], {1.5: date.min}),
    ]
    jobs = [echo_task(app, annotation).push(value) for annotation, value in cases]
    assert jobs[0].show().arguments == {"value": str(ID)}
    drain(app)
    assert [repr(job.result()) for job in jobs] == [repr(value) for _, value in cases]
    assert app.tasks["0"].job(jobs[0].id).result() == ID


def test_a_union_with_str_arrives_as_text(app):
    assert echo_task(app, Path | str | None).prepare(Path("a")).arguments == {"value": "a"}


def test_a_repeated_hour_and_unset_fields_survive(app):
    time = datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin"))
    assert echo_task(app, datetime).prepare(time).arguments["value"].timestamp() == time.timestamp()
    patch = echo_task(app, Patch).prepare(Patch(firstName=None)).arguments["value"]
    assert patch.model_fields_set == {"id", "first_name"}


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Flags, Flags(name="Ada")),
        (Flags, Flags(isActive=True)),
        (Update, Update()),
        (Update, Update(flags=Flags(name="Ada"), tags=[])),
        (dict[str, list[Flags]], {"a": [Flags(), Flags(isActive=False)]}),
        (set[Flags], {Flags(name="Ada")}),
        (Change | None, Change(Flags(name="Ada"))),
        (pydantic.RootModel[list[Flags]], pydantic.RootModel[list[Flags]]([Flags()])),
    ],
)
def test_a_model_remembers_which_fields_were_set(app, annotation, value):
    job = echo_task(app, annotation).push(value)
    drain(app)
    dump = functools.partial(pydantic.TypeAdapter(annotation).dump_json, exclude_unset=True)
    assert dump(job.result()) == dump(value)


def test_an_unset_field_is_stored_if_the_task_could_not_restore_it(app):
    pet = Annotated[Dog | Cat, pydantic.Field(discriminator="type")]
    cat = Cat()
    stored = echo_task(app, pet).push(cat).show().arguments
    assert stored == {"value": {"type": "cat", "seen": cat.seen.isoformat()}}
    update = Update()
    update.tags.append("new")
    assert echo_task(app, Update).push(update).show().arguments == {"value": {"tags": ["new"]}}
    assert echo_task(app, Update | Flags).prepare(Flags()).arguments == {"value": Flags()}


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (UUID, "hunter2"),
        (Point, NamedPoint(1, "hunter2")),
        (pydantic.SecretStr, pydantic.SecretStr("hunter2")),
        (dict[int, Any], {1: ID}),
        (Any, ID),
        (Open, Open(id=ID)),
        (Colour | rowq.Codec, Colour.RED),
        ("Undefined", Colour.RED),
        (rowq.Codec, rowq.Codec()),
    ],
)
def test_a_value_that_would_change_is_refused(app, annotation, value):
    with pytest.raises(rowq.EncodeError, match="value") as raised:
        echo_task(app, annotation).push(value)
    assert "hunter2" not in str(raised.value)


def test_a_payload_that_does_not_fit_is_retried(app):
    @app.task(kind="find", retry_on=(), max_attempts=2, backoff=(0, 0))
    def find(id: UUID): ...

    job = app.external("find").push(id="7")
    drain(app)
    assert job.show().attempt == 2
    assert "the argument id of find" in job.show().errors[0][0]


def test_types_reach_through_decorators_steps_and_children(app):
    def logged(function):
        return functools.wraps(function)(lambda *args, **kwargs: function(*args, **kwargs))

    @app.task
    @logged
    def child(id: UUID, *prices: Decimal, **days: date) -> Decimal:
        return sum(prices) + id.version + days["first"].year

    def new_id() -> UUID:
        return uuid4()

    @app.task(keep_result=True, max_attempts=1)
    def parent():
        job = rowq.current_job()
        id = job.step("id", new_id)
        children = job.push_children("child", [child.prepare(id, Decimal("0.5"), first=date.min)])
        return repr([id.version, job.wait_for_jobs(children)[0].get()])

    job = parent.push()
    drain(app)
    assert job.result() == "[4, Decimal('5.5')]"


def test_a_decorator_that_adds_an_argument_does_not_shift_the_types(app):
    def charge(session, amount: Decimal, reference: str = ""): ...

    evident = functools.wraps(charge)(lambda *args: charge("session", *args))
    assert app.task(evident, kind="a").prepare(5, "007").arguments == {"args": [5, "007"]}
    hidden = functools.wraps(charge)(lambda *args: functools.partial(charge, "session")(*args))
    with pytest.raises(rowq.EncodeError, match="by name"):
        app.task(hidden, kind="b").prepare(5, "007")


def test_annotations_that_only_type_checkers_import(url):
    Path("lazy.py").write_text(f"""
{"" if sys.version_info >= (3, 14) else "from __future__ import annotations"}
import sys, typing, rowq
if typing.TYPE_CHECKING:
    from uuid import UUID
    from only_in_stubs import Thing

@rowq.App().task
def find(thing: Thing, ids: list[UUID] | None = None) -> Thing: ...

find.prepare(1)
print("pydantic" in sys.modules, find.prepare(1, ["{ID}"]).arguments["ids"][0].version)
""")
    assert command("python", "lazy.py") == "False 4\n"


def test_a_codec_adds_types(url):
    class WithRanges(rowq.Codec):
        def encode(self, value, annotation):
            return (
                [value.start, value.stop]
                if annotation is range
                else super().encode(value, annotation)
            )

        def decode(self, data, annotation):
            return range(*data) if annotation is range else super().decode(data, annotation)

    job = echo_task(rowq.App(codec=WithRanges()), range).prepare(range(2, 5))
    assert (json.loads(job.payload), job.arguments) == ({"value": [2, 5]}, {"value": range(2, 5)})


def test_the_example(url):
    names = runpy.run_path(Path(__file__).parents[1] / "examples/typed_arguments.py")
    job = names["bill"].push([names["Line"](ID, Decimal("9.90"))], date(2026, 1, 1))
    drain(names["app"])
    assert job.result() == names["Invoice"](Decimal("9.90"), date(2026, 1, 31))
