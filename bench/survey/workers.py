"""How long workers with an empty handler take for 1,000 jobs of a backlog."""

# mypy: allow-untyped-calls
# The harness has no annotations.

import time
from collections.abc import Callable, Iterator
from functools import partial

from harness import ROOT
from harness.databases import SERVER_NAMES
from harness.systems import Celery, NodePeer, PlainLoop, Rowq
from harness.trial import Trial
from harness.workloads import WORKERS, whole_backlog

from .gap import Gap
from .interfaces import CPP, NODE, PYTHON, BareHttp, Django, Http, ms_of, nats_stream
from .pushes import push_ms
from .tables import SIZES, in_seconds, insert, numbered

SECONDS = 2
BACKLOGS = {"100 bytes": 60_000, "64 KiB": 4_000, "1 MiB": 250}
Fill = Callable[[Trial], object]


def drain_ms(
    system: Rowq, jobs: int, server: str = "postgres", fill: Fill | None = None, **settings: object
) -> float:
    """Measures from the first job, so that the start of the processes does not count."""
    with Trial(server) as trial:
        system.init(trial, **settings)
        fill(trial) if fill else system.fill(trial, jobs=jobs, **settings)
        system.work(trial, workers=WORKERS, **settings)
        trial.wait_for_jobs()
        # Django's other processes are still importing it when the first runs jobs.
        warm_up = SECONDS if isinstance(system, Django) else 0
        began = time.time() + warm_up
        end = time.monotonic() + warm_up + SECONDS
        trial.wait_until(
            lambda: time.monotonic() > end or sum(one.jobs for one in trial.notes()) > 0.9 * jobs
        )
        notes = [note for note in trial.notes() if note.jobs]
        first, *others = [note for note in notes if warm_up and note.time > began] or notes
        seconds = (others[-1].time if others else time.time()) - first.time
        return float(1e6 * seconds / max(sum(note.jobs for note in others), 1))


def cli_ms(arguments: list[object], jobs: int, size: int) -> float:
    with Trial() as trial:
        CPP.init(trial)
        CPP.fill(trial, jobs=jobs, bytes=size)
        command = [*CPP.cli(trial.url), *arguments, "--queue", "q0", "--drain"]
        return 1000 * ms_of(trial, command) / jobs


def xargs_ms(jobs: int, size: int) -> float:
    with Trial("sqlite") as trial:
        (trial.folder / "payload").write_text("x" * size)
        loop = f"seq {jobs} | xargs -P {WORKERS} -n 1 sh -c 'cat <payload >/dev/null'"
        return 1000 * ms_of(trial, ["sh", "-c", loop]) / jobs


