"""What must hold when rowq and a framework consume from one table."""

import time
from contextlib import ExitStack

from support import TIMEOUT, Fixture


class SharedTable(Fixture):
    """The scenarios for every framework.

    Subclasses name the columns `payload` and `reserved`, and give the `lease` in seconds.
    """

    def attempt_after(self, runs):
        """The attempt that one side sees after the other side has run the job `runs` times."""
        return runs + 1

    def stored_time(self, epoch):
        return time.strftime("'%Y-%m-%d %H:%M:%S'", time.gmtime(epoch))

    def set_reservation_age(self, seconds):
        start = self.stored_time(int(time.time()) - seconds)
        self.sql(f"UPDATE {self.table} SET {self.reserved} = {start} "
                 f"WHERE {self.reserved} IS NOT NULL")

    def assert_finished(self, *runs):
        """Lets rowq drain the queue, then checks that it is empty after exactly `runs`."""
        # On MySQL, this drain must ignore the last row that Symfony has marked as acknowledged.
        self.rowq_drains()
        self.framework_works()
        self.assert_runs(*runs)
        self.assertEqual(self.column("id"), [])

    def test_each_job_runs_once_while_both_sides_consume(self):
        jobs = [str(number) for number in range(150)]
        self.enqueue(*jobs[:100])
        with ExitStack() as stack:
            # The race starts when each side holds a job, so that neither can take them all.
            with self.framework_holds_a_job(), self.flag("hold-rowq"):
                stack.enter_context(self.rowq_worker("--workers", "2"))
                self.wait_for_runs(3)
            for job in jobs[100:]:
                self.enqueue(job)
                self.framework_works()
            self.framework_works_until(lambda: not self.column("id"))
        self.assertCountEqual(
            [(job, attempt) for job, _, attempt in self.runs()], [(job, 1) for job in jobs],
            self.log())
        self.assertEqual({side for _, side, _ in self.runs()}, {"rowq", "framework"})

    def test_rowq_skips_a_job_that_the_framework_has_reserved(self):
        self.enqueue("held", delay=-2)  # first in claim order, even in whole seconds
        self.enqueue("next")
        with self.framework_holds_a_job(), self.rowq_worker():
            self.wait_for_runs(2)
        self.assert_finished(("held", "framework", 1), ("next", "rowq", 1))

    def test_the_framework_skips_a_job_that_rowq_has_claimed(self):
        with self.rowq_worker(), self.flag("hold-rowq"):
            self.enqueue("held")
            self.wait_for_runs(1)
            self.enqueue("next")
            self.framework_works_until(lambda: len(self.runs()) >= 2)
            self.framework_works()
        self.assert_finished(("held", "rowq", 1), ("next", "framework", 1))

    def test_rowq_takes_over_a_reservation_only_after_it_expires(self):
        self.enqueue("stalled", delay=-2)
        self.enqueue("next")
        with self.framework_holds_a_job():
            self.set_reservation_age(self.lease - TIMEOUT)
            with self.rowq_worker():
                self.wait_for_runs(2)
            self.set_reservation_age(self.lease + 2)
            self.rowq_drains()
        self.assert_finished(
            ("stalled", "framework", 1), ("next", "rowq", 1),
            ("stalled", "rowq", self.attempt_after_takeover))

    def test_the_framework_takes_over_from_a_killed_rowq_worker(self):
        with self.rowq_worker() as worker, self.flag("hold-rowq"):
            self.enqueue("a")
            self.wait_for_runs(1)
            worker.kill()
            worker.wait(TIMEOUT)
        self.set_reservation_age(self.lease + 2)
        self.framework_works()
        self.assert_finished(("a", "rowq", 1), ("a", "framework", self.attempt_after(1)))

    def test_rowq_waits_for_a_job_that_the_framework_has_delayed(self):
        due = int(time.time()) + 2  # the frameworks may round down to whole seconds
        self.enqueue("a", delay=2)
        self.assert_finished(("a", "rowq", 1))
        self.assertGreaterEqual(self.first_run_time(), due)

    def test_the_framework_runs_a_job_that_rowq_has_retried(self):
        self.enqueue("a")
        with self.flag("fail-rowq"), self.rowq_worker():
            self.wait_for_runs(1)
        failures = self.runs()  # more than one only if the shutdown took longer than the backoff
        self.framework_works_until(lambda: self.runs() != failures)
        self.assert_finished(*failures, ("a", "framework", self.attempt_after(len(failures))))

    def test_rowq_runs_a_job_that_the_framework_has_retried(self):
        self.enqueue("a")
        with self.flag("fail-framework"):
            self.framework_works()
        self.assert_finished(("a", "framework", 1), ("a", "rowq", self.attempt_after(1)))

    def serialized(self, job):
        """The payload that the framework stores for `job`."""
        self.enqueue(job)
        payload, = self.column(self.payload)
        self.sql(f"DELETE FROM {self.table}")
        return payload

    def test_the_framework_runs_a_job_that_rowq_has_pushed(self):
        self.rowq("push", stdin=self.serialized("a"))
        self.framework_works_until(self.runs)
        self.assert_finished(("a", "framework", 1))

    def test_the_framework_waits_for_a_job_that_rowq_has_delayed(self):
        payload = self.serialized("a")
        due = time.time() + 0.5
        self.rowq("push", "--delay", "500ms", stdin=payload)
        self.framework_works_until(self.runs)
        self.assert_finished(("a", "framework", 1))
        self.assertGreaterEqual(self.first_run_time(), due)

    def test_rowq_serves_only_its_queue(self):
        self.enqueue("mail", queue="mail")
        self.enqueue("plain")
        self.rowq_drains()
        self.rowq_drains("--queue", "mail")
        self.assert_finished(("plain", "rowq", 1), ("mail", "rowq", 1))


