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
CREATE INDEX IF NOT EXISTS "rowq_rules_changed_ms" ON rowq_rules (table_name, changed_ms);
CREATE INDEX IF NOT EXISTS "rowq_rules_until_ms" ON rowq_rules (table_name, until_ms);
INSERT INTO "rowq_migrations" (schema_version, compatible_since) VALUES (2, 1) ON CONFLICT (schema_version) DO NOTHING;
