CREATE TABLE IF NOT EXISTS `rowq_rules` (
    table_name varchar(64) NOT NULL,
    partition_key varbinary(1020) NOT NULL,
    subject varchar(16) NOT NULL,
    queue varbinary(255) NOT NULL,
    changed_ms bigint NOT NULL,
    since_ms bigint NOT NULL,
    until_ms bigint NOT NULL,
    concurrency bigint,
    rate_jobs bigint,
    rate_period_ms bigint,
    burst bigint,
    PRIMARY KEY (table_name, partition_key, subject, queue),
    INDEX rowq_rules_changed_ms (table_name, changed_ms),
    INDEX rowq_rules_until_ms (table_name, until_ms)
) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
INSERT INTO `rowq_migrations` (schema_version, compatible_since) VALUES (2, 1) ON DUPLICATE KEY UPDATE schema_version = schema_version;
