"""Runs every command of a tutorial in one shell, and compares the output that it shows."""

import os
import tempfile
import unittest
from pathlib import Path

from support import ROWQ, code_blocks, run

ON_A_TERMINAL = "script --quiet --command 'exec rowq ui' /dev/null </dev/null &"
# Stands for the reader who opens the dashboard. It also lets the worker start.
VISIT = """
until python3 -c 'import urllib.request as r; r.urlopen("http://127.0.0.1:8642/")' 2>/dev/null &&
    [ -s sent.txt ]; do sleep 0.1; done
"""


class Tutorial(unittest.TestCase):
    def follow(self, page):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "rowq").symlink_to(ROWQ)
        script = "".join(code_blocks(page, "sh"))
        script = script.replace("rowq ui &", ON_A_TERMINAL + VISIT)
        environment = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}", "TMPDIR": folder,
                       "no_proxy": "127.0.0.1"}
        # timeout signals its whole process group, so that no worker outlives a failed test.
        trap = "trap 'kill 0' ERR\n"
        done = run("timeout", "100", "bash", "-c", trap + script, env=environment)
        output = done.stdout + done.stderr
        for shown in code_blocks(page, "text"):
            self.assertIn(shown, output)
        return output

    def test_first_steps(self):
        self.assertIn("the mail server is down", self.follow("tutorials/shell.md"))

    def test_deployment(self):
        self.assertIn("exit status 65: the card has expired", self.follow("tutorials/deployment.md"))
