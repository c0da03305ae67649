#!/usr/bin/env python3
"""supervisor_test.py ROWQ: tests what rowq does about resident processes, whatever their client is."""
import json
import os
import re
import select
import signal
import stat
import subprocess
import sys
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

sys.dont_write_bytecode = True
from harness import SOON, ResidentTest, eventually, is_gone  # noqa: E402

ResidentTest.command = f"exec {sys.executable} -S {Path(__file__).resolve().with_name('raw_client.py')}"
ONE_PROCESS = ("--workers", 2, "--processes", 1)


def saying(**hello):
    return f"{ResidentTest.command} '{json.dumps(hello)}'"


class Protocol(ResidentTest):
    def test_a_broken_rule_ends_the_client_and_loses_no_job(self):
        mistakes = {
            "connection.sendall(b'done\\n')": "not a JSON object",
            "connection.sendall(b'{\"type\":\"\\xff\"}\\n')": "not a JSON object",
            "connection.sendall(b'[' * 99 + b'\\n')": "nested too deeply",
            "connection.sendall(b'x' * 2**27)": "longer than 64 MiB",
            "send('hello', version=1)": "not one that rowq takes during a job",
            "send('step_done', index=0)": "not being attempted",
            "call('step', name='a'); send('step_done', index=7)": "not being attempted",
            "call('step', name='a'); send('step_prepare_commit')": "out of order",
            "send('log', text=7)": '"text" must be',
            "send('progress', fraction='half')": '"fraction" must be',
            "outcome = {}": '"outcome" must be',
            "outcome = {'outcome': 'snooze'}": '"delay" must be',
            "connection.shutdown(2); time.sleep(600)": "closed its connection",
            "call('parents'); outcome = {'outcome': 'interrupted'}": "has failed",
            "call('halt')": "stopped unasked",
            "os._exit(0)": "exited with status 0",
        }
        jobs = {self.push("a", code): error for code, error in mistakes.items()}
        self.work("--backoff", "1h..1h")
        for job, error in jobs.items():
            self.assertEqual(self.outcomes(job), [("failed", 1)])
            self.assertIn(error, self.runs(job)[0]["error"])

    def test_a_second_outcome_does_not_settle_the_next_job(self):
        self.push("a", "send('outcome', outcome='ack')")
        job = self.push("a", "note('ran')")
        self.work("--drain").wait(SOON)
        self.assert_no_attempt_is_lost(job)
        self.assertEqual(self.noted("ran"), self.noted("start", 2))
        self.assertIn('it has sent "outcome" while it had no job', self.log())

    def test_a_bad_hello_stops_the_start(self):
        for hello, error in ({"version": 2}, "version 1"), ({"kinds": "a"}, "array of strings"):
            self.assertIn(error, self.rowq("work", "--resident", "--exec", saying(**hello), status=1))
        outside = f"{sys.executable} -c 'import os, subprocess; subprocess.run(os.sys.argv[1], shell=True, start_new_session=True)'"
        self.assertIn("another session", self.rowq("work", "--resident", "--exec", f"{outside} '{self.command}'", status=1))
        self.assertIn("spelling", self.rowq("work", "--resident", "--exec", saying(kinds=["a"]), "--kind", "b", status=2))

    def test_an_invalid_call_is_only_refused(self):
        job = self.push("a", "outcome['result'] = call('push', jobs=[{'priority': 'high'}])['message']")
        self.work()
        self.assertIn(b'"priority" must be a whole number', self.result(job))

    def test_a_value_has_at_most_one_mib(self):
        def push(code):
            return self.push("a", f"value = 'x' * 2**20; call('step', name='a'); {code}")

        fits = push("""
assert call('send_event', name='e', value=value + 'x')['code'] == 'invalid_config'
assert call('send_signal', job=message['id'], name='s', value=value + 'x')['code'] == 'invalid_config'
outcome['result'] = call('step_done', value_base64='eHh4' * (2**20 // 3) + 'eA==')['results'][0]['value']""".strip())
        step = push("note(call('step_done', value=value + 'x')['code'])")
        result = push("call('step_done'); outcome['result'] = value + 'x'")
        self.work()
        self.assertEqual(self.result(fits), b"x" * 2**20)
        self.assertEqual(self.outcomes(step) + self.outcomes(result), [("dead", 1)] * 2)
        self.noted("job_failure")

    def test_a_step_may_make_only_calls_that_are_not_in_the_journal(self):
        def push(type, members=""):
            members = f"name='b', duration=1, events=['e'], job=message['id'], {members}"
            return self.push("a", f"call('step', name='a'); note(call('{type}', {members}).get('code')); call('step_done')")

        allowed = [push(type, "jobs=[{'queue': 'q'}]") for type in (
            "parents", "push", "send_event", "send_signal", "open_job_group", "close_job_group")]
        refused = [push(type) for type in (
            "step", "sleep", "wait_for_event", "wait_for_signal", "wait_for_any", "wait_for_job_group", "added", "removed")]
        refused += [push("push", "step='b', jobs=[]"), push("wait_for_jobs", "jobs=['1']")]
        self.assertEqual(self.work("--drain").wait(SOON), 0)
        self.assertEqual([name for name, _ in self.notes()[1:]], ["None"] * len(allowed) + ["job_failure"] * len(refused))
        self.assertEqual(self.outcomes(allowed[0]) + self.outcomes(refused[0]), [("succeeded", 1), ("dead", 1)])
        self.assertEqual(len(self.rowq("--json", "ls", "--state", "dead").splitlines()), len(refused))

    def test_a_span_in_the_past_means_zero(self):
        job = self.push("a", "outcome['result'] = call('sleep', name='until due', duration=-5)['type']")
        self.work()
        self.assertEqual(self.result(job), b"reply")

    def test_a_negative_length_of_time_is_refused(self):
        job = self.push("a", "outcome['result'] = call('push', jobs=[{'unique_key': 'u', 'unique_window': -5}]).get('message', '')")
        self.work()
        self.assertIn(b'"unique_window" must be', self.result(job))

    def test_a_push_has_its_options(self):
        code = """
one = dict(payload_base64='/wA=', queue='q', kind='k', priority=3, unique_key='u', delay='1h', partition_key='p')
outcome['result'] = ' '.join(call('push', jobs=[one])['outcomes'][0] for _ in 'ab')"""
        job = self.push("a", code)
        self.work()
        self.assertEqual(self.result(job), b"inserted duplicate")
        row = json.loads(self.rowq("--json", "show", int(job) + 1))
        self.assertEqual((row["queue"], row["kind"], row["state"]), ("q", "k", "scheduled"))

    def test_no_step_begins_after_the_timeout(self):
        job = self.push("a", "next(messages); note(call('step', name='late')['code'])")
        self.work("--timeout", "50ms", "--kill-after", "1h", "--backoff", "1h..1h")
        self.noted("interrupted")
        self.assertEqual(self.outcomes(job), [("failed", 1)])

    def test_settlements_are_reported_to_the_jobs_worker_or_else_to_another(self):
        done, crashed = self.push("a", "pass"), self.push("a", "os._exit(3)")
        self.push("b", "pass")
        self.assertEqual(self.work("--drain", "--max-attempts", 1, command=saying(notify=["a"])).wait(SOON), 0)
        self.assertEqual(
            [name for name, _ in self.notes() if name != "start"],
            [f"settled:{done}:ack:False", f"settled:{crashed}:dead_letter:True"])

    def test_another_user_cannot_reach_the_socket(self):
        self.work(command='echo "$ROWQ_WORKER_SOCKET" >path; exec sleep 600')
        file = self.folder / "path"
        path = Path(eventually(lambda: file.exists() and file.read_text().strip()))
        self.assertEqual(stat.S_IMODE(path.parent.stat().st_mode), 0o700)
        if os.getuid() == 0:  # even if the folder is opened, the connection is closed
            for one in self.folder, path.parent, path:
                one.chmod(0o777)
            code = f"import os, socket; os.setuid(65534); s = socket.socket(1); s.connect({str(path)!r}); assert not s.recv(1)"
            subprocess.run([sys.executable, "-c", code], check=True, timeout=SOON)


