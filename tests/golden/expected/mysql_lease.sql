---- lease_bare

-- claim: ?1 lease cutoff, ?2 excluded ids, ?3 limit -> id, size
SELECT `id`, 0 + COALESCE(LENGTH(`payload`), 0) FROM (SELECT `id` AS rowq_1 FROM `jobs` FORCE INDEX
    (`claim`) WHERE (`locked_until` IS NULL OR `locked_until` <= ?1) AND COALESCE(`id` NOT IN
    (?2...), true)) AS rowq_due STRAIGHT_JOIN `jobs` FORCE INDEX (`claim`) ON `id` = rowq_1 WHERE
    (`locked_until` IS NULL OR `locked_until` <= ?1) ORDER BY rowq_1 LIMIT ?3 FOR UPDATE SKIP LOCKED;

-- claim: ?1 cursor id, ?2 lease cutoff, ?3 excluded ids, ?4 limit -> id, size
SELECT `id`, 0 + COALESCE(LENGTH(`payload`), 0) FROM (SELECT `id` AS rowq_1 FROM `jobs` FORCE INDEX
    (`claim`) WHERE `id` > ?1 AND (`locked_until` IS NULL OR `locked_until` <= ?2) AND COALESCE(`id`
    NOT IN (?3...), true)) AS rowq_due STRAIGHT_JOIN `jobs` FORCE INDEX (`claim`) ON `id` = rowq_1
    WHERE (`locked_until` IS NULL OR `locked_until` <= ?2) ORDER BY rowq_1 LIMIT ?4 FOR UPDATE SKIP
    LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` FORCE INDEX (`claim`) SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, payload
SELECT `id`, `payload` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) AND `locked_until` =
    ?2;

-- ack: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) AND (`id`,
    `locked_until`) IN (?2(...)) FOR UPDATE;

-- ack: ?1 ids, ?2 tokens
DELETE `jobs` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) FOR UPDATE SKIP
    LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` FORCE INDEX
    (`claim`) WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED)
    <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` FORCE INDEX
    (`claim`) WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED)
    <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` = ?2 AND `locked_until` = ?3;

-- dead letter: ?1 id, ?2 token
INSERT INTO `dead_letters` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`,
    `retry_after`, `attempt`, NULL, `processed_at`, `account`, `cents`, `headers`, `payload` FROM
    `jobs` WHERE `id` = ?1 AND `locked_until` = ?2 AND (SELECT count(*) FROM (SELECT column_name,
    column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '', IF(extra LIKE
    '%auto_increment%', 'identity', CAST(column_default AS char)), CASE COALESCE(character_set_name,
    'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS
    rowq_bytes FROM information_schema.columns WHERE table_name = 'jobs' AND table_schema =
    DATABASE() ORDER BY ordinal_position) AS rowq_columns) = 12;

-- dead letter: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) FOR UPDATE SKIP
    LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` FORCE INDEX (`claim`) SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...);

-- polling for due jobs: ?1 lease cutoff, ?2 excluded ids -> seen
SELECT 0 FROM `jobs` WHERE (`locked_until` IS NULL OR `locked_until` <= ?1) AND COALESCE(`id` NOT IN
    (?2...), true) LIMIT 1;

-- probing the head of the queue: ?1 lease cutoff, ?2 excluded ids, ?3 limit -> id
SELECT `id` FROM `jobs` FORCE INDEX (`claim`) WHERE (`locked_until` IS NULL OR `locked_until` <= ?1)
    AND COALESCE(`id` NOT IN (?2...), true) ORDER BY `id` LIMIT ?3;

-- finding unfinished jobs: ?1 skipped ids -> seen
SELECT 1 FROM `jobs` WHERE true AND COALESCE(`id` NOT IN (?1...), true) LIMIT 1;

-- insert: ?1 payload
INSERT INTO `jobs` (`payload`) VALUES (?1);

-- insert with everything: ?1 payload
INSERT INTO `jobs` (`payload`) VALUES (?1);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    (`locked_until` IS NULL OR `locked_until` <= ?1) THEN 0 WHEN `locked_until` > ?1 THEN 5 ELSE 10
    END AS rowq_state FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`id`);

---- lease_usual

-- claim: ?1 queue, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, retry_after, size, lease expired
SELECT `id`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL
    THEN 1 END FROM (SELECT `retry_after` AS rowq_1, `id` AS rowq_2 FROM `jobs` FORCE INDEX
    (`claim`) WHERE `queue` = ?1 AND `retry_after` <= ?2 AND (`locked_until` IS NULL OR
    `locked_until` <= ?3) AND COALESCE(`id` NOT IN (?4...), true) AND NOT (`locked_until` IS NOT
    NULL AND COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    2147483647))) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_2 WHERE `queue` = ?1 AND
    `retry_after` <= ?2 AND (`locked_until` IS NULL OR `locked_until` <= ?3) ORDER BY rowq_1, rowq_2
    LIMIT ?6 FOR UPDATE SKIP LOCKED;

-- claim: ?1 cursor retry_after, ?2 cursor id, ?3 queue, ?4 now, ?5 lease cutoff, ?6 excluded ids, ?7 suspects above, ?8 limit -> id, retry_after, size, lease expired
SELECT `id`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL
    THEN 1 END FROM (SELECT `retry_after` AS rowq_1, `id` AS rowq_2 FROM `jobs` FORCE INDEX
    (`claim`) WHERE (`retry_after` > ?1 OR `retry_after` = ?1 AND `id` > ?2) AND `queue` = ?3 AND
    `retry_after` <= ?4 AND (`locked_until` IS NULL OR `locked_until` <= ?5) AND COALESCE(`id` NOT
    IN (?6...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?7 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) AS rowq_due STRAIGHT_JOIN `jobs` ON `id`
    = rowq_2 WHERE `queue` = ?3 AND `retry_after` <= ?4 AND (`locked_until` IS NULL OR
    `locked_until` <= ?5) ORDER BY rowq_1, rowq_2 LIMIT ?8 FOR UPDATE SKIP LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, due time, payload
SELECT `id`, `attempt` - 1, `retry_after`, `payload` FROM `jobs` WHERE `id` IN (?1...) AND
    `locked_until` = ?2;

-- ack: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 ids, ?2 tokens
DELETE `jobs` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1, `locked_until` = NULL WHERE `id` =
    ?2 AND `locked_until` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `jobs` SET `queue` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- polling for due jobs: ?1 ids, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND `retry_after` <=
    ?2 AND (`locked_until` IS NULL OR `locked_until` <= ?3) AND COALESCE(`id` NOT IN (?4...), true)
    LIMIT ?5;

-- probing the head of the queue: ?1 queue, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, retry_after
SELECT `id`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND `retry_after` <=
    ?2 AND (`locked_until` IS NULL OR `locked_until` <= ?3) AND COALESCE(`id` NOT IN (?4...), true)
    AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`,
    1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY `retry_after`, `id` LIMIT ?6;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 due_at
INSERT INTO `jobs` (`payload`, `queue`, `retry_after`) VALUES (?1, ?2, ?3);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND (`retry_after` IS
    NULL OR `retry_after` <= ?1) THEN 0 WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND
    `retry_after` > ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3
    ELSE 2 END END WHEN `locked_until` > ?1 THEN 5 ELSE 10 END AS rowq_state, `retry_after` AS
    rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`queue`, `retry_after`, `id`);

---- lease_undated

-- claim: ?1 queue, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 limit -> id, retry_after, size
SELECT `id`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0) FROM (SELECT `retry_after` AS rowq_1,
    `id` AS rowq_2 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND (`retry_after` IS NULL
    OR `retry_after` <= ?2) AND (`locked_until` IS NULL OR `locked_until` <= ?3) AND COALESCE(`id`
    NOT IN (?4...), true)) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_2 WHERE `queue` = ?1 AND
    (`retry_after` IS NULL OR `retry_after` <= ?2) AND (`locked_until` IS NULL OR `locked_until` <=
    ?3) ORDER BY rowq_1, rowq_2 LIMIT ?5 FOR UPDATE SKIP LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, due time, payload
SELECT `id`, `retry_after`, `payload` FROM `jobs` WHERE `id` IN (?1...) AND `locked_until` = ?2;

-- ack: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 ids, ?2 tokens
DELETE `jobs` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `jobs` SET `queue` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- polling for due jobs: ?1 ids, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND (`retry_after` IS
    NULL OR `retry_after` <= ?2) AND (`locked_until` IS NULL OR `locked_until` <= ?3) AND
    COALESCE(`id` NOT IN (?4...), true) LIMIT ?5;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 due_at
INSERT INTO `jobs` (`payload`, `queue`, `retry_after`) VALUES (?1, ?2, ?3);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND (`retry_after` IS
    NULL OR `retry_after` <= ?1) THEN 0 WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND
    `retry_after` > ?1 THEN CASE WHEN false THEN 4 ELSE 2 END WHEN `locked_until` > ?1 THEN 5 ELSE
    10 END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue,
    rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`queue`, `retry_after`, `id`);

---- lease_fifo

-- claim: ?1 now, ?2 queue, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above, ?6 first lease, ?7 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS rowq_3 FROM `jobs` WHERE `id` = (SELECT
    CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs` AS
    rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `processed_at` IS NULL ORDER BY `queue`
    DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX
    (`claim`) WHERE `queue` = ?2 AND `priority` > `jobs`.`priority` AND `retry_after` <= ?1 AND
    `processed_at` IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE
    INDEX (`claim`) WHERE `queue` = ?2 AND `processed_at` IS NULL ORDER BY `priority`,
    `retry_after`, `id` LIMIT 1) LIMIT 1) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE
    `queue` = ?2 AND `retry_after` <= ?1 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR
    `locked_until` <= ?3) AND COALESCE(`id` NOT IN (?4...), true) AND NOT (`locked_until` IS NOT
    NULL AND COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    2147483647)) AND @rowq_group_taken = 1 AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = ?2
    AND `processed_at` IS NULL AND `locked_until` > ?6) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?7 FOR
    UPDATE SKIP LOCKED;