class Laravel(SharedTable):
    script, table = "laravel.php", "jobs"
    payload, reserved, lease = "payload", "reserved_at", 90
    roles = {"attempts": "attempt", "available_at": "due_at", "created_at": "created_at"}
    settings = 'order_by = "id"'
    attempt_after_takeover = 2

    def stored_time(self, epoch):
        return epoch


class Symfony(SharedTable):
    script, table = "symfony.php", "messenger_messages"
    payload, reserved, lease = "body", "delivered_at", 3600
    roles = {"headers": "headers"}
    settings = '''where = "delivered_at IS NULL OR delivered_at < '9999-01-01'"'''
    attempt_after_takeover = 1

    def runs(self):
        # ROWQ_ATTEMPT is 0 for a table without an attempt column.
        return [(job, side, attempt or 1) for job, side, attempt in super().runs()]

    def attempt_after(self, runs):
        return 1  # the table has no counter; Symfony counts retries inside the serialized message


class DelayedJob(SharedTable):
    script, table = "delayed_job.rb", "delayed_jobs"
    payload, reserved, lease = "handler", "locked_at", 4 * 3600
    roles = {"run_at": "due_at", **{name: name for name in ("priority", "failed_at", "locked_by")}}
    settings = ""
    attempt_after_takeover = 1  # Delayed Job counts an attempt only when it fails

    def test_a_null_queue_is_the_default_queue(self):
        self.enqueue("unnamed")
        self.enqueue("named", queue="default")
        self.assertEqual(self.column("queue"), [None, "default"])
        self.assert_finished(("unnamed", "rowq", 1), ("named", "rowq", 1))

    def assert_dead_until_redrive(self, *runs):
        query = "SELECT * FROM delayed_jobs WHERE failed_at IS NOT NULL"
        row, = self.sql(query)
        self.rowq_drains()
        self.framework_works()
        self.assert_runs(*runs)
        self.assertEqual(self.sql(query), [row])
        self.assertEqual(self.column("attempts"), [len(runs)])
        self.assertTrue(self.column("last_error")[0])
        self.rowq("redrive", "--all")
        self.assertEqual(self.sql("SELECT locked_at, locked_by FROM delayed_jobs"), [[None, None]])
        self.framework_works_until(lambda: len(self.runs()) > len(runs))
        self.assert_finished(*runs, ("a", "framework", 1))

    def test_a_job_that_died_in_the_framework_stays_dead_until_redrive(self):
        self.enqueue("a")
        with self.flag("fail-framework"):
            self.framework_works_until(lambda: len(self.runs()) >= 3)
        # Delayed Job leaves a dead job locked, so the redrive has to clear the lock.
        self.assert_dead_until_redrive(*[("a", "framework", attempt) for attempt in (1, 2, 3)])

    def test_a_job_that_died_in_rowq_stays_dead_until_redrive(self):
        self.enqueue("a")
        with self.flag("fail-rowq"):
            self.rowq_drains("--max-attempts", "1")
        self.assert_dead_until_redrive(("a", "rowq", 1))


FRAMEWORKS = [Laravel, Symfony, DelayedJob]
