"""Creates the job table and the control tables, or converts those of rowq 0.11.

Reversing it keeps them, with their jobs.
"""

from typing import Any

from django.db import migrations

import rowq
from rowq.django._compat import task_backends
from rowq.django._registry import is_rowq
from rowq.django._urls import url_of


def create_tables(_: object, editor: Any) -> None:
    alias = editor.connection.alias
    configured = [one.registry.connector for one in task_backends.all() if is_rowq(one)]
    connectors = [one for one in configured if one.connection(None).alias == alias]
    if not configured and alias == "default":  # the backend may be chosen later
        connectors = [rowq.Connector(url_of(editor.connection))]
    for connector in connectors:
        if connector.url() == "sqlite::memory:":  # which only Django's connection can reach
            for statement in connector.migration_sql():
                editor.execute(statement, None)
        else:
            connector.migrate()


class Migration(migrations.Migration):  # type: ignore[misc]
    atomic = False
    operations = (migrations.RunPython(create_tables, migrations.RunPython.noop),)
