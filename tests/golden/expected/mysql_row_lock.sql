---- row_lock_bare

-- claim: ?1 excluded ids, ?2 limit -> id, payload
SELECT `id`, `payload` FROM (SELECT `id` AS rowq_1 FROM `jobs` FORCE INDEX (`claim`) WHERE
    COALESCE(`id` NOT IN (?1...), true)) AS rowq_due STRAIGHT_JOIN `jobs` FORCE INDEX (`claim`) ON
    `id` = rowq_1 WHERE true ORDER BY rowq_1 LIMIT ?2 FOR UPDATE SKIP LOCKED;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- dead letter: ?1 id
INSERT INTO `dead_letters` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`,
    `retry_after`, `attempt`, `locked_until`, `processed_at`, `account`, `cents`, `headers`,
    `payload` FROM `jobs` WHERE `id` = ?1 AND (SELECT count(*) FROM (SELECT column_name,
    column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '', IF(extra LIKE
    '%auto_increment%', 'identity', CAST(column_default AS char)), CASE COALESCE(character_set_name,
    'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS
    rowq_bytes FROM information_schema.columns WHERE table_name = 'jobs' AND table_schema =
    DATABASE() ORDER BY ordinal_position) AS rowq_columns) = 12;

-- dead letter: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 excluded ids -> seen
SELECT 0 FROM `jobs` WHERE COALESCE(`id` NOT IN (?1...), true) LIMIT 1;

-- probing the head of the queue: ?1 excluded ids, ?2 limit -> id
SELECT `id` FROM `jobs` FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) ORDER BY
    `id` LIMIT ?2;

-- finding unfinished jobs: ?1 skipped ids -> seen
SELECT 1 FROM `jobs` WHERE true AND COALESCE(`id` NOT IN (?1...), true) LIMIT 1;

-- insert: ?1 payload
INSERT INTO `jobs` (`payload`) VALUES (?1);

-- insert with everything: ?1 payload
INSERT INTO `jobs` (`payload`) VALUES (?1);

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`id`);

---- row_lock_usual

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 limit -> id, attempt, due time, payload, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `payload`, `retry_after` FROM (SELECT
    `retry_after` AS rowq_1, `id` AS rowq_2 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true)) AS rowq_due STRAIGHT_JOIN `jobs` ON
    `id` = rowq_2 WHERE `queue` = ?1 AND `retry_after` <= ?2 ORDER BY rowq_1, rowq_2 LIMIT ?4 FOR
    UPDATE SKIP LOCKED;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647
    WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids, ?4 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND `retry_after` <=
    ?2 AND COALESCE(`id` NOT IN (?3...), true) LIMIT ?4;

-- probing the head of the queue: ?1 queue, ?2 now, ?3 excluded ids, ?4 limit -> id, retry_after
SELECT `id`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND `retry_after` <=
    ?2 AND COALESCE(`id` NOT IN (?3...), true) ORDER BY `retry_after`, `id` LIMIT ?4;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 due_at
INSERT INTO `jobs` (`payload`, `queue`, `retry_after`) VALUES (?1, ?2, ?3);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `retry_after` >
    ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`queue`, `retry_after`, `id`);

---- row_lock_undated

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 limit -> id, due time, payload, retry_after
SELECT `id`, `retry_after`, `payload`, `retry_after` FROM (SELECT `retry_after` AS rowq_1, `id` AS
    rowq_2 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND (`retry_after` IS NULL OR
    `retry_after` <= ?2) AND COALESCE(`id` NOT IN (?3...), true)) AS rowq_due STRAIGHT_JOIN `jobs`
    ON `id` = rowq_2 WHERE `queue` = ?1 AND (`retry_after` IS NULL OR `retry_after` <= ?2) ORDER BY
    rowq_1, rowq_2 LIMIT ?4 FOR UPDATE SKIP LOCKED;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1 WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids, ?4 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND (`retry_after` IS
    NULL OR `retry_after` <= ?2) AND COALESCE(`id` NOT IN (?3...), true) LIMIT ?4;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 due_at
INSERT INTO `jobs` (`payload`, `queue`, `retry_after`) VALUES (?1, ?2, ?3);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `retry_after` >
    ?1 THEN CASE WHEN false THEN 4 ELSE 2 END ELSE 10 END AS rowq_state, `retry_after` AS rowq_due
    FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`queue`, `retry_after`, `id`);

---- row_lock_fifo

-- claim: ?1 queue
SELECT MAX(GET_LOCK(SHA2(CONCAT('rowq group ', LOWER(DATABASE()), '.jobs ',
    HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0)) INTO @rowq_group_taken FROM (SELECT
    COALESCE(?1, `queue`) AS rowq_group FROM `jobs` LIMIT 1) AS rowq_named;

-- claim: ?1 now, ?2 queue, ?3 excluded ids, ?4 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `headers`, `priority` + 0, `payload`,
    `priority`, `retry_after` FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` WHERE `id` = (SELECT CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority`
    = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `processed_at` IS NULL ORDER BY `queue` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT
    `id` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `priority` >
    `jobs`.`priority` AND `retry_after` <= ?1 AND `processed_at` IS NULL ORDER BY `priority`,
    `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `processed_at` IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT 1) LIMIT 1) AS rowq_due
    STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `queue` = ?2 AND `retry_after` <= ?1 AND
    `processed_at` IS NULL AND COALESCE(`id` NOT IN (?3...), true) AND @rowq_group_taken = 1 ORDER
    BY rowq_1, rowq_2, rowq_3 LIMIT ?4 FOR UPDATE SKIP LOCKED;

