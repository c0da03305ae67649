// rowq's handler in Node.js, for `rowq work --resident`.
import { handle, noteReady, settings, stepValue } from "./program.mjs";
import { work } from "./rowq.mjs";

noteReady();
await work({
    async work(job) {
        for (let step = 0; step < settings.steps; ++step) await job.step(`step ${step}`, () => stepValue);
        await handle(job.json());
    },
});
