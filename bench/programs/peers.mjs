// The peers for Node.js, each with the settings that were best for it here. `peer` selects one.
import { setTimeout as sleep } from "node:timers/promises";
import { action, countJobs, handle, newPayload, noteReady, settings, stepValue, url } from "./program.mjs";

const queues = Array.from({ length: settings.queues }, (_, number) => `q${number}`);
const workersPerQueue = Math.ceil(settings.workers / queues.length);
const isPeak = settings.handler_ms === 0; // a large batch would make slow jobs wait for each other

// Each has `work`, which starts the workers, and `producer`, which creates the tables and returns two functions.
const peers = {
    async "graphile-worker"() {
        const { makeWorkerUtils, run, Logger } = await import("graphile-worker");
        const common = { connectionString: url, logger: new Logger(() => () => {}) };
        const [size, delay] = isPeak ? [2000, 0] : [settings.workers + 1, 50];
        // After a fetch that has not filled the local queue, it ignores notifications for a while.
        const refetchDelay = isPeak ? undefined : { durationMs: 200, threshold: size - 1, maxAbortThreshold: 16 * size };
        return {
            work: () => run({
                ...common,
                concurrency: settings.workers,
                noHandleSignals: true,
                preset: { worker: { localQueue: { size, refetchDelay }, completeJobBatchDelay: delay, failJobBatchDelay: delay } },
                taskList: Object.fromEntries(queues.map((queue) => [queue, handle])),
            }),
            async producer() {
                const utils = await makeWorkerUtils(common);
                if (action === "init") await utils.migrate();
                return {
                    pushOne: (queue, payload) => utils.addJob(queue, payload),
                    pushMany: (identifier, payloads) => utils.addJobs(payloads.map((payload) => ({ identifier, payload }))),
                };
            },
        };
    },

    // A notification makes every idle loop fetch, so a fleet with notifications has one loop for each process and queue.
    // That loop waits for the slowest job of each batch. With `polls`, each worker has its own loop instead.
    async "pg-boss"() {
        const { PgBoss } = await import("pg-boss");
        const isWorker = action === "work", notify = !settings.polls;
        const boss = new PgBoss({ connectionString: url, useListenNotify: isWorker && notify, supervise: isWorker, schedule: false });
        await boss.on("error", console.error).start();
        const inTurn = async (jobs) => {
            for (const job of jobs) await handle(job.data);
        };
        const atOnce = async (jobs) => void (await Promise.all(jobs.map((job) => handle(job.data))));
        const [localConcurrency, batchSize, handleBatch] =
            isPeak ? [workersPerQueue, 500, inTurn] : notify ? [1, workersPerQueue, atOnce] : [workersPerQueue, 2, inTurn];
        // It fetches without a pause only after a full batch of at least two jobs.
        const options = { localConcurrency, batchSize, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 };
        return {
            work: () => Promise.all(queues.map((queue) => boss.work(queue, options, handleBatch))),
            async producer() {
                if (action === "init") for (const queue of queues) await boss.createQueue(queue, { notify });
                return {
                    pushOne: (queue, payload) => boss.send(queue, payload),
                    pushMany: (queue, payloads) => boss.insert(queue, payloads.map((data) => ({ data }))),
                };
            },
        };
    },

    async BullMQ() {
        const { Queue, Worker, createPostgresBackend, setDefaultBackendFactory } = await import("bullmq");
        setDefaultBackendFactory(createPostgresBackend);
        // By default each queue would have a pool of its own. Each keeps one connection to listen on.
        const { Pool } = await import("pg");
        const pool = new Pool({ connectionString: url, options: "-c search_path=bullmq", max: queues.length + 8 });
        const connection = action === "init" ? { connectionString: url, migrate: true } : pool;
        const options = { connection, concurrency: workersPerQueue, removeOnComplete: { count: 0 } };
        const startWorker = (queue) => new Worker(queue, async (job) => handle(job.data), options).waitUntilReady();
        return {
            work: () => Promise.all(queues.map(startWorker)),
            async producer() {
                const open = new Map();
                for (const queue of queues) await open.set(queue, new Queue(queue, { connection })).get(queue).waitUntilReady();
                return {
                    pushOne: (queue, payload) => open.get(queue).add("work", payload),
                    pushMany: (queue, payloads) => open.get(queue).addBulk(payloads.map((data) => ({ name: "work", data }))),
                };
            },
        };
    },

    // Its fastest mode has no queue: each worker calls one workflow after the other.
    async DBOS() {
        const { DBOS } = await import("@dbos-inc/dbos-sdk");
        const workflow = DBOS.registerWorkflow(async () => {
            for (let step = 0; step < settings.steps; ++step) await DBOS.runStep(async () => stepValue, { name: `step ${step}` });
        }, { name: "work" });
        const systemDatabasePoolSize = settings.workers + 2; // it listens on one, and polls on another
        DBOS.setConfig({ name: "bench", systemDatabaseUrl: url, systemDatabasePoolSize, logLevel: "error" });
        await DBOS.launch();
        const callWorkflows = async () => {
            for (;; countJobs()) await workflow();
        };
        return { work: () => Array.from({ length: settings.workers }, callWorkflows) };
    },
};

const peer = await peers[settings.peer]();
const payloads = (length) => Array(length).fill(newPayload());

const actions = {
    init: peer.producer,
    async work() {
        await peer.work();
        noteReady();
        await new Promise(() => setInterval(() => {}, 1e6));
    },
    async fill() {
        const { pushMany } = await peer.producer();
        const batch = Math.min(5000, Math.floor(1e7 / (settings.bytes ?? 1)));
        for (let left = settings.jobs; left > 0; left -= batch) await pushMany(queues[0], payloads(Math.min(left, batch)));
    },
    async arrive() {
        const { pushOne } = await peer.producer();
        for (let number = 0, second = performance.now(); ; second += 1000) {
            const times = Array.from({ length: settings.rate }, () => second + 1000 * Math.random());
            for (const due of times.sort((one, other) => one - other)) {
                if (due > performance.now()) await sleep(due - performance.now());
                pushOne(queues[number++ % queues.length], newPayload()).catch(console.error);
            }
        }
    },
    async push() {
        const { pushOne, pushMany } = await peer.producer();
        for (const { batch } = settings; ; countJobs(batch))
            await (batch === 1 ? pushOne(queues[0], newPayload()) : pushMany(queues[0], payloads(batch)));
    },
};
await actions[action]();
process.exit(0);
