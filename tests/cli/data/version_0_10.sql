-- A SQLite database as rowq 0.10 leaves it. Each payload is a script.
-- Job 1 waits for an event, and job 4 for job 1. Job 3 has died with its parent, job 2. Job 7 is deferred
-- behind job 6. Job 5 is cancelled, which neither its promise nor its dependent, job 8, has noticed.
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
CREATE TABLE "rowq_jobs" (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    queue TEXT NOT NULL DEFAULT 'default',
    kind TEXT,
    priority INTEGER NOT NULL DEFAULT 0,
    retry_after TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now')),
    attempt INTEGER NOT NULL DEFAULT 1,
    locked_until TEXT,
    unique_key text,
    unique_slot bigint,
    failed_at TEXT,
    errors TEXT,
    headers TEXT NOT NULL DEFAULT '{}',
    payload TEXT NOT NULL,
    created_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now'))
);
INSERT INTO "rowq_jobs" VALUES(1,'default',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,'k',0,NULL,NULL,'{"rowq_workflow":{"keep_ms":3153600000000}}','rowq step s -- echo first; rowq job wait-for-event go','2026-12-29 22:22:00.553000');
INSERT INTO "rowq_jobs" VALUES(2,'default',NULL,0,'2020-12-29 22:22:00.697000',1,NULL,NULL,NULL,'2026-12-29 22:22:01.708083','[{"attempt":1,"message":"exit status 65","time":"2026-12-29 22:22:01.707921Z","worker":"host:1"}]','{"rowq_workflow":{"keep_ms":3153600000000}}','test -e fixed || exit 65','2026-12-29 22:22:00.697000');
INSERT INTO "rowq_jobs" VALUES(3,'default',NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,'2026-12-29 22:22:01.730684','[{"message":"its parent job 2 is dead","time":"2026-12-29 22:22:01.730524Z","worker":"host:1"}]','{"rowq_workflow":{"keep_ms":3153600000000,"after":true}}','echo revived','2026-12-29 22:22:00.842000');
INSERT INTO "rowq_jobs" VALUES(4,'default',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3153600000000,"after":true}}','echo dependent','2026-12-29 22:22:00.981000');
INSERT INTO "rowq_jobs" VALUES(5,'default',NULL,0,'2020-12-29 23:22:01.130409',1,NULL,NULL,NULL,'2026-12-29 22:22:07.709378','[{"message":"cancelled by an operator","time":"2026-12-29 22:22:07.709378Z","worker":"host:1"}]','{"rowq_workflow":{"keep_ms":3153600000000}}','echo redriven','2026-12-29 22:22:01.130000');
INSERT INTO "rowq_jobs" VALUES(6,'default',NULL,0,'2125-07-23 22:22:01.910644',1,NULL,'d',0,NULL,NULL,'{"rowq_workflow":{"keep_ms":3153600000000}}','rowq push -q --keep-result 36500d --unique d --on-conflict follow "echo deferred"; echo snooze 36000d >$ROWQ_OUTCOME','2026-12-29 22:22:01.271000');
INSERT INTO "rowq_jobs" VALUES(7,'default',NULL,0,'2020-12-29 22:22:01.884000',1,NULL,'d',1,NULL,NULL,'{"rowq_workflow":{"keep_ms":3153600000000}}','echo deferred','2026-12-29 22:22:01.884000');
INSERT INTO "rowq_jobs" VALUES(8,'default',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":3153600000000,"after":true}}','echo cleanup','2026-12-29 22:22:07.609000');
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
CREATE TABLE "rowq_migrations" (
    version integer NOT NULL PRIMARY KEY,
    applied_at text NOT NULL DEFAULT CURRENT_TIMESTAMP
);
INSERT INTO "rowq_migrations" VALUES(1,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(2,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(3,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(4,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(5,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(6,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(7,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(8,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(9,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(10,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(11,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(12,'2026-12-29 22:22:00');
INSERT INTO "rowq_migrations" VALUES(13,'2026-12-29 22:22:00');
CREATE TABLE "rowq_pauses" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    paused_ms bigint NOT NULL,
    PRIMARY KEY (table_name, queue)
);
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
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:1','',0,NULL,1598582920553106,3153600000000,1598669320553106,1598582920553118627,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:2','',3,X'6578697420737461747573203635',1598582921708004,3153600000000,4952182921708004,1598582920698086309,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:3','',3,X'69747320706172656E74206A6F6220322069732064656164',1598582921738991,3153600000000,4952182921738991,1598582920842532874,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:4','',0,NULL,1598582920982435,3153600000000,1598669320982435,1598582920982445605,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:5','',0,NULL,1598582921130854,3153600000000,1598669321130854,1598582921130869513,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:6','',0,NULL,1598582921271400,3153600000000,1598669321271400,1598582921271415377,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','steps:1','2a4f8f44b61956da:s0:s',1,X'66697273740A',1598582921597668,0,1598586521597668,1598582921597674663,NULL,NULL,NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:7','',0,NULL,1598582921884309,3153600000000,1598669321884309,1598582921884325314,NULL,'default',NULL,NULL);
INSERT INTO "rowq_promises" VALUES('rowq_jobs','job:8','',0,NULL,1598582927613919,3153600000000,1598669327613919,1598582927613933567,NULL,'default',NULL,NULL);
CREATE TABLE "rowq_requests" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    job_id text NOT NULL,
    action text NOT NULL,
    fingerprint bigint NOT NULL,
    requested_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
CREATE TABLE "rowq_run_stats" (
    table_name text COLLATE NOCASE NOT NULL,
    minute_ms bigint NOT NULL,
    queue text NOT NULL,
    kind text NOT NULL,
    runs bigint NOT NULL,
    failed bigint NOT NULL,
    total_run_us bigint NOT NULL,
    max_run_us bigint NOT NULL,
    PRIMARY KEY (table_name, minute_ms, queue, kind)
);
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
CREATE TABLE "rowq_tables" (
    table_name text COLLATE NOCASE NOT NULL PRIMARY KEY,
    claim text NOT NULL,
    lock_key text,
    fifo_order text
);
INSERT INTO "rowq_tables" VALUES('rowq_jobs','lease+unique-keys',NULL,NULL);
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
INSERT INTO "rowq_waits" VALUES('rowq_jobs','3','job:2',1,1598582920842546271,1,NULL,1598582920828705,1598586520842547);
INSERT INTO "rowq_waits" VALUES('rowq_jobs','4','job:1',1,1598582920982460067,1,NULL,1598582920979576,1598586520982460);
INSERT INTO "rowq_waits" VALUES('rowq_jobs','1','event:go',0,1598582921671380357,0,NULL,0,1598586521671398);
INSERT INTO "rowq_waits" VALUES('rowq_jobs','8','job:5',2,1598582927613949078,1,NULL,1598582927608972,1598586527613950);
CREATE TABLE "rowq_workers" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    name text NOT NULL,
    version text NOT NULL,
    status text NOT NULL,
    heartbeat_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
CREATE INDEX "rowq_jobs_claim_pending" ON "rowq_jobs" ("queue", "priority", "retry_after", "id") WHERE "failed_at" IS NULL;
CREATE INDEX "rowq_jobs_dead" ON "rowq_jobs" ("queue", "id") WHERE "failed_at" IS NOT NULL;
CREATE UNIQUE INDEX "rowq_jobs_unique_key" ON "rowq_jobs" ("unique_slot", "unique_key", "queue") WHERE "unique_slot" IS NOT NULL;
CREATE INDEX "rowq_unique_keys_job_id" ON rowq_unique_keys (job_id);
CREATE INDEX "rowq_unique_keys_check_us" ON rowq_unique_keys (check_us);
CREATE INDEX "rowq_promises_job_group" ON rowq_promises (job_group, state, ordinal) WHERE job_group IS NOT NULL;
CREATE INDEX "rowq_promises_check_us" ON rowq_promises (table_name, check_us);
CREATE INDEX "rowq_waits_scope" ON rowq_waits (scope);
CREATE INDEX "rowq_waits_ticket" ON rowq_waits (table_name, ticket) WHERE ticket > 0;
CREATE INDEX "rowq_waits_check_us" ON rowq_waits (table_name, check_us);
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('rowq_jobs',8);
COMMIT;