def gaps() -> Iterator[Gap]:
    """Each interface with each size of payload."""
    for name, size in SIZES.items():
        jobs = BACKLOGS[name]
        few = min(jobs, 1_500)

        def drain(system: Rowq, jobs: int = jobs, size: int = size) -> float:
            return drain_ms(system, jobs, bytes=size)

        peer, cpp, loop, node = (
            1e6 / whole_backlog(system, jobs, bytes=size)["jobs_per_second"]
            for system in (NodePeer(ROOT, "graphile-worker"), CPP, PlainLoop(ROOT), NODE)
        )
        celery = drain(Celery(ROOT), few)
        yield Gap(f"C++, {name}", cpp, "graphile-worker", peer)
        yield Gap(f"C++, {name}", cpp, "the plain loop", loop)
        yield Gap(f"Node.js, {name}", node, "graphile-worker", peer)
        yield Gap(f"Python, {name}", drain(PYTHON), "Celery", celery)
        yield Gap(f"Django, {name}", drain(Django(ROOT), few), "Celery", celery)
        yield Gap(
            f"HTTP, {name}", drain(Http(ROOT)), "C++ and bare calls", cpp + drain(BareHttp(ROOT))
        )
        command = cli_ms(["work", "--exec", "cat >/dev/null", "--workers", WORKERS], few, size)
        yield Gap(f"commands, {name}", command, "C++ and xargs", cpp + xargs_ms(few, size))
        if name != "1 MiB":  # the limit of NATS
            with nats_stream("survey") as url:
                relay = cli_ms(["relay", "--to", url, "--topic", "survey"], jobs // 3, size)
            yield Gap(f"relay to NATS, {name}", relay, "C++", cpp)


def feature_ms(system: Rowq, server: str, feature: str) -> float:
    jobs = 40_000

    def fill(trial: Trial) -> None:
        keys = {"partition_key": numbered(trial, "key ", 1_000)}
        unique = {"unique_key": numbered(trial, "key ", jobs), "unique_slot": "0"}
        insert(trial, jobs, **{"order": keys, "fairness": keys, "unique": unique}.get(feature, {}))

    if feature == "results":
        return drain_ms(system, jobs // 2, server, feature=feature)
    return drain_ms(system, jobs, server, fill, feature=feature, steps=int(feature == "a step"))


def gaps_of_features() -> Iterator[Gap]:
    """Each feature against the plain queue, with the same interface and database."""
    shared = ["order", "unique", "results", "a step"]
    cases = [("Node.js", NODE, "postgres", shared), ("Python", PYTHON, "postgres", shared)]
    in_cpp = [*shared, "fairness", "limit", "retries"]
    cases += [("C++", CPP, server, in_cpp) for server in SERVER_NAMES]
    on_postgres = feature_ms(CPP, "postgres", "none")
    for name, system, server, features in cases:
        place = f"{name} on {SERVER_NAMES[server]}"
        plain = feature_ms(system, server, "none")
        push = push_ms(CPP, server, batch=1)
        if server != "postgres":
            yield Gap(place, plain, "PostgreSQL", on_postgres)
        for feature in features:
            ms = feature_ms(system, server, feature)
            if feature == "a step":  # which its worker has to commit
                yield Gap(f"{place}, {feature}", ms, "the plain queue and a push", plain + push)
            else:
                yield Gap(f"{place}, {feature}", ms, "the plain queue", plain)


def burst_ms(server: str) -> float:
    """The jobs become due beside an idle worker. Measures from that time."""
    jobs, lead = 20_000, 3
    with Trial(server) as trial:
        CPP.init(trial)
        CPP.work(trial, workers=WORKERS)
        due = time.time() + lead
        insert(trial, jobs, retry_after=in_seconds(lead))
        trial.wait_until(lambda: sum(note.jobs for note in trial.notes()) > 0.9 * jobs)
        notes = trial.notes()
        return float(1e6 * (notes[-1].time - due) / sum(note.jobs for note in notes))


def gaps_of_tables() -> Iterator[Gap]:
    """Each shape of a table against a small one."""
    small = BACKLOGS["100 bytes"]

    def behind_urgent_jobs(trial: Trial) -> None:
        insert(trial, small, priority="-1", retry_after=in_seconds(86_400))
        insert(trial, small)

    def in_queues(trial: Trial) -> None:
        insert(trial, small, queue=numbered(trial, "q", 200))

    for server in ("postgres", "mariadb", "sqlite"):
        drain = partial(drain_ms, CPP, server=server)
        many = partial(insert, jobs=1_000_000)
        expired = partial(many, attempt="2", locked_until=in_seconds(-60))
        plain = drain(small, fill=partial(insert, jobs=small))
        for name, ms in {
            "a million jobs": drain(1_000_000, fill=many),
            "a million expired leases": drain(1_000_000, fill=expired),
            "200 queues": drain(small, fill=in_queues, queues=200),
            "60,000 urgent jobs for tomorrow": drain(small, fill=behind_urgent_jobs),
            "20,000 jobs due at once": burst_ms(server),
        }.items():
            yield Gap(f"C++ on {SERVER_NAMES[server]}, {name}", ms, "a small table", plain)
