// graphile_worker.mjs URL WORKERS JOBS: prints the number of handled jobs and the elapsed seconds.
// Uses graphile-worker's fastest settings: a local queue and batched completions.
import { makeWorkerUtils, run, Logger } from "graphile-worker";
import { Watch } from "./watch.mjs";

const [connectionString, workers, jobs] = process.argv.slice(2);
const logger = new Logger(() => () => {});
const utils = await makeWorkerUtils({ connectionString, logger });
await utils.migrate();
await utils.withPgClient(async (client) => {
    await client.query(
        `SELECT count(*) FROM graphile_worker.add_jobs(ARRAY(SELECT json_populate_record(NULL::graphile_worker.job_spec,
         json_build_object('identifier', 'work', 'payload', json_build_object('n', n))) FROM generate_series(1, $1::int) AS n))`,
        [jobs]);
    await client.query("VACUUM ANALYZE graphile_worker._private_jobs");
});

const watch = new Watch(Number(jobs));
await run({
    connectionString,
    logger,
    concurrency: Number(workers),
    maxPoolSize: Number(workers) + 2,
    noHandleSignals: true,
    preset: { worker: { localQueue: { size: 2000 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
    taskList: { work: () => void watch.jobs(1) },
});
await watch.report();
