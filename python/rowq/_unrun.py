"""Some calls only prepare or start their work, and return an object that would finish it.

A decorator can hide such a function when it is declared, so rowq also looks at what it returns.
"""

import asyncio
import concurrent.futures
import contextlib
from collections import deque
from collections.abc import AsyncGenerator, Collection, Coroutine, Generator, ValuesView
from types import CoroutineType, GeneratorType

# Not every iterator or awaitable, because cursors and some ORMs' rows are such and need no running.
_UNRUN = (
    Generator,
    AsyncGenerator,
    Coroutine,
    contextlib.ContextDecorator,  # as what @contextmanager makes of a generator
    contextlib.AsyncContextDecorator,
    map,
    filter,
)
_FUTURES = (asyncio.Future, concurrent.futures.Future)


def refuse_unrun(value: object, returner: str, error: type[Exception]) -> None:
    """Looks at the value and, if that is a collection, at its members."""
    if value is None:
        return
    is_work = isinstance(value, _UNRUN) or _is_unfinished_future(value)
    if not (unrun := [value] if is_work else _unrun_members(value)):
        return
    for one in unrun:
        if isinstance(one, Coroutine):
            one.close()  # or Python warns that it was never awaited
    holder = "" if is_work else f"a {type(value).__name__} with "
    raise error(
        f"{returner} has returned {holder}an object of the type {type(unrun[0]).__name__}, which "
        "has not run to its end: await it or iterate over it there, and do not yield"
    )


def _unrun_members(value: object) -> list[object]:
    members: Collection[object] = ()
    if isinstance(value, dict):
        members = [*value, *value.values()]
    elif isinstance(value, (list, tuple, set, frozenset, deque, ValuesView)):
        members = value
    # A result may have many members, but has few types.
    suspects = {one for one in set(map(type, members)) if issubclass(one, (*_UNRUN, *_FUTURES))}
    if not suspects:
        return []
    return [one for one in members if type(one) in suspects and _is_unfinished(one)]


def _is_unfinished(work: object) -> bool:
    """A task may return the very collection whose members it has awaited."""
    if isinstance(work, CoroutineType):
        return work.cr_frame is not None
    if isinstance(work, GeneratorType):
        return work.gi_frame is not None
    return isinstance(work, _UNRUN) or _is_unfinished_future(work)


def _is_unfinished_future(value: object) -> bool:
    """Includes one that has failed, because returning it hides its exception."""
    if not isinstance(value, _FUTURES):
        return False
    return not value.done() or value.cancelled() or value.exception() is not None
