// pg_boss_chain.mjs URL WORKERS JOBS SECONDS
// Runs a chain of dependent jobs. Prints the number of links and the elapsed seconds.
// Uses notifications, and the shortest intervals that pg-boss allows.
import { PgBoss } from "pg-boss";
import { Stopwatch } from "./stopwatch.mjs";

const [connectionString, workers, jobs, seconds] = process.argv.slice(2);
const boss = new PgBoss({ connectionString, schedule: false, useListenNotify: true, flowIntervalSeconds: 1 });
await boss.start();
await boss.createQueue("work", { notify: true });

const watch = new Stopwatch(Number(jobs), Number(seconds));
const options = { localConcurrency: Number(workers), pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 };
await boss.work("work", options, async () => void watch.jobs(1));
await boss.flow(Array.from({ length: Number(jobs) }, (_, n) =>
    ({ ref: `job${n}`, name: "work", dependsOn: n > 0 ? [`job${n - 1}`] : [] })));
await watch.report();
