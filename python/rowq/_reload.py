"""Runs the worker's command again whenever a source file changes.

The watching process never loads the app, so it outlives code that cannot be imported.
"""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable

from ._errors import ConfigError
from ._supervisor import STOP_SIGNALS
from ._waiting import spawn


def run_with_reload(start: Callable[[int], subprocess.Popen[bytes]]) -> int:
    """`start` gets a descriptor, which its process must pass to `stop_with_reloader`."""
    try:
        import watchfiles
    except ImportError:
        raise ConfigError('--reload needs watchfiles: pip install "rowq[reload]"') from None
    child: subprocess.Popen[bytes] | None = None
    stopping = threading.Event()
    lifeline, _held_until_exit = os.pipe()

    def stop(*_: object) -> None:
        stopping.set()
        if child:
            child.terminate()

    for number in STOP_SIGNALS:
        signal.signal(number, stop)
    for changes in watchfiles.watch(
        os.getcwd(),
        watch_filter=watchfiles.PythonFilter(extra_extensions=[".toml"]),
        stop_event=stopping,
        rust_timeout=200,
        yield_on_timeout=True,
        ignore_permission_denied=True,
    ):
        if child and changes:
            _say(f"{os.path.relpath(min(changes)[1])} has changed; restarting")
            child.terminate()
            child.wait()
        if (changes or not child) and not stopping.is_set():
            child = start(lifeline)
            if stopping.is_set():
                child.terminate()
        elif child and child.returncode is None and child.poll() is not None:
            _say("the worker has ended, and starts again when a file changes")
    if child:
        child.wait()
    return os.EX_OK


def stop_with_reloader(lifeline: int) -> None:
    """Stops this process if the watching one is killed, or its terminal is closed."""

    def wait() -> None:
        os.read(lifeline, 1)
        os.kill(os.getpid(), signal.SIGTERM)

    spawn(wait)


def _say(text: str) -> None:
    print(f"rowq-worker: {text}", file=sys.stderr, flush=True)
