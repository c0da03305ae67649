"""Runs the programs of docs/guides/other-languages.md, with the privileges of a publisher."""

import json
import os
import re
import sys
from contextlib import closing
from datetime import datetime, timedelta, timezone

import support

EMAIL = "o'hara\\🙂@example.org"


class Clients:
    def sign_up(self, program, check=True):
        interpreter = sys.executable if program.endswith(".py") else "node"
        return support.run(
            interpreter, support.ROOT / "examples/clients" / program, EMAIL, check=check,
            env={**os.environ, "DATABASE_URL": self.urls["publisher"]})

    def test_unique_jobs(self):
        self.rowq("owner", "init")
        blocks = support.code_blocks("guides/other-languages.md", "sql")
        statement = blocks[2 if isinstance(self, support.Mysql) else 1]
        if isinstance(self, support.Server):
            statement = re.sub(r":(\w+)", r"%(\1)s", statement)
        cursor = self.enterContext(closing(self.connect(self.urls["worker"]))).cursor()

        def push(payload):
            cursor.execute(statement, {"queue": "default", "payload": payload, "key": EMAIL})
            return cursor.rowcount

        self.assertEqual([push("a"), push("b")], [1, 0])
        self.assertEqual(self.rowq("worker", "push", "c", "--unique-key", EMAIL).stdout, "1 duplicate\n")
        self.sql("UPDATE rowq_jobs SET locked_until = '2100-01-01 00:00:00.000000'")
        self.rowq("owner", "cancel", "1", "--timeout", "0s", check=False)
        self.assertEqual([push("d"), push("e")], [1, 0])
        self.sql("DELETE FROM rowq_jobs WHERE id = 1")
        self.assertEqual(push("f"), 0)
        self.assertEqual(self.rowq("worker", "work", "--exec", "cat", "--drain").stdout, "d")
        self.assertEqual(push("g"), 1)

    def check(self, program):
        self.sql(support.code_blocks("guides/other-languages.md", "sql")[0])
        if isinstance(self, support.Server):
            self.sql(f"GRANT INSERT ON users TO {self.name}_publisher")
        start = datetime.now(timezone.utc)
        self.sign_up(program)
        end = datetime.now(timezone.utc)

        again = self.sign_up(program, check=False)
        self.assertNotEqual(again.returncode, 0)
        self.assertRegex(again.stderr, "(?i)duplicate|unique")
        welcome, tips = self.rowq_json("owner", "ls")  # the second run has left no job
        self.assertEqual([welcome["state"], tips["state"]], ["due", "scheduled"])
        enqueued = datetime.fromisoformat(tips["due_at"]) - timedelta(days=1)
        self.assertTrue(start <= enqueued <= end, tips)

        self.rowq("owner", "retry", str(tips["id"]))
        work = self.rowq("worker", "work", "--queue", "emails", "--exec", "cat; echo", "--drain")
        self.assertEqual(
            [json.loads(line) for line in work.stdout.splitlines()],
            [{"to": EMAIL, "template": "welcome"}, {"to": EMAIL, "template": "tips"}])


