"""The `App` behind each backend, which takes its database from Django's settings."""

import contextlib
import importlib
import os
from collections.abc import AsyncIterator, Iterator
from typing import Any
from urllib.parse import quote, urlencode

import django
from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django.conf import settings
from django.db import close_old_connections, connections, reset_queries
from django.utils.module_loading import autodiscover_modules

from .. import _native
from .._app import App, R, Write
from .._errors import ConfigError, SchemaError

# The members of a PostgreSQL database's OPTIONS that are not for libpq.
_CLIENT_OPTIONS = {
    "assume_role",
    "autocommit",
    "connection_factory",
    "context",
    "cursor_factory",
    "isolation_level",
    "pool",
    "prepare_threshold",
    "row_factory",
    "server_side_binding",
}
_apps: dict[str, "DjangoApp"] = {}


class DjangoApp(App):
    def __init__(self, alias: str) -> None:
        self._alias = alias
        super().__init__(table=self.options.get("TABLE", "rowq_jobs"), create_tables=False)
        self.django_tasks: dict[str, Any] = {}  # by kind
        self.middleware(lambda _: _fresh_connections())

    @property
    def options(self) -> dict[str, Any]:
        return dict(settings.TASKS[self._alias].get("OPTIONS", {}))

    async def _awrite(self, connection: object, write: Write[R]) -> R:
        if connection is not None:
            return await super()._awrite(connection, write)
        return await sync_to_async(lambda: self._write(None, write))()

    @contextlib.asynccontextmanager
    async def _around_coroutine(self) -> AsyncIterator[None]:
        """Gives the ORM a thread and connections of its own, as in an ASGI request."""
        async with ThreadSensitiveContext():  # type: ignore[no-untyped-call, unused-ignore]
            try:
                yield
            finally:
                await sync_to_async(connections.close_all)()

    def _default_connection(self) -> Any:
        return connections[self.options.get("DATABASE", "default")]

    def _url(self) -> str:  # the test runner changes the settings after the tasks are imported
        return self.options.get("URL") or url_of(self._default_connection())

    def _queues(self) -> set[str]:
        return super()._queues() | set(settings.TASKS[self._alias].get("QUEUES", ()))

    def _open(self, engine: _native.Engine) -> None:
        # The tables of a private in-memory database only describe those that Django has migrated.
        if not engine.open(engine.url == "sqlite::memory:"):
            raise SchemaError(
                f'there is no table {self._table}: add "rowq.django" to INSTALLED_APPS, and run '
                '"manage.py migrate"'
            )


def app_of(alias: str) -> DjangoApp:
    if alias not in settings.TASKS:
        raise ConfigError(f'the setting TASKS has no backend "{alias}"')
    return _apps.get(alias) or _apps.setdefault(alias, DjangoApp(alias))


def get_app(backend: str = "default") -> App:
    """Returns the `App` of a backend in the setting TASKS, for rowq's own tasks and schedules.

    Its jobs, groups and events join Django's current transaction.
    Raises `ConfigError` for an unknown backend.
    """
    return app_of(backend)


def import_tasks(app: DjangoApp) -> None:
    """Never imports by a job's kind, because the table's contents are untrusted."""
    autodiscover_modules("tasks")
    for module in filter(
        None, [getattr(settings, "ROOT_URLCONF", ""), *app.options.get("IMPORTS", ())]
    ):
        importlib.import_module(module)


def load_app(alias: str) -> App:
    django.setup()
    import_tasks(app_of(alias))
    connections.close_all()
    return app_of(alias)


@contextlib.contextmanager
def _fresh_connections() -> Iterator[None]:
    reset_queries()
    close_old_connections()
    for connection in connections.all(initialized_only=True):
        if connection.connection is not None and not connection.is_usable():
            connection.close()
    try:
        yield
    finally:
        close_old_connections()


def url_of(connection: Any) -> str:
    given = connection.settings_dict
    if connection.vendor == "sqlite":
        if connection.is_in_memory_db():
            return "sqlite::memory:"
        return f"sqlite:{quote(os.path.abspath(given['NAME']))}"
    if connection.vendor not in ("postgresql", "mysql"):
        raise ConfigError(f"rowq does not support {connection.vendor}: set the option DATABASE")
    user, password, name = (
        quote(given[key] or "", safe="") for key in ("USER", "PASSWORD", "NAME")
    )
    login = f"{user}:{password}@" if password else f"{user}@" if user else ""
    address, query = (_mysql_address if connection.vendor == "mysql" else _postgres_address)(given)
    parameters = urlencode(
        {key: value for key, value in query.items() if value not in ("", None)}, quote_via=quote
    )
    return f"{connection.vendor}://{login}{address}/{name}?{parameters}".removesuffix("?")


def _postgres_address(given: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    query = {key: value for key, value in given["OPTIONS"].items() if key not in _CLIENT_OPTIONS}
    if role := given["OPTIONS"].get("assume_role"):
        query["options"] = query.get("options", "") + " -c role=" + role.replace(" ", "\\ ")
    return "", query | {key.lower(): given[key] for key in ("HOST", "PORT") if given[key]}


def _mysql_address(given: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    options, host = given["OPTIONS"], given["HOST"] or "localhost"
    query = _mysql_tls(options)
    if socket := host if host.startswith("/") else options.get("unix_socket"):
        return "localhost", query | {"socket": socket}
    return f"{f'[{host}]' if ':' in host else host}:{given['PORT'] or 3306}", query


def _mysql_tls(options: dict[str, Any]) -> dict[str, Any]:
    """Reads the options of mysqlclient and PyMySQL. rowq's connections are never less secure."""
    given = {
        key: value
        for key, value in options.items()
        if value and key.startswith(("ssl", "read_default"))
    }
    if isinstance(given.get("ssl"), dict):
        given |= {f"ssl_{key}": value for key, value in given.pop("ssl").items()}
    if unknown := given.keys() - {"ssl_ca", "ssl_mode", "ssl_verify_cert", "ssl_verify_identity"}:
        raise ConfigError(f"rowq cannot use the database's {min(unknown)}: set the backend's URL")
    mode = given.get("ssl_mode", "verify" if given else "").lower()
    if "verify" not in mode:
        return {"ssl_mode": mode}  # Django's own connections then ignore the CA file too
    return {"ssl_mode": "verified", "ssl_ca": given.get("ssl_ca")}
