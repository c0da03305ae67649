"""verify.py FORMAT: migrates what fill.py has stored, and finishes and checks its jobs."""

import subprocess
import sys
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path

from support import (
    LETTERS,
    PYTHON_WORKERS,
    WORK,
    cli,
    connection,
    django,
    running,
    sql,
    states,
    tasks,
    until,
)

from rowq.django import result_id
from rowq.django._compat import SUCCESSFUL

FORMAT = int(sys.argv[1])
ids = dict(sql("SELECT name, id FROM names"))

# A job in a sleep, a retry or a lease of one day is due by now.
STATES = {
    "done": "done window early-member python-done django-done",
    "dead": "dead orphan python-dead django-dead",
    "expired": "expired",
    "cancelled": "cancelled",
    "scheduled": "scheduled python-unique",
    "retrying": "retrying",
    "deferred": "deferred",
    "waiting": "dependent long-sleep signal event after-group python-signal python-parent",
    "due": "due moved handled running paused late-member step-retry python-later django-later",
}
SHELL_RESULTS = {
    "done": "old done\n",
    "dead": "old dead\n",
    "orphan": "orphan\n",
    "expired": "expired\n",
    "cancelled": "cancelled\n",
    "scheduled": "unread",
    "dependent": "unread",
    "retrying": "attempt 2\n",
    "moved": "old moved\n",
    "running": "old running\n",
    "deferred": "deferred\n",
    "window": "window\n",
    "due": "sent before é\n",
    "sleep": "old sleep-1\nnew sleep-2\n",
    "signal": "old signal-1\nsignalled\nnew signal-2\n",
    "event": "old event-1\nsent\nnew event-2\n",
    "timeout": "old timeout-1\n75\nnew timeout-2\n",
    "step-retry": "old step-retry-1\nnew step-retry-2\n",
    "parallel": "old member-1\nnew member-2\n",
    "after-group": "early\nlate\n",
    "paused": "resumed\n",
}
PYTHON_RESULTS = {
    "python-later": ["a\\b 'c' 🙂", "zoë"],
    "python-unique": ["unique", None],
    "python-signal": ["old python-ask", "signalled"],
    "python-step-retry": ["old python-pack", "new python-ship"],
    "python-saga": ["declined", {"code": 51}],
    "python-parent": ["early", "late"],
}
DJANGO_RESULTS = {
    "django-done": "Welcome, ada",
    "django-later": "Welcome, bob",
    "django-unique": {"cleaned": "a.org"},
    "django-sleep": ["old django-first", "new django-second"],
}
# All the work that is left. A step that runs again would add its name.
NEW_WORK = (
    "sleep-2 signal-2 event-2 timeout-2 step-retry-2 member-2 python-ship django-second hook-new"
)
SCHEDULED_WORK = {"yearly-report", "python-yearly", "django-yearly"}


def expect(found, expected):
    assert found == expected, f"expected {expected!r}, but found {found!r}"


def pick(rows, *keys):
    return {tuple(row.get(key) for key in keys) for row in rows}


def ran():
    return Path("ran").read_text().split()


def check_states():
    found = states()
    expected = {name: state for state, names in STATES.items() for name in names.split()}
    expect({name: found[ids[name]] for name in expected}, expected)
    groups = pick(cli("job-group", "ls"), "name", "state", "done", "pending")
    expect(groups, {("closed", "closed", 1, 1), ("open", "open", 0, 0)})
    failed = django.refuse.get_result(result_id(ids["django-dead"]))
    expect([failed.status, failed.args], ["FAILED", ["eve"]])
    expect([error.exception_class_path for error in failed.errors], ["builtins.ValueError"])


def check_settings():
    expect({row["queue"] for row in cli("stats") if row.get("paused")}, {"paused"})
    expect(
        pick(
            [row for row in cli("limit") if "partition_key" not in row],
            "queue",
            "per_partition_key",
            "concurrency",
            "burst",
        ),
        {("shell", False, 40, 600), ("tenants", True, 2, None), ("python", False, 50, None)},
    )
    expect(cli("history", "settings", "--queue", "secret")[-1]["payload_bytes"], 0)
    schedules = {row["name"]: row for row in cli("schedule", "ls")}
    expect(set(schedules), {"yearly", "paused", "python-yearly", "django-yearly"})
    yearly = schedules["yearly"]
    expect([yearly["cron"], yearly["time_zone"]], ["0 9 1 3 *", "Europe/Berlin"])
    expect([yearly["paused"], schedules["paused"]["paused"]], [False, True])


def check_rules():
    held = [row for row in cli("stats", "--keys", "--limit", 100) if row.get("hold")]
    expect(pick(held, "partition_key", "hold"), {("zoë", "paused")})
    own = cli("limit", "--partition-key", "gold")
    expect(pick(own, "queue", "concurrency", "rate"), {("tenants", 9, "7/m")})
    expect(states()[ids["refused"]], "due")


