import argparse
import sys
from typing import Any

from django.core.management.base import BaseCommand

from rowq._commands import add_worker_arguments, run


class Command(BaseCommand):  # type: ignore[misc]
    help = "Run the tasks of a rowq backend, until stopped."

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument("--backend", default="default", help="A key of the setting TASKS")
        add_worker_arguments(parser)

    def handle(self, **options: Any) -> None:
        if status := run("rowq.django._app:load_app", options["backend"], options):
            sys.exit(status)
