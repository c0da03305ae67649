from typing import Any

from django.core.management.commands import flush
from django.db.models.signals import post_migrate

from rowq.django._tables import empty_tables


class Command(flush.Command):  # type: ignore[misc]
    """Django's command empties only the tables of models. `TransactionTestCase` calls it too."""

    def handle(self, **options: Any) -> None:
        # If the user is asked first, only this signal tells that the answer was yes.
        is_confirmed = not options["interactive"]

        def confirm(**_: object) -> None:
            nonlocal is_confirmed
            is_confirmed = True

        post_migrate.connect(confirm)
        try:
            super().handle(**options)
        finally:
            post_migrate.disconnect(confirm)
        if is_confirmed:
            empty_tables(options["database"])