-- claim: ?1 queue
SELECT MAX(GET_LOCK(SHA2(CONCAT('rowq group ', LOWER(DATABASE()), '.jobs ',
    HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0)) INTO @rowq_group_taken FROM (SELECT
    COALESCE(?1, `queue`) AS rowq_group FROM `jobs` LIMIT 1) AS rowq_named;

-- claim: ?1 queue, ?2 lease cutoff, ?3 first lease, ?4 crash mark
UPDATE (SELECT `id` AS rowq_id FROM `jobs` WHERE `queue` = ?1 AND `processed_at` IS NULL AND
    `locked_until` <= ?2 AND `locked_until` > ?3 AND @rowq_group_taken = 1 LIMIT 1000 FOR UPDATE
    SKIP LOCKED) AS rowq_ended STRAIGHT_JOIN `jobs` ON `id` = rowq_id SET `locked_until` = ?4;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, due time, headers, job priority, payload
SELECT `id`, `attempt` - 1, `retry_after`, `headers`, `priority` + 0, `payload` FROM `jobs` WHERE
    `id` IN (?1...) AND `locked_until` = ?2;

-- ack: ?1 now, ?2 id, ?3 token
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 now, ?2 ids, ?3 tokens
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` IN (?2...) AND (`id`,
    `locked_until`) IN (?3(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1, `locked_until` = NULL WHERE `id` =
    ?2 AND `locked_until` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `jobs` SET `queue` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- polling for due jobs: ?1 ids, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` IN (?1...)
    AND `retry_after` <= ?2 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until`
    <= ?3) AND COALESCE(`id` NOT IN (?4...), true) LIMIT ?5;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE true AND `queue` = ?1 AND `processed_at` IS NULL
    LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 priority, ?4 due_at, ?5 headers
INSERT INTO `jobs` (`payload`, `queue`, `priority`, `retry_after`, `headers`) VALUES (?1, ?2, ?3,
    ?4, ?5);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <=
    ?1) AND (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?1) AND `retry_after` > ?1 THEN CASE WHEN false
    THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END WHEN `processed_at` IS
    NULL AND `locked_until` > ?1 THEN 5 WHEN `processed_at` IS NOT NULL THEN 6 ELSE 10 END AS
    rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim_pending` ON `jobs` (`queue`, `processed_at`, `priority`, `retry_after`,
    `id`);

---- lease_fifo_all

-- claim: ?1 now, ?2 queue, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above, ?6 first lease, ?7 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS rowq_3 FROM `jobs` WHERE `id` = (SELECT
    CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs` AS
    rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `processed_at` IS NULL ORDER BY `queue`
    DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX
    (`claim`) WHERE `queue` = ?2 AND `priority` > `jobs`.`priority` AND `retry_after` <= ?1 AND
    `processed_at` IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE
    INDEX (`claim`) WHERE `queue` = ?2 AND `processed_at` IS NULL ORDER BY `priority`,
    `retry_after`, `id` LIMIT 1) LIMIT 1) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE
    `queue` = ?2 AND `retry_after` <= ?1 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR
    `locked_until` <= ?3) AND COALESCE(`id` NOT IN (?4...), true) AND NOT (`locked_until` IS NOT
    NULL AND COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    2147483647)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = ?2 AND `processed_at` IS NULL
    AND `locked_until` > ?6) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?7 FOR UPDATE SKIP LOCKED;

-- claim: ?1 queue, ?2 lease cutoff, ?3 first lease, ?4 crash mark
UPDATE (SELECT `id` AS rowq_id FROM `jobs` WHERE `queue` = ?1 AND `processed_at` IS NULL AND
    `locked_until` <= ?2 AND `locked_until` > ?3 LIMIT 1000 FOR UPDATE SKIP LOCKED) AS rowq_ended
    STRAIGHT_JOIN `jobs` ON `id` = rowq_id SET `locked_until` = ?4;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, due time, headers, queue, job priority, payload
SELECT `id`, `attempt` - 1, `retry_after`, `headers`, `queue`, `priority` + 0, `payload` FROM `jobs`
    WHERE `id` IN (?1...) AND `locked_until` = ?2;

-- claim: ?1 now, ?2 queue, ?3 ids, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 first lease -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    rowq_group, (SELECT CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority` = (SELECT `priority`
    FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS
    NULL ORDER BY `queue` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS
    rowq_later FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `priority` > `jobs`.`priority`
    AND `retry_after` <= ?1 AND `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`,
    `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND
    `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`, `id` LIMIT 1) AS rowq_head
    FROM (SELECT DISTINCT `queue` AS rowq_group FROM `jobs` FORCE INDEX (`claim`) WHERE (?2 IS NULL
    OR `queue` > ?2) ORDER BY `queue` LIMIT 100) AS rowq_groups WHERE rowq_group IN (?3...)) AS
    rowq_heads STRAIGHT_JOIN `jobs` ON `id` = rowq_head WHERE `queue` = rowq_group AND `retry_after`
    <= ?1 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <= ?4) AND
    COALESCE(`id` NOT IN (?5...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`,
    1) + 0 > ?6 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) AND NOT EXISTS (SELECT 1
    FROM `jobs` WHERE `queue` = rowq_group AND `processed_at` IS NULL AND `locked_until` > ?7) FOR
    UPDATE SKIP LOCKED;

-- claim: ?1 now, ?2 ids, ?3 limit, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 first lease -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    rowq_group, (SELECT CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority` = (SELECT `priority`
    FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS
    NULL ORDER BY `queue` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS
    rowq_later FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `priority` > `jobs`.`priority`
    AND `retry_after` <= ?1 AND `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`,
    `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND
    `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`, `id` LIMIT 1) AS rowq_head
    FROM (SELECT `queue` AS rowq_group FROM `jobs` WHERE false UNION ALL SELECT ?2...) AS
    rowq_groups LIMIT ?3) AS rowq_heads STRAIGHT_JOIN `jobs` ON `id` = rowq_head WHERE `queue` =
    rowq_group AND `retry_after` <= ?1 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR
    `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...), true) AND NOT (`locked_until` IS NOT
    NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    2147483647)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = rowq_group AND `processed_at`
    IS NULL AND `locked_until` > ?7) FOR UPDATE SKIP LOCKED;

-- claim: ?1 queue, ?2 destination, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 held groups, ?8 limit -> queue
SELECT rowq_group FROM (SELECT DISTINCT `queue` AS rowq_group FROM `jobs` FORCE INDEX (`claim`)
    WHERE (?1 IS NULL OR `queue` > ?1) ORDER BY `queue` LIMIT 100) AS rowq_groups WHERE rowq_group
    <> ?2 AND CASE WHEN EXISTS (SELECT 1 FROM `jobs` WHERE `id` = (SELECT CASE WHEN `retry_after` <=
    ?3 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX
    (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS NULL ORDER BY `queue` DESC,
    `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX
    (`claim`) WHERE `queue` = rowq_group AND `priority` > `jobs`.`priority` AND `retry_after` <= ?3
    AND `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`, `id` LIMIT 1) END FROM
    `jobs` FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS NULL ORDER BY
    `queue`, `priority`, `retry_after`, `id` LIMIT 1) AND `retry_after` <= ?3 AND `processed_at` IS
    NULL AND (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...),
    true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) AND COALESCE(CAST(`queue` AS char)
    COLLATE utf8mb4_bin NOT IN (?7...), true)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` =
    rowq_group AND `processed_at` IS NULL AND `locked_until` > ?4) THEN GET_LOCK(SHA2(CONCAT('rowq
    group ', LOWER(DATABASE()), '.jobs ', HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0) = 1 END
    LIMIT ?8;

-- claim: ?1 queue -> queue
SELECT rowq_group FROM (SELECT rowq_group FROM (SELECT DISTINCT `queue` AS rowq_group FROM `jobs`
    FORCE INDEX (`claim`) WHERE (?1 IS NULL OR `queue` > ?1) ORDER BY `queue` LIMIT 100) AS
    rowq_groups ORDER BY rowq_group DESC LIMIT 1) AS rowq_last WHERE rowq_group < (SELECT `queue`
    FROM `jobs` FORCE INDEX (`claim`) ORDER BY `queue` DESC LIMIT 1);

-- claim: ?1 ids, ?2 destination, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 held groups, ?8 limit -> queue
SELECT rowq_group FROM (SELECT `queue` AS rowq_group FROM `jobs` WHERE false UNION ALL SELECT ?1...)
    AS rowq_groups WHERE rowq_group <> ?2 AND CASE WHEN EXISTS (SELECT 1 FROM `jobs` WHERE `id` =
    (SELECT CASE WHEN `retry_after` <= ?3 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs`
    AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS NULL ORDER
    BY `queue` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later
    FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `priority` > `jobs`.`priority` AND
    `retry_after` <= ?3 AND `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`, `id`
    LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS
    NULL ORDER BY `queue`, `priority`, `retry_after`, `id` LIMIT 1) AND `retry_after` <= ?3 AND
    `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id`
    NOT IN (?5...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?6
    AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) AND COALESCE(CAST(`queue` AS char)
    COLLATE utf8mb4_bin NOT IN (?7...), true)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` =
    rowq_group AND `processed_at` IS NULL AND `locked_until` > ?4) THEN GET_LOCK(SHA2(CONCAT('rowq
    group ', LOWER(DATABASE()), '.jobs ', HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0) = 1 END
    LIMIT ?8;

-- ack: ?1 now, ?2 id, ?3 token
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 now, ?2 ids, ?3 tokens
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` IN (?2...) AND (`id`,
    `locked_until`) IN (?3(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1, `locked_until` = NULL WHERE `id` =
    ?2 AND `locked_until` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `jobs` SET `queue` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- polling for due jobs: ?1 destination, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above -> seen
SELECT 0 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` <> ?1 AND `retry_after` <= ?2 AND
    `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <= ?3) AND COALESCE(`id`
    NOT IN (?4...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?5
    AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) LIMIT 1;

-- finding unfinished jobs: ?1 destination -> seen
SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE true AND `queue` <> ?1 AND `processed_at` IS NULL
    LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 priority, ?4 due_at, ?5 headers
INSERT INTO `jobs` (`payload`, `queue`, `priority`, `retry_after`, `headers`) VALUES (?1, ?2, ?3,
    ?4, ?5);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <=
    ?1) AND (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?1) AND `retry_after` > ?1 THEN CASE WHEN false
    THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END WHEN `processed_at` IS
    NULL AND `locked_until` > ?1 THEN 5 WHEN `processed_at` IS NOT NULL THEN 6 ELSE 10 END AS
    rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim_all_pending` ON `jobs` (`processed_at`, `queue`, `priority`, `retry_after`,
    `id`);

---- lease_full

-- claim: ?1 priorities, ?2 now, ?3 queue, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS rowq_3 FROM `jobs` FORCE INDEX (`claim`)
    WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR
    COALESCE(?1...) IS NULL) AND `queue` = ?3 AND `retry_after` <= ?2 AND `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...), true) AND NOT
    (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25))) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `queue` = ?3 AND
    `retry_after` <= ?2 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <=
    ?4) AND (`locked_until` IS NULL OR IS_FREE_LOCK(SHA2(CONCAT('rowq lease ', LOWER(DATABASE()),
    '.jobs ', HEX(`id`)), 256))) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?7 FOR UPDATE SKIP LOCKED;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 priorities, ?5 now, ?6 queue, ?7 lease cutoff, ?8 excluded ids, ?9 suspects above, ?10 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS rowq_3 FROM `jobs` FORCE INDEX (`claim`)
    WHERE (`priority` > ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id`
    > ?3)) AND (`priority` IN (?4...) AND `retry_after` <= ?5 OR `priority` NOT IN (?4...) OR
    COALESCE(?4...) IS NULL) AND `queue` = ?6 AND `retry_after` <= ?5 AND `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?7) AND COALESCE(`id` NOT IN (?8...), true) AND NOT
    (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?9 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25))) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `queue` = ?6 AND
    `retry_after` <= ?5 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <=
    ?7) AND (`locked_until` IS NULL OR IS_FREE_LOCK(SHA2(CONCAT('rowq lease ', LOWER(DATABASE()),
    '.jobs ', HEX(`id`)), 256))) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?10 FOR UPDATE SKIP LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, due time, headers, job priority, payload
