"""What test_django.py runs in the Django example, with `manage.py test` and with pytest-django."""

import asyncio
import contextlib
import sys
from decimal import Decimal

from django.contrib.auth.models import User
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.core.management import call_command
from django.db import connection, transaction
from django.test import SimpleTestCase, TestCase, TransactionTestCase, override_settings
from shop.tasks import remove_users, sign_up, task, welcome

import rowq
from rowq.django import get_app, job_id, options, result_id
from rowq.django._compat import SUCCESSFUL, TaskResultDoesNotExist, base, signals
from rowq.testing import TestQueue

ROWQ = {"BACKEND": "rowq.django.Backend"}
attempts = []
DUMMY = {"BACKEND": f"{base.__package__}.backends.dummy.DummyBackend"}


@task
def repeat(value, times=None):
    return value * times if times else value


@task(takes_context=True)
async def count_users(context, plus):
    return await User.objects.acount() + plus


@task
def fail():
    raise KeyError("gone")


@task
def check_out():
    def charge() -> Decimal:
        return Decimal("9.90")

    job = rowq.current_job()
    amount = job.step("charge", charge)
    child = job.step("check", lambda: job_id(repeat.enqueue(False).id))
    [waited], first = job.wait_for_jobs([child]), job.wait_for_any("first", jobs=[child])
    return repr([amount, waited.get(), first.value])


@task
def return_unrun(name):
    async def yields():
        yield

    if name == "coroutine":
        (unrun := asyncio.sleep(0)).close()  # avoids Python's warning
        return unrun
    return (one for one in "x") if name == "generator" else yields()


@options(max_attempts=3)
@task(takes_context=True)
def succeed_at(context, attempt):
    assert context.attempt == attempt


@task
@options(timeout=0.05)
async def endless():
    await asyncio.Event().wait()


with override_settings(TASKS={"default": ROWQ, "dummy": DUMMY}):

    @task(backend="dummy")
    @options(max_attempts=2)
    def foreign():
        return 1


@get_app().task(keep_result=True, backoff=(0, 0))
def transfer(in_one_transaction):
    job = rowq.current_job()

    def book(name):
        User.objects.create(username=name)
        attempts.append(name)
        if attempts == ["debit", "credit"]:
            raise ConnectionError

    with transaction.atomic() if in_one_transaction else contextlib.nullcontext():
        for name in ("debit", "credit"):
            job.using(connection=None if in_one_transaction else connection).step(name, book, name)


class WithQueue:
    def setUp(self):
        self.queue = self.enterContext(TestQueue(get_app()))

    def finished(self, result):
        self.queue.run(raise_errors=False, timeout=60)
        result.refresh()
        return result


class TransactionCases(WithQueue):
    def test_only_pushes_that_stand_count_and_tasks_see_the_rows_of_the_test(self):
        with contextlib.suppress(KeyError), transaction.atomic():
            lost = sign_up("lost")
            raise KeyError
        with transaction.atomic():
            kept = sign_up("ada")
            savepoint = transaction.savepoint()
            sign_up("lost with a savepoint")
            transaction.savepoint_rollback(savepoint)
        assert len(self.queue.pushed(welcome)) == 1
        self.queue.assert_pushed(welcome, user_id=kept.args[0])
        self.assertRaises(AssertionError, self.queue.assert_pushed, welcome, -1)
        self.assertRaises(TaskResultDoesNotExist, lost.refresh)
        assert self.finished(kept).return_value == "Welcome, ada"
        assert self.finished(count_users.enqueue(1)).return_value == 2
        self.queue.assert_pushed(count_users, plus=1)

    def test_a_step_is_refused_in_a_transaction_other_than_that_of_the_test(self):
        attempts.clear()
        transfer.push(True)
        self.assertRaisesRegex(rowq.WorkflowError, "open transaction", self.queue.run)
        transfer.push(False)
        self.queue.run(timeout=60)
        assert attempts == ["debit", "credit", "credit"] and User.objects.count() == 2

    async def test_a_coroutine_as_the_test(self):
        user = await User.objects.acreate(username="ada")
        results = [await welcome.aenqueue(user.pk), await count_users.aenqueue(0)]
        await self.queue.arun(timeout=60)
        for result in results:
            await result.arefresh()
        assert [result.return_value for result in results] == ["Welcome, ada", 1]


