CREATE TABLE IF NOT EXISTS `rowq_migrations` (
    schema_version integer NOT NULL,
    applied_at datetime NOT NULL DEFAULT (UTC_TIMESTAMP()),
    compatible_since integer NOT NULL DEFAULT 1,
    PRIMARY KEY (schema_version)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_tables` (
    table_name varchar(64) NOT NULL,
    claim text NOT NULL,
    lock_key text,
    job_order text,
    PRIMARY KEY (table_name)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_pauses` (
    table_name varchar(64) NOT NULL,
    queue varchar(255) NOT NULL,
    changed_ms bigint NOT NULL,
    is_paused integer NOT NULL DEFAULT 1,
    PRIMARY KEY (table_name, queue)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_cancel_requests` (
    table_name varchar(64) NOT NULL,
    id varchar(64) NOT NULL,
    job_id text NOT NULL,
    action text NOT NULL,
    fingerprint bigint NOT NULL,
    requested_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_workers` (
    table_name varchar(64) NOT NULL,
    id varchar(64) NOT NULL,
    name text NOT NULL,
    version text NOT NULL,
    status longtext NOT NULL,
    heartbeat_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_maintenance_leases` (
    table_name varchar(64) NOT NULL,
    id varchar(64) NOT NULL,
    profile text NOT NULL,
    renewed_ms bigint NOT NULL,
    PRIMARY KEY (table_name, id)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_counters` (
    table_name varchar(64) NOT NULL,
    minute_ms bigint NOT NULL,
    queue varchar(255) NOT NULL,
    started bigint NOT NULL,
    succeeded bigint NOT NULL,
    retried bigint NOT NULL,
    dead bigint NOT NULL,
    waits bigint NOT NULL,
    total_wait_ms bigint NOT NULL,
    max_wait_ms bigint NOT NULL,
    dropped bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (table_name, minute_ms, queue)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_limits` (
    table_name varchar(64) NOT NULL,
    queue varchar(255) NOT NULL,
    per_partition_key integer NOT NULL,
    concurrency bigint,
    rate_jobs bigint,
    rate_period_ms bigint,
    burst bigint,
    declaration text,
    changed_ms bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (table_name, queue, per_partition_key)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_limit_usage` (
    table_name varchar(64) NOT NULL,
    queue varchar(255) NOT NULL,
    key_hash bigint NOT NULL,
    version bigint NOT NULL,
    refilled_us bigint NOT NULL,
    shares text NOT NULL,
    expires_us bigint NOT NULL,
    PRIMARY KEY (table_name, queue, key_hash)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_schedules` (
    table_name varchar(64) NOT NULL,
    name varchar(200) NOT NULL,
    revision bigint NOT NULL,
    next_ms bigint,
    definition text NOT NULL,
    payload mediumblob NOT NULL,
    last_ms bigint,
    last_job text,
    skipped_ms bigint,
    error text,
    progress text,
    declaration text,
    is_retired integer NOT NULL DEFAULT 0,
    PRIMARY KEY (table_name, name),
    INDEX rowq_schedules_next (table_name, next_ms, name)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_history` (
    ended_us bigint NOT NULL,
    writer integer NOT NULL,
    attempt integer NOT NULL,
    table_name varchar(64) NOT NULL,
    job_id varchar(255) NOT NULL,
    outcome varchar(255) NOT NULL,
    queue varchar(255) NOT NULL,
    kind varchar(255),
    partition_key text,
    unique_key text,
    worker text,
    priority bigint,
    run_us bigint,
    wait_us bigint,
    truncated integer,
    error text,
    log mediumtext,
    headers mediumtext,
    payload mediumblob,
    incarnation varchar(16),
    PRIMARY KEY (table_name, ended_us, writer),
    INDEX rowq_history_job_id (job_id, ended_us, writer),
    INDEX rowq_history_kind (kind, ended_us, writer),
    INDEX rowq_history_outcome (outcome, ended_us, writer)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_history_settings` (
    table_name varchar(64) NOT NULL,
    queue varchar(255) NOT NULL,
    settings text NOT NULL,
    PRIMARY KEY (table_name, queue)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_unique_windows` (
    table_name varchar(64) NOT NULL,
    queue varbinary(255) NOT NULL,
    unique_key varbinary(255) NOT NULL,
    job_id varbinary(767),
    end_us bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (unique_key, queue, table_name),
    INDEX rowq_unique_windows_end_us (end_us),
    INDEX rowq_unique_windows_job_id (job_id)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_promises` (
    table_name varchar(64) NOT NULL,
    owner varbinary(300) NOT NULL,
    name varbinary(300) NOT NULL,
    state integer NOT NULL,
    value mediumblob,
    changed_us bigint NOT NULL,
    keep_ms bigint NOT NULL,
    check_us bigint NOT NULL,
    ordinal bigint NOT NULL,
    job_group varbinary(300),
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
    PRIMARY KEY (owner, name, table_name),
    INDEX rowq_promises_job_group (job_group, state, ordinal),
    INDEX rowq_promises_check_us (table_name, check_us)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_waits` (
    table_name varchar(64) NOT NULL,
    job_id varbinary(300) NOT NULL,
    owner varbinary(300) NOT NULL,
    relation integer NOT NULL,
    version bigint NOT NULL,
    ordinal bigint NOT NULL,
    until_us bigint,
    due_us bigint NOT NULL,
    check_us bigint NOT NULL,
    job_incarnation text,
    awaited_incarnation text,
    PRIMARY KEY (job_id, owner, relation, table_name),
    INDEX rowq_waits_owner (owner),
    INDEX rowq_waits_version (table_name, version),
    INDEX rowq_waits_check_us (table_name, check_us)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_wakeups` (
    table_name varchar(64) NOT NULL,
    due_us bigint NOT NULL,
    id varchar(64) NOT NULL,
    subjects blob NOT NULL,
    PRIMARY KEY (table_name, due_us, id)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_sweeps` (
    table_name varchar(64) NOT NULL,
    swept_us bigint NOT NULL,
    next_version bigint NOT NULL,
    PRIMARY KEY (table_name)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS `rowq_death_hooks` (
    table_name varchar(64) NOT NULL,
    queue varbinary(300) NOT NULL,
    kind varbinary(300) NOT NULL,
    hook_kind text NOT NULL,
    hook_queue text NOT NULL,
    copied_columns text NOT NULL,
    declaration text NOT NULL,
    PRIMARY KEY (table_name, queue, kind)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
INSERT INTO `rowq_migrations` (schema_version, compatible_since) VALUES (1, 1) ON DUPLICATE KEY UPDATE schema_version = schema_version;
