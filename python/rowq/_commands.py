"""The commands `rowq` and `rowq-worker`."""

import argparse
import contextlib
import dataclasses
import importlib
import json
import logging
import os
import pkgutil
import re
import signal
import socket
import sys
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NoReturn

from . import _native
from ._app import App
from ._connector import MARIADB_PLUGINS, logger
from ._errors import ConfigError, Error
from ._native import OptionType
from ._options import OPTIONS, Option
from ._supervisor import STARTING, STOP_SIGNALS, Status, Supervisor, listening
from ._worker import Worker, WorkerOptions, plan_for


def cli() -> NoReturn:
    """Becomes the bundled CLI."""
    if MARIADB_PLUGINS.is_dir():
        os.environ.setdefault("MARIADB_PLUGIN_DIR", str(MARIADB_PLUGINS))
    for ignored in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(ignored, signal.SIG_DFL)
    os.execv(Path(_native.__file__).with_name("bin") / "rowq", ["rowq", *sys.argv[1:]])


def worker() -> NoReturn:
    parser = argparse.ArgumentParser(
        prog="rowq-worker",
        description="Run the tasks of a rowq.App, until stopped.",
        epilog="Example: rowq-worker shop.tasks:app --processes 4 --max-memory 500M",
    )
    parser.add_argument("app", help="MODULE or MODULE:NAME of the app. Default name: app")
    add_worker_arguments(parser)
    options = vars(parser.parse_args())
    sys.path.insert(0, os.getcwd())
    sys.exit(run(f"{__name__}:load_app", options["app"], options))


def _quantity(text: str, units: dict[str, float], example: str) -> float:
    match = re.fullmatch(r"(\d+(?:\.\d+)?)([a-z]*?)(?:i?b)?", text.lower())
    if not match or match[2] not in units:
        raise argparse.ArgumentTypeError(f"expected a value such as {example}")
    return float(match[1]) * units[match[2]]


def _duration(text: str) -> float:
    units = {"ms": 0.001, "": 1, "s": 1, "m": 60, "h": 3_600, "d": 86_400}
    return _quantity(text, units, "500ms, 30s or 5m")


def _size(text: str) -> int:
    return int(_quantity(text, {"m": 2**20, "g": 2**30}, "500M or 2G"))


def _count(text: str) -> int:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError("expected a whole number")
    return int(text)


def _syntax(option: Option) -> dict[str, Any]:
    """Returns the arguments of `add_argument` that depend on an option's type."""

    def value(name: str, parse: Callable[[str], object]) -> dict[str, Any]:
        return {"metavar": name, "type": lambda text: text if text in option.words else parse(text)}

    match option.type:
        case OptionType.FLAG | OptionType.WEIGHTS:
            return {"action": "store_const", "const": True}
        case OptionType.COUNT:
            return value("N", _count)
        case OptionType.DURATION:
            return value("TIME", _duration)
        case OptionType.DURATION_RANGE:
            return value("MIN..MAX", lambda text: [_duration(one) for one in text.split("..")])
        case OptionType.CHOICE:
            return {"choices": option.words}
        case OptionType.TEXTS:
            return {"action": "append", "metavar": "TEXT"}
        case OptionType.TEXT:
            return {"metavar": "TEXT"}


def add_worker_arguments(parser: argparse.ArgumentParser) -> None:
    def add(flag: str, parse: Any, value: str, text: str, **more: Any) -> None:
        parser.add_argument(flag, type=parse, metavar=value, help=text, **more)

    parser.set_defaults(**dataclasses.asdict(WorkerOptions()) | {"queues": []})
    seconds = ". Default: %(default)ss"
    add(
        "--queue",
        str,
        "NAME",
        "May be repeated. Default: all that the app's tasks name",
        dest="queues",
        action="append",
    )
    add("--processes", _count, "N", "Default: 1. 0 runs the tasks without a supervisor", default=1)
    add("--max-jobs", _count, "N", "Replace a process after this many jobs", default=0)
    add("--max-memory", _size, "SIZE", "Replace a process that uses more, such as 500M", default=0)
    add("--stuck-after", _duration, "TIME", "Replace it this long after a task's timeout" + seconds)
    parser.add_argument(
        "--drain",
        action="store_true",
        help="Exit when no job is due, running, scheduled or retrying",
    )
    for name, option in OPTIONS.items():
        if option.is_for_service or hasattr(WorkerOptions, name):
            parser.add_argument("--" + name.replace("_", "-"), help=option.help, **_syntax(option))


def load_app(path: str) -> App:
    module, _, name = path.partition(":")
    module = module.removesuffix(".py").replace("/", ".").strip(".") or "?"
    try:
        app = getattr(importlib.import_module(module), name or "app", None)
    except ModuleNotFoundError as error:
        if not f"{module}.".startswith(f"{error.name}."):
            raise
        raise ConfigError(
            f"there is no module {module}: run this in its folder, or set PYTHONPATH"
        ) from None
    if not isinstance(app, App):
        raise ConfigError(f"{module} has no rowq.App named {name or 'app'}: pass MODULE:NAME")
    return app


