"""`python -m rowq` is the same as `rowq-worker`."""

from ._commands import worker

worker()
