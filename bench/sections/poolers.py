import functools

from harness.drawing import table
from harness.samples import Case, round_trips_per_job
from harness.systems import Rowq
from harness.workloads import Fleet

QUESTION = "What about a pooler, or MySQL?"

SETUPS = {
    "PostgreSQL": ("postgres", False),
    "PostgreSQL behind PgBouncer": ("postgres", True),
    "MySQL": ("mysql", False),
}
FEW, MANY = "2 processes, 5 jobs/s", "16 processes, 200 jobs/s"


def run(system, server, pooled, seconds):
    with Fleet(system, server) as fleet:
        fleet.start(2, pooled)
        figures = {FEW: fleet.under_arrivals(5, 2, 2 * seconds)}
    with Fleet(system, server) as fleet:
        fleet.start(16, pooled)
        return figures | {MANY: fleet.under_arrivals(200, 4, seconds)}


def cases(root, seconds):
    return [Case(name, functools.partial(run, Rowq(root), *setup, seconds)) for name, setup in SETUPS.items()]


def text(samples):
    def row(setup, load):
        figures = (samples.figure(setup, load, one) for one in ("server_cores", round_trips_per_job, "median_wait_ms"))
        return [load if setup == "PostgreSQL" else "", setup, *figures, samples.p99_wait(setup, load)]

    headings = ["load", "database", "database CPU, cores", "round trips per job", "median wait, ms", "p99 wait, ms"]
    return f"""\
Behind a pooler in transaction mode, and on MySQL, workers get no notifications, and so they poll. The CPU is that of
the database, without PgBouncer's.

{table(headings, [row(setup, load) for load in (FEW, MANY) for setup in SETUPS], text_columns=2)}"""
