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
INSERT INTO rowq_jobs VALUES(1,'shell',NULL,NULL,0,'2020-01-15 12:00:05.554000',2,NULL,NULL,NULL,'2020-01-15 12:00:05.746271',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d done -- ./did done ','2020-01-15 12:00:05.554000');
INSERT INTO rowq_jobs VALUES(2,'shell',NULL,NULL,0,'2020-01-15 12:00:05.831000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:06.112895','[{"attempt":1,"message":"exit status 1","time":"2020-01-15 12:00:06.112503Z","worker":"host:17950"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d dead -- ./did dead ; [ "$ERA" = new ]','2020-01-15 12:00:05.831000');
INSERT INTO rowq_jobs VALUES(3,'shell',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:06.117489','[{"message":"its parent job 2 is dead","time":"2020-01-15 12:00:06.114177Z","worker":"host:17950"}]','{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','echo orphan','2020-01-15 12:00:05.890000');
INSERT INTO rowq_jobs VALUES(4,'shell',NULL,NULL,0,'2020-01-15 12:00:06.203000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:06.358522','[{"attempt":1,"message":"expired before it started","time":"2020-01-15 12:00:06.357916Z","worker":"host:17977"}]','{"rowq_workflow":{"keep_ms":3110400000000,"expires_at":"2020-01-15 12:00:06.204092","table":"rowq_jobs"}}','echo expired','2020-01-15 12:00:06.203000');
INSERT INTO rowq_jobs VALUES(5,'shell',NULL,NULL,0,'2020-01-15 12:00:06.583000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:06.631920','[{"message":"cancelled by an operator","time":"2020-01-15 12:00:06.631920Z","worker":"host:18002"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','echo cancelled','2020-01-15 12:00:06.583000');
INSERT INTO rowq_jobs VALUES(6,'shell',NULL,NULL,0,'2118-08-09 12:00:06.707032',1,NULL,'k',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq job wait-for-signal early','2020-01-15 12:00:06.707000');
INSERT INTO rowq_jobs VALUES(7,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','rowq job parents --raw','2020-01-15 12:00:06.798000');
INSERT INTO rowq_jobs VALUES(8,'shell',NULL,NULL,0,'2078-04-04 22:59:13.194329',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","time":"2020-01-15 12:00:06.972805Z","worker":"host:18018"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','echo attempt $ROWQ_ATTEMPT; [ "$ERA" = new ]','2020-01-15 12:00:06.846000');
INSERT INTO rowq_jobs VALUES(9,'failed',NULL,NULL,0,'2020-01-15 12:00:07.036000',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","queue":"shell","time":"2020-01-15 12:00:07.194145Z","worker":"host:18043"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d moved -- ./did moved ; [ "$ERA" = new ]','2020-01-15 12:00:07.036000');
INSERT INTO rowq_jobs VALUES(10,'handled',NULL,NULL,0,'2020-01-15 12:00:07.268000',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","queue":"shell","time":"2020-01-15 12:00:07.461277Z","worker":"host:18070"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d handled -- ./did handled ; [ "$ERA" = new ]','2020-01-15 12:00:07.268000');
INSERT INTO rowq_jobs VALUES(11,'shell',NULL,NULL,0,'2020-01-15 12:00:07.553000',2,'2020-01-15 13:00:07.681004','d',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d running -- ./did running ; [ "$ERA" = new ] || { kill -9 $PPID; sleep 9; }','2020-01-15 12:00:07.553000');
INSERT INTO rowq_jobs VALUES(12,'shell',NULL,NULL,0,'2020-01-15 12:00:07.836000',1,NULL,'d',1,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo deferred','2020-01-15 12:00:07.836000');
INSERT INTO rowq_jobs VALUES(13,'shell',NULL,NULL,0,'2020-01-15 12:00:07.899000',2,NULL,'w',NULL,'2020-01-15 12:00:08.061593',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo window','2020-01-15 12:00:07.899000');
INSERT INTO rowq_jobs VALUES(14,'shell',NULL,'é',0,'2020-01-15 12:00:08.220000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq job wait-for-event opened; echo " $ROWQ_PARTITION_KEY"','2020-01-15 12:00:08.220000');
INSERT INTO rowq_jobs VALUES(15,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d sleep-1 -- ./did sleep-1 ; rowq job sleep nap 1d; rowq step --backoff 1d..1d sleep-2 -- ./did sleep-2 ','2020-01-15 12:00:08.266000');
INSERT INTO rowq_jobs VALUES(16,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d long-sleep-1 -- ./did long-sleep-1 ; rowq job sleep nap 36000d; rowq step --backoff 1d..1d long-sleep-2 -- ./did long-sleep-2 ','2020-01-15 12:00:08.546000');
INSERT INTO rowq_jobs VALUES(17,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d signal-1 -- ./did signal-1 ; rowq job wait-for-signal go; echo; rowq step --backoff 1d..1d signal-2 -- ./did signal-2 ','2020-01-15 12:00:08.857000');
INSERT INTO rowq_jobs VALUES(18,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d event-1 -- ./did event-1 ; rowq job wait-for-event paid; echo; rowq step --backoff 1d..1d event-2 -- ./did event-2 ','2020-01-15 12:00:09.163000');
INSERT INTO rowq_jobs VALUES(19,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d timeout-1 -- ./did timeout-1 ; rowq job wait-for-event never --timeout 1d; echo $?; rowq step --backoff 1d..1d timeout-2 -- ./did timeout-2 ','2020-01-15 12:00:09.416000');
INSERT INTO rowq_jobs VALUES(20,'shell',NULL,NULL,0,'2020-01-16 08:46:46.111094',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"step-retry-2\" failed: exit status 1","time":"2020-01-15 12:00:09.884679Z","worker":"host:18295"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','rowq step --backoff 1d..1d step-retry-1 -- ./did step-retry-1 ; rowq step --backoff 1d..1d step-retry-2 -- ./did step-retry-2 old','2020-01-15 12:00:09.681000');
INSERT INTO rowq_jobs VALUES(21,'shell',NULL,NULL,0,'2020-01-16 10:40:48.756248',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"all/member-2 old\" failed: exit status 1","time":"2020-01-15 12:00:10.189480Z","worker":"host:18325"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','printf ''member-1\nmember-2 old\n'' | rowq step --each --backoff 1d..1d all -- sh -c ''./did $0'' ','2020-01-15 12:00:09.970000');
INSERT INTO rowq_jobs VALUES(22,'shell',NULL,NULL,0,'2020-01-15 12:00:10.276000',2,NULL,NULL,NULL,'2020-01-15 12:00:10.422585',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"group":"closed"}}','echo early','2020-01-15 12:00:10.276000');
INSERT INTO rowq_jobs VALUES(23,'shell',NULL,NULL,0,'2020-01-16 12:00:10.506784',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"group":"closed"}}','echo late','2020-01-15 12:00:10.507000');
INSERT INTO rowq_jobs VALUES(24,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','rowq job parents --raw','2020-01-15 12:00:10.626000');
INSERT INTO rowq_jobs VALUES(25,'paused',NULL,NULL,0,'2020-01-15 12:00:11.055000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo resumed','2020-01-15 12:00:11.055000');
INSERT INTO rowq_jobs VALUES(26,'shell',NULL,'r',0,'2020-01-15 13:00:11.997786',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','[ "$ERA" = new ] || echo snooze 1h pause=key >$ROWQ_OUTCOME','2020-01-15 12:00:11.828000');
INSERT INTO rowq_jobs VALUES(27,'python','tasks.order',NULL,0,'2020-01-15 12:00:12.163000',2,NULL,NULL,NULL,'2020-01-15 12:00:13.372515',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"python-done","amount":"12.50","at":"2019-05-04T03:02:01Z","naps":false}','2020-01-15 12:00:12.163000');
INSERT INTO rowq_jobs VALUES(28,'python','tasks.order',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{"name":"python-sleep","amount":"12.50","at":"2019-05-04T03:02:01Z","naps":true}','2020-01-15 12:00:12.164000');
INSERT INTO rowq_jobs VALUES(29,'python','tasks.echo',NULL,0,'2020-01-16 12:00:12.165477',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"tenant":"zoë","rowq_workflow":{"keep_ms":3110400000000}}','{"text":"a\\b ''c'' 🙂"}','2020-01-15 12:00:12.165000');
INSERT INTO rowq_jobs VALUES(30,'python','tasks.echo',NULL,0,'2118-08-09 12:00:12.168810',1,NULL,'tasks.echo:p',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"unique"}','2020-01-15 12:00:12.168000');
INSERT INTO rowq_jobs VALUES(31,'python','tasks.approve',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:12.169000');
INSERT INTO rowq_jobs VALUES(32,'python','tasks.ship',NULL,0,'2020-01-16 11:28:00.165793',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"ship\" failed with OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 27, in did\n    raise OSError(f\"{name} has failed\")\nOSError: python-ship has failed\n","time":"2020-01-15 12:00:13.386350Z","worker":"host:18476"}]','{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:12.170000');
INSERT INTO rowq_jobs VALUES(33,'python','tasks.saga',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:12.170000');
INSERT INTO rowq_jobs VALUES(34,'python','tasks.parent',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{}','2020-01-15 12:00:12.170000');
INSERT INTO rowq_jobs VALUES(35,'python','tasks.fragile',NULL,0,'2020-01-15 12:00:12.171000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:13.415335','[{"attempt":1,"message":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n","time":"2020-01-15 12:00:13.414640Z","worker":"host:18476"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"old"}','2020-01-15 12:00:12.171000');
INSERT INTO rowq_jobs VALUES(36,'python','tasks.fragile',NULL,0,'2020-01-16 12:00:12.171884',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"new"}','2020-01-15 12:00:12.171000');
INSERT INTO rowq_jobs VALUES(37,'django','shop.tasks.welcome',NULL,0,'2020-01-15 12:00:12.179000',2,NULL,NULL,NULL,'2020-01-15 12:00:14.321625',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["ada"],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:12.172560+00:00"}','2020-01-15 12:00:12.179000');
INSERT INTO rowq_jobs VALUES(38,'django','shop.tasks.refuse',NULL,0,'2020-01-15 12:00:12.182000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:14.333319','[{"attempt":1,"message":"the task raised ValueError: Traceback (most recent call last):\n  File \"/srv/sqlite/shop/tasks.py\", line 19, in refuse\n    raise ValueError(f\"not {name}\")\nValueError: not eve\n","time":"2020-01-15 12:00:14.328561Z","worker":"host:18477"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["eve"],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:12.181235+00:00"}','2020-01-15 12:00:12.182000');
INSERT INTO rowq_jobs VALUES(39,'django','shop.tasks.welcome',NULL,0,'2020-01-16 12:00:12.060201',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["bob"],"kwargs":{},"priority":0,"run_after":"2020-01-16T12:00:12.060201+00:00","enqueued_at":"2020-01-15T12:00:12.182597+00:00"}','2020-01-15 12:00:12.183000');
INSERT INTO rowq_jobs VALUES(40,'django','shop.tasks.clean',NULL,0,'2020-01-16 12:00:12.060201',1,NULL,'shop.tasks.clean:a.org',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["a.org"],"kwargs":{},"priority":0,"run_after":"2020-01-16T12:00:12.060201+00:00","enqueued_at":"2020-01-15T12:00:12.183983+00:00"}','2020-01-15 12:00:12.187000');
INSERT INTO rowq_jobs VALUES(41,'django','shop.tasks.remind',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"journal":true,"table":"rowq_jobs"}}','{"args":[],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:12.188028+00:00"}','2020-01-15 12:00:12.188000');
INSERT INTO rowq_jobs VALUES(42,'python','tasks.echo',NULL,0,'2020-01-15 12:00:13.404000',2,NULL,NULL,NULL,'2020-01-15 12:00:13.417481',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"early"}','2020-01-15 12:00:13.404000');
INSERT INTO rowq_jobs VALUES(43,'python','tasks.echo',NULL,0,'2020-01-16 12:00:13.403980',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"late"}','2020-01-15 12:00:13.404000');
INSERT INTO rowq_jobs VALUES(44,'python','rowq.on_death:tasks.fragile',NULL,0,'2020-01-15 12:00:13.415000',2,NULL,NULL,NULL,'2020-01-15 12:00:13.419192',NULL,NULL,'{"rowq_death":{"id":35,"kind":"tasks.fragile","queue":"python","state":"dead","attempt":1,"error":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n"}}','{"name":"old"}','2020-01-15 12:00:13.415000');
CREATE TABLE IF NOT EXISTS "rowq_migrations" (
    schema_version integer NOT NULL,
    applied_at text NOT NULL DEFAULT CURRENT_TIMESTAMP,
    compatible_since integer NOT NULL DEFAULT 1,
    PRIMARY KEY (schema_version)
);
INSERT INTO rowq_migrations VALUES(1,'2020-01-15 12:00:04',1);
INSERT INTO rowq_migrations VALUES(2,'2020-01-15 12:00:04',1);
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
INSERT INTO rowq_pauses VALUES('rowq_jobs','paused',1579089610967,1);
INSERT INTO rowq_pauses VALUES('rowq_jobs','resumed',1579089611221,0);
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
INSERT INTO rowq_workers VALUES('rowq_jobs','016fa913-3bf9-7674-b681-483f5d4e577c','host:18096','1.0.0-rc.2','{"age_ms":7,"schema_version":2,"stopping":false,"subscriptions":[{"has_keys":true,"queue":"shell","workers":1}]}',1579089607680);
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
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'shell',15,3,3,3,15,2077,212,0);
INSERT INTO rowq_counters VALUES('letters',1579089600000,'',2,1,0,1,2,199,121,0);
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'django',3,1,0,1,3,6362,2147,0);
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'python',9,3,1,1,9,8347,1242,0);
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
INSERT INTO rowq_limits VALUES('rowq_jobs','shell',0,40,500,1000,600,NULL,1579089611276);
INSERT INTO rowq_limits VALUES('rowq_jobs','tenants',1,2,NULL,NULL,NULL,NULL,1579089611329);
INSERT INTO rowq_limits VALUES('rowq_jobs','python',0,50,NULL,NULL,NULL,'2be6cc2297f03bd',1579089613181);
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
INSERT INTO rowq_limit_usage VALUES('rowq_jobs','python',0,3729276656864711412,0,'',0);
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
INSERT INTO rowq_schedules VALUES('rowq_jobs','yearly',1579089611464000,1583049600000,'{"cron":"0 9 1 3 *","headers":{"a":"b"},"kind":"report","max_missed":100,"missed":"one","overlap":"allow","queue":"shell","time_zone":"Europe/Berlin"}',X'2e2f646964202224524f57515f5343484544554c452d24524f57515f4b494e4422',NULL,NULL,NULL,NULL,NULL,NULL,0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','paused',1579089611512001,NULL,'{"every_ms":3600000,"max_missed":100,"missed":"one","overlap":"allow","queue":"shell","time_zone":"UTC"}',X'2e2f646964202224524f57515f5343484544554c452d24524f57515f4b494e4422',NULL,NULL,NULL,NULL,'0 0 0 0 1579093200000 1579093200000 1579093200000',NULL,0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','python-yearly',1579089613181000,1609459200000,'{"cron":"@yearly","kind":"tasks.report","max_missed":100,"missed":"one","overlap":"allow","queue":"python","time_zone":"UTC"}',X'7b227469746c65223a22707974686f6e2d796561726c79227d',NULL,NULL,NULL,NULL,NULL,'5f59ae923355cd6e',0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','django-yearly',1579089614205000,1609480800000,'{"cron":"@yearly","kind":"shop.tasks.report","max_missed":100,"missed":"one","overlap":"allow","priority":0,"queue":"django","time_zone":"America/Chicago"}',X'7b2261726773223a5b22646a616e676f2d796561726c79225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c7d',NULL,NULL,NULL,NULL,NULL,'1749220d0876ab0b',0);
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
INSERT INTO rowq_history VALUES(1579089605746073,616083446,1,'rowq_jobs','1','succeeded','shell',NULL,NULL,NULL,'host:17921',0,49182,142751,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420646f6e65202d2d202e2f64696420646f6e6520','2bc4ceb8a13d43c2');
INSERT INTO rowq_history VALUES(1579089606112742,1739994993,1,'rowq_jobs','2','dead','shell',NULL,NULL,NULL,'host:17950',0,69425,212212,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642064656164202d2d202e2f6469642064656164203b205b20222445524122203d206e6577205d','35897917146639ee');
INSERT INTO rowq_history VALUES(1579089606117993,1739994993,0,'rowq_jobs','3','dead','shell',NULL,NULL,NULL,'host:17950',0,NULL,NULL,NULL,'its parent job 2 is dead',NULL,NULL,X'6563686f206f727068616e','218fcad9c671d568');
INSERT INTO rowq_history VALUES(1579089606358281,918916290,0,'rowq_jobs','4','expired','shell',NULL,NULL,NULL,'host:17977',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f2065787069726564','652d858b2d87281d');
INSERT INTO rowq_history VALUES(1579089606631920,703017953,0,'rowq_jobs','5','cancelled','shell',NULL,NULL,NULL,'host:18002',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f2063616e63656c6c6564','146f33fb48f281e4');
INSERT INTO rowq_history VALUES(1579089606972930,1376160879,1,'rowq_jobs','8','failed','shell',NULL,NULL,NULL,'host:18018',0,9680,117236,NULL,'exit status 1',NULL,NULL,X'6563686f20617474656d70742024524f57515f415454454d50543b205b20222445524122203d206e6577205d','3c8277b5386424ca');
INSERT INTO rowq_history VALUES(1579089607194435,824097007,1,'rowq_jobs','9','dead','shell',NULL,NULL,NULL,'host:18043',0,44331,113956,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206d6f766564202d2d202e2f646964206d6f766564203b205b20222445524122203d206e6577205d','5a95de44ab606a97');
INSERT INTO rowq_history VALUES(1579089607461555,1546879432,1,'rowq_jobs','10','dead','shell',NULL,NULL,NULL,'host:18070',0,51259,142156,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642068616e646c6564202d2d202e2f6469642068616e646c6564203b205b20222445524122203d206e6577205d','8637dd643bf4cde');
INSERT INTO rowq_history VALUES(1579089608061423,1421043020,1,'rowq_jobs','13','succeeded','shell',NULL,NULL,'w','host:18125',0,10253,152050,NULL,NULL,NULL,NULL,X'6563686f2077696e646f77','7842e8046c43c8d6');
INSERT INTO rowq_history VALUES(1579089608465200,2024170581,1,'rowq_jobs','15','suspended','shell',NULL,NULL,NULL,'host:18153',0,84564,114390,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420736c6565702d31202d2d202e2f64696420736c6565702d31203b20726f7771206a6f6220736c656570206e61702031643b20726f77712073746570202d2d6261636b6f66662031642e2e316420736c6565702d32202d2d202e2f64696420736c6565702d3220','5f2132b3a78cc1a1');
INSERT INTO rowq_history VALUES(1579089608788266,677573816,1,'rowq_jobs','16','suspended','shell',NULL,NULL,NULL,'host:18182',0,99260,142772,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206c6f6e672d736c6565702d31202d2d202e2f646964206c6f6e672d736c6565702d31203b20726f7771206a6f6220736c656570206e6170203336303030643b20726f77712073746570202d2d6261636b6f66662031642e2e3164206c6f6e672d736c6565702d32202d2d202e2f646964206c6f6e672d736c6565702d3220','4785623df1142855');
INSERT INTO rowq_history VALUES(1579089609090560,1539432425,1,'rowq_jobs','17','suspended','shell',NULL,NULL,NULL,'host:18210',0,91505,141835,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164207369676e616c2d31202d2d202e2f646964207369676e616c2d31203b20726f7771206a6f6220776169742d666f722d7369676e616c20676f3b206563686f3b20726f77712073746570202d2d6261636b6f66662031642e2e3164207369676e616c2d32202d2d202e2f646964207369676e616c2d3220','169dc39ac0c76aeb');
INSERT INTO rowq_history VALUES(1579089609357130,1691756748,1,'rowq_jobs','18','suspended','shell',NULL,NULL,NULL,'host:18238',0,78543,115381,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206576656e742d31202d2d202e2f646964206576656e742d31203b20726f7771206a6f6220776169742d666f722d6576656e7420706169643b206563686f3b20726f77712073746570202d2d6261636b6f66662031642e2e3164206576656e742d32202d2d202e2f646964206576656e742d3220','7489d18c577400b');
INSERT INTO rowq_history VALUES(1579089609613693,81438154,1,'rowq_jobs','19','suspended','shell',NULL,NULL,NULL,'host:18267',0,79190,118305,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642074696d656f75742d31202d2d202e2f6469642074696d656f75742d31203b20726f7771206a6f6220776169742d666f722d6576656e74206e65766572202d2d74696d656f75742031643b206563686f20243f3b20726f77712073746570202d2d6261636b6f66662031642e2e31642074696d656f75742d32202d2d202e2f6469642074696d656f75742d3220','6ae2c9f0facab10c');
INSERT INTO rowq_history VALUES(1579089609885153,1006338082,1,'rowq_jobs','20','failed','shell',NULL,NULL,NULL,'host:18295',0,94699,109372,NULL,'step "step-retry-2" failed: exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420737465702d72657472792d31202d2d202e2f64696420737465702d72657472792d31203b20726f77712073746570202d2d6261636b6f66662031642e2e316420737465702d72657472792d32202d2d202e2f64696420737465702d72657472792d32206f6c64','704276e7c50846ab');
INSERT INTO rowq_history VALUES(1579089610189937,1881165596,1,'rowq_jobs','21','failed','shell',NULL,NULL,NULL,'host:18325',0,69143,150737,NULL,'step "all/member-2 old" failed: exit status 1',NULL,NULL,X'7072696e746620276d656d6265722d315c6e6d656d6265722d32206f6c645c6e27207c20726f77712073746570202d2d65616368202d2d6261636b6f66662031642e2e316420616c6c202d2d207368202d6320272e2f6469642024302720','6f1325f70e7f24f7');
INSERT INTO rowq_history VALUES(1579089610422389,1616902084,1,'rowq_jobs','22','succeeded','shell',NULL,NULL,NULL,'host:18357',0,5601,140649,NULL,NULL,NULL,NULL,X'6563686f206561726c79','25ea8ad14a9e35f');
INSERT INTO rowq_history VALUES(1579089611998995,1837841960,1,'rowq_jobs','26','snoozed','shell',NULL,'r',NULL,'host:18455',0,6278,163719,NULL,NULL,NULL,NULL,X'5b20222445524122203d206e6577205d207c7c206563686f20736e6f6f7a652031682070617573653d6b6579203e24524f57515f4f5554434f4d45','1ece9a7e2ce99954');
INSERT INTO rowq_history VALUES(1579089613365206,1018970549,1,'rowq_jobs','27','succeeded','python','tasks.order',NULL,NULL,'host:18476',0,168393,1033702,NULL,NULL,NULL,NULL,X'7b226e616d65223a22707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a222c226e617073223a66616c73657d','5084af0cad80b845');
INSERT INTO rowq_history VALUES(1579089613371355,1018970549,1,'rowq_jobs','28','suspended','python','tasks.order',NULL,NULL,'host:18476',0,5092,1202161,NULL,NULL,NULL,NULL,X'7b226e616d65223a22707974686f6e2d736c656570222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a222c226e617073223a747275657d','361a1fdf4baf865d');
INSERT INTO rowq_history VALUES(1579089613377248,1018970549,1,'rowq_jobs','31','suspended','python','tasks.approve',NULL,NULL,'host:18476',0,4708,1203440,NULL,NULL,NULL,NULL,X'7b7d','1a4ab77eda6e53c4');
INSERT INTO rowq_history VALUES(1579089613386692,1018970549,1,'rowq_jobs','32','failed','python','tasks.ship',NULL,NULL,'host:18476',0,8635,1208034,NULL,replace('step "ship" failed with OSError: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 27, in did\n    raise OSError(f"{name} has failed")\nOSError: python-ship has failed\n','\n',char(10)),NULL,NULL,X'7b7d','33194625380b1563');
INSERT INTO rowq_history VALUES(1579089613392534,1018970549,1,'rowq_jobs','33','suspended','python','tasks.saga',NULL,NULL,'host:18476',0,4512,1217920,NULL,NULL,NULL,NULL,X'7b7d','33194625380b1563');
INSERT INTO rowq_history VALUES(1579089613411854,1018970549,1,'rowq_jobs','34','suspended','python','tasks.parent',NULL,NULL,'host:18476',0,18001,1223736,NULL,NULL,NULL,NULL,X'7b7d','33194625380b1563');
INSERT INTO rowq_history VALUES(1579089613415244,1018970549,1,'rowq_jobs','35','dead','python','tasks.fragile',NULL,NULL,'host:18476',0,1603,1242389,NULL,replace('the task raised OSError: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 90, in fragile\n    raise OSError(f"{name} has failed")\nOSError: old has failed\n','\n',char(10)),NULL,NULL,X'7b226e616d65223a226f6c64227d','73596d8a34b7c0f4');
INSERT INTO rowq_history VALUES(1579089613417411,1018970549,1,'rowq_jobs','42','succeeded','python','tasks.echo',NULL,NULL,'host:18476',0,536,12829,NULL,NULL,NULL,NULL,X'7b2274657874223a226561726c79227d','170725ea23513954');
INSERT INTO rowq_history VALUES(1579089613418972,1018970549,1,'rowq_jobs','44','succeeded','python','rowq.on_death:tasks.fragile',NULL,NULL,'host:18476',0,544,3422,NULL,NULL,NULL,'{"rowq_death":{"id":35,"kind":"tasks.fragile","queue":"python","state":"dead","attempt":1,"error":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n"}}',X'7b226e616d65223a226f6c64227d','46c765738c0519fc');
INSERT INTO rowq_history VALUES(1579089613391120,1018970549,1,'rowq_jobs','33','failed','python','tasks.saga',NULL,NULL,'host:18476',0,NULL,NULL,NULL,replace('step "charge" failed with declined: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 36, in decline\n    raise rowq.StepFailed("declined", did(name), {"code": 51})\nrowq.StepFailed: declined: old python-charge\n','\n',char(10)),NULL,NULL,X'7b7d','33194625380b1563');
INSERT INTO rowq_history VALUES(1579089614317476,373823863,1,'rowq_jobs','37','succeeded','django','shop.tasks.welcome',NULL,NULL,'host:18477',0,62139,2076224,NULL,NULL,NULL,NULL,X'7b2261726773223a5b22616461225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a31322e3137323536302b30303a3030227d','2d57bb2ab38d88ea');
INSERT INTO rowq_history VALUES(1579089614329203,373823863,1,'rowq_jobs','38','dead','django','shop.tasks.refuse',NULL,NULL,'host:18477',0,7659,2139452,NULL,replace('the task raised ValueError: Traceback (most recent call last):\n  File "/srv/sqlite/shop/tasks.py", line 19, in refuse\n    raise ValueError(f"not {name}")\nValueError: not eve\n','\n',char(10)),NULL,NULL,X'7b2261726773223a5b22657665225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a31322e3138313233352b30303a3030227d','921b9ec3a3d6f7b');
INSERT INTO rowq_history VALUES(1579089614363445,373823863,1,'rowq_jobs','41','suspended','django','shop.tasks.remind',NULL,NULL,'host:18477',0,28318,2147000,NULL,NULL,NULL,NULL,X'7b2261726773223a5b5d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a31322e3138383032382b30303a3030227d','62d99a08fb72274e');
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
INSERT INTO rowq_unique_windows VALUES('rowq_jobs','shell','w','13',1605009607899862);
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
INSERT INTO rowq_promises VALUES('rowq_jobs','job:1','',1,X'6f6c6420646f6e650a',1579089605745970,3110400000000,4689489605745970,1579089605554968349,NULL,'shell',NULL,NULL,'2bc4ceb8a13d43c2',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','2bc4ceb8a13d43c2:j0:',1,X'6f6c6420646f6e650a',1579089605741685,0,1579093205741685,1579089605741590441,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','done',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','end',1,NULL,1579089605746049,0,1579093205746049,1579089605746041659,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:2','',3,X'65786974207374617475732031',1579089606112651,3110400000000,4689489606112651,1579089605831215553,NULL,'shell',NULL,NULL,'35897917146639ee',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:3','',3,X'69747320706172656e74206a6f6220322069732064656164',1579089606117509,3110400000000,4689489606117509,1579089605891231185,NULL,'shell',NULL,NULL,'218fcad9c671d568',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:2','35897917146639ee:j0:',1,X'6f6c6420646561640a',1579089606108033,0,1579093206108033,1579089606107943218,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','dead',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:4','',6,X'65787069726564206265666f72652069742073746172746564',1579089606358208,3110400000000,4689489606358208,1579089606204153615,NULL,'shell',NULL,NULL,'652d858b2d87281d',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:5','',4,X'63616e63656c6c656420627920616e206f70657261746f72',1579089606631920,3110400000000,4689489606631920,1579089606583922528,NULL,'shell',NULL,NULL,'146f33fb48f281e4',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:6','',0,NULL,1579089606707354,3110400000000,1579176006707354,1579089606707369359,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs',replace('signal:early\n6','\n',char(10)),'cc054537d22cbe:m0:016fa913-3860-7b10-89f1-fa1077f27917',1,X'756e72656164',1579089606752717,0,1579694406752718,1579089606752695565,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:7','',0,NULL,1579089606798821,3110400000000,1579176006798821,1579089606798834587,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:8','',0,NULL,1579089606846784,3110400000000,1579176006846784,1579089606846799640,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:9','',3,X'65786974207374617475732031',1579089607194324,3110400000000,4689489607194324,1579089607036717809,NULL,'shell',NULL,'failed','5a95de44ab606a97',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:9','5a95de44ab606a97:j0:',1,X'6f6c64206d6f7665640a',1579089607189688,0,1579093207189688,1579089607189595254,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','moved',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:9','5a95de44ab606a97:d0:',1,X'6661696c6564',1579089607194410,0,1579093207194410,1579089607189595255,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:10','',3,X'65786974207374617475732031',1579089607461450,3110400000000,4689489607461450,1579089607268873264,NULL,'shell',NULL,'handled','8637dd643bf4cde',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:10','8637dd643bf4cde:j0:',1,X'6f6c642068616e646c65640a',1579089607456774,0,1579093207456774,1579089607456684330,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','handled',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:10','8637dd643bf4cde:d0:',1,X'68616e646c6564',1579089607461533,0,1579093207461533,1579089607456684331,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:11','',0,NULL,1579089607554057,3110400000000,1579176007554057,1579089607554074873,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:11','17cbae303cf5ea2a:j0:',1,X'6f6c642072756e6e696e670a',1579089607768732,0,1579093207768732,1579089607768642043,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','running',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:12','',0,NULL,1579089607836601,3110400000000,1579176007836601,1579089607836617029,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:13','',1,X'77696e646f770a',1579089608061338,3110400000000,4689489608061338,1579089607899914726,NULL,'shell',NULL,NULL,'7842e8046c43c8d6',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','event:opened','',1,X'73656e74206265666f7265',1579089608174332,604800000,1579694408174332,1579089608174337522,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:14','',0,NULL,1579089608220388,3110400000000,1579176008220388,1579089608220405272,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:15','',0,NULL,1579089608266221,3110400000000,1579176008266221,1579089608266238109,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:15','5f2132b3a78cc1a1:j0:',1,X'6f6c6420736c6565702d310a',1579089608423206,0,1579093208423206,1579089608423093013,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','sleep-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:15','5f2132b3a78cc1a1:j1:',1,NULL,1579089608459077,0,1579093208459077,1579089608459023594,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176008458975);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:16','',0,NULL,1579089608546277,3110400000000,1579176008546277,1579089608546297215,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:16','4785623df1142855:j0:',1,X'6f6c64206c6f6e672d736c6565702d310a',1579089608744916,0,1579093208744916,1579089608744824720,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','long-sleep-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:16','4785623df1142855:j1:',1,NULL,1579089608782348,0,1579093208782348,1579089608782297776,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,4689489608782252);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:17','',0,NULL,1579089608857498,3110400000000,1579176008857498,1579089608857518535,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:17','169dc39ac0c76aeb:j0:',1,X'6f6c64207369676e616c2d310a',1579089609043179,0,1579093209043179,1579089609043062607,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','signal-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:17','169dc39ac0c76aeb:j1:',0,NULL,1579089609080393,0,1579093209080393,1579089609080348969,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:18','',0,NULL,1579089609164054,3110400000000,1579176009164054,1579089609164076995,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:18','7489d18c577400b:j0:',1,X'6f6c64206576656e742d310a',1579089609318069,0,1579093209318069,1579089609317990751,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','event-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:18','7489d18c577400b:j1:',0,NULL,1579089609348566,0,1579093209348566,1579089609348529651,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','paid',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:19','',0,NULL,1579089609416405,3110400000000,1579176009416405,1579089609416422259,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:19','6ae2c9f0facab10c:j0:',1,X'6f6c642074696d656f75742d310a',1579089609574347,0,1579093209574347,1579089609574259834,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','timeout-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:19','6ae2c9f0facab10c:j1:',0,NULL,1579089609605602,0,1579093209605602,1579089609605565851,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','never',NULL,1,NULL,1579176009605304);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:20','',0,NULL,1579089609681167,3110400000000,1579176009681167,1579089609681184743,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:20','704276e7c50846ab:j0:',1,X'6f6c6420737465702d72657472792d310a',1579089609835886,0,1579093209835886,1579089609835757682,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:20','704276e7c50846ab:j1:',0,X'65786974207374617475732031006572726f72007b226f7574707574223a226f6c6420737465702d72657472792d325c6e222c22737461747573223a317d00',1579089609876057,0,1579093209876057,1579089609876006957,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-2',NULL,1,1,1579164406103291);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:21','',0,NULL,1579089609970867,3110400000000,1579176009970867,1579089609970886528,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','6f1325f70e7f24f7:j0:',1,X'6d656d6265722d31006d656d6265722d32206f6c6400',1579089610172795,0,1579093210172795,1579089610172754802,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','6f1325f70e7f24f7:j0:member-1',1,X'6f6c64206d656d6265722d310a',1579089610180880,0,1579093210180880,1579089610180813444,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','6f1325f70e7f24f7:j0:member-2 old',0,X'65786974207374617475732031006572726f72007b226f7574707574223a226f6c64206d656d6265722d325c6e222c22737461747573223a317d00',1579089610182540,0,1579093210182540,1579089610182501229,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,1,1579171248749943);
INSERT INTO rowq_promises VALUES('rowq_jobs','group:closed','',1,NULL,1579089610564529,86400000,1579176010564532,1579089610276400150,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:22','',1,X'6561726c790a',1579089610422284,3110400000000,4689489610422284,1579089610276847107,'closed','shell',NULL,NULL,'25ea8ad14a9e35f',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:23','',0,NULL,1579089610507868,3110400000000,1579176010507868,1579089610507888936,'closed','shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:24','',0,NULL,1579089610626750,3110400000000,1579176010626750,1579089610626766289,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','group:open','',0,NULL,1579089610687046,86400000,1579176010687050,1579089610687053422,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('letters','job:2','',1,X'',1579089610900013,3600000,1579093210900013,1579089610817832909,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:25','',0,NULL,1579089611055365,3110400000000,1579176011055365,1579089611055385281,NULL,'paused',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:26','',0,NULL,1579089611828384,3110400000000,1579176011828384,1579089611828405667,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:27','',1,X'7b226e6f7465223a226f6c6420707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089613365122,3110400000000,4689489613365122,1579089612163821866,NULL,'python','tasks.order',NULL,'5084af0cad80b845',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:28','',0,NULL,1579089612164911,3110400000000,1579176012164911,1579089612164924541,NULL,'python','tasks.order',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:29','',0,NULL,1579089612165732,3110400000000,1579176012165732,1579089612165745889,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:30','',0,NULL,1579089612169008,3110400000000,1579176012169008,1579089612169021849,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:31','',0,NULL,1579089612169593,3110400000000,1579176012169593,1579089612169606883,NULL,'python','tasks.approve',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:32','',0,NULL,1579089612170062,3110400000000,1579176012170062,1579089612170097550,NULL,'python','tasks.ship',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:33','',0,NULL,1579089612170551,3110400000000,1579176012170551,1579089612170563468,NULL,'python','tasks.saga',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:34','',0,NULL,1579089612171011,3110400000000,1579176012171011,1579089612171024226,NULL,'python','tasks.parent',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:35','',3,X'746865207461736b20726169736564204f534572726f723a2054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652039302c20696e2066726167696c650a202020207261697365204f534572726f722866227b6e616d657d20686173206661696c656422290a4f534572726f723a206f6c6420686173206661696c65640a',1579089613415195,3110400000000,4689489613415195,1579089612171532401,NULL,'python','tasks.fragile',NULL,'73596d8a34b7c0f4',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:36','',0,NULL,1579089612172021,3110400000000,1579176012172021,1579089612172034995,NULL,'python','tasks.fragile',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:37','',1,X'7b2261726773223a5b22616461225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a31322e3137323536302b30303a3030222c22737461727465645f6174223a22323032302d30312d31355431323a30303a31342e3331333433392b30303a3030222c226b696e64223a2273686f702e7461736b732e77656c636f6d65222c227175657565223a22646a616e676f222c22617474656d707473223a312c226c6173745f617474656d707465645f6174223a22323032302d30312d31355431323a30303a31342e3331333433392b30303a3030222c22776f726b6572223a22686f73743a3138353336222c22726f77715f76616c7565223a2257656c636f6d652c20616461222c2266696e69736865645f6174223a22323032302d30312d31355431323a30303a31342e3331363334312b30303a3030227d',1579089614317394,3110400000000,4689489614317394,1579089612180308378,NULL,'django','shop.tasks.welcome',NULL,'2d57bb2ab38d88ea',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:38','',3,X'746865207461736b207261697365642056616c75654572726f723a2054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f73686f702f7461736b732e7079222c206c696e652031392c20696e207265667573650a2020202072616973652056616c75654572726f722866226e6f74207b6e616d657d22290a56616c75654572726f723a206e6f74206576650a',1579089614329127,3110400000000,4689489614329127,1579089612182161044,NULL,'django','shop.tasks.refuse',NULL,'921b9ec3a3d6f7b',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:39','',0,NULL,1579089612183567,3110400000000,1579176012183567,1579089612183581900,NULL,'django','shop.tasks.welcome',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:40','',0,NULL,1579089612187604,3110400000000,1579176012187604,1579089612187618206,NULL,'django','shop.tasks.clean',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:41','',0,NULL,1579089612188804,3110400000000,1579176012188804,1579089612188817186,NULL,'django','shop.tasks.remind',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:27','5084af0cad80b845:j0:',1,X'7b226e6f7465223a226f6c6420707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089613363875,0,1579093213363875,1579089613363751126,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:28','361a1fdf4baf865d:j0:',1,X'7b226e6f7465223a226f6c6420707974686f6e2d736c656570222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089613368671,0,1579093213368671,1579089613368596951,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:28','361a1fdf4baf865d:j1:',1,NULL,1579089613369922,0,1579093213369922,1579089613369896316,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176013369874);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:27','end',1,NULL,1579089613365186,0,1579093213365186,1579089613365181571,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:31','1a4ab77eda6e53c4:j0:',1,X'226f6c6420707974686f6e2d61736b22',1579089613375505,0,1579093213375505,1579089613375433332,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ask',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:31','1a4ab77eda6e53c4:j1:',0,NULL,1579089613376242,0,1579093213376242,1579089613376194659,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:32','33194625380b1563:j0:',1,X'226f6c6420707974686f6e2d7061636b22',1579089613380130,0,1579093213380130,1579089613380035736,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pack',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:32','33194625380b1563:j1:',0,X'707974686f6e2d7368697020686173206661696c6564004f534572726f72006e756c6c0054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652032372c20696e206469640a202020207261697365204f534572726f722866227b6e616d657d20686173206661696c656422290a4f534572726f723a20707974686f6e2d7368697020686173206661696c65640a',1579089613384293,0,1579093213384293,1579089613384262767,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ship',NULL,1,1,1579174080165314);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:33','33194625380b1563:j0:',3,X'6f6c6420707974686f6e2d636861726765006465636c696e6564007b22636f6465223a35317d0054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652033362c20696e206465636c696e650a20202020726169736520726f77712e537465704661696c656428226465636c696e6564222c20646964286e616d65292c207b22636f6465223a2035317d290a726f77712e537465704661696c65643a206465636c696e65643a206f6c6420707974686f6e2d6368617267650a',1579089613390475,0,1579093213390475,1579089613390404672,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','charge',NULL,1,1,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:33','33194625380b1563:j1:',1,NULL,1579089613391490,0,1579093213391490,1579089613391463288,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176013391443);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:42','',1,X'5b226561726c79222c6e756c6c5d',1579089613417370,3110400000000,4689489613417370,1579089613404530769,NULL,'python','tasks.echo',NULL,'170725ea23513954',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:43','',0,NULL,1579089613404547,3110400000000,1579176013404547,1579089613404553065,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:34','33194625380b1563:j0:',1,X'5b34322c34335d',1579089613405265,0,1579093213405265,1579089613405193023,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','push',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:34','33194625380b1563:j1:',0,NULL,1579089613410685,0,1579093213410685,1579089613410656117,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'a','42,43',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:41','62d99a08fb72274e:j0:',1,X'226f6c6420646a616e676f2d666972737422',1579089614360969,0,1579093214360969,1579089614360882932,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','first',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:41','62d99a08fb72274e:j1:',1,NULL,1579089614361764,0,1579093214361764,1579089614361732963,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176014361706);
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
INSERT INTO rowq_waits VALUES('rowq_jobs','3','job:2',1,1579089605891256295,1,NULL,1579089605889574,253402300799000000,NULL,'35897917146639ee');
INSERT INTO rowq_waits VALUES('rowq_jobs','7','job:6',1,1579089606798854839,1,NULL,1579089606797623,253402300799000000,NULL,'cc054537d22cbe');
INSERT INTO rowq_waits VALUES('rowq_jobs','15','sleep:nap',0,1579089608465162922,0,1579176008458975,0,1579176008458975,'5f2132b3a78cc1a1',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','16','sleep:nap',0,1579089608788216633,0,4689489608782252,0,4689489608782252,'4785623df1142855',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','17',replace('signal:go\n17','\n',char(10)),0,1579089609090525854,0,NULL,0,253402300799000000,'169dc39ac0c76aeb',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','18','event:paid',0,1579089609357072162,0,NULL,0,253402300799000000,'7489d18c577400b',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','19','event:never',0,1579089609613658672,0,1579176009605304,0,1579176009605304,'6ae2c9f0facab10c',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','24','group:closed',1,1579089610626790871,1,NULL,1579089610625365,253402300799000000,NULL,NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','28','sleep:nap',0,1579089613371334506,0,1579176013369874,0,1579176013369874,'361a1fdf4baf865d',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','31',replace('signal:go\n31','\n',char(10)),0,1579089613377226227,0,NULL,0,253402300799000000,'1a4ab77eda6e53c4',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','33','sleep:nap',0,1579089613392512387,0,1579176013391443,0,1579176013391443,'33194625380b1563',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','34','job:42',0,1579089613411820704,1579089613404530769,NULL,0,253402300799000000,'33194625380b1563','170725ea23513954');
INSERT INTO rowq_waits VALUES('rowq_jobs','34','job:43',0,1579089613411820704,1579089613404553065,NULL,0,253402300799000000,'33194625380b1563','170725ea23513954');
INSERT INTO rowq_waits VALUES('rowq_jobs','41','sleep:nap',0,1579089614363418410,0,1579176014361706,0,1579176014361706,'62d99a08fb72274e',NULL);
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
INSERT INTO rowq_sweeps VALUES('rowq_jobs',1579089611973217,9223372036854775807);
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
CREATE TABLE IF NOT EXISTS "rowq_rules" (
    table_name text COLLATE NOCASE NOT NULL,
    partition_key text NOT NULL,
    subject text NOT NULL,
    queue text NOT NULL,
    changed_ms bigint NOT NULL,
    since_ms bigint NOT NULL,
    until_ms bigint NOT NULL,
    concurrency bigint,
    rate_jobs bigint,
    rate_period_ms bigint,
    burst bigint,
    PRIMARY KEY (table_name, partition_key, subject, queue)
);
INSERT INTO rowq_rules VALUES('rowq_jobs','','version','',1579089612000,0,0,NULL,NULL,NULL,NULL);
INSERT INTO rowq_rules VALUES('rowq_jobs','zoë','pause','',1579089611607,1579089611608,253402300799000,NULL,NULL,NULL,NULL);
INSERT INTO rowq_rules VALUES('rowq_jobs','','pause','ended',1579089611657,1579089611657,1579176011657,NULL,NULL,NULL,NULL);
INSERT INTO rowq_rules VALUES('rowq_jobs','gold','limit','tenants',1579089611740,1579089611740,253402300799000,9,7,60000,NULL);
INSERT INTO rowq_rules VALUES('rowq_jobs','r','handler_pause','shell',1579089611998,1579089611998,1579093211998,NULL,NULL,NULL,NULL);
INSERT INTO rowq_rules VALUES('rowq_jobs','r','change','',1579089612000,1579089612000,1579089612000,NULL,NULL,NULL,NULL);
CREATE TABLE IF NOT EXISTS "django_migrations" ("id" integer NOT NULL PRIMARY KEY AUTOINCREMENT, "app" varchar(255) NOT NULL, "name" varchar(255) NOT NULL, "applied" datetime NOT NULL);
INSERT INTO django_migrations VALUES(1,'rowq','0001_baseline','2020-01-15 12:00:05.364922');
INSERT INTO django_migrations VALUES(2,'rowq','0002_rules','2020-01-15 12:00:05.375155');
CREATE TABLE letters (id integer PRIMARY KEY AUTOINCREMENT, attempt integer NOT NULL, due_at text NOT NULL, locked_until text, headers text NOT NULL, payload text NOT NULL);
CREATE TABLE dead_letters (id integer PRIMARY KEY AUTOINCREMENT, attempt integer NOT NULL, due_at text NOT NULL, locked_until text, headers text NOT NULL, payload text NOT NULL);
INSERT INTO dead_letters VALUES(1,2,'2020-01-15 12:00:10.763479',NULL,'{}','echo old letter >letter; [ "$ERA" = new ]');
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
INSERT INTO names VALUES('refused',26);
INSERT INTO names VALUES('python-done',27);
INSERT INTO names VALUES('python-sleep',28);
INSERT INTO names VALUES('python-later',29);
INSERT INTO names VALUES('python-unique',30);
INSERT INTO names VALUES('python-signal',31);
INSERT INTO names VALUES('python-step-retry',32);
INSERT INTO names VALUES('python-saga',33);
INSERT INTO names VALUES('python-parent',34);
INSERT INTO names VALUES('python-dead',35);
INSERT INTO names VALUES('python-doomed',36);
INSERT INTO names VALUES('django-done',37);
INSERT INTO names VALUES('django-dead',38);
INSERT INTO names VALUES('django-later',39);
INSERT INTO names VALUES('django-unique',40);
INSERT INTO names VALUES('django-sleep',41);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('django_migrations',2);
INSERT INTO sqlite_sequence VALUES('rowq_jobs',44);
INSERT INTO sqlite_sequence VALUES('letters',2);
INSERT INTO sqlite_sequence VALUES('dead_letters',1);
CREATE INDEX "rowq_jobs_claim_pending" ON "rowq_jobs" ("queue", "priority", "retry_after", "id") WHERE "processed_at" IS NULL AND "failed_at" IS NULL;
CREATE INDEX "rowq_jobs_keyed" ON "rowq_jobs" ("queue", "partition_key", "priority", "retry_after", "id") WHERE "processed_at" IS NULL AND "failed_at" IS NULL AND "partition_key" IS NOT NULL;
CREATE INDEX "rowq_jobs_dead" ON "rowq_jobs" ("queue", "id") WHERE "failed_at" IS NOT NULL;
CREATE UNIQUE INDEX "rowq_jobs_unique_key" ON "rowq_jobs" ("unique_slot", "unique_key", "queue") WHERE "unique_slot" IS NOT NULL;
CREATE TRIGGER "rowq_jobs_due_time_insert" BEFORE INSERT ON "rowq_jobs"
WHEN datetime(NEW.retry_after) IS NOT substr(NEW.retry_after, 1, 19) AND (date(substr(NEW.retry_after, 1, 10)) IS NOT substr(NEW.retry_after, 1, 10) OR length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after, 11, 6) GLOB ' [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN ('', 'Z', '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff: convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;
CREATE TRIGGER "rowq_jobs_due_time_update" BEFORE UPDATE OF retry_after ON "rowq_jobs"
WHEN NEW.retry_after IS NOT OLD.retry_after AND datetime(NEW.retry_after) IS NOT substr(NEW.retry_after, 1, 19) AND (date(substr(NEW.retry_after, 1, 10)) IS NOT substr(NEW.retry_after, 1, 10) OR length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after, 11, 6) GLOB ' [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN ('', 'Z', '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff: convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;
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
CREATE INDEX "rowq_rules_changed_ms" ON rowq_rules (table_name, changed_ms);
CREATE INDEX "rowq_rules_until_ms" ON rowq_rules (table_name, until_ms);
COMMIT;
