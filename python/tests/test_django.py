"""The Django backend, in copies of the Django example."""

import shutil
import uuid
from pathlib import Path
from urllib.parse import urlsplit

import django
import pytest

from conftest import SOON, command, mysql_arguments, on, postgres_arguments

TESTS = Path(__file__).parent
IMMEDIATE = {"OPTIONS": {"transaction_mode": "IMMEDIATE"}}


def django_database(server, url):
    if server == "sqlite":
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": "odd %41? name.db"} | IMMEDIATE
    given = postgres_arguments(url) if server == "postgres" else mysql_arguments(url)
    return {
        "ENGINE": f"django.db.backends.{'postgresql' if server == 'postgres' else 'mysql'}",
        "NAME": given.pop("dbname" if server == "postgres" else "database"),
        **{key.upper(): given.pop(key) for key in ("user", "password", "host", "port")},
        "OPTIONS": given,
        "CONN_MAX_AGE": None,
    }


def configure(line):
    with open("shop/settings.py", "a") as settings:
        print(line, file=settings)


def manage(*arguments, **options):
    return command("python", "manage.py", *arguments, **options)


def play(scenario):
    migrate = "from django.core.management import call_command; call_command('migrate')"
    manage("shell", "-c", f"{migrate}; import django_scenario; django_scenario.{scenario}()")


@pytest.fixture(autouse=True)
def project(server, url, monkeypatch):
    monkeypatch.delenv("ROWQ_DB")
    shutil.copytree(TESTS.with_name("examples") / "django_shop", ".", dirs_exist_ok=True)
    for name in ("conftest.py", "django_cases.py", "django_scenario.py"):
        shutil.copy(TESTS / name, ".")
    if server == "mariadb":
        configure("import pymysql; pymysql.install_as_MySQLdb()")
    configure(f"DATABASES['default'] = DB = {django_database(server, url)}")


def name_the_test_database(server):
    if server != "sqlite":
        configure(f"DB.update(OPTIONS={{}}, TEST={{'NAME': 'rowq_test_{uuid.uuid4().hex}'}})")


@on("postgres")
def test_django_can_drop_the_test_database_of_the_example(server):
    name_the_test_database(server)
    manage("test", "shop")


@pytest.mark.parametrize(
    ("server", "runner"),
    [
        ("sqlite", "pytest"),
        pytest.param("sqlite", "manage.py", marks=pytest.mark.slow),
        pytest.param("mysql", "manage.py", marks=pytest.mark.slow),
        pytest.param("postgres", "manage.py --parallel=2", marks=pytest.mark.slow),
        pytest.param("postgres", "pytest", marks=pytest.mark.slow),
    ],
)
def test_the_tests_of_a_project(server, runner):
    name_the_test_database(server)
    if runner == "pytest":
        files = ["shop/tests.py", "django_cases.py"]
        assert "Error" not in command("pytest", "--ds=shop.settings", "--tb=short", *files)
    else:
        manage("test", "shop", "django_cases", *runner.split()[1:])


@on()
def test_a_worker(start):
    configure("TASKS['default']['OPTIONS'] = {'IMPORTS': ['django_scenario']}")
    manage("migrate")
    worker = start("python", "manage.py", "rowq_worker", "--workers", 1, "--poll-interval", "50ms")
    play("beside_a_worker_with_one_thread")
    assert "DoesNotExist" in manage("rowq", "ls", "--state", "dead")
    worker.terminate()
    assert worker.wait(SOON) == 0


@on("postgres")
def test_the_options_of_connections_reach_the_migration_the_worker_and_the_cli(url):
    Path("token").write_text(urlsplit(url).password or "unused")
    options = {"PASSWORD_COMMAND": "touch asked; cat token", "POOL_SIZE": 3}
    configure(f"TASKS['default']['OPTIONS'] = {options}")
    for arguments in ("migrate", "rowq_worker --drain --workers=1", "rowq stats"):
        manage(*arguments.split())
        Path("asked").unlink()
    configure("TASKS['default']['OPTIONS']['ON_CONNECT'] = ['SELECT 1', 'SET ROLE nobody']")
    assert "hook failed" in manage("rowq", "stats", status=1)


@on("postgres", "mariadb")
def test_rowq_reaches_the_database_that_django_does_if_options_name_it_too():
    configure(
        "if 'mysql' in DB['ENGINE']:\n"
        "    names = {'NAME': 'database', 'USER': 'user', 'PASSWORD': 'password', 'HOST': 'host'}\n"
        "    DB['OPTIONS'] = {option: DB[key] for key, option in names.items()}\n"
        "    DB['OPTIONS']['port'] = int(DB['PORT'])\n"
        "    DB.update(NAME='other', USER='other', PASSWORD='other', HOST='127.0.0.2', PORT=1)\n"
        "else:\n"
        "    DB['OPTIONS']['user'] = 'other'"
    )
    manage("migrate")
    manage("rowq", "stats")


@on("postgres")
def test_a_migration_creates_published_tables_only_if_that_is_allowed(publication):
    assert "allow_replication" in manage("migrate", "rowq", status=1)
    configure("TASKS['default']['OPTIONS'] = {'ALLOW_REPLICATION': True}")
    manage("migrate", "rowq")
    manage("rowq", "stats")


@on("sqlite", "postgres", "mariadb")
def test_steps_commit_one_by_one_and_not_in_one_transaction():
    play("transfer_in_steps")


def test_tasks_that_read_and_then_write_do_not_find_sqlite_locked():
    configure("del DB['OPTIONS']")
    assert "W004" in manage("check", "--fail-level=WARNING", status=1)
    play("contend_for_sqlite")


@on("postgres")
def test_a_pool_that_is_smaller_than_the_number_of_workers():
    configure("DB['CONN_MAX_AGE'] = 0; DB['OPTIONS']['pool'] = {'timeout': 10}")
    play("exceed_the_pool")


def test_tasks_reuse_cache_clients_but_never_share_one():
    play("reuse_cache_clients")


def test_a_schedule_and_two_backends_with_their_own_attempts():
    patient = {"OPTIONS": {"MAX_ATTEMPTS": 3, "BACKOFF": (0.01, 0.01)}}
    configure(f"TASKS['patient'] = TASKS['default'] | {patient}")
    play("use_two_backends")


@on("sqlite", "postgres")
def test_tests_without_migrations_have_the_tables(server):
    name_the_test_database(server)
    command("pytest", "--ds=shop.settings", "--no-migrations", "shop/tests.py")


@pytest.mark.parametrize("debug", [True, False])
def test_a_failure_prints_its_traceback_once(debug):
    configure(f"DEBUG = {debug}; ADMINS = ['admin@example.org']")
    configure("EMAIL_BACKEND = 'django.core.mail.backends.filebased.EmailBackend'")
    configure("EMAIL_FILE_PATH = 'mail'")
    if django.VERSION < (6,):
        configure("ADMINS = [('admin', ADMINS[0])]")
    play("enqueue_a_failure")
    log = manage("rowq_worker", "--drain", "--workers=1", "--poll-interval=50ms", status=None)
    assert (log.count("Traceback"), log.count("state=FAILED")) == (1, 1), log
    if not debug and django.VERSION >= (6,):  # Django's own handlers still get the exception
        [mail] = Path("mail").iterdir()
        assert "in welcome" in mail.read_text()
