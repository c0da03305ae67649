<?php
// Runs the tests' own SQL, so that Python needs no database drivers.

require __DIR__ . '/common.php';

$db = connection_settings();
$dsn = $db['driver'] === 'sqlite'
    ? "sqlite:$db[database]"
    : "$db[driver]:host=$db[host];port=$db[port];dbname=$db[database]";
$pdo = new PDO($dsn, $db['username'], $db['password']);

serve(['query' => fn ($sql) => $pdo->query($sql)->fetchAll(PDO::FETCH_NUM)]);
