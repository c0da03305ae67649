"""The raw data, and the statistics that the page and the comparison take from it.

A *sample* has the figures of one system under one load in one round.
"""

import collections
import json
import statistics
from dataclasses import dataclass
from typing import Callable, NamedTuple

MIN_JOBS_FOR_P99 = 1_000


@dataclass(frozen=True)
class Case:
    """What takes turns with the others in each round. `run()` returns the figures of each load, by its name."""

    system: str
    run: Callable[[], dict]
    rounds: int = 5
    is_rowq: bool = True


def number(value):
    """Three significant digits are more than any figure here has."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:.3f}".rstrip("0").rstrip(".")


class Figure(NamedTuple):
    median: float
    low: float
    high: float

    @classmethod
    def of(cls, values):
        return cls(statistics.median(values), min(values), max(values)) if values else None

    def __str__(self):
        median, low, high = map(number, self)
        return median if low == high else f"{median} ({low}–{high})"


def cpu_ms_per_job(sample):
    return 1000 * sample["server_cores"] / sample["jobs_per_second"]


def round_trips_per_job(sample):
    return sample["round_trips_per_second"] / sample["jobs_per_second"]


class Samples:
    """Wherever a `figure` is asked for, it is the name of one in the samples, or a function of a sample."""

    def __init__(self, samples=()):
        self.all = list(samples)

    @classmethod
    def read(cls, path):
        return cls(map(json.loads, path.read_text().splitlines()))

    def write(self, path):
        path.write_text("".join(json.dumps(sample, separators=(",", ":")) + "\n" for sample in self.all))

    def add(self, system, round_number, figures_by_load):
        for load, figures in figures_by_load.items():
            self.all.append({"system": system, "load": load, "round": round_number} | figures)

    def systems(self, load):
        return list(dict.fromkeys(sample["system"] for sample in self.all if sample["load"] == load))

    def of(self, system, load):
        return [sample for sample in self.all if (sample["system"], sample["load"]) == (system, load)]

    def by_round(self, system, load, figure):
        read = figure if callable(figure) else lambda sample: sample.get(figure)
        values = {sample["round"]: read(sample) for sample in self.of(system, load)}
        return {round_number: value for round_number, value in values.items() if value is not None}

    def figure(self, system, load, figure):
        return Figure.of(self.by_round(system, load, figure).values())

    def ratio(self, system, other, load, figure):
        """Compares only runs of the same round, because the machine's speed changes between rounds."""
        own, others = (self.by_round(one, load, figure) for one in (system, other))
        return Figure.of([own[round_number] / others[round_number] for round_number in own.keys() & others.keys()])

    def p99_wait(self, system, load):
        """Pools the rounds. Returns None if they have too few jobs."""
        counts = collections.Counter()
        for sample in self.of(system, load):
            counts.update(dict(sample.get("waits_ms", ())))
        waits = sorted(counts.elements())
        return waits[(len(waits) * 99 + 99) // 100 - 1] if len(waits) >= MIN_JOBS_FOR_P99 else None


def differences(before, after):
    """Yields the system, load, name and both values of each figure whose ranges are apart, and whose medians differ
    by more than 10 %."""
    first_of_each = {(sample["system"], sample["load"]): sample for sample in reversed(after.all)}
    for (system, load), sample in reversed(first_of_each.items()):
        for name in (name for name in sample if name not in ("system", "load", "round", "waits_ms")):
            old, new = (samples.figure(system, load, name) for samples in (before, after))
            if old and (new.low > old.high or new.high < old.low) and abs(new.median - old.median) > 0.1 * old.median:
                yield system, load, name, old, new