-- ack: ?1 now, ?2 id
UPDATE `jobs` SET `processed_at` = ?1 WHERE `id` = ?2;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647
    WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids, ?4 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` IN (?1...)
    AND `retry_after` <= ?2 AND `processed_at` IS NULL AND COALESCE(`id` NOT IN (?3...), true) LIMIT
    ?4;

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
    rowq_queue, CASE WHEN `processed_at` IS NULL AND (`retry_after` IS NULL OR `retry_after` <= ?1)
    THEN 0 WHEN `processed_at` IS NULL AND `retry_after` > ?1 THEN CASE WHEN false THEN 4 ELSE CASE
    WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END WHEN `processed_at` IS NOT NULL THEN 6
    ELSE 10 END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim_pending` ON `jobs` (`queue`, `processed_at`, `priority`, `retry_after`,
    `id`);

---- row_lock_fifo_all

-- claim: ?1 now, ?2 queue, ?3 excluded ids, ?4 limit -> id, attempt, due time, headers, queue, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `headers`, `queue`, `priority` + 0, `payload`,
    `priority`, `retry_after` FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` WHERE `id` = (SELECT CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority`
    = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `processed_at` IS NULL ORDER BY `queue` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT
    `id` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `priority` >
    `jobs`.`priority` AND `retry_after` <= ?1 AND `processed_at` IS NULL ORDER BY `priority`,
    `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `processed_at` IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT 1) LIMIT 1) AS rowq_due
    STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `queue` = ?2 AND `retry_after` <= ?1 AND
    `processed_at` IS NULL AND COALESCE(`id` NOT IN (?3...), true) ORDER BY rowq_1, rowq_2, rowq_3
    LIMIT ?4 FOR UPDATE SKIP LOCKED;

-- claim: ?1 queue, ?2 destination, ?3 now, ?4 excluded ids, ?5 held groups, ?6 limit -> queue
SELECT rowq_group FROM (SELECT DISTINCT `queue` AS rowq_group FROM `jobs` FORCE INDEX (`claim`)
    WHERE (?1 IS NULL OR `queue` > ?1) ORDER BY `queue` LIMIT 20) AS rowq_groups WHERE rowq_group <>
    ?2 AND CASE WHEN EXISTS (SELECT 1 FROM `jobs` WHERE `id` = (SELECT CASE WHEN `retry_after` <= ?3
    THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX (`claim`)
    WHERE `queue` = rowq_group AND `processed_at` IS NULL ORDER BY `queue` DESC, `priority` DESC
    LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE
    `queue` = rowq_group AND `priority` > `jobs`.`priority` AND `retry_after` <= ?3 AND
    `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`, `id` LIMIT 1) END FROM
    `jobs` FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS NULL ORDER BY
    `queue`, `priority`, `retry_after`, `id` LIMIT 1) AND `retry_after` <= ?3 AND `processed_at` IS
    NULL AND COALESCE(`id` NOT IN (?4...), true) AND COALESCE(CAST(`queue` AS char) COLLATE
    utf8mb4_bin NOT IN (?5...), true)) THEN GET_LOCK(SHA2(CONCAT('rowq group ', LOWER(DATABASE()),
    '.jobs ', HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0) = 1 END LIMIT ?6;

-- claim: ?1 queue -> queue
SELECT rowq_group FROM (SELECT rowq_group FROM (SELECT DISTINCT `queue` AS rowq_group FROM `jobs`
    FORCE INDEX (`claim`) WHERE (?1 IS NULL OR `queue` > ?1) ORDER BY `queue` LIMIT 20) AS
    rowq_groups ORDER BY rowq_group DESC LIMIT 1) AS rowq_last WHERE rowq_group < (SELECT `queue`
    FROM `jobs` FORCE INDEX (`claim`) ORDER BY `queue` DESC LIMIT 1);

-- claim: ?1 ids, ?2 destination, ?3 now, ?4 excluded ids, ?5 held groups, ?6 limit -> queue
SELECT rowq_group FROM (SELECT `queue` AS rowq_group FROM `jobs` WHERE false UNION ALL SELECT ?1...)
    AS rowq_groups WHERE rowq_group <> ?2 AND CASE WHEN EXISTS (SELECT 1 FROM `jobs` WHERE `id` =
    (SELECT CASE WHEN `retry_after` <= ?3 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs`
    AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS NULL ORDER
    BY `queue` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later
    FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `priority` > `jobs`.`priority` AND
    `retry_after` <= ?3 AND `processed_at` IS NULL ORDER BY `queue`, `priority`, `retry_after`, `id`
    LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = rowq_group AND `processed_at` IS
    NULL ORDER BY `queue`, `priority`, `retry_after`, `id` LIMIT 1) AND `retry_after` <= ?3 AND
    `processed_at` IS NULL AND COALESCE(`id` NOT IN (?4...), true) AND COALESCE(CAST(`queue` AS
    char) COLLATE utf8mb4_bin NOT IN (?5...), true)) THEN GET_LOCK(SHA2(CONCAT('rowq group ',
    LOWER(DATABASE()), '.jobs ', HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0) = 1 END LIMIT ?6;

-- ack: ?1 now, ?2 id
UPDATE `jobs` SET `processed_at` = ?1 WHERE `id` = ?2;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647
    WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 destination, ?2 now, ?3 excluded ids -> seen
SELECT 0 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` <> ?1 AND `retry_after` <= ?2 AND
    `processed_at` IS NULL AND COALESCE(`id` NOT IN (?3...), true) LIMIT 1;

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
    rowq_queue, CASE WHEN `processed_at` IS NULL AND (`retry_after` IS NULL OR `retry_after` <= ?1)
    THEN 0 WHEN `processed_at` IS NULL AND `retry_after` > ?1 THEN CASE WHEN false THEN 4 ELSE CASE
    WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END WHEN `processed_at` IS NOT NULL THEN 6
    ELSE 10 END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim_all_pending` ON `jobs` (`processed_at`, `queue`, `priority`, `retry_after`,
    `id`);

---- row_lock_isolated

-- claim: ?1 priorities, ?2 now, ?3 queue, ?4 excluded ids, ?5 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `headers`, `priority` + 0, `payload`,
    `priority`, `retry_after` FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR
    `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND `queue` = ?3 AND `retry_after` <= ?2
    AND COALESCE(`id` NOT IN (?4...), true)) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE
    `queue` = ?3 AND `retry_after` <= ?2 ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?5 FOR UPDATE SKIP
    LOCKED;

-- claim: ?1 id, ?2 queue, ?3 now, ?4 excluded ids -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `headers`, `priority` + 0, `payload`,
    `priority`, `retry_after` FROM `jobs` WHERE `id` = ?1 AND `queue` = ?2 AND `retry_after` <= ?3
    AND COALESCE(`id` NOT IN (?4...), true) FOR UPDATE SKIP LOCKED;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647
    WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND (`priority` IN
    (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) AND
    `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) LIMIT ?5;

-- probing the head of the queue: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...)
    IS NULL) AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) ORDER BY `priority`,
    `retry_after`, `id` LIMIT ?5;

