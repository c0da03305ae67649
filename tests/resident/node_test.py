#!/usr/bin/env python3
"""node_test.py ROWQ: tests what the client for Node.js does about JavaScript's own types."""

import json
import os
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
from harness import ResidentTest  # noqa: E402

CLIENT = Path(__file__).resolve().parents[2] / "examples/resident/node/rowq.mjs"


class Node(ResidentTest):
    def run_handlers(self, *handlers: str) -> list[str]:
        """Starts a worker with these functions, and returns a job for each."""
        kinds = ", ".join(f"k{index}: {handler}" for index, handler in enumerate(handlers))
        (self.folder / "worker.mjs").write_text(f"""
            import fs from "node:fs";
            import {{ setTimeout }} from "node:timers/promises";
            import {{ Outcome, StepFailed, work }} from {json.dumps(CLIENT.as_uri())};
            const note = (name) => fs.appendFileSync("notes", `${{name}} ${{process.pid}}\\n`);
            await work({{ {kinds} }});""")
        jobs = [self.push(f"k{index}") for index in range(len(handlers))]
        self.work(
            "--workers", 1, "--backoff", "1ms..1ms", "--max-attempts", 2, command="node worker.mjs"
        )
        return jobs

    def assert_dead(self, job: str, reason: str, attempts: int = 1) -> None:
        self.result(job, status=65)
        last = self.runs(job, attempts)[-1]
        self.assertEqual((last["outcome"], last["attempt"]), ("dead", attempts))
        self.assertIn(reason, last["error"])

    def test_a_step_value_that_would_come_back_changed_is_refused_without_a_retry(self) -> None:
        conversions = {
            "new Date()": "toISOString()",
            "new Response('sent')": "a Response: use the parts",
            "({ plans: [{ ends_at: new Date() }] })": '"ends_at" is a Date',
            "({ toJSON: () => new Map() })": "Object.fromEntries(map)",
            "new Map([[1, 2]])": "Object.fromEntries(map)",
            "[new Set([1])]": "[...set]",
            "({ ratio: 1 / 0 })": "String(number)",
            "NaN": "String(number)",
            "Buffer.from('x')": "base64",
            "Promise.allSettled([Promise.reject(new Error('x'))])": '"reason" is an Error',
            "{ throw new StepFailed('late', 'too late', { at: new Date() }) }": '"at" is a Date',
        }
        jobs = self.run_handlers(
            *(
                f"(job) => job.step('s', () => (note('ran'), (() => {value})())).catch(() => {{}})"
                for value in conversions
            )
        )
        for job, conversion in zip(jobs, conversions.values(), strict=True):
            self.assert_dead(job, conversion)
        self.assertEqual(len(self.notes()), len(jobs))

    def test_a_parallel_step_and_a_result_are_checked_too(self) -> None:
        parallel, result = self.run_handlers(
            "(job) => job.parallel('both', { a: () => 1, b: () => new Date() })",
            "() => new Set([1])",
        )
        self.assert_dead(parallel, "toISOString()")
        self.assert_dead(result, "[...set]")

    def test_json_passes_through_a_step_and_a_date_may_be_a_result(self) -> None:
        step, result = self.run_handlers(
            "(job) => job.step('s', () => "
            "({ at: new Date(0).toISOString(), n: [0.5, null], no: undefined }))",
            "() => [new Date(0)]",
        )
        self.assertEqual(
            json.loads(self.result(step)), {"at": "1970-01-01T00:00:00.000Z", "n": [0.5, None]}
        )
        self.assertEqual(json.loads(self.result(result)), ["1970-01-01T00:00:00.000Z"])

    def test_any_collection_of_unfinished_work_is_refused(self) -> None:
        slow = "setTimeout(60_000)"
        jobs = self.run_handlers(
            *(
                f"() => ({value})"
                for value in (
                    f"{{ mail: {slow} }}",
                    f"new Set([{slow}])",
                    f"new Map([[1, {slow}]])",
                    f"[{slow}, Promise.reject(new Error('boom'))]",
                    "[{ then: () => note('started') }]",
                    "[(function* () {})()]",
                )
            )
        )
        for job in jobs:
            self.assert_dead(job, "has returned")
        self.assertEqual(self.notes(), [])

    def test_promises_that_were_awaited_may_be_returned(self) -> None:
        [job] = self.run_handlers(
            "async () => { const all = [setTimeout(1)]; await Promise.all(all); return all; }"
        )
        self.assertEqual(self.outcomes(job), [("succeeded", 1)])

    def test_a_copy_of_the_job_has_its_signal(self) -> None:
        [job] = self.run_handlers("(job) => ({ ...job }).signal.aborted")
        self.assertEqual(self.result(job), b"false")

    def test_a_signal_that_is_first_read_after_its_job_is_aborted_and_stops_no_other(self) -> None:
        _, second = self.run_handlers(
            "(job) => { globalThis.first = job; }", "() => first.signal.reason.code"
        )
        self.assertEqual(self.result(second), b"closed")

    def test_every_call_refuses_unknown_options(self) -> None:
        advice = {
            "job.parallel('p', {}, { maxBackoff: 1 })": 'write "max_backoff"',
            "job.step('s', () => note('ran'), { retries: 1 })": "it has key, max_attempts",
            "job.push([], { stepName: 's' })": 'no option "stepName"',
            "job.push([], { key: 7 })": 'only together with "step"',
            "job.waitForAny('w', { events: ['e'], timeOut: 1 })": 'write "timeout"',
            "new Outcome('drop', { reason: 'x' })": "it has delay, message",
        }
        jobs = self.run_handlers(*(f"(job) => {call}" for call in advice))
        for job, text in zip(jobs, advice.values(), strict=True):
            self.assert_dead(job, text, attempts=2)
        self.assertEqual(self.notes(), [])


if __name__ == "__main__":
    ResidentTest.program = os.path.abspath(sys.argv.pop(1))
    unittest.main()
