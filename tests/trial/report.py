#!/usr/bin/env python3
"""Prints the verdict. To judge a saved record again: tests/trial/report.py build/trial/run"""

import json
import re
import sys
import textwrap
from collections import Counter
from pathlib import Path

import bounds
from checker import Checker


def show(folder):
    """Returns the exit status."""
    record = json.loads((folder / "record.json").read_text())
    print()
    summarise(record)
    print()
    passed = [judge(name, list(found)) for name, found in Checker(record).checks().items()]
    for name, measure in (
        ("connections", bounds.connections),
        ("sessions with a stalled commit", bounds.stalled_sessions),
        ("memory in MiB", bounds.memory),
        ("rows at rest", bounds.rows),
    ):
        values = list(measure(record))
        texts = [f"{one.name} {one.value:.0f}/{one.limit}".replace(" ", "\xa0") for one in values]
        excess = [text for one, text in zip(values, texts, strict=True) if one.value > one.limit]
        passed.append(judge(f"{name}: {', '.join(texts)}", excess))
    print("\nMost frequent warnings and errors:")
    for text, count in complaints(record["log"]).most_common(5):
        print(f"{count:6}  {text[:110]}")
    print(f"\nThe trial has {'passed' if all(passed) else 'FAILED'}. See {folder} for the logs.")
    return 0 if all(passed) else 1


def judge(name, violations):
    line = textwrap.fill(name, 112, subsequent_indent=" " * 6)
    print("FAIL " if violations else "ok   ", line.replace("\xa0", " "))
    for violation in violations[:3]:
        print(f"      - {violation}")
    if len(violations) > 3:
        print(f"      - and {len(violations) - 3} more")
    return not violations


def summarise(record):
    def counted(names):
        return ", ".join(f"{name} ({count})" for name, count in Counter(names).items())

    def repeats(keys):
        return len(keys) - len(set(keys))

    tables, calls = record["tables"], record["calls"]
    done = [(call["order"], call["action"]) for call in calls if call["status"] == 200]
    cpu = {one["pid"]: one["cpu"] for sample in record["samples"] for one in sample["processes"]}
    cores = sum(cpu.values()) / (record["rest"]["time"] - record["start"])
    print(f"length   {record['end'] - record['start']:.0f} s; the shop has used {cores:.2f} cores")
    faults = counted(fault["name"] for fault in record["faults"])
    print(textwrap.fill(f"faults   {faults}", 118, subsequent_indent=" " * 9))
    print(f"orders   {counted(order['answer'] for order in record['orders'])}")
    print(f"sagas    {counted(order['state'] for order in tables['order'])}")
    print(
        f"effects  {len(tables['entry'])} entries, {len(tables['tick'])} scheduled runs, "
        f"{len(calls)} calls ({repeats(done)} repeated), {len(record['events'])} events "
        f"({repeats([event['id'] for event in record['events']])} repeated)"
    )


def complaints(lines):
    """Counts rowq's warnings and errors, without what differs between their repetitions."""
    found = (re.search(r"(?:warning|error|ERROR rowq): (?!\w+: error)(.*)", line) for line in lines)
    texts = (re.sub(r'postgresql://\S+|table "\w+".*?; ', "", match[1]) for match in found if match)
    return Counter(" ".join(re.sub(r"\d+", "N", text).split()) for text in texts)


if __name__ == "__main__":
    sys.exit(show(Path(sys.argv[1])))