SELECT `id`, `attempt` - 1, `retry_after`, `headers`, `priority` + 0, `payload` FROM `jobs` WHERE
    `id` IN (?1...) AND `locked_until` = ?2;

-- ack: ?1 now, ?2 id, ?3 token
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 now, ?2 ids, ?3 tokens
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` IN (?2...) AND (`id`,
    `locked_until`) IN (?3(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1, `locked_until` = NULL WHERE `id` =
    ?2 AND `locked_until` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `jobs` SET `queue` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- renew: ?1 id -> lock
SELECT CASE WHEN GET_LOCK(SHA2(CONCAT('rowq lease ', LOWER(DATABASE()), '.jobs ', HEX(`id`)), 256),
    0) = 1 THEN SHA2(CONCAT('rowq lease ', LOWER(DATABASE()), '.jobs ', HEX(`id`)), 256) END FROM
    `jobs` WHERE `id` = ?1;

-- renew: ?1 lock
DO RELEASE_LOCK(?1);

-- renew
SET SESSION wait_timeout = 30;

-- polling for due jobs: ?1 ids, ?2 priorities, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` IN (?1...)
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND (`locked_until`
    IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...), true) LIMIT ?6;

-- probing the head of the queue: ?1 queue, ?2 priorities, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...)
    IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR
    `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...), true) AND NOT (`locked_until` IS NOT
    NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 25))
    ORDER BY `priority`, `retry_after`, `id` LIMIT ?7;

-- finding crowded priorities: ?1 ids, ?2 priorities
SELECT rowq_priority FROM (SELECT `priority` AS rowq_priority FROM `jobs` FORCE INDEX (`claim`)
    WHERE `queue` IN (?1...) AND `processed_at` IS NULL AND (`priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) LIMIT 1000) AS rowq_sample GROUP BY rowq_priority HAVING count(*) >= 20;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE true AND `queue` = ?1 AND `processed_at` IS NULL
    LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 priority, ?4 due_at, ?5 headers
