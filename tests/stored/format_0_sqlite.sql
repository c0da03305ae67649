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
INSERT INTO rowq_jobs VALUES(1,'shell',NULL,NULL,0,'2020-01-15 12:00:15.703000',2,NULL,NULL,NULL,'2020-01-15 12:00:15.885578',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d done -- ./did done ','2020-01-15 12:00:15.703000');
INSERT INTO rowq_jobs VALUES(2,'shell',NULL,NULL,0,'2020-01-15 12:00:15.968000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:16.249107','[{"attempt":1,"message":"exit status 1","time":"2020-01-15 12:00:16.248643Z","worker":"host:28174"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d dead -- ./did dead ; [ "$ERA" = new ]','2020-01-15 12:00:15.968000');
INSERT INTO rowq_jobs VALUES(3,'shell',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:16.263579','[{"message":"its parent job 2 is dead","time":"2020-01-15 12:00:16.256402Z","worker":"host:28174"}]','{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','echo orphan','2020-01-15 12:00:16.023000');
INSERT INTO rowq_jobs VALUES(4,'shell',NULL,NULL,0,'2020-01-15 12:00:16.342000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:16.484498','[{"attempt":1,"message":"expired before it started","time":"2020-01-15 12:00:16.484016Z","worker":"host:28199"}]','{"rowq_workflow":{"keep_ms":3110400000000,"expires_at":"2020-01-15 12:00:16.342981","table":"rowq_jobs"}}','echo expired','2020-01-15 12:00:16.342000');
INSERT INTO rowq_jobs VALUES(5,'shell',NULL,NULL,0,'2020-01-15 12:00:16.682000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:16.743884','[{"message":"cancelled by an operator","time":"2020-01-15 12:00:16.743884Z","worker":"host:28219"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','echo cancelled','2020-01-15 12:00:16.682000');
INSERT INTO rowq_jobs VALUES(6,'shell',NULL,NULL,0,'2118-08-09 12:00:16.848912',1,NULL,'k',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq job wait-for-signal early','2020-01-15 12:00:16.849000');
INSERT INTO rowq_jobs VALUES(7,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','rowq job parents --raw','2020-01-15 12:00:16.956000');
INSERT INTO rowq_jobs VALUES(8,'shell',NULL,NULL,0,'2109-11-16 17:59:03.420490',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","time":"2020-01-15 12:00:17.184230Z","worker":"host:28234"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','echo attempt $ROWQ_ATTEMPT; [ "$ERA" = new ]','2020-01-15 12:00:17.013000');
INSERT INTO rowq_jobs VALUES(9,'failed',NULL,NULL,0,'2020-01-15 12:00:17.286000',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","queue":"shell","time":"2020-01-15 12:00:17.491366Z","worker":"host:28255"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d moved -- ./did moved ; [ "$ERA" = new ]','2020-01-15 12:00:17.286000');
INSERT INTO rowq_jobs VALUES(10,'handled',NULL,NULL,0,'2020-01-15 12:00:17.597000',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","queue":"shell","time":"2020-01-15 12:00:17.865239Z","worker":"host:28280"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d handled -- ./did handled ; [ "$ERA" = new ]','2020-01-15 12:00:17.597000');
INSERT INTO rowq_jobs VALUES(11,'shell',NULL,NULL,0,'2020-01-15 12:00:17.978000',2,'2020-01-15 13:00:18.091102','d',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d running -- ./did running ; [ "$ERA" = new ] || { kill -9 $PPID; sleep 9; }','2020-01-15 12:00:17.978000');
INSERT INTO rowq_jobs VALUES(12,'shell',NULL,NULL,0,'2020-01-15 12:00:18.291000',1,NULL,'d',1,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo deferred','2020-01-15 12:00:18.291000');
INSERT INTO rowq_jobs VALUES(13,'shell',NULL,NULL,0,'2020-01-15 12:00:18.353000',2,NULL,'w',NULL,'2020-01-15 12:00:18.524805',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo window','2020-01-15 12:00:18.353000');
INSERT INTO rowq_jobs VALUES(14,'shell',NULL,'é',0,'2020-01-15 12:00:18.759000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq job wait-for-event opened; echo " $ROWQ_PARTITION_KEY"','2020-01-15 12:00:18.759000');
INSERT INTO rowq_jobs VALUES(15,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d sleep-1 -- ./did sleep-1 ; rowq job sleep nap 1d; rowq step --backoff 1d..1d sleep-2 -- ./did sleep-2 ','2020-01-15 12:00:18.845000');
INSERT INTO rowq_jobs VALUES(16,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d long-sleep-1 -- ./did long-sleep-1 ; rowq job sleep nap 36000d; rowq step --backoff 1d..1d long-sleep-2 -- ./did long-sleep-2 ','2020-01-15 12:00:19.258000');
INSERT INTO rowq_jobs VALUES(17,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d signal-1 -- ./did signal-1 ; rowq job wait-for-signal go; echo; rowq step --backoff 1d..1d signal-2 -- ./did signal-2 ','2020-01-15 12:00:19.644000');
INSERT INTO rowq_jobs VALUES(18,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d event-1 -- ./did event-1 ; rowq job wait-for-event paid; echo; rowq step --backoff 1d..1d event-2 -- ./did event-2 ','2020-01-15 12:00:20.043000');
INSERT INTO rowq_jobs VALUES(19,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d timeout-1 -- ./did timeout-1 ; rowq job wait-for-event never --timeout 1d; echo $?; rowq step --backoff 1d..1d timeout-2 -- ./did timeout-2 ','2020-01-15 12:00:20.472000');
INSERT INTO rowq_jobs VALUES(20,'shell',NULL,NULL,0,'2020-01-16 02:04:45.335734',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"step-retry-2\" failed: exit status 1","time":"2020-01-15 12:00:21.392732Z","worker":"host:28514"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','rowq step --backoff 1d..1d step-retry-1 -- ./did step-retry-1 ; rowq step --backoff 1d..1d step-retry-2 -- ./did step-retry-2 old','2020-01-15 12:00:20.944000');
INSERT INTO rowq_jobs VALUES(21,'shell',NULL,NULL,0,'2020-01-16 04:38:56.176441',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"all/member-2 old\" failed: exit status 1","time":"2020-01-15 12:00:21.816456Z","worker":"host:28552"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','printf ''member-1\nmember-2 old\n'' | rowq step --each --backoff 1d..1d all -- sh -c ''./did $0'' ','2020-01-15 12:00:21.513000');
INSERT INTO rowq_jobs VALUES(22,'shell',NULL,NULL,0,'2020-01-15 12:00:21.930000',2,NULL,NULL,NULL,'2020-01-15 12:00:22.152788',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"group":"closed"}}','echo early','2020-01-15 12:00:21.930000');
INSERT INTO rowq_jobs VALUES(23,'shell',NULL,NULL,0,'2020-01-16 12:00:22.250311',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"group":"closed"}}','echo late','2020-01-15 12:00:22.250000');
INSERT INTO rowq_jobs VALUES(24,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000,"after":true}}','rowq job parents --raw','2020-01-15 12:00:22.359000');
INSERT INTO rowq_jobs VALUES(25,'paused',NULL,NULL,0,'2020-01-15 12:00:22.949000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','echo resumed','2020-01-15 12:00:22.949000');
INSERT INTO rowq_jobs VALUES(26,'python','tasks.order',NULL,0,'2020-01-15 12:00:23.815000',2,NULL,NULL,NULL,'2020-01-15 12:00:32.017150',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"python-done","amount":"12.50","at":"2019-05-04T03:02:01Z","naps":false}','2020-01-15 12:00:23.815000');
INSERT INTO rowq_jobs VALUES(27,'python','tasks.order',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"python-sleep","amount":"12.50","at":"2019-05-04T03:02:01Z","naps":true}','2020-01-15 12:00:23.817000');
INSERT INTO rowq_jobs VALUES(28,'python','tasks.echo',NULL,0,'2020-01-16 12:00:23.819378',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"tenant":"zoë","rowq_workflow":{"keep_ms":3110400000000}}','{"text":"a\\b ''c'' 🙂"}','2020-01-15 12:00:23.819000');
INSERT INTO rowq_jobs VALUES(29,'python','tasks.echo',NULL,0,'2118-08-09 12:00:23.823601',1,NULL,'p',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"unique"}','2020-01-15 12:00:23.823000');
INSERT INTO rowq_jobs VALUES(30,'python','tasks.approve',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{}','2020-01-15 12:00:23.824000');
INSERT INTO rowq_jobs VALUES(31,'python','tasks.ship',NULL,0,'2020-01-16 01:54:21.724359',1,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"step \"ship\" failed with OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 27, in did\n    raise OSError(f\"{name} has failed\")\nOSError: python-ship has failed\n","time":"2020-01-15 12:00:32.348499Z","worker":"host:28672"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','{}','2020-01-15 12:00:23.825000');
INSERT INTO rowq_jobs VALUES(32,'python','tasks.saga',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{}','2020-01-15 12:00:23.826000');
INSERT INTO rowq_jobs VALUES(33,'python','tasks.parent',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{}','2020-01-15 12:00:23.827000');
INSERT INTO rowq_jobs VALUES(34,'python','tasks.fragile',NULL,0,'2020-01-15 12:00:23.827000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:32.885332','[{"attempt":1,"message":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n","time":"2020-01-15 12:00:32.884503Z","worker":"host:28672"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"old"}','2020-01-15 12:00:23.827000');
INSERT INTO rowq_jobs VALUES(35,'python','tasks.fragile',NULL,0,'2020-01-16 12:00:23.829151',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"name":"new"}','2020-01-15 12:00:23.829000');
INSERT INTO rowq_jobs VALUES(36,'django','shop.tasks.welcome',NULL,0,'2020-01-15 12:00:23.845000',2,NULL,NULL,NULL,'2020-01-15 12:00:39.996825',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["ada"],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:23.829943+00:00"}','2020-01-15 12:00:23.845000');
INSERT INTO rowq_jobs VALUES(37,'django','shop.tasks.refuse',NULL,0,'2020-01-15 12:00:23.848000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:40.020639','[{"attempt":1,"message":"the task raised ValueError: Traceback (most recent call last):\n  File \"/srv/sqlite/shop/tasks.py\", line 19, in refuse\n    raise ValueError(f\"not {name}\")\nValueError: not eve\n","time":"2020-01-15 12:00:40.020150Z","worker":"host:28673"}]','{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["eve"],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:23.846605+00:00"}','2020-01-15 12:00:23.848000');
INSERT INTO rowq_jobs VALUES(38,'django','shop.tasks.welcome',NULL,0,'2020-01-16 12:00:23.347949',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["bob"],"kwargs":{},"priority":0,"run_after":"2020-01-16T12:00:23.347949+00:00","enqueued_at":"2020-01-15T12:00:23.849703+00:00"}','2020-01-15 12:00:23.850000');
INSERT INTO rowq_jobs VALUES(39,'django','shop.tasks.clean',NULL,0,'2020-01-16 12:00:23.347949',1,NULL,'shop.tasks.clean:a.org',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":["a.org"],"kwargs":{},"priority":0,"run_after":"2020-01-16T12:00:23.347949+00:00","enqueued_at":"2020-01-15T12:00:23.851302+00:00"}','2020-01-15 12:00:23.861000');
INSERT INTO rowq_jobs VALUES(40,'django','shop.tasks.remind',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"args":[],"kwargs":{},"priority":0,"run_after":null,"enqueued_at":"2020-01-15T12:00:23.861967+00:00"}','2020-01-15 12:00:23.862000');
INSERT INTO rowq_jobs VALUES(41,'python','tasks.echo',NULL,0,'2020-01-15 12:00:32.657000',2,NULL,NULL,NULL,'2020-01-15 12:00:32.985857',NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"early"}','2020-01-15 12:00:32.657000');
INSERT INTO rowq_jobs VALUES(42,'python','tasks.echo',NULL,0,'2020-01-16 12:00:32.656752',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3110400000000}}','{"text":"late"}','2020-01-15 12:00:32.658000');
INSERT INTO rowq_jobs VALUES(43,'python','rowq.on_death:tasks.fragile',NULL,0,'2020-01-15 12:00:32.909000',2,NULL,NULL,NULL,'2020-01-15 12:00:33.020984',NULL,NULL,'{"rowq_death":{"id":34,"kind":"tasks.fragile","queue":"python","state":"dead","attempt":1,"error":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n"}}','{"name":"old"}','2020-01-15 12:00:32.909000');
CREATE TABLE IF NOT EXISTS "rowq_migrations" (
    schema_version integer NOT NULL,
    applied_at text NOT NULL DEFAULT CURRENT_TIMESTAMP,
    compatible_since integer NOT NULL DEFAULT 1,
    PRIMARY KEY (schema_version)
);
INSERT INTO rowq_migrations VALUES(1,'2020-01-15 12:00:12',1);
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
INSERT INTO rowq_pauses VALUES('rowq_jobs','paused',1579089622871,1);
INSERT INTO rowq_pauses VALUES('rowq_jobs','resumed',1579089623063,0);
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
INSERT INTO rowq_workers VALUES('rowq_jobs','016fa913-64a1-7edc-a1f0-7af67618b339','host:28306','1.0.0-rc.1','{"age_ms":9,"stopping":false,"subscriptions":[{"queue":"shell","workers":1}]}',1579089618091);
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
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'shell',14,3,3,3,14,2403,263,0);
INSERT INTO rowq_counters VALUES('letters',1579089600000,'',2,1,0,1,2,235,130,0);
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'python',9,3,1,1,9,39031,5569,0);
INSERT INTO rowq_counters VALUES('rowq_jobs',1579089600000,'django',3,1,0,1,3,45667,15243,0);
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
INSERT INTO rowq_limits VALUES('rowq_jobs','shell',0,40,500,1000,600,NULL,1579089623107);
INSERT INTO rowq_limits VALUES('rowq_jobs','tenants',1,2,NULL,NULL,NULL,NULL,1579089623155);
INSERT INTO rowq_limits VALUES('rowq_jobs','python',0,50,NULL,NULL,NULL,'2be6cc2297f03bd',1579089628987);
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
INSERT INTO rowq_schedules VALUES('rowq_jobs','yearly',1579089623254000,1583049600000,'{"cron":"0 9 1 3 *","headers":{"a":"b"},"kind":"report","max_missed":100,"missed":"one","overlap":"allow","queue":"shell","time_zone":"Europe/Berlin"}',X'2e2f646964202224524f57515f5343484544554c452d24524f57515f4b494e4422',NULL,NULL,NULL,NULL,NULL,NULL,0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','paused',1579089623300001,NULL,'{"every_ms":3600000,"max_missed":100,"missed":"one","overlap":"allow","queue":"shell","time_zone":"UTC"}',X'2e2f646964202224524f57515f5343484544554c452d24524f57515f4b494e4422',NULL,NULL,NULL,NULL,'0 0 0 0 1579093200000 1579093200000 1579093200000',NULL,0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','python-yearly',1579089629035000,1609459200000,'{"cron":"@yearly","kind":"tasks.report","max_missed":100,"missed":"one","overlap":"allow","queue":"python","time_zone":"UTC"}',X'7b227469746c65223a22707974686f6e2d796561726c79227d',NULL,NULL,NULL,NULL,NULL,'5f59ae923355cd6e',0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','django-yearly',1579089638793000,1609480800000,'{"cron":"@yearly","kind":"shop.tasks.report","max_missed":100,"missed":"one","overlap":"allow","priority":0,"queue":"django","time_zone":"America/Chicago"}',X'7b2261726773223a5b22646a616e676f2d796561726c79225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c7d',NULL,NULL,NULL,NULL,NULL,'1749220d0876ab0b',0);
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
INSERT INTO rowq_history VALUES(1579089615885472,1659835441,1,'rowq_jobs','1','succeeded','shell',NULL,NULL,NULL,'host:28144',0,70578,111744,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420646f6e65202d2d202e2f64696420646f6e6520','2a8e27e66d95cf66');
INSERT INTO rowq_history VALUES(1579089616249001,1953443867,1,'rowq_jobs','2','dead','shell',NULL,NULL,NULL,'host:28174',0,69031,211830,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642064656164202d2d202e2f6469642064656164203b205b20222445524122203d206e6577205d','572c02c1aef99730');
INSERT INTO rowq_history VALUES(1579089616264337,1953443867,0,'rowq_jobs','3','dead','shell',NULL,NULL,NULL,'host:28174',0,NULL,NULL,NULL,'its parent job 2 is dead',NULL,NULL,X'6563686f206f727068616e','1f78f3dfd5d357ed');
INSERT INTO rowq_history VALUES(1579089616484405,1316144166,0,'rowq_jobs','4','expired','shell',NULL,NULL,NULL,'host:28199',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f2065787069726564','47f63ab939f57905');
INSERT INTO rowq_history VALUES(1579089616743884,170839186,0,'rowq_jobs','5','cancelled','shell',NULL,NULL,NULL,'host:28219',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f2063616e63656c6c6564','6a19c23e67eb70dd');
INSERT INTO rowq_history VALUES(1579089617184413,1305780323,1,'rowq_jobs','8','failed','shell',NULL,NULL,NULL,'host:28234',0,14980,156414,NULL,'exit status 1',NULL,NULL,X'6563686f20617474656d70742024524f57515f415454454d50543b205b20222445524122203d206e6577205d','2dba9158182bcf85');
INSERT INTO rowq_history VALUES(1579089617491661,1817727348,1,'rowq_jobs','9','dead','shell',NULL,NULL,NULL,'host:28255',0,72944,132596,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206d6f766564202d2d202e2f646964206d6f766564203b205b20222445524122203d206e6577205d','16cdb90771bedadd');
INSERT INTO rowq_history VALUES(1579089617865556,1318015368,1,'rowq_jobs','10','dead','shell',NULL,NULL,NULL,'host:28280',0,108487,159918,NULL,'exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642068616e646c6564202d2d202e2f6469642068616e646c6564203b205b20222445524122203d206e6577205d','28fae092b2710fb6');
INSERT INTO rowq_history VALUES(1579089618524698,10338199,1,'rowq_jobs','13','succeeded','shell',NULL,NULL,'w','host:28336',0,17981,153522,NULL,NULL,NULL,NULL,X'6563686f2077696e646f77','30d89cb13b8c3760');
INSERT INTO rowq_history VALUES(1579089619165111,292381254,1,'rowq_jobs','15','suspended','shell',NULL,NULL,NULL,'host:28362',0,147969,171919,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420736c6565702d31202d2d202e2f64696420736c6565702d31203b20726f7771206a6f6220736c656570206e61702031643b20726f77712073746570202d2d6261636b6f66662031642e2e316420736c6565702d32202d2d202e2f64696420736c6565702d3220','3a9bcff62f24d374');
INSERT INTO rowq_history VALUES(1579089619508792,114057800,1,'rowq_jobs','16','suspended','shell',NULL,NULL,NULL,'host:28390',0,89131,161386,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206c6f6e672d736c6565702d31202d2d202e2f646964206c6f6e672d736c6565702d31203b20726f7771206a6f6220736c656570206e6170203336303030643b20726f77712073746570202d2d6261636b6f66662031642e2e3164206c6f6e672d736c6565702d32202d2d202e2f646964206c6f6e672d736c6565702d3220','4ebe690984dbbd17');
INSERT INTO rowq_history VALUES(1579089619933860,528853115,1,'rowq_jobs','17','suspended','shell',NULL,NULL,NULL,'host:28418',0,134543,155126,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164207369676e616c2d31202d2d202e2f646964207369676e616c2d31203b20726f7771206a6f6220776169742d666f722d7369676e616c20676f3b206563686f3b20726f77712073746570202d2d6261636b6f66662031642e2e3164207369676e616c2d32202d2d202e2f646964207369676e616c2d3220','14459ff34199aa6');
INSERT INTO rowq_history VALUES(1579089620364380,1875387363,1,'rowq_jobs','18','suspended','shell',NULL,NULL,NULL,'host:28446',0,141039,180128,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e3164206576656e742d31202d2d202e2f646964206576656e742d31203b20726f7771206a6f6220776169742d666f722d6576656e7420706169643b206563686f3b20726f77712073746570202d2d6261636b6f66662031642e2e3164206576656e742d32202d2d202e2f646964206576656e742d3220','42b6bb337cd0ce24');
INSERT INTO rowq_history VALUES(1579089620772237,1873008906,1,'rowq_jobs','19','suspended','shell',NULL,NULL,NULL,'host:28474',0,158543,141501,NULL,NULL,NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e31642074696d656f75742d31202d2d202e2f6469642074696d656f75742d31203b20726f7771206a6f6220776169742d666f722d6576656e74206e65766572202d2d74696d656f75742031643b206563686f20243f3b20726f77712073746570202d2d6261636b6f66662031642e2e31642074696d656f75742d32202d2d202e2f6469642074696d656f75742d3220','29d39842008d143a');
INSERT INTO rowq_history VALUES(1579089621393198,2070654515,1,'rowq_jobs','20','failed','shell',NULL,NULL,NULL,'host:28514',0,186154,263018,NULL,'step "step-retry-2" failed: exit status 1',NULL,NULL,X'726f77712073746570202d2d6261636b6f66662031642e2e316420737465702d72657472792d31202d2d202e2f64696420737465702d72657472792d31203b20726f77712073746570202d2d6261636b6f66662031642e2e316420737465702d72657472792d32202d2d202e2f64696420737465702d72657472792d32206f6c64','1c4e768ee50b2787');
INSERT INTO rowq_history VALUES(1579089621816956,359879998,1,'rowq_jobs','21','failed','shell',NULL,NULL,NULL,'host:28552',0,108162,195767,NULL,'step "all/member-2 old" failed: exit status 1',NULL,NULL,X'7072696e746620276d656d6265722d315c6e6d656d6265722d32206f6c645c6e27207c20726f77712073746570202d2d65616368202d2d6261636b6f66662031642e2e316420616c6c202d2d207368202d6320272e2f6469642024302720','709ac150cf09db2');
INSERT INTO rowq_history VALUES(1579089622152690,852958686,1,'rowq_jobs','22','succeeded','shell',NULL,NULL,NULL,'host:28582',0,15433,207051,NULL,NULL,NULL,NULL,X'6563686f206561726c79','a90b8b4fcbcbf6a');
INSERT INTO rowq_history VALUES(1579089632017056,846208490,1,'rowq_jobs','26','succeeded','python','tasks.order',NULL,NULL,'host:28672',0,2659148,5542776,NULL,NULL,NULL,NULL,X'7b226e616d65223a22707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a222c226e617073223a66616c73657d','38b91f7a86a804c9');
INSERT INTO rowq_history VALUES(1579089632105880,846208490,1,'rowq_jobs','27','suspended','python','tasks.order',NULL,NULL,'host:28672',0,2747368,5541311,NULL,NULL,NULL,NULL,X'7b226e616d65223a22707974686f6e2d736c656570222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a222c226e617073223a747275657d','7d7a6e914100fb0c');
INSERT INTO rowq_history VALUES(1579089632249605,846208490,1,'rowq_jobs','30','suspended','python','tasks.approve',NULL,NULL,'host:28672',0,2890825,5534542,NULL,NULL,NULL,NULL,X'7b7d','209f83dbb79bad48');
INSERT INTO rowq_history VALUES(1579089632348979,846208490,1,'rowq_jobs','31','failed','python','tasks.ship',NULL,NULL,'host:28672',0,2990241,5533712,NULL,replace('step "ship" failed with OSError: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 27, in did\n    raise OSError(f"{name} has failed")\nOSError: python-ship has failed\n','\n',char(10)),NULL,NULL,X'7b7d','538688f282a8bd13');
INSERT INTO rowq_history VALUES(1579089632460884,846208490,1,'rowq_jobs','32','suspended','python','tasks.saga',NULL,NULL,'host:28672',0,3101766,5532896,NULL,NULL,NULL,NULL,X'7b7d','268f5904119d1af9');
INSERT INTO rowq_history VALUES(1579089632398342,846208490,1,'rowq_jobs','32','failed','python','tasks.saga',NULL,NULL,'host:28672',0,NULL,NULL,NULL,replace('step "charge" failed with declined: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 36, in decline\n    raise rowq.StepFailed("declined", did(name), {"code": 51})\nrowq.StepFailed: declined: old python-charge\n','\n',char(10)),NULL,NULL,X'7b7d','268f5904119d1af9');
INSERT INTO rowq_history VALUES(1579089632864689,846208490,1,'rowq_jobs','33','suspended','python','tasks.parent',NULL,NULL,'host:28672',0,3484772,5552695,NULL,NULL,NULL,NULL,X'7b7d','d6ee8348e5ae62b');
INSERT INTO rowq_history VALUES(1579089632885219,846208490,1,'rowq_jobs','34','dead','python','tasks.fragile',NULL,NULL,'host:28672',0,3488844,5568996,NULL,replace('the task raised OSError: Traceback (most recent call last):\n  File "/srv/sqlite/tasks.py", line 90, in fragile\n    raise OSError(f"{name} has failed")\nOSError: old has failed\n','\n',char(10)),NULL,NULL,X'7b226e616d65223a226f6c64227d','d6ee8348e5ae62b');
INSERT INTO rowq_history VALUES(1579089632907913,846208490,1,'rowq_jobs','41','succeeded','python','tasks.echo',NULL,NULL,'host:28672',0,126616,124183,NULL,NULL,NULL,NULL,X'7b2274657874223a226561726c79227d','49bdbf89221779d9');
INSERT INTO rowq_history VALUES(1579089633020871,846208490,1,'rowq_jobs','43','succeeded','python','rowq.on_death:tasks.fragile',NULL,NULL,'host:28672',0,12936,98923,NULL,NULL,NULL,'{"rowq_death":{"id":34,"kind":"tasks.fragile","queue":"python","state":"dead","attempt":1,"error":"the task raised OSError: Traceback (most recent call last):\n  File \"/srv/sqlite/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n"}}',X'7b226e616d65223a226f6c64227d','280d8127b648c699');
INSERT INTO rowq_history VALUES(1579089639996735,23440418,1,'rowq_jobs','36','succeeded','django','shop.tasks.welcome',NULL,NULL,'host:28673',0,949439,15202154,NULL,NULL,NULL,NULL,X'7b2261726773223a5b22616461225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32332e3832393934332b30303a3030227d','7f7395fd0903ec78');
INSERT INTO rowq_history VALUES(1579089640020558,23440418,1,'rowq_jobs','37','dead','django','shop.tasks.refuse',NULL,NULL,'host:28673',0,950181,15222283,NULL,replace('the task raised ValueError: Traceback (most recent call last):\n  File "/srv/sqlite/shop/tasks.py", line 19, in refuse\n    raise ValueError(f"not {name}")\nValueError: not eve\n','\n',char(10)),NULL,NULL,X'7b2261726773223a5b22657665225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32332e3834363630352b30303a3030227d','6eac7244a128bdcc');
INSERT INTO rowq_history VALUES(1579089640229308,23440418,1,'rowq_jobs','40','suspended','django','shop.tasks.remind',NULL,NULL,'host:28673',0,1123612,15243461,NULL,NULL,NULL,NULL,X'7b2261726773223a5b5d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32332e3836313936372b30303a3030227d','7e2b18803de5748d');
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
INSERT INTO rowq_unique_windows VALUES('rowq_jobs','shell','w','13',1605009618353690);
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
INSERT INTO rowq_promises VALUES('rowq_jobs','job:1','',1,X'6f6c6420646f6e650a',1579089615885358,3110400000000,4689489615885358,1579089615703919550,NULL,'shell',NULL,NULL,'2a8e27e66d95cf66',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','2a8e27e66d95cf66:j0:',1,X'6f6c6420646f6e650a',1579089615880421,0,1579093215880421,1579089615880338987,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','done',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','end',1,NULL,1579089615885451,0,1579093215885451,1579089615885443905,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:2','',3,X'65786974207374617475732031',1579089616248883,3110400000000,4689489616248883,1579089615968464610,NULL,'shell',NULL,NULL,'572c02c1aef99730',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:3','',3,X'69747320706172656e74206a6f6220322069732064656164',1579089616263609,3110400000000,4689489616263609,1579089616024359893,NULL,'shell',NULL,NULL,'1f78f3dfd5d357ed',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:2','572c02c1aef99730:j0:',1,X'6f6c6420646561640a',1579089616241281,0,1579093216241281,1579089616241184568,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','dead',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:4','',6,X'65787069726564206265666f72652069742073746172746564',1579089616484323,3110400000000,4689489616484323,1579089616342814401,NULL,'shell',NULL,NULL,'47f63ab939f57905',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:5','',4,X'63616e63656c6c656420627920616e206f70657261746f72',1579089616743884,3110400000000,4689489616743884,1579089616682655854,NULL,'shell',NULL,NULL,'6a19c23e67eb70dd',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:6','',0,NULL,1579089616849173,3110400000000,1579176016849173,1579089616849187191,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs',replace('signal:early\n6','\n',char(10)),'3e77209db0c30861:m0:016fa913-600c-7ac4-b2d8-32b5bb3db89b',1,X'756e72656164',1579089616908728,0,1579694416908730,1579089616908669983,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:7','',0,NULL,1579089616956741,3110400000000,1579176016956741,1579089616956754529,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:8','',0,NULL,1579089617013961,3110400000000,1579176017013961,1579089617013979343,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:9','',3,X'65786974207374617475732031',1579089617491576,3110400000000,4689489617491576,1579089617286156796,NULL,'shell',NULL,'failed','16cdb90771bedadd',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:9','16cdb90771bedadd:j0:',1,X'6f6c64206d6f7665640a',1579089617481781,0,1579093217481781,1579089617481668556,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','moved',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:10','',3,X'65786974207374617475732031',1579089617865450,3110400000000,4689489617865450,1579089617597519892,NULL,'shell',NULL,'handled','28fae092b2710fb6',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:10','28fae092b2710fb6:j0:',1,X'6f6c642068616e646c65640a',1579089617858860,0,1579093217858860,1579089617858772238,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','handled',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:11','',0,NULL,1579089617978309,3110400000000,1579176017978309,1579089617978326720,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:11','2e2de237a0a9e65:j0:',1,X'6f6c642072756e6e696e670a',1579089618202114,0,1579093218202114,1579089618202036430,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','running',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:12','',0,NULL,1579089618291701,3110400000000,1579176018291701,1579089618291716842,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:13','',1,X'77696e646f770a',1579089618524545,3110400000000,4689489618524545,1579089618353751473,NULL,'shell',NULL,NULL,'30d89cb13b8c3760',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','event:opened','',1,X'73656e74206265666f7265',1579089618670831,604800000,1579694418670831,1579089618670841210,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:14','',0,NULL,1579089618759987,3110400000000,1579176018759987,1579089618760016211,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:15','',0,NULL,1579089618846011,3110400000000,1579176018846011,1579089618846032632,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:15','3a9bcff62f24d374:j0:',1,X'6f6c6420736c6565702d310a',1579089619118454,0,1579093219118454,1579089619118383538,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','sleep-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:15','3a9bcff62f24d374:j1:',1,NULL,1579089619155902,0,1579093219155902,1579089619155838710,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176019155786);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:16','',0,NULL,1579089619258270,3110400000000,1579176019258270,1579089619258288207,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:16','4ebe690984dbbd17:j0:',1,X'6f6c64206c6f6e672d736c6565702d310a',1579089619469969,0,1579093219469969,1579089619469909214,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','long-sleep-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:16','4ebe690984dbbd17:j1:',1,NULL,1579089619502452,0,1579093219502452,1579089619502405018,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,4689489619502367);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:17','',0,NULL,1579089619644466,3110400000000,1579176019644466,1579089619644486141,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:17','14459ff34199aa6:j0:',1,X'6f6c64207369676e616c2d310a',1579089619869092,0,1579093219869092,1579089619869035490,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','signal-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:17','14459ff34199aa6:j1:',0,NULL,1579089619925173,0,1579093219925173,1579089619925134317,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:18','',0,NULL,1579089620044155,3110400000000,1579176020044155,1579089620044181461,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:18','42b6bb337cd0ce24:j0:',1,X'6f6c64206576656e742d310a',1579089620297766,0,1579093220297766,1579089620297684430,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','event-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:18','42b6bb337cd0ce24:j1:',0,NULL,1579089620352332,0,1579093220352332,1579089620352284123,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','paid',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:19','',0,NULL,1579089620473106,3110400000000,1579176020473106,1579089620473126465,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:19','29d39842008d143a:j0:',1,X'6f6c642074696d656f75742d310a',1579089620707767,0,1579093220707767,1579089620707677132,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','timeout-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:19','29d39842008d143a:j1:',0,NULL,1579089620760198,0,1579093220760198,1579089620760159832,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','never',NULL,1,NULL,1579176020759868);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:20','',0,NULL,1579089620945108,3110400000000,1579176020945108,1579089620945137687,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:20','1c4e768ee50b2787:j0:',1,X'6f6c6420737465702d72657472792d310a',1579089621308880,0,1579093221308880,1579089621308796254,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-1',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:20','1c4e768ee50b2787:j1:',0,X'65786974207374617475732031006572726f72007b226f7574707574223a226f6c6420737465702d72657472792d325c6e222c22737461747573223a317d00',1579089621374068,0,1579093221374068,1579089621373999075,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-2',NULL,1,1,1579140285318690);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:21','',0,NULL,1579089621513507,3110400000000,1579176021513507,1579089621513539327,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','709ac150cf09db2:j0:',1,X'6d656d6265722d31006d656d6265722d32206f6c6400',1579089621789069,0,1579093221789069,1579089621789019793,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','709ac150cf09db2:j0:member-2 old',0,X'65786974207374617475732031006572726f72007b226f7574707574223a226f6c64206d656d6265722d325c6e222c22737461747573223a317d00',1579089621796104,0,1579093221796104,1579089621796061141,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,1,1579149536163610);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:21','709ac150cf09db2:j0:member-1',1,X'6f6c64206d656d6265722d310a',1579089621802293,0,1579093221802293,1579089621802221558,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','group:closed','',1,NULL,1579089622303358,86400000,1579176022303361,1579089621930427510,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:22','',1,X'6561726c790a',1579089622152526,3110400000000,4689489622152526,1579089621930990274,'closed','shell',NULL,NULL,'a90b8b4fcbcbf6a',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:23','',0,NULL,1579089622251344,3110400000000,1579176022251344,1579089622251364561,'closed','shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:24','',0,NULL,1579089622359997,3110400000000,1579176022359997,1579089622360010190,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','group:open','',0,NULL,1579089622415130,86400000,1579176022415134,1579089622415137512,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('letters','job:2','',1,X'',1579089622794747,3600000,1579093222794747,1579089622647746168,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('letters','steps:1',':j0:',1,X'6f6c64206c65747465720a',1579089622765843,0,1579093222765843,1579089622765762875,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','letter',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:25','',0,NULL,1579089622949396,3110400000000,1579176022949396,1579089622949414994,NULL,'paused',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:26','',1,X'7b226e6f7465223a226f6c6420707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089632016940,3110400000000,4689489632016940,1579089623815828131,NULL,'python','tasks.order',NULL,'38b91f7a86a804c9',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:27','',0,NULL,1579089623817765,3110400000000,1579176023817765,1579089623817785316,NULL,'python','tasks.order',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:28','',0,NULL,1579089623819782,3110400000000,1579176023819782,1579089623819802136,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:29','',0,NULL,1579089623823821,3110400000000,1579176023823821,1579089623823838938,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:30','',0,NULL,1579089623824708,3110400000000,1579176023824708,1579089623824721998,NULL,'python','tasks.approve',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:31','',0,NULL,1579089623825347,3110400000000,1579176023825347,1579089623825358192,NULL,'python','tasks.ship',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:32','',0,NULL,1579089623826171,3110400000000,1579176023826171,1579089623826183154,NULL,'python','tasks.saga',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:33','',0,NULL,1579089623827299,3110400000000,1579176023827299,1579089623827312704,NULL,'python','tasks.parent',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:34','',3,X'746865207461736b20726169736564204f534572726f723a2054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652039302c20696e2066726167696c650a202020207261697365204f534572726f722866227b6e616d657d20686173206661696c656422290a4f534572726f723a206f6c6420686173206661696c65640a',1579089632885142,3110400000000,4689489632885142,1579089623827997615,NULL,'python','tasks.fragile',NULL,'d6ee8348e5ae62b',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:35','',0,NULL,1579089623829318,3110400000000,1579176023829318,1579089623829331442,NULL,'python','tasks.fragile',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:36','',1,X'7b2261726773223a5b22616461225d2c226b7761726773223a7b7d2c227072696f72697479223a302c2272756e5f6166746572223a6e756c6c2c22656e7175657565645f6174223a22323032302d30312d31355431323a30303a32332e3832393934332b30303a3030222c22737461727465645f6174223a22323032302d30312d31355431323a30303a33392e3937383234322b30303a3030222c226b696e64223a2273686f702e7461736b732e77656c636f6d65222c227175657565223a22646a616e676f222c22617474656d707473223a312c226c6173745f617474656d707465645f6174223a22323032302d30312d31355431323a30303a33392e3937383234322b30303a3030222c22776f726b6572223a22686f73743a3238383136222c2276616c7565223a2257656c636f6d652c20616461222c2266696e69736865645f6174223a22323032302d30312d31355431323a30303a33392e3939353634392b30303a3030227d',1579089639996625,3110400000000,4689489639996625,1579089623845635653,NULL,'django','shop.tasks.welcome',NULL,'7f7395fd0903ec78',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:37','',3,X'746865207461736b207261697365642056616c75654572726f723a2054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f73686f702f7461736b732e7079222c206c696e652031392c20696e207265667573650a2020202072616973652056616c75654572726f722866226e6f74207b6e616d657d22290a56616c75654572726f723a206e6f74206576650a',1579089640020477,3110400000000,4689489640020477,1579089623849070301,NULL,'django','shop.tasks.refuse',NULL,'6eac7244a128bdcc',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:38','',0,NULL,1579089623850799,3110400000000,1579176023850799,1579089623850815772,NULL,'django','shop.tasks.welcome',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:39','',0,NULL,1579089623861285,3110400000000,1579176023861285,1579089623861303119,NULL,'django','shop.tasks.clean',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:40','',0,NULL,1579089623863037,3110400000000,1579176023863037,1579089623863050484,NULL,'django','shop.tasks.remind',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:26','38b91f7a86a804c9:j0:',1,X'7b226e6f7465223a226f6c6420707974686f6e2d646f6e65222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089632004556,0,1579093232004556,1579089632004481246,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:26','end',1,NULL,1579089632017032,0,1579093232017032,1579089632017024517,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:27','7d7a6e914100fb0c:j0:',1,X'7b226e6f7465223a226f6c6420707974686f6e2d736c656570222c22616d6f756e74223a2231322e3530222c226174223a22323031392d30352d30345430333a30323a30315a227d',1579089632038116,0,1579093232038116,1579089632038062323,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:27','7d7a6e914100fb0c:j1:',1,NULL,1579089632083787,0,1579093232083787,1579089632083726183,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176032083662);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:30','209f83dbb79bad48:j0:',1,X'226f6c6420707974686f6e2d61736b22',1579089632150261,0,1579093232150261,1579089632150197873,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ask',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:30','209f83dbb79bad48:j1:',0,NULL,1579089632240754,0,1579093232240754,1579089632240707101,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:31','538688f282a8bd13:j0:',1,X'226f6c6420707974686f6e2d7061636b22',1579089632294549,0,1579093232294549,1579089632294458149,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pack',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:31','538688f282a8bd13:j1:',0,X'707974686f6e2d7368697020686173206661696c6564004f534572726f72006e756c6c0054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652032372c20696e206469640a202020207261697365204f534572726f722866227b6e616d657d20686173206661696c656422290a4f534572726f723a20707974686f6e2d7368697020686173206661696c65640a',1579089632327030,0,1579093232327030,1579089632326954176,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ship',NULL,1,1,1579139661704029);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:32','268f5904119d1af9:j0:',3,X'6f6c6420707974686f6e2d636861726765006465636c696e6564007b22636f6465223a35317d0054726163656261636b20286d6f737420726563656e742063616c6c206c617374293a0a202046696c6520222f7372762f73716c6974652f7461736b732e7079222c206c696e652033362c20696e206465636c696e650a20202020726169736520726f77712e537465704661696c656428226465636c696e6564222c20646964286e616d65292c207b22636f6465223a2035317d290a726f77712e537465704661696c65643a206465636c696e65643a206f6c6420707974686f6e2d6368617267650a',1579089632396945,0,1579093232396945,1579089632396867308,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','charge',NULL,1,1,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:32','268f5904119d1af9:j1:',1,NULL,1579089632423901,0,1579093232423901,1579089632423828496,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176032423767);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:41','',1,X'5b226561726c79222c6e756c6c5d',1579089632907817,3110400000000,4689489632907817,1579089632658192991,NULL,'python','tasks.echo',NULL,'49bdbf89221779d9',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:42','',0,NULL,1579089632658219,3110400000000,1579176032658219,1579089632658229340,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:33','d6ee8348e5ae62b:j0:',1,X'5b34312c34325d',1579089632659368,0,1579093232659368,1579089632659350195,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','push',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:33','d6ee8348e5ae62b:j1:',0,NULL,1579089632798459,0,1579093232798459,1579089632798410198,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'a','41,42',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:40','7e2b18803de5748d:j0:',1,X'226f6c6420646a616e676f2d666972737422',1579089640179294,0,1579093240179294,1579089640179212081,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','first',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:40','7e2b18803de5748d:j1:',1,NULL,1579089640193497,0,1579093240193497,1579089640193452475,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176040193409);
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
INSERT INTO rowq_waits VALUES('rowq_jobs','3','job:2',1,1579089616024386118,1,NULL,1579089616022802,253402300799000000,NULL,'572c02c1aef99730');
INSERT INTO rowq_waits VALUES('rowq_jobs','7','job:6',1,1579089616956774342,1,NULL,1579089616955237,253402300799000000,NULL,'3e77209db0c30861');
INSERT INTO rowq_waits VALUES('rowq_jobs','15','sleep:nap',0,1579089619165080578,0,1579176019155786,0,1579176019155786,'3a9bcff62f24d374',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','16','sleep:nap',0,1579089619508757407,0,4689489619502367,0,4689489619502367,'4ebe690984dbbd17',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','17',replace('signal:go\n17','\n',char(10)),0,1579089619933834505,0,NULL,0,253402300799000000,'14459ff34199aa6',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','18','event:paid',0,1579089620364353332,0,NULL,0,253402300799000000,'42b6bb337cd0ce24',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','19','event:never',0,1579089620772209491,0,1579176020759868,0,1579176020759868,'29d39842008d143a',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','24','group:closed',1,1579089622360035268,1,NULL,1579089622358514,253402300799000000,NULL,NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','27','sleep:nap',0,1579089632105850695,0,1579176032083662,0,1579176032083662,'7d7a6e914100fb0c',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','30',replace('signal:go\n30','\n',char(10)),0,1579089632249570133,0,NULL,0,253402300799000000,'209f83dbb79bad48',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','32','sleep:nap',0,1579089632460849407,0,1579176032423767,0,1579176032423767,'268f5904119d1af9',NULL);
INSERT INTO rowq_waits VALUES('rowq_jobs','33','job:41',0,1579089632864650958,1579089632658192991,NULL,0,253402300799000000,'d6ee8348e5ae62b','49bdbf89221779d9');
INSERT INTO rowq_waits VALUES('rowq_jobs','33','job:42',0,1579089632864650958,1579089632658229340,NULL,0,253402300799000000,'d6ee8348e5ae62b','2790a5aca3febfc3');
INSERT INTO rowq_waits VALUES('rowq_jobs','40','sleep:nap',0,1579089640229278259,0,1579176040193409,0,1579176040193409,'7e2b18803de5748d',NULL);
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
INSERT INTO rowq_sweeps VALUES('rowq_jobs',1579089640119849,9223372036854775807);
CREATE TABLE IF NOT EXISTS "rowq_dead_letters" (
    table_name text COLLATE NOCASE NOT NULL,
    name text NOT NULL,
    is_table integer NOT NULL,
    PRIMARY KEY (table_name, name, is_table)
);
INSERT INTO rowq_dead_letters VALUES('rowq_jobs','failed',0);
INSERT INTO rowq_dead_letters VALUES('rowq_jobs','handled',0);
INSERT INTO rowq_dead_letters VALUES('letters','dead_letters',1);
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
INSERT INTO django_migrations VALUES(1,'rowq','0001_baseline','2020-01-15 12:00:15.424643');
CREATE TABLE letters (id integer PRIMARY KEY AUTOINCREMENT, attempt integer NOT NULL, due_at text NOT NULL, locked_until text, headers text NOT NULL, payload text NOT NULL);
CREATE TABLE dead_letters (id integer PRIMARY KEY AUTOINCREMENT, attempt integer NOT NULL, due_at text NOT NULL, locked_until text, headers text NOT NULL, payload text NOT NULL);
INSERT INTO dead_letters VALUES(1,2,'2020-01-15 12:00:22.597903',NULL,'{}','rowq step --backoff 1d..1d letter -- ./did letter  >letter; [ "$ERA" = new ]');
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
