<?php
// A client of rowq's handler protocol, for `rowq work --exec 'php worker.php' --resident`.
// Version 1.0.0-rc.2, which is the release of rowq that this file comes from.
// Copy this file into your project. It needs PHP 8.1. A process is one worker, so leave out --processes.
// docs/reference/handler-protocol.md describes the messages and their options.
// A duration is a number of milliseconds, or text such as "5m".

declare(strict_types=1);

namespace Rowq;

const STEP_OPTIONS = ['key', 'max_attempts', 'backoff', 'max_backoff', 'concurrency'];
const JOB_OPTIONS = [
    'payload', 'kind', 'queue', 'priority', 'delay', 'due_at', 'expires', 'partition_key', 'headers', 'unique_key',
    'on_conflict', 'unique_window', 'keep_result', 'after', 'after_job_group', 'run_anyway', 'job_group', 'columns',
    'traceparent', 'tracestate',
];

/** Throw it from a handler or a step to choose what happens next. Any other exception is retried with backoff. */
final class Outcome extends \Exception
{
    /**
     * @param string $outcome "retry_after" or "snooze", which need a delay; "dead_letter"; or "drop".
     * @param ?string $pause Of a snooze: "key" or "queue" makes the other jobs of its partition key or queue wait too.
     */
    public function __construct(
        public readonly string $outcome,
        public readonly int|string|null $delay = null,
        ?string $message = null,
        public readonly ?string $pause = null,
    ) {
        if ($delay === null && in_array($outcome, ['retry_after', 'snooze'], true)) {
            throw new \InvalidArgumentException("$outcome needs a delay, such as 500 or \"5m\"");
        }
        parent::__construct($message ?? $outcome);
    }
}

/** The final failure of a step. Throw it in a step to fail for good. If it leaves the handler, the job is dead. */
final class StepFailed extends \Exception
{
    public function __construct(public readonly string $errorCode, string $message, public readonly mixed $details = null)
    {
        parent::__construct($message);
    }
}

/** A call has failed. With the code "suspended" or "interrupted", let it leave the handler. */
final class RowqError extends \Exception
{
    public function __construct(public readonly string $errorCode, string $message)
    {
        parent::__construct($message);
    }
}

/** One attempt at a job. */
final class Job
{
    public readonly string $id, $kind, $queue, $payload;
    public readonly string $headers; // a JSON object
    public readonly int $attempt;    // counted from 1
    public readonly ?string $partitionKey;

    public function __construct(private readonly Worker $worker, array $message)
    {
        ['id' => $this->id, 'kind' => $this->kind, 'queue' => $this->queue] = $message;
        ['attempt' => $this->attempt, 'headers' => $this->headers] = $message;
        $this->partitionKey = $message['partition_key'] ?? null;
        $this->payload = readBytes($message, 'payload') ?? '';
    }

    /**
     * Throws if the job has to stop. Call it now and then in a long job, or else its process is killed.
     * Once it has thrown, the handler has given up, even if it catches that and returns.
     */
    public function throwIfStopRequested(): void
    {
        if ($cause = $this->worker->stopCause()) {
            throw $this->worker->interruption = new RowqError('interrupted', "the job has to stop: $cause");
        }
    }

    /** True once a shutdown has begun. The job may go on: throwIfStopRequested() throws only after the grace period. */
    public function stopping(): bool
    {
        return $this->worker->stopping();
    }

    /** Adds a line to this run's log in the history. */
    public function log(string $text): void
    {
        $this->worker->sendFor($this, ['type' => 'log', 'text' => $text]);
    }

    /** Reports a fraction from 0 to 1. */
    public function progress(float $fraction, string $message = ''): void
    {
        $this->worker->sendFor($this, ['type' => 'progress', 'fraction' => $fraction, 'message' => $message]);
    }

