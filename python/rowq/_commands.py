"""The commands `rowq` and `rowq-worker`."""

import argparse
import contextlib
import dataclasses
import importlib
import os
import re
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

from . import _native
from ._app import App
from ._errors import ConfigError, Error
from ._log_formats import configure_default_log
from ._native import OptionType
from ._options import OPTIONS, Option
from ._relaunch import Launcher, inherited_options
from ._reload import run_with_reload, stop_with_reloader
from ._supervisor import Status, Supervisor
from ._worker import WorkerOptions, plan_for
from ._worker_process import WorkerProcess

_FLAGS = [
    *(one.name for one in dataclasses.fields(WorkerOptions)),
    *(name for name, one in OPTIONS.items() if one.is_for_service),
    *("processes", "max_jobs", "max_memory", "reload"),
]


def cli() -> NoReturn:
    """Becomes the bundled CLI."""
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
    sys.exit(run_worker_command(lambda: load_app(options["app"]), options))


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
    """Adds the flags of `rowq-worker` to a command of your own; see `run_worker_command`."""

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
        help="Exit when all jobs have finished, even delayed and waiting ones",
    )
    parser.add_argument(
        "--reload",
        action="store_true",
        help="Restart when a .py or .toml file below this folder changes. For development",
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


def run_worker_command(
    load: Callable[[], App], arguments: Mapping[str, Any], *, command: Sequence[str] | None = None
) -> int:
    """Does what `rowq-worker` does, for a command of your own, and returns the exit status.

    - `load`: imports the tasks and returns their app.
    - `arguments`: the parsed flags of `add_worker_arguments`, as from `vars(parser.parse_args())`.
    - `command`: the arguments for `python` that start a worker process. They must lead to this call
      again, which there exits instead of returning. Default: those of the running program.

    Call it on the main thread. It handles SIGINT and SIGTERM, and prints rowq's errors.
    """
    inherited = inherited_options()
    try:
        status = _run(load, inherited or {name: arguments[name] for name in _FLAGS}, command)
    except Error as error:
        print(f"rowq-worker: {error}", file=sys.stderr)
        status = 2 if isinstance(error, ConfigError) else 1
    if inherited:
        sys.exit(status)
    return status


def _run(load: Callable[[], App], options: dict[str, Any], command: Sequence[str] | None) -> int:
    launcher, slot = Launcher(command, options), options.get("slot")
    if options["reload"] and slot is None:
        if "channel" not in options:
            return run_with_reload(launcher.start_reloaded)
        stop_with_reloader(options["channel"])
    app = load()  # a supervisor also logs as the app has configured it
    plan = plan_for(app, options)
    configure_default_log(plan.logs_json)
    if slot is None and options["processes"] > 0:
        supervisor = Supervisor(
            launcher.start_supervised, options["processes"], plan.workers, plan.grace / 1e6
        )
        with _listening(plan.listen, supervisor.status):
            return supervisor.run()
    process = WorkerProcess(app, options, plan)
    if slot is not None:
        return process.run_supervised(options["channel"])
    with _listening(plan.listen, process.status):
        return process.run_standalone()


def _listening(
    address: str | None, status: Callable[[], Status]
) -> contextlib.AbstractContextManager[None]:
    if address is None:
        return contextlib.nullcontext()
    from ._status_server import listening  # http.server would slow down `import rowq`

    return listening(address, status)