def check_history():
    """Comes before any worker, which would delete these records for their age."""
    for name, outcome in {
        "done": "succeeded",
        "dead": "dead",
        "expired": "expired",
        "cancelled": "cancelled",
        "retrying": "failed",
        "sleep": "suspended",
        "django-done": "succeeded",
    }.items():
        expect([run["outcome"] for run in cli("history", ids[name])], [outcome])
    [run] = tasks.app.job(ids["python-dead"]).runs()
    expect([run.arguments, "old has failed" in run.error], [{"name": "old"}, True])


def check_unique_keys():
    # No window lasts as long as a dump, so move its end.
    sql("UPDATE rowq_unique_windows SET end_us = end_us + 3000000000000000")
    for key, name in {"k": "scheduled", "w": "window"}.items():
        pushed = cli("push", "--queue", "shell", "--unique-key", key, "--unique-window", "1h", "x")
        expect(pushed, [{"id": ids[name], "outcome": "duplicate"}])
    expect(django.clean.enqueue("a.org").id, result_id(ids["django-unique"]))
    # Python's keys of format 0 are the one thing that matches no new push.
    expect(tasks.echo.using(unique_key="p").push("x").id == ids["python-unique"], FORMAT > 0)


def is_retention_done(table):
    overdue = "SELECT count(*) FROM rowq_promises WHERE table_name = %s AND check_us < %s"
    return sql(overdue, table, int(datetime(2021, 1, 1, tzinfo=UTC).timestamp() * 1e6)) == [(0,)]


def outlast_retention():
    """Lets retention look at every old row, before the dead and waiting jobs go on."""
    with running([*WORK, "--queue", "idle"], [*WORK, *LETTERS]):
        until(lambda: [is_retention_done("rowq_jobs"), is_retention_done("letters")], [True, True])
    owners = sql("SELECT DISTINCT owner FROM rowq_promises WHERE table_name = 'letters'")
    expect(len(owners), 1 if FORMAT == 0 else 0)  # the job that has succeeded has left nothing


def finish_jobs():
    cli("redrive", *(ids[name] for name in ("dead", "expired", "cancelled")))
    cli("redrive", "--from", "failed", "--all")
    cli("retry", *(ids[name] for name in ("scheduled", "retrying", "python-unique")))
    cli("signal", ids["signal"], "go", "signalled")
    tasks.app.job(ids["python-signal"]).signal("go", "signalled")
    cli("event", "paid", "sent")
    with running([*WORK, "--queue", "shell", "--queue", "paused"], *PYTHON_WORKERS):
        until(lambda: cli("result", "--timeout", "90s", ids["dependent"])[0]["state"], "done")
        expect(states()[ids["paused"]], "due")
        cli("resume", "--queue", "paused")
        results = cli("result", "--timeout", "90s", *(ids[name] for name in SHELL_RESULTS))
        expect([result["value"] for result in results], list(SHELL_RESULTS.values()))
        check_python_results()
        until(lambda: (SCHEDULED_WORK | {"hook-new"}) - set(ran()), set())
    expect(states()[ids["long-sleep"]], "waiting")


def check_python_results():
    for name, value in (PYTHON_RESULTS | DJANGO_RESULTS).items():
        expect(tasks.app.job(ids[name]).result(90), value)
    for name in ("python-done", "python-sleep"):
        at = datetime(2019, 5, 4, 3, 2, 1, tzinfo=UTC)
        receipt = tasks.Receipt(f"old {name}", Decimal("12.50"), at)
        expect(tasks.order.job(ids[name]).result(90), receipt)
    for name, value in DJANGO_RESULTS.items():
        result = django.welcome.get_backend().get_result(result_id(ids[name]))
        expect([result.status, result.return_value], [SUCCESSFUL, value])


def finish_dead_letters():
    # The handler of a dead-letter queue need not replay the job's steps.
    cli("work", "--queue", "handled", "--exec", "true", "--id", ids["handled"])
    cli("redrive", *LETTERS, "--from", "dead_letters", "--all")
    subprocess.run([*WORK, *LETTERS, "--drain"], check=True, timeout=90)
    expect(Path("letter").read_text(), "old letter\n")


def check_uninstall():
    cli("uninstall", "--discard-jobs")
    tables = connection.introspection.table_names()
    expect([name for name in tables if name.startswith("rowq")], [])


Path("ran").touch()
cli("migrate")
check_states()
check_settings()
if FORMAT >= 2:
    check_rules()
check_history()
check_unique_keys()
outlast_retention()
finish_jobs()
finish_dead_letters()
# A schedule may run a second time, if the test happens to span its time of the year.
expect(sorted(name for name in ran() if name not in SCHEDULED_WORK), sorted(NEW_WORK.split()))
check_uninstall()