class Terminal(ResidentTest):
    def test_output_does_not_run_into_the_summary(self):
        screen, terminal = os.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        self.rowq("push", "first")
        self.rowq("push", "second")
        command = "grep -q first || { until [ -e go-second ]; do sleep 0.02; done; echo hello; }"
        worker = subprocess.Popen([self.program, "--table", self.table, "work", "--exec", command],
                                  cwd=self.folder, env=self.environment, stdout=terminal, stderr=terminal)
        self.addCleanup(lambda: (worker.kill(), worker.wait()))

        def read_until(text):
            shown = ""
            while text not in shown:
                self.assertTrue(select.select([screen], [], [], SOON)[0], shown)
                shown += os.read(screen, 4096).decode()
            return shown

        read_until("0 dead")
        self.unblock("second")
        self.assertIn("\r\x1b[K[job 2] hello", read_until("hello"))


class Stopping(ResidentTest):
    def test_a_kill_for_one_job_costs_the_others_no_attempt(self):
        bystander = self.push("a", "block('bystander')")
        self.work(*ONE_PROCESS, "--kill-after", "0s", "--max-attempts", 1)
        self.noted("bystander")
        culprit = self.push("a", "note('child', subprocess.Popen(['sleep', '600']).pid); block('culprit')")
        self.noted("culprit")
        self.rowq("cancel", culprit)
        self.runs(culprit)
        self.assertTrue(is_gone(self.noted("culprit")) and is_gone(self.noted("child")))
        self.noted("bystander", 2)
        self.unblock("bystander")
        self.assertEqual(self.outcomes(bystander, 2), [("interrupted", 1), ("succeeded", 1)])

    def test_a_crash_fails_all_jobs_of_its_process(self):
        first = self.push("a", "call('step', name='open'); block('first')")
        self.work(*ONE_PROCESS, "--backoff", "1h..1h")
        self.noted("first")
        second = self.push("a", "print('last words', file=sys.stderr); os.abort()")
        for job in first, second:
            self.assertRegex(self.runs(job)[0]["error"], "signal 6.*last words")

    def test_a_worker_that_was_ready_long_ago_is_asked_again(self):
        first = self.push("a", "outcome['ready'] = True; note('first')")
        self.work("--workers", 2)
        self.assertEqual(self.outcomes(first), [("succeeded", 1)])
        os.kill(self.noted("first"), signal.SIGSTOP)
        for job in [self.push("a", "pass") for _ in range(3)]:
            self.assert_no_attempt_is_lost(job)
        os.kill(self.noted("first"), signal.SIGKILL)

    def test_a_process_that_was_signalled_is_not_reused(self):
        code = """
signal.signal(signal.SIGUSR1, lambda *_: note('signalled'))
note('child', subprocess.Popen(['sleep', '600']).pid)
block('job')
outcome = {'outcome': 'interrupted'}"""
        job = self.push("a", code)
        self.work("--kill-after", "1h", command=saying(stop_signal=signal.SIGUSR1))
        self.noted("job")
        self.rowq("cancel", job, "--timeout", "0s")
        process = self.noted("signalled")
        self.unblock("job")
        self.assertEqual(self.outcomes(job), [("cancelled", 1)])
        self.assertTrue(is_gone(process) and is_gone(self.noted("child")))

    def test_a_shutdown_lets_jobs_finish_within_the_grace_period(self):
        quick, slow = self.push("a", "note('quick'); note(next(messages)['type'])"), self.push("a", "block('slow')")
        worker = self.work("--workers", 2, "--grace", "2s", "--kill-after", "0s")
        self.noted("quick"), self.noted("slow")
        worker.terminate()
        self.assertEqual(worker.wait(SOON), 0)
        self.noted("stopping")
        self.assertEqual(self.outcomes(quick) + self.outcomes(slow), [("succeeded", 1), ("interrupted", 1)])

    def test_no_process_outlives_a_killed_parent(self):
        self.push("a", "note('child', subprocess.Popen(['sleep', '600']).pid); block('job')")
        parent = self.work()
        processes = self.noted("child"), self.noted("job")
        parent.kill()
        eventually(lambda: all(map(is_gone, processes)))

    def test_a_service_manager_may_signal_all_processes(self):
        job = self.push("a", "block('job')")
        worker = self.work()
        os.kill(self.noted("job"), signal.SIGTERM)
        worker.terminate()
        self.assertEqual(self.outcomes(job), [("interrupted", 1)])


