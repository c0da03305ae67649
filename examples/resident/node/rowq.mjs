// @ts-check
// A client of rowq's handler protocol, for `rowq work --exec 'node worker.mjs' --resident`.
// Version 1.0.0-rc.2, which is the release of rowq that this file comes from.
// Install this folder with `npm pack`, or copy this file. It needs Node.js 18.
// tools/node-types writes rowq.d.mts from its comments.
// docs/reference/handler-protocol.md describes the messages and their options.
import net from "node:net";
import { inspect, types } from "node:util";

/** @typedef {number | string} Duration Milliseconds, or text such as "5m". A negative one means zero. */
/** @typedef {string | Uint8Array} Bytes */
/** @typedef {string | number | bigint} Key A number stands for its text, so 7 and "7" are one key. */
/** @typedef {{key?: Key, max_attempts?: number, backoff?: Duration, max_backoff?: Duration}} StepOptions */
/** @typedef {{id: string, state: string, value: Buffer | undefined, error: string}} JobResult */
/**
 * @typedef {{payload: Bytes, kind?: string, queue?: string, priority?: number, delay?: Duration,
 *     due_at?: number, expires?: Duration, partition_key?: Key, headers?: string, unique_key?: Key,
 *     on_conflict?: "keep" | "replace" | "follow", unique_window?: Duration, keep_result?: Duration,
 *     after?: string[], after_job_group?: string, run_anyway?: boolean, job_group?: string,
 *     columns?: Record<string, string>, traceparent?: string, tracestate?: string}} NewJob
 */
/**
 * T, unless it has a part that JSON would not bring back. Numbers must also be finite.
 * @template T
 * @typedef {T extends Date | RegExp | ReadonlyMap<any, any> | ReadonlySet<any> | ArrayBufferView | ArrayBuffer | bigint ? never
 *     : T extends Function ? T : T extends object ? {[Name in keyof T]: Storable<T[Name]>} : T} Storable
 */
/** @template T @typedef {(() => T | Promise<T>) & (() => Storable<T> | Promise<Storable<T>>)} Step */

const STEP_OPTIONS = ["key", "max_attempts", "backoff", "max_backoff"];
const JOB_OPTIONS = [
    "payload", "kind", "queue", "priority", "delay", "due_at", "expires", "partition_key", "headers", "unique_key",
    "on_conflict", "unique_window", "keep_result", "after", "after_job_group", "run_anyway", "job_group", "columns",
    "traceparent", "tracestate",
];

/** Throw it from a handler or a step to choose what happens next. Any other error is retried with backoff. */
export class Outcome extends Error {
    /**
     * @param {"retry_after" | "snooze" | "dead_letter" | "drop"} outcome
     * @param {{delay?: Duration, message?: string, pause?: "key" | "queue"}} [options] The first two outcomes need
     *     a delay. In a step, the last two make the step fail for good. With `pause`, the other jobs of the partition
     *     key or of the queue wait for the end of a snooze too.
     */
    constructor(outcome, options = {}) {
        const { delay, message = outcome, pause } = checked(options, ["delay", "message", "pause"], "an Outcome");
        super(message);
        const needsDelay = outcome === "retry_after" || outcome === "snooze";
        const isValid = typeof delay === "number" ? Math.abs(delay) < 3e12 : /^-?\d+(\.\d+)?(ms|[smhd])$/.test(delay ?? "");
        if (needsDelay && !isValid) throw new TypeError(`${outcome} needs a delay, such as 500 or "5m"`);
        if (pause !== undefined && (outcome !== "snooze" || !["key", "queue"].includes(pause))) {
            throw new TypeError('pause must be "key" or "queue", and needs the outcome "snooze"');
        }
        this.outcome = outcome;
        this.delay = delay;
        this.pause = pause;
    }
}

/** The final failure of a step. Throw it in a step to fail for good. If it leaves the handler, the job is dead. */
export class StepFailed extends Error {
    /** @param {string} code @param {string} message @param {any} [details] Any JSON. */
    constructor(code, message, details = null) {
        super(message);
        this.code = code;
        this.details = details;
    }
}

/** A call has failed. With the code "suspended" or "interrupted", let it leave the handler. */
export class RowqError extends Error {
    /** @param {string} code @param {string} message */
    constructor(code, message) {
        super(message);
        this.code = code;
    }
}

