import functools

from harness.drawing import Panel, chart, table
from harness.samples import Case
from harness.systems import NODE_PEERS, NodePeer, PlainLoop, Rowq
from harness.workloads import FLEET_CAPACITY, PROCESSES, Fleet

QUESTION = "What does a fleet cost my database, and how long do jobs wait?"

IDLE, LIGHT, STEADY, TEN_QUEUES, BACKLOG = "idle", "5 jobs/s", "200 jobs/s", "200 jobs/s in ten queues", "a backlog"
OFFERED = {STEADY: 200, TEN_QUEUES: 200, BACKLOG: FLEET_CAPACITY}


def run(system, seconds, **settings):
    """One fleet meets four loads in turn, because starting it takes as long as a measurement."""
    with Fleet(system, **settings) as fleet:
        fleet.start()
        figures = {
            IDLE: fleet.measure(4, seconds),
            LIGHT: fleet.under_arrivals(5, 2, 2 * seconds),
            STEADY: fleet.under_arrivals(200, 4, seconds),
            BACKLOG: fleet.under_backlog(3, seconds),
        }
    with Fleet(system, queues=10, **settings) as fleet:
        fleet.start()
        return figures | {TEN_QUEUES: fleet.under_arrivals(200, 4, seconds)}


def cases(root, seconds):
    systems = {"rowq": Rowq(root), "plain loop": PlainLoop(root)} | {name: NodePeer(root, name) for name in NODE_PEERS}
    for name, system in systems.items():
        yield Case(name, functools.partial(run, system, seconds), is_rowq=name == "rowq")
        if name == "pg-boss":  # neither of its settings is better under every load
            yield Case("pg-boss, polling", functools.partial(run, system, seconds, polls=1), is_rowq=False)


def label(samples, system, load):
    """Marks a system that has run less than nine tenths of the load."""
    is_behind = samples.figure(system, load, "jobs_per_second").median < 0.9 * OFFERED.get(load, 0)
    return f"{system} (behind)" if is_behind else system


def panels(samples, load):
    def bars(figure):
        return {label(samples, one, load): samples.figure(one, load, figure) for one in samples.systems(load)}

    # The wait of a system that is behind grows without limit, and its bar would flatten all others.
    waits = {name: None if name.endswith("(behind)") else wait for name, wait in bars("median_wait_ms").items()}
    title = f"A fleet with {load}"
    return [
        Panel(f"{title}: database CPU", "cores; less is better", bars("server_cores")),
        Panel(f"{title}: median wait", "ms from the push to the start; less is better", waits),
    ]


def plots(samples):
    return {"fleet": chart([panels(samples, load) for load in (LIGHT, STEADY)])}


def text(samples):
    def row(system, load):
        figure = functools.partial(samples.figure, system, load)
        return [
            load if system == "rowq" else "",
            label(samples, system, load),
            None if load == IDLE else figure("jobs_per_second"),
            figure("server_cores"),
            figure(lambda sample: sample["connections"] / PROCESSES),
            figure("round_trips_per_second"),
            figure("median_wait_ms"),
            samples.p99_wait(system, load),
        ]

    headings = ["load", "system", "jobs/s", "database CPU, cores", "connections per process", "round trips/s",
                "median wait, ms", "p99 wait, ms"]
    rows = [row(one, load) for load in (IDLE, LIGHT, STEADY, TEN_QUEUES, BACKLOG) for one in samples.systems(load)]
    return f"""\
A fleet is 16 processes of 8 workers, whose handlers sleep for 100 to 300 ms. It can run {FLEET_CAPACITY} jobs/s.
Jobs are pushed one by one, at random times. The database's CPU includes those pushes, but the round trips do not.
The handlers of rowq and the plain loop are in C++, and the others in Node.js. A system that is *behind* has run less than
nine tenths of its load.

![Bar charts of the database's CPU and the median wait, at 5 and at 200 jobs per second](results/fleet.svg)

Under steady traffic, rowq and graphile-worker let jobs gather and claim them together, which trades some wait for CPU.

{table(headings, rows, text_columns=2)}
In ten queues, rowq and graphile-worker share the 8 workers of a process. The others have one worker for each queue.
pg-boss has two rows, because neither setting is better under every load. With notifications, it runs a batch of up
to 8 jobs at once, and waits for the slowest before it fetches again.
"""
