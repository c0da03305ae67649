// What the Node.js programs of the benchmarks share: their settings, and the notes by which the harness
// counts their jobs. bench/README.md describes both.
import { randomBytes } from "node:crypto";
import { openSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

export const [action, url] = process.argv.slice(2);
const given = process.argv.slice(4).map((word) => word.split("="));
export const settings = { queues: 1, handler_ms: 0, steps: 0 };
for (const [name, value] of given) settings[name] = Number.isNaN(Number(value)) ? value : Number(value);

const notes = process.env.BENCH_NOTES ? openSync(process.env.BENCH_NOTES, "a") : 1;
const wallTime = () => (performance.timeOrigin + performance.now()) / 1000;

export const noteReady = () => writeSync(notes, `${wallTime()} 0\n`);
const text = settings.bytes && randomBytes(Math.ceil(0.75 * settings.bytes)).toString("base64");
export const newPayload = () => ({ pushed: wallTime(), text });

let unnoted = 0, notedAt = 0;

/** Writes at most one note in 10 ms, because a write for each job would lower the peak. */
export function countJobs(jobs = 1) {
    unnoted += jobs;
    const now = wallTime();
    if (now < notedAt + 0.01) return;
    writeSync(notes, `${now} ${unnoted}\n`);
    [unnoted, notedAt] = [0, now];
}

/** The handler. Unless `handler_ms` is 0, it notes the job's wait, and sleeps for 0.5 to 1.5 times that mean. */
export function handle(payload) {
    if (settings.handler_ms === 0) return countJobs();
    const now = wallTime();
    writeSync(notes, `${now} 1 ${1000 * (now - payload.pushed)}\n`);
    return sleep(settings.handler_ms * (0.5 + Math.random()));
}

export const stepValue = "x".repeat(100);