-- finding crowded priorities: ?1 ids, ?2 priorities
SELECT rowq_priority FROM (SELECT `priority` AS rowq_priority FROM `jobs` FORCE INDEX (`claim`)
    WHERE `queue` IN (?1...) AND (`priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) LIMIT 1000)
    AS rowq_sample GROUP BY rowq_priority HAVING count(*) >= 20;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2);

-- insert with everything: ?1 payload, ?2 queue, ?3 priority, ?4 due_at, ?5 headers
INSERT INTO `jobs` (`payload`, `queue`, `priority`, `retry_after`, `headers`) VALUES (?1, ?2, ?3,
    ?4, ?5);

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT `queue` AS
    rowq_queue, CASE WHEN (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `retry_after` >
    ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`queue`, `priority`, `retry_after`, `id`);

---- row_lock_full

-- claim: ?1 priorities, ?2 now, ?3 queue, ?4 excluded ids, ?5 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `headers`, `priority` + 0, `payload`,
    `priority`, `retry_after` FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR
    `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND `queue` = ?3 AND `retry_after` <= ?2
    AND `processed_at` IS NULL AND COALESCE(`id` NOT IN (?4...), true)) AS rowq_due STRAIGHT_JOIN
    `jobs` ON `id` = rowq_3 WHERE `queue` = ?3 AND `retry_after` <= ?2 AND `processed_at` IS NULL
    ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?5 FOR UPDATE SKIP LOCKED;

-- ack: ?1 now, ?2 id
UPDATE `jobs` SET `processed_at` = ?1 WHERE `id` = ?2;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647
    WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` IN (?1...)
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?4...), true) LIMIT ?5;

-- probing the head of the queue: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...)
    IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id` NOT IN (?4...),
    true) ORDER BY `priority`, `retry_after`, `id` LIMIT ?5;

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
    rowq_queue, CASE WHEN `processed_at` IS NULL AND (`retry_after` IS NULL OR `retry_after` <= ?1)
    THEN 0 WHEN `processed_at` IS NULL AND `retry_after` > ?1 THEN CASE WHEN false THEN 4 ELSE CASE
    WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END WHEN `processed_at` IS NOT NULL THEN 6
    ELSE 10 END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- insert two rows: ?1 payload, ?2 queue, ?3 payload