    /** Makes any call of the protocol, and returns its reply. */
    public function call(string $type, array $members = []): array
    {
        $this->worker->sendFor($this, ['type' => $type] + $members);
        $reply = $this->worker->receive(['reply', 'error']) ?? exit(1);
        return $reply['type'] === 'reply' ? $reply : throw new RowqError($reply['code'], $reply['message']);
    }

    /** Runs $work and stores its value as JSON, or returns the value of an earlier run. */
    public function step(string $name, callable $work, array $options = []): mixed
    {
        [$result] = $this->attempt(['name' => $name] + checked($options, STEP_OPTIONS, 'a step'), [$work]);
        return $result instanceof StepFailed ? throw $result : $result;
    }

    /**
     * Runs the steps one by one, and returns the value or the StepFailed of each, in their order.
     * @param array<string, callable> $steps
     */
    public function parallel(string $name, array $steps, array $options = []): array
    {
        $call = ['name' => $name, 'parallel' => array_map('strval', array_keys($steps)), 'concurrency' => 1];
        return $this->attempt($call + checked($options, STEP_OPTIONS, 'a step'), array_values($steps));
    }

    /** Declares a step or a wait that a deploy has added. Returns false if the job has gone past this place without it. */
    public function added(string $name, ?string $key = null): bool
    {
        return $this->call('added', ['name' => $name, 'key' => $key])['applies'];
    }

    /** Declares a step or a wait that a deploy has removed, in its former place. Returns whether it had succeeded. */
    public function removed(string $name, ?string $key = null): bool
    {
        return $this->call('removed', ['name' => $name, 'key' => $key])['was_done'];
    }

    public function sleep(string $name, int|string $duration): void
    {
        $this->call('sleep', ['name' => $name, 'duration' => $duration]);
    }

    /** Returns null after the timeout. */
    public function waitForEvent(string $name, int|string|null $timeout = null): ?string
    {
        return readBytes($this->call('wait_for_event', ['name' => $name, 'timeout' => $timeout]), 'value');
    }

    /** Returns null after the timeout. */
    public function waitForSignal(string $name, int|string|null $timeout = null): ?string
    {
        return readBytes($this->call('wait_for_signal', ['name' => $name, 'timeout' => $timeout]), 'value');
    }

    /** Returns the id, state, value and error of each job. They need the option "keep_result". */
    public function waitForJobs(array $ids): array
    {
        return readResults($this->call('wait_for_jobs', ['jobs' => array_map('strval', array_values($ids))]));
    }

    /** Like waitForJobs(), for the jobs after which this one runs. */
    public function parents(): array
    {
        return readResults($this->call('parents'));
    }

    /** Pushes jobs, each a "payload" with options, and returns their ids. With a $step, that happens exactly once. */
    public function push(array $jobs, ?string $step = null, ?string $key = null): array
    {
        if ($key !== null && $step === null) {
            throw new \InvalidArgumentException('push() takes a $key only together with a $step');
        }
        $encode = fn (array $job) => ['payload' => null, 'payload_base64' => base64_encode($job['payload'])]
            + checked($job, JOB_OPTIONS, 'a new job');
        $reply = $this->call('push', ['jobs' => array_map($encode, array_values($jobs)), 'step' => $step, 'key' => $key]);
        return $reply['ids'] ?? throw readFailure($reply['failure']);
    }

    public function sendEvent(string $name, string $value = ''): void
    {
        $this->call('send_event', ['name' => $name, 'value_base64' => base64_encode($value)]);
    }

    public function sendSignal(string $job, string $name, string $value = ''): void
    {
        $this->call('send_signal', ['job' => $job, 'name' => $name, 'value_base64' => base64_encode($value)]);
    }

