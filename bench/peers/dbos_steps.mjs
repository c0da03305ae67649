// dbos_steps.mjs URL WORKERS JOBS SECONDS
// Keeps WORKERS workflows of 10 steps running. Prints the number of workflows and the elapsed seconds.
// Uses DBOS's fastest mode: direct calls, without a queue, and with a connection for each.
import { DBOS } from "@dbos-inc/dbos-sdk";
import { setTimeout } from "node:timers/promises";
import { Stopwatch } from "./stopwatch.mjs";

const [url, workers, jobs, seconds] = process.argv.slice(2);
// DBOS wants a host name. The socket in the URL's query still takes precedence.
const systemDatabaseUrl = url.replace("@/", "@localhost/");
const value = "x".repeat(100);
const workflow = DBOS.registerWorkflow(async () => {
    for (let step = 0; step < 10; ++step) await DBOS.runStep(async () => value, { name: `step ${step}` });
    return value;
}, { name: "work" });
DBOS.setConfig({ name: "bench", systemDatabaseUrl, systemDatabasePoolSize: Number(workers), logLevel: "error" });
await DBOS.launch();

let watch;
for (let worker = 0; worker < Number(workers); ++worker)
    (async () => {
        do await workflow();
        while (watch?.jobs(1) ?? true);
    })();
await setTimeout(2000); // warms up the connections and the JIT compiler
watch = new Stopwatch(Number(jobs), Number(seconds));
await watch.report();
