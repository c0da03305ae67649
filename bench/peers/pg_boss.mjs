// pg_boss.mjs URL WORKERS JOBS SECONDS HANDLER_MS [failures|results]
// Prints the number of handled jobs and the elapsed seconds. The handler is always empty.
// Uses pg-boss's fastest mode: batches of 500.
import { PgBoss } from "pg-boss";
import { Stopwatch } from "./stopwatch.mjs";

const [connectionString, workers, jobs, seconds, , mode] = process.argv.slice(2);
const boss = new PgBoss({ connectionString, max: Number(workers) + 2, supervise: false, schedule: false });
await boss.start();
await boss.createQueue("work", { retryDelay: 1 });
for (let first = 0; first < Number(jobs); first += 5000)
    await boss.insert("work", Array.from({ length: 5000 }, (_, n) => ({ data: { n: first + n } })));
await boss.getDb().executeSql("VACUUM ANALYZE");

const output = mode === "results" ? { value: "x".repeat(100) } : undefined;
const failed = new Set();
const failsNow = ({ data: { n } }) => mode === "failures" && n % 100 === 0 && !failed.has(n) && failed.add(n);
const watch = new Stopwatch(Number(jobs), Number(seconds));
for (let worker = 0; worker < Number(workers); ++worker)
    (async () => {
        for (;;) {
            const batch = await boss.fetch("work", { batchSize: 500 });
            if (!watch.jobs(batch.length)) return;
            const succeeding = [], failing = [];
            for (const job of batch) (failsNow(job) ? failing : succeeding).push(job.id);
            if (succeeding.length > 0) await boss.complete("work", succeeding, output);
            if (failing.length > 0) await boss.fail("work", failing, new Error("the mail server is unavailable"));
        }
    })();
await watch.report();