INSERT INTO `jobs` (`payload`, `queue`, `priority`, `retry_after`, `headers`) VALUES (?1, ?2, ?3,
    ?4, ?5);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <=
    ?1) AND (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?1) AND `retry_after` > ?1 THEN CASE WHEN false
    THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END WHEN `processed_at` IS
    NULL AND `locked_until` > ?1 THEN 5 WHEN `processed_at` IS NOT NULL THEN 6 ELSE 10 END AS
    rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- insert two rows: ?1 payload, ?2 queue, ?3 payload
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2), (?3, ?2);

-- redrive: find: ?1 now, ?2 constant, ?3 limit
SELECT `id` FROM `jobs` WHERE ((false OR `processed_at` IS NULL AND (`locked_until` IS NULL OR
    `locked_until` <= ?1) AND `retry_after` > ?1 OR `processed_at` IS NULL AND (`locked_until` IS
    NULL OR `locked_until` <= ?1) AND (`retry_after` IS NULL OR `retry_after` <= ?1))) AND `queue` =
    ?2 ORDER BY `id` LIMIT ?3;

-- redrive: find after a row: ?1 cursor id, ?2 now, ?3 constant, ?4 limit
SELECT `id` FROM `jobs` WHERE `id` > ?1 AND ((false OR `processed_at` IS NULL AND (`locked_until` IS
    NULL OR `locked_until` <= ?2) AND `retry_after` > ?2 OR `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?2) AND (`retry_after` IS NULL OR `retry_after` <=
    ?2))) AND `queue` = ?3 ORDER BY `id` LIMIT ?4;

-- redrive: lock: ?1 id, ?2 now, ?3 constant
SELECT `id`, NULL FROM `jobs` WHERE `id` = ?1 AND (((false OR `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?2) AND `retry_after` > ?2 OR `processed_at` IS
    NULL AND (`locked_until` IS NULL OR `locked_until` <= ?2) AND (`retry_after` IS NULL OR
    `retry_after` <= ?2))) AND `queue` = ?3) IS TRUE FOR UPDATE SKIP LOCKED;

-- redrive: change: ?1 constant, ?2 constant, ?3 constant, ?4 now, ?5 id, ?6 constant
UPDATE `jobs` SET `retry_after` = CASE WHEN (`retry_after` BETWEEN ?1 AND ?2) THEN COALESCE(?3,
    `retry_after`) ELSE ?4 END, `attempt` = 1, `processed_at` = NULL, `locked_until` = NULL WHERE
    `id` = ?5 AND (((false OR `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until`
    <= ?4) AND `retry_after` > ?4 OR `processed_at` IS NULL AND (`locked_until` IS NULL OR
    `locked_until` <= ?4) AND (`retry_after` IS NULL OR `retry_after` <= ?4))) AND `queue` = ?6) IS
    TRUE;

-- redrive: move: ?1 destination, ?2 constant, ?3 constant, ?4 constant, ?5 now, ?6 id, ?7 constant
UPDATE `jobs` SET `queue` = ?1, `retry_after` = CASE WHEN (`retry_after` BETWEEN ?2 AND ?3) THEN
    COALESCE(?4, `retry_after`) ELSE ?5 END, `attempt` = 1, `processed_at` = NULL, `locked_until` =
    NULL WHERE `id` = ?6 AND (((false OR `processed_at` IS NULL AND (`locked_until` IS NULL OR
    `locked_until` <= ?5) AND `retry_after` > ?5 OR `processed_at` IS NULL AND (`locked_until` IS
    NULL OR `locked_until` <= ?5) AND (`retry_after` IS NULL OR `retry_after` <= ?5))) AND `queue` =
    ?7) IS TRUE;

-- purge: find: ?1 constant, ?2 limit
SELECT `id` FROM `jobs` WHERE `processed_at` IS NOT NULL AND COALESCE(`processed_at` <= ?1, false)
    ORDER BY `id` LIMIT ?2;

-- purge: find after a row: ?1 cursor id, ?2 constant, ?3 limit
SELECT `id` FROM `jobs` WHERE `id` > ?1 AND `processed_at` IS NOT NULL AND COALESCE(`processed_at`
    <= ?2, false) ORDER BY `id` LIMIT ?3;

-- purge: lock: ?1 id, ?2 constant
SELECT `id`, NULL FROM `jobs` WHERE `id` = ?1 AND (`processed_at` IS NOT NULL AND
    COALESCE(`processed_at` <= ?2, false)) IS TRUE FOR UPDATE SKIP LOCKED;

-- purge: change: ?1 id, ?2 constant
DELETE FROM `jobs` WHERE `id` = ?1 AND (`processed_at` IS NOT NULL AND COALESCE(`processed_at` <=
    ?2, false)) IS TRUE;

-- the claim index
CREATE INDEX `jobs_claim_pending` ON `jobs` (`queue`, `processed_at`, `priority`, `retry_after`,
    `id`);

---- lease_keyed

-- claim: ?1 priorities, ?2 now, ?3 queue, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until`
    IS NOT NULL THEN 1 END FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR
    `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND `queue` = ?3 AND `retry_after` <= ?2
    AND (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...), true) AND
    NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND (COALESCE(`attempt`, 1)
    + 0 BETWEEN 3 AND 2147483647))) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `queue`
    = ?3 AND `retry_after` <= ?2 AND (`locked_until` IS NULL OR `locked_until` <= ?4) ORDER BY
    rowq_1, rowq_2, rowq_3 LIMIT ?7 FOR UPDATE SKIP LOCKED;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 priorities, ?5 now, ?6 queue, ?7 lease cutoff, ?8 excluded ids, ?9 suspects above, ?10 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until`
    IS NOT NULL THEN 1 END FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` > ?1 OR `priority` = ?1 AND
    (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND (`priority` IN (?4...) AND
    `retry_after` <= ?5 OR `priority` NOT IN (?4...) OR COALESCE(?4...) IS NULL) AND `queue` = ?6
    AND `retry_after` <= ?5 AND (`locked_until` IS NULL OR `locked_until` <= ?7) AND COALESCE(`id`
    NOT IN (?8...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?9
    AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) AS rowq_due STRAIGHT_JOIN `jobs` ON
    `id` = rowq_3 WHERE `queue` = ?6 AND `retry_after` <= ?5 AND (`locked_until` IS NULL OR
    `locked_until` <= ?7) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?10 FOR UPDATE SKIP LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, due time, partition key, job priority, payload
SELECT `id`, `attempt` - 1, `retry_after`, CAST(`account` AS char), `priority` + 0, `payload` FROM
    `jobs` WHERE `id` IN (?1...) AND `locked_until` = ?2;

-- ack: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 ids, ?2 tokens
DELETE `jobs` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1, `locked_until` = NULL WHERE `id` =
    ?2 AND `locked_until` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `jobs` SET `queue` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- polling for due jobs: ?1 ids, ?2 priorities, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND (`priority` IN
    (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) AND
    `retry_after` <= ?3 AND (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT
    IN (?5...), true) LIMIT ?6;

-- probing the head of the queue: ?1 queue, ?2 priorities, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...)
    IS NULL) AND `retry_after` <= ?3 AND (`locked_until` IS NULL OR `locked_until` <= ?4) AND
    COALESCE(`id` NOT IN (?5...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`,
    1) + 0 > ?6 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY `priority`,
    `retry_after`, `id` LIMIT ?7;

-- finding crowded priorities: ?1 ids, ?2 priorities
SELECT rowq_priority FROM (SELECT `priority` AS rowq_priority FROM `jobs` FORCE INDEX (`claim`)
    WHERE `queue` IN (?1...) AND (`priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) LIMIT 1000)
    AS rowq_sample GROUP BY rowq_priority HAVING count(*) >= 20;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 priority, ?4 due_at, ?5 partition key
INSERT INTO `jobs` (`payload`, `queue`, `priority`, `retry_after`, `account`) VALUES (?1, ?2, ?3,
    ?4, ?5);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND (`retry_after` IS
    NULL OR `retry_after` <= ?1) THEN 0 WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND
    `retry_after` > ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3
    ELSE 2 END END WHEN `locked_until` > ?1 THEN 5 ELSE 10 END AS rowq_state, `retry_after` AS
    rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`queue`, `priority`, `retry_after`, `id`);