class Replacement(ResidentTest):
    def test_after_some_jobs_or_above_a_memory_limit(self):
        for code in "note('a')", "note('a')", "note('b'); sys.leak = b'x' * 200_000_000", "note('c')":
            self.push("a", code)
        self.assertEqual(self.work("--max-jobs", 2, "--max-memory", "100MB", "--drain").wait(SOON), 0)
        self.assertEqual(self.noted("a"), self.noted("a", 2))
        self.assertEqual(len({self.noted(name) for name in "abc"}), 3)
        self.assertEqual(list(self.folder.glob("rowq.??????")), [])

    def test_does_not_wait_for_a_long_job(self):
        self.push("a", "block('long')")
        self.work(*ONE_PROCESS, "--max-jobs", 1)
        self.noted("long")
        self.result(self.push("a", "pass"))
        self.assertFalse(is_gone(self.noted("long")))

    def test_a_command_that_stops_working_is_reported_and_costs_no_attempt(self):
        self.work("--listen", "127.0.0.1:0")
        address = eventually(lambda: re.search(r"listening on (\S+)", self.log()))[1]

        def is_ready():
            try:
                return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(address + "/readyz").close() is None
            except urllib.error.HTTPError:
                return False

        eventually(is_ready)
        (self.folder / "broken").touch()
        self.kill(self.noted("start"))
        eventually(lambda: not is_ready() and self.log().count("cannot load") >= 2)
        job = self.push("a", "pass")
        (self.folder / "broken").unlink()
        self.result(job)
        self.assertEqual(self.outcomes(job), [("succeeded", 1)])
        eventually(is_ready)