/** A job's request to stop. Most handlers never read it, so its signal and its error are made only on demand. */
class Stop {
    /** @type {AbortController | undefined} */ #controller;
    /** @type {[string, string] | undefined} */ #reason;

    get signal() {
        if (!this.#controller) {
            this.#controller = new AbortController();
            if (this.#reason) this.#controller.abort(new RowqError(...this.#reason));
        }
        return this.#controller.signal;
    }

    /** Only the first request counts. @param {string} code @param {string} message */
    request(code, message) {
        this.#reason ??= [code, message];
        this.#controller?.abort(new RowqError(code, message));
    }

    throwIfSeen() {
        this.#controller?.signal.throwIfAborted();
    }
}

/** One attempt at a job. Await each step or wait before you begin the next. */
export class Job {
    #worker;
    #stop;
    #isInCall = false;
    /** @type {string | Buffer} Text, until the handler asks for bytes. */ #payload;

    /** @param {Worker} worker @param {any} message @param {Stop} stop */
    constructor(worker, message, stop) {
        this.#worker = worker;
        /** @type {string} */ this.id = message.id;
        /** @type {string} */ this.kind = message.kind;
        /** @type {string} */ this.queue = message.queue;
        /** @type {number} Counted from 1. */ this.attempt = message.attempt;
        /** @type {string | undefined} */ this.partitionKey = message.partition_key;
        /** @type {string} A JSON object. */ this.headers = message.headers;
        this.#payload = message.payload ?? readBytes(message, "payload") ?? "";
        this.#stop = stop;
        Object.defineProperty(this, "signal", OWN_SIGNAL);
        Object.defineProperty(this, "payload", OWN_PAYLOAD);
    }

    /** @returns {Buffer} */
    get payload() {
        return typeof this.#payload === "string" ? (this.#payload = Buffer.from(this.#payload)) : this.#payload;
    }

    set payload(bytes) {
        this.#payload = bytes;
    }

    /** Aborts when the job has to stop, or has ended. Once it has been read, a return after that gives up. */
    get signal() {
        return this.#stop.signal;
    }

    /** True once a shutdown has begun. The job may go on: `signal` aborts only after the grace period. */
    get stopping() {
        return this.#worker.stopping;
    }

