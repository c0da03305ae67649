"""Runs an app's tasks on a temporary database. The pytest fixture `rowq_queue` builds on it."""

from ._queue import TestQueue

__all__ = ["TestQueue"]