class InATransaction(TransactionCases, TestCase):
    pass


class WithCommits(TransactionCases, TransactionTestCase):
    pass


class WithoutATestQueue(TestCase):
    def test_the_enqueuing_transaction_sees_its_job(self):
        get_app().close()
        result = repeat.using(priority=3).enqueue("x", times=2)
        assert repeat.get_result(result.id) == result
        for missing in ("", "x", "9" * 30, "999999"):
            self.assertRaises(TaskResultDoesNotExist, repeat.get_result, result_id(missing))

    def test_an_id_cannot_be_guessed(self):
        own, other = repeat.enqueue("mine").id, repeat.enqueue("secret").id
        number = other.partition(":")[0]
        forged = f"{number}:{own.partition(':')[2]}"
        for guess in (number, int(number), forged, "", "\ud800:x", None):
            self.assertRaises(TaskResultDoesNotExist, repeat.get_result, guess)
        assert (job_id(other), result_id(number)) == (int(number), other)
        assert result_id(number, "second") != other
        assert len(result_id(2**63 - 1)) < 64  # Django's limit

    def test_an_id_outlives_the_rotation_of_its_key(self):
        with override_settings(SECRET_KEY="old"):
            id = repeat.enqueue("x").id
        self.assertRaises(TaskResultDoesNotExist, repeat.get_result, id)
        with override_settings(SECRET_KEY_FALLBACKS=["old"]):
            assert repeat.get_result(id).args == ["x"]

    def test_nothing_is_enqueued_without_a_secret_key(self):
        with override_settings(SECRET_KEY=""), self.assertNumQueries(0):
            self.assertRaises(ImproperlyConfigured, repeat.enqueue, "x")

    def test_the_option_url_follows_to_the_test_database(self):
        real = {"URL": f"{connection.vendor}://user@host/real?a=b"}
        with override_settings(TASKS={"default": ROWQ | {"OPTIONS": real}}):
            assert "/real" not in get_app().connector._url()


class Behaviour(WithQueue, SimpleTestCase):
    def setUp(self):
        super().setUp()
        self.ends = []
        signals.task_finished.connect(self.note_end)
        self.addCleanup(signals.task_finished.disconnect, self.note_end)

    def note_end(self, task_result, **_):
        self.ends.append((task_result.status, sys.exc_info()[0]))

    def test_a_failed_task_has_its_times_and_is_not_retried(self):
        result = self.finished(fail.enqueue())
        assert result.enqueued_at <= result.started_at <= result.finished_at
        assert (result.attempts, result.errors[0].exception_class) == (1, KeyError)
        assert result.errors[0].traceback.endswith("KeyError: 'gone'\n")
        assert self.ends == [("FAILED", KeyError)]

    def test_likewise_without_the_history(self):
        get_app().history.set(enabled=False)
        self.test_a_failed_task_has_its_times_and_is_not_retried()

    def test_a_result_that_is_too_large_never_signals_success(self):
        assert self.finished(repeat.enqueue("x", 2_000_000)).status == "FAILED"
        assert self.ends == [("FAILED", rowq.DeadLetter)]
        assert len(self.finished(repeat.enqueue("x" * 700_000)).return_value) == 700_000

    def test_values_follow_the_rules_of_django(self):
        assert self.finished(repeat.enqueue({1: (b"a",)})).return_value == {"1": ["a"]}
        self.assertRaises(TypeError, repeat.enqueue, {1})

    def test_steps_have_types_and_waits_return_values(self):
        assert self.finished(check_out.enqueue()).return_value == "[Decimal('9.90'), False, False]"

    def test_a_task_that_returns_work_which_has_not_run_fails(self):
        for name in ("generator", "async_generator", "coroutine"):
            result = self.finished(return_unrun.enqueue(name))
            assert result.status == "FAILED"
            assert f"'{name}'" in result.errors[0].traceback

    def test_own_retries(self):
        result = self.finished(succeed_at.enqueue(3))
        assert (result.attempts, len(result.errors), self.ends) == (3, 2, [(SUCCESSFUL, None)])
        assert self.finished(succeed_at.enqueue(4)).status == "FAILED"

    def test_own_timeout(self):
        assert issubclass(self.finished(endless.enqueue()).errors[0].exception_class, TimeoutError)

    def test_own_unique_key(self):
        ids = [remove_users.enqueue(name).id for name in ("a", "a", "b" * 999)]
        assert ids[0] == ids[1] != ids[2]

    def test_invalid_options_are_refused(self):
        for invalid in ({"retries": 1}, {"timeout": "1"}, {"on_conflict": "replace"}):
            self.assertRaises(rowq.ConfigError, options, **invalid)

    def test_a_job_of_release_0_10_runs(self):
        old = {"enqueued_at": "2026-01-01T00:00:00+00:00", "priority": 0, "run_after": None}
        job = get_app().external(repeat.module_path).using(keep_result=True)
        id = job.push(args=["a"], kwargs={"times": 2}, **old).id
        assert self.finished(repeat.get_result(result_id(id))).return_value == "aa"

    def test_a_task_of_another_class_of_backend_is_found(self):
        job = get_app().external(foreign.module_path).using(keep_result=True).push()
        self.queue.run(timeout=60)
        assert job.result(0) == 1


