#!/usr/bin/env python3
"""Tests which files tools/lint takes, and that each of its checks can fail."""

import contextlib
import runpy
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LINT = ROOT / "tools/lint"


def git(*arguments):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
    return subprocess.check_output(["git", *identity, *arguments], text=True).strip()


def commit():
    git("add", ".")
    git("commit", "--quiet", "--no-gpg-sign", "--message", "change")


class Selection(unittest.TestCase):
    def test_a_file_stays_old_when_it_moves_and_changes(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        git("init", "--quiet")
        for name in ("kept", "moved", "staged"):
            Path(name).write_text(f"{name}\n" * 20)
        commit()
        base = git("rev-parse", "HEAD")
        git("mv", "moved", "renamed")
        commit()
        for name in ("kept", "renamed", "added", "moved"):
            Path(name).write_text(f"other text of {name}\n")
        commit()
        git("mv", "staged", "elsewhere")
        Path("untracked").touch()
        new_files = runpy.run_path(str(LINT))["new_files"]
        self.assertEqual(new_files(base), ["added", "moved", "untracked"])


class Checks(unittest.TestCase):
    def lint(self, files):
        (ROOT / "build").mkdir(exist_ok=True)
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir=ROOT / "build")))
        for name, text in files.items():
            (folder / name).write_text(text)
        command = [LINT, *(folder / name for name in files)]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def test_each_linter_fails_a_test_with_a_finding(self):
        ended = self.lint(
            {
                "a_test.hpp": "inline int* first = 0;\n",
                "a_test.cpp": "int* second = 0;\n",
                "a_test.py": "import os\n",
                "script": "#!/bin/sh\nrm $1\n",
                "a_test.mjs": "missing();\n",
            }
        )
        self.assertEqual(ended.returncode, 1)
        self.assertIn("findings in c++, python, shell, javascript", ended.stdout)
        for finding in (r"hpp:1.*use-nullptr", r"cpp:1.*use-nullptr", "F401", "SC2086", "no-undef"):
            self.assertRegex(ended.stdout, finding)

    def test_only_source_needs_types(self):
        untyped = {"py": "def same(x):\n    return x\n", "mjs": "export const same = (x) => x;\n"}
        ended = self.lint({f"a_test.{extension}": text for extension, text in untyped.items()})
        self.assertEqual((ended.returncode, ended.stdout), (0, ""))
        ended = self.lint({f"a.{extension}": text for extension, text in untyped.items()})
        self.assertIn("findings in python, javascript", ended.stdout)
        for finding in ("no-untyped-def", "TS7006"):
            self.assertIn(finding, ended.stdout)


if __name__ == "__main__":
    unittest.main()
