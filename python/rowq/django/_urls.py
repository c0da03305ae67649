"""Translates an entry of the setting DATABASES into a URL for rowq's own connections."""

import os
import re
from typing import Any
from urllib.parse import quote, urlencode

from rowq import ConfigError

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

# The members of a MySQL database's OPTIONS that take the place of a setting.
_MYSQL_OPTIONS = {
    "db": "NAME",
    "database": "NAME",
    "user": "USER",
    "passwd": "PASSWORD",
    "password": "PASSWORD",
    "host": "HOST",
    "port": "PORT",
}


def following_tests(url: str, connection: Any) -> str:
    """A URL from the settings must not lead a test to the real database."""
    given = connection.settings_dict
    name = str(given["NAME"])
    if connection.vendor == "sqlite":
        query = "" if connection.is_in_memory_db() else "".join(url.partition("?")[1:])
        return url_of(connection) + query
    if not name.startswith(given["TEST"].get("NAME") or "test_"):
        return url
    return re.sub(r"^([^/]*//[^/?]*)[^?]*", rf"\1/{quote(name, safe='')}", url)


def url_of(connection: Any) -> str:
    given = connection.settings_dict
    if connection.vendor == "sqlite":
        if connection.is_in_memory_db():
            return "sqlite::memory:"
        return f"sqlite:{quote(os.path.abspath(given['NAME']))}"
    if connection.vendor not in ("postgresql", "mysql"):
        raise ConfigError(f"rowq does not support {connection.vendor}: set the option DATABASE")
    given = (_with_mysql_options if connection.vendor == "mysql" else _without_overridden)(given)
    user, password, name = (
        quote(given[key] or "", safe="") for key in ("USER", "PASSWORD", "NAME")
    )
    login = f"{user}:{password}@" if password else f"{user}@" if user else ""
    address, query = (_mysql_address if connection.vendor == "mysql" else _postgres_address)(given)
    parameters = urlencode(
        {key: value for key, value in query.items() if value not in ("", None)}, quote_via=quote
    )
    return f"{connection.vendor}://{login}{address}/{name}?{parameters}".removesuffix("?")


def _with_mysql_options(given: dict[str, Any]) -> dict[str, Any]:
    """On MySQL, Django lets OPTIONS override the other settings."""
    options = given["OPTIONS"]
    return given | {
        setting: options[key] for key, setting in _MYSQL_OPTIONS.items() if key in options
    }


def _without_overridden(given: dict[str, Any]) -> dict[str, Any]:
    """On PostgreSQL, Django prefers USER and PASSWORD to OPTIONS, where libpq would not."""
    overridden = [key.lower() for key in ("USER", "PASSWORD") if given[key]]
    options = {key: value for key, value in given["OPTIONS"].items() if key not in overridden}
    return given | {"OPTIONS": options}


def _postgres_address(given: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    query = {key: value for key, value in given["OPTIONS"].items() if key not in _CLIENT_OPTIONS}
    if role := given["OPTIONS"].get("assume_role"):
        query["options"] = query.get("options", "") + " -c role=" + role.replace(" ", "\\ ")
    return "", query | {key.lower(): given[key] for key in ("HOST", "PORT") if given[key]}


def _mysql_address(given: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    options, host = given["OPTIONS"], given["HOST"] or "localhost"
    query = _mysql_tls(options)
    if socket := options.get("unix_socket") or (host if host.startswith("/") else None):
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
