"""Adds the control table rowq_history. The first migration's function adds whatever is missing."""

from importlib import import_module

from django.db import migrations

create_tables = import_module(".0001_initial", __package__).create_tables


class Migration(migrations.Migration):  # type: ignore[misc]
    atomic = False
    dependencies = (("rowq", "0002_wakeups"),)
    operations = (migrations.RunPython(create_tables, migrations.RunPython.noop),)