class NoMigrations:
    def allow_migrate(self, *_, **__):
        return False


class Checks(SimpleTestCase):
    def test_settings_that_cannot_work(self):
        def backend(**given):
            return {"TASKS": {"default": ROWQ | {"OPTIONS": given}}}

        for wanted, changes in [
            ("", {}),
            ("E001", {"INSTALLED_APPS": ["django.contrib.auth", "django.contrib.contenttypes"]}),
            ("E002", backend(RETRIES=1)),
            ("E002", backend(TIMEOUT="long")),
            ("E003", backend(IMPORTS="shop")),
            ("E003", backend(IMPORTS=["no.such"])),
            ("E004", backend(DATABASE="other")),
            ("E005", backend(URL="redis://host")),
            ("E005", backend(TABLE="")),
            ("W002", {"DATABASE_ROUTERS": [NoMigrations()]}),
        ]:
            with override_settings(**changes):
                found = [one.id.removeprefix("rowq.") for one in checks.run_checks()]
            assert found == wanted.split(), (changes, found)


def test_a_function_with_fixtures(db, rowq_queue):
    queue = rowq_queue(get_app())
    User.objects.create(email="ada@example.org")
    remove_users.enqueue("example.org")
    queue.run(timeout=60)
    assert not User.objects.exists()


with override_settings(TASKS=(ANY_QUEUE := {"default": ROWQ | {"QUEUES": []}})):

    @task(queue_name="patient")
    @options(partition_key=lambda tenant: tenant, max_attempts=3)
    def fail_for(tenant):
        raise KeyError(f"tenant {rowq.current_job().partition_key}")


@override_settings(TASKS=ANY_QUEUE)
class InADeclaredQueue(WithQueue, TestCase):
    def test_a_task_gets_its_attempts_and_can_be_redriven(self):
        result = self.finished(fail_for.enqueue(7))
        assert result.attempts == 3 and "tenant 7" in result.errors[0].traceback
        assert get_app().jobs.redrive(kind=fail_for) == 1

    def test_a_queue_that_no_worker_knows_is_reported(self):
        with self.assertLogs("rowq") as logged:
            fail_for.using(queue_name="unknown").enqueue(7)
        assert "--queue unknown" in logged.output[0]


class Flushed(TransactionTestCase):
    def test_no_job_is_left_for_the_next_test(self):
        get_app().close()
        result = repeat.enqueue("x")
        call_command("flush", interactive=False)
        self.assertRaises(TaskResultDoesNotExist, repeat.get_result, result.id)
        with connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM rowq_promises")
            assert cursor.fetchone()[0] == 0


class Eager(TestCase):
    def test_a_task_runs_when_it_is_enqueued(self):
        with TestQueue(get_app(), eager=True):
            result = sign_up("ada")
            result.refresh()
            assert result.return_value == "Welcome, ada"
