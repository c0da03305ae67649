// pg_boss.mjs URL WORKERS JOBS: prints the number of handled jobs and the elapsed seconds. Uses
// pg-boss's fastest mode: batches of 500.
import PgBoss from "pg-boss";
import { Watch } from "./watch.mjs";

const [connectionString, workers, jobs] = process.argv.slice(2);
const boss = new PgBoss({ connectionString, max: Number(workers) + 2, supervise: false, schedule: false });
await boss.start();
await boss.createQueue("work");
for (let first = 0; first < Number(jobs); first += 5000)
    await boss.insert(Array.from({ length: 5000 }, (_, n) => ({ name: "work", data: { n: first + n } })));

const watch = new Watch(Number(jobs));
for (let worker = 0; worker < Number(workers); ++worker)
    (async () => {
        for (;;) {
            const batch = await boss.fetch("work", { batchSize: 500 });
            if (!watch.jobs(batch.length)) return;
            await boss.complete("work", batch.map((job) => job.id));
        }
    })();
await watch.report();
