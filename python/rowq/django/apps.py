from django.apps import AppConfig


class RowqConfig(AppConfig):  # type: ignore[misc]
    name = "rowq.django"
    label = "rowq"
