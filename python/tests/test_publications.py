"""An app creates no table that a PostgreSQL publication would include, unless that is allowed."""

import contextlib

import pytest

import rowq
from conftest import on


@on("postgres")
def test_an_app_creates_published_tables_only_if_that_is_allowed(app, publication):
    for create in (app.external("task").push, app.connector.migrate):
        with pytest.raises(rowq.ConfigError, match="allow_replication"):
            create()
    assert publication() == 0
    with contextlib.closing(rowq.App(allow_replication=True)) as agreeing:
        agreeing.external("task").push()
    app.connector.migrate()
    app.external("task").push()


def test_only_true_allows_replication():
    with pytest.raises(rowq.ConfigError, match="True or False"):
        rowq.App(allow_replication="false")
