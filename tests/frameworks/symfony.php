<?php
// A Symfony Messenger application with the Doctrine transport.

require __DIR__ . '/common.php';
require_once 'Doctrine/DBAL/autoload.php';
require_once 'Symfony/Component/EventDispatcher/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Doctrine/autoload.php';

use Doctrine\DBAL\DriverManager;
use Psr\Container\ContainerInterface;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\{Envelope, MessageBus, Worker};
use Symfony\Component\Messenger\Bridge\Doctrine\Transport;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\EventListener\SendFailedMessageForRetryListener;
use Symfony\Component\Messenger\Middleware\{MiddlewareInterface, StackInterface};
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Stamp\{DelayStamp, RedeliveryStamp};
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Contracts\Service\ServiceLocatorTrait;

class RecordedMessage
{
    public function __construct(public string $name) {}
}

// A middleware, because a plain handler cannot see the retry count.
class Handler implements MiddlewareInterface
{
    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $retries = RedeliveryStamp::getRetryCountFromEnvelope($envelope);
        run_handler($envelope->getMessage()->name, $retries + 1);
        return $envelope;
    }
}

class Locator implements ContainerInterface
{
    use ServiceLocatorTrait;
}

$db = connection_settings();
$dbal = DriverManager::getConnection([
    'driver' => "pdo_$db[driver]",
    'user' => $db['username'],
    $db['driver'] === 'sqlite' ? 'path' : 'dbname' => $db['database'],
] + $db);

// Each call makes a new transport, which queries the table without waiting for a notification.
$transport = function (?string $queue = null) use ($db, $dbal) {
    $options = ['queue_name' => $queue ?? 'default'];
    $connection = $db['driver'] === 'pgsql'
        ? new Transport\PostgreSqlConnection($options, $dbal)
        : new Transport\Connection($options, $dbal);
    return new Transport\DoctrineTransport($connection, new PhpSerializer());
};

$bus = new MessageBus([new Handler()]);
$events = new EventDispatcher();
$events->addListener(WorkerRunningEvent::class, fn ($event) => $event->getWorker()->stop());
$events->addSubscriber(new SendFailedMessageForRetryListener(
    new Locator(['async' => fn () => $transport()]),
    new Locator(['async' => fn () => new MultiplierRetryStrategy(delayMilliseconds: 0)])
));

serve([
    'migrate' => fn () => $transport()->setup(),
    'enqueue' => fn ($name, $delay, $queue) => $transport($queue)->send(
        new Envelope(new RecordedMessage($name), [new DelayStamp($delay * 1000)])
    ),
    'work' => fn () => (new Worker(['async' => $transport()], $bus, $events))->run(['sleep' => 0]),
]);
