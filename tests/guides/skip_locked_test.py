"""Runs the SQL of docs/explanations/skip-locked.md, and compares the results with its comments."""

import re
import time
from concurrent.futures import ThreadPoolExecutor

import psycopg
import support

PAGE = "explanations/skip-locked.md"
SET_UP, *EXAMPLES = support.code_blocks(PAGE, "sql")
STATEMENT = re.compile(r"(?:-- session (?P<session>\w)\n)?(?P<sql>[^;]+); *(?:-- (?P<comment>.*))?\n")


def returned(cursor):
    """Spells a result as the page's comments do."""
    rows = [" ".join(map(str, row)) for row in cursor.fetchall()]
    return "returns " + (", ".join(rows) or "nothing")


class SkipLocked(support.Postgres):
    def setUp(self):
        self.urls = {}
        self.create()

    def reset_tables(self):
        self.sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public;" + SET_UP)

    def session(self):
        return self.connect(self.urls["owner"])

    def wait_until_blocked(self, pid, statement):
        deadline = time.monotonic() + support.TIMEOUT
        with self.session() as observer:
            while not observer.execute("SELECT pg_blocking_pids(%s)", [pid]).fetchone()[0]:
                self.assertFalse(statement.done(), "the statement did not wait")
                self.assertLess(time.monotonic(), deadline)

    def follow(self, example):
        statements = list(STATEMENT.finditer(example))
        self.assertEqual("".join(statement[0] for statement in statements), example)
        # A closes first, which ends a wait of B that a failed check has left behind.
        with self.session() as b, ThreadPoolExecutor() as background, self.session() as a:
            session = a
            for name, sql, comment in (statement.groups("") for statement in statements):
                session = {"A": a, "B": b}.get(name, session)
                if comment == "waits":
                    waiting = background.submit(session.execute, sql)
                    self.wait_until_blocked(session.info.backend_pid, waiting)
                elif comment.startswith("fails: "):
                    with self.assertRaisesRegex(psycopg.Error, comment.removeprefix("fails: ")):
                        session.execute(sql)
                elif comment.startswith("B now "):
                    session.execute(sql)
                    self.assertEqual("B now " + returned(waiting.result(support.TIMEOUT)), comment)
                elif comment == "prints the plan below":
                    plan = "".join(f"{line}\n" for line, in session.execute(sql))
                    self.assertIn(plan, support.code_blocks(PAGE, "text"))
                elif comment:
                    self.assertEqual(returned(session.execute(sql)), comment, sql)
                else:
                    session.execute(sql)

    def test_each_example_has_the_results_in_its_comments(self):
        for example in EXAMPLES:
            with self.subTest(example):
                self.reset_tables()
                self.follow(example)

    def test_the_table_of_conflicts(self):
        self.reset_tables()
        text = (support.ROOT / "docs" / PAGE).read_text(encoding="utf-8")
        rows = re.findall(r"(?m)^\| `(FOR [A-Z ]+)` \|(.*)\|$", text)
        self.assertEqual(len(rows), 4)
        with self.session() as a, self.session() as b:
            for held, cells in rows:
                with a.transaction():
                    a.execute(f"SELECT FROM jobs {held}")
                    for (requested, _), cell in zip(rows, cells.split("|"), strict=True):
                        skipped = b.execute(f"SELECT FROM jobs {requested} SKIP LOCKED").rowcount == 0
                        self.assertEqual(skipped, cell.strip() == "conflict", f"{held}, {requested}")
