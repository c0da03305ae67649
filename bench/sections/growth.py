import functools

from harness.drawing import table
from harness.samples import Case, cpu_ms_per_job
from harness.systems import Rowq
from harness.workloads import Fleet

QUESTION = "Does it stay fast?"

LOAD, SNAPSHOT = "200 jobs/s", "behind a snapshot"
SNAPSHOT_MINUTES = 10

# The feature of the table, and the rows that it has. The delayed jobs are more urgent than the due ones.
TABLES = {
    "500,000 delayed jobs": ("none", ("priority, retry_after", "-1, now() + interval '1 day'", 500_000)),
    "a million finished rows": ("done_jobs", ("processed_at", "now()", 1_000_000)),
}


def emptied(name):
    return f"without {name}"


def beside_rows(system, feature, rows, seconds):
    with Fleet(system, feature=feature) as fleet:
        if rows:
            columns, values, count = rows
            fleet.database.sql(f"""INSERT INTO rowq_jobs (queue, kind, payload, {columns})
                SELECT 'q0', 'work', '{{}}', {values} FROM generate_series(1, {count})""")
            fleet.database.analyze()
            fleet.database.sql("CHECKPOINT")
        fleet.start()
        return {LOAD: fleet.under_arrivals(200, 4, seconds)}


def behind_snapshot(system, minute):
    with Fleet(system, handler_ms=20) as fleet:
        fleet.start()
        system.arrive(fleet, rate=800)
        figures = {"before": fleet.measure(4, minute / 2)}
        fleet.database.session().ask("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        return figures | {f"minute {one}": fleet.measure(0, minute) for one in range(1, SNAPSHOT_MINUTES + 1)}


def cases(root, seconds):
    for name, (feature, rows) in TABLES.items():
        yield Case(emptied(name), functools.partial(beside_rows, Rowq(root), feature, None, seconds))
        yield Case(name, functools.partial(beside_rows, Rowq(root), feature, rows, seconds))
    yield Case(SNAPSHOT, functools.partial(behind_snapshot, Rowq(root), minute=12 * seconds), rounds=1)


def text(samples):
    def table_row(name):
        ratio = samples.ratio(name, emptied(name), LOAD, cpu_ms_per_job)
        return [name, samples.figure(name, LOAD, cpu_ms_per_job), ratio, samples.figure(name, LOAD, "median_wait_ms")]

    def snapshot_row(time):
        figures = (samples.figure(SNAPSHOT, time, one) for one in ("jobs_per_second", "server_cores", "median_wait_ms"))
        return [time, *figures, samples.p99_wait(SNAPSHOT, time)]

    tables = ["the table has", "database CPU per job, ms", "as a multiple of that without them", "median wait, ms"]
    snapshot = ["time", "jobs/s", "database CPU, cores", "median wait, ms", "p99 wait, ms"]
    return f"""\
The fleet gets 200 jobs/s in a table that has other rows too. The table with finished rows keeps each job that ends.

{table(tables, map(table_row, TABLES))}
While any transaction holds a snapshot, PostgreSQL cannot remove the rows of finished jobs. Here one does so for ten
minutes, while the fleet gets 800 jobs/s of 20 ms. This is a single run.

{table(snapshot, map(snapshot_row, ["before", "minute 1", "minute 2", "minute 5", "minute 10"]))}"""
