import argparse
import os
import sys
from typing import Any

from django.core.management.base import BaseCommand

from rowq._commands import cli
from rowq.django._app import app_of


class Command(BaseCommand):  # type: ignore[misc]
    help = "Run the rowq command on a backend's database, as in: manage.py rowq ui"
    requires_system_checks = ()

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument("--backend", default="default", help="A key of the setting TASKS")
        parser.add_argument("command", nargs=argparse.REMAINDER)

    def handle(self, **options: Any) -> None:
        app = app_of(options["backend"])
        os.environ["ROWQ_DB"] = app._url()  # other users can see a command line
        sys.argv[1:] = ["--table", app._table, *options["command"]]
        cli()
