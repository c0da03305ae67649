"""Creates the job table and the control tables. Reversing it keeps them, with their jobs."""

from typing import Any

from django.db import migrations
from django.tasks import task_backends

from rowq._app import new_engine
from rowq.django import Backend
from rowq.django._app import url_of


def create_tables(_: object, editor: Any) -> None:
    connection = editor.connection
    configured = [one.options for one in task_backends.all() if isinstance(one, Backend)]
    for options in configured or [{}]:  # the backend may be chosen later
        if options.get("DATABASE", "default") != connection.alias:
            continue
        engine = new_engine(
            options.get("URL") or url_of(connection), options.get("TABLE", "rowq_jobs")
        )
        if engine.url == "sqlite::memory:":
            for statement in engine.creation_sql():
                editor.execute(statement, None)
        else:
            engine.open(True)
            engine.migrate()


class Migration(migrations.Migration):  # type: ignore[misc]
    atomic = False
    operations = (migrations.RunPython(create_tables, migrations.RunPython.noop),)
