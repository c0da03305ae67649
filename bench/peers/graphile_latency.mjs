// graphile_latency.mjs URL JOBS: adds jobs one at a time and prints each job's push-to-handler
// latency in microseconds.
import { makeWorkerUtils, run, Logger } from "graphile-worker";

const [connectionString, jobs] = process.argv.slice(2);
const logger = new Logger(() => () => {});
const utils = await makeWorkerUtils({ connectionString, logger });
await utils.migrate();

let started;
await run({
    connectionString, logger, concurrency: 8, noHandleSignals: true,
    taskList: { work: () => started(performance.now()) },
});
for (let job = 0; job < Number(jobs); ++job) {
    await new Promise((resolve) => setTimeout(resolve, 5));
    const handled = new Promise((resolve) => (started = resolve));
    const added = performance.now();
    await utils.addJob("work", { n: job });
    console.log(Math.round(((await handled) - added) * 1000));
}
process.exit(0);