INSERT INTO `jobs` (`payload`, `queue`) VALUES (?1, ?2), (?3, ?2);

-- redrive: find: ?1 now, ?2 constant, ?3 limit
SELECT `id` FROM `jobs` WHERE ((false OR `processed_at` IS NULL AND `retry_after` > ?1 OR
    `processed_at` IS NULL AND (`retry_after` IS NULL OR `retry_after` <= ?1))) AND `queue` = ?2
    ORDER BY `id` LIMIT ?3;

-- redrive: find after a row: ?1 cursor id, ?2 now, ?3 constant, ?4 limit
SELECT `id` FROM `jobs` WHERE `id` > ?1 AND ((false OR `processed_at` IS NULL AND `retry_after` > ?2
    OR `processed_at` IS NULL AND (`retry_after` IS NULL OR `retry_after` <= ?2))) AND `queue` = ?3
    ORDER BY `id` LIMIT ?4;

-- redrive: lock: ?1 id, ?2 now, ?3 constant
SELECT `id`, NULL FROM `jobs` WHERE `id` = ?1 AND (((false OR `processed_at` IS NULL AND
    `retry_after` > ?2 OR `processed_at` IS NULL AND (`retry_after` IS NULL OR `retry_after` <=
    ?2))) AND `queue` = ?3) IS TRUE FOR UPDATE SKIP LOCKED;

-- redrive: change: ?1 constant, ?2 constant, ?3 constant, ?4 now, ?5 id, ?6 constant
UPDATE `jobs` SET `retry_after` = CASE WHEN (`retry_after` BETWEEN ?1 AND ?2) THEN COALESCE(?3,
    `retry_after`) ELSE ?4 END, `attempt` = 1, `processed_at` = NULL WHERE `id` = ?5 AND (((false OR
    `processed_at` IS NULL AND `retry_after` > ?4 OR `processed_at` IS NULL AND (`retry_after` IS
    NULL OR `retry_after` <= ?4))) AND `queue` = ?6) IS TRUE;

-- redrive: move: ?1 destination, ?2 constant, ?3 constant, ?4 constant, ?5 now, ?6 id, ?7 constant
UPDATE `jobs` SET `queue` = ?1, `retry_after` = CASE WHEN (`retry_after` BETWEEN ?2 AND ?3) THEN
    COALESCE(?4, `retry_after`) ELSE ?5 END, `attempt` = 1, `processed_at` = NULL WHERE `id` = ?6
    AND (((false OR `processed_at` IS NULL AND `retry_after` > ?5 OR `processed_at` IS NULL AND
    (`retry_after` IS NULL OR `retry_after` <= ?5))) AND `queue` = ?7) IS TRUE;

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

