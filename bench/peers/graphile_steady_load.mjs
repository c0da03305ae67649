// graphile_steady_load.mjs URL SECONDS: adds 200 jobs every 20 ms. Prints the p50 and p99 wait in
// milliseconds, without a first second of warm-up, and the number of jobs added per second.
import { makeWorkerUtils, run, Logger } from "graphile-worker";
import { setTimeout as sleep } from "node:timers/promises";

const [connectionString, seconds] = process.argv.slice(2);
const batchSize = 200, intervalMs = 20, warmUpBatches = 1000 / intervalMs;
const batches = warmUpBatches + Math.floor((Number(seconds) * 1000) / intervalMs);
const logger = new Logger(() => () => {});
const utils = await makeWorkerUtils({ connectionString, logger });
await utils.migrate();

const pushedAt = [], waits = [];
const work = ({ batch }) => {
    if (batch >= warmUpBatches) waits.push(performance.now() - pushedAt[batch]);
};
await run({
    connectionString, logger, concurrency: 8, noHandleSignals: true, taskList: { work },
    preset: { worker: { localQueue: { size: 2000 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
});

const start = performance.now();
for (let batch = 0; batch < batches; ++batch) {
    const early = start + (batch + 1) * intervalMs - performance.now();
    if (early > 0) await sleep(early);
    pushedAt.push(performance.now());
    // Cheaper than addJobs(), which would send and receive every job on the workers' thread.
    await utils.withPgClient((client) => client.query(
        `SELECT count(*) FROM graphile_worker.add_jobs(array_fill(
         json_populate_record(NULL::graphile_worker.job_spec, $1), ARRAY[${batchSize}]))`,
        [{ identifier: "work", payload: { batch } }]));
}
const rate = (batches * batchSize * 1000) / (pushedAt.at(-1) - start);
while (waits.length < (batches - warmUpBatches) * batchSize) await sleep(10);
waits.sort((a, b) => a - b);
console.log([0.5, 0.99].map((q) => waits[Math.floor(q * waits.length)]).concat(rate).join(" "));
process.exit(0);
