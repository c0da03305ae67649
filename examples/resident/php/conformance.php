<?php
// The handlers that tests/resident/conformance needs. Its README describes each.

require __DIR__ . '/rowq.php';

use Rowq\{Job, Outcome, StepFailed};

function note(string $name): void
{
    file_put_contents('notes', "$name " . getmypid() . "\n", FILE_APPEND);
}

function block(string $name): void
{
    for (note($name); !file_exists("go-$name"); usleep(10_000)) {
    }
}

Rowq\work([
    'echo' => fn (Job $job) => $job->payload,
    'block' => fn (Job $job) => block($job->payload),
    'describe' => function (Job $job) {
        $job->log('logged');
        $job->progress(0.5, 'half');
        return "$job->id $job->kind $job->queue $job->attempt $job->partitionKey $job->headers";
    },
    'fail' => fn (Job $job) => throw $job->payload === 'error' ? new Exception('boom') : new Outcome($job->payload, '1h', 'boom'),
    'noisy' => function () {
        trigger_error('a warning', E_USER_WARNING);
        foreach ([STDOUT, STDERR] as $stream) {
            fwrite($stream, str_repeat(str_repeat('x', 999) . "\n", 10_000));
        }
    },
    'obey' => function (Job $job) {
        try {
            for (note('obey');; usleep(10_000)) {
                $job->throwIfStopRequested();
            }
        } finally {
            note('obeyed');
        }
    },
    'give_up' => function (Job $job) {
        $work = function () use ($job) {
            try {
                for (note('give_up');; usleep(10_000)) {
                    $job->throwIfStopRequested();
                }
            } catch (Rowq\RowqError) {
                return;
            }
        };
        return $job->payload === 'step' ? $job->step('work', $work) : $work();
    },
    'finish' => function (Job $job) {
        for (note('finish'); !$job->stopping(); usleep(10_000)) {
            $job->throwIfStopRequested();
        }
    },
    'linger' => fn () => usleep(1_500_000),
    'unawaited' => function (Job $job) {
        $work = fn () => array_map(fn () => yield note('sent'), [1, 2, 3]);
        return $job->payload === 'step' ? $job->step('send', $work) : $work();
    },
    'misspell' => fn (Job $job) => $job->payload === 'step'
        ? $job->step('charge', fn () => note('charge'), ['maxAttempts' => 1])
        : $job->push([['kind' => 'echo', 'payload' => 'x', 'uniqueKey' => '7']]),
    'leave' => function (Job $job) {
        for (note('leave'); !$job->stopping(); usleep(10_000)) {
        }
        throw new Outcome('snooze', 0);
    },
    'changed' => function (Job $job) {
        [$wasDone, $applies] = [$job->removed('fax', '7'), $job->added('check', '7')];
        if ($applies) {
            $job->step('check', fn () => 1, ['key' => '7']);
        }
        return implode(' ', array_map('json_encode', [$wasDone, $applies, $job->step('pack', fn () => 2, ['key' => '0'])]));
    },
    'saga' => function (Job $job) {
        $job->step('reserve', fn () => note('reserve'));
        [$payment] = $job->waitForJobs($job->push([['kind' => 'echo', 'payload' => 'paid', 'keep_result' => '1h']], 'pay'));
        $job->step('pack', fn () => block('pack'));
        $job->sleep('rest', 200);
        try {
            $job->step('ship', function () {
                note('ship');
                throw new StepFailed('no_stock', 'sold out', ['left' => 0]);
            });
        } catch (StepFailed $failure) {
            $job->step('refund', fn () => note('refund'));
            block('end');
            return "{$payment['value']} $failure->errorCode {$failure->details['left']}";
        }
    },
    'calls' => function (Job $job) {
        [$parent] = $job->parents();
        [$a, $b] = $job->parallel('both', [
            42 => function () {
                note('a');
                return 1;
            },
            7 => function () {
                note('b');
                return @mkdir('tried') ? throw new Exception('once') : 2;
            },
        ], ['backoff' => 10]);
        $job->sendEvent('ready', 'event');
        $job->step('tell', fn () => $job->sendSignal($job->id, 'note', 'signal'));
        [$event, $signal] = [$job->waitForEvent('ready'), $job->waitForSignal('note')];
        return "{$parent['value']} $a $b $event $signal " . ($job->waitForEvent('never', 50) ?? 'timeout');
    },
]);