class Postgres(Clients, support.Postgres):
    def test_the_tutorial_for_node(self):
        folder = support.ROOT / "examples/resident/node"
        self.rowq("owner", "init", "--table", "jobs.rowq_jobs", "--with", "trigger")
        for status in 0, 1:  # `pg` is installed beside the other examples
            signed_up = support.run(
                "node", "--input-type=module", "-e", (folder / "sign_up.mjs").read_text(), "-", EMAIL, check=False,
                cwd=support.ROOT / "examples/clients", env={**os.environ, "ROWQ_DB": self.urls["owner"]})
            self.assertEqual(signed_up.returncode, status, signed_up.stderr)
        work = self.rowq(
            "owner", "work", "--table", "jobs.rowq_jobs", "--exec", f"node {folder}/shop_worker.mjs", "--resident", "--drain")
        self.assertEqual(work.stdout, f"Welcome, {EMAIL}\nThree tips for {EMAIL}\n")

    def test_events_signals_and_results(self):
        def work():
            return support.run(
                support.ROWQ, "work", "--exec", "node expenses_worker.js", "--resident", "--drain",
                cwd=support.ROOT / "examples/clients",
                env={**os.environ, "ROWQ_DB": self.urls["worker"], "DATABASE_URL": self.urls["owner"]})

        approve = support.code_blocks("guides/other-languages.md", "sql")[3]
        self.sql("CREATE TABLE expenses (id integer PRIMARY KEY, approver text, receipt text)")
        self.sql(f"INSERT INTO expenses VALUES (7); GRANT SELECT, UPDATE ON expenses TO {self.name}_publisher")
        self.sql("INSERT INTO rowq_jobs (kind, payload) VALUES ('pay', '7')", self.urls["publisher"])
        self.sql(approve.replace("COMMIT", "ROLLBACK").replace("ada", "eve"), self.urls["publisher"])
        self.sql(approve, self.urls["publisher"])
        work()
        with self.connect(self.urls["publisher"]) as connection:
            self.assertEqual(connection.execute("SELECT receipt FROM expenses").fetchall(), [("paid to DE02 for ada",)])
        self.assertEqual(self.rowq("owner", "result", "--json", "1", check=False).returncode, 4)

        job = self.rowq("owner", "push", "--kind", "pay", "--result", "7").stdout.strip()
        self.sql(approve.replace('"job": "1"', f'"job": "{job}"') + approve, self.urls["publisher"])
        work()
        [result] = self.rowq_json("owner", "result", job)
        self.assertEqual((result["state"], result["value"]), ("done", "paid to DE02 for ada"))
        [late] = self.rowq_json("owner", "ls")  # the signal to job 1, which has finished
        self.assertEqual((late["kind"], late["state"]), ("send_signal", "dead"))

    def test_a_generator_in_node_is_no_success(self):
        client = support.ROOT / "examples/resident/node/rowq.mjs"
        worker = f"import('{client}').then(({{ work }}) => work({{ async *lazy() {{}} }}))"
        self.rowq("owner", "init")
        self.rowq("owner", "push", "--kind", "lazy", "x")
        work = self.rowq("owner", "work", "--exec", f'node -e "{worker}"', "--resident", "--drain")
        self.assertIn("has returned a generator", work.stderr)
        self.assertEqual([job["state"] for job in self.rowq_json("owner", "ls")], ["dead"])

    def test_a_returned_error_in_node_is_no_success(self):
        client = support.ROOT / "examples/resident/node/rowq.mjs"
        worker = f"""import('{client}').then(({{ work, Outcome }}) => work({{
            later: () => new Outcome('retry_after', {{ delay: '1m' }}),
            charge: (job) => job.step('card', () => new Error('declined')) }}))"""
        self.rowq("owner", "init")
        for kind in "later", "charge":
            self.rowq("owner", "push", "--kind", kind, "x")
        work = self.rowq("owner", "work", "--exec", f'node -e "{worker}"', "--resident", "--drain")
        self.assertIn("throw it instead", work.stderr)
        self.assertEqual([job["state"] for job in self.rowq_json("owner", "ls")], ["dead", "dead"])

    def check(self, program):
        with self.connect(self.urls["owner"]) as listener:
            queues = []
            listener.add_notify_handler(lambda notice: queues.append(notice.payload))
            listener.execute("LISTEN rowq_jobs")
            super().check(program)
            listener.execute("SELECT 1")  # receives the notifications
            self.assertIn("emails", queues)

    def test_psycopg(self):
        self.check("with_psycopg.py")

    def test_pg(self):
        self.check("with_pg.js")


class MysqlClients(Clients):
    def test_pymysql(self):
        self.check("with_pymysql.py")

    def test_mysql2(self):
        self.urls["publisher"] += "?allowPublicKeyRetrieval=true"
        self.check("with_mysql2.js")


class Mysql(MysqlClients, support.Mysql):
    pass


class Mariadb(MysqlClients, support.Mariadb):
    pass


class Sqlite(Clients, support.Sqlite):
    def test_sqlite3(self):
        self.check("with_sqlite3.py")
