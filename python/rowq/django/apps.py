from django.apps import AppConfig
from django.db.models.signals import post_migrate


class RowqConfig(AppConfig):  # type: ignore[misc]
    name = "rowq.django"
    label = "rowq"

    def ready(self) -> None:
        from ._tables import create_tables_without_migrations

        post_migrate.connect(create_tables_without_migrations, sender=self)