def run(loader: str, name: str, arguments: dict[str, Any]) -> int:
    """Runs the app that the function `loader` returns for `name`, and returns the exit status."""
    plan: dict[str, Any] = {
        "loader": loader,
        "name": name,
        "options": {one.name: arguments[one.name] for one in dataclasses.fields(WorkerOptions)},
        "process": {
            "max_jobs": arguments["max_jobs"],
            "max_memory": arguments["max_memory"],
            **{name: arguments[name] for name, one in OPTIONS.items() if one.is_for_service},
        },
    }
    with _exiting_on_errors():
        app, settings = _load(plan)  # a supervisor also logs as the app has configured it
        plan["process"]["exports_metrics"] = bool(settings.listen)
        if arguments["processes"] == 0:
            return _run_standalone(app, plan, settings.listen)
        start = f"import sys; sys.path[:] = {list(map(str, sys.path))}; "
        start += f"import {__name__}; {__name__}.run_supervised()"
        command = [sys.executable, "-u", "-X", "faulthandler", "-c", start, json.dumps(plan)]
        supervisor = Supervisor(
            command, arguments["processes"], settings.workers, settings.grace / 1e6
        )
        with listening(settings.listen, supervisor.status):
            return supervisor.run()


@contextlib.contextmanager
def _exiting_on_errors() -> Iterator[None]:
    try:
        yield
    except Error as error:
        print(f"rowq-worker: {error}", file=sys.stderr)
        sys.exit(2 if isinstance(error, ConfigError) else 1)


class _TextLog(logging.Formatter):
    def formatMessage(self, record: logging.LogRecord) -> str:
        # The messages of the logger `rowq` name their jobs themselves.
        job = None if record.name == logger.name else getattr(record, "rowq_id", None)
        source = record.name if job is None else f"{record.name} [job {job!r}]"
        start = f"{self.formatTime(record)} [{record.process}] {record.levelname}"
        return f"{start} {source}: {record.message}"


class _JsonLog(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        time = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        line = {
            "time": time.replace("+00:00", "Z"),
            "level": record.levelname.lower(),
            "message": super().format(record),
        }
        return json.dumps(line | getattr(record, "rowq", {}))


def _load(plan: dict[str, Any]) -> tuple[App, _native.WorkerPlan]:
    app: App = pkgutil.resolve_name(plan["loader"])(plan["name"])
    settings = plan_for(app, plan["options"] | plan["process"])
    if not logger.hasHandlers():
        handler = logging.StreamHandler()
        handler.setFormatter(_JsonLog() if settings.logs_json else _TextLog())
        logging.basicConfig(level=logging.INFO, handlers=[handler])
    return app, settings


def _handle_stop_signals(handler: Callable[[], object]) -> None:
    def restore() -> None:  # a task's forked child must be able to die, and must not stop us
        signal.set_wakeup_fd(-1)
        for number in STOP_SIGNALS:
            signal.signal(number, signal.SIG_DFL)

    os.register_at_fork(after_in_child=restore)
    for number in STOP_SIGNALS:
        signal.signal(number, lambda *_: handler())


def _run_standalone(app: App, plan: dict[str, Any], address: str | None) -> int:
    runner = Worker(app, WorkerOptions(**plan["options"]))

    def status() -> Status:
        return dict(json.loads(runner._native.status())) if runner._process else STARTING

    # Python's C handler writes each signal to the socket, even while a task holds the GIL.
    signals, control = socket.socketpair()
    signals.setblocking(False)
    signal.set_wakeup_fd(signals.fileno())
    _handle_stop_signals(lambda: None)
    with signals, control, listening(address, status):
        try:
            runner._start(
                _native.Mode.STANDALONE,
                control.fileno(),
                plan["process"] | {"exports_backlog": True},
            )
            runner.wait()
        finally:
            signal.set_wakeup_fd(-1)
    if reason := status()["reason"]:
        logger.warning("the process ends, because %s", reason)
    return os.EX_TEMPFAIL if reason else os.EX_OK


def run_supervised() -> None:
    plan, slot, control = json.loads(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])
    os.set_inheritable(control, False)
    with _exiting_on_errors():
        runner = Worker(_load(plan)[0], WorkerOptions(**plan["options"]))
        signalled: list[bool] = []
        _handle_stop_signals(lambda: signalled.append(True))  # systemd signals every process
        runner._start(
            _native.Mode.SUPERVISED, control, plan["process"] | {"exports_backlog": slot == 0}
        )
    while not runner.wait(0.1):
        if signalled:
            runner._native.request_stop()
