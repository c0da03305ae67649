// The handlers that tests/resident/conformance needs. Its README describes each.
import fs from "node:fs";
import { setTimeout } from "node:timers/promises";
import { Outcome, StepFailed, work } from "./rowq.mjs";

const note = (name) => fs.appendFileSync("notes", `${name} ${process.pid}\n`);

function block(name) {
    note(name);
    while (!fs.existsSync(`go-${name}`)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
}

await work({
    echo: (job) => job.payload,
    block: (job) => block(job.payload.toString()),
    describe(job) {
        job.log("logged");
        job.progress(0.5, "half");
        return [job.id, job.kind, job.queue, job.attempt, job.partitionKey, job.headers].join(" ");
    },
    fail(job) {
        const how = job.payload.toString();
        throw how === "error" ? new Error("boom") : new Outcome(how, { delay: "1h", message: "boom" });
    },
    noisy() {
        for (const stream of [process.stdout, process.stderr]) stream.write(`${"x".repeat(999)}\n`.repeat(10_000));
    },
    async obey(job) {
        note("obey");
        await new Promise((resolve) => job.signal.addEventListener("abort", resolve));
        note("obeyed");
        job.signal.throwIfAborted();
    },
    give_up(job) {
        const work = async () => {
            note("give_up");
            while (!job.signal.aborted) await setTimeout(10);
        };
        return job.payload.toString() === "step" ? job.step("work", work) : work();
    },
    async finish(job) {
        note("finish");
        while (!job.signal.aborted && !job.stopping) await setTimeout(10);
    },
    linger: () => setTimeout(1500),
    unawaited(job) {
        const work = () => [1, 2, 3].map(async () => (await setTimeout(60_000), note("sent")));
        return job.payload.toString() === "step" ? job.step("send", work) : work();
    },
    misspell: (job) => job.payload.toString() === "step"
        ? job.step("charge", () => note("charge"), { maxAttempts: 1 })
        : job.push([{ kind: "echo", payload: "x", uniqueKey: "7" }]),
    async leave(job) {
        note("leave");
        while (!job.stopping) await setTimeout(10);
        throw new Outcome("snooze", { delay: 0 });
    },
    async changed(job) {
        const [wasDone, applies] = [await job.removed("fax", 7), await job.added("check", 7n)];
        if (applies) await job.step("check", () => 1, { key: 7 });
        return `${wasDone} ${applies} ${await job.step("pack", () => 2, { key: 0 })}`;
    },
    async saga(job) {
        await job.step("reserve", () => note("reserve"));
        const child = { kind: "echo", payload: "paid", keep_result: "1h", unique_key: 7, partition_key: 7 };
        const ids = await job.push([child], { step: "pay", key: 7 });
        const [payment] = await job.waitForJobs(ids);
        await job.step("pack", () => block("pack"));
        await job.sleep("rest", 200);
        try {
            await job.step("ship", () => {
                note("ship");
                throw new StepFailed("no_stock", "sold out", { left: 0 });
            });
        } catch (error) {
            if (!(error instanceof StepFailed)) throw error;
            await job.step("refund", () => note("refund"));
            block("end");
            return `${payment.value} ${error.code} ${error.details.left}`;
        }
    },
    async calls(job) {
        const [parent] = await job.parents();
        const { 42: a, 7: b } = await job.parallel("both", {
            42: () => (note("a"), 1),
            7() {
                note("b");
                if (!fs.existsSync("tried")) throw (fs.mkdirSync("tried"), new Error("once"));
                return 2;
            },
        }, { backoff: 10 });
        await job.sendEvent("ready", "event");
        await job.step("tell", () => job.sendSignal(job.id, "note", "signal"));
        const [event, signal] = [await job.waitForEvent("ready"), await job.waitForSignal("note")];
        return [parent.value, a, b, event, signal, (await job.waitForEvent("never", 50)) ?? "timeout"].join(" ");
    },
});
