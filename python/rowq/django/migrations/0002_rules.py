"""Brings the control tables to version 2, which has the pauses and limits of single keys.

Reversing it keeps them, and workers of version 1 still run on them.
"""

from typing import Any

from django.db import migrations

from rowq.django._tables import create_tables


def _forward(_: object, editor: Any) -> None:
    create_tables(editor.connection)


class Migration(migrations.Migration):  # type: ignore[misc]
    """Applies rowq's own migrations that the database lacks."""

    atomic = False
    dependencies = (("rowq", "0001_baseline"),)
    operations = (migrations.RunPython(_forward, migrations.RunPython.noop),)