class Claims(ResidentTest):
    """Only the first process connects, until the test unblocks "loading"."""

    def setUp(self):
        super().setUp()
        (self.folder / "slow").touch()

    def events(self, type):
        lines = [json.loads(line) for line in self.log().split("\n")[:-1] if line.startswith('{"event"')]
        return [str(one["id"]) for one in lines if one["event"] == type]

    def configure(self, subscriptions):
        defaults = f'table = "{self.table}"\nexec = "{self.command}"\nresident = true\npoll_interval = "50ms"'
        (self.folder / "rowq.toml").write_text(f"[defaults]\n{defaults}\n{subscriptions}")
        return self.start("--config", "rowq.toml", "--json")

    def test_jobs_and_slots_stay_free_for_other_hosts(self):
        self.rowq("limit", "--concurrency", 3)
        first, *others = [self.push("a", "block('job')") for _ in range(3)]
        self.work("--workers", 4, "--json")
        self.noted("job"), self.noted("loading", 3)
        self.assertEqual(self.events("started"), [first])
        self.start("--exec", "true", "--poll-interval", "50ms")
        for job in others:
            self.assertEqual(self.outcomes(job), [("succeeded", 1)])

    def test_each_worker_gets_a_job_once_it_has_connected(self):
        jobs = [self.push("a", "block('job')") for _ in range(3)]
        self.work("--workers", 3, "--json")
        self.noted("job"), self.noted("loading", 2)
        self.assertEqual(self.events("started"), jobs[:1])
        self.unblock("loading")
        self.noted("job", 3)
        self.unblock("job")
        for job in jobs:
            self.assertEqual(self.outcomes(job), [("succeeded", 1)])

    def test_a_pool_keeps_its_priorities(self):
        jobs = {queue: [self.push("a", "pass", "--queue", queue) for _ in range(4)] for queue in ("bulk", "urgent")}
        worker = self.work("--queue", "urgent", "--queue", "bulk", "--workers", 4, "--json", "--drain")
        self.assertEqual(worker.wait(SOON), 0)
        self.assertEqual(self.events("started"), jobs["urgent"] + jobs["bulk"])

    def test_subscriptions_share_the_workers_that_have_connected(self):
        self.push("a", "block('job')")
        self.configure('[[subscription]]\nworkers = 2\n[[subscription]]\nqueue = "other"\nworkers = 2')
        self.noted("job")
        later = self.push("a", "pass", "--queue", "other")
        self.rowq("work", "--queue", "other", "--exec", "true", "--drain")
        self.assertNotIn(later, self.events("started"))
        last = self.push("a", "pass", "--queue", "other")
        self.unblock("job")
        self.assertEqual(self.outcomes(last), [("succeeded", 1)])

    def test_nothing_is_claimed_while_a_successor_loads(self):
        first, *others = [self.push("a", "pass") for _ in range(3)]
        worker = self.work("--max-jobs", 1, "--json", "--drain")
        self.noted("loading")
        self.rowq("work", "--exec", "true", "--drain")
        self.assertEqual(worker.wait(SOON), 0)  # a drain needs no worker to end
        self.assertEqual(self.events("started"), [first])

    def test_a_stop_needs_no_worker(self):
        worker = self.work()
        self.result(self.push("a", "pass"))
        self.kill(self.noted("start"))
        self.noted("loading")
        job = self.push("a", "pass")
        worker.terminate()
        self.assertEqual(worker.wait(SOON), 0)
        self.assertEqual(self.rowq("--json", "history", job), b"")

    def test_a_worker_that_is_slow_to_answer_gets_its_job(self):
        self.work()
        self.result(self.push("a", "pong_delays.append(0.3)"))
        self.assert_no_attempt_is_lost(self.push("a", "pass"))

    def test_a_job_is_given_back_if_its_worker_is_frozen(self):
        self.work("--json")
        self.result(self.push("a", "pass"))
        os.kill(self.noted("start"), signal.SIGSTOP)
        began, job = time.monotonic(), self.push("a", "pass")
        self.assertEqual(self.outcomes(job), [("interrupted", 1)])
        self.assertLess(time.monotonic() - began, 9)
        self.rowq("work", "--exec", "true", "--drain")
        self.assertEqual(self.events("started").count(job), 1)


