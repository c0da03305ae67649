"""What Django's interface lacks. With another backend, as in tests, declarations have no effect."""

import logging
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypeVar, Unpack

import django
from django.conf import settings
from django.db import connections

import rowq

from ._compat import task_backends
from ._ids import signer_of
from ._options import Options, check_options
from ._registry import is_rowq, own_options, registry_of

T = TypeVar("T")


def get_app(backend: str = "default") -> rowq.App:
    """Returns the `App` of a backend in the setting TASKS. Raises `ConfigError` for an unknown one.

    Its jobs, groups and events join Django's current transaction.
    """
    return registry_of(backend).app


def options(**chosen: Unpack[Options]) -> Callable[[T], T]:
    """Gives a task options that override the backend's. Put it above or below `@task`.

    They are as for `App.task` and `Task.using`, but `unique_key` and `partition_key` may be
    functions of the arguments, which return None for no key. Raises `ConfigError`.
    """
    check_options({}, chosen)

    def decorate(target: Any) -> Any:
        function = getattr(target, "func", target)
        own_options[f"{function.__module__}.{function.__qualname__}"] = chosen
        if function is not target:
            target.get_backend().validate_task(target)
        return target

    return decorate


def schedule(
    name: str,
    task: Any,
    *,
    args: Sequence[object] = (),
    kwargs: Mapping[str, object] | None = None,
    **times: Any,
) -> None:
    """Has the workers enqueue a task regularly. Call it in a module that they import.

    The other keywords, such as `cron` and `every`, are those of `App.schedule`. The jobs have no
    unique key, and keep no result. `time_zone` defaults to TIME_ZONE. Raises `ConfigError`.
    """
    if "cron" in times:
        times.setdefault("time_zone", settings.TIME_ZONE)
    if is_rowq(backend := task.get_backend()):
        get_app(task.backend).schedule(name, backend.prepare(task, args, kwargs or {}), **times)


def load_app(alias: str) -> rowq.App:
    """Prepares a worker's process."""
    django.setup()
    registry = registry_of(alias)
    if not is_rowq(task_backends[alias]):
        raise rowq.ConfigError(f'the backend "{alias}" is not rowq.django.Backend: pass --backend')
    signer_of(alias)  # without a key, every task would fail
    registry.import_tasks()
    connections.close_all()
    _remove_default_console()
    return registry.app


def _remove_default_console() -> None:
    """With DEBUG, Django's default handler would print each record that the worker's log prints."""
    if not settings.LOGGING and not logging.getLogger("rowq").hasHandlers():
        logger = logging.getLogger("django")
        for handler in [one for one in logger.handlers if one.name == "console"]:
            logger.removeHandler(handler)
