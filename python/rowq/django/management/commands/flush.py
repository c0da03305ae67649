from typing import Any

from django.core.management.commands import flush
from django.db import connections

from rowq.django._tables import empty_tables


class Command(flush.Command):  # type: ignore[misc]
    """Django's command empties only the tables of models. `TransactionTestCase` calls it too.

    The jobs go first, because Django's command ends with a signal whose receivers may enqueue.
    """

    def handle(self, **options: Any) -> None:
        name = connections[options["database"]].settings_dict["NAME"]
        question = f'This deletes all data and jobs in "{name}" for good. Type "yes" to go on: '
        if options["interactive"] and input(question) != "yes":
            self.stdout.write("Flush cancelled.")
            return
        empty_tables(options["database"])
        super().handle(**options | {"interactive": False})
