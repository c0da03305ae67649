import functools

from harness.drawing import table
from harness.samples import Case, cpu_ms_per_job
from harness.systems import Rowq, RowqWithoutHistory
from harness.workloads import Fleet

QUESTION = "What does a feature cost?"

LOAD, PLAIN = "200 jobs/s", "the plain queue"
FEATURES = {
    PLAIN: "none",
    "order by key, with 1,000 keys": "order",
    "fairness among 1,000 keys": "fairness",
    "a concurrency limit of 100": "limit",
    "a unique key for each job": "unique",
    "a result of 100 bytes": "results",
    "1 % of the jobs fail once": "retries",
    "no history": "no_history",
}


def run(root, feature, seconds):
    with Fleet((RowqWithoutHistory if feature == "no_history" else Rowq)(root), feature=feature) as fleet:
        fleet.start()
        return {LOAD: fleet.under_arrivals(200, 4, seconds)}


def cases(root, seconds):
    return [Case(name, functools.partial(run, root, feature, seconds)) for name, feature in FEATURES.items()]


def text(samples):
    def row(name):
        ratio = None if name == PLAIN else samples.ratio(name, PLAIN, LOAD, cpu_ms_per_job)
        return [name, samples.figure(name, LOAD, cpu_ms_per_job), ratio, samples.figure(name, LOAD, "median_wait_ms")]

    headings = ["feature", "database CPU per job, ms", "as a multiple of the plain queue's", "median wait, ms"]
    return f"""\
The fleet gets 200 jobs/s, and uses one feature at a time. The CPU includes the pushes.

{table(headings, map(row, FEATURES))}"""
