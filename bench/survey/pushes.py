"""How long one caller takes to push 1,000 jobs."""

# mypy: allow-untyped-calls
# The harness has no annotations.

import base64
import os
import shlex
from collections.abc import Iterator

from harness import ROOT
from harness.databases import SERVER_NAMES
from harness.systems import NodePeer, Rowq
from harness.trial import Trial

from .gap import Gap
from .interfaces import CPP, PYTHON, Django, ms_of
from .tables import SIZES

BATCHES = {"100 bytes": 500, "64 KiB": 100, "1 MiB": 10}


def push_ms(system: Rowq, server: str = "postgres", **settings: object) -> float:
    with Trial(server) as trial:
        system.init(trial, **settings)
        system.push(trial, **settings)
        trial.wait_for_jobs()
        return float(1e6 / max(trial.measure(0, 1)["jobs_per_second"], 1))


def lines_ms(jobs: int, size: int) -> float:
    with Trial() as trial:
        CPP.init(trial)
        line = base64.b64encode(os.urandom(size * 3 // 4)) + b"\n"
        (trial.folder / "lines").write_bytes(line * jobs)
        push = shlex.join(map(str, [*CPP.cli(trial.url), "push", "--lines"]))
        return 1000 * ms_of(trial, ["sh", "-c", f"{push} <lines >/dev/null"]) / jobs


def gaps() -> Iterator[Gap]:
    interfaces = {"C++": CPP, "Python": PYTHON, "Django": Django(ROOT)}
    for name, size in SIZES.items():
        for batch in (1, BATCHES[name]):
            load = f"{name}, {batch} at once"
            peer = push_ms(NodePeer(ROOT, "graphile-worker"), batch=batch, bytes=size)
            for interface, system in interfaces.items():
                if batch == 1 or interface != "Django":  # which has no such call
                    ms = push_ms(system, batch=batch, bytes=size)
                    yield Gap(f"push from {interface}, {load}", ms, "graphile-worker", peer)
        ms = lines_ms(min(50_000, 50_000_000 // size), size)
        yield Gap(f"push --lines, {name}", ms, "graphile-worker", peer)

    for batch, features in ((1, ["order", "unique", "results"]), (500, ["order", "results"])):
        plain = {server: push_ms(CPP, server, batch=batch) for server in SERVER_NAMES}
        for server, ms in plain.items():
            place = f"push from C++ to {SERVER_NAMES[server]}, {batch} at once"
            if server != "postgres":
                yield Gap(place, ms, "PostgreSQL", plain["postgres"])
            for feature in features * (server != "mysql"):  # which has the SQL of MariaDB
                with_feature = push_ms(CPP, server, batch=batch, feature=feature)
                yield Gap(f"{place}, {feature}", with_feature, "a plain push", ms)
