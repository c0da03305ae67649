"""Runs the worker's command again whenever a source file changes.

The watching process never loads the app, so it outlives code that cannot be imported.
"""

import os
import signal
import sys
import threading
from collections.abc import Iterator
from typing import Any

from ._errors import ConfigError
from ._launcher import Launcher
from ._worker_process import stop_signals


def run_as_child(launcher: Launcher, reloads: bool) -> int:
    """Passes the stop signals on to the command's child, and returns its exit status."""
    stopping = threading.Event()
    changes = _watch(stopping) if reloads else None
    child = None

    def stop(number: int, _: object) -> None:
        stopping.set()
        if child:  # it never counts SIGHUP as a second signal
            child.send_signal(signal.SIGHUP if number == signal.SIGHUP else signal.SIGTERM)

    before = {number: signal.signal(number, stop) for number in stop_signals()}
    try:
        while not stopping.is_set():
            with launcher.child_supervisor() as child:
                if stopping.is_set():
                    child.terminate()
                if changes is None:
                    return child.wait()
                for changed in changes:
                    if changed:
                        _say(f"{os.path.relpath(min(changed)[1])} has changed; restarting")
                        child.terminate()
                        break
                    if child.returncode is None and child.poll() is not None:
                        _say("the worker has ended, and starts again when a file changes")
        return os.EX_OK
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def _watch(stopping: threading.Event) -> Iterator[set[tuple[Any, str]]]:
    try:
        import watchfiles
    except ImportError:
        raise ConfigError('--reload needs watchfiles: pip install "rowq[reload]"') from None
    return watchfiles.watch(
        os.getcwd(),
        watch_filter=watchfiles.PythonFilter(extra_extensions=[".toml"]),
        stop_event=stopping,
        rust_timeout=200,
        yield_on_timeout=True,
        ignore_permission_denied=True,
    )


def _say(text: str) -> None:
    print(f"rowq-worker: {text}", file=sys.stderr, flush=True)
