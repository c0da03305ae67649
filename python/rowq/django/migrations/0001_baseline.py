"""Creates the job table and the control tables.

Reversing it keeps them, with their jobs.
"""

from typing import Any

from django.db import migrations

from rowq.django._tables import create_tables


def forward(_: object, editor: Any) -> None:
    create_tables(editor.connection)


class Migration(migrations.Migration):  # type: ignore[misc]
    atomic = False
    operations = (migrations.RunPython(forward, migrations.RunPython.noop),)
