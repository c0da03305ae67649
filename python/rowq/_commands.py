"""The commands `rowq` and `rowq-worker`."""

import argparse
import dataclasses
import importlib
import os
import signal
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NoReturn

from . import _native
from ._app import App
from ._errors import ConfigError, Error
from ._launcher import Launcher, become_cli, inherited_options
from ._log_formats import configure_default_log
from ._native import OptionType
from ._options import OPTIONS, Option
from ._plan import Plan
from ._reload import run_as_child
from ._worker import Worker, WorkerOptions, prepare_worker
from ._worker_process import serve, stop_signals

_WORKER_FLAGS = [one.name for one in dataclasses.fields(WorkerOptions)]
_SUPERVISOR_FLAGS = ["threads", "coroutines", "max_jobs", "max_memory", "kill_after"]
_SUPERVISOR_FLAGS += ["listen", "backlog_refresh"]
_FLAGS = [*_WORKER_FLAGS, *_SUPERVISOR_FLAGS, "log_format", "in_process", "reload"]


def cli() -> NoReturn:
    """Becomes the bundled CLI."""
    become_cli(sys.argv[1:], dict(os.environ))


def worker() -> NoReturn:
    parser = argparse.ArgumentParser(
        prog="rowq-worker",
        description="Run the tasks of a rowq.App, until stopped.",
        epilog="Example: rowq-worker shop.tasks:app --workers 4 --max-memory 500MB",
    )
    parser.add_argument("app", help="MODULE or MODULE:NAME of the app. Default name: app")
    add_worker_arguments(parser)
    options = vars(parser.parse_args())
    sys.path.insert(0, os.getcwd())
    sys.exit(run_worker_command(lambda: load_app(options["app"]), options))


def _duration(text: str) -> float:
    """A number alone counts seconds, as everywhere in Python."""
    try:
        unit = "s" if text.replace(".", "").isdecimal() else ""
        return _native.milliseconds_of(text + unit) / 1_000
    except ConfigError as error:
        raise argparse.ArgumentTypeError(error) from None


def _text(text: str) -> str:
    if not text:
        raise argparse.ArgumentTypeError("the value is empty")
    return text


def _size(text: str) -> str:
    try:
        _native.parse_size(text)
    except ConfigError as error:
        raise argparse.ArgumentTypeError(error) from None
    return text


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError("expected a whole number of at least 1")
    return int(text)


def _refuse_processes(_: str) -> NoReturn:
    raise argparse.ArgumentTypeError(
        "--workers is now the number of jobs that run at once, and each has a process. Add "
        "--threads to let them share processes, or use --in-process for a debugger"
    )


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
            return {"action": "append"} | value("TEXT", _text)
        case OptionType.TEXT:
            return value("TEXT", _text)


def add_worker_arguments(parser: argparse.ArgumentParser) -> None:
    """Adds the flags of `rowq-worker` to a command of your own; see `run_worker_command`."""

    def add(flag: str, parse: Any, value: str, text: str, **more: Any) -> None:
        parser.add_argument(flag, type=parse, metavar=value, help=text, **more)

    parser.set_defaults(**dataclasses.asdict(WorkerOptions()) | {"queues": []})
    add(
        "--queue",
        _text,
        "NAME",
        "May be repeated. Default: all that the app's tasks name",
        dest="queues",
        action="append",
    )
    add("--threads", _count, "N", "Let this many `def` tasks share a process. Default: 1")
    add("--coroutines", _count, "N", "Likewise for `async def` tasks. Default: all")
    add("--max-jobs", _count, "N", "Replace a process after this many jobs")
    add(
        "--max-memory", _size, "SIZE", "Replace a process that uses more after a job, such as 500MB"
    )
    add(
        "--kill-after",
        _duration,
        "TIME",
        "Kill it this long after asking a task to stop. Default: 5s",
    )
    add("--processes", _refuse_processes, "N", argparse.SUPPRESS)
    parser.add_argument(
        "--in-process",
        action="store_true",
        help="Run the tasks on threads of this process, as a debugger needs. Nothing is killed",
    )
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
    """Does what `rowq-worker` does, for a command of your own.

    - `load`: imports the tasks and returns their app.
    - `arguments`: the parsed flags of `add_worker_arguments`, as from `vars(parser.parse_args())`.
    - `command`: the arguments for `python` that start a worker process. They must lead to this call
      again, which there exits instead of returning. Default: those of the running program.

    Without `command`, the supervisor replaces the running program, so the call returns only after
    an error, or with `--in-process` or `--reload`. It returns the exit status.
    Call it on the main thread. It handles SIGINT, SIGTERM and SIGHUP, and prints rowq's errors.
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
    launcher, role = Launcher(command, options), options.get("role")
    must_return = command is not None and not options.get("in_process")
    if role is None and (options["reload"] or must_return):
        return run_as_child(launcher, options["reload"])
    app = load()
    configure_default_log(options["log_format"] == "json")
    if role == "worker":
        serve(app, options["threads"])
        return os.EX_OK
    if options["in_process"]:
        return _run_in_process(app, options)

    def check(plan: Plan, worker: _native.Worker) -> Plan:
        worker.check()  # so that a mistake is explained in Python's terms
        return plan

    plan, url = prepare_worker(app, options, check, threading.Event()), app.connector._url()
    app.close()
    launcher.become_supervisor(plan, url)


def _run_in_process(app: App, options: dict[str, Any]) -> int:
    if given := [name for name in _SUPERVISOR_FLAGS if options[name] is not None]:
        raise ConfigError(f"--{given[0].replace('_', '-')} needs the supervisor: omit --in-process")
    signals: list[int] = []
    with Worker(app, WorkerOptions(**{name: options[name] for name in _WORKER_FLAGS})) as worker:
        for number in stop_signals():
            signal.signal(number, lambda received, _: signals.append(received))
        while not (signals or worker.wait(0.1)):
            pass
        if signals:  # a second signal ends the process at once, unless it is SIGHUP
            for number in signal.SIGINT, signal.SIGTERM:
                signal.signal(number, signal.SIG_DFL)
    return os.EX_OK
