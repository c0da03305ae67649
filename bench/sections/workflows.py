import functools

from harness.drawing import table
from harness.samples import Case
from harness.systems import Dbos, Rowq, RowqInNode
from harness.workloads import peak_of

QUESTION = "How fast are workflows?"

LOAD, DBOS = "ten steps", "DBOS, Node.js"


def run(peak, seconds):
    return {LOAD: peak(seconds)}


def cases(root, seconds):
    systems = {"rowq, C++": Rowq(root), "rowq, Node.js": RowqInNode(root, 1), DBOS: Dbos(root, "DBOS")}
    return [Case(name, functools.partial(run, peak_of(system, steps=10), seconds), is_rowq=name != DBOS)
            for name, system in systems.items()]


def text(samples):
    def row(name):
        ratio = None if name == DBOS else samples.ratio(name, DBOS, LOAD, "jobs_per_second")
        return [name, samples.figure(name, LOAD, "jobs_per_second"), ratio]

    return f"""\
One process runs eight workflows at a time. Each has ten empty steps, whose values have 100 bytes. rowq takes them from
a backlog, so its figure leaves out the pushes. DBOS is called directly, so its figure leaves out a queue.

{table(["system", "workflows/s", "as a multiple of DBOS"], map(row, samples.systems(LOAD)))}"""