---- row_lock_keyed

-- claim: ?1 priorities, ?2 now, ?3 queue, ?4 excluded ids, ?5 limit -> id, attempt, due time, partition key, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, CAST(`account` AS char), `priority` + 0,
    `payload`, `priority`, `retry_after` FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2,
    `id` AS rowq_3 FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN (?1...) AND `retry_after`
    <= ?2 OR `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND `queue` = ?3 AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?4...), true)) AS rowq_due STRAIGHT_JOIN `jobs` ON
    `id` = rowq_3 WHERE `queue` = ?3 AND `retry_after` <= ?2 ORDER BY rowq_1, rowq_2, rowq_3 LIMIT
    ?5 FOR UPDATE SKIP LOCKED;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647
    WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND (`priority` IN
    (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) AND
    `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) LIMIT ?5;

-- probing the head of the queue: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...)
    IS NULL) AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) ORDER BY `priority`,
    `retry_after`, `id` LIMIT ?5;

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
    rowq_queue, CASE WHEN (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `retry_after` >
    ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`queue`, `priority`, `retry_after`, `id`);

---- row_lock_ordered

-- claim: ?1 now, ?2 subscription queue, ?3 queue, ?4 excluded ids, ?5 limit -> id, attempt, due time, partition key, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `account`, `priority` + 0, `payload`,
    `priority`, `retry_after` FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` WHERE `id` = (SELECT CASE WHEN `retry_after` <= ?1 THEN `id` WHEN `priority`
    = (SELECT `priority` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `account` = ?3 AND `processed_at` IS NULL ORDER BY `account` DESC, `priority` DESC LIMIT 1) THEN
    NULL ELSE (SELECT `id` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND
    `account` = ?3 AND `priority` > `jobs`.`priority` AND `retry_after` <= ?1 AND `processed_at` IS
    NULL ORDER BY `priority`, `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE INDEX (`claim`)
    WHERE `queue` = ?2 AND `account` = ?3 AND `processed_at` IS NULL ORDER BY `priority`,
    `retry_after`, `id` LIMIT 1) LIMIT 1) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE
    `queue` = ?2 AND `account` = ?3 AND `retry_after` <= ?1 AND `processed_at` IS NULL AND
    COALESCE(`id` NOT IN (?4...), true) ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?5 FOR UPDATE SKIP
    LOCKED;

-- claim: ?1 queue, ?2 subscription queue, ?3 now, ?4 excluded ids, ?5 held groups, ?6 limit -> queue
SELECT rowq_group FROM (SELECT DISTINCT `account` AS rowq_group, `queue` AS rowq_queue FROM `jobs`
    FORCE INDEX (`claim`) WHERE (?1 IS NULL OR `account` > ?1) AND `queue` = ?2 ORDER BY `account`
    LIMIT 20) AS rowq_groups WHERE CASE WHEN EXISTS (SELECT 1 FROM `jobs` WHERE `id` = (SELECT CASE
    WHEN `retry_after` <= ?3 THEN `id` WHEN `priority` = (SELECT `priority` FROM `jobs` AS
    rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND
    `processed_at` IS NULL ORDER BY `account` DESC, `priority` DESC LIMIT 1) THEN NULL ELSE (SELECT
    `id` FROM `jobs` AS rowq_later FORCE INDEX (`claim`) WHERE `queue` = ?2 AND `account` =
    rowq_group AND `priority` > `jobs`.`priority` AND `retry_after` <= ?3 AND `processed_at` IS NULL
    ORDER BY `account`, `priority`, `retry_after`, `id` LIMIT 1) END FROM `jobs` FORCE INDEX
    (`claim`) WHERE `queue` = ?2 AND `account` = rowq_group AND `processed_at` IS NULL ORDER BY
    `account`, `priority`, `retry_after`, `id` LIMIT 1) AND `retry_after` <= ?3 AND `processed_at`
    IS NULL AND COALESCE(`id` NOT IN (?4...), true) AND COALESCE(CAST(`account` AS char) COLLATE
    utf8mb4_bin NOT IN (?5...), true)) THEN GET_LOCK(SHA2(CONCAT('rowq group ', LOWER(DATABASE()),
    '.jobs ', HEX(WEIGHT_STRING(RTRIM(rowq_queue))), ' ', HEX(WEIGHT_STRING(RTRIM(rowq_group)))),
    256), 0) = 1 END LIMIT ?6;

