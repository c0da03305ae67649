import functools

from harness.databases import SERVER_NAMES
from harness.drawing import table
from harness.samples import Case
from harness.systems import Rowq, RowqWithoutHistory
from harness.workloads import WORKERS, Peak, peak_of

QUESTION = "Which claim strategy, and which database?"

STRATEGIES = {"lease": "lease", "row_lock": "row lock", "advisory": "advisory lock"}
CELLS = [(server, claim) for server in SERVER_NAMES for claim in STRATEGIES]
SHORT_JOB_WORKERS, SHORT_JOB_MS = 64, 20


def baseline(root, server, claim):
    def start(trial, jobs):
        settings = f"claim={claim}", f"workers={WORKERS}", f"jobs={jobs}"
        over_tcp = "env", f"ROWQ_TEST_{server.upper()}={trial.url}"  # as rowq connects
        trial.spawn([*over_tcp, root / "build/benchmarks/bench/baseline", "work", server, *settings], ends_with_input=True)

    return Peak(start, server)


def run(load, peak, seconds):
    return {load: peak(seconds)}


def cases(root, seconds):
    for server, claim in CELLS:
        short_jobs = {"workers": SHORT_JOB_WORKERS, "handler_ms": SHORT_JOB_MS, "delay_ms": 2 * (server != "sqlite")}
        for system, load, peak in (
            ("rowq", "20 ms", peak_of(Rowq(root), server, claim=claim, **short_jobs)),
            ("rowq", "peak", peak_of(RowqWithoutHistory(root), server, claim=claim, feature="no_delivery")),
            ("baseline loop", "peak", baseline(root, server, claim)),
        ):
            measure = functools.partial(run, f"{server}, {claim}, {load}", peak, seconds)
            yield Case(system, measure, rounds=3, is_rowq=system == "rowq")


def text(samples):
    def row(server, claim):
        short_jobs, peak = (f"{server}, {claim}, {load}" for load in ("20 ms", "peak"))
        return [
            SERVER_NAMES[server] if claim == "lease" else "",
            STRATEGIES[claim],
            samples.figure("rowq", short_jobs, "jobs_per_second"),
            samples.figure("rowq", peak, "jobs_per_second"),
            samples.ratio("rowq", "baseline loop", peak, "jobs_per_second"),
        ]

    headings = ["database", "strategy", "jobs/s of 20 ms", "peak, jobs/s", "peak, as a share of the baseline loop's"]
    return f"""\
In the first column, one process has {SHORT_JOB_WORKERS} workers whose handler sleeps for {SHORT_JOB_MS} ms, and the
server is 2 ms away. Without any overhead, it would run {SHORT_JOB_WORKERS * 1000 // SHORT_JOB_MS:,} jobs/s. For the
peak, it has 8 workers, an empty handler and no history, beside the server. SQLite runs inside the process.
That handler cannot take steps. Under row locks, one that can [costs a read for each job](../docs/guides/steps.md#limits).

A [baseline loop](baselines/baselines.hpp) is the same strategy without rowq, on a narrower table.
These figures have three rounds.

{table(headings, [row(*cell) for cell in CELLS], text_columns=2)}"""
