// The shop's Node.js worker. tests/trial/run puts the released client rowq.mjs beside it.
import { work } from "./rowq.mjs";

async function call(action, order, signal) {
    const url = `${process.env.SHOP_SERVICES}/${action}/${order}/${process.pid}`;
    const response = await fetch(url, { method: "POST", signal });
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`${action} has failed with ${response.status}`);
}

await work({
    async parcel(job) {
        const { order } = job.json();
        // Every other label ignores the request to stop, so that rowq has to kill the process.
        const signal = order % 20 < 10 ? job.signal : undefined;
        await job.step("label", () => call("label", order, signal));
        await job.sleep("collection", "2s");
        await job.step("track", () => call("track", order, job.signal));
        await job.push([{ queue: "ledger", kind: "postage", payload: job.payload }], { step: "postage" });
    },
});
