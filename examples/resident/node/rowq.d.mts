/** @typedef {(job: Job) => any} Handler Returns the job's result: bytes, text, any other JSON, or nothing. */
/**
 * Runs jobs until rowq closes the connections, and then ends the process. Call it once your program is ready.
 * @param {Record<string, Handler>} handlers By kind. The kind "" stands for the jobs that have none.
 * @param {{onExit?: () => any}} [options] `onExit` may close pools and flush logs.
 */
export function work(handlers: Record<string, Handler>, options?: {
    onExit?: () => any;
}): Promise<void>;
/** Throw it from a handler or a step to choose what happens next. Any other error is retried with backoff. */
export class Outcome extends Error {
    /**
     * @param {"retry_after" | "snooze" | "dead_letter" | "drop"} outcome
     * @param {{delay?: Duration, message?: string, pause?: "key" | "queue"}} [options] The first two outcomes need
     *     a delay. In a step, the last two make the step fail for good. With `pause`, the other jobs of the partition
     *     key or of the queue wait for the end of a snooze too.
     */
    constructor(outcome: "retry_after" | "snooze" | "dead_letter" | "drop", options?: {
        delay?: Duration;
        message?: string;
        pause?: "key" | "queue";
    });
    outcome: "retry_after" | "snooze" | "dead_letter" | "drop";
    delay: Duration | undefined;
    pause: "key" | "queue" | undefined;
}
/** The final failure of a step. Throw it in a step to fail for good. If it leaves the handler, the job is dead. */
export class StepFailed extends Error {
    /** @param {string} code @param {string} message @param {any} [details] Any JSON. */
    constructor(code: string, message: string, details?: any);
    code: string;
    details: any;
}
/** A call has failed. With the code "suspended" or "interrupted", let it leave the handler. */
export class RowqError extends Error {
    /** @param {string} code @param {string} message */
    constructor(code: string, message: string);
    code: string;
}
/** One attempt at a job. Await each step or wait before you begin the next. */
export class Job {
    /** @param {Worker} worker @param {any} message @param {Stop} stop */
    constructor(worker: Worker, message: any, stop: Stop);
    /** @type {string} */ id: string;
    /** @type {string} */ kind: string;
    /** @type {string} */ queue: string;
    /** @type {number} Counted from 1. */ attempt: number;
    /** @type {string | undefined} */ partitionKey: string | undefined;
    /** @type {string} A JSON object. */ headers: string;
    set payload(bytes: Buffer);
    /** @returns {Buffer} */
    get payload(): Buffer;
    /** Aborts when the job has to stop, or has ended. Once it has been read, a return after that gives up. */
    get signal(): AbortSignal;
    /** True once a shutdown has begun. The job may go on: `signal` aborts only after the grace period. */
    get stopping(): boolean;
    /** Parses the payload. */
    json(): any;
    /** Adds a line to this run's log in the history. @param {string} text */
    log(text: string): void;
    /** @param {number} fraction From 0 to 1. */
    progress(fraction: number, message?: string): void;
    /** Makes any call of the protocol, and returns its reply. @param {string} type @returns {Promise<any>} */
    call(type: string, members?: {}): Promise<any>;
    /**
     * Runs `work` and stores its value as JSON, or returns the value of an earlier run. The job is dead if the value
     * has a Date, a Map, a Set, an Error, bytes or a number that is not finite.
     * @template T @param {string} name @param {Step<T>} work @param {StepOptions} [options]
     * @returns {Promise<T>}
     */
    step<T>(name: string, work: Step<T>, options?: StepOptions): Promise<T>;
    /**
     * Runs steps at once, and returns the value or the failure of each under its name.
     * @template T @param {string} name @param {Record<string, Step<T>>} steps
     * @param {StepOptions & {concurrency?: number}} [options] @returns {Promise<Record<string, T | StepFailed>>}
     */
    parallel<T>(name: string, steps: Record<string, Step<T>>, options?: StepOptions & {
        concurrency?: number;
    }): Promise<Record<string, T | StepFailed>>;
    /**
     * Declares a step or a wait that a deploy has added. Returns false if the job has gone past this place without it.
     * @param {string} name @param {Key} [key] @returns {Promise<boolean>}
     */
    added(name: string, key?: Key): Promise<boolean>;
    /**
     * Declares a step or a wait that a deploy has removed, in its former place. Returns whether it had succeeded.
     * @param {string} name @param {Key} [key] @returns {Promise<boolean>}
     */
    removed(name: string, key?: Key): Promise<boolean>;
    /** @param {string} name @param {Duration} duration */
    sleep(name: string, duration: Duration): Promise<void>;
    /** Returns undefined after the timeout. @param {string} name @param {Duration} [timeout] */
    waitForEvent(name: string, timeout?: Duration): Promise<Buffer<any> | undefined>;
    /** Returns undefined after the timeout. @param {string} name @param {Duration} [timeout] */
    waitForSignal(name: string, timeout?: Duration): Promise<Buffer<any> | undefined>;
    /**
     * Waits for the first of several things. Returns undefined after the timeout.
     * @param {string} name @param {{events?: string[], signals?: string[], jobs?: string[], timeout?: Duration}} targets
     * @returns {Promise<{winner: "event" | "signal" | "job", name: string, value: Buffer | undefined} | undefined>}
     */
    waitForAny(name: string, targets: {
        events?: string[];
        signals?: string[];
        jobs?: string[];
        timeout?: Duration;
    }): Promise<{
        winner: "event" | "signal" | "job";
        name: string;
        value: Buffer | undefined;
    } | undefined>;
    /** The jobs need `keep_result`. @param {string[]} jobs @returns {Promise<JobResult[]>} */
    waitForJobs(jobs: string[]): Promise<JobResult[]>;
    /** @returns {Promise<JobResult[]>} */
    parents(): Promise<JobResult[]>;
    /**
     * Pushes jobs, and returns their ids. With the name of a `step`, that happens exactly once.
     * @param {NewJob[]} jobs @param {StepOptions & {step?: string}} [options] @returns {Promise<string[]>}
     */
    push(jobs: NewJob[], options?: StepOptions & {
        step?: string;
    }): Promise<string[]>;
    /** @param {string} name @param {Bytes} [value] */
    sendEvent(name: string, value?: Bytes): Promise<void>;
    /** @param {string} job @param {string} name @param {Bytes} [value] */
    sendSignal(job: string, name: string, value?: Bytes): Promise<void>;
    #private;
}
/**
 * Returns the job's result: bytes, text, any other JSON, or nothing.
 */
