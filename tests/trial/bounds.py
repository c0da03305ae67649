"""How many connections, how much memory and how many rows the trial allows, and why."""

import math
from collections import defaultdict
from typing import NamedTuple

# These run rowq's engine: two Python supervisors, four C++ workers, that for Node.js and the relay.
PROCESSES = 8
PROCESSES_IN_A_DEPLOY = PROCESSES + 1  # a service overlaps with its successor, or the canary runs
QUEUES = 2 * 3 + 4 + 1 + 1  # the sum of those that each process serves
PYTHON_TASKS = 8 + 2  # each has Django's connection, and the limits allow this many sagas and mails

# Twice what a process needs with Django or Node.js, and three times what a native one needs.
MIB = {"web": 150, "python": 150, "node": 200, "cpp": 64, "relay": 64}
# A process has its threads and caches after a minute. This much more is left for fragmentation.
WARM_UP_SECONDS = 60
GROWTH_MIB = {"web": 32, "python": 16, "node": 48, "cpp": 8, "relay": 8}

# Retention first looks at a step or an ended wait after an hour. It gets ten more minutes here.
STEP_SECONDS = 3600 + 600


class Bound(NamedTuple):
    name: str
    value: float
    limit: float


def connections(record):
    """A process has two, and one for a running job, and rowq opens a spare rather than wait.

    PgBouncer opens no more sessions than it has clients, and keeps them for ten minutes.
    """
    samples, most = record["samples"], 4 * PROCESSES_IN_A_DEPLOY + PYTHON_TASKS
    yield Bound("PgBouncer", max(sample["clients"] for sample in samples), most)
    yield Bound("PgBouncer at rest", record["rest"]["clients"], 2 * PROCESSES)
    sessions = (sample.get("sessions", 0) - sample.get("stalled", 0) for sample in samples)
    yield Bound("PostgreSQL", max(sessions), most)
    own = sum(process["connections"] for process in record["rest"]["processes"])
    yield Bound("of orphans", record["rest"]["clients"] - own, 0)


def stalled_sessions(record):
    """A process abandons two sessions and two for each busy queue, and then starts no more writes.

    It gets there once two statements have timed out in a row. A process that starts during the
    stall begins afresh, and repeats that each time that it gives up.
    """
    for stall in (fault for fault in record["faults"] if fault["name"] == "stalled commits"):

        def most(until, stall=stall):
            samples = (one for one in record["samples"] if stall["start"] < one["time"] < until)
            return max(sample["stalled"] for sample in samples)

        yield Bound("at most", most(stall["end"]), 2 * PROCESSES + 2 * QUEUES + PYTHON_TASKS)
        yield Bound("added late", most(stall["end"]) - most(stall["end"] - 40), PROCESSES)
        yield Bound("lacking for a real stall", max(0, 2 - most(stall["end"])), 0)


def memory(record):
    histories = defaultdict(list)
    for sample in record["samples"]:
        for process in sample["processes"]:
            identity = process["pid"], process["start_ticks"]  # ids are reused within an hour
            histories[process["program"], identity].append((sample["time"], process["mib"]))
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
        "rowq_migrations": record["samples"][0]["rows"]["rowq_migrations"] + 1,
        "rowq_pauses": 0,
        # The version, and for each of four tenants the notice that its jobs were woken, for an hour.
        "rowq_rules": 1 + 4,
        "rowq_unique_windows": 0,
        "rowq_limits": 3,
        "rowq_schedules": 3,  # a retired schedule keeps its row
        "rowq_cancel_requests": 0,
        "rowq_death_hooks": 0,
        "rowq_history_settings": 0,
        "rowq_maintenance_leases": 15,  # for each sort of process, and some that have expired
        # A killed process leaves its heartbeat for a while, but not one for each deploy.
        "rowq_workers": PROCESSES + kills,
        # Two limits for each of four tenants, and one for all.
        "rowq_limit_usage": 2 * 4 + 1,
        # Six queues, for a day.
        "rowq_counters": 6 * min(math.ceil(seconds / 60) + 2, 24 * 60),
        # A record for each run, for a week. An order has twelve on average, and faults add some.
        "rowq_history": 15 * orders + 2 * ticks,
        # Django's results stay for a day, and so does a child's. A saga has up to ten steps, and a
        # parcel five.
        "rowq_promises": 3 * orders + ticks + 15 * recent,
        # A saga has up to two sleeps and a child, or a step's backoff. A parcel has one sleep.
        "rowq_waits": 4 * recent,
        "rowq_sweeps": 2,
        "rowq_wakeups": 2,  # workers delete them at once
    }
    for table, count in sorted(rest["rows"].items()):
        yield Bound(table.removeprefix("rowq_"), count, limits.get(table, 0))
