-- A SQLite database that rowq 0.11.0 has written; see fill_version_0_11.sh.
BEGIN TRANSACTION;
CREATE TABLE "rowq_counters" (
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
    PRIMARY KEY (table_name, minute_ms, queue)
);
INSERT INTO "rowq_counters" VALUES('rowq_jobs',1798849200000,'default',3,1,1,1,3,1328,608);
CREATE TABLE "rowq_history" (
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
    PRIMARY KEY (table_name, ended_us, writer)
);
INSERT INTO "rowq_history" VALUES(1798849233737489,1624769153,0,'rowq_jobs','4','expired','default',NULL,NULL,NULL,'host:10575',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686F206C617465');
INSERT INTO "rowq_history" VALUES(1798849233807597,1624769153,1,'rowq_jobs','1','succeeded','default',NULL,NULL,NULL,'host:10575',0,68740,592750,NULL,NULL,NULL,NULL,X'726F77712073746570206772656574202D2D206563686F20646F6E65');
INSERT INTO "rowq_history" VALUES(1798849233876472,1624769153,1,'rowq_jobs','2','dead','default',NULL,NULL,NULL,'host:10575',0,61809,607583,NULL,'exit status 1',NULL,NULL,X'726F7771207374657020636861726765202D2D206563686F20706169643B2074657374202D65206669786564');
INSERT INTO "rowq_history" VALUES(1798849234127296,251663243,0,'rowq_jobs','5','cancelled','default',NULL,NULL,NULL,'host:10613',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686F20726564726976656E');
INSERT INTO "rowq_history" VALUES(1798849234613595,734544329,1,'rowq_jobs','8','failed','default',NULL,NULL,NULL,'host:10633',0,7585,126991,NULL,'exit status 1',NULL,NULL,X'74657374202D65206669786564202626206563686F2072657472696564207C7C207B206B696C6C2024505049443B206578697420313B207D');
CREATE TABLE "rowq_jobs" (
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
INSERT INTO "rowq_jobs" VALUES(1,'default',NULL,NULL,0,'2027-01-02 00:20:33.146000',2,NULL,NULL,NULL,'2027-01-02 00:20:33.807835',NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','rowq step greet -- echo done','2027-01-02 00:20:33.146000');
INSERT INTO "rowq_jobs" VALUES(2,'default',NULL,NULL,0,'2027-01-02 00:20:33.207000',1,NULL,NULL,NULL,NULL,'2027-01-02 00:20:33.876546','[{"attempt":1,"message":"exit status 1","time":"2027-01-02 00:20:33.876276Z","worker":"host:10575"}]','{"rowq_workflow":{"keep_ms":86400000}}','rowq step charge -- echo paid; test -e fixed','2027-01-02 00:20:33.207000');
INSERT INTO "rowq_jobs" VALUES(3,'default',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2027-01-02 00:20:33.883687','[{"message":"its parent job 2 is dead","time":"2027-01-02 00:20:33.881183Z","worker":"host:10575"}]','{"rowq_workflow":{"keep_ms":86400000,"after":true}}','echo revived','2027-01-02 00:20:33.280000');
INSERT INTO "rowq_jobs" VALUES(4,'default',NULL,NULL,0,'2027-01-02 00:20:33.457000',1,NULL,NULL,NULL,NULL,'2027-01-02 00:20:33.748124','[{"message":"expired before it started","time":"2027-01-02 00:20:33.737489Z","worker":"host:10575"}]','{"rowq_workflow":{"keep_ms":86400000,"expires_at":"2027-01-02 00:20:33.455045","table":"rowq_jobs"}}','echo late','2027-01-02 00:20:33.457000');
INSERT INTO "rowq_jobs" VALUES(5,'default',NULL,NULL,0,'2027-01-02 00:20:33.974000',1,NULL,NULL,NULL,NULL,'2027-01-02 00:20:34.127296','[{"message":"cancelled by an operator","time":"2027-01-02 00:20:34.127296Z","worker":"host:10613"}]','{"rowq_workflow":{"keep_ms":86400000}}','echo redriven','2027-01-02 00:20:33.974000');
INSERT INTO "rowq_jobs" VALUES(6,'default',NULL,NULL,0,'2125-07-27 00:20:34.203894',1,NULL,'k',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','echo scheduled','2027-01-02 00:20:34.307000');
INSERT INTO "rowq_jobs" VALUES(7,'default',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000,"after":true}}','echo dependent','2027-01-02 00:20:34.388000');
INSERT INTO "rowq_jobs" VALUES(8,'default',NULL,NULL,0,'2114-04-10 03:44:43.408613',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","time":"2027-01-02 00:20:34.613466Z","worker":"host:10633"}]','{"rowq_workflow":{"keep_ms":86400000}}','test -e fixed && echo retried || { kill $PPID; exit 1; }','2027-01-02 00:20:34.479000');
INSERT INTO "rowq_jobs" VALUES(9,'default',NULL,NULL,0,'2027-01-02 00:20:34.826000',2,'2027-01-02 00:20:36.926712','d',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','test -e fixed || { kill -9 $PPID; sleep 9; }; echo crashed','2027-01-02 00:20:34.826000');
INSERT INTO "rowq_jobs" VALUES(10,'default',NULL,NULL,0,'2027-01-02 00:20:35.079000',1,NULL,'d',1,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','echo deferred','2027-01-02 00:20:35.079000');
INSERT INTO "rowq_jobs" VALUES(11,'default',NULL,NULL,0,'2027-01-02 00:20:35.283000',1,NULL,'w',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','echo due','2027-01-02 00:20:35.283000');
CREATE TABLE "rowq_limit_usage" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    bucket bigint NOT NULL,
    version bigint NOT NULL,
    refilled_us bigint NOT NULL,
    shares text NOT NULL,
    expires_us bigint NOT NULL,
    PRIMARY KEY (table_name, queue, bucket)
);
CREATE TABLE "rowq_limits" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    per_key integer NOT NULL,
    concurrency bigint,
    rate_jobs bigint,
    rate_period_ms bigint,
    burst bigint,
    declared text,
    PRIMARY KEY (table_name, queue, per_key)
);
INSERT INTO "rowq_limits" VALUES('rowq_jobs','declared',0,NULL,5,60000,NULL,'0 5/m 0');
INSERT INTO "rowq_limits" VALUES('rowq_jobs','overridden',0,2,NULL,NULL,NULL,'20 0 0');
CREATE TABLE "rowq_migrations" (
    version integer NOT NULL PRIMARY KEY,
    applied_at text NOT NULL DEFAULT CURRENT_TIMESTAMP
);
INSERT INTO "rowq_migrations" VALUES(1,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(2,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(3,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(4,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(5,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(6,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(7,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(8,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(9,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(10,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(11,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(12,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(13,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(14,'2027-01-02 00:20:33');
INSERT INTO "rowq_migrations" VALUES(15,'2027-01-02 00:20:33');
CREATE TABLE "rowq_pauses" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    paused_ms bigint NOT NULL,
    PRIMARY KEY (table_name, queue)
);
INSERT INTO "rowq_pauses" VALUES('rowq_jobs','paused',1798849235357);
CREATE TABLE "rowq_promises" (
    table_name text COLLATE NOCASE NOT NULL,
    scope text NOT NULL,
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
    PRIMARY KEY (scope, name, table_name)
);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:1','',1,X'646F6E650A',1798849233807504,86400000,1798935633807504,1798849233146328800,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:2','',3,X'65786974207374617475732031',1798849233876409,86400000,1798935633876409,1798849233207669808,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:3','',3,X'69747320706172656E74206A6F6220322069732064656164',1798849233883713,86400000,1798935633883713,1798849233281177553,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:4','',6,X'65787069726564206265666F72652069742073746172746564',1798849233748139,86400000,1798935633748139,1798849233457500312,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','steps:1','12246d239f2a4e68:s0:greet',1,X'646F6E650A',1798849233801912,0,1798852833801912,1798849233801856675,NULL,NULL,'2ceffafd2f0bccb0','1798849233798224994 0 0 0');
INSERT INTO "rowq_promises" VALUES('rowq_jobs','steps:1','end',1,NULL,1798849233807578,0,1798852833807578,1798849233807570327,NULL,NULL,NULL,'0 0 0 0');
INSERT INTO "rowq_promises" VALUES('rowq_jobs','steps:2','5cabb62307ddd67f:s0:charge',1,X'706169640A',1798849233866325,0,1798852833866325,1798849233866274312,NULL,NULL,'4459e486cc80ff69','1798849233864334793 0 0 0');
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:5','',4,X'63616E63656C6C656420627920616E206F70657261746F72',1798849234127296,86400000,1798935634127296,1798849233975118117,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:6','',0,NULL,1798849234307281,86400000,1798935634307281,1798849234307302915,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:7','',0,NULL,1798849234389432,86400000,1798935634389432,1798849234389441400,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:8','',0,NULL,1798849234479837,86400000,1798935634479837,1798849234479861922,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:9','',0,NULL,1798849234826835,86400000,1798935634826835,1798849234826861761,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:10','',0,NULL,1798849235079110,86400000,1798935635079110,1798849235079122090,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:11','',0,NULL,1798849235285071,86400000,1798935635285071,1798849235285093000,NULL,'default',NULL,NULL);
CREATE TABLE "rowq_requests" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    job_id text NOT NULL,
    action text NOT NULL,
    fingerprint bigint NOT NULL,
    requested_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
INSERT INTO "rowq_requests" VALUES('rowq_jobs','zm01a2d3c5-07e2-7d30-9db3-19d514ce14c8-1','56989b20ba242b56','maintain',0,1798849234936);
INSERT INTO "rowq_requests" VALUES('rowq_jobs','z0-14bf401b03eb992e','0 0 0 0 paused','set pause',1798849235357,1798849235357);
INSERT INTO "rowq_requests" VALUES('rowq_jobs','z0-5333b3d2370eda22','0 0 0 0 resumed','ended pause',1798849235705,1798849235705);
INSERT INTO "rowq_requests" VALUES('rowq_jobs','zh-6ec4b3b53df6593b','{"queue":"secret","payload_bytes":0}','history',1798849235857,1798849235857);
INSERT INTO "rowq_requests" VALUES('/rowq_jobs','491deb9e43a436c1','1798849236003001 0 0 0 0 1835395200000 1835395200000 1835395200000','schedule',0,1798849236088);
INSERT INTO "rowq_requests" VALUES('rowq_jobs','z1-6a3e7b8395d335c4','0 5 60000 0 declared','set limit',1798849236151,1798849236151);
INSERT INTO "rowq_requests" VALUES('rowq_jobs','z1-52ab7e3348176148','2 0 0 0 overridden','set limit',1798849236412,1798849236412);
CREATE TABLE "rowq_schedules" (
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
    PRIMARY KEY (table_name, name),
    UNIQUE (table_name, next_ms, name)
);
INSERT INTO "rowq_schedules" VALUES('rowq_jobs','added',1798849236003001,NULL,'{"cron":"0 0 29 2 *","max_missed":100,"missed":"one","overlap":"allow","queue":"other","time_zone":"UTC"}',X'78',NULL,NULL,NULL,NULL);
INSERT INTO "rowq_schedules" VALUES('rowq_jobs','declared',1798849236191000,1835395200000,'{"cron":"0 0 29 2 *","declared":true,"max_missed":100,"missed":"one","overlap":"allow","queue":"other","time_zone":"UTC"}',X'',NULL,NULL,NULL,NULL);
CREATE TABLE "rowq_tables" (
    table_name text COLLATE NOCASE NOT NULL PRIMARY KEY,
    claim text NOT NULL,
    lock_key text,
    fifo_order text
);
INSERT INTO "rowq_tables" VALUES('rowq_jobs','lease+format-2',NULL,NULL);
CREATE TABLE "rowq_unique_keys" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    unique_key text NOT NULL,
    revision bigint NOT NULL DEFAULT 0,
    job_id text,
    job_fingerprint bigint NOT NULL DEFAULT 0,
    next_id text,
    next_fingerprint bigint NOT NULL DEFAULT 0,
    next_due_us bigint NOT NULL DEFAULT 0,
    held_until_us bigint NOT NULL DEFAULT 0,
    window_end_us bigint NOT NULL DEFAULT 0,
    check_us bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (unique_key, queue, table_name)
);
INSERT INTO "rowq_unique_keys" VALUES('rowq_jobs','default','w',0,'11',0,NULL,0,0,0,1824769235284021,1824769235284021);
CREATE TABLE "rowq_waits" (
    table_name text COLLATE NOCASE NOT NULL,
    job_id text NOT NULL,
    scope text NOT NULL,
    relation integer NOT NULL,
    ticket bigint NOT NULL,
    ordinal bigint NOT NULL,
    until_us bigint,
    due_us bigint NOT NULL,
    check_us bigint NOT NULL,
    PRIMARY KEY (job_id, scope, relation, table_name)
);
INSERT INTO "rowq_waits" VALUES('rowq_jobs','3','job:2',1,1798849233281194552,1,NULL,1798849233272495,253402300799000000);
INSERT INTO "rowq_waits" VALUES('rowq_jobs','7','job:6',1,1798849234389456439,1,NULL,1798849234388183,253402300799000000);
CREATE TABLE "rowq_wakeups" (
    table_name text COLLATE NOCASE NOT NULL,
    due_us bigint NOT NULL,
    id text NOT NULL,
    subjects blob NOT NULL,
    PRIMARY KEY (table_name, due_us, id)
);
INSERT INTO "rowq_wakeups" VALUES('rowq_jobs',-1,'sweep',X'313739383834393233333732313737312039323233333732303336383534373735383037');
CREATE TABLE "rowq_workers" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    name text NOT NULL,
    version text NOT NULL,
    status text NOT NULL,
    heartbeat_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
INSERT INTO "rowq_workers" VALUES('rowq_jobs','01a2d3c5-07e2-7d30-9db3-19d514ce14c8','host:10657','0.11.0','{"age_ms":13,"format":2,"stopping":false,"subscriptions":[{"queue":"default","workers":1}]}',1798849234935);
CREATE INDEX "rowq_jobs_claim_pending" ON "rowq_jobs" ("queue", "priority", "retry_after", "id") WHERE "processed_at" IS NULL AND "failed_at" IS NULL;
CREATE INDEX "rowq_jobs_keyed" ON "rowq_jobs" ("queue", "partition_key", "priority", "retry_after", "id") WHERE "processed_at" IS NULL AND "failed_at" IS NULL AND "partition_key" IS NOT NULL;
CREATE INDEX "rowq_jobs_dead" ON "rowq_jobs" ("queue", "id") WHERE "failed_at" IS NOT NULL;
CREATE UNIQUE INDEX "rowq_jobs_unique_key" ON "rowq_jobs" ("unique_slot", "unique_key", "queue") WHERE "unique_slot" IS NOT NULL;
CREATE INDEX "rowq_unique_keys_job_id" ON rowq_unique_keys (job_id);
CREATE INDEX "rowq_unique_keys_check_us" ON rowq_unique_keys (check_us);
CREATE INDEX "rowq_promises_job_group" ON rowq_promises (job_group, state, ordinal) WHERE job_group IS NOT NULL;
CREATE INDEX "rowq_promises_check_us" ON rowq_promises (table_name, check_us);
CREATE INDEX "rowq_waits_scope" ON rowq_waits (scope);
CREATE INDEX "rowq_waits_ticket" ON rowq_waits (table_name, ticket) WHERE ticket > 0;
CREATE INDEX "rowq_waits_check_us" ON rowq_waits (table_name, check_us);
CREATE INDEX "rowq_history_job_id" ON rowq_history (job_id, ended_us, writer);
CREATE INDEX "rowq_history_kind" ON rowq_history (kind, ended_us, writer) WHERE kind IS NOT NULL;
CREATE INDEX "rowq_history_outcome" ON rowq_history (outcome, ended_us, writer) WHERE outcome <> 'succeeded';
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('rowq_jobs',11);
COMMIT;