-- claim: ?1 queue, ?2 subscription queue -> queue
SELECT rowq_group FROM (SELECT rowq_group FROM (SELECT DISTINCT `account` AS rowq_group, `queue` AS
    rowq_queue FROM `jobs` FORCE INDEX (`claim`) WHERE (?1 IS NULL OR `account` > ?1) AND `queue` =
    ?2 ORDER BY `account` LIMIT 20) AS rowq_groups ORDER BY rowq_group DESC LIMIT 1) AS rowq_last
    WHERE rowq_group < (SELECT `account` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?2 ORDER
    BY `account` DESC LIMIT 1);

-- claim: ?1 ids, ?2 subscription queue, ?3 now, ?4 excluded ids, ?5 held groups, ?6 limit -> queue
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
    COALESCE(`id` NOT IN (?4...), true) AND COALESCE(CAST(`account` AS char) COLLATE utf8mb4_bin NOT
    IN (?5...), true)) THEN GET_LOCK(SHA2(CONCAT('rowq group ', LOWER(DATABASE()), '.jobs ',
    HEX(WEIGHT_STRING(RTRIM(rowq_queue))), ' ', HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0) = 1
    END LIMIT ?6;

-- ack: ?1 now, ?2 id
UPDATE `jobs` SET `processed_at` = ?1 WHERE `id` = ?2;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647
    WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids, ?4 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` IN (?1...)
    AND `retry_after` <= ?2 AND `processed_at` IS NULL AND COALESCE(`id` NOT IN (?3...), true) LIMIT
    ?4;

-- finding unfinished jobs: ?1 subscription queue -> seen
SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE true AND `queue` = ?1 AND `account` IS NOT NULL AND
    `processed_at` IS NULL LIMIT 1;

-- the claim index
CREATE INDEX `jobs_by_key_all_pending` ON `jobs` (`queue`, `processed_at`, `account`, `priority`,
    `retry_after`, `id`);

---- row_lock_one_queue

-- claim: ?1 priorities, ?2 now, ?3 excluded ids, ?4 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT `id`, COALESCE(`attempt`, 1), `retry_after`, `headers`, `priority` + 0, `payload`,
    `priority`, `retry_after` FROM (SELECT `priority` AS rowq_1, `retry_after` AS rowq_2, `id` AS
    rowq_3 FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR
    `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND `retry_after` <= ?2 AND COALESCE(`id`
    NOT IN (?3...), true)) AS rowq_due STRAIGHT_JOIN `jobs` ON `id` = rowq_3 WHERE `retry_after` <=
    ?2 ORDER BY rowq_1, rowq_2, rowq_3 LIMIT ?4 FOR UPDATE SKIP LOCKED;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN
    2147483647 WHEN `attempt` + 0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?2;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- dead letter: ?1 id
INSERT INTO `dead_letters` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`,
    `retry_after`, CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` + 0 > 0 THEN
    `attempt` + 1 ELSE 2 END, `locked_until`, `processed_at`, `account`, `cents`, `headers`,
    `payload` FROM `jobs` WHERE `id` = ?1 AND (SELECT count(*) FROM (SELECT column_name,
    column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '', IF(extra LIKE
    '%auto_increment%', 'identity', CAST(column_default AS char)), CASE COALESCE(character_set_name,
    'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS
    rowq_bytes FROM information_schema.columns WHERE table_name = 'jobs' AND table_schema =
    DATABASE() ORDER BY ordinal_position) AS rowq_columns) = 12;

-- dead letter: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 priorities, ?2 now, ?3 excluded ids -> seen
SELECT 0 FROM `jobs` WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN
    (?1...) OR COALESCE(?1...) IS NULL) AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...),
    true) LIMIT 1;

-- probing the head of the queue: ?1 priorities, ?2 now, ?3 excluded ids, ?4 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN
    (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) ORDER BY `priority`, `retry_after`,
    `id` LIMIT ?4;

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
    CASE WHEN (`retry_after` IS NULL OR `retry_after` <= ?1) THEN 0 WHEN `retry_after` > ?1 THEN
    CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE(`attempt`, 1) > 1 THEN 3 ELSE 2 END END ELSE 10
    END AS rowq_state, `retry_after` AS rowq_due FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue,
    rowq_state;

