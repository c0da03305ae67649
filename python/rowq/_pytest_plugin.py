"""The fixture that pytest finds once rowq is installed."""

import contextlib
from collections.abc import Callable, Iterator

import pytest

from .testing import TestQueue


@pytest.fixture
def rowq_queue() -> Iterator[Callable[..., TestQueue]]:
    """`rowq_queue(app)` returns a rowq.testing.TestQueue that lasts until the end of the test."""
    with contextlib.ExitStack() as stack:
        yield lambda *args, **kwargs: stack.enter_context(TestQueue(*args, **kwargs))
