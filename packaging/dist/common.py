"""The steps of `make dist` take a long time, so each keeps its result and writes to a log of its own."""

import os
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "build/dist-work"
VERSION = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
JOBS = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(os.cpu_count())

_log = WORK / "logs/start.log"


def fail(message: str) -> NoReturn:
    sys.exit(f"make dist: {message}")


def begin(title: str) -> None:
    """Announces a step. The commands that follow write to its log."""
    global _log
    print(title, flush=True)
    _log = WORK / "logs" / (title.lower().replace(" ", "-") + ".log")
    _log.parent.mkdir(parents=True, exist_ok=True)
    _log.write_text("")


def run(*command: object, cwd: Path | None = None, env: dict[str, str] | None = None) -> None:
    words = [str(word) for word in command]
    with _log.open("a") as log:
        print("+", *words, file=log, flush=True)
        status = subprocess.call(words, cwd=cwd, env=os.environ | (env or {}),
                                 stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    if status:
        print(*_log.read_text(errors="replace").splitlines()[-30:], sep="\n", file=sys.stderr)
        fail(f"{Path(words[0]).name} failed; its whole output is in {_log}")


def output(*command: object) -> str:
    return subprocess.check_output([str(word) for word in command], text=True)


def emptied(folder: Path) -> Path:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    return folder


def once(title: str, folder: Path, inputs: object, make: Callable[[], None]) -> Path:
    """Empties `folder` and calls `make`, unless that has already succeeded with the same inputs."""
    done = folder.with_name(folder.name + ".done")
    if not (folder.exists() and done.exists() and done.read_text() == repr(inputs)):
        begin(title)
        done.unlink(missing_ok=True)
        emptied(folder)
        make()
        done.write_text(repr(inputs))
    return folder
