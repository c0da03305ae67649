-- init, lease
CREATE TABLE IF NOT EXISTS `rowq_jobs` (
    id bigint NOT NULL AUTO_INCREMENT PRIMARY KEY,
    queue varchar(255) NOT NULL DEFAULT 'default',
    kind varchar(255),
    partition_key varchar(255),
    priority int NOT NULL DEFAULT 0,
    retry_after datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
    attempt int NOT NULL DEFAULT 1,
    locked_until datetime(6),
    unique_key varbinary(255),
    unique_slot bigint,
    failed_at datetime(6),
    errors json,
    headers json NOT NULL DEFAULT ('{}'),
    payload longtext NOT NULL,
    created_at datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
    INDEX `rowq_jobs_claim_pending` (`queue`, `failed_at`, `priority`, `retry_after`, `id`),
    UNIQUE INDEX `rowq_jobs_unique_key` (`unique_slot`, `unique_key`, `queue`)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;

-- init, row_lock
CREATE TABLE IF NOT EXISTS `app`.`jobs` (
    id bigint NOT NULL AUTO_INCREMENT PRIMARY KEY,
    queue varchar(255) NOT NULL DEFAULT 'default',
    kind varchar(255),
    partition_key varchar(255),
    priority int NOT NULL DEFAULT 0,
    retry_after datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
    attempt int NOT NULL DEFAULT 1,
    unique_key varbinary(255),
    unique_slot bigint,
    failed_at datetime(6),
    errors json,
    headers json NOT NULL DEFAULT ('{}'),
    payload longtext NOT NULL,
    created_at datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
    INDEX `jobs_claim_pending` (`queue`, `failed_at`, `priority`, `retry_after`, `id`),
    UNIQUE INDEX `jobs_unique_key` (`unique_slot`, `unique_key`, `queue`)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;

-- init, advisory
CREATE TABLE IF NOT EXISTS `rowq_jobs` (
    id bigint NOT NULL AUTO_INCREMENT PRIMARY KEY,
    queue varchar(255) NOT NULL DEFAULT 'default',
    kind varchar(255),
    partition_key varchar(255),
    priority int NOT NULL DEFAULT 0,
    retry_after datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
    attempt int NOT NULL DEFAULT 1,
    unique_key varbinary(255),
    unique_slot bigint,
    failed_at datetime(6),
    errors json,
    headers json NOT NULL DEFAULT ('{}'),
    payload longtext NOT NULL,
    created_at datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
    INDEX `rowq_jobs_claim_pending` (`queue`, `failed_at`, `priority`, `retry_after`, `id`),
    UNIQUE INDEX `rowq_jobs_unique_key` (`unique_slot`, `unique_key`, `queue`)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;

-- the columns of jobs
SELECT column_name, column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '',
    IF(extra LIKE '%auto_increment%', 'identity', CAST(column_default AS char)), CASE
    COALESCE(character_set_name, 'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8'
    THEN 3 ELSE 1 END AS rowq_bytes FROM information_schema.columns WHERE table_name = 'jobs' AND
    table_schema = DATABASE() ORDER BY ordinal_position;

-- the indexes of jobs
SELECT index_name, seq_in_index, CASE WHEN sub_part IS NULL THEN column_name END,
    COALESCE(collation, 'A') = 'D', '' FROM information_schema.statistics NATURAL JOIN (SELECT 'YES'
    AS is_visible, 'NO' AS ignored) AS rowq_usable WHERE table_name = 'jobs' AND table_schema =
    DATABASE() AND index_type = 'BTREE' ORDER BY index_name, seq_in_index;

-- the columns of main.It's "mine"
SELECT column_name, column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '',
    IF(extra LIKE '%auto_increment%', 'identity', CAST(column_default AS char)), CASE
    COALESCE(character_set_name, 'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8'
    THEN 3 ELSE 1 END AS rowq_bytes FROM information_schema.columns WHERE table_name = 'It''s
    "mine"' AND table_schema = 'main' ORDER BY ordinal_position;

-- the indexes of main.It's "mine"
SELECT index_name, seq_in_index, CASE WHEN sub_part IS NULL THEN column_name END,
    COALESCE(collation, 'A') = 'D', '' FROM information_schema.statistics NATURAL JOIN (SELECT 'YES'
    AS is_visible, 'NO' AS ignored) AS rowq_usable WHERE table_name = 'It''s "mine"' AND
    table_schema = 'main' AND index_type = 'BTREE' ORDER BY index_name, seq_in_index;

-- the server's clock
SELECT UTC_TIMESTAMP(6);