    /** Each reply names the step to attempt next, and the last has the results. */
    private function attempt(array $call, array $steps): array
    {
        $reply = $this->call('step', $call);
        while (!isset($reply['results'])) {
            [$index] = $reply['attempt'];
            try {
                $value = $this->worker->finish($steps[$index]);
            } catch (\Throwable $error) {
                $failure = ['index' => $index, 'message' => $error->getMessage(), 'trace' => (string) $error];
                if ($error instanceof StepFailed) {
                    $failure += ['code' => $error->errorCode, 'details' => json_encode($error->details) ?: 'null'];
                }
                $reply = $this->call('step_failed', $failure + outcomeOf($error));
                continue;
            }
            // The work is done, so the handler must not see a StepFailed, and compensate for it.
            if (($encoded = json_encode($value, JSON_PRESERVE_ZERO_FRACTION)) === false || hasDate($value)) {
                $why = $encoded === false ? json_last_error_msg() : 'it has a date: use $date->format(DATE_ATOM)';
                $error = "the value of a step is not JSON: $why";
                $this->call('halt', ['error' => $error, 'dead' => true]);
                throw new RowqError('job_failure', $error);
            }
            $reply = $this->call('step_done', ['index' => $index, 'value' => $encoded]);
        }
        $decode = fn (array $one) => isset($one['failure'])
            ? readFailure($one['failure'])
            : json_decode($one['value'] === '' ? 'null' : $one['value'], true, flags: JSON_THROW_ON_ERROR);
        try {
            return array_map($decode, $reply['results']);
        } catch (\JsonException) {
            $error = "the stored value of step \"{$call['name']}\" is not JSON";
            $this->call('halt', ['error' => $error]);
            throw new RowqError('job_failure', $error);
        }
    }
}

/**
 * Runs jobs until rowq closes the connection. Call it once your program is ready, and exit afterwards.
 * @param array<string, callable(Job): mixed> $handlers By kind, where "" stands for the jobs that have none. A handler
 *     returns the job's result: a string, any other JSON, or nothing.
 */
function work(array $handlers): void
{
    if (getenv('ROWQ_WORKERS') !== '1') {
        throw new \LogicException("run this program with: rowq work --exec 'php FILE' --resident, and without --processes");
    }
    (new Worker(getenv('ROWQ_WORKER_SOCKET'), $handlers))->serve();
}

/** The connection to rowq. */
final class Worker
{
    /** @var resource */
    private $socket;
    public ?RowqError $interruption = null; // has been thrown in the running job
    private ?Job $job = null;
    private ?string $stopCause = null;
    private bool $stopping = false;

    public function __construct(string $path, private readonly array $handlers)
    {
        $this->socket = stream_socket_client("unix://$path") ?: throw new \RuntimeException('cannot connect to rowq');
        stream_set_timeout($this->socket, -1); // an idle worker would otherwise give up after a minute
    }

    public function serve(): void
    {
        $this->send(['type' => 'hello', 'version' => 1, 'kinds' => array_map('strval', array_keys($this->handlers))]);
        while ($message = $this->receive(['ping', 'job'])) {
            $this->send($message['type'] === 'ping' ? ['type' => 'pong'] : ['type' => 'outcome', 'ready' => true] + $this->run($message));
        }
    }

    public function sendFor(Job $job, array $message): void
    {
        $job === $this->job ? $this->send($message) : throw new RowqError('closed', 'the job has ended');
    }

    /** Returns the next message of one of these types, or null at the end. */
    public function receive(array $types): ?array
    {
        do {
            $message = $this->read();
        } while ($message && !in_array($message['type'], $types, true));
        return $message;
    }

    public function stopCause(): ?string
    {
        $this->readPending();
        return $this->stopCause;
    }

    public function stopping(): bool
    {
        $this->readPending();
        return $this->stopping;
    }

    private function readPending(): void
    {
        [$readable, $none] = [[$this->socket], null];
        while (stream_select($readable, $none, $none, 0) && $this->read()) {
        }
    }

    /** Runs a handler or a step, and throws unless its return shows that the work is done. */
    public function finish(callable $work): mixed
    {
        $value = unlessFalseSuccess($work());
        return $this->interruption ? throw $this->interruption : $value;
    }