---- lease_ordered

-- claim: ?1 now, ?2 subscription queue, ?3 queue, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 first lease, ?8 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until`
    IS NOT NULL THEN 1 END FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` WHERE `id` = (SELECT CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority`
    = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `account` = ?3 AND `processed_at` IS NULL ORDER BY `account` DESC, `priority` DESC LIMIT 1) THEN
    NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `account` = ?3 AND `priority` > `jobs`.`priority` AND `retry_after` <= ?1 AND `processed_at` IS
    NULL ORDER BY `priority`, `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`)
    WHERE `queue` = ?2 AND `account` = ?3 AND `processed_at` IS NULL ORDER BY `priority`,
    `retry_after`, `id` LIMIT 1) LIMIT 1) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE
    `queue` = ?2 AND `account` = ?3 AND `retry_after` <= ?1 AND `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...), true) AND NOT
    (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 2147483647)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = ?2 AND `account`
    = ?3 AND `processed_at` IS NULL AND `locked_until` > ?7) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT
    ?8 FOR UPDATE SKIP LOCKED;

-- claim: ?1 subscription queue, ?2 queue, ?3 lease cutoff, ?4 first lease, ?5 crash mark
UPDATE (SELECT `id` AS rowq_id FROM `jobs` WHERE `queue` = ?1 AND `account` = ?2 AND `processed_at`
    IS NULL AND `locked_until` <= ?3 AND `locked_until` > ?4 AND (`locked_until` IS NULL OR
    IS_FREE_LOCK(SHA2(CONCAT('rowq lease ', LOWER(DATABASE()), '.jobs ', HEX(`id`)), 256))) LIMIT
    1000 FOR UPDATE SKIP LOCKED) AS rowq_ended STRAIGHT_JOIN `jobs` ON `id` = rowq_id SET
    `locked_until` = ?5;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, due time, partition key, job priority, payload
SELECT `id`, `attempt` - 1, `retry_after`, `account`, `priority` + 0, `payload` FROM `jobs` WHERE
    `id` IN (?1...) AND `locked_until` = ?2;

