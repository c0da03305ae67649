<?php
// What the PHP scripts share. Script in support.py describes their protocol.

ini_set('display_errors', 'stderr');
error_reporting(E_ALL & ~E_DEPRECATED);
// Symfony 5.4 stores local time, and rowq reads times without a zone as UTC.
date_default_timezone_set('UTC');

function connection_settings(): array
{
    return json_decode(getenv('CONNECTION'), true);
}

function run_handler(string $name, int $attempt): void
{
    $process = proc_open([__DIR__ . '/handler', 'framework', $attempt, $name], [], $pipes);
    if (proc_close($process) !== 0) {
        throw new RuntimeException('the handler failed');
    }
}

function serve(array $commands): void
{
    while ($line = fgets(STDIN)) {
        [$command, $arguments] = json_decode($line, true);
        echo json_encode($commands[$command](...$arguments)), "\n";
    }
}