    /** Parses the payload. */
    json() {
        return JSON.parse(this.#payload.toString());
    }

    /** Adds a line to this run's log in the history. @param {string} text */
    log(text) {
        this.#worker.sendFor(this, { type: "log", text: String(text) });
    }

    /** @param {number} fraction From 0 to 1. */
    progress(fraction, message = "") {
        this.#worker.sendFor(this, { type: "progress", fraction: Number(fraction), message: String(message) });
    }

    /** Makes any call of the protocol, and returns its reply. @param {string} type @returns {Promise<any>} */
    call(type, members = {}) {
        return this.#worker.call(this, { ...members, type });
    }

    /**
     * Runs `work` and stores its value as JSON, or returns the value of an earlier run. The job is dead if the value
     * has a Date, a Map, a Set, an Error, bytes or a number that is not finite.
     * @template T @param {string} name @param {Step<T>} work @param {StepOptions} [options]
     * @returns {Promise<T>}
     */
    async step(name, work, options = {}) {
        const call = { ...checked(options, STEP_OPTIONS, "step()"), name };
        const [result] = await this.#inSequence(() => this.#attempt(call, [work]));
        if (result instanceof StepFailed) throw result;
        return result;
    }

    /**
     * Runs steps at once, and returns the value or the failure of each under its name.
     * @template T @param {string} name @param {Record<string, Step<T>>} steps
     * @param {StepOptions & {concurrency?: number}} [options] @returns {Promise<Record<string, T | StepFailed>>}
     */
    async parallel(name, steps, options = {}) {
        checked(options, [...STEP_OPTIONS, "concurrency"], "parallel()");
        const names = Object.keys(steps);
        const call = { concurrency: 8, ...options, name, parallel: names };
        const results = await this.#inSequence(() => this.#attempt(call, Object.values(steps)));
        return Object.fromEntries(names.map((one, index) => [one, results[index]]));
    }

    /**
     * Declares a step or a wait that a deploy has added. Returns false if the job has gone past this place without it.
     * @param {string} name @param {Key} [key] @returns {Promise<boolean>}
     */
    async added(name, key) {
        return (await this.#wait("added", { name, key })).applies;
    }

    /**
     * Declares a step or a wait that a deploy has removed, in its former place. Returns whether it had succeeded.
     * @param {string} name @param {Key} [key] @returns {Promise<boolean>}
     */
    async removed(name, key) {
        return (await this.#wait("removed", { name, key })).was_done;
    }

    /** @param {string} name @param {Duration} duration */
    async sleep(name, duration) {
        await this.#wait("sleep", { name, duration });
    }

    /** Returns undefined after the timeout. @param {string} name @param {Duration} [timeout] */
    async waitForEvent(name, timeout) {
        return readBytes(await this.#wait("wait_for_event", { name, timeout }), "value");
    }

    /** Returns undefined after the timeout. @param {string} name @param {Duration} [timeout] */
    async waitForSignal(name, timeout) {
        return readBytes(await this.#wait("wait_for_signal", { name, timeout }), "value");
    }

    /**
     * Waits for the first of several things. Returns undefined after the timeout.
     * @param {string} name @param {{events?: string[], signals?: string[], jobs?: string[], timeout?: Duration}} targets
     * @returns {Promise<{winner: "event" | "signal" | "job", name: string, value: Buffer | undefined} | undefined>}
     */
    async waitForAny(name, targets) {
        checked(targets, ["events", "signals", "jobs", "timeout"], "waitForAny()");
        const reply = await this.#wait("wait_for_any", { ...targets, name });
        return reply.timed_out ? undefined : { winner: reply.winner, name: reply.name, value: readBytes(reply, "value") };
    }

    /** The jobs need `keep_result`. @param {string[]} jobs @returns {Promise<JobResult[]>} */
    async waitForJobs(jobs) {
        return (await this.#wait("wait_for_jobs", { jobs })).results.map(readResult);
    }

    /** @returns {Promise<JobResult[]>} */
    async parents() {
        return (await this.call("parents")).results.map(readResult);
    }

    /**
     * Pushes jobs, and returns their ids. With the name of a `step`, that happens exactly once.
     * @param {NewJob[]} jobs @param {StepOptions & {step?: string}} [options] @returns {Promise<string[]>}
     */
    async push(jobs, options = {}) {
        checked(options, ["step", ...STEP_OPTIONS], "push()");
        const [unused] = Object.entries(options).find(([name, value]) => name !== "step" && value != null) ?? [];
        if (unused && !options.step) throw new TypeError(`push() takes "${unused}" only together with "step"`);
        for (const job of jobs) checked(job, JOB_OPTIONS, "a new job");
        const encoded = jobs.map(({ payload, ...rest }) => ({ ...rest, ...writeBytes("payload", payload) }));
        const call = { ...options, jobs: encoded };
        const reply = await (options.step ? this.#wait("push", call) : this.call("push", call));
        if (reply.failure) throw readFailure(reply.failure);
        return reply.ids;
    }

    /** @param {string} name @param {Bytes} [value] */
    async sendEvent(name, value = "") {
        await this.call("send_event", { name, ...writeBytes("value", value) });
    }

    /** @param {string} job @param {string} name @param {Bytes} [value] */
    async sendSignal(job, name, value = "") {
        await this.call("send_signal", { job, name, ...writeBytes("value", value) });
    }

    /** @param {string} type @param {object} members */
    #wait(type, members) {
        return this.#inSequence(() => this.call(type, members));
    }

    /** rowq gets calls one by one, so it cannot see that two have begun together, as in Promise.race().
     * @template T @param {() => Promise<T>} call */
    async #inSequence(call) {
        if (this.#isInCall) {
            const error = "a step or a wait has begun during another: await each, or use parallel() or waitForAny()";
            await this.call("halt", { error, dead: true });
            throw new RowqError("job_failure", error);
        }
        this.#isInCall = true;
        try {
            return await this.#worker.keepOpen(call());
        } finally {
            this.#isInCall = false;
        }
    }

    /** Each reply names the steps to attempt next, and the last has the results.
     * @param {{name: string}} call @param {(() => any)[]} steps @returns {Promise<any[]>} */
    async #attempt(call, steps) {
        /** @type {any[]} */
        let results = [];
        /** @param {any} reply */
        const follow = async (reply) => {
            results = reply.results ?? results;
            const attempts = reply.attempt.map(async (/** @type {number} */ index) => {
                const step = /** @type {() => any} */ (steps[index]);
                const [type, members] = await reportOf(() => this.#worker.finish(step));
                const next = await this.call(type, { ...members, index });
                if (type === "halt") throw new RowqError("job_failure", members.error);
                await follow(next);
            });
            for (const one of await Promise.allSettled(attempts)) if (one.status === "rejected") throw one.reason;
        };
        await follow(await this.call("step", call));
        try {
            return results.map((one) => (one.failure ? readFailure(one.failure) : one.value ? JSON.parse(one.value) : undefined));
        } catch {
            // The step's work is done, so the handler must not go on as if the step had failed.
            const error = `the stored value of step "${call.name}" is not JSON`;
            await this.call("halt", { error });
            throw new RowqError("job_failure", error);
        }
    }
}

// Unlike the getters of the class, a job's own survive `{ ...job }`.
const OWN_SIGNAL = { ...Object.getOwnPropertyDescriptor(Job.prototype, "signal"), enumerable: true };
const OWN_PAYLOAD = { ...Object.getOwnPropertyDescriptor(Job.prototype, "payload"), enumerable: true };
const PLAIN_ACK = JSON.stringify({ type: "outcome", outcome: "ack", ready: true }) + "\n";

/** @typedef {(job: Job) => any} Handler Returns the job's result: bytes, text, any other JSON, or nothing. */

/**
 * Runs jobs until rowq closes the connections, and then ends the process. Call it once your program is ready.
 * @param {Record<string, Handler>} handlers By kind. The kind "" stands for the jobs that have none.
 * @param {{onExit?: () => any}} [options] `onExit` may close pools and flush logs.
 */
export async function work(handlers, options = {}) {
    const { onExit } = checked(options, ["onExit"], "work()");
    const path = process.env.ROWQ_WORKER_SOCKET;
    if (!path || !process.env.ROWQ_WORKERS) throw new Error("run this program with: rowq work --exec 'node FILE' --resident");
    const workers = Array.from({ length: Number(process.env.ROWQ_WORKERS) }, () => new Worker(path, handlers));
    await Promise.all(workers.map((worker) => worker.closed));
    await onExit?.();
    for (const stream of [process.stdout, process.stderr]) await new Promise((done) => stream.write("", done));
    process.exit(0);
}

/** One connection, which runs one job at a time. */
class Worker {
    #socket;
    #handlers;
    #line = "";
    /** @type {{resolve: (reply: any) => void, reject: (error: Error) => void}[]} */ #calls = [];
    /** @type {Set<Promise<any>>} */ #open = new Set();
    /** @type {Job | undefined} */ #job;
    #stop = new Stop();
    stopping = false;

    /** @param {string} path @param {Record<string, Handler>} handlers */
    constructor(path, handlers) {
        this.#handlers = handlers;
        this.#socket = net.connect(path).setEncoding("utf8");
        this.#socket.on("data", (chunk) => this.#read(String(chunk)));
        this.#socket.on("error", (error) => console.error(`rowq: ${error.message}`));
        this.closed = new Promise((resolve) => this.#socket.on("close", resolve));
        this.#send({ type: "hello", version: 1, kinds: Object.keys(handlers) });
    }

    /** Runs a handler or a step, and throws unless its return shows that the work is done. @param {() => any} work */
    async finish(work) {
        const value = await work();
        if (value !== undefined) await refuseFalseSuccess(value);
        this.#stop.throwIfSeen();
        return value;
    }

    /** Drops the message if the job has ended, because it would apply to the next one.
     * @param {Job} job @param {object} message */
    sendFor(job, message) {
        if (job === this.#job) this.#send(message);
    }

    /** @param {Job} job @param {object} message */
    async call(job, message) {
        if (job !== this.#job) throw new RowqError("closed", `job ${job.id} (${job.kind}) has ended: await its calls in its handler`);
        this.#send(message);
        return this.keepOpen(new Promise((resolve, reject) => this.#calls.push({ resolve, reject })));
    }

    /** Holds the job's outcome back until `work` has ended. @template T @param {Promise<T>} work */
    keepOpen(work) {
        this.#open.add(work);
        return work.finally(() => this.#open.delete(work));
    }

    /** @param {object} message */
    #send(message) {
        this.#socket.write(JSON.stringify(message, writeMember) + "\n");
    }

    /** @param {string} chunk */
    #read(chunk) {
        const [first, ...others] = chunk.split("\n");
        this.#line += first;
        for (const next of others) {
            this.#receive(JSON.parse(this.#line));
            this.#line = next;
        }
    }

    /** @param {any} message */
    #receive(message) {
        if (message.type === "ping") this.#send({ type: "pong" });
        if (message.type === "job") void this.#run(message);
        if (message.type === "stopping") this.stopping = true;
        if (message.type === "stop") this.#stop.request("interrupted", `the job has to stop: ${message.cause}`);
        if (message.type === "reply") this.#calls.shift()?.resolve(message);
        if (message.type === "error") this.#calls.shift()?.reject(new RowqError(message.code, message.message));
    }

    /** @param {any} message */
    async #run(message) {
        this.#stop = new Stop();
        const job = (this.#job = new Job(this, message, this.#stop));
        let report;
        try {
            const handlers = /** @type {any} */ (this.#handlers); // rowq sends only the kinds that it has
            const value = await this.finish(() => handlers[message.handler](job));
            report = { outcome: "ack", ...(message.keeps_result ? describeResult(value) : {}) };
        } catch (error) {
            const [outcome, delay, text, details, pause] = describeError(error);
            report = { outcome, delay, pause, error: text, details };
        }
        const isEarly = report.outcome === "ack" && this.#open.size > 0;
        if (isEarly) report = { outcome: "dead_letter", error: "the handler has returned during a call: await it" };
        this.#stop.request("closed", "the job has ended");
        while (this.#open.size > 0) await Promise.allSettled(this.#open);
        this.#job = undefined;
        if (report.outcome === "ack" && !message.keeps_result) this.#socket.write(PLAIN_ACK);
        else this.#send({ ...report, type: "outcome", ready: true });
    }
}

/** Returning means success, but some values show that the work has not been done. @param {any} value */
async function refuseFalseSuccess(value) {
    const refusal = (/** @type {string} */ what) => new Outcome("dead_letter", { message: `a handler or a step has returned ${what}` });
    const members = membersOf(value);
    const areDone = await Promise.all(members.filter((one) => typeof one?.then === "function").map(isFulfilled));
    if (areDone.includes(false)) throw refusal("promises that nobody has awaited: return await Promise.all(..)");
    if (isLazy(value) || members.some(isLazy)) throw refusal("a generator, which has not run: do not yield");
    if (value instanceof Error) throw refusal(`the error "${value.message}": throw it instead`);
}

/** @param {any} value @returns {any[]} Those of a collection, and none for anything else. */
function membersOf(value) {
    if (Array.isArray(value)) return value;
    if (types.isMap(value) || types.isSet(value)) return [...value.values()];
    const isPlain = value && [Object.prototype, null].includes(Object.getPrototypeOf(value));
    return isPlain ? Object.values(value) : [];
}

/** @param {any} value */
function isLazy(value) {
    return value?.[Symbol.toStringTag] === "Iterator Helper" || types.isGeneratorObject(value);
}

/** Any other object with then(), such as a query builder, would only start its work if it were asked.
 * @param {any} promise @returns {Promise<boolean>} */
async function isFulfilled(promise) {
    if (!types.isPromise(promise)) return false;
    const pending = Symbol();
    return Promise.race([promise, pending]).then((first) => first !== pending, () => false);
}

/** rowq ignores an unknown member of a message, so a misspelt option would have no effect.
 * @template {object} T @param {T} options @param {string[]} known @param {string} owner */
function checked(options, known, owner) {
    const plain = (/** @type {string} */ name) => name.replace(/[_-]/g, "").toLowerCase();
    for (const name of Object.keys(options ?? {})) {
        if (known.includes(name)) continue;
        const meant = known.find((one) => plain(one) === plain(name));
        throw new TypeError(`${owner} has no option "${name}": ${meant ? `write "${meant}"` : `it has ${known.join(", ")}`}`);
    }
    return options;
}

/** Says what JSON would turn into something else, and how to convert it.
 * @param {any} value @returns {string | undefined} */
function lossOf(value) {
    if (types.isMap(value)) return "a Map: use Object.fromEntries(map)";
    if (types.isSet(value)) return "a Set: use [...set]";
    if (typeof value === "number" && !Number.isFinite(value)) return "a number that is not finite: use String(number), or null";
    return undefined;
}

/** A step's value goes back to the handler, which also expects these types to last. @param {any} value */
function lossInStepOf(value) {
    if (types.isDate(value)) return "a Date: use date.toISOString(), and new Date(text) after the step";
    if (types.isPromise(value)) return "a promise: use its value";
    if (types.isNativeError(value) || types.isRegExp(value)) return "an Error or a RegExp: use String(value)";
    if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return 'binary: use buffer.toString("base64")';
    // Such as the Response of fetch(), which has no members of its own.
    const type = typeof value === "object" && !value?.toJSON ? value?.[Symbol.toStringTag] : undefined;
    if (type && Object.keys(value).length === 0 && !lossOf(value)) return `a ${type}: use the parts that you need, or return nothing`;
    return lossOf(value);
}

/** Like JSON.stringify(), but throws for a loss. @param {any} value @param {typeof lossOf} findLoss */
function exactJson(value, findLoss) {
    return JSON.stringify(value, function (name, converted) {
        const loss = findLoss(this[name]) ?? findLoss(converted);
        if (loss) throw new TypeError(`${name ? `its member "${name}"` : "it"} is ${loss}`);
        return converted;
    });
}

/** @param {() => any} step @returns {Promise<[string, any]>} */
async function reportOf(step) {
    let value;
    try {
        value = await step();
    } catch (error) {
        const [outcome, delay, message, trace, pause] = describeError(error);
        const failure = { outcome, delay, pause, message, trace };
        if (!(error instanceof StepFailed)) return ["step_failed", failure];
        return reportWith("step_failed", "details", error.details, { ...failure, code: error.code });
    }
    return reportWith("step_done", "value", value, { value: "" });
}

/** Adds the JSON of `value` to a step's report, unless it is undefined.
 * @param {string} type @param {string} name @param {any} value @param {object} members @returns {[string, any]} */
function reportWith(type, name, value, members) {
    try {
        const json = exactJson(value, lossInStepOf);
        return [type, json === undefined ? members : { ...members, [name]: json }];
    } catch (error) {
        // The work is done, so it must not be retried, and the handler must not compensate for it.
        return ["halt", { error: `the ${name} of a step is not JSON: ${describeError(error)[2]}`, dead: true }];
    }
}

/** @param {any} error @returns {[string, Duration | undefined, string, string, (string | undefined)?]} */
function describeError(error) {
    const [message, stack] = [typeof error?.message === "string" ? error.message : inspect(error), inspect(error)];
    if (error instanceof Outcome) return [error.outcome, error.delay, message, "", error.pause];
    return [error instanceof StepFailed ? "dead_letter" : "retry", undefined, message, stack];
}

/** The work is done, so a result that cannot be stored is no reason for a retry. @param {any} value */
function describeResult(value) {
    try {
        const bytes = typeof value === "string" || value instanceof Uint8Array ? value : exactJson(value, lossOf);
        if (bytes === undefined) return {};
        return bytes.length > 2 ** 20 ? { result_error: "the result exceeds 1 MiB" } : writeBytes("result", bytes);
    } catch (error) {
        return { result_error: `the result is not JSON: ${error}` };
    }
}

/** @param {string} name @param {any} value */
function writeMember(name, value) {
    const isNumber = Number.isFinite(value) || typeof value === "bigint";
    if (isNumber && ["key", "unique_key", "partition_key"].includes(name)) return String(value);
    // UTF-8 cannot carry half of a surrogate pair, which cutting a string may leave.
    return typeof value === "string" ? value.replace(/\p{Surrogate}/gu, "\ufffd") : value;
}

/** @param {string} name @param {Bytes} bytes */
function writeBytes(name, bytes) {
    if (typeof bytes === "string") return { [name]: bytes };
    if (!(bytes instanceof Uint8Array)) throw new TypeError(`a ${name} must be text or bytes: use JSON.stringify()`);
    return { [`${name}_base64`]: Buffer.from(bytes).toString("base64") };
}

/** @param {any} message @param {string} name */
function readBytes(message, name) {
    if (name in message) return Buffer.from(message[name]);
    return `${name}_base64` in message ? Buffer.from(message[`${name}_base64`], "base64") : undefined;
}

/** @param {any} result @returns {JobResult} */
function readResult(result) {
    return { id: result.id, state: result.state, error: result.error, value: readBytes(result, "value") };
}

/** @param {any} failure */
function readFailure(failure) {
    return new StepFailed(failure.code, failure.message, JSON.parse(failure.details));
}