class ClaimsWithRowLocks(Claims):
    claim = "row-lock"


class ClaimsWithAdvisoryLocks(Claims):
    claim = "advisory"


class Replays(ResidentTest):
    claim = "row-lock"

    def test_a_guard_is_no_success_after_a_crash_under_row_locks(self):
        script = f"test -e paid && exit; {self.program} step charge -- touch paid; touch charged; sleep {SOON}"
        job = self.rowq("push", "order").decode().strip()
        crashing = self.start("--exec", script)
        eventually((self.folder / "charged").exists)
        crashing.kill()
        self.start("--exec", script, "--max-attempts", 1)
        self.assertEqual(self.outcomes(job), [("dead", 1)])
        self.assertIn("move the guard into a step", self.runs(job)[0]["error"])


class Service(ResidentTest):
    def test_the_start_and_the_stop_are_logged_once(self):
        self.rowq("work", "--exec", "true", "--drain", "--quiet")
        worker = self.work("--queue", "mail", "--queue", "default", "--workers", 2)
        eventually(lambda: "starting" in self.log())
        worker.terminate()
        self.assertEqual(worker.wait(SOON), 0)
        started, stopping, _ = self.log().splitlines()
        self.assertRegex(started, r"starting: database sqlite:\S*rowq.db; queues mail, default; 2 workers$")
        self.assertIn("stopping", stopping)

    def test_sighup_begins_a_stop_and_is_never_a_second_signal(self):
        self.addCleanup(signal.signal, signal.SIGHUP, signal.signal(signal.SIGHUP, signal.SIG_DFL))
        for first in signal.SIGHUP, signal.SIGTERM:
            job = self.push("a", f"note('{first}'); next(messages); block('asked{first}')")
            worker = self.work()
            self.noted(str(first))
            worker.send_signal(first)
            self.noted(f"asked{first}")
            worker.send_signal(signal.SIGHUP)
            self.unblock(f"asked{first}")
            self.assertEqual(worker.wait(SOON), 0)
            self.assertEqual(self.outcomes(job), [("succeeded", 1)])

    def test_sighup_stays_ignored_under_nohup(self):
        self.addCleanup(signal.signal, signal.SIGHUP, signal.signal(signal.SIGHUP, signal.SIG_IGN))
        worker = self.work()
        for _ in range(3):
            self.result(self.push("a", "pass"))
            worker.send_signal(signal.SIGHUP)
        self.assertNotIn("stopping", self.log())

    def test_a_missing_program_is_refused_before_any_job_runs(self):
        job = self.push("a")
        (self.folder / "plain.sh").touch()
        (self.folder / "folder").mkdir()
        for command in "./missing.sh", " ./missing.sh -v", "./plain.sh", "./folder":
            for mode in ["--drain"], ["--id", job], ["--dry-run"]:
                said = self.rowq("work", "--exec", command, "--max-attempts", 1, *mode, status=2)
                self.assertIn("is missing or not executable", said)
        (self.folder / "rowq.toml").write_text(
            f'[[subscription]]\ntable = "{self.table}"\nmax_attempts = 1\nkind = [{{ name = "a", exec = "./gone" }}]')
        self.assertIn("gone is missing", self.rowq("work", "--config", "rowq.toml", "--drain", status=1))
        self.rowq("work", "--exec", "true || ./missing.sh", "--drain")
        self.assertEqual(self.outcomes(job), [("succeeded", 1)])


