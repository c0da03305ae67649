#!/usr/bin/env python3
"""option_names.py ROWQ: compares the option names of C++, the CLI and TOML with one list.

Each name is written once, so an option cannot get a second name without changing the list.
"""
import re
import subprocess
import sys
from pathlib import Path

HEADERS = Path(__file__).resolve().parents[2] / "include/rowq"
DOCS = HEADERS.parents[1] / "docs/reference"
ONLY_IN_CONFIG = {"backlog_refresh", "listen", "log_format", "password_command"}  # have no setter


def declared(heading):
    """The options of the generated reference, from this heading to its end."""
    text = (DOCS / "options.md").read_text().partition(f"## {heading}")[2]
    return set(re.findall(r"(?m)^\| `(\w+)`", text))


# For each subject: the interfaces, and the options that exactly these have.
NAMES = {
    "worker": {
        "c++ cli toml": " ".join(declared("Connections") - ONLY_IN_CONFIG),
        "c++ toml": "max_workers priority sql weight",
        "c++ cli": "drain",
        # In C++, these are arguments or part of the handler.
        "cli toml": """all_queues ca_file db exec headers kind post queue row_json secret_file table
            success_statuses with_parents resident processes max_jobs max_memory kill_after """ + " ".join(ONLY_IN_CONFIG),
        "c++": """batch_bytes clock middleware observer on_decode_error on_failure password
            destination_error readiness_check use_control_tables""",
        "cli": "config dry_run id json lock_key nowait quiet verbose version",
        "toml": """cwd db_env defaults env limit relay retry_statuses route schedule
            secret_env subscription worker_pool""",
    },
    "kind": {
        "c++ toml": "aliases on_death " + " ".join(declared("Kinds")),
        "c++": "middleware",
        "toml": """ca_file cwd env exec headers name post retry_statuses secret_env secret_file
            success_statuses with_parents resident processes max_jobs max_memory kill_after
            on_death_queue""",
    },
    "schedule": {
        "c++ cli toml": """columns cron every expires headers kind max_missed missed overlap partition_key
            priority queue time_zone""",
        "c++ toml": "name payload",
        "toml": "route table",
    },
    "limit": {
        "c++ cli toml": "burst concurrency partition_key per_partition_key queue rate",
        "c++": "jobs period",
        "cli": "delete",
        "toml": "route table",
    },
    "table": {
        "c++ toml": """attempt created_at due_at errors failed_at header_columns headers
            finished_at started_at
            isolation kind last_error lock_key locked_at locked_by locked_until null_queue order
            order_by partition_key payload priority processed_at queue status unique_key where""",
        "c++": "implicit_header_column row_json",
        "toml": "id name question",
    },
}

# A flag or method that adds one element is the singular of its list.
PLURALS = {"alias": "aliases", "column": "columns", "header": "headers",
           "header_column": "header_columns"}


def rowq(*arguments, text=""):
    done = subprocess.run([sys.argv[1], *arguments], input=text, capture_output=True, text=True)
    return done.stdout + done.stderr


def setters(header, name):
    return re.findall(rf"(?m)^    (?:\S+ constexpr )?{name}&? (?!with\b)(\w+)\(",
                      (HEADERS / header).read_text())


def members(header, name):
    body = re.search(rf"(?s)struct (?:ROWQ_API )?{name} {{(.*?)\n}};", (HEADERS / header).read_text())
    return re.findall(r"(?m)^    \w[^(=\n]* (\w+) =\s", body[1])


def flags(*command):
    found = re.findall(r"(?m)^  (?:-\w,)?--([\w-]+)", rowq(*command, "--help"))
    return [flag.replace("-", "_") for flag in found if flag != "help"]


def keys(heading):
    """The error about a key that resembles no other lists them all."""
    error = rowq("ls", "--config", "/dev/stdin", text=f"{heading}\n0000000000 = 1")
    return re.search(r"the keys are (.*)", error)[1].split(", ")


FOUND = {
    "worker": {
        "c++": setters("broker.hpp", "BrokerOptions") + setters("subscription.hpp", "Subscription")
        + setters("job_options.hpp", "Handle") + members("subscription.hpp", "PoolShare"),
        "cli": flags() + flags("work"),
        "toml": keys("") + keys("[[subscription]]")},
    "kind": {
        "c++": setters("kinds.hpp", r"Kind(?! (?:add|insert|otherwise)\b)") + setters("job_options.hpp", "Handle"),
        "toml": keys("[[subscription]]\n[[subscription.kind]]")},
    "schedule": {
        "c++": members("schedule.hpp", "Schedule"),
        "cli": flags("schedule", "add"),
        "toml": keys("[[schedule]]")},
    "limit": {
        "c++": members("limit.hpp", "Limit") + members("limit.hpp", "Rate"),
        "cli": flags("limit"),
        "toml": keys("[[limit]]")},
    "table": {"c++": setters("table.hpp", "Table"), "toml": keys("[[table]]")},
}


def problems():
    reference = (DOCS / "configuration.md").read_text() + (DOCS / "options.md").read_text()
    for subject, interfaces in FOUND.items():
        for interface, names in interfaces.items():
            found = {PLURALS.get(name, name) for name in names}
            listed = {name for having, words in NAMES[subject].items() for name in words.split()
                      if interface in having.split()}
            for name in sorted(found ^ listed):
                yield f"{subject}, {interface}: {name} is {'not listed' if name in found else 'missing'}"
        for key in interfaces["toml"]:
            if not re.search(rf"[`\[]{key}[`\]]", reference):
                yield f"{subject}: configuration.md does not describe {key}"


sys.exit("\n".join(problems()) or None)
