"""Starts further processes of the running command, and turns it into their supervisor.

A worker process needs all that its program has set up before it reached rowq, as manage.py does.
A fork would also copy connections and locks. So the command runs again from its start, and a
variable in its environment tells `run_worker_command` which role it has.
"""

import contextlib
import json
import logging
import os
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NoReturn

from . import _native
from ._options import duration_text
from ._plan import Plan

_VARIABLE = "ROWQ_WORKER_PROCESS"
_READ_BY_CLI = ("ROWQ_DB", "ROWQ_CONFIG")  # they would override the plan
_WORKER_DEFAULTS = {
    "PYTHONUNBUFFERED": "1",  # a killed process would lose its last output
    "PYTHONFAULTHANDLER": "1",  # a crash prints its traceback
    "PYTHONBREAKPOINT": "rowq._worker_process.skip_breakpoint",
}


def become_cli(arguments: Sequence[str], environment: dict[str, str]) -> NoReturn:
    for ignored in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(ignored, signal.SIG_DFL)
    os.execve(Path(_native.__file__).with_name("bin") / "rowq", ["rowq", *arguments], environment)


def inherited_options() -> dict[str, Any]:
    """Returns those of the `Launcher` that has started this process, with its `role`."""
    return dict(json.loads(os.environ.pop(_VARIABLE, "{}")))


class Launcher:
    """Create it before the app is loaded, which may change the folder and the environment."""

    def __init__(self, arguments: Sequence[str] | None, options: dict[str, Any]) -> None:
        self._command = [sys.executable, *(_own_arguments() if arguments is None else arguments)]
        self._options = options
        self._folder, self._environment = os.getcwd(), _environment_at_start()

    def become_supervisor(self, plan: Plan, url: str) -> NoReturn:
        """Replaces this process with `rowq work`, which frees the app's memory."""
        options = self._options
        log_format = plan.document.get("log_format")
        for is_async, each in (False, options["threads"] or 1), (True, options["coroutines"] or 0):
            role = {"role": "worker", "threads": 0 if is_async else each, "log_format": log_format}
            plan.run_in_processes(self._handler(role), is_async, each)
        plan.document["db"] = url
        with tempfile.TemporaryFile() as file:  # other users can see a command line
            file.write(plan.text().encode())
            file.seek(0)
            os.set_inheritable(file.fileno(), True)
            logging.shutdown()
            sys.stdout.flush()
            become_cli(
                ["work", f"--config=/dev/fd/{file.fileno()}", *["--drain"] * options["drain"]],
                {name: one for name, one in os.environ.items() if name not in _READ_BY_CLI},
            )

    @contextlib.contextmanager
    def child_supervisor(self) -> Iterator[subprocess.Popen[bytes]]:
        """Runs the whole command in a child, which stops if this process dies within the block.

        In a session of its own, it gets Ctrl-C only once, and a debugger can still read.
        """
        lifeline, held = os.pipe()
        script = f'(read _ </dev/fd/{lifeline} || kill $$) & exec "$@"'
        with open(lifeline), open(held, "w") as writer:
            child = subprocess.Popen(
                ["sh", "-c", script, "sh", *self._command],
                cwd=self._folder,
                env=self._environment | {_VARIABLE: json.dumps(self._options | {"role": "parent"})},
                pass_fds=[lifeline],
                start_new_session=True,
            )
            yield child
            child.wait()
            writer.write("\n")

    def _handler(self, role: dict[str, Any]) -> dict[str, Any]:
        options, own = self._options, self._environment
        # The supervisor logs in with what the app has set, but each process starts as this one did.
        variables = {
            name: value
            for name, value in own.items()
            if name in _READ_BY_CLI or value != os.environ.get(name)
        }
        variables[_VARIABLE] = json.dumps(role)
        variables |= {name: value for name, value in _WORKER_DEFAULTS.items() if name not in own}
        kill_after = options["kill_after"]
        return {
            "exec": "exec " + shlex.join(self._command),
            "cwd": self._folder,
            "env": variables,
            "max_jobs": options["max_jobs"],
            "max_memory": options["max_memory"],
            "kill_after": None if kill_after is None else duration_text("kill_after", kill_after),
        }


def _environment_at_start() -> dict[str, str]:
    """Returns the environment, with the PYTHONPATH through which Python has found `sitecustomize`.

    A wrapper such as opentelemetry-instrument puts that module's folder there, and the module takes
    it out again. The tasks run in other processes, which need the module too.
    """
    environment = dict(os.environ)
    file = getattr(sys.modules.get("sitecustomize"), "__file__", None)
    library = os.path.dirname(os.__file__)  # only PYTHONPATH comes before it when Python starts
    if file and library in sys.path:
        folder = os.path.dirname(file)
        rest = environment.get("PYTHONPATH", "")
        is_kept = rest and folder in map(os.path.abspath, rest.split(os.pathsep))
        if folder in sys.path[: sys.path.index(library)] and not is_kept:
            environment["PYTHONPATH"] = folder + os.pathsep + rest if rest else folder
    return environment


def _own_arguments() -> list[str]:
    arguments, main = sys.orig_argv[1:], sys.modules["__main__"]
    if main.__spec__ is None and hasattr(main, "__file__") and sys.argv[0] in arguments:
        arguments[arguments.index(sys.argv[0])] = str(main.__file__)  # it may have changed folder
    return arguments
