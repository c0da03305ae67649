// pg_boss_groups.mjs URL WORKERS JOBS SECONDS HANDLER_MS: runs the jobs of 1,000 groups with a
// groupConcurrency of 5. Prints the number of handled jobs and the elapsed seconds.
// Fetches in four loops without a polling interval, which together run WORKERS jobs at once.
import { PgBoss } from "pg-boss";
import { setTimeout as sleep } from "node:timers/promises";
import { Stopwatch } from "./stopwatch.mjs";

const [connectionString, workers, jobs, seconds, handlerMs] = process.argv.slice(2);
const loops = 4;
const boss = new PgBoss({ connectionString, max: 2 * loops + 2, supervise: false, schedule: false });
await boss.start();
await boss.createQueue("work");
for (let first = 0; first < Number(jobs); first += 1000)
    await boss.insert("work", Array.from({ length: 1000 }, (_, n) => ({ data: {}, group: { id: `${n}` } })));
await boss.getDb().executeSql("VACUUM ANALYZE");

const watch = new Stopwatch(Number(jobs), Number(seconds));
for (let loop = 0; loop < loops; ++loop)
    (async () => {
        for (let completed; ; ) {
            const batch = await boss.fetch("work", { batchSize: Number(workers) / loops, groupConcurrency: 5 });
            if (batch.length === 0) continue;
            await Promise.all([sleep(Number(handlerMs)), completed]);
            if (!watch.jobs(batch.length)) return;
            completed = boss.complete("work", batch.map((job) => job.id));
        }
    })();
await watch.report();
