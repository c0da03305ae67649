"""How long an operator waits, at the command line and in the dashboard."""

# mypy: allow-untyped-calls
# The harness has no annotations.

import secrets
import socket
from collections.abc import Callable, Iterator
from functools import partial
from urllib.request import Request, urlopen

from harness.databases import SERVER_NAMES
from harness.trial import Trial

from .gap import Gap
from .interfaces import CPP, free_port, ms_of, ms_of_call
from .tables import MIB, in_seconds, insert, numbered

COMMANDS = [
    "stats",
    "stats --keys",
    "ls",
    "ls --state dead",
    "ls --state scheduled",
    "ls --state running",
    "ls --search nowhere",
    "errors",
    "history",
    "show {id}",
    "explain {id}",
    "doctor",
]
PAGES = ["queues", "activity", "run-stats", "jobs?state=due", "job?id={id}", "workers"]
CHANGES = {
    "move --queue q0 --to q1": "UPDATE rowq_jobs SET queue = 'q0'",
    "cancel --queue q0": "UPDATE rowq_jobs SET priority = 1",
    "redrive --all": "UPDATE rowq_jobs SET priority = 2",
    "delete --all": "DELETE FROM rowq_jobs",
}
CHANGED_JOBS = 20_000


def mixed(trial: Trial, jobs: int, **columns: str) -> None:
    """Seven in ten are due, two are for tomorrow, and one is dead."""
    insert(trial, jobs * 7 // 10, **columns)
    insert(trial, jobs * 2 // 10, retry_after=in_seconds(86_400), **columns)
    errors = """'[{"attempt": 1, "error": "the mail server is unavailable"}]'"""
    insert(trial, jobs // 10, failed_at=in_seconds(-60), errors=errors, **columns)


def in_keys(trial: Trial) -> None:
    insert(trial, 300_000, partition_key=numbered(trial, "key ", 100_000))


TABLES: dict[str, Callable[[Trial], object]] = {
    "a small table": lambda trial: mixed(trial, 1_000),
    "a million jobs": lambda trial: mixed(trial, 1_000_000),
    "200 queues": lambda trial: mixed(trial, 100_000, queue=numbered(trial, "q", 200)),
    "100,000 keys in order": in_keys,
    "payloads of 1 MiB": lambda trial: CPP.fill(trial, jobs=100, bytes=MIB),
}


def open_dashboard(trial: Trial) -> Callable[[str], object]:
    port, token = free_port(), secrets.token_hex()
    command = [*CPP.cli(trial.url), "ui", "--listen", f"127.0.0.1:{port}"]
    trial.spawn(["env", f"ROWQ_UI_TOKEN={token}", *command])

    def is_listening() -> bool:
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", port)) == 0

    def get(page: str) -> object:
        url, login = f"http://127.0.0.1:{port}/api/{page}", {"Authorization": f"Bearer {token}"}
        with urlopen(Request(url, headers=login)) as response:
            return response.read()

    trial.wait_until(is_listening)
    get("info")
    return get


def read_table(server: str, name: str) -> tuple[dict[str, float], float]:
    """Returns the time of each call, and that of one pass over the table."""
    with Trial(server) as trial:
        CPP.init(trial, feature="order" if TABLES[name] is in_keys else "none")
        TABLES[name](trial)
        last = trial.database.sql("SELECT max(id) FROM rowq_jobs WHERE failed_at IS NULL")
        times = {}
        for command in COMMANDS:
            # The exit status of doctor and explain is their finding.
            whole = ["sh", "-c", '"$@" || [ $? = 1 ]', "-", *CPP.cli(trial.url)]
            times[f"rowq {command}"] = ms_of(trial, whole + command.format(id=last).split())
        get = open_dashboard(trial)
        for page in PAGES:
            times[f"/api/{page}"] = ms_of_call(partial(get, page.format(id=last)))
        scan = "SELECT count(*) FROM rowq_jobs WHERE attempt > 100"
        return times, ms_of_call(lambda: trial.database.sql(scan))


def change_table(server: str) -> Iterator[Gap]:
    with Trial(server) as trial:
        CPP.init(trial)
        insert(trial, CHANGED_JOBS)
        for command, statement in CHANGES.items():
            ms = ms_of(trial, [*CPP.cli(trial.url), *command.split()])
            if statement.startswith("DELETE"):
                insert(trial, CHANGED_JOBS)
            bare = ms_of_call(partial(trial.database.sql, statement))
            what = f"rowq {command} on {SERVER_NAMES[server]}, {CHANGED_JOBS:,} jobs"
            yield Gap(what, ms, "one statement", bare)


def gaps() -> Iterator[Gap]:
    for server in ("postgres", "mariadb", "sqlite"):
        first, *others = TABLES
        small, _ = read_table(server, first)
        for name in others:
            times, scan = read_table(server, name)
            for call, ms in times.items():
                what = f"{call} on {SERVER_NAMES[server]}, {name}"
                yield Gap(what, ms, "a small table and a scan", small[call] + scan)
        yield from change_table(server)
