PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "rowq_jobs" (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    queue TEXT NOT NULL DEFAULT 'default',
    kind TEXT,
    partition_key TEXT,
    priority INTEGER NOT NULL DEFAULT 0,
    retry_after TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now')),
    attempt INTEGER NOT NULL DEFAULT 1,
    locked_until TEXT,
    unique_key text,
    unique_slot bigint,
    processed_at TEXT,
    failed_at TEXT,
    errors TEXT,
    headers TEXT NOT NULL DEFAULT '{}',
    payload TEXT NOT NULL,
    created_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now'))
);
INSERT INTO rowq_jobs VALUES(1,'shell',NULL,NULL,0,'2020-01-15 12:00:12.787000',2,NULL,NULL,NULL,'2020-01-15 12:00:13.184046',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d done -- ./did done ','2020-01-15 12:00:12.787000');
INSERT INTO rowq_jobs VALUES(2,'shell',NULL,NULL,0,'2020-01-15 12:00:13.399000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:13.962544','[{"attempt":1,"message":"exit status 1","time":"2020-01-15 12:00:13.959951Z","worker":"host:3730"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d dead -- ./did dead ; [ "$ERA" = new ]','2020-01-15 12:00:13.399000');
INSERT INTO rowq_jobs VALUES(3,'shell',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:13.966027','[{"message":"its parent job 2 is dead","time":"2020-01-15 12:00:13.963665Z","worker":"host:3730"}]','{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','echo orphan','2020-01-15 12:00:13.555000');
INSERT INTO rowq_jobs VALUES(4,'shell',NULL,NULL,0,'2020-01-15 12:00:14.144000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:14.383258','[{"attempt":1,"message":"expired before it started","time":"2020-01-15 12:00:14.382828Z","worker":"host:3757"}]','{"rowq_workflow":{"keep_ms":3110400000000,"expires_at":"2020-01-15 12:00:14.139029","table":"rowq_jobs"}}','echo expired','2020-01-15 12:00:14.144000');
INSERT INTO rowq_jobs VALUES(5,'shell',NULL,NULL,0,'2020-01-15 12:00:14.615000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:14.718491','[{"message":"cancelled by an operator","time":"2020-01-15 12:00:14.718491Z","worker":"host:3780"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','echo cancelled','2020-01-15 12:00:14.615000');
INSERT INTO rowq_jobs VALUES(6,'shell',NULL,NULL,0,'2118-08-09 12:00:14.992513',1,NULL,'k',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq job wait-for-signal early','2020-01-15 12:00:14.992000');
INSERT INTO rowq_jobs VALUES(7,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','rowq job parents --raw','2020-01-15 12:00:15.312000');
INSERT INTO rowq_jobs VALUES(8,'shell',NULL,NULL,0,'2092-12-20 19:39:01.415053',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","time":"2020-01-15 12:00:15.803965Z","worker":"host:3796"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','echo attempt $ROWQ_ATTEMPT; [ "$ERA" = new ]','2020-01-15 12:00:15.464000');
INSERT INTO rowq_jobs VALUES(9,'failed',NULL,NULL,0,'2020-01-15 12:00:16.019000',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","queue":"shell","time":"2020-01-15 12:00:16.326716Z","worker":"host:3818"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d moved -- ./did moved ; [ "$ERA" = new ]','2020-01-15 12:00:16.019000');
INSERT INTO rowq_jobs VALUES(10,'handled',NULL,NULL,0,'2020-01-15 12:00:16.507000',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","queue":"shell","time":"2020-01-15 12:00:16.870935Z","worker":"host:3844"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d handled -- ./did handled ; [ "$ERA" = new ]','2020-01-15 12:00:16.507000');
INSERT INTO rowq_jobs VALUES(11,'shell',NULL,NULL,0,'2020-01-15 12:00:17.020000',2,'2020-01-15 13:00:17.169934','d',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d running -- ./did running ; [ "$ERA" = new ] || { kill -9 $PPID; sleep 9; }','2020-01-15 12:00:17.020000');
INSERT INTO rowq_jobs VALUES(12,'shell',NULL,NULL,0,'2020-01-15 12:00:17.468000',1,NULL,'d',1,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo deferred','2020-01-15 12:00:17.468000');
INSERT INTO rowq_jobs VALUES(13,'shell',NULL,NULL,0,'2020-01-15 12:00:17.664000',2,NULL,'w',NULL,'2020-01-15 12:00:18.027621',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo window','2020-01-15 12:00:17.664000');
INSERT INTO rowq_jobs VALUES(14,'shell',NULL,'é',0,'2020-01-15 12:00:18.339000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq job wait-for-event opened; echo " $ROWQ_PARTITION_KEY"','2020-01-15 12:00:18.339000');
INSERT INTO rowq_jobs VALUES(15,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d sleep-1 -- ./did sleep-1 ; rowq job sleep nap 1d; rowq step --backoff 1d..1d sleep-2 -- ./did sleep-2 ','2020-01-15 12:00:18.476000');
INSERT INTO rowq_jobs VALUES(16,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d long-sleep-1 -- ./did long-sleep-1 ; rowq job sleep nap 36000d; rowq step --backoff 1d..1d long-sleep-2 -- ./did long-sleep-2 ','2020-01-15 12:00:19.087000');
INSERT INTO rowq_jobs VALUES(17,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d signal-1 -- ./did signal-1 ; rowq job wait-for-signal go; echo; rowq step --backoff 1d..1d signal-2 -- ./did signal-2 ','2020-01-15 12:00:19.647000');
INSERT INTO rowq_jobs VALUES(18,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d event-1 -- ./did event-1 ; rowq job wait-for-event paid; echo; rowq step --backoff 1d..1d event-2 -- ./did event-2 ','2020-01-15 12:00:20.255000');
INSERT INTO rowq_jobs VALUES(19,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d timeout-1 -- ./did timeout-1 ; rowq job wait-for-event never --timeout 1d; echo $?; rowq step --backoff 1d..1d timeout-2 -- ./did timeout-2 ','2020-01-15 12:00:20.802000');
INSERT INTO rowq_jobs VALUES(20,'shell',NULL,NULL,0,'2020-01-16 07:10:09.147296',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"step-retry-2\" failed: exit status 1","time":"2020-01-15 12:00:21.915359Z","worker":"host:4070"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d step-retry-1 -- ./did step-retry-1 ; rowq step --backoff 1d..1d step-retry-2 -- ./did step-retry-2 old','2020-01-15 12:00:21.460000');
INSERT INTO rowq_jobs VALUES(21,'shell',NULL,NULL,0,'2020-01-16 01:33:50.762274',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"all/member-2 old\" failed: exit status 1","time":"2020-01-15 12:00:22.498135Z","worker":"host:4100"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','printf ''member-1\nmember-2 old\n'' | rowq step --each --backoff 1d..1d all -- sh -c ''./did $0'' ','2020-01-15 12:00:22.106000');
INSERT INTO rowq_jobs VALUES(22,'shell',NULL,NULL,0,'2020-01-15 12:00:22.703000',2,NULL,NULL,NULL,'2020-01-15 12:00:23.048078',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"group":"closed"}}','echo early','2020-01-15 12:00:22.703000');
INSERT INTO rowq_jobs VALUES(23,'shell',NULL,NULL,0,'2020-01-16 12:00:23.237257',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"group":"closed"}}','echo late','2020-01-15 12:00:23.237000');
INSERT INTO rowq_jobs VALUES(24,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','rowq job parents --raw','2020-01-15 12:00:23.503000');
INSERT INTO rowq_jobs VALUES(25,'paused',NULL,NULL,0,'2020-01-15 12:00:24.477000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo resumed','2020-01-15 12:00:24.477000');
INSERT INTO rowq_jobs VALUES(26,'python','tasks.order',NULL,0,'2020-01-15 12:00:25.703000',2,NULL,NULL,NULL,'2020-01-15 12:00:27.527973',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"python-done","amount":"12.50","at":"2019-05-04T03:02:01Z","naps":false}','2020-01-15 12:00:25.703000');
INSERT INTO rowq_jobs VALUES(27,'python','tasks.order',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{"name":"python-sleep","amount":"12.50","at":"2019-05-04T03:02:01Z","naps":true}','2020-01-15 12:00:25.704000');
INSERT INTO rowq_jobs VALUES(28,'python','tasks.echo',NULL,0,'2020-01-16 12:00:25.705547',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"tenant":"zoë","rowq_workflow":{"keep_ms":3110400000000}}','{"text":"a\\b ''c'' 🙂"}','2020-01-15 12:00:25.705000');
INSERT INTO rowq_jobs VALUES(29,'python','tasks.echo',NULL,0,'2118-08-09 12:00:25.712413',1,NULL,'tasks.echo:p',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"unique"}','2020-01-15 12:00:25.712000');
INSERT INTO rowq_jobs VALUES(30,'python','tasks.approve',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:25.715000');
INSERT INTO rowq_jobs VALUES(31,'python','tasks.ship',NULL,0,'2020-01-16 02:49:54.644171',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"ship\" failed with OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 27, in did\n    raise OSError(f\"{name} has failed\")\nOSError: python-ship has failed\n","time":"2020-01-15 12:00:27.599709Z","worker":"host:4218"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:25.716000');
INSERT INTO rowq_jobs VALUES(32,'python','tasks.saga',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:25.716000');
INSERT INTO rowq_jobs VALUES(33,'python','tasks.parent',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:25.719000');
INSERT INTO rowq_jobs VALUES(34,'python','tasks.fragile',NULL,0,'2020-01-15 12:00:25.720000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:27.642678','[{"attempt":1,"message":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n","time":"2020-01-15 12:00:27.642158Z","worker":"host:4218"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"old"}','2020-01-15 12:00:25.720000');
INSERT INTO rowq_jobs VALUES(35,'python','tasks.fragile',NULL,0,'2020-01-16 12:00:25.720576',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"new"}','2020-01-15 12:00:25.720000');
INSERT INTO rowq_jobs VALUES(36,'django','shop.tasks.welcome',NULL,0,'2020-01-15 12:00:25.730000',2,NULL,NULL,NULL,'2020-01-15 12:00:28.687780',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["ada"],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:25.721035+00:00"}','2020-01-15 12:00:25.730000');
INSERT INTO rowq_jobs VALUES(37,'django','shop.tasks.refuse',NULL,0,'2020-01-15 12:00:25.740000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:28.699585','[{"attempt":1,"message":"the task raised ValueError: Traceback (most recent call last):\n  File \"/srv/sqlite/shop/tasks.py\", line 19, in refuse\n    raise ValueError(f\"not {name}\")\nValueError: not eve\n","time":"2020-01-15 12:00:28.698929Z","worker":"host:4219"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["eve"],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:25.739812+00:00"}','2020-01-15 12:00:25.740000');
INSERT INTO rowq_jobs VALUES(38,'django','shop.tasks.welcome',NULL,0,'2020-01-16 12:00:25.439766',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["bob"],"kwargs":{},"priority":0,"run_after":"2020-01-16T12:00:25.439766+00:00","enqueued_at":"2020-01-15T12:00:25.741360+00:00"}','2020-01-15 12:00:25.742000');
INSERT INTO rowq_jobs VALUES(39,'django','shop.tasks.clean',NULL,0,'2020-01-16 12:00:25.439766',1,NULL,'shop.tasks.clean:a.org',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["a.org"],"kwargs":{},"priority":0,"run_after":"2020-01-16T12:00:25.439766+00:00","enqueued_at":"2020-01-15T12:00:25.742487+00:00"}','2020-01-15 12:00:25.749000');
INSERT INTO rowq_jobs VALUES(40,'django','shop.tasks.remind',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{"args":[],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:25.760201+00:00"}','2020-01-15 12:00:25.760000');
INSERT INTO rowq_jobs VALUES(41,'python','tasks.echo',NULL,0,'2020-01-15 12:00:27.627000',2,NULL,NULL,NULL,'2020-01-15 12:00:27.652724',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"early"}','2020-01-15 12:00:27.627000');
INSERT INTO rowq_jobs VALUES(42,'python','tasks.echo',NULL,0,'2020-01-16 12:00:27.627702',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"late"}','2020-01-15 12:00:27.628000');
INSERT INTO rowq_jobs VALUES(43,'python','rowq.on_death:tasks.fragile',NULL,0,'2020-01-15 12:00:27.643000',2,NULL,NULL,NULL,'2020-01-15 12:00:27.654501',NULL,NULL,'{"rowq_death":{"id":34,"kind":"tasks.fragile","queue":"python","state":"dead","attempt":1,"error":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n"}}','{"name":"old"}','2020-01-15 12:00:27.643000');
CREATE TABLE IF NOT EXISTS "rowq_migrations" (
    schema_version integer NOT NULL,
    applied_at text NOT NULL DEFAULT CURRENT_TIMESTAMP,
    compatible_since integer NOT NULL DEFAULT 1,
    PRIMARY KEY (schema_version)
);
INSERT INTO rowq_migrations VALUES(1,'2020-01-15 12:00:11',1);
CREATE TABLE IF NOT EXISTS "rowq_tables" (
    table_name text COLLATE NOCASE NOT NULL,
    claim text NOT NULL,
    lock_key text,
    job_order text,
    PRIMARY KEY (table_name)
);
INSERT INTO rowq_tables VALUES('rowq_jobs','lease',NULL,NULL);
CREATE TABLE IF NOT EXISTS "rowq_pauses" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    changed_ms bigint NOT NULL,
    is_paused integer NOT NULL DEFAULT 1,
    PRIMARY KEY (table_name, queue)
);
INSERT INTO rowq_pauses VALUES('rowq_jobs','paused',1579089624242,1);
INSERT INTO rowq_pauses VALUES('rowq_jobs','resumed',1579089624738,0);
CREATE TABLE IF NOT EXISTS "rowq_cancel_requests" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    job_id text NOT NULL,
    action text NOT NULL,
    fingerprint bigint NOT NULL,
    requested_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
CREATE TABLE IF NOT EXISTS "rowq_workers" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    name text NOT NULL,
    version text NOT NULL,
    status text NOT NULL,
    heartbeat_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
INSERT INTO rowq_workers VALUES('rowq_jobs','016fa913-60f6-71ac-a976-b1571d91cb12','host:3871','1.0.0-rc.1','{"age_ms":14,"stopping":false,"subscriptions":[{"queue":"shell","workers":1}]}',1579089617170);
CREATE TABLE IF NOT EXISTS "rowq_maintenance_leases" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    profile text NOT NULL,
    renewed_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
CREATE TABLE IF NOT EXISTS "rowq_counters" (
    table_name text COLLATE NOCASE NOT NULL,
    minute_ms bigint NOT NULL,
    queue text NOT NULL,
    started bigint NOT NULL,
    succeeded bigint NOT NULL,
    retried bigint NOT NULL,
    dead bigint NOT NULL,
    waits bigint NOT NULL,
    total_wait_ms bigint NOT NULL,
    max_wait_ms bigint NOT NULL,
    dropped bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (table_name, minute_ms, queue)
);
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'shell',14,3,3,3,14,4210,449,0);
INSERT INTO rowq_counters VALUES('letters',1579089600000,'',2,1,0,1,2,420,255,0);
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'django',3,1,0,1,3,8796,2948,0);
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'python',9,3,1,1,9,12912,1921,0);
CREATE TABLE IF NOT EXISTS "rowq_limits" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    per_partition_key integer NOT NULL,
    concurrency bigint,
    rate_jobs bigint,
    rate_period_ms bigint,
    burst bigint,
    declaration text,
    changed_ms bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (table_name, queue, per_partition_key)
);
INSERT INTO rowq_limits VALUES('rowq_jobs','shell',0,40,500,1000,600,NULL,1579089624854);
INSERT INTO rowq_limits VALUES('rowq_jobs','tenants',1,2,NULL,NULL,NULL,NULL,1579089624983);
INSERT INTO rowq_limits VALUES('rowq_jobs','python',0,50,NULL,NULL,NULL,'2be6cc2297f03bd',1579089627300);
CREATE TABLE IF NOT EXISTS "rowq_limit_usage" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    key_hash bigint NOT NULL,
    version bigint NOT NULL,
    refilled_us bigint NOT NULL,
    shares text NOT NULL,
    expires_us bigint NOT NULL,
    PRIMARY KEY (table_name, queue, key_hash)
);
INSERT INTO rowq_limit_usage VALUES('rowq_jobs','python',0,2664519405660785421,0,'',0);
CREATE TABLE IF NOT EXISTS "rowq_schedules" (
    table_name text COLLATE NOCASE NOT NULL,
    name text NOT NULL,
    revision bigint NOT NULL,
    next_ms bigint,
    definition text NOT NULL,
    payload blob NOT NULL,
    last_ms bigint,
    last_job text,
    skipped_ms bigint,
    error text,
    progress text,
    declaration text,
    is_retired integer NOT NULL DEFAULT 0,
    PRIMARY KEY (table_name, name)
);
INSERT INTO rowq_schedules VALUES('rowq_jobs','yearly',1579089625234000,1583049600000,'{"cron":"0 9 1 3 *","headers":{"a":"b"},"kind":"report","max_missed":100,"missed":"one","overlap":"allow","queue":"shell","time_zone":"Europe/Berlin"}',X'2e2f646964202224524f57515f5343484544554c452d24524f57515f4b494e4422',NULL,NULL,NULL,NULL,NULL,NULL,0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','paused',1579089625322001,NULL,'{"every_ms":3600000,"max_missed":100,"missed":"one","overlap":"allow","queue":"shell","time_zone":"UTC"}',X'2e2f646964202224524f57515f5343484544554c452d24524f57515f4b494e4422',NULL,NULL,NULL,NULL,'0 0 0 0 1579093200000 1579093200000 1579093200000',NULL,0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','python-yearly',1579089627302000,1609459200000,'{"cron":"@yearly","kind":"tasks.report","max_missed":100,"missed":"one","overlap":"allow","queue":"python","time_zone":"UTC"}',X'7b227469746c65223a22707974686f6e2d796561726c79227d',NULL,NULL,NULL,NULL,NULL,'5f59ae923355cd6e',0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','django-yearly',1579089628595000,1609480800000,'{"cron":"@yearly","kind":"shop.tasks.report","max_missed":100,"missed":"one","overlap":"allow","priority":0,"queue":"django","time_zone":"America/Chicago"}',X'7b2261726773223a5b22646a616e676f2d796561726c79225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c7d',NULL,NULL,NULL,NULL,NULL,'1749220d0876ab0b',0);
CREATE TABLE IF NOT EXISTS "rowq_history" (
    ended_us bigint NOT NULL,
    writer integer NOT NULL,
    attempt integer NOT NULL,
    table_name text COLLATE NOCASE NOT NULL,
    job_id text NOT NULL,
    outcome text NOT NULL,
    queue text NOT NULL,
    kind text,
    partition_key text,
    unique_key text,
    worker text,
    priority bigint,
    run_us bigint,
    wait_us bigint,
    truncated integer,
    error text,
    log text,
    headers text,
    payload blob,
    incarnation text,
    PRIMARY KEY (table_name, ended_us, writer)
);
INSERT INTO rowq_history VALUES(1579089613183842,215922775,1,'rowq_jobs','1','succeeded','shell',NULL,NULL,NULL,'host:3701',0,128300,268413,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420646f6e65202d2d202e2f64696420646f6e6520','6d401f0ee10a967c');
INSERT INTO rowq_history VALUES(1579089613960165,491774125,1,'rowq_jobs','2','dead','shell',NULL,NULL,NULL,'host:3730',0,111850,449220,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642064656164202d2d202e2f6469642064656164203b205b20222445524122203d206e6577205d','7d0b61a7d69d169f');
INSERT INTO rowq_history VALUES(1579089613966423,491774125,0,'rowq_jobs','3','dead','shell',NULL,NULL,NULL,'host:3730',0,NULL,NULL,NULL,'its parent job 2 is dead',NULL,NULL,X'6563686f206f727068616e','56d12ea3a0d41d04');
INSERT INTO rowq_history VALUES(1579089614383090,446669464,0,'rowq_jobs','4','expired','shell',NULL,NULL,NULL,'host:3757',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f2065787069726564','6bd1f43f1263a543');
INSERT INTO rowq_history VALUES(1579089614718491,1108017970,0,'rowq_jobs','5','cancelled','shell',NULL,NULL,NULL,'host:3780',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f2063616e63656c6c6564','1bd5ba3c0383a35f');
INSERT INTO rowq_history VALUES(1579089615804089,1287062021,1,'rowq_jobs','8','failed','shell',NULL,NULL,NULL,'host:3796',0,15806,324267,NULL,'exit status 1',NULL,NULL,X'6563686f20617474656d70742024524f57515f415454454d50543b205b20222445524122203d206e6577205d','14fbd70a5f23357e');
INSERT INTO rowq_history VALUES(1579089616326990,8136567,1,'rowq_jobs','9','dead','shell',NULL,NULL,NULL,'host:3818',0,88893,218940,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206d6f766564202d2d202e2f646964206d6f766564203b205b20222445524122203d206e6577205d','44522260d24f679a');
INSERT INTO rowq_history VALUES(1579089616871175,583913985,1,'rowq_jobs','10','dead','shell',NULL,NULL,NULL,'host:3844',0,64555,299493,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642068616e646c6564202d2d202e2f6469642068616e646c6564203b205b20222445524122203d206e6577205d','5d407744fbd9ebe0');
INSERT INTO rowq_history VALUES(1579089618015944,2400801,1,'rowq_jobs','13','succeeded','shell',NULL,NULL,'w','host:3900',0,14944,336858,NULL,NULL,NULL,NULL,X'6563686f2077696e646f77','1fd139487527ab6c');
INSERT INTO rowq_history VALUES(1579089618916584,1157370738,1,'rowq_jobs','15','suspended','shell',NULL,NULL,NULL,'host:3927',0,134333,306094,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420736c6565702d31202d2d202e2f64696420736c6565702d31203b20726f7771206a6f6220736c656570206e61702031643b20726f77712073746570202d2d6261636b6f66662031642e2e316420736c6565702d32202d2d202e2f64696420736c6565702d3220','285fa1a7f0bcb38c');
INSERT INTO rowq_history VALUES(1579089619496189,1445617459,1,'rowq_jobs','16','suspended','shell',NULL,NULL,NULL,'host:3955',0,156320,252719,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206c6f6e672d736c6565702d31202d2d202e2f646964206c6f6e672d736c6565702d31203b20726f7771206a6f6220736c656570206e6170203336303030643b20726f77712073746570202d2d6261636b6f66662031642e2e3164206c6f6e672d736c6565702d32202d2d202e2f646964206c6f6e672d736c6565702d3220','3a92a19a2804c710');
INSERT INTO rowq_history VALUES(1579089620092144,1803515411,1,'rowq_jobs','17','suspended','shell',NULL,NULL,NULL,'host:3982',0,194589,250384,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164207369676e616c2d31202d2d202e2f646964207369676e616c2d31203b20726f7771206a6f6220776169742d666f722d7369676e616c20676f3b206563686f3b20726f77712073746570202d2d6261636b6f66662031642e2e3164207369676e616c2d32202d2d202e2f646964207369676e616c2d3220','313883f1f922256c');
INSERT INTO rowq_history VALUES(1579089620656532,557635722,1,'rowq_jobs','18','suspended','shell',NULL,NULL,NULL,'host:4014',0,98185,303194,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206576656e742d31202d2d202e2f646964206576656e742d31203b20726f7771206a6f6220776169742d666f722d6576656e7420706169643b206563686f3b20726f77712073746570202d2d6261636b6f66662031642e2e3164206576656e742d32202d2d202e2f646964206576656e742d3220','6f39505d38b38c05');
INSERT INTO rowq_history VALUES(1579089621284028,2126040431,1,'rowq_jobs','19','suspended','shell',NULL,NULL,NULL,'host:4042',0,160199,321670,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642074696d656f75742d31202d2d202e2f6469642074696d656f75742d31203b20726f7771206a6f6220776169742d666f722d6576656e74206e65766572202d2d74696d656f75742031643b206563686f20243f3b20726f77712073746570202d2d6261636b6f66662031642e2e31642074696d656f75742d32202d2d202e2f6469642074696d656f75742d3220','75e8d1feac0e6fe3');
INSERT INTO rowq_history VALUES(1579089621915795,1491150200,1,'rowq_jobs','20','failed','shell',NULL,NULL,NULL,'host:4070',0,177326,278429,NULL,'step "step-retry-2" failed: exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420737465702d72657472792d31202d2d202e2f64696420737465702d72657472792d31203b20726f77712073746570202d2d6261636b6f66662031642e2e316420737465702d72657472792d32202d2d202e2f64696420737465702d72657472792d32206f6c64','55e2185a7d8c6904');
INSERT INTO rowq_history VALUES(1579089622498500,1660386037,1,'rowq_jobs','21','failed','shell',NULL,NULL,NULL,'host:4100',0,111932,280529,NULL,'step "all/member-2 old" failed: exit status 1',NULL,NULL,X'7072696e746620276d656d6265722d315c6e6d656d6265722d32206f6c645c6e27207c20726f77712073746570202d2d65616368202d2d6261636b6f66662031642e2e316420616c6c202d2d207368202d6320272e2f6469642024302720','64cbd7e231b07343');
INSERT INTO rowq_history VALUES(1579089623047895,1001593593,1,'rowq_jobs','22','succeeded','shell',NULL,NULL,NULL,'host:4131',0,24220,320560,NULL,NULL,NULL,NULL,X'6563686f206561726c79','5da3a3e5ee3cab4a');
INSERT INTO rowq_history VALUES(1579089627527780,1047611961,1,'rowq_jobs','26','succeeded','python','tasks.order',NULL,NULL,'host:4218',0,201418,1623271,NULL,NULL,NULL,NULL,X'7b226e616d65223a22707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a222c226e617073223a66616c73657d','310a7b9538e32a04');
INSERT INTO rowq_history VALUES(1579089627560023,1047611961,1,'rowq_jobs','27','suspended','python','tasks.order',NULL,NULL,'host:4218',0,23936,1831984,NULL,NULL,NULL,NULL,X'7b226e616d65223a22707974686f6e2d736c656570222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a222c226e617073223a747275657d','2db910c433ec737a');
INSERT INTO rowq_history VALUES(1579089627582614,1047611961,1,'rowq_jobs','30','suspended','python','tasks.approve',NULL,NULL,'host:4218',0,14547,1852942,NULL,NULL,NULL,NULL,X'7b7d','5fc097824beeb022');
INSERT INTO rowq_history VALUES(1579089627600036,1047611961,1,'rowq_jobs','31','failed','python','tasks.ship',NULL,NULL,'host:4218',0,10995,1873015,NULL,replace('step "ship" failed with OSError: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 27, in did\n    raise OSError(f"{name} has failed")\nOSError: python-ship has failed\n','\n',char(10)),NULL,NULL,X'7b7d','794f0f8347eccbf6');
INSERT INTO rowq_history VALUES(1579089627605186,1047611961,1,'rowq_jobs','32','suspended','python','tasks.saga',NULL,NULL,'host:4218',0,4011,1885088,NULL,NULL,NULL,NULL,X'7b7d','794f0f8347eccbf6');
INSERT INTO rowq_history VALUES(1579089627639844,1047611961,1,'rowq_jobs','33','suspended','python','tasks.parent',NULL,NULL,'host:4218',0,32205,1888516,NULL,NULL,NULL,NULL,X'7b7d','e4afed2bff66f72');
INSERT INTO rowq_history VALUES(1579089627642604,1047611961,1,'rowq_jobs','34','dead','python','tasks.fragile',NULL,NULL,'host:4218',0,1347,1921037,NULL,replace('the task raised OSError: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 90, in fragile\n    raise OSError(f"{name} has failed")\nOSError: old has failed\n','\n',char(10)),NULL,NULL,X'7b226e616d65223a226f6c64227d','41de62aaec042cef');
INSERT INTO rowq_history VALUES(1579089627652655,1047611961,1,'rowq_jobs','41','succeeded','python','tasks.echo',NULL,NULL,'host:4218',0,666,24937,NULL,NULL,NULL,NULL,X'7b2274657874223a226561726c79227d','50cf3b7e26bdfdd7');
INSERT INTO rowq_history VALUES(1579089627654414,1047611961,1,'rowq_jobs','43','succeeded','python','rowq.on_death:tasks.fragile',NULL,NULL,'host:4218',0,464,10946,NULL,NULL,NULL,'{"rowq_death":{"id":34,"kind":"tasks.fragile","queue":"python","state":"dead","attempt":1,"error":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n"}}',X'7b226e616d65223a226f6c64227d','15ebe9581a29dacb');
INSERT INTO rowq_history VALUES(1579089627603999,1047611961,1,'rowq_jobs','32','failed','python','tasks.saga',NULL,NULL,'host:4218',0,NULL,NULL,NULL,replace('step "charge" failed with declined: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 36, in decline\n    raise rowq.StepFailed("declined", did(name), {"code": 51})\nrowq.StepFailed: declined: old python-charge\n','\n',char(10)),NULL,NULL,X'7b7d','794f0f8347eccbf6');
INSERT INTO rowq_history VALUES(1579089628682291,1343565392,1,'rowq_jobs','36','succeeded','django','shop.tasks.welcome',NULL,NULL,'host:4219',0,46776,2905421,NULL,NULL,NULL,NULL,X'7b2261726773223a5b22616461225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32352e3732313033352b30303a3030227d','41f396c4f67a8a60');
INSERT INTO rowq_history VALUES(1579089628699231,1343565392,1,'rowq_jobs','37','dead','django','shop.tasks.refuse',NULL,NULL,'host:4219',0,15909,2943256,NULL,replace('the task raised ValueError: Traceback (most recent call last):\n  File "/srv/sqlite/shop/tasks.py", line 19, in refuse\n    raise ValueError(f"not {name}")\nValueError: not eve\n','\n',char(10)),NULL,NULL,X'7b2261726773223a5b22657665225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32352e3733393831322b30303a3030227d','7c9a56b704a454c9');
INSERT INTO rowq_history VALUES(1579089628738894,1343565392,1,'rowq_jobs','40','suspended','django','shop.tasks.remind',NULL,NULL,'host:4219',0,30898,2947889,NULL,NULL,NULL,NULL,X'7b2261726773223a5b5d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32352e3736303230312b30303a3030227d','579cd72e6237193f');
CREATE TABLE IF NOT EXISTS "rowq_history_settings" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    settings text NOT NULL,
    PRIMARY KEY (table_name, queue)
);
INSERT INTO rowq_history_settings VALUES('rowq_jobs','secret','{"queue":"secret","payload_bytes":0}');
CREATE TABLE IF NOT EXISTS "rowq_unique_windows" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    unique_key text NOT NULL,
    job_id text,
    end_us bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (unique_key, queue, table_name)
);
INSERT INTO rowq_unique_windows VALUES('rowq_jobs','shell','w','13',1605009617664658);
CREATE TABLE IF NOT EXISTS "rowq_promises" (
    table_name text COLLATE NOCASE NOT NULL,
    owner text NOT NULL,
    name text NOT NULL,
    state integer NOT NULL,
    value blob,
    changed_us bigint NOT NULL,
    keep_ms bigint NOT NULL,
    check_us bigint NOT NULL,
    ordinal bigint NOT NULL,
    job_group text,
    queue text,
    kind text,
    dead_letter text,
    incarnation text,
    value_error text,
    has_fixed_end integer,
    call_type text,
    call_name text,
    call_key text,
    call_use bigint,
    failed_attempts bigint,
    until_us bigint,
    PRIMARY KEY (owner, name, table_name)
);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:1','',1,X'6f6c6420646f6e650a',1579089613183744,3110400000000,4689489613183744,1579089612788009325,NULL,'shell',NULL,NULL,'6d401f0ee10a967c',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','6d401f0ee10a967c:j0:',1,X'6f6c6420646f6e650a',1579089613177781,0,1579093213177781,1579089613177668782,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','done',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','end',1,NULL,1579089613183822,0,1579093213183822,1579089613183816187,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:2','',3,X'65786974207374617475732031',1579089613960084,3110400000000,4689489613960084,1579089613400034413,NULL,'shell',NULL,NULL,'7d0b61a7d69d169f',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:3','',3,X'69747320706172656e74206a6f6220322069732064656164',1579089613966041,3110400000000,4689489613966041,1579089613555772496,NULL,'shell',NULL,NULL,'56d12ea3a0d41d04',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:2','7d0b61a7d69d169f:j0:',1,X'6f6c6420646561640a',1579089613945507,0,1579093213945507,1579089613945382690,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','dead',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:4','',6,X'65787069726564206265666f72652069742073746172746564',1579089614383042,3110400000000,4689489614383042,1579089614144511345,NULL,'shell',NULL,NULL,'6bd1f43f1263a543',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:5','',4,X'63616e63656c6c656420627920616e206f70657261746f72',1579089614718491,3110400000000,4689489614718491,1579089614616166252,NULL,'shell',NULL,NULL,'1bd5ba3c0383a35f',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:6','',0,NULL,1579089614993079,3110400000000,1579176014993079,1579089614993095427,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs',replace('signal:early\n6','\n',char(10)),'134a4c6fea9ae12d:m0:016fa913-5935-7144-bacc-3625eee9ad1b',1,X'756e72656164',1579089615157090,0,1579694415157091,1579089615157066758,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:7','',0,NULL,1579089615313037,3110400000000,1579176015313037,1579089615313052979,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:8','',0,NULL,1579089615464236,3110400000000,1579176015464236,1579089615464272636,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:9','',3,X'65786974207374617475732031',1579089616326890,3110400000000,4689489616326890,1579089616019242870,NULL,'shell',NULL,'failed','44522260d24f679a',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:9','44522260d24f679a:j0:',1,X'6f6c64206d6f7665640a',1579089616319578,0,1579093216319578,1579089616319469984,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','moved',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:9','44522260d24f679a:d0:',1,X'6661696c6564',1579089616326972,0,1579093216326972,1579089616319469985,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:10','',3,X'65786974207374617475732031',1579089616871078,3110400000000,4689489616871078,1579089616508169122,NULL,'shell',NULL,'handled','5d407744fbd9ebe0',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:10','5d407744fbd9ebe0:j0:',1,X'6f6c642068616e646c65640a',1579089616865191,0,1579093216865191,1579089616865107269,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','handled',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:10','5d407744fbd9ebe0:d0:',1,X'68616e646c6564',1579089616871158,0,1579093216871158,1579089616865107270,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:11','',0,NULL,1579089617020973,3110400000000,1579176017020973,1579089617020986453,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:11','1fa98fd34a55b0ee:j0:',1,X'6f6c642072756e6e696e670a',1579089617305900,0,1579093217305900,1579089617305758221,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','running',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:12','',0,NULL,1579089617468876,3110400000000,1579176017468876,1579089617468889624,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:13','',1,X'77696e646f770a',1579089618015861,3110400000000,4689489618015861,1579089617664699335,NULL,'shell',NULL,NULL,'1fd139487527ab6c',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','event:opened','',1,X'73656e74206265666f7265',1579089618203554,604800000,1579694418203554,1579089618203558540,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:14','',0,NULL,1579089618340107,3110400000000,1579176018340107,1579089618340146330,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:15','',0,NULL,1579089618476616,3110400000000,1579176018476616,1579089618476643829,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:15','285fa1a7f0bcb38c:j0:',1,X'6f6c6420736c6565702d310a',1579089618845318,0,1579093218845318,1579089618845209296,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','sleep-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:15','285fa1a7f0bcb38c:j1:',1,NULL,1579089618887208,0,1579093218887208,1579089618887164301,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176018887126);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:16','',0,NULL,1579089619088023,3110400000000,1579176019088023,1579089619088057830,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:16','3a92a19a2804c710:j0:',1,X'6f6c64206c6f6e672d736c6565702d310a',1579089619413596,0,1579093219413596,1579089619413431115,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','long-sleep-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:16','3a92a19a2804c710:j1:',1,NULL,1579089619471774,0,1579093219471774,1579089619471734605,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,4689489619471699);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:17','',0,NULL,1579089619647957,3110400000000,1579176019647957,1579089619647983441,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:17','313883f1f922256c:j0:',1,X'6f6c64207369676e616c2d310a',1579089620013689,0,1579093220013689,1579089620013594490,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','signal-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:17','313883f1f922256c:j1:',0,NULL,1579089620066847,0,1579093220066847,1579089620066812788,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:18','',0,NULL,1579089620255869,3110400000000,1579176020255869,1579089620255893966,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:18','6f39505d38b38c05:j0:',1,X'6f6c64206576656e742d310a',1579089620609177,0,1579093220609177,1579089620609077768,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','event-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:18','6f39505d38b38c05:j1:',0,NULL,1579089620647962,0,1579093220647962,1579089620647929567,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','paid',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:19','',0,NULL,1579089620802240,3110400000000,1579176020802240,1579089620802278143,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:19','75e8d1feac0e6fe3:j0:',1,X'6f6c642074696d656f75742d310a',1579089621215759,0,1579093221215759,1579089621215599718,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','timeout-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:19','75e8d1feac0e6fe3:j1:',0,NULL,1579089621259970,0,1579093221259970,1579089621259936353,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','never',NULL,1,NULL,1579176021259682);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:20','',0,NULL,1579089621460997,3110400000000,1579176021460997,1579089621461021790,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:20','55e2185a7d8c6904:j0:',1,X'6f6c6420737465702d72657472792d310a',1579089621831691,0,1579093221831691,1579089621831579661,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:20','55e2185a7d8c6904:j1:',0,X'65786974207374617475732031006572726f72007b226f7574707574223a226f6c6420737465702d72657472792d325c6e222c22737461747573223a317d00',1579089621903741,0,1579093221903741,1579089621903673562,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-2',NULL,1,1,1579158609143614);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:21','',0,NULL,1579089622106455,3110400000000,1579176022106455,1579089622106491052,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','64cbd7e231b07343:j0:',1,X'6d656d6265722d31006d656d6265722d32206f6c6400',1579089622465613,0,1579093222465613,1579089622465584976,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','64cbd7e231b07343:j0:member-1',1,X'6f6c64206d656d6265722d310a',1579089622484069,0,1579093222484069,1579089622484012421,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','64cbd7e231b07343:j0:member-2 old',0,X'65786974207374617475732031006572726f72007b226f7574707574223a226f6c64206d656d6265722d325c6e222c22737461747573223a317d00',1579089622488284,0,1579093222488284,1579089622488253326,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,1,1579138430753370);
INSERT INTO rowq_promises VALUES('rowq_jobs','group:closed','',1,NULL,1579089623369121,86400000,1579176023369126,1579089622703983567,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:22','',1,X'6561726c790a',1579089623047809,3110400000000,4689489623047809,1579089622704337544,'closed','shell',NULL,NULL,'5da3a3e5ee3cab4a',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:23','',0,NULL,1579089623238347,3110400000000,1579176023238347,1579089623238368387,'closed','shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:24','',0,NULL,1579089623504277,3110400000000,1579176023504277,1579089623504289649,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','group:open','',0,NULL,1579089623628170,86400000,1579176023628174,1579089623628177660,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('letters','job:2','',1,X'',1579089624076168,3600000,1579093224076168,1579089623904002810,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:25','',0,NULL,1579089624477775,3110400000000,1579176024477775,1579089624477799023,NULL,'paused',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:26','',1,X'7b226e6f7465223a226f6c6420707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089627527699,3110400000000,4689489627527699,1579089625703932353,NULL,'python','tasks.order',NULL,'310a7b9538e32a04',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:27','',0,NULL,1579089625705008,3110400000000,1579176025705008,1579089625705021401,NULL,'python','tasks.order',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:28','',0,NULL,1579089625705740,3110400000000,1579176025705740,1579089625705750093,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:29','',0,NULL,1579089625712575,3110400000000,1579176025712575,1579089625712590326,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:30','',0,NULL,1579089625715569,3110400000000,1579176025715569,1579089625715583215,NULL,'python','tasks.approve',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:31','',0,NULL,1579089625716079,3110400000000,1579176025716079,1579089625716088546,NULL,'python','tasks.ship',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:32','',0,NULL,1579089625716494,3110400000000,1579176025716494,1579089625716503950,NULL,'python','tasks.saga',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:33','',0,NULL,1579089625719609,3110400000000,1579176025719609,1579089625719643690,NULL,'python','tasks.parent',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:34','',3,X'746865207461736b20726169736564204f534572726f723a2054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652039302c20696e2066726167696c650a202020207261697365204f534572726f722866227b6e616d657d20686173206661696c656422290a4f534572726f723a206f6c6420686173206661696c65640a',1579089627642539,3110400000000,4689489627642539,1579089625720263991,NULL,'python','tasks.fragile',NULL,'41de62aaec042cef',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:35','',0,NULL,1579089625720700,3110400000000,1579176025720700,1579089625720709462,NULL,'python','tasks.fragile',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:36','',1,X'7b2261726773223a5b22616461225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32352e3732313033352b30303a3030222c22737461727465645f6174223a22323032302d30312d31355431323a30303a32382e3638313133372b30303a3030222c226b696e64223a2273686f702e7461736b732e77656c636f6d65222c227175657565223a22646a616e676f222c22617474656d707473223a312c226c6173745f617474656d707465645f6174223a22323032302d30312d31355431323a30303a32382e3638313133372b30303a3030222c22776f726b6572223a22686f73743a34323833222c22726f77715f76616c7565223a2257656c636f6d652c20616461222c2266696e69736865645f6174223a22323032302d30312d31355431323a30303a32382e3638313532322b30303a3030227d',1579089628682220,3110400000000,4689489628682220,1579089625731025632,NULL,'django','shop.tasks.welcome',NULL,'41f396c4f67a8a60',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:37','',3,X'746865207461736b207261697365642056616c75654572726f723a2054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f73686f702f7461736b732e7079222c206c696e652031392c20696e207265667573650a2020202072616973652056616c75654572726f722866226e6f74207b6e616d657d22290a56616c75654572726f723a206e6f74206576650a',1579089628699176,3110400000000,4689489628699176,1579089625740882144,NULL,'django','shop.tasks.refuse',NULL,'7c9a56b704a454c9',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:38','',0,NULL,1579089625742093,3110400000000,1579176025742093,1579089625742103380,NULL,'django','shop.tasks.welcome',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:39','',0,NULL,1579089625759491,3110400000000,1579176025759491,1579089625759526003,NULL,'django','shop.tasks.clean',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:40','',0,NULL,1579089625761004,3110400000000,1579176025761004,1579089625761015347,NULL,'django','shop.tasks.remind',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:26','310a7b9538e32a04:j0:',1,X'7b226e6f7465223a226f6c6420707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089627524557,0,1579093227524557,1579089627524445014,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:26','end',1,NULL,1579089627527762,0,1579093227527762,1579089627527756798,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:27','2db910c433ec737a:j0:',1,X'7b226e6f7465223a226f6c6420707974686f6e2d736c656570222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089627547738,0,1579093227547738,1579089627547630574,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:27','2db910c433ec737a:j1:',1,NULL,1579089627556648,0,1579093227556648,1579089627556609474,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176027556547);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:30','5fc097824beeb022:j0:',1,X'226f6c6420707974686f6e2d61736b22',1579089627573533,0,1579093227573533,1579089627573466805,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ask',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:30','5fc097824beeb022:j1:',0,NULL,1579089627581159,0,1579093227581159,1579089627581124123,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:31','794f0f8347eccbf6:j0:',1,X'226f6c6420707974686f6e2d7061636b22',1579089627591235,0,1579093227591235,1579089627591169551,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pack',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:31','794f0f8347eccbf6:j1:',0,X'707974686f6e2d7368697020686173206661696c6564004f534572726f72006e756c6c0054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652032372c20696e206469640a202020207261697365204f534572726f722866227b6e616d657d20686173206661696c656422290a4f534572726f723a20707974686f6e2d7368697020686173206661696c65640a',1579089627593386,0,1579093227593386,1579089627593356114,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ship',NULL,1,1,1579142994638366);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:32','794f0f8347eccbf6:j0:',3,X'6f6c6420707974686f6e2d636861726765006465636c696e6564007b22636f6465223a35317d0054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652033362c20696e206465636c696e650a20202020726169736520726f77712e537465704661696c656428226465636c696e6564222c20646964286e616d65292c207b22636f6465223a2035317d290a726f77712e537465704661696c65643a206465636c696e65643a206f6c6420707974686f6e2d6368617267650a',1579089627603531,0,1579093227603531,1579089627603468639,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','charge',NULL,1,1,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:32','794f0f8347eccbf6:j1:',1,NULL,1579089627604331,0,1579093227604331,1579089627604309540,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176027604291);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:41','',1,X'5b226561726c79222c6e756c6c5d',1579089627652610,3110400000000,4689489627652610,1579089627628108632,NULL,'python','tasks.echo',NULL,'50cf3b7e26bdfdd7',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:42','',0,NULL,1579089627628126,3110400000000,1579176027628126,1579089627628131744,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:33','e4afed2bff66f72:j0:',1,X'5b34312c34325d',1579089627628821,0,1579093227628821,1579089627628758805,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','push',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:33','e4afed2bff66f72:j1:',0,NULL,1579089627635742,0,1579093227635742,1579089627635715291,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'a','41,42',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:40','579cd72e6237193f:j0:',1,X'226f6c6420646a616e676f2d666972737422',1579089628736374,0,1579093228736374,1579089628736256758,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','first',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:40','579cd72e6237193f:j1:',1,NULL,1579089628737268,0,1579093228737268,1579089628737237250,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176028737198);
CREATE TABLE IF NOT EXISTS "rowq_waits" (
    table_name text COLLATE NOCASE NOT NULL,
    job_id text NOT NULL,
    owner text NOT NULL,
    relation integer NOT NULL,
    version bigint NOT NULL,
    ordinal bigint NOT NULL,
    until_us bigint,
    due_us bigint NOT NULL,
    check_us bigint NOT NULL,
    job_incarnation text,
    awaited_incarnation text,
    PRIMARY KEY (job_id, owner, relation, table_name)
);
INSERT INTO rowq_waits VALUES('rowq_jobs','3','job:2',1,1579089613555792056,1,NULL,1579089613549966,253402300799000000,NULL,'7d0b61a7d69d169f');
INSERT INTO rowq_waits VALUES('rowq_jobs','7','job:6',1,1579089615313078820,1,NULL,1579089615283424,253402300799000000,NULL,'134a4c6fea9ae12d');
INSERT INTO rowq_waits VALUES('rowq_jobs','15','sleep:nap',0,1579089618916559187,0,1579176018887126,0,1579176018887126,'285fa1a7f0bcb38c',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','16','sleep:nap',0,1579089619496163476,0,4689489619471699,0,4689489619471699,'3a92a19a2804c710',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','17',replace('signal:go\n17','\n',char(10)),0,1579089620092110186,0,NULL,0,253402300799000000,'313883f1f922256c',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','18','event:paid',0,1579089620656507324,0,NULL,0,253402300799000000,'6f39505d38b38c05',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','19','event:never',0,1579089621284002054,0,1579176021259682,0,1579176021259682,'75e8d1feac0e6fe3',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','24','group:closed',1,1579089623504308323,1,NULL,1579089623494647,253402300799000000,NULL,NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','27','sleep:nap',0,1579089627560002282,0,1579176027556547,0,1579176027556547,'2db910c433ec737a',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','30',replace('signal:go\n30','\n',char(10)),0,1579089627582592041,0,NULL,0,253402300799000000,'5fc097824beeb022',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','32','sleep:nap',0,1579089627605168090,0,1579176027604291,0,1579176027604291,'794f0f8347eccbf6',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','33','job:41',0,1579089627639813980,1579089627628108632,NULL,0,253402300799000000,'e4afed2bff66f72','50cf3b7e26bdfdd7');
INSERT INTO rowq_waits VALUES('rowq_jobs','33','job:42',0,1579089627639813980,1579089627628131744,NULL,0,253402300799000000,'e4afed2bff66f72','784155777eeb18a5');
INSERT INTO rowq_waits VALUES('rowq_jobs','40','sleep:nap',0,1579089628738872152,0,1579176028737198,0,1579176028737198,'579cd72e6237193f',NULL);
CREATE TABLE IF NOT EXISTS "rowq_wakeups" (
    table_name text COLLATE NOCASE NOT NULL,
    due_us bigint NOT NULL,
    id text NOT NULL,
    subjects blob NOT NULL,
    PRIMARY KEY (table_name, due_us, id)
);
CREATE TABLE IF NOT EXISTS "rowq_sweeps" (
    table_name text COLLATE NOCASE NOT NULL,
    swept_us bigint NOT NULL,
    next_version bigint NOT NULL,
    PRIMARY KEY (table_name)
);
INSERT INTO rowq_sweeps VALUES('rowq_jobs',1579089627320545,9223372036854775807);
CREATE TABLE IF NOT EXISTS "rowq_death_hooks" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    kind text NOT NULL,
    hook_kind text NOT NULL,
    hook_queue text NOT NULL,
    copied_columns text NOT NULL,
    declaration text NOT NULL,
    PRIMARY KEY (table_name, queue, kind)
);
INSERT INTO rowq_death_hooks VALUES('rowq_jobs','python','tasks.fragile','rowq.on_death:tasks.fragile','',replace('partition_key\npriority\npayload','\n',char(10)),'37ebf523de1518a4');
CREATE TABLE IF NOT EXISTS "django_migrations" ("id" integer NOT NULL PRIMARY KEY AUTOINCREMENT, "app" varchar(255) NOT NULL, "name" varchar(255) NOT NULL, "applied" datetime NOT NULL);
INSERT INTO django_migrations VALUES(1,'rowq','0001_baseline','2020-01-15 12:00:12.319636');
CREATE TABLE letters (id integer PRIMARY KEY AUTOINCREMENT, attempt integer NOT NULL, due_at text NOT NULL, locked_until text, headers text NOT NULL, payload text NOT NULL);
CREATE TABLE dead_letters (id integer PRIMARY KEY AUTOINCREMENT, attempt integer NOT NULL, due_at text NOT NULL, locked_until text, headers text NOT NULL, payload text NOT NULL);
INSERT INTO dead_letters VALUES(1,2,'2020-01-15 12:00:23.780723',NULL,'{}','echo old letter >letter; [ "$ERA" = new ]');
CREATE TABLE names (name varchar(64) PRIMARY KEY, id bigint NOT NULL);
INSERT INTO names VALUES('done',1);
INSERT INTO names VALUES('dead',2);
INSERT INTO names VALUES('orphan',3);
INSERT INTO names VALUES('expired',4);
INSERT INTO names VALUES('cancelled',5);
INSERT INTO names VALUES('scheduled',6);
INSERT INTO names VALUES('dependent',7);
INSERT INTO names VALUES('retrying',8);
INSERT INTO names VALUES('moved',9);
INSERT INTO names VALUES('handled',10);
INSERT INTO names VALUES('running',11);
INSERT INTO names VALUES('deferred',12);
INSERT INTO names VALUES('window',13);
INSERT INTO names VALUES('due',14);
INSERT INTO names VALUES('sleep',15);
INSERT INTO names VALUES('long-sleep',16);
INSERT INTO names VALUES('signal',17);
INSERT INTO names VALUES('event',18);
INSERT INTO names VALUES('timeout',19);
INSERT INTO names VALUES('step-retry',20);
INSERT INTO names VALUES('parallel',21);
INSERT INTO names VALUES('early-member',22);
INSERT INTO names VALUES('late-member',23);
INSERT INTO names VALUES('after-group',24);
INSERT INTO names VALUES('paused',25);
INSERT INTO names VALUES('python-done',26);
INSERT INTO names VALUES('python-sleep',27);
INSERT INTO names VALUES('python-later',28);
INSERT INTO names VALUES('python-unique',29);
INSERT INTO names VALUES('python-signal',30);
INSERT INTO names VALUES('python-step-retry',31);
INSERT INTO names VALUES('python-saga',32);
INSERT INTO names VALUES('python-parent',33);
INSERT INTO names VALUES('python-dead',34);
INSERT INTO names VALUES('python-doomed',35);
INSERT INTO names VALUES('django-done',36);
INSERT INTO names VALUES('django-dead',37);
INSERT INTO names VALUES('django-later',38);
INSERT INTO names VALUES('django-unique',39);
INSERT INTO names VALUES('django-sleep',40);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('django_migrations',1);
INSERT INTO sqlite_sequence VALUES('rowq_jobs',43);
INSERT INTO sqlite_sequence VALUES('letters',2);
INSERT INTO sqlite_sequence VALUES('dead_letters',1);
CREATE INDEX "rowq_jobs_claim_pending" ON "rowq_jobs" ("queue", "priority", "retry_after", "id") WHERE "processed_at" IS NULL AND "failed_at" IS NULL;
CREATE INDEX "rowq_jobs_keyed" ON "rowq_jobs" ("queue", "partition_key", "priority", "retry_after", "id") WHERE "processed_at" IS NULL AND "failed_at" IS NULL AND "partition_key" IS NOT NULL;
CREATE INDEX "rowq_jobs_dead" ON "rowq_jobs" ("queue", "id") WHERE "failed_at" IS NOT NULL;
CREATE UNIQUE INDEX "rowq_jobs_unique_key" ON "rowq_jobs" ("unique_slot", "unique_key", "queue") WHERE "unique_slot" IS NOT NULL;
CREATE INDEX "rowq_schedules_next" ON rowq_schedules (table_name, next_ms, name);
CREATE INDEX "rowq_history_job_id" ON rowq_history (job_id, ended_us, writer);
CREATE INDEX "rowq_history_kind" ON rowq_history (kind, ended_us, writer) WHERE kind IS NOT NULL;
CREATE INDEX "rowq_history_outcome" ON rowq_history (outcome, ended_us, writer) WHERE outcome <> 'succeeded';
CREATE INDEX "rowq_unique_windows_end_us" ON rowq_unique_windows (end_us);
CREATE INDEX "rowq_unique_windows_job_id" ON rowq_unique_windows (job_id);
CREATE INDEX "rowq_promises_job_group" ON rowq_promises (job_group, state, ordinal) WHERE job_group IS NOT NULL;
CREATE INDEX "rowq_promises_check_us" ON rowq_promises (table_name, check_us);
CREATE INDEX "rowq_waits_owner" ON rowq_waits (owner);
CREATE INDEX "rowq_waits_version" ON rowq_waits (table_name, version) WHERE version > 0;
CREATE INDEX "rowq_waits_check_us" ON rowq_waits (table_name, check_us);
COMMIT;
