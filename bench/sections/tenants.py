"""What a few troublesome partition keys, and very many that wait, cost the other keys."""

# mypy: allow-untyped-calls
# The harness has no annotations.

import functools
import time
from collections.abc import Iterator
from pathlib import Path

from harness.databases import SERVER_NAMES
from harness.drawing import table
from harness.samples import Case, Figure, Samples, cpu_ms_per_job
from harness.systems import Rowq
from harness.workloads import Fleet

QUESTION = "Can one customer harm the others?"

CALM, TROUBLE, WAITING = "no trouble", "trouble", "and 100,000 keys that wait"
CASES = {
    f"{SERVER_NAMES[server]}, {feature}": (server, feature)
    for server in ("postgres", "mariadb")
    for feature in ("order", "fairness")
}
RATE = 80  # at 200 jobs/s, MariaDB and its clients would saturate two cores
FULL_SECONDS = 5  # a shorter run is a smoke test, and gets smaller tables


def add_waiting_keys(fleet: Fleet, first: int, last: int) -> None:
    """Gives each key a job that is due in an hour and, under order, a due one behind that."""
    if fleet.database.server == "postgres":
        numbers, hour = f"generate_series({first}, {last}) AS seq", "now() + interval '1 hour'"
    else:
        numbers, hour = f"seq_{first}_to_{last}", "UTC_TIMESTAMP() + INTERVAL 1 HOUR"
    for due_at in [hour, "'2020-01-01'"][: 2 if fleet.settings["feature"] == "order" else 1]:
        fleet.database.sql(f"""
            INSERT INTO rowq_jobs (queue, kind, payload, partition_key, retry_after)
            SELECT 'q0', 'work', '{{}}', concat('trouble: waits ', seq), {due_at} FROM {numbers}""")


def wait_for_first_pass(fleet: Fleet) -> float:
    """Returns the seconds until the database uses less than half a core."""
    began = time.monotonic()

    def is_calm() -> bool:
        before = fleet.database.cpu_seconds()
        time.sleep(2)
        return bool(fleet.database.cpu_seconds() - before < 1)

    fleet.wait_until(is_calm)
    return time.monotonic() - began


def measure(system: Rowq, server: str, feature: str, seconds: int) -> dict[str, dict[str, object]]:
    """Returns the figures before the trouble, and after each of its two stages."""
    scale = 1 if seconds >= FULL_SECONDS else 100
    with Fleet(system, server, feature=feature, keys=10_000) as fleet:
        cli = system.cli(fleet.url)
        fleet.run([*cli, "limit", "--queue", "q0", "--per-partition-key", "--concurrency", 2])
        fleet.start()
        figures = {CALM: fleet.under_arrivals(RATE, seconds, 3 * seconds)}

        fleet.run([*cli, "pause", "--partition-key", "trouble: paused"])
        fleet.run(
            [*cli, "limit", "--queue", "q0", "--partition-key", "trouble: rate", "--rate", "1/s"]
        )
        add_waiting_keys(fleet, 1, 2_000)
        for key, jobs in {
            "paused": 1_000,
            "rate": 1_000,
            "hangs": 1_000,
            "floods": 1_000_000 // scale,
        }.items():
            system.fill(fleet, jobs=jobs, key=f"trouble: {key}", **fleet.settings)
        figures[TROUBLE] = fleet.under_arrivals(RATE, seconds, 3 * seconds)

        add_waiting_keys(fleet, 2_001, 2_000 + 98_000 // scale)
        fleet.database.analyze()
        first_pass = {"first_pass_seconds": wait_for_first_pass(fleet)}
        return figures | {WAITING: fleet.under_arrivals(RATE, seconds, 3 * seconds) | first_pass}


def cases(root: Path, seconds: int) -> Iterator[Case]:
    """One run each, because filling the table takes minutes."""
    for name, (server, feature) in CASES.items():
        yield Case(name, functools.partial(measure, Rowq(root), server, feature, seconds), rounds=1)


def text(samples: Samples) -> str:
    """Returns the section's Markdown."""

    def row(name: str, load: str) -> list[object]:
        waits = samples.figure(name, load, "median_wait_ms"), samples.p99_wait(name, load)
        return [name, load, *waits, samples.figure(name, load, cpu_ms_per_job)]

    passes = (samples.by_round(name, WAITING, "first_pass_seconds")[1] for name in CASES)
    first_pass = Figure.of(list(passes))
    head = ["queue", "stage", "median wait, ms", "p99 wait, ms", "database CPU per job, ms"]
    rows = [row(name, load) for name in CASES for load in (CALM, TROUBLE, WAITING)]
    return f"""\
The fleet gets {RATE} jobs/s for 10,000 partition keys, each with a concurrency of 2. Then the
*trouble* begins: one more key has pushed a million jobs, 2,000 wait for an hour, one is paused, one
is at its rate, and one has handlers that hang. The waits are those of the healthy keys. Each figure
is from a single run of 15 s. The last stage begins when all 16 processes have read the new keys,
which has taken {first_pass} s more than their insert. Healthy jobs wait for that too.

{table(head, rows, text_columns=2)}"""
