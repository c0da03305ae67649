<?php
// A Laravel application with the database queue driver.

require __DIR__ . '/common.php';
require_once 'Illuminate/Queue/autoload.php';
require_once 'Illuminate/Bus/autoload.php';
require_once 'Illuminate/Events/autoload.php';

use Illuminate\{Bus, Container\Container, Contracts, Database, Events, Queue};
use Illuminate\Support\Facades\Facade;

class RecordedJob implements Contracts\Queue\ShouldQueue
{
    use Queue\InteractsWithQueue;

    public function __construct(public string $name) {}

    public function handle(): void
    {
        run_handler($this->name, $this->attempts());
    }
}

class ErrorPrinter implements Contracts\Debug\ExceptionHandler
{
    public function report(Throwable $e) { fwrite(STDERR, $e->getMessage() . "\n"); }
    public function shouldReport(Throwable $e) { return true; }
    public function render($request, Throwable $e) {}
    public function renderForConsole($output, Throwable $e) {}
}

$app = Container::getInstance();
$events = new Events\Dispatcher($app);
$app->instance('events', $events);
$app->instance(Contracts\Events\Dispatcher::class, $events);
$app->instance(Contracts\Container\Container::class, $app);
$app->instance(Contracts\Bus\Dispatcher::class, new Bus\Dispatcher($app));
Facade::setFacadeApplication($app);

$database = new Database\Capsule\Manager($app);
$database->addConnection(connection_settings());
$app->instance('db', $database->getDatabaseManager());

// Laravel 8 reads and then writes in a deferred transaction, which SQLite fails at once if any
// other connection is writing. The ack is then lost, and the job runs again. An empty write makes
// the transaction wait for the lock first, like BEGIN IMMEDIATE.
if (connection_settings()['driver'] === 'sqlite') {
    $events->listen(
        Database\Events\TransactionBeginning::class,
        fn ($event) => $event->connection->statement('DELETE FROM jobs WHERE 0')
    );
}

$queues = new Queue\Capsule\Manager($app);
$queues->addConnection(
    ['driver' => 'database', 'table' => 'jobs', 'queue' => 'default', 'retry_after' => 90]
);
$worker = new Queue\Worker($queues->getQueueManager(), $events, new ErrorPrinter(), fn () => false);
$options = new Queue\WorkerOptions(sleep: 0, maxTries: 5);

serve([
    // Runs the migration that `artisan queue:table` generates.
    'migrate' => function () {
        $stub = file_get_contents('Illuminate/Queue/Console/stubs/jobs.stub', true);
        eval('?>' . strtr($stub, ['{{table}}' => 'jobs', '{{tableClassName}}' => 'Jobs']));
        (new CreateJobsTable())->up();
    },
    'enqueue' => fn ($name, $delay, $queue) =>
        $queues->getConnection()->later($delay, new RecordedJob($name), '', $queue),
    'work' => fn () => $worker->runNextJob('default', 'default', $options),
]);
