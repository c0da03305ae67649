"""Some calls only prepare their work, and return an object that would do it.

A decorator can hide such a function when it is declared, so rowq also looks at what it returns.
"""

import contextlib
from collections.abc import AsyncGenerator, Coroutine, Generator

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


def refuse_unrun(value: object, returner: str, error: type[Exception]) -> None:
    if not isinstance(value, _UNRUN):
        return
    if isinstance(value, Coroutine):
        value.close()  # or Python warns that it was never awaited
    raise error(
        f"{returner} has returned an object of the type {type(value).__name__}, which has not run: "
        "await it or iterate over it there, and do not yield"
    )
