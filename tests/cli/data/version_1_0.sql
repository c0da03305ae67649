-- A SQLite database in the stored format of rowq 1.0; see fill_version_1_0.sh. Never change this file.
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
INSERT INTO rowq_jobs VALUES(1,'default',NULL,NULL,0,'2027-01-02 17:20:10.505000',2,NULL,NULL,NULL,'2027-01-02 17:20:11.178229',NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','rowq step greet -- echo done','2027-01-02 17:20:10.505000');
INSERT INTO rowq_jobs VALUES(2,'default',NULL,NULL,0,'2027-01-02 17:20:10.667000',1,NULL,NULL,NULL,NULL,'2027-01-02 17:20:11.291631','[{"attempt":1,"message":"exit status 1","time":"2027-01-02 17:20:11.291334Z","worker":"host:14268"}]','{"rowq_workflow":{"keep_ms":86400000}}','rowq step charge -- echo paid; test -e fixed','2027-01-02 17:20:10.667000');
INSERT INTO rowq_jobs VALUES(3,'default',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2027-01-02 17:20:11.297556','[{"message":"its parent job 2 is dead","time":"2027-01-02 17:20:11.295139Z","worker":"host:14268"}]','{"rowq_workflow":{"keep_ms":86400000,"after":true}}','echo revived','2027-01-02 17:20:10.789000');
INSERT INTO rowq_jobs VALUES(4,'default',NULL,NULL,0,'2027-01-02 17:20:10.918000',1,NULL,NULL,NULL,NULL,'2027-01-02 17:20:11.110435','[{"message":"expired before it started","time":"2027-01-02 17:20:11.102242Z","worker":"host:14268"}]','{"rowq_workflow":{"keep_ms":86400000,"expires_at":"2027-01-02 17:20:10.918263","table":"rowq_jobs"}}','echo late','2027-01-02 17:20:10.918000');
INSERT INTO rowq_jobs VALUES(5,'default',NULL,NULL,0,'2027-01-02 17:20:11.446000',1,NULL,NULL,NULL,NULL,'2027-01-02 17:20:11.534678','[{"message":"cancelled by an operator","time":"2027-01-02 17:20:11.534678Z","worker":"host:14300"}]','{"rowq_workflow":{"keep_ms":86400000}}','echo redriven','2027-01-02 17:20:11.446000');
INSERT INTO rowq_jobs VALUES(6,'default',NULL,NULL,0,'2125-07-27 17:20:11.683759',1,NULL,'k',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','echo scheduled','2027-01-02 17:20:11.684000');
INSERT INTO rowq_jobs VALUES(7,'default',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000,"after":true}}','echo dependent','2027-01-02 17:20:11.810000');
INSERT INTO rowq_jobs VALUES(8,'default',NULL,NULL,0,'2096-06-24 13:41:17.626440',2,NULL,NULL,NULL,NULL,NULL,'[{"attempt":1,"message":"exit status 1","time":"2027-01-02 17:20:12.138109Z","worker":"host:14312"}]','{"rowq_workflow":{"keep_ms":86400000}}','test -e fixed && echo retried || { kill $PPID; exit 1; }','2027-01-02 17:20:11.938000');
INSERT INTO rowq_jobs VALUES(9,'default',NULL,NULL,0,'2027-01-02 17:20:12.256000',2,'2027-01-02 17:20:14.340671','d',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','test -e fixed || { kill -9 $PPID; sleep 9; }; echo crashed','2027-01-02 17:20:12.256000');
INSERT INTO rowq_jobs VALUES(10,'default',NULL,NULL,0,'2027-01-02 17:20:12.538000',1,NULL,'d',1,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','echo deferred','2027-01-02 17:20:12.538000');
INSERT INTO rowq_jobs VALUES(11,'default',NULL,NULL,0,'2027-01-02 17:20:12.676000',1,NULL,'w',0,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','echo due','2027-01-02 17:20:12.676000');
INSERT INTO rowq_jobs VALUES(12,'steps',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{"rowq_workflow":{"keep_ms":86400000}}','rowq step first -- sh -c "test -e fixed || echo stored"; rowq job wait-for-signal go; echo','2027-01-02 17:20:13.770000');
CREATE TABLE IF NOT EXISTS "rowq_migrations" (
    schema_version integer NOT NULL,
    applied_at text NOT NULL DEFAULT CURRENT_TIMESTAMP,
    compatible_since integer NOT NULL DEFAULT 1,
    PRIMARY KEY (schema_version)
);
INSERT INTO rowq_migrations VALUES(1,'2027-01-02 17:20:10',1);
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
INSERT INTO rowq_pauses VALUES('rowq_jobs','paused',1798910412783,1);
INSERT INTO rowq_pauses VALUES('rowq_jobs','resumed',1798910412976,0);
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
INSERT INTO rowq_workers VALUES('rowq_jobs','01a2d76a-8630-70e0-83b4-c2b76249bab3','host:14333','1.0.0-rc.1','{"age_ms":7,"stopping":false,"subscriptions":[{"queue":"default","workers":1}]}',1798910412347);
CREATE TABLE IF NOT EXISTS "rowq_maintenance_leases" (
    table_name text COLLATE NOCASE NOT NULL,
    id text NOT NULL,
    profile text NOT NULL,
    renewed_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
);
INSERT INTO rowq_maintenance_leases VALUES('rowq_jobs','01a2d76a-8630-70e0-83b4-c2b76249bab3-1','56989b20ba242b56',1798910412354);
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
INSERT INTO rowq_counters VALUES('rowq_jobs',1798910400000,'default',3,1,1,1,3,1289,589,0);
INSERT INTO rowq_counters VALUES('rowq_jobs',1798910400000,'steps',1,0,0,0,1,272,272,0);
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
INSERT INTO rowq_limits VALUES('rowq_jobs','declared',0,NULL,5,60000,NULL,'62b06975f4cb5ffe',1798910413444);
INSERT INTO rowq_limits VALUES('rowq_jobs','overridden',0,2,NULL,NULL,NULL,NULL,1798910413654);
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
INSERT INTO rowq_schedules VALUES('rowq_jobs','added',1798910413163001,NULL,'{"cron":"0 0 29 2 *","max_missed":100,"missed":"one","overlap":"allow","queue":"other","time_zone":"UTC"}',X'78',NULL,NULL,NULL,NULL,'0 0 0 0 1835395200000 1835395200000 1835395200000',NULL,0);
INSERT INTO rowq_schedules VALUES('rowq_jobs','declared',1798910413452000,1835395200000,'{"cron":"0 0 29 2 *","max_missed":100,"missed":"one","overlap":"allow","queue":"other","time_zone":"UTC"}',X'',NULL,NULL,NULL,NULL,NULL,'57cb9320cf6c74a2',0);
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
INSERT INTO rowq_history VALUES(1798910411115901,603286471,0,'rowq_jobs','4','expired','default',NULL,NULL,NULL,'host:14268',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f206c617465','4e89ab5d08d6dc3');
INSERT INTO rowq_history VALUES(1798910411178133,603286471,1,'rowq_jobs','1','succeeded','default',NULL,NULL,NULL,'host:14268',0,83759,589210,NULL,NULL,NULL,NULL,X'726f77712073746570206772656574202d2d206563686f20646f6e65','13c126de357fe564');
INSERT INTO rowq_history VALUES(1798910411291563,603286471,1,'rowq_jobs','2','dead','default',NULL,NULL,NULL,'host:14268',0,104519,519929,NULL,'exit status 1',NULL,NULL,X'726f7771207374657020636861726765202d2d206563686f20706169643b2074657374202d65206669786564','4d6475935088d728');
INSERT INTO rowq_history VALUES(1798910411297874,603286471,0,'rowq_jobs','3','dead','default',NULL,NULL,NULL,'host:14268',0,NULL,NULL,NULL,'its parent job 2 is dead',NULL,NULL,X'6563686f2072657669766564','64c0fd02d2e2e742');
INSERT INTO rowq_history VALUES(1798910411534678,43417775,0,'rowq_jobs','5','cancelled','default',NULL,NULL,NULL,'host:14300',0,NULL,NULL,NULL,NULL,NULL,NULL,X'6563686f20726564726976656e','692ef210fb94b2b1');
INSERT INTO rowq_history VALUES(1798910412138297,354201377,1,'rowq_jobs','8','failed','default',NULL,NULL,NULL,'host:14312',0,20775,179505,NULL,'exit status 1',NULL,NULL,X'74657374202d65206669786564202626206563686f2072657472696564207c7c207b206b696c6c2024505049443b206578697420313b207d','70afed964afe8702');
INSERT INTO rowq_history VALUES(1798910414214973,1595905329,1,'rowq_jobs','12','suspended','steps',NULL,NULL,NULL,'host:14397',0,172243,272493,NULL,NULL,NULL,NULL,X'726f77712073746570206669727374202d2d207368202d63202274657374202d65206669786564207c7c206563686f2073746f726564223b20726f7771206a6f6220776169742d666f722d7369676e616c20676f3b206563686f','1f3974ced8fc27a8');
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
INSERT INTO rowq_unique_windows VALUES('rowq_jobs','default','w','11',1824830412676669);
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
INSERT INTO rowq_promises VALUES('rowq_jobs','job:1','',1,X'646f6e650a',1798910411177985,86400000,1798996811177985,1798910410505672959,NULL,'default',NULL,NULL,'13c126de357fe564',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:2','',3,X'65786974207374617475732031',1798910411291490,86400000,1798996811291490,1798910410667791991,NULL,'default',NULL,NULL,'4d6475935088d728',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:3','',3,X'69747320706172656e74206a6f6220322069732064656164',1798910411297571,86400000,1798996811297571,1798910410790900310,NULL,'default',NULL,NULL,'64c0fd02d2e2e742',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:4','',6,X'65787069726564206265666f72652069742073746172746564',1798910411110487,86400000,1798996811110487,1798910410918433034,NULL,'default',NULL,NULL,'4e89ab5d08d6dc3',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','13c126de357fe564:j0:',1,X'646f6e650a',1798910411170234,0,1798914011170234,1798910411170176944,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','greet',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:1','end',1,NULL,1798910411178099,0,1798914011178099,1798910411178090880,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:2','4d6475935088d728:j0:',1,X'706169640a',1798910411282782,0,1798914011282782,1798910411282706102,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','charge',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:5','',4,X'63616e63656c6c656420627920616e206f70657261746f72',1798910411534678,86400000,1798996811534678,1798910411447134966,NULL,'default',NULL,NULL,'692ef210fb94b2b1',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:6','',0,NULL,1798910411684112,86400000,1798996811684112,1798910411684129504,NULL,'default',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:7','',0,NULL,1798910411811786,86400000,1798996811811786,1798910411811803442,NULL,'default',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:8','',0,NULL,1798910411938867,86400000,1798996811938867,1798910411938907197,NULL,'default',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:9','',0,NULL,1798910412256346,86400000,1798996812256346,1798910412256359489,NULL,'default',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:10','',0,NULL,1798910412538642,86400000,1798996812538642,1798910412538662340,NULL,'default',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:11','',0,NULL,1798910412676717,86400000,1798996812676717,1798910412676737851,NULL,'default',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','job:12','',0,NULL,1798910413770416,86400000,1798996813770416,1798910413770459754,NULL,'steps',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:12','1f3974ced8fc27a8:j0:',1,X'73746f7265640a',1798910414152571,0,1798914014152571,1798910414152511253,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','first',NULL,1,NULL,NULL);
INSERT INTO rowq_promises VALUES('rowq_jobs','steps:12','1f3974ced8fc27a8:j1:',0,NULL,1798910414207281,0,1798914014207281,1798910414207243885,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL);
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
INSERT INTO rowq_waits VALUES('rowq_jobs','3','job:2',1,1798910410790930519,1,NULL,1798910410788943,253402300799000000,NULL,'4d6475935088d728');
INSERT INTO rowq_waits VALUES('rowq_jobs','7','job:6',1,1798910411811838885,1,NULL,1798910411809677,253402300799000000,NULL,'24770d895a414d0a');
INSERT INTO rowq_waits VALUES('rowq_jobs','12',replace('signal:go\n12','\n',char(10)),0,1798910414214935424,0,NULL,0,253402300799000000,'1f3974ced8fc27a8',NULL);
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
INSERT INTO rowq_sweeps VALUES('rowq_jobs',1798910411091956,9223372036854775807);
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
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('rowq_jobs',12);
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