export type Handler = (job: Job) => any;
/**
 * Milliseconds, or text such as "5m". A negative one means zero.
 */
export type Duration = number | string;
export type Bytes = string | Uint8Array;
/**
 * A number stands for its text, so 7 and "7" are one key.
 */
export type Key = string | number | bigint;
export type StepOptions = {
    key?: Key;
    max_attempts?: number;
    backoff?: Duration;
    max_backoff?: Duration;
};
export type JobResult = {
    id: string;
    state: string;
    value: Buffer | undefined;
    error: string;
};
export type NewJob = {
    payload: Bytes;
    kind?: string;
    queue?: string;
    priority?: number;
    delay?: Duration;
    due_at?: number;
    expires?: Duration;
    partition_key?: Key;
    headers?: string;
    unique_key?: Key;
    on_conflict?: "keep" | "replace" | "follow";
    unique_window?: Duration;
    keep_result?: Duration;
    after?: string[];
    after_job_group?: string;
    run_anyway?: boolean;
    job_group?: string;
    columns?: Record<string, string>;
    traceparent?: string;
    tracestate?: string;
};
/**
 * T, unless it has a part that JSON would not bring back. Numbers must also be finite.
 */
export type Storable<T> = T extends Date | RegExp | ReadonlyMap<any, any> | ReadonlySet<any> | ArrayBufferView | ArrayBuffer | bigint ? never : T extends Function ? T : T extends object ? { [Name in keyof T]: Storable<T[Name]>; } : T;
export type Step<T> = (() => T | Promise<T>) & (() => Storable<T> | Promise<Storable<T>>);
/** One connection, which runs one job at a time. */
declare class Worker {
    /** @param {string} path @param {Record<string, Handler>} handlers */
    constructor(path: string, handlers: Record<string, Handler>);
    stopping: boolean;
    closed: Promise<any>;
    /** Runs a handler or a step, and throws unless its return shows that the work is done. @param {() => any} work */
    finish(work: () => any): Promise<any>;
    /** Drops the message if the job has ended, because it would apply to the next one.
     * @param {Job} job @param {object} message */
    sendFor(job: Job, message: object): void;
    /** @param {Job} job @param {object} message */
    call(job: Job, message: object): Promise<any>;
    /** Holds the job's outcome back until `work` has ended. @template T @param {Promise<T>} work */
    keepOpen<T>(work: Promise<T>): Promise<T>;
    #private;
}
/** A job's request to stop. Most handlers never read it, so its signal and its error are made only on demand. */
declare class Stop {
    get signal(): AbortSignal;
    /** Only the first request counts. @param {string} code @param {string} message */
    request(code: string, message: string): void;
    throwIfSeen(): void;
    #private;
}
export {};
