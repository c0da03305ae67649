"""Checks that each user of docs/guides/operations/privileges.md can do its work, and not that of the others."""

import re
import subprocess
import time

import support


class Privileges:
    def assert_refused(self, role, *arguments):
        result = self.rowq(role, *arguments, check=False)
        self.assertEqual(result.returncode, 1, arguments)
        self.assertRegex(result.stderr, "(?i)denied|grant", arguments)

    def wait_for_states(self, *states):
        deadline = time.monotonic() + support.TIMEOUT
        while (jobs := self.rowq_json("viewer", "ls")) or states:
            if sorted(job["state"] for job in jobs) == sorted(states):
                return
            self.assertLess(time.monotonic(), deadline, jobs)
            time.sleep(0.1)

    def test_roles_suffice(self):
        self.rowq("owner", "init")
        self.rowq("operator", "limit", "--concurrency", "2")
        self.rowq("operator", "pause")
        self.rowq("operator", "resume")
        self.rowq("publisher", "push", "exit 1")
        self.rowq("operator", "push", "sleep 600", "--unique-key", "key")
        worker = self.enterContext(subprocess.Popen(
            [support.ROWQ, "--db", self.urls["worker"], "work", "--exec", "sh", "--workers", "2",
             "--max-attempts", "1", "--grace", "0s", "--log-format", "json"],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(worker.terminate)
        self.wait_for_states("dead", "running")
        for command in "stats", "workers", "limit", "schedule ls", "show 1", "explain 2":
            self.rowq("viewer", *command.split())

        self.rowq("operator", "delete", "2", "--timeout", "60s")
        self.rowq("operator", "redrive", "--all", "--to", "elsewhere")
        self.rowq("operator", "delete", "1")
        self.rowq("operator", "schedule", "add", "tick", "--every", "1s", "echo scheduled")
        self.assertEqual(worker.stdout.readline(), "scheduled\n")
        self.rowq("operator", "schedule", "delete", "tick")
        self.rowq("operator", "limit", "--delete")
        worker.terminate()
        self.assertNotRegex(worker.communicate()[1], '(?i)denied|grant|"event":"error"')

        report = self.rowq("worker", "doctor", check=False).stdout
        self.assertIn("checks:", report)
        self.assertNotIn("missing_privileges", report)

    def test_workflows_need_only_reading(self):
        self.rowq("worker", "push", "parent", "--job-group", "g")
        self.rowq("worker", "push", "dependent", "--after", "1")
        self.rowq("operator", "cancel", "1")
        self.assertEqual(self.rowq_json("viewer", "job-group", "ls")[0]["failed"], 1)
        self.assertTrue(self.rowq_json("viewer", "show", "2")[0]["workflow"]["waits"][0]["failed"])
        self.assert_refused("viewer", "job-group", "cancel", "g")
        self.sql(f"REVOKE SELECT ON rowq_promises FROM {self.name}_viewer")
        self.assertNotIn("workflow", self.rowq_json("viewer", "show", "2")[0])
        self.assertIn("cannot be read", self.rowq("viewer", "explain", "2").stdout)

    def test_a_publisher_cannot_choose_an_id(self):
        self.rowq("operator", "push", "genuine", "--result")
        self.rowq("worker", "work", "--exec", "cat", "--drain")
        with self.assertRaisesRegex(Exception, "denied"):
            self.sql("INSERT INTO rowq_jobs (id, payload) VALUES (1, 'forged')", self.urls["publisher"])
        self.assertEqual(self.rowq("viewer", "result", "1").stdout.strip(), "genuine")

    def test_a_publisher_can_set_every_option(self):
        self.rowq("publisher", "push", "x", "--queue", "q", "--kind", "k", "--partition-key", "p",
                  "--priority", "3", "--delay", "1h", "--header", "a=b")
        lines = support.run(support.ROWQ, "--db", self.urls["publisher"], "push", "--lines", "-", input="y\nz\n")
        self.assertEqual(lines.stdout.split(), ["2", "3"])
        # The further grants are those of "What needs more".
        for table in "jobs", "cancel_requests", "tables":
            self.sql(f"GRANT SELECT ON rowq_{table} TO {self.name}_publisher")
        for table in "promises", "waits", "wakeups":
            self.sql(f"GRANT SELECT, INSERT, UPDATE, DELETE ON rowq_{table} TO {self.name}_publisher")
        self.rowq("publisher", "push", "x", "--result", "--job-group", "g", "--expires", "1h")
        self.sql(f"GRANT UPDATE, DELETE ON rowq_jobs TO {self.name}_publisher")
        self.rowq("publisher", "push", "x", "--after", "4")
        for policy in "keep", "keep", "replace", "follow":
            self.rowq("publisher", "push", "x", "--unique-key", "key", "--on-conflict", policy)

    def test_roles_are_limited(self):
        self.rowq("publisher", "push", "secret")
        self.assert_refused("publisher", "show", "1")
        self.assert_refused("worker", "limit", "--concurrency", "1")
        self.assert_refused("viewer", "delete", "1")
        self.assert_refused("viewer", "pause")


class Postgres(Privileges, support.Postgres):
    pass


class ManagedPostgres(support.Postgres):
    """Follows docs/guides/operations/managed-databases.md, where nobody is a superuser."""

    def setUp(self):
        self.urls = {}
        self.create()

    def test_an_ordinary_user_owns_a_schema_for_rowq(self):
        table = "--table", "jobs.rowq_jobs"
        migrator = "operator"
        self.sql(f"GRANT CREATE ON DATABASE {self.name} TO {self.name}_{migrator}")
        self.sql("CREATE SCHEMA jobs", self.urls[migrator])
        self.rowq(migrator, "init", *table)
        for_schema = support.code_blocks("guides/operations/managed-databases.md", "sql")[0]
        for_roles = support.code_blocks("guides/operations/privileges.md", "sql")[self.grants]
        self.sql(re.sub(r"\bjobs_", f"{self.name}_", for_schema + for_roles), self.urls[migrator])

        self.rowq("publisher", "push", *table, "hello")
        self.assertEqual(self.rowq("worker", "work", *table, "--drain", "--exec", "cat").stdout, "hello")
        report = self.rowq("worker", "doctor", *table, check=False).stdout
        self.assertIn("checks:", report)
        self.assertNotIn("missing_privileges", report)


class Mysql(Privileges, support.Mysql):
    pass


class Mariadb(Privileges, support.Mariadb):
    pass