-- insert two rows: ?1 payload, ?2 payload
INSERT INTO `jobs` (`payload`) VALUES (?1), (?2);

-- redrive: find: ?1 now, ?2 limit
SELECT `id` FROM `dead_letters` WHERE ((false OR `retry_after` > ?1 OR (`retry_after` IS NULL OR
    `retry_after` <= ?1))) ORDER BY `id` LIMIT ?2;

-- redrive: find after a row: ?1 cursor id, ?2 now, ?3 limit
SELECT `id` FROM `dead_letters` WHERE `id` > ?1 AND ((false OR `retry_after` > ?2 OR (`retry_after`
    IS NULL OR `retry_after` <= ?2))) ORDER BY `id` LIMIT ?3;

-- redrive: lock: ?1 id, ?2 now
SELECT `id`, NULL FROM `dead_letters` WHERE `id` = ?1 AND (((false OR `retry_after` > ?2 OR
    (`retry_after` IS NULL OR `retry_after` <= ?2)))) IS TRUE FOR UPDATE SKIP LOCKED;

-- redrive: change: ?1 constant, ?2 constant, ?3 constant, ?4 now, ?5 id
INSERT INTO `jobs` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`, CASE
    WHEN (`retry_after` BETWEEN ?1 AND ?2) THEN COALESCE(?3, `retry_after`) ELSE ?4 END, 1,
    `locked_until`, `processed_at`, `account`, `cents`, `headers`, `payload` FROM `dead_letters`
    WHERE `id` = ?5 AND (((false OR `retry_after` > ?4 OR (`retry_after` IS NULL OR `retry_after` <=
    ?4)))) IS TRUE;

-- redrive: change: ?1 id, ?2 now
DELETE FROM `dead_letters` WHERE `id` = ?1 AND (((false OR `retry_after` > ?2 OR (`retry_after` IS
    NULL OR `retry_after` <= ?2)))) IS TRUE;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`priority`, `retry_after`, `id`);

---- row_lock_rows

-- claim: ?1 excluded ids, ?2 limit -> id, attempt, data, data, data
SELECT `id`, COALESCE(`attempt`, 1), `id`, `account`, `cents` FROM (SELECT `id` AS rowq_1 FROM
    `jobs` FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true)) AS rowq_due
    STRAIGHT_JOIN `jobs` FORCE INDEX (`claim`) ON `id` = rowq_1 WHERE true ORDER BY rowq_1 LIMIT ?2
    FOR UPDATE SKIP LOCKED;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- retry_after: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- dead letter: ?1 id
INSERT INTO `dead_letters` (`id`, `queue`, `priority`, `retry_after`, `attempt`, `locked_until`,
    `processed_at`, `account`, `cents`, `headers`, `payload`) SELECT `id`, `queue`, `priority`,
    `retry_after`, CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` + 0 > 0 THEN
    `attempt` + 1 ELSE 2 END, `locked_until`, `processed_at`, `account`, `cents`, `headers`,
    `payload` FROM `jobs` WHERE `id` = ?1 AND (SELECT count(*) FROM (SELECT column_name,
    column_type, is_nullable = 'YES', COALESCE(generation_expression, '') <> '', IF(extra LIKE
    '%auto_increment%', 'identity', CAST(column_default AS char)), CASE COALESCE(character_set_name,
    'utf8mb4') WHEN 'utf8mb4' THEN 4 WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS
    rowq_bytes FROM information_schema.columns WHERE table_name = 'jobs' AND table_schema =
    DATABASE() ORDER BY ordinal_position) AS rowq_columns) = 12;

-- dead letter: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 excluded ids -> seen
SELECT 0 FROM `jobs` WHERE COALESCE(`id` NOT IN (?1...), true) LIMIT 1;

-- probing the head of the queue: ?1 excluded ids, ?2 limit -> id
SELECT `id` FROM `jobs` FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) ORDER BY
    `id` LIMIT ?2;

-- finding unfinished jobs: ?1 skipped ids -> seen
SELECT 1 FROM `jobs` WHERE true AND COALESCE(`id` NOT IN (?1...), true) LIMIT 1;

-- insert: ?1 id, ?2 data
INSERT INTO `jobs` (`id`, `account`) VALUES (?1, ?2);

-- insert with everything: ?1 id, ?2 data
INSERT INTO `jobs` (`id`, `account`) VALUES (?1, ?2);

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`id`);

