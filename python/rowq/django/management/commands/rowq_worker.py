import argparse
import os
import sys
from typing import Any

from django.core.management.base import BaseCommand

import rowq
from rowq.django._app import load_app


class Command(BaseCommand):  # type: ignore[misc]
    help = "Run the tasks of a rowq backend, until stopped."
    _is_whole_program = False  # and not a part of one, through call_command()

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument("--backend", default="default", help="A key of the setting TASKS")
        rowq.add_worker_arguments(parser)

    def run_from_argv(self, argv: list[str]) -> None:
        self._is_whole_program = True
        if "ROWQ_WORKER_SOCKET" in os.environ:  # a resident process, whose parent has checked
            argv = [*argv, "--skip-checks"]
        super().run_from_argv(argv)

    def handle(self, **options: Any) -> None:
        alias = options["backend"]
        command = None if self._is_whole_program else _only_the_worker(alias)
        if status := rowq.run_worker_command(lambda: load_app(alias), options, command=command):
            sys.exit(status)


def _only_the_worker(alias: str) -> list[str]:
    """Worker processes must not repeat what else the caller does, such as a migration or a test."""
    arguments = ["rowq_worker", f"--backend={alias}", "--skip-checks"]
    script = getattr(sys.modules["__main__"], "__file__", "")
    if os.path.basename(script) == "manage.py":
        return [script, *arguments]
    start = f"import runpy, sys; sys.path[:] = {list(map(str, sys.path))}; "
    return ["-c", start + "runpy.run_module('django', run_name='__main__')", *arguments]
