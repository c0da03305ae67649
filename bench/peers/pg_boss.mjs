// pg_boss.mjs URL WORKERS JOBS SECONDS: prints the number of handled jobs and the elapsed seconds.
// Uses pg-boss's fastest mode: batches of 500.
import { PgBoss } from "pg-boss";
import { Stopwatch } from "./stopwatch.mjs";

const [connectionString, workers, jobs, seconds] = process.argv.slice(2);
const boss = new PgBoss({ connectionString, max: Number(workers) + 2, supervise: false, schedule: false });
await boss.start();
await boss.createQueue("work");
for (let first = 0; first < Number(jobs); first += 5000)
    await boss.insert("work", Array.from({ length: 5000 }, (_, n) => ({ data: { n: first + n } })));
await boss.getDb().executeSql("VACUUM ANALYZE");

const watch = new Stopwatch(Number(jobs), Number(seconds));
for (let worker = 0; worker < Number(workers); ++worker)
    (async () => {
        for (;;) {
            const batch = await boss.fetch("work", { batchSize: 500 });
            if (!watch.jobs(batch.length)) return;
            if (batch.length > 0) await boss.complete("work", batch.map((job) => job.id));
        }
    })();
await watch.report();