    private function run(array $message): array
    {
        [$this->job, $this->stopCause, $this->interruption] = [new Job($this, $message), null, null];
        try {
            $value = $this->finish(fn () => $this->handlers[$message['handler']]($this->job));
            if ($value === null || !$message['keeps_result']) {
                return ['outcome' => 'ack'];
            }
            // The work is done, so a result that cannot be stored is no reason for a retry.
            $result = is_string($value) ? $value : json_encode($value);
            if ($result === false || strlen($result) > 2 ** 20) {
                return ['outcome' => 'ack', 'result_error' => 'the result is not JSON, or exceeds 1 MiB'];
            }
            return ['outcome' => 'ack', 'result_base64' => base64_encode($result)];
        } catch (\Throwable $error) {
            return ['error' => $error->getMessage(), 'details' => (string) $error] + outcomeOf($error);
        } finally {
            $this->job = null;
        }
    }

    private function send(array $message): void
    {
        fwrite($this->socket, json_encode($message, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE) . "\n");
    }

    private function read(): ?array
    {
        $message = json_decode((string) fgets($this->socket), true);
        if (($message['type'] ?? '') === 'stop') {
            $this->stopCause = $message['cause'];
        } elseif (($message['type'] ?? '') === 'stopping') {
            $this->stopping = true;
        }
        return $message;
    }
}

/** Returning means success, but some values show that the work has not been done. */
function unlessFalseSuccess(mixed $value): mixed
{
    $refusal = fn (string $what) => new Outcome('dead_letter', message: "a handler or a step has returned $what");
    return match (true) {
        $value instanceof \Generator => throw $refusal('a generator, which has not run: do not yield'),
        $value instanceof \Throwable => throw $refusal("the exception \"{$value->getMessage()}\": throw it instead"),
        array_filter(is_array($value) ? $value : [$value], isUnfinishedWork(...)) !== []
            => throw $refusal('generators, fibers or promises that nobody has awaited: finish them first'),
        default => $value,
    };
}

function isUnfinishedWork(mixed $value): bool
{
    return match (true) {
        $value instanceof \Generator => true,
        $value instanceof \Fiber => !$value->isTerminated(),
        is_object($value) && method_exists($value, 'then')
            => !method_exists($value, 'getState') || $value->getState() !== 'fulfilled',
        default => false,
    };
}

/** A step would get a date back as an array or a string. Call it only for a value that json_encode() accepts. */
function hasDate(mixed $value): bool
{
    return match (true) {
        $value instanceof \DateTimeInterface => true,
        $value instanceof \JsonSerializable => is_array($parts = $value->jsonSerialize()) && hasDate($parts),
        is_object($value) => hasDate(get_object_vars($value)),
        default => is_array($value) && array_filter($value, hasDate(...)) !== [],
    };
}

/** rowq ignores an unknown member of a message, so a misspelt option would have no effect. */
function checked(array $options, array $known, string $owner): array
{
    $plain = fn (int|string $name) => strtolower(str_replace(['_', '-'], '', (string) $name));
    foreach (array_diff(array_keys($options), $known) as $name) {
        $meant = array_search($plain($name), array_map($plain, $known), true);
        $advice = $meant === false ? 'it has ' . implode(', ', $known) : "write \"$known[$meant]\"";
        throw new \InvalidArgumentException("$owner has no option \"$name\": $advice");
    }
    return $options;
}

function outcomeOf(\Throwable $error): array
{
    if ($error instanceof Outcome) {
        return ['outcome' => $error->outcome, 'delay' => $error->delay, 'pause' => $error->pause];
    }
    return ['outcome' => $error instanceof StepFailed ? 'dead_letter' : 'retry'];
}

function readBytes(array $message, string $name): ?string
{
    return isset($message["{$name}_base64"]) ? base64_decode($message["{$name}_base64"]) : $message[$name] ?? null;
}

function readResults(array $reply): array
{
    return array_map(fn (array $one) => ['value' => readBytes($one, 'value')] + $one, $reply['results']);
}

function readFailure(array $failure): StepFailed
{
    return new StepFailed($failure['code'], $failure['message'], json_decode($failure['details'], true));
}
