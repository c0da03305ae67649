-- init, lease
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
    failed_at TEXT,
    errors TEXT,
    headers TEXT NOT NULL DEFAULT '{}',
    payload TEXT NOT NULL,
    created_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now'))
);

-- init, lease
CREATE INDEX IF NOT EXISTS "rowq_jobs_claim_pending" ON "rowq_jobs" ("queue", "priority",
    "retry_after", "id") WHERE "failed_at" IS NULL;

-- init, lease
CREATE INDEX IF NOT EXISTS "rowq_jobs_keyed" ON "rowq_jobs" ("queue", "partition_key", "priority",
    "retry_after", "id") WHERE "failed_at" IS NULL AND "partition_key" IS NOT NULL;

-- init, lease
CREATE INDEX IF NOT EXISTS "rowq_jobs_dead" ON "rowq_jobs" ("queue", "id") WHERE "failed_at" IS NOT
    NULL;

-- init, lease
CREATE UNIQUE INDEX IF NOT EXISTS "rowq_jobs_unique_key" ON "rowq_jobs" ("unique_slot",
    "unique_key", "queue") WHERE "unique_slot" IS NOT NULL;

-- init, lease
CREATE TRIGGER IF NOT EXISTS "rowq_jobs_due_time_insert" BEFORE INSERT ON "rowq_jobs"
WHEN datetime(NEW.retry_after) IS NOT substr(NEW.retry_after, 1, 19) AND
    (date(substr(NEW.retry_after, 1, 10)) IS NOT substr(NEW.retry_after, 1, 10) OR
    length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after, 11, 6) GLOB '
    [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN ('', 'Z',
    '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff:
    convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;

-- init, lease
CREATE TRIGGER IF NOT EXISTS "rowq_jobs_due_time_update" BEFORE UPDATE OF retry_after ON "rowq_jobs"
WHEN NEW.retry_after IS NOT OLD.retry_after AND datetime(NEW.retry_after) IS NOT
    substr(NEW.retry_after, 1, 19) AND (date(substr(NEW.retry_after, 1, 10)) IS NOT
    substr(NEW.retry_after, 1, 10) OR length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after,
    11, 6) GLOB ' [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN
    ('', 'Z', '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff:
    convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;

-- init, row_lock
CREATE TABLE IF NOT EXISTS "app"."jobs" (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    queue TEXT NOT NULL DEFAULT 'default',
    kind TEXT,
    partition_key TEXT,
    priority INTEGER NOT NULL DEFAULT 0,
    retry_after TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now')),
    attempt INTEGER NOT NULL DEFAULT 1,
    unique_key text,
    unique_slot bigint,
    failed_at TEXT,
    errors TEXT,
    headers TEXT NOT NULL DEFAULT '{}',
    payload TEXT NOT NULL,
    created_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now'))
);

-- init, row_lock
CREATE INDEX IF NOT EXISTS "app"."jobs_claim_pending" ON "jobs" ("queue", "priority", "retry_after",
    "id") WHERE "failed_at" IS NULL;

-- init, row_lock
CREATE INDEX IF NOT EXISTS "app"."jobs_keyed" ON "jobs" ("queue", "partition_key", "priority",
    "retry_after", "id") WHERE "failed_at" IS NULL AND "partition_key" IS NOT NULL;

-- init, row_lock
CREATE INDEX IF NOT EXISTS "app"."jobs_dead" ON "jobs" ("queue", "id") WHERE "failed_at" IS NOT NULL;

-- init, row_lock
CREATE UNIQUE INDEX IF NOT EXISTS "app"."jobs_unique_key" ON "jobs" ("unique_slot", "unique_key",
    "queue") WHERE "unique_slot" IS NOT NULL;

-- init, row_lock
CREATE TRIGGER IF NOT EXISTS "app"."jobs_due_time_insert" BEFORE INSERT ON "jobs"
WHEN datetime(NEW.retry_after) IS NOT substr(NEW.retry_after, 1, 19) AND
    (date(substr(NEW.retry_after, 1, 10)) IS NOT substr(NEW.retry_after, 1, 10) OR
    length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after, 11, 6) GLOB '
    [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN ('', 'Z',
    '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff:
    convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;

-- init, row_lock
CREATE TRIGGER IF NOT EXISTS "app"."jobs_due_time_update" BEFORE UPDATE OF retry_after ON "jobs"
WHEN NEW.retry_after IS NOT OLD.retry_after AND datetime(NEW.retry_after) IS NOT
    substr(NEW.retry_after, 1, 19) AND (date(substr(NEW.retry_after, 1, 10)) IS NOT
    substr(NEW.retry_after, 1, 10) OR length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after,
    11, 6) GLOB ' [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN
    ('', 'Z', '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff:
    convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;

-- init, advisory
CREATE TABLE IF NOT EXISTS "rowq_jobs" (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    queue TEXT NOT NULL DEFAULT 'default',
    kind TEXT,
    partition_key TEXT,
    priority INTEGER NOT NULL DEFAULT 0,
    retry_after TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now')),
    attempt INTEGER NOT NULL DEFAULT 1,
    unique_key text,
    unique_slot bigint,
    failed_at TEXT,
    errors TEXT,
    headers TEXT NOT NULL DEFAULT '{}',
    payload TEXT NOT NULL,
    created_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f000', 'now'))
);

-- init, advisory
CREATE INDEX IF NOT EXISTS "rowq_jobs_claim_pending" ON "rowq_jobs" ("queue", "priority",
    "retry_after", "id") WHERE "failed_at" IS NULL;

-- init, advisory
CREATE INDEX IF NOT EXISTS "rowq_jobs_keyed" ON "rowq_jobs" ("queue", "partition_key", "priority",
    "retry_after", "id") WHERE "failed_at" IS NULL AND "partition_key" IS NOT NULL;

-- init, advisory
CREATE INDEX IF NOT EXISTS "rowq_jobs_dead" ON "rowq_jobs" ("queue", "id") WHERE "failed_at" IS NOT
    NULL;

-- init, advisory
CREATE UNIQUE INDEX IF NOT EXISTS "rowq_jobs_unique_key" ON "rowq_jobs" ("unique_slot",
    "unique_key", "queue") WHERE "unique_slot" IS NOT NULL;

-- init, advisory
CREATE TRIGGER IF NOT EXISTS "rowq_jobs_due_time_insert" BEFORE INSERT ON "rowq_jobs"
WHEN datetime(NEW.retry_after) IS NOT substr(NEW.retry_after, 1, 19) AND
    (date(substr(NEW.retry_after, 1, 10)) IS NOT substr(NEW.retry_after, 1, 10) OR
    length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after, 11, 6) GLOB '
    [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN ('', 'Z',
    '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff:
    convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;

-- init, advisory
CREATE TRIGGER IF NOT EXISTS "rowq_jobs_due_time_update" BEFORE UPDATE OF retry_after ON "rowq_jobs"
WHEN NEW.retry_after IS NOT OLD.retry_after AND datetime(NEW.retry_after) IS NOT
    substr(NEW.retry_after, 1, 19) AND (date(substr(NEW.retry_after, 1, 10)) IS NOT
    substr(NEW.retry_after, 1, 10) OR length(NEW.retry_after) > 10 AND NOT (substr(NEW.retry_after,
    11, 6) GLOB ' [0-2][0-9]:[0-5][0-9]' AND ltrim(substr(NEW.retry_after, 17), '0123456789:.') IN
    ('', 'Z', '+00', '+0000', '+00:00')))
BEGIN SELECT RAISE(ABORT, 'retry_after must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff:
    convert it with datetime(text), or datetime(seconds, ''unixepoch'')'); END;

-- the columns of jobs
SELECT name, type, "notnull" = 0 AND NOT (pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*)
    FROM pragma_table_xinfo('jobs') WHERE pk > 0) = 1), hidden IN (2, 3), CASE WHEN (pk = 1 AND
    upper(type) = 'INTEGER' AND (SELECT count(*) FROM pragma_table_xinfo('jobs') WHERE pk > 0) = 1)
    THEN 'identity' ELSE dflt_value END FROM pragma_table_xinfo('jobs') WHERE hidden <> 1 ORDER BY
    cid;

-- the indexes of jobs
SELECT l.name AS index_name, x.seqno, x.name, x."desc", CASE WHEN l.partial THEN (SELECT
    substr(flat, instr(upper(flat), ' WHERE ') + 7) FROM (SELECT replace(replace(replace(s.sql,
    char(9), ' '), char(10), ' '), char(13), ' ') AS flat FROM sqlite_master s WHERE s.type =
    'index' AND s.name = l.name)) END FROM pragma_index_list('jobs') l JOIN
    pragma_index_xinfo(l.name) x ON x.key = 1 UNION ALL SELECT '(rowid)', 0, COALESCE((SELECT name
    FROM pragma_table_xinfo('jobs') WHERE (pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*)
    FROM pragma_table_xinfo('jobs') WHERE pk > 0) = 1)), 'rowid'), 0, NULL FROM
    pragma_table_list('jobs') WHERE schema = 'main' AND type = 'table' AND NOT wr ORDER BY 1, 2;

-- the columns of main.It's "mine"
SELECT name, type, "notnull" = 0 AND NOT (pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*)
    FROM pragma_table_xinfo('It''s "mine"', 'main') WHERE pk > 0) = 1), hidden IN (2, 3), CASE WHEN
    (pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*) FROM pragma_table_xinfo('It''s "mine"',
    'main') WHERE pk > 0) = 1) THEN 'identity' ELSE dflt_value END FROM pragma_table_xinfo('It''s
    "mine"', 'main') WHERE hidden <> 1 ORDER BY cid;

-- the indexes of main.It's "mine"
SELECT l.name AS index_name, x.seqno, x.name, x."desc", CASE WHEN l.partial THEN (SELECT
    substr(flat, instr(upper(flat), ' WHERE ') + 7) FROM (SELECT replace(replace(replace(s.sql,
    char(9), ' '), char(10), ' '), char(13), ' ') AS flat FROM "main".sqlite_master s WHERE s.type =
    'index' AND s.name = l.name)) END FROM pragma_index_list('It''s "mine"', 'main') l JOIN
    pragma_index_xinfo(l.name, 'main') x ON x.key = 1 UNION ALL SELECT '(rowid)', 0,
    COALESCE((SELECT name FROM pragma_table_xinfo('It''s "mine"', 'main') WHERE (pk = 1 AND
    upper(type) = 'INTEGER' AND (SELECT count(*) FROM pragma_table_xinfo('It''s "mine"', 'main')
    WHERE pk > 0) = 1)), 'rowid'), 0, NULL FROM pragma_table_list('It''s "mine"') WHERE schema =
    'main' AND type = 'table' AND NOT wr ORDER BY 1, 2;

