"""Follows docs/guides/operations/upgrade.md, on a database that the previous release has filled."""

import itertools
import os
import subprocess
import tempfile
import time
from pathlib import Path

import support

PAGE = "guides/operations/upgrade.md"
PREVIOUS = os.environ.get("ROWQ_PREVIOUS", "")
WORK = "work", "--exec", 'eval "$(cat)"'


class Upgrade:
    def setUp(self):
        if not os.path.exists(PREVIOUS):
            self.skipTest("this clone lacks the previous release")
        self.urls = {}
        self.create()
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        support.run(support.ROOT / "tests/cli/data/fill_version_0_11.sh", **self.environment(PREVIOUS))
        self.sql("UPDATE rowq_workers SET heartbeat_ms = 1")  # that of the worker that the script has killed

    def environment(self, program):
        path = os.path.dirname(program) + os.pathsep + os.environ["PATH"]
        return {"cwd": self.folder, "env": os.environ | {"ROWQ_DB": self.urls["owner"], "PATH": path}}

    def old(self, *arguments, **options):
        return support.run(PREVIOUS, *arguments, **self.environment(PREVIOUS), **options)

    def start(self, program, *arguments):
        process = self.enterContext(subprocess.Popen([program, "--quiet", *arguments], stdout=subprocess.DEVNULL, **self.environment(program)))
        self.addCleanup(process.kill)
        return process

    def assert_nothing_is_lost(self):
        def by(key, value, *command):
            return {one.get(key): one.get(value, False) for one in self.rowq_json("owner", *command)}

        self.assertEqual(by("queue", "declared", "limit"), {"declared": True, "overridden": False})
        self.assertEqual(by("name", "declared", "schedule", "ls"), {"declared": True, "added": False})
        self.assertEqual(by("name", "paused", "schedule", "ls"), {"declared": False, "added": True})
        self.assertEqual(by("queue", "payload_bytes", "history", "settings", "--queue", "secret")["secret"], 0)
        self.assertEqual([queue for queue, paused in by("queue", "paused", "stats").items() if paused], ["paused"])
        self.assertIn("succeeded", self.rowq("owner", "history").stdout)

        Path(self.folder, "fixed").touch()
        self.rowq("owner", "redrive", "2", "--from-step", "charge (rowq 0.11)")
        self.rowq("owner", "redrive", "4", "5")
        self.rowq("owner", "retry", "6", "8")
        self.start(support.ROWQ, *WORK)
        results = self.rowq("owner", "result", "--timeout", "60s", "--raw", *"1 2 4 5 6 7 8 9 10 11".split()).stdout
        self.assertEqual(results.split(), "done paid late redriven scheduled dependent retried crashed deferred due".split())
        self.wait_for(lambda: self.rowq("owner", "result", "3", check=False).stdout == "revived\n")
        self.assertEqual(self.rowq("owner", "push", "x", "--unique-key", "w", "--unique-window", "1h").stdout, "11 duplicate\n")

    def wait_for(self, condition):
        deadline = time.monotonic() + support.TIMEOUT
        while not condition():
            self.assertLess(time.monotonic(), deadline)

    def test_the_two_versions_refuse_each_other(self):
        job = self.old("push", "--queue", "steps", "rowq step a -- true && rowq job wait-for-event go").stdout.strip()
        old = self.start(PREVIOUS, *WORK, "--queue", "steps")
        self.wait_for(lambda: self.old("--json", "ls", "--queue", "steps", "--state", "waiting").stdout)
        self.assertIn("runs rowq 0.11.0", self.rowq("owner", "migrate", check=False).stderr)
        self.assertIn("rowq migrate", self.rowq("owner", *WORK, check=False).stderr)
        old.terminate()
        old.wait(support.TIMEOUT)
        self.assertIn(f"beginning with job {job} ", self.rowq("owner", "migrate", check=False).stderr)
        self.old("cancel", job)

        self.rowq("owner", *support.code_blocks(PAGE, "sh")[0].split()[1:])
        for command in WORK, ["migrate"], ["init"]:
            self.assertNotEqual(self.old(*command, check=False).returncode, 0)
        self.assert_nothing_is_lost()

    def test_a_conversion_that_is_killed_again_and_again(self):
        for attempt in itertools.count():
            process = self.start(support.ROWQ, "migrate")
            time.sleep(0.01 * 1.05**attempt)
            process.kill()
            self.assertIn(process.wait(), (0, -9))
            if process.returncode == 0:
                break
        self.assert_nothing_is_lost()

    def test_concurrent_conversions(self):
        processes = [self.start(support.ROWQ, "migrate") for _ in range(4)]
        self.assertEqual([process.wait(support.TIMEOUT) for process in processes], [0] * 4)
        self.assert_nothing_is_lost()


class Sqlite(Upgrade, support.Sqlite):
    pass


class Postgres(Upgrade, support.Postgres):
    pass


class Mysql(Upgrade, support.Mysql):
    pass


class Mariadb(Upgrade, support.Mariadb):
    pass
