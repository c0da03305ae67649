"""Writes RESULTS.md and its plots. They follow from the raw data alone."""

import datetime
import json
import os
import re
import subprocess
from pathlib import Path

from sections import SECTIONS, fleet, peak

from . import ROOT
from .databases import SERVER_NAMES, server_version
from .drawing import chart, table
from .samples import Samples
from .systems import Rowq

NPM_PACKAGES = {"graphile-worker": "graphile-worker", "pg-boss": "pg-boss", "BullMQ": "bullmq", "DBOS": "@dbos-inc/dbos-sdk"}

# The language of its handlers, its settings, and what it keeps of a finished job.
SYSTEMS = {
    "rowq": ("C++, unless a row names another", "defaults: leases, the standard table", "a record in its history"),
    "plain loop": ("C++", "[one statement per process](baselines/plain_loop.cpp) every 200 ms; no retries or renewals",
                   "the same record"),
    "graphile-worker": ("Node.js", "a local queue, batched completions and, in a fleet, a `refetchDelay` of 200 ms", "nothing"),
    "pg-boss": ("Node.js", "notifications and batches of 8 that run at once; or 8 loops that poll every 0.5 s; for the peak, "
                "batches of 500", "its row"),
    "BullMQ": ("Node.js", "its backend for PostgreSQL, with one pool for each process", "its events, up to 10,000"),
    "DBOS": ("Node.js", "direct calls, a connection for each", "its status and steps"),
    "Celery": ("Python", "prefork, late acks and a prefetch of 64, on a Redis server that writes nothing to the disk", "nothing"),
}


def read_conditions(commit):
    """Returns what the page says about this machine and its software."""

    def output(*command):
        return subprocess.check_output([*map(str, command)], text=True).strip()

    def npm_version(package):
        return json.loads((own.script("node_modules") / package / "package.json").read_text())["version"]

    own = Rowq(ROOT)
    python = own.python_program("python")
    versions = {name: npm_version(package) for name, package in NPM_PACKAGES.items()} | {
        "rowq": output(own.cli("")[0], "--version").split()[1],
        "Celery": output(*python, "-c", "import celery; print(celery.__version__)"),
        "Node.js": output(own.node(), "--version").lstrip("v"),
        "Python": output(*python, "--version").split()[1],
    }
    versions |= {name: server_version(server) for server, name in SERVER_NAMES.items()}
    processor = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    machine = f"{os.cpu_count()} cores ({processor[1] if processor else os.uname().machine}) and {memory:.0f} GiB"
    return {"commit": commit, "date": str(datetime.date.today()), "machine": machine, "versions": versions}


def _introduction(conditions):
    return f"""\
# Benchmarks

`make bench` has written this page on {conditions["date"]}, at commit {conditions["commit"]}, from the
[raw data](results). The databases and all their clients shared one machine with {conditions["machine"]}.
Speeds differ between machines, so compare figures with each other.

Unless a section says otherwise, the database is PostgreSQL, and each commit waits for the disk. A figure is the median
of five rounds of at least 5 s, in which the systems take turns, followed by its range. A ratio compares runs of the same
round. A p99 pools the rounds, and is given only for 1,000 jobs or more. Each run has a new database, so most runs miss
periodic work, such as vacuum, checkpoints and a queue's own maintenance.
"""


def _systems(conditions):
    versions = conditions["versions"]
    rows = [[name, versions.get(name), *facts] for name, facts in SYSTEMS.items()]
    others = ", ".join(f"{name} {version}" for name, version in versions.items() if name not in SYSTEMS)
    return f"""\
## What was measured?
{table(["system", "version", "handlers", "settings", "keeps of a finished job"], rows, text_columns=5)}
The other versions: {others}. The servers have 128 MB of buffers, and neither PostgreSQL's JIT nor a binary log.
Clients connect by TCP, without TLS. [The programs](README.md#layout) have every other setting.
"""


def _overview(conditions, samples):
    cpp, node, python = peak.panels(samples["peak"])
    footnotes = [
        f"PostgreSQL {conditions['versions']['PostgreSQL']} with durable commits shares {conditions['machine']} with its "
        "clients. Celery uses Redis.",
        "A fleet is 16 processes of 8 workers, with jobs of 200 ms. rowq's handlers are in C++ there, and the peers' in Node.js.",
        "The plain loop is a yardstick, without retries or renewals. A system that is behind its load has no bar for its wait.",
        "rowq has its default settings. Bars are medians of five rounds, and lines their ranges. Each panel has its own scale.",
    ]
    return chart([fleet.panels(samples["fleet"], fleet.STEADY), [node, python], [cpp]], footnotes)


def write(folder):
    """Reads the raw data in `folder`/results."""
    results = folder / "results"
    conditions = json.loads((results / "conditions.json").read_text())
    samples = {name: Samples.read(results / f"{name}.jsonl") for name in SECTIONS}
    parts, plots = [_introduction(conditions)], {"overview": _overview(conditions, samples)}
    for name, section in SECTIONS.items():
        parts.append(f"## {section.QUESTION}\n{section.text(samples[name])}")
        if later := conditions.get("later", {}).get(name):
            parts.append(f"This section was measured later than the others, {later}.\n")
        plots |= section.plots(samples[name]) if hasattr(section, "plots") else {}
    (folder / "RESULTS.md").write_text("\n".join([*parts, _systems(conditions)]))
    for name, svg in plots.items():
        (results / f"{name}.svg").write_text(svg)
