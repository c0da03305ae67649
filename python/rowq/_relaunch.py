"""Starts further processes of the running command.

A worker process needs all that its program has set up before it reached rowq, as manage.py does.
A fork would also copy connections and locks. So the command runs again from its start, and a
variable in its environment tells `run_worker_command` which role it has.
"""

import json
import os
import subprocess
import sys
from collections.abc import Sequence
from typing import Any

_VARIABLE = "ROWQ_WORKER_PROCESS"


class Launcher:
    """Create it before the app is loaded, which may change the folder and the environment."""

    def __init__(self, arguments: Sequence[str] | None, options: dict[str, Any]) -> None:
        self._command = [sys.executable, "-u", "-X", "faulthandler"]
        self._command += _own_arguments() if arguments is None else arguments
        self._options = options
        self._folder, self._environment = os.getcwd(), dict(os.environ)

    def start_supervised(self, slot: int, since: float, channel: int) -> subprocess.Popen[bytes]:
        role = {"slot": slot, "supervised_since": since}
        return self._start(role, channel, stdin=subprocess.DEVNULL, process_group=0)

    def start_reloaded(self, channel: int) -> subprocess.Popen[bytes]:
        """In a session of its own, it gets Ctrl-C only once, and a debugger can still read."""
        return self._start({"slot": None}, channel, start_new_session=True)

    def _start(self, role: dict[str, Any], channel: int, **more: Any) -> subprocess.Popen[bytes]:
        options = json.dumps(self._options | role | {"channel": channel})
        environment = self._environment | {_VARIABLE: options}
        return subprocess.Popen(
            self._command, cwd=self._folder, env=environment, pass_fds=[channel], **more
        )


def inherited_options() -> dict[str, Any]:
    """Returns those of the `Launcher` that has started this process, with `slot` and `channel`."""
    options: dict[str, Any] = json.loads(os.environ.pop(_VARIABLE, "{}"))
    if options:
        os.set_inheritable(options["channel"], False)
    return options


def _own_arguments() -> list[str]:
    arguments, main = sys.orig_argv[1:], sys.modules["__main__"]
    if main.__spec__ is None and hasattr(main, "__file__") and sys.argv[0] in arguments:
        arguments[arguments.index(sys.argv[0])] = str(main.__file__)  # it may have changed folder
    return arguments