class DefaultGrace(ResidentTest):
    def test_a_job_that_ignores_the_stop_is_given_back_before_kubernetes_kills(self):
        jobs = [self.push(kind, "block('job')") for kind in "ab"]
        shell = "trap '' TERM; echo job $$ >>notes; sleep 600"
        workers = [self.work("--kind", "a"), self.start("--kind", "b", "--exec", shell)]
        self.noted("job", 2)
        began = time.monotonic()
        for worker in workers:
            worker.terminate()
        self.assertEqual([worker.wait(SOON) for worker in workers], [0, 0])
        self.assertTrue(20 <= time.monotonic() - began < 30)
        self.assertEqual([self.outcomes(job) for job in jobs], [[("interrupted", 1)]] * 2)


class Configuration(ResidentTest):
    def test_queues_share_the_processes_of_a_command(self):
        (self.folder / "rowq.toml").write_text(f"""
[defaults]
table = "{self.table}"
exec = '''{saying(kinds=["a", "mourn"])} '''
resident = true
processes = 1

[[subscription]]
queue = "other"

[[subscription]]
queue = "default"
kind = [{{ name = "a", aliases = ["old"], max_attempts = 1, on_death = "mourn" }}, {{ name = "mourn" }}]
""")
        self.push("a", "block('other')", "--queue", "other")
        self.push("old", "note(message['handler'] + ':' + message['kind']); outcome = {'outcome': 'drop' if message['kind'] == 'mourn' else 'retry'}")
        self.start("--config", "rowq.toml")
        self.assertEqual({self.noted("other"), self.noted("a:old"), self.noted("mourn:mourn")}, {self.noted("start")})

    def test_a_command_that_stops_working_holds_up_no_other_kind(self):
        (self.folder / "rowq.toml").write_text(f"""
[[subscription]]
table = "{self.table}"
kind = [{{ name = "a", exec = "{self.command}", resident = true }}, {{ name = "b", exec = "true" }}]
""")
        self.start("--config", "rowq.toml")
        self.result(self.push("b"))
        (self.folder / "broken").touch()
        self.kill(self.noted("start"))
        eventually(lambda: "cannot load" in self.log())
        waiting = self.push("a", "pass")
        self.result(self.push("b"))
        self.assertEqual(self.outcomes(waiting)[0], ("snoozed", 1))

    def test_options_that_do_not_fit_are_refused(self):
        self.assertIn("--resident", self.rowq("work", "--exec", "true", "--max-jobs", 1, status=2))
        self.assertIn("500MB", self.rowq("work", "--exec", "true", "--resident", "--max-memory", 5, status=2))
        for keys, error in ("processes = 2", "needs resident"), ("resident = true\nbatch = 2", "remove batch"):
            (self.folder / "rowq.toml").write_text(f'[[subscription]]\ntable = "{self.table}"\nexec = "true"\n{keys}')
            self.assertIn(error, self.rowq("work", "--config", "rowq.toml", status=1))


if __name__ == "__main__":
    ResidentTest.program = os.path.abspath(sys.argv.pop(1))
    unittest.main()
