import functools

from harness.drawing import Panel, chart, table
from harness.samples import Case
from harness.systems import NODE_PEERS, Celery, NodePeer, PlainLoop, Rowq, RowqInNode, RowqInPython, RowqWithoutHistory
from harness.trial import Trial
from harness.workloads import peak_of, whole_backlog

QUESTION = "How fast is one process?"

LANGUAGES = "C++", "Node.js", "Python"
LARGE, LARGE_JOBS, PEER = "64 KiB", 6_000, "graphile-worker"
BATCHES = {"single pushes": 1, "bulk pushes": 500}


def consume(language, peak, seconds):
    return {language: peak(seconds)}


def consume_large(system):
    return {LARGE: whole_backlog(system, LARGE_JOBS, bytes=64 << 10)}


def push(system, seconds):
    figures = {}
    for load, batch in BATCHES.items():
        with Trial() as trial:
            system.init(trial)
            system.push(trial, batch=batch)
            trial.wait_for_jobs()
            figures[load] = trial.measure(1, seconds)
    return figures


def cases(root, seconds):
    peers = {name: NodePeer(root, name) for name in NODE_PEERS}
    consumers = {
        "C++": {"rowq": Rowq(root), "rowq, no history": RowqWithoutHistory(root), "plain loop": PlainLoop(root)},
        "Node.js": {"rowq, 1 process": RowqInNode(root, 1), "rowq, 8 processes": RowqInNode(root, 8)} | peers,
        "Python": {"rowq, 8 processes": RowqInPython(root), "rowq, 8 threads": RowqInPython(root, threads=8),
                   "Celery, 8 processes": Celery(root)},
    }
    producers = {"rowq, C++": Rowq(root), "rowq, Python": RowqInPython(root)} | peers | {"Celery": Celery(root)}
    runs = [(name, functools.partial(consume, language, peak_of(system), seconds))
            for language, systems in consumers.items() for name, system in systems.items()]
    large = {"rowq, C++": Rowq(root), "rowq, Node.js": RowqInNode(root, 1), PEER: peers[PEER]}
    runs += [(name, functools.partial(consume_large, system)) for name, system in large.items()]
    runs += [(name, functools.partial(push, system, seconds)) for name, system in producers.items()]
    return [Case(name, run, is_rowq=name.startswith("rowq")) for name, run in runs]


def panels(samples):
    """Returns one for each language."""
    return [
        Panel(f"Peak with an empty handler in {language}", "jobs/s with 8 workers; more is better",
              {one: samples.figure(one, language, "jobs_per_second") for one in samples.systems(language)})
        for language in LANGUAGES
    ]


def plots(samples):
    cpp, node, python = panels(samples)
    return {"peak": chart([[node, python], [cpp]])}


def text(samples):
    consumers = [[language if index == 0 else "", one, samples.figure(one, language, "jobs_per_second")]
                 for language in LANGUAGES for index, one in enumerate(samples.systems(language))]
    large = [[one, samples.figure(one, LARGE, "jobs_per_second")] for one in samples.systems(LARGE)]
    producers = [[one, *(samples.figure(one, load, "jobs_per_second") for load in BATCHES)]
                 for one in samples.systems("single pushes")]
    return f"""\
Eight workers with an empty handler run a backlog. This measures only a queue's overhead, which a real handler
usually exceeds. For Node.js and Python, rowq claims in one process, and sends the jobs to the handlers' processes.

![Bar charts of the peak with handlers in Node.js, Python and C++](results/peak.svg)

{table(["handler", "system", "jobs/s"], consumers, text_columns=2)}
With payloads of {LARGE}, the time is that for a whole backlog of {LARGE_JOBS:,} jobs.

{table(["system", "jobs/s"], large)}
One caller pushes, and waits for each commit. Celery waits only for Redis, which writes nothing to the disk.

{table(["system", "jobs/s, one by one", "jobs/s, 500 at once"], producers)}"""
