#!/usr/bin/env python3
"""push_options.py ROWQ: checks that every list of the options of a push has all members of PushOptions.

The lists are written by hand, and the compiler does not notice a missing entry: the option would be
ignored, or be undocumented. See "Add an option of a push" in docs/recipes.md.

The example clients for Go and PHP pass a map on to the protocol, so they have no list.
"""
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def names(files, section, name):
    """Returns the matches of `name` within the one match of `section` in the files of a glob."""
    found = [text for path in ROOT.glob(files) for text in re.findall(section, path.read_text(), re.S)]
    if len(found) != 1:
        sys.exit(f"{files} has {len(found)} matches of {section}: update {Path(__file__).name}")
    return set(re.findall(name, found[0], re.M))


def flags():
    text = subprocess.run([sys.argv[1], "push", "--help"], capture_output=True, text=True, check=True).stdout
    return {flag.replace("-", "_") for flag in re.findall(r"(?m)^  --([\w-]+)", text)}


OPTIONS = names("include/rowq/push_options.hpp", r"struct PushOptions \{.*?\n\};",
                r"^    (?!.*\boperator\b)\w[^(=\n]* (\w+)(?: =|;|\{)")

# A list spells an option in these other ways.
AS_FLAGS = {"columns": ["column"], "headers": ["header"]}  # each flag adds one element
IN_PROTOCOL = {"trace": ["traceparent", "tracestate"]}

# A list leaves an option out on purpose, for these reasons.
NOT_A_FLAG = {"trace": "rowq push reads TRACEPARENT and TRACESTATE, or a --header"}
NOT_IN_EXTENSION = {
    "columns": "Python uses only the standard table",
    "trace": "rowq.opentelemetry passes the trace context in `headers`",
}
NOT_A_KEYWORD = NOT_IN_EXTENSION | {"kind": "the task sets it"}

PYTHON_CLASS = ("python/rowq/_pushes.py", r"class PushOptions\(.*?\n\n\n")

# For each list: the names that it has, its spellings and its omissions.
LISTS = {
    "merged_options() in push_plan.cpp": (
        names("src/**/push_plan.cpp", r"PushOptions merged_options\([^;{]*\{.*?\n\}", r"\bcommon\.(\w+)"),
        {}, {}),
    "rowq push --help": (flags(), AS_FLAGS, NOT_A_FLAG),
    "read_new_job() in dispatcher.cpp": (
        names("src/**/dispatcher.cpp", r"NewJob<std::string> read_new_job\(.*?\n\}", r"(?:^ +|\boptions)\.(\w+)"),
        {}, {}),
    "docs/reference/handler-protocol.md": (
        names("docs/reference/handler-protocol.md", r"A new job has a `payload`.*?\n\n", r"`(\w+)`"),
        IN_PROTOCOL, {}),
    "the type NewJob in rowq.mjs": (
        names("examples/resident/node/rowq.mjs", r"@typedef \{\{payload:.*?\}\} NewJob", r"(\w+)\?:"),
        IN_PROTOCOL, {}),
    "JOB_OPTIONS in rowq.mjs": (
        names("examples/resident/node/rowq.mjs", r"const JOB_OPTIONS = \[.*?\]", r'"(\w+)"'), IN_PROTOCOL, {}),
    "jobOptions in rowq.go": (
        names("examples/resident/go/rowq/rowq.go", r"var jobOptions = [^`]*`.*?`", r"(\w+)"), IN_PROTOCOL, {}),
    "JOB_OPTIONS in rowq.php": (
        names("examples/resident/php/rowq.php", r"const JOB_OPTIONS = \[.*?\]", r"'(\w+)'"), IN_PROTOCOL, {}),
    "read_push() in module.cpp": (
        names("python/native/module.cpp", r"Push read_push\(.*?\n\}", r'"(\w+)"'), {}, NOT_IN_EXTENSION),
    "the members of PushOptions in _pushes.py": (names(*PYTHON_CLASS, r"^    (\w+): "), {}, NOT_A_KEYWORD),
    "the docstring of PushOptions in _pushes.py": (
        names(*PYTHON_CLASS, r"`(\w+)`(?=(?:, `\w+`)*:)"), {}, NOT_A_KEYWORD),
}


def problems():
    for place, (found, spellings, omissions) in LISTS.items():
        for option in sorted((spellings.keys() | omissions.keys()) - OPTIONS):
            yield f"{place}: this test names {option}, which is not a member of PushOptions"
        for option in sorted(OPTIONS):
            is_listed = found.issuperset(spellings.get(option, [option]))
            if option in omissions and is_listed:
                yield f"{place} has {option}: remove it from the omissions in this test"
            if option not in omissions and not is_listed:
                yield f"{place} lacks {option}: add it there, or to the omissions in this test with a reason"


sys.exit("\n".join(problems()) or None)
