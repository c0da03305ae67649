CREATE TABLE IF NOT EXISTS "rowq_migrations" (
    schema_version integer NOT NULL,
    applied_at text NOT NULL DEFAULT CURRENT_TIMESTAMP,
    compatible_since integer NOT NULL DEFAULT 1,
    PRIMARY KEY (schema_version)
);
CREATE TABLE IF NOT EXISTS "rowq_tables" (
    table_name text COLLATE NOCASE NOT NULL,
    claim text NOT NULL,
    lock_key text,
    job_order text,
    PRIMARY KEY (table_name)
);
CREATE TABLE IF NOT EXISTS "rowq_pauses" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    changed_ms bigint NOT NULL,
    is_paused integer NOT NULL DEFAULT 1,
    PRIMARY KEY (table_name, queue)
);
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
CREATE INDEX IF NOT EXISTS "rowq_schedules_next" ON rowq_schedules (table_name, next_ms, name);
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
CREATE INDEX IF NOT EXISTS "rowq_history_job_id" ON rowq_history (job_id, ended_us, writer);
CREATE INDEX IF NOT EXISTS "rowq_history_kind" ON rowq_history (kind, ended_us, writer) WHERE kind IS NOT NULL;
CREATE INDEX IF NOT EXISTS "rowq_history_outcome" ON rowq_history (outcome, ended_us, writer) WHERE outcome <> 'succeeded';
CREATE TABLE IF NOT EXISTS "rowq_history_settings" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    settings text NOT NULL,
    PRIMARY KEY (table_name, queue)
);
CREATE TABLE IF NOT EXISTS "rowq_unique_windows" (
    table_name text COLLATE NOCASE NOT NULL,
    queue text NOT NULL,
    unique_key text NOT NULL,
    job_id text,
    end_us bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (unique_key, queue, table_name)
);
CREATE INDEX IF NOT EXISTS "rowq_unique_windows_end_us" ON rowq_unique_windows (end_us);
CREATE INDEX IF NOT EXISTS "rowq_unique_windows_job_id" ON rowq_unique_windows (job_id);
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
CREATE INDEX IF NOT EXISTS "rowq_promises_job_group" ON rowq_promises (job_group, state, ordinal) WHERE job_group IS NOT NULL;
CREATE INDEX IF NOT EXISTS "rowq_promises_check_us" ON rowq_promises (table_name, check_us);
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
CREATE INDEX IF NOT EXISTS "rowq_waits_owner" ON rowq_waits (owner);
CREATE INDEX IF NOT EXISTS "rowq_waits_version" ON rowq_waits (table_name, version) WHERE version > 0;
CREATE INDEX IF NOT EXISTS "rowq_waits_check_us" ON rowq_waits (table_name, check_us);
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
INSERT INTO "rowq_migrations" (schema_version, compatible_since) VALUES (1, 1) ON CONFLICT (schema_version) DO NOTHING;
