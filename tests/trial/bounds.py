"""How many connections, how much memory and how many rows the trial allows, and why."""

import math
from collections import defaultdict
from typing import NamedTuple

PROCESSES = 13  # twelve workers and the relay
PROCESSES_IN_A_DEPLOY = PROCESSES + 4  # the largest service overlaps with its successor

# Twice what a Python process needs with Django, and three times what a native one needs.
MIB = {"web": 150, "python": 150, "cpp": 64, "relay": 64}
# A process has its threads and caches after a minute. This much more is left for fragmentation.
WARM_UP_SECONDS = 60
GROWTH_MIB = {"web": 32, "python": 16, "cpp": 8, "relay": 8}

# Retention first looks at a step or an ended wait after an hour. It gets ten more minutes here.
STEP_SECONDS = 3600 + 600


class Bound(NamedTuple):
    name: str
    value: float
    limit: float


def connections(record):
    """A process has two, and one for a running job, and rowq opens a spare rather than wait.

    A Python process may run more jobs, but the limits leave it one on average. PgBouncer opens no
    more sessions than it has clients, and keeps them for ten minutes.
    """
    samples, most = record["samples"], 4 * PROCESSES_IN_A_DEPLOY
    yield Bound("PgBouncer", max(sample["clients"] for sample in samples), most)
    yield Bound("PgBouncer at rest", record["rest"]["clients"], 2 * PROCESSES)
    yield Bound("PostgreSQL", max(sample.get("sessions", 0) for sample in samples), most)
    own = sum(process["connections"] for process in record["rest"]["processes"])
    yield Bound("of orphans", record["rest"]["clients"] - own, 0)


def memory(record):
    histories = defaultdict(list)
    for sample in record["samples"]:
        for process in sample["processes"]:
            histories[process["program"], process["pid"]].append((sample["time"], process["mib"]))
    peak, growth = defaultdict(float), defaultdict(float)
    for (program, _), history in histories.items():
        peak[program] = max(peak[program], *(mib for _, mib in history))
        if warm := [mib for time, mib in history if time >= history[0][0] + WARM_UP_SECONDS]:
            growth[program] = max(growth[program], max(warm) - warm[0])
    for program, limit in MIB.items():
        yield Bound(program, peak[program], limit)
        yield Bound(f"{program} growth", growth[program], GROWTH_MIB[program])


def rows(record):
    """Judges the tables at rest. Those with a retention may grow with the orders within it."""
    rest = record["rest"]
    seconds = rest["time"] - record["start"]
    orders = len(record["tables"]["order"])
    recent = sum(order["time"] > rest["time"] - STEP_SECONDS for order in record["orders"])
    ticks = len(record["tables"]["tick"])
    kills = sum(fault["name"].startswith("kill") for fault in record["faults"])
    limits = {
        "rowq_jobs": 2,  # the schedule goes on
        "outbox": 0,
        "rowq_tables": 2,
        "rowq_migrations": record["samples"][0]["rows"]["rowq_migrations"],
        "rowq_pauses": 0,
        "rowq_unique_windows": 0,
        "rowq_limits": 3,
        "rowq_schedules": 2,  # a retired schedule keeps its row
        "rowq_cancel_requests": 0,
        "rowq_dead_letters": 0,
        "rowq_death_hooks": 0,
        "rowq_history_settings": 0,
        "rowq_maintenance_leases": 15,  # for each sort of process, and some that have expired
        # A killed process leaves its heartbeat for a while, but not one for each deploy.
        "rowq_workers": PROCESSES + min(kills, 8),
        # Two limits for each of four tenants, and one for all.
        "rowq_limit_usage": 2 * 4 + 1,
        # Four queues, for a day.
        "rowq_counters": 4 * min(math.ceil(seconds / 60) + 2, 24 * 60),
        # A record for each run, for a week. An order has eight on average, and faults add some.
        "rowq_history": 10 * orders + 2 * ticks,
        # Django's results stay for a day, and so does a child's. A saga has up to nine steps.
        "rowq_promises": 3 * orders + ticks + 9 * recent,
        # A saga has up to two sleeps and a child, or a step's backoff.
        "rowq_waits": 3 * recent,
        "rowq_sweeps": 2,
        "rowq_wakeups": 2,  # workers delete them at once
    }
    for table, count in sorted(rest["rows"].items()):
        yield Bound(table.removeprefix("rowq_"), count, limits.get(table, 0))