-- claim: ?1 now, ?2 subscription queue, ?3 queue, ?4 ids, ?5 lease cutoff, ?6 excluded ids, ?7 suspects above, ?8 first lease -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until`
    IS NOT NULL THEN 1 END FROM (SELECT rowq_group, (SELECT CASE WHEN `retry_after` <= ?1 THEN `id`
    WHEN `priority` = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE
    `queue` = ?2 AND `account` = rowq_group AND `processed_at` IS NULL ORDER BY `account` DESC,
    `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX
    (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND `priority` > `jobs`.`priority` AND
    `retry_after` <= ?1 AND `processed_at` IS NULL ORDER BY `account`, `priority`, `retry_after`,
    `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` =
    rowq_group AND `processed_at` IS NULL ORDER BY `account`, `priority`, `retry_after`, `id` LIMIT
    1) AS rowq_head FROM (SELECT DISTINCT `account` AS rowq_group, `queue` AS rowq_queue FROM `jobs`
    FORCE INDEX (`claim`) WHERE (?3 IS NULL OR `account` > ?3) AND `queue` = ?2 ORDER BY `account`
    LIMIT 100) AS rowq_groups WHERE rowq_group IN (?4...)) AS rowq_heads STRAIGHT_JOIN `jobs` ON
    `id` = rowq_head WHERE `queue` = ?2 AND `account` = rowq_group AND `retry_after` <= ?1 AND
    `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until` <= ?5) AND COALESCE(`id`
    NOT IN (?6...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?7
    AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) AND NOT EXISTS (SELECT 1 FROM `jobs`
    WHERE `queue` = ?2 AND `account` = rowq_group AND `processed_at` IS NULL AND `locked_until` >
    ?8) FOR UPDATE SKIP LOCKED;

-- claim: ?1 now, ?2 subscription queue, ?3 ids, ?4 limit, ?5 lease cutoff, ?6 excluded ids, ?7 suspects above, ?8 first lease -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until`
    IS NOT NULL THEN 1 END FROM (SELECT rowq_group, (SELECT CASE WHEN `retry_after` <= ?1 THEN `id`
    WHEN `priority` = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE
    `queue` = ?2 AND `account` = rowq_group AND `processed_at` IS NULL ORDER BY `account` DESC,
    `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX
    (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND `priority` > `jobs`.`priority` AND
    `retry_after` <= ?1 AND `processed_at` IS NULL ORDER BY `account`, `priority`, `retry_after`,
    `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` =
    rowq_group AND `processed_at` IS NULL ORDER BY `account`, `priority`, `retry_after`, `id` LIMIT
    1) AS rowq_head FROM (SELECT `account` AS rowq_group FROM `jobs` WHERE false UNION ALL SELECT
    ?3...) AS rowq_groups LIMIT ?4) AS rowq_heads STRAIGHT_JOIN `jobs` ON `id` = rowq_head WHERE
    `queue` = ?2 AND `account` = rowq_group AND `retry_after` <= ?1 AND `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?5) AND COALESCE(`id` NOT IN (?6...), true) AND NOT
    (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?7 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 2147483647)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = ?2 AND `account`
    = rowq_group AND `processed_at` IS NULL AND `locked_until` > ?8) FOR UPDATE SKIP LOCKED;

-- claim: ?1 queue, ?2 subscription queue, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 held groups, ?8 limit -> queue
SELECT rowq_group FROM (SELECT DISTINCT `account` AS rowq_group, `queue` AS rowq_queue FROM `jobs`
    FORCE INDEX (`claim`) WHERE (?1 IS NULL OR `account` > ?1) AND `queue` = ?2 ORDER BY `account`
    LIMIT 100) AS rowq_groups WHERE CASE WHEN EXISTS (SELECT 1 FROM `jobs` WHERE `id` = (SELECT CASE
    WHEN `retry_after` <= ?3 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs` AS
    rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND
    `processed_at` IS NULL ORDER BY `account` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT
    `id` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` =
    rowq_group AND `priority` > `jobs`.`priority` AND `retry_after` <= ?3 AND `processed_at` IS NULL
    ORDER BY `account`, `priority`, `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE INDEX
    (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND `processed_at` IS NULL ORDER BY
    `account`, `priority`, `retry_after`, `id` LIMIT 1) AND `retry_after` <= ?3 AND `processed_at`
    IS NULL AND (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...),
    true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) AND COALESCE(CAST(`account` AS char)
    COLLATE utf8mb4_bin NOT IN (?7...), true)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` =
    ?2 AND `account` = rowq_group AND `processed_at` IS NULL AND `locked_until` > ?4) THEN
    GET_LOCK(SHA2(CONCAT('rowq group ', LOWER(DATABASE()), '.jobs ',
    HEX(WEIGHT_STRING(RTRIM(rowq_queue))), ' ', HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0) = 1
    END LIMIT ?8;

-- claim: ?1 queue, ?2 subscription queue -> queue
SELECT rowq_group FROM (SELECT rowq_group FROM (SELECT DISTINCT `account` AS rowq_group, `queue` AS
    rowq_queue FROM `jobs` FORCE INDEX (`claim`) WHERE (?1 IS NULL OR `account` > ?1) AND `queue` =
    ?2 ORDER BY `account` LIMIT 100) AS rowq_groups ORDER BY rowq_group DESC LIMIT 1) AS rowq_last
    WHERE rowq_group < (SELECT `account` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?2 ORDER
    BY `account` DESC LIMIT 1);

-- claim: ?1 ids, ?2 subscription queue, ?3 now, ?4 lease cutoff, ?5 excluded ids, ?6 suspects above, ?7 held groups, ?8 limit -> queue
SELECT rowq_group FROM (SELECT `account` AS rowq_group FROM `jobs` WHERE false UNION ALL SELECT
    ?1...) AS rowq_groups JOIN (SELECT COALESCE(?2, `queue`) AS rowq_queue FROM `jobs` LIMIT 1) AS
    rowq_named WHERE CASE WHEN EXISTS (SELECT 1 FROM `jobs` WHERE `id` = (SELECT CASE WHEN
    `retry_after` <= ?3 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs` AS rowq_later
    FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND `processed_at` IS NULL
    ORDER BY `account` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS
    rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND `priority` >
    `jobs`.`priority` AND `retry_after` <= ?3 AND `processed_at` IS NULL ORDER BY `account`,
    `priority`, `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` =
    ?2 AND `account` = rowq_group AND `processed_at` IS NULL ORDER BY `account`, `priority`,
    `retry_after`, `id` LIMIT 1) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND
    (`locked_until` IS NULL OR `locked_until` <= ?4) AND COALESCE(`id` NOT IN (?5...), true) AND NOT
    (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?6 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 2147483647)) AND COALESCE(CAST(`account` AS char) COLLATE utf8mb4_bin NOT IN
    (?7...), true)) AND NOT EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = ?2 AND `account` =
    rowq_group AND `processed_at` IS NULL AND `locked_until` > ?4) THEN GET_LOCK(SHA2(CONCAT('rowq
    group ', LOWER(DATABASE()), '.jobs ', HEX(WEIGHT_STRING(RTRIM(rowq_queue))), ' ',
    HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0) = 1 END LIMIT ?8;

-- ack: ?1 now, ?2 id, ?3 token
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 now, ?2 ids, ?3 tokens
UPDATE `jobs` SET `processed_at` = ?1, `locked_until` = NULL WHERE `id` IN (?2...) AND (`id`,
    `locked_until`) IN (?3(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1, `locked_until` = NULL WHERE `id` =
    ?2 AND `locked_until` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `jobs` SET `queue` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- renew: ?1 id -> lock
SELECT CASE WHEN GET_LOCK(SHA2(CONCAT('rowq lease ', LOWER(DATABASE()), '.jobs ', HEX(`id`)), 256),
    0) = 1 THEN SHA2(CONCAT('rowq lease ', LOWER(DATABASE()), '.jobs ', HEX(`id`)), 256) END FROM
    `jobs` WHERE `id` = ?1;

-- renew: ?1 lock
DO RELEASE_LOCK(?1);

-- renew
SET SESSION wait_timeout = 30;

-- polling for due jobs: ?1 ids, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` IN (?1...)
    AND `retry_after` <= ?2 AND `processed_at` IS NULL AND (`locked_until` IS NULL OR `locked_until`
    <= ?3) AND COALESCE(`id` NOT IN (?4...), true) LIMIT ?5;

-- finding unfinished jobs: ?1 subscription queue -> seen
SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE true AND `queue` = ?1 AND `account` IS NOT NULL AND
    `processed_at` IS NULL LIMIT 1;

-- the claim index
CREATE INDEX `jobs_by_key_all_pending` ON `jobs` (`queue`, `processed_at`, `account`, `priority`,
    `retry_after`, `id`);

---- lease_one_queue

-- claim: ?1 priorities, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS rowq_3 FROM `jobs` FORCE INDEX (`claim`)
    WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR
    COALESCE(?1...) IS NULL) AND `retry_after` <= ?2 AND (`locked_until` IS NULL OR `locked_until`
    <= ?3) AND COALESCE(`id` NOT IN (?4...), true) AND NOT (`locked_until` IS NOT NULL AND
    COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) AS
    rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `retry_after` <= ?2 AND (`locked_until` IS
    NULL OR `locked_until` <= ?3) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?6 FOR UPDATE SKIP LOCKED;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 priorities, ?5 now, ?6 lease cutoff, ?7 excluded ids, ?8 suspects above, ?9 limit -> id, priority, retry_after, size, lease expired
SELECT `id`, `priority`, `retry_after`, 0 + COALESCE(LENGTH(`headers`), 0) +
    COALESCE(LENGTH(`payload`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT
    `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS rowq_3 FROM `jobs` FORCE INDEX (`claim`)
    WHERE (`priority` > ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id`
    > ?3)) AND (`priority` IN (?4...) AND `retry_after` <= ?5 OR `priority` NOT IN (?4...) OR
    COALESCE(?4...) IS NULL) AND `retry_after` <= ?5 AND (`locked_until` IS NULL OR `locked_until`
    <= ?6) AND COALESCE(`id` NOT IN (?7...), true) AND NOT (`locked_until` IS NOT NULL AND
    COALESCE(`attempt`, 1) + 0 > ?8 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) AS
    rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `retry_after` <= ?5 AND (`locked_until` IS
    NULL OR `locked_until` <= ?6) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?9 FOR UPDATE SKIP LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, due time, headers, job priority, payload
SELECT `id`, `attempt` - 1, `retry_after`, `headers`, `priority` + 0, `payload` FROM `jobs` WHERE
    `id` IN (?1...) AND `locked_until` = ?2;

-- ack: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...)) FOR UPDATE;

-- ack: ?1 ids, ?2 tokens
DELETE `jobs` FROM `jobs` WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` WHERE `id` IN
    (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED) <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `locked_until` = NULL WHERE `id` = ?2 AND `locked_until` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 due_at, ?2 id, ?3 token
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1, `locked_until` = NULL WHERE `id` =
    ?2 AND `locked_until` = ?3;

-- dead letter: ?1 id, ?2 token
INSERT INTO `dead_letters` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`,
    `retry_after`, `attempt`, NULL, `processed_at`, `account`, `cents`, `headers`, `payload` FROM
    `jobs` WHERE `id` = ?1 AND `locked_until` = ?2 AND (SELECT count(*) FROM (SELECT column_name,
    column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '', IF(extra LIKE
    '%auto_increment%', 'identity', CAST(column_default AS char)), CASE COALESCE(character_set_name,
    'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS
    rowq_bytes FROM information_schema.columns WHERE table_name = 'jobs' AND table_schema =
    DATABASE() ORDER BY ordinal_position) AS rowq_columns) = 12;

-- dead letter: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...) FOR UPDATE SKIP LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` IN (?1...);

-- polling for due jobs: ?1 priorities, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above -> seen
SELECT 0 FROM `jobs` WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN
    (?1...) OR COALESCE(?1...) IS NULL) AND `retry_after` <= ?2 AND (`locked_until` IS NULL OR
    `locked_until` <= ?3) AND COALESCE(`id` NOT IN (?4...), true) AND NOT (`locked_until` IS NOT
    NULL AND COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    2147483647)) LIMIT 1;

-- probing the head of the queue: ?1 priorities, ?2 now, ?3 lease cutoff, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN
    (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND
    `retry_after` <= ?2 AND (`locked_until` IS NULL OR `locked_until` <= ?3) AND COALESCE(`id` NOT
    IN (?4...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?5 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY `priority`, `retry_after`, `id`
    LIMIT ?6;

-- finding crowded priorities: ?1 priorities
SELECT rowq_priority FROM (SELECT `priority` AS rowq_priority FROM `jobs` FORCE INDEX (`claim`)
    WHERE (`priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) LIMIT 1000) AS rowq_sample GROUP BY
    rowq_priority HAVING count(*) >= 20;

-- finding unfinished jobs -> seen
SELECT 1 FROM `jobs` WHERE true LIMIT 1;

-- insert: ?1 payload
INSERT INTO `jobs` (`payload`) VALUES (?1);

-- insert with everything: ?1 payload, ?2 priority, ?3 due_at, ?4 headers
INSERT INTO `jobs` (`payload`, `priority`, `retry_after`, `headers`) VALUES (?1, ?2, ?3, ?4);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT '' AS rowq_queue,
    CASE WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND (`retry_after` IS NULL OR
    `retry_after` <= ?1) THEN 0 WHEN (`locked_until` IS NULL OR `locked_until` <= ?1) AND
    `retry_after` > ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3
    ELSE 2 END END WHEN `locked_until` > ?1 THEN 5 ELSE 10 END AS rowq_state, `retry_after` AS
    rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- insert two rows: ?1 payload, ?2 payload
INSERT INTO `jobs` (`payload`) VALUES (?1), (?2);

-- redrive: find: ?1 now, ?2 limit
SELECT `id` FROM `dead_letters` WHERE ((false OR (`locked_until` IS NULL OR `locked_until` <= ?1)
    AND `retry_after` > ?1 OR (`locked_until` IS NULL OR `locked_until` <= ?1) AND (`retry_after` IS
    NULL OR `retry_after` <= ?1))) ORDER BY `id` LIMIT ?2;

-- redrive: find after a row: ?1 cursor id, ?2 now, ?3 limit
SELECT `id` FROM `dead_letters` WHERE `id` > ?1 AND ((false OR (`locked_until` IS NULL OR
    `locked_until` <= ?2) AND `retry_after` > ?2 OR (`locked_until` IS NULL OR `locked_until` <= ?2)
    AND (`retry_after` IS NULL OR `retry_after` <= ?2))) ORDER BY `id` LIMIT ?3;

-- redrive: lock: ?1 id, ?2 now
SELECT `id`, NULL FROM `dead_letters` WHERE `id` = ?1 AND (((false OR (`locked_until` IS NULL OR
    `locked_until` <= ?2) AND `retry_after` > ?2 OR (`locked_until` IS NULL OR `locked_until` <= ?2)
    AND (`retry_after` IS NULL OR `retry_after` <= ?2)))) IS TRUE FOR UPDATE SKIP LOCKED;

-- redrive: change: ?1 constant, ?2 constant, ?3 constant, ?4 now, ?5 id
INSERT INTO `jobs` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`, CASE
    WHEN (`retry_after` BETWEEN ?1 AND ?2) THEN COALESCE(?3, `retry_after`) ELSE ?4 END, 1, NULL,
    `processed_at`, `account`, `cents`, `headers`, `payload` FROM `dead_letters` WHERE `id` = ?5 AND
    (((false OR (`locked_until` IS NULL OR `locked_until` <= ?4) AND `retry_after` > ?4 OR
    (`locked_until` IS NULL OR `locked_until` <= ?4) AND (`retry_after` IS NULL OR `retry_after` <=
    ?4)))) IS TRUE;

-- redrive: change: ?1 id, ?2 now
DELETE FROM `dead_letters` WHERE `id` = ?1 AND (((false OR (`locked_until` IS NULL OR `locked_until`
    <= ?2) AND `retry_after` > ?2 OR (`locked_until` IS NULL OR `locked_until` <= ?2) AND
    (`retry_after` IS NULL OR `retry_after` <= ?2)))) IS TRUE;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`priority`, `retry_after`, `id`);

---- lease_rows

-- claim: ?1 lease cutoff, ?2 excluded ids, ?3 suspects above, ?4 limit -> id, size, lease expired
SELECT `id`, 0 + COALESCE(LENGTH(`id`), 0) + COALESCE(LENGTH(`account`), 0) +
    COALESCE(LENGTH(`cents`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT `id`
    AS rowq_1 FROM `jobs` FORCE INDEX (`claim`) WHERE (`locked_until` IS NULL OR `locked_until` <=
    ?1) AND COALESCE(`id` NOT IN (?2...), true) AND NOT (`locked_until` IS NOT NULL AND
    COALESCE(`attempt`, 1) + 0 > ?3 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) AS
    rowq_due STRAIGHT_JOIN `jobs` FORCE INDEX (`claim`) ON `id` = rowq_1 WHERE (`locked_until` IS
    NULL OR `locked_until` <= ?1) ORDER BY rowq_1 LIMIT ?4 FOR UPDATE SKIP LOCKED;

-- claim: ?1 cursor id, ?2 lease cutoff, ?3 excluded ids, ?4 suspects above, ?5 limit -> id, size, lease expired
SELECT `id`, 0 + COALESCE(LENGTH(`id`), 0) + COALESCE(LENGTH(`account`), 0) +
    COALESCE(LENGTH(`cents`), 0), CASE WHEN `locked_until` IS NOT NULL THEN 1 END FROM (SELECT `id`
    AS rowq_1 FROM `jobs` FORCE INDEX (`claim`) WHERE `id` > ?1 AND (`locked_until` IS NULL OR
    `locked_until` <= ?2) AND COALESCE(`id` NOT IN (?3...), true) AND NOT (`locked_until` IS NOT
    NULL AND COALESCE(`attempt`, 1) + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    2147483647))) AS rowq_due STRAIGHT_JOIN `jobs` FORCE INDEX (`claim`) ON `id` = rowq_1 WHERE
    (`locked_until` IS NULL OR `locked_until` <= ?2) ORDER BY rowq_1 LIMIT ?5 FOR UPDATE SKIP LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `jobs` FORCE INDEX (`claim`) SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END, `locked_until` = ?1 WHERE `id`
    IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, attempt, data, data, data
SELECT `id`, `attempt` - 1, `id`, `account`, `cents` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN
    (?1...) AND `locked_until` = ?2;

-- ack: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) AND (`id`,
    `locked_until`) IN (?2(...)) FOR UPDATE;

-- ack: ?1 ids, ?2 tokens
DELETE `jobs` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN
    (?2(...));

-- ack: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) FOR UPDATE SKIP
    LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` FORCE INDEX
    (`claim`) WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED)
    <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `jobs` FORCE INDEX
    (`claim`) WHERE `id` IN (?1...) AND (`id`, `locked_until`) IN (?2(...)) FOR UPDATE SKIP LOCKED)
    <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- retry_after: ?1 id, ?2 token
UPDATE `jobs` SET `locked_until` = NULL WHERE `id` = ?1 AND `locked_until` = ?2;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `jobs` SET `locked_until` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2 AND `locked_until`
    = ?3;

-- dead letter: ?1 id, ?2 token
INSERT INTO `dead_letters` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`,
    `retry_after`, `attempt`, NULL, `processed_at`, `account`, `cents`, `headers`, `payload` FROM
    `jobs` WHERE `id` = ?1 AND `locked_until` = ?2 AND (SELECT count(*) FROM (SELECT column_name,
    column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '', IF(extra LIKE
    '%auto_increment%', 'identity', CAST(column_default AS char)), CASE COALESCE(character_set_name,
    'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS
    rowq_bytes FROM information_schema.columns WHERE table_name = 'jobs' AND table_schema =
    DATABASE() ORDER BY ordinal_position) AS rowq_columns) = 12;

-- dead letter: ?1 id, ?2 token
DELETE FROM `jobs` WHERE `id` = ?1 AND `locked_until` = ?2;

-- inspecting a row: ?1 id -> id, token
SELECT `id`, `locked_until` FROM `jobs` WHERE `id` = ?1;

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...) FOR UPDATE SKIP
    LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `jobs` FORCE INDEX (`claim`) SET `locked_until` = ?1 WHERE `id` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `id`, `locked_until` FROM `jobs` FORCE INDEX (`claim`) WHERE `id` IN (?1...);

-- polling for due jobs: ?1 lease cutoff, ?2 excluded ids, ?3 suspects above -> seen
SELECT 0 FROM `jobs` WHERE (`locked_until` IS NULL OR `locked_until` <= ?1) AND COALESCE(`id` NOT IN
    (?2...), true) AND NOT (`locked_until` IS NOT NULL AND COALESCE(`attempt`, 1) + 0 > ?3 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) LIMIT 1;

-- probing the head of the queue: ?1 lease cutoff, ?2 excluded ids, ?3 suspects above, ?4 limit -> id
SELECT `id` FROM `jobs` FORCE INDEX (`claim`) WHERE (`locked_until` IS NULL OR `locked_until` <= ?1)
    AND COALESCE(`id` NOT IN (?2...), true) AND NOT (`locked_until` IS NOT NULL AND
    COALESCE(`attempt`, 1) + 0 > ?3 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) ORDER
    BY `id` LIMIT ?4;

-- finding unfinished jobs: ?1 skipped ids -> seen
SELECT 1 FROM `jobs` WHERE true AND COALESCE(`id` NOT IN (?1...), true) LIMIT 1;

-- insert: ?1 id, ?2 data
INSERT INTO `jobs` (`id`, `account`) VALUES (?1, ?2);

-- insert with everything: ?1 id, ?2 data
INSERT INTO `jobs` (`id`, `account`) VALUES (?1, ?2);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    (`locked_until` IS NULL OR `locked_until` <= ?1) THEN 0 WHEN `locked_until` > ?1 THEN 5 ELSE 10
    END AS rowq_state FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`id`);

---- lease_quoted

-- claim: ?1 queue, ?2 lease cutoff, ?3 excluded ids, ?4 limit -> id, size
SELECT `The "Id"`, 0 + COALESCE(LENGTH(`payload`), 0) FROM (SELECT `The "Id"` AS rowq_1 FROM
    `main`.`Two "Words"` FORCE INDEX (`claim`) WHERE `select` = ?1 AND (`lease end` IS NULL OR
    `lease end` <= ?2) AND COALESCE(`The "Id"` NOT IN (?3...), true)) AS rowq_due STRAIGHT_JOIN
    `main`.`Two "Words"` ON `The "Id"` = rowq_1 WHERE `select` = ?1 AND (`lease end` IS NULL OR
    `lease end` <= ?2) ORDER BY rowq_1 LIMIT ?4 FOR UPDATE SKIP LOCKED;

-- claim: ?1 cursor id, ?2 queue, ?3 lease cutoff, ?4 excluded ids, ?5 limit -> id, size
SELECT `The "Id"`, 0 + COALESCE(LENGTH(`payload`), 0) FROM (SELECT `The "Id"` AS rowq_1 FROM
    `main`.`Two "Words"` FORCE INDEX (`claim`) WHERE `The "Id"` > ?1 AND `select` = ?2 AND (`lease
    end` IS NULL OR `lease end` <= ?3) AND COALESCE(`The "Id"` NOT IN (?4...), true)) AS rowq_due
    STRAIGHT_JOIN `main`.`Two "Words"` ON `The "Id"` = rowq_1 WHERE `select` = ?2 AND (`lease end`
    IS NULL OR `lease end` <= ?3) ORDER BY rowq_1 LIMIT ?5 FOR UPDATE SKIP LOCKED;

-- claim: ?1 expiry, ?2 ids
UPDATE `main`.`Two "Words"` SET `lease end` = ?1 WHERE `The "Id"` IN (?2...);

-- claim: ?1 ids, ?2 expiry -> id, payload
SELECT `The "Id"`, `payload` FROM `main`.`Two "Words"` WHERE `The "Id"` IN (?1...) AND `lease end` =
    ?2;

-- ack: ?1 id, ?2 token
DELETE FROM `main`.`Two "Words"` WHERE `The "Id"` = ?1 AND `lease end` = ?2;

-- ack: ?1 ids, ?2 tokens -> id, token
SELECT `The "Id"`, `lease end` FROM `main`.`Two "Words"` WHERE `The "Id"` IN (?1...) AND (`The
    "Id"`, `lease end`) IN (?2(...)) FOR UPDATE;

-- ack: ?1 ids, ?2 tokens
DELETE `main`.`Two "Words"` FROM `main`.`Two "Words"` WHERE `The "Id"` IN (?1...) AND (`The "Id"`,
    `lease end`) IN (?2(...));

-- ack: ?1 ids -> id, token
SELECT `The "Id"`, `lease end` FROM `main`.`Two "Words"` WHERE `The "Id"` IN (?1...) FOR UPDATE SKIP
    LOCKED;

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `main`.`Two "Words"`
    WHERE `The "Id"` IN (?1...) AND (`The "Id"`, `lease end`) IN (?2(...)) FOR UPDATE SKIP LOCKED)
    <> ?3);

-- ack: ?1 ids, ?2 tokens, ?3 limit
SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM `main`.`Two "Words"`
    WHERE `The "Id"` IN (?1...) AND (`The "Id"`, `lease end`) IN (?2(...)) FOR UPDATE SKIP LOCKED)
    <> ?3);

-- retry: ?1 id, ?2 token
UPDATE `main`.`Two "Words"` SET `lease end` = NULL WHERE `The "Id"` = ?1 AND `lease end` = ?2;

-- retry_after: ?1 id, ?2 token
UPDATE `main`.`Two "Words"` SET `lease end` = NULL WHERE `The "Id"` = ?1 AND `lease end` = ?2;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `main`.`Two "Words"` SET `lease end` = ?1 WHERE `The "Id"` = ?2 AND `lease end` = ?3;

-- release: ?1 released lease, ?2 id, ?3 token
UPDATE `main`.`Two "Words"` SET `lease end` = ?1 WHERE `The "Id"` = ?2 AND `lease end` = ?3;

-- dead letter: ?1 destination, ?2 id, ?3 token
UPDATE `main`.`Two "Words"` SET `select` = ?1, `lease end` = NULL WHERE `The "Id"` = ?2 AND `lease
    end` = ?3;

-- inspecting a row: ?1 id -> id, token
SELECT `The "Id"`, `lease end` FROM `main`.`Two "Words"` WHERE `The "Id"` = ?1;

-- renew: ?1 ids -> id, token
SELECT `The "Id"`, `lease end` FROM `main`.`Two "Words"` WHERE `The "Id"` IN (?1...) FOR UPDATE SKIP
    LOCKED;

-- renew: ?1 expiry, ?2 ids
UPDATE `main`.`Two "Words"` SET `lease end` = ?1 WHERE `The "Id"` IN (?2...);

-- renew: ?1 ids -> id, token
SELECT `The "Id"`, `lease end` FROM `main`.`Two "Words"` WHERE `The "Id"` IN (?1...);

-- polling for due jobs: ?1 ids, ?2 lease cutoff, ?3 excluded ids, ?4 limit -> seen
SELECT DISTINCT FIELD(`select`, ?1...) - 1 FROM `main`.`Two "Words"` WHERE `select` IN (?1...) AND
    (`lease end` IS NULL OR `lease end` <= ?2) AND COALESCE(`The "Id"` NOT IN (?3...), true) LIMIT
    ?4;

-- probing the head of the queue: ?1 queue, ?2 lease cutoff, ?3 excluded ids, ?4 limit -> id
SELECT `The "Id"` FROM `main`.`Two "Words"` FORCE INDEX (`claim`) WHERE `select` = ?1 AND (`lease
    end` IS NULL OR `lease end` <= ?2) AND COALESCE(`The "Id"` NOT IN (?3...), true) ORDER BY `The
    "Id"` LIMIT ?4;

-- finding unfinished jobs: ?1 queue, ?2 skipped ids -> seen
SELECT 1 FROM `main`.`Two "Words"` WHERE true AND `select` = ?1 AND COALESCE(`The "Id"` NOT IN
    (?2...), true) LIMIT 1;

-- insert: ?1 queue, ?2 payload
INSERT INTO `main`.`Two "Words"` (`select`, `payload`) VALUES (?1, ?2);

-- insert with everything: ?1 queue, ?2 payload
INSERT INTO `main`.`Two "Words"` (`select`, `payload`) VALUES (?1, ?2);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT `select` AS rowq_queue, CASE
    WHEN (`lease end` IS NULL OR `lease end` <= ?1) THEN 0 WHEN `lease end` > ?1 THEN 5 ELSE 10 END
    AS rowq_state FROM `main`.`Two "Words"`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `Two "Words"_claim` ON `main`.`Two "Words"` (`select`, `The "Id"`);

