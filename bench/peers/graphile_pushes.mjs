// graphile_pushes.mjs URL CALLERS BATCH KEYED SECONDS: prints the jobs added per second, after one
// second of warm-up. Each caller has a connection. If KEYED is "true", each job has a new jobKey.
import { makeWorkerUtils, Logger } from "graphile-worker";
import { setTimeout as sleep } from "node:timers/promises";

const [connectionString, callers, batch, keyed, seconds] = process.argv.slice(2);
const logger = new Logger(() => () => {});
const utils = await makeWorkerUtils({ connectionString, logger, maxPoolSize: Number(callers) + 1 });
await utils.migrate();

let keys = 0, added = 0;
const spec = () => (keyed === "true" ? { jobKey: `key-${keys++}` } : {});
const job = () => ({ identifier: "work", payload: {}, ...spec() });
const length = Number(batch);
for (let caller = 0; caller < Number(callers); ++caller)
    (async () => {
        for (;; added += length)
            await (length === 1 ? utils.addJob("work", {}, spec()) : utils.addJobs(Array.from({ length }, job)));
    })();
await sleep(1000);
const before = added, start = performance.now();
await sleep(Number(seconds) * 1000);
console.log(((added - before) * 1000) / (performance.now() - start));
process.exit(0);
