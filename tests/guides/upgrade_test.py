"""Follows docs/guides/operations/upgrade.md, on a database that the previous release has filled."""

import os
import subprocess
import time
from unittest import mock

import support

PAGE = "guides/operations/upgrade.md"
PREVIOUS = os.environ.get("ROWQ_PREVIOUS", "")
WORK = "work", "--drain", "--exec", "cat; echo"


class Upgrade:
    def setUp(self):
        if not os.path.exists(PREVIOUS):
            self.skipTest("this clone lacks the previous release")
        self.urls = {}
        self.create()
        self.old("init", "--with", "unique-keys")

    def old(self, *arguments, **options):
        return support.run(PREVIOUS, "--db", self.urls["owner"], *arguments, **options)

    def start(self, program, *arguments):
        process = subprocess.Popen([program, "--quiet", "--db", self.urls["owner"], *arguments], stdout=subprocess.PIPE, text=True)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def upgrade(self):
        *changes, doctor = (line.split()[1:] for line in support.code_blocks(PAGE, "sh")[0].splitlines())
        for command in changes:
            self.rowq("owner", *command)
        report = self.rowq("owner", *doctor, check=False).stdout
        self.assertIn("checks:", report)
        # The test servers do not wait for the disk.
        self.assertNotRegex(report, "(?m)^(error|warning) (?!unsafe_durability)")

    def test_old_and_new_workers_refuse_each_other(self):
        old = self.start(PREVIOUS, "work", "--exec", "cat")
        deadline = time.monotonic() + support.TIMEOUT
        while not self.rowq_json("owner", "workers"):
            self.assertLess(time.monotonic(), deadline)
        self.rowq("owner", "migrate")
        self.assertIn("cannot share the table", self.rowq("owner", *WORK, check=False).stderr)
        self.assertIn("upgrade rowq", self.old(*WORK, check=False).stderr)
        old.terminate()
        old.wait(support.TIMEOUT)
        self.rowq("owner", *WORK)

    def test_jobs_unique_keys_limits_and_schedules_carry_over(self):
        window = "daily", "--unique-window", "1h"
        self.old("push", "plain")
        self.old("push", "unique", "--unique", "key")
        self.old("push", "windowed", "--unique", *window)
        self.old("limit", "--queue", "default", "--concurrency", "1")
        self.old("schedule", "add", "tick", "--every", "1s", "--queue", "ticks", "tock")

        self.upgrade()

        self.assertNotEqual(self.old(*WORK, check=False).returncode, 0)
        for _ in range(2):
            self.rowq("owner", "push", "duplicate", "--unique-key", *window)
            self.rowq("owner", "push", "duplicate", "--unique-key", "key")
            self.rowq("owner", "push", "new", "--unique-key", "other")
        self.assertEqual([limit["concurrency"] for limit in self.rowq_json("owner", "limit")], [1])
        self.assertEqual(self.rowq("owner", *WORK, "--workers", "4").stdout.split(), ["plain", "unique", "windowed", "new"])
        ticks = self.start(support.ROWQ, "work", "--queue", "ticks", "--exec", "cat; echo; kill $PPID")
        self.assertIn("tock", ticks.communicate(timeout=support.TIMEOUT)[0])

    def test_workflows_resume_where_they_were(self):
        script = '"$ROWQ" step first -- echo "$RELEASE"; "$ROWQ" job wait-for-event go'
        work = "work", "--exec", f"set -e; {script}"
        member = self.old("push", "member", "--group", "g").stdout.strip()
        self.old("group", "close", "g")
        callback = self.old("push", "callback", "--after-group", "g", "--result").stdout.strip()
        with mock.patch.dict(os.environ, ROWQ=PREVIOUS, RELEASE="old"):
            old = self.start(PREVIOUS, *work)
        deadline = time.monotonic() + support.TIMEOUT
        while len(self.old("--json", "ls", "--state", "waiting").stdout.splitlines()) < 2:
            self.assertLess(time.monotonic(), deadline)
        old.terminate()
        old.wait(support.TIMEOUT)

        self.upgrade()
        self.rowq("owner", "event", "send", "go", "done")
        with mock.patch.dict(os.environ, RELEASE="new"):
            self.rowq("owner", *work, "--drain")
        self.assertEqual(self.rowq("owner", "result", member).stdout.split(), ["old", "done"])
        self.assertEqual(self.rowq("owner", "result", callback).stdout.split(), ["new", "done"])


class Sqlite(Upgrade, support.Sqlite):
    pass


class Postgres(Upgrade, support.Postgres):
    pass


class Mysql(Upgrade, support.Mysql):
    pass


class Mariadb(Upgrade, support.Mariadb):
    pass
