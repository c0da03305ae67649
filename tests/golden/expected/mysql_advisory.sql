---- advisory_bare

-- claim
SET @rowq_id = NULL;

-- claim: ?1 excluded ids, ?2 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) HAVING IS_USED_LOCK(rowq_lock)
    IS NULL ORDER BY `id` LIMIT ?2) AS rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN
    COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND CAST('accounts-' ||
    COALESCE(CAST(`account` AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '') AS binary) =
    rowq_key AND COALESCE(`id` NOT IN (?1...), true) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, payload
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `payload` FROM (SELECT 1) AS
    rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 excluded ids, ?2 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) HAVING IS_USED_LOCK(rowq_lock)
    IS NULL ORDER BY `id` LIMIT ?2) THEN ?2 ELSE EXISTS (SELECT 1 FROM `jobs` WHERE COALESCE(`id`
    NOT IN (?1...), true)) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 cursor id, ?2 excluded ids, ?3 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE `id` > ?1 AND COALESCE(`id` NOT IN (?2...), true) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `id` LIMIT ?3) AS rowq_due WHERE CASE WHEN
    GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') || '/' || COALESCE(CAST(`cents` AS
    char), '') AS binary) = rowq_key AND COALESCE(`id` NOT IN (?2...), true) FOR UPDATE SKIP
    LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, payload
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `payload` FROM (SELECT 1) AS
    rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 cursor id, ?2 excluded ids, ?3 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE `id` > ?1 AND COALESCE(`id` NOT IN (?2...), true) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `id` LIMIT ?3) THEN ?3 ELSE EXISTS (SELECT 1 FROM
    `jobs` WHERE `id` > ?1 AND COALESCE(`id` NOT IN (?2...), true)) END;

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

-- unlock: ?1 lock
DO RELEASE_LOCK(?1);

-- insert: ?1 payload
INSERT INTO `jobs` (`payload`) VALUES (?1);

-- insert with everything: ?1 payload
INSERT INTO `jobs` (`payload`) VALUES (?1);

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`id`);

---- advisory_usual

-- claim
SET @rowq_id = NULL;

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `retry_after`, `id` LIMIT ?5) AS rowq_due WHERE CASE
    WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) = rowq_key AND `queue` = ?1
    AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, due time, payload, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    `payload`, `retry_after` FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `retry_after`, `id` LIMIT ?5) THEN ?5 ELSE EXISTS
    (SELECT 1 FROM `jobs` WHERE `queue` = ?1 AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN
    (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN
    3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 cursor retry_after, ?2 cursor id, ?3 queue, ?4 now, ?5 excluded ids, ?6 suspects above, ?7 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE
    (`retry_after` > ?1 OR `retry_after` = ?1 AND `id` > ?2) AND `queue` = ?3 AND `retry_after` <=
    ?4 AND COALESCE(`id` NOT IN (?5...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?6 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING IS_USED_LOCK(rowq_lock) IS NULL
    ORDER BY `retry_after`, `id` LIMIT ?7) AS rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1
    THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND CAST('accounts-' ||
    COALESCE(CAST(`account` AS char), '') AS binary) = rowq_key AND `queue` = ?3 AND `retry_after`
    <= ?4 AND COALESCE(`id` NOT IN (?5...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?6 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, due time, payload, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    `payload`, `retry_after` FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 cursor retry_after, ?2 cursor id, ?3 queue, ?4 now, ?5 excluded ids, ?6 suspects above, ?7 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE
    (`retry_after` > ?1 OR `retry_after` = ?1 AND `id` > ?2) AND `queue` = ?3 AND `retry_after` <=
    ?4 AND COALESCE(`id` NOT IN (?5...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?6 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING IS_USED_LOCK(rowq_lock) IS NULL
    ORDER BY `retry_after`, `id` LIMIT ?7) THEN ?7 ELSE EXISTS (SELECT 1 FROM `jobs` WHERE
    (`retry_after` > ?1 OR `retry_after` = ?1 AND `id` > ?2) AND `queue` = ?3 AND `retry_after` <=
    ?4 AND COALESCE(`id` NOT IN (?5...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?6 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `retry_after`, `id` LIMIT ?5) AS rowq_due WHERE CASE
    WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) = rowq_key AND `queue` = ?1
    AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, attempt, due time, payload, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, COALESCE(`attempt`, 1),
    `retry_after`, `payload`, `retry_after` FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` =
    @rowq_id;

-- claim: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- release: ?1 id
UPDATE `jobs` SET `attempt` = `attempt` - 1 WHERE `id` = ?1;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1 WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids, ?4 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND `retry_after` <=
    ?2 AND COALESCE(`id` NOT IN (?3...), true) LIMIT ?4;

-- probing the head of the queue: ?1 queue, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit -> id, retry_after
SELECT `id`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND `retry_after` <=
    ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?4 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY `retry_after`, `id` LIMIT ?5;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- unlock: ?1 lock
DO RELEASE_LOCK(?1);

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

---- advisory_undated

-- claim
SET @rowq_id = NULL;

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`retry_after` IS NULL OR `retry_after` <= ?2) AND COALESCE(`id` NOT IN (?3...), true)
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `retry_after`, `id` LIMIT ?4) AS rowq_due WHERE
    CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id
    AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) = rowq_key AND `queue`
    = ?1 AND (`retry_after` IS NULL OR `retry_after` <= ?2) AND COALESCE(`id` NOT IN (?3...), true)
    FOR UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, due time, payload, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `retry_after`, `payload`,
    `retry_after` FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`retry_after` IS NULL OR `retry_after` <= ?2) AND COALESCE(`id` NOT IN (?3...), true)
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `retry_after`, `id` LIMIT ?4) THEN ?4 ELSE
    EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = ?1 AND (`retry_after` IS NULL OR `retry_after` <=
    ?2) AND COALESCE(`id` NOT IN (?3...), true)) END;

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

-- unlock: ?1 lock
DO RELEASE_LOCK(?1);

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

---- advisory_full

-- claim
SET @rowq_id = NULL;

-- claim: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?4...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25)) HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`,
    `id` LIMIT ?6) AS rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1
    FROM `jobs` WHERE `id` = rowq_id AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '')
    AS binary) = rowq_key AND `queue` = ?1 AND `retry_after` <= ?3 AND `processed_at` IS NULL AND
    COALESCE(`id` NOT IN (?4...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 25)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id AND NOT (COALESCE(`attempt`, 1) + 0
    BETWEEN 25 AND 25);

-- claim -> lock, id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    `headers`, `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1) AS rowq_one LEFT
    JOIN `jobs` ON `id` = @rowq_id AND ROW_COUNT() = 1;

-- claim: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?4...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25)) HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`,
    `id` LIMIT ?6) THEN ?6 ELSE EXISTS (SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` =
    ?1 AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?4...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 queue, ?5 priorities, ?6 now, ?7 excluded ids, ?8 suspects above, ?9 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` >
    ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND `queue`
    = ?4 AND (`priority` IN (?5...) AND `retry_after` <= ?6 OR `priority` NOT IN (?5...) OR
    COALESCE(?5...) IS NULL) AND `retry_after` <= ?6 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?7...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?8 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25)) HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`,
    `id` LIMIT ?9) AS rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1
    FROM `jobs` WHERE `id` = rowq_id AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '')
    AS binary) = rowq_key AND `queue` = ?4 AND `retry_after` <= ?6 AND `processed_at` IS NULL AND
    COALESCE(`id` NOT IN (?7...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?8 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 25)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id AND NOT (COALESCE(`attempt`, 1) + 0
    BETWEEN 25 AND 25);

-- claim -> lock, id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    `headers`, `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1) AS rowq_one LEFT
    JOIN `jobs` ON `id` = @rowq_id AND ROW_COUNT() = 1;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 queue, ?5 priorities, ?6 now, ?7 excluded ids, ?8 suspects above, ?9 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` >
    ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND `queue`
    = ?4 AND (`priority` IN (?5...) AND `retry_after` <= ?6 OR `priority` NOT IN (?5...) OR
    COALESCE(?5...) IS NULL) AND `retry_after` <= ?6 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?7...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?8 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25)) HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`,
    `id` LIMIT ?9) THEN ?9 ELSE EXISTS (SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority`
    > ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND
    `queue` = ?4 AND (`priority` IN (?5...) AND `retry_after` <= ?6 OR `priority` NOT IN (?5...) OR
    COALESCE(?5...) IS NULL) AND `retry_after` <= ?6 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?7...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?8 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?4...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0
    BETWEEN 3 AND 25)) HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`,
    `id` LIMIT ?6) AS rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1
    FROM `jobs` WHERE `id` = rowq_id AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '')
    AS binary) = rowq_key AND `queue` = ?1 AND `retry_after` <= ?3 AND `processed_at` IS NULL AND
    COALESCE(`id` NOT IN (?4...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 25)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, COALESCE(`attempt`, 1),
    `retry_after`, `headers`, `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1)
    AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- ack: ?1 now, ?2 id
UPDATE `jobs` SET `processed_at` = ?1 WHERE `id` = ?2;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- release: ?1 id
UPDATE `jobs` SET `attempt` = `attempt` - 1 WHERE `id` = ?1;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1 WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` IN (?1...)
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id`
    NOT IN (?4...), true) LIMIT ?5;

-- probing the head of the queue: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...)
    IS NULL) AND `retry_after` <= ?3 AND `processed_at` IS NULL AND COALESCE(`id` NOT IN (?4...),
    true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    25)) ORDER BY `priority`, `retry_after`, `id` LIMIT ?6;

-- finding crowded priorities: ?1 ids, ?2 priorities
SELECT rowq_priority FROM (SELECT `priority` AS rowq_priority FROM `jobs` FORCE INDEX (`claim`)
    WHERE `queue` IN (?1...) AND `processed_at` IS NULL AND (`priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) LIMIT 1000) AS rowq_sample GROUP BY rowq_priority HAVING count(*) >= 20;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` FORCE INDEX (`claim`) WHERE true AND `queue` = ?1 AND `processed_at` IS NULL
    LIMIT 1;

-- unlock: ?1 lock
DO RELEASE_LOCK(?1);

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

---- advisory_keyed

-- claim
SET @rowq_id = NULL;

-- claim: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?6) AS
    rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE
    `id` = rowq_id AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) =
    rowq_key AND `queue` = ?1 AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) AND
    NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    FOR UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, due time, partition key, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    CAST(`account` AS char), `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1) AS
    rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?6) THEN
    ?6 ELSE EXISTS (SELECT 1 FROM `jobs` WHERE `queue` = ?1 AND (`priority` IN (?2...) AND
    `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) AND `retry_after`
    <= ?3 AND COALESCE(`id` NOT IN (?4...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 queue, ?5 priorities, ?6 now, ?7 excluded ids, ?8 suspects above, ?9 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` >
    ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND `queue`
    = ?4 AND (`priority` IN (?5...) AND `retry_after` <= ?6 OR `priority` NOT IN (?5...) OR
    COALESCE(?5...) IS NULL) AND `retry_after` <= ?6 AND COALESCE(`id` NOT IN (?7...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?8 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?9) AS
    rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE
    `id` = rowq_id AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) =
    rowq_key AND `queue` = ?4 AND `retry_after` <= ?6 AND COALESCE(`id` NOT IN (?7...), true) AND
    NOT (COALESCE(`attempt`, 1) + 0 > ?8 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    FOR UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, due time, partition key, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    CAST(`account` AS char), `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1) AS
    rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 queue, ?5 priorities, ?6 now, ?7 excluded ids, ?8 suspects above, ?9 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` >
    ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND `queue`
    = ?4 AND (`priority` IN (?5...) AND `retry_after` <= ?6 OR `priority` NOT IN (?5...) OR
    COALESCE(?5...) IS NULL) AND `retry_after` <= ?6 AND COALESCE(`id` NOT IN (?7...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?8 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?9) THEN
    ?9 ELSE EXISTS (SELECT 1 FROM `jobs` WHERE (`priority` > ?1 OR `priority` = ?1 AND
    (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND `queue` = ?4 AND (`priority` IN
    (?5...) AND `retry_after` <= ?6 OR `priority` NOT IN (?5...) OR COALESCE(?5...) IS NULL) AND
    `retry_after` <= ?6 AND COALESCE(`id` NOT IN (?7...), true) AND NOT (COALESCE(`attempt`, 1) + 0
    > ?8 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1
    AND (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR
    COALESCE(?2...) IS NULL) AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?6) AS
    rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE
    `id` = rowq_id AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) =
    rowq_key AND `queue` = ?1 AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) AND
    NOT (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    FOR UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, attempt, due time, partition key, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, COALESCE(`attempt`, 1),
    `retry_after`, CAST(`account` AS char), `priority` + 0, `payload`, `priority`, `retry_after`
    FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- release: ?1 id
UPDATE `jobs` SET `attempt` = `attempt` - 1 WHERE `id` = ?1;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE `jobs` SET `queue` = ?1 WHERE `id` = ?2;

-- inspecting a row: ?1 id -> id
SELECT `id` FROM `jobs` WHERE `id` = ?1;

-- polling for due jobs: ?1 ids, ?2 priorities, ?3 now, ?4 excluded ids, ?5 limit -> seen
SELECT DISTINCT FIELD(`queue`, ?1...) - 1 FROM `jobs` WHERE `queue` IN (?1...) AND (`priority` IN
    (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) AND
    `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) LIMIT ?5;

-- probing the head of the queue: ?1 queue, ?2 priorities, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE `queue` = ?1 AND
    (`priority` IN (?2...) AND `retry_after` <= ?3 OR `priority` NOT IN (?2...) OR COALESCE(?2...)
    IS NULL) AND `retry_after` <= ?3 AND COALESCE(`id` NOT IN (?4...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?5 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY `priority`, `retry_after`, `id` LIMIT ?6;

-- finding crowded priorities: ?1 ids, ?2 priorities
SELECT rowq_priority FROM (SELECT `priority` AS rowq_priority FROM `jobs` FORCE INDEX (`claim`)
    WHERE `queue` IN (?1...) AND (`priority` NOT IN (?2...) OR COALESCE(?2...) IS NULL) LIMIT 1000)
    AS rowq_sample GROUP BY rowq_priority HAVING count(*) >= 20;

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM `jobs` WHERE true AND `queue` = ?1 LIMIT 1;

-- unlock: ?1 lock
DO RELEASE_LOCK(?1);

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

---- advisory_one_queue

-- claim
SET @rowq_id = NULL;

-- claim: ?1 priorities, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority`
    IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0
    > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING IS_USED_LOCK(rowq_lock)
    IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?5) AS rowq_due WHERE CASE WHEN
    GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) = rowq_key AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0
    > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    `headers`, `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1) AS rowq_one LEFT
    JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 priorities, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority`
    IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0
    > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING IS_USED_LOCK(rowq_lock)
    IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?5) THEN ?5 ELSE EXISTS (SELECT 1 FROM
    `jobs` WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR
    COALESCE(?1...) IS NULL) AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 priorities, ?5 now, ?6 excluded ids, ?7 suspects above, ?8 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` >
    ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND
    (`priority` IN (?4...) AND `retry_after` <= ?5 OR `priority` NOT IN (?4...) OR COALESCE(?4...)
    IS NULL) AND `retry_after` <= ?5 AND COALESCE(`id` NOT IN (?6...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?7 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?8) AS
    rowq_due WHERE CASE WHEN GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE
    `id` = rowq_id AND CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) =
    rowq_key AND `retry_after` <= ?5 AND COALESCE(`id` NOT IN (?6...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?7 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR
    UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `retry_after`,
    `headers`, `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1) AS rowq_one LEFT
    JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 priorities, ?5 now, ?6 excluded ids, ?7 suspects above, ?8 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` >
    ?1 OR `priority` = ?1 AND (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND
    (`priority` IN (?4...) AND `retry_after` <= ?5 OR `priority` NOT IN (?4...) OR COALESCE(?4...)
    IS NULL) AND `retry_after` <= ?5 AND COALESCE(`id` NOT IN (?6...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?7 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?8) THEN
    ?8 ELSE EXISTS (SELECT 1 FROM `jobs` WHERE (`priority` > ?1 OR `priority` = ?1 AND
    (`retry_after` > ?2 OR `retry_after` = ?2 AND `id` > ?3)) AND (`priority` IN (?4...) AND
    `retry_after` <= ?5 OR `priority` NOT IN (?4...) OR COALESCE(?4...) IS NULL) AND `retry_after`
    <= ?5 AND COALESCE(`id` NOT IN (?6...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?7 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 priorities, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') AS rowq_key, CASE WHEN CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' ||
    COALESCE(CAST(`account` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '')) USING utf8mb4) USING ascii)), 64) THEN CONVERT(CONCAT(LOWER(DATABASE()), '.',
    'accounts-' || COALESCE(CAST(`account` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char),
    '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority`
    IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0
    > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING IS_USED_LOCK(rowq_lock)
    IS NULL ORDER BY `priority`, `retry_after`, `id` LIMIT ?5) AS rowq_due WHERE CASE WHEN
    GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') AS binary) = rowq_key AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0
    > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR UPDATE SKIP LOCKED), NOT
    RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, COALESCE(`attempt`, 1),
    `retry_after`, `headers`, `priority` + 0, `payload`, `priority`, `retry_after` FROM (SELECT 1)
    AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1 WHERE `id` = ?2;

-- release: ?1 id
UPDATE `jobs` SET `attempt` = `attempt` - 1 WHERE `id` = ?1;

-- release: ?1 due_at, ?2 id
UPDATE `jobs` SET `retry_after` = ?1, `attempt` = `attempt` - 1 WHERE `id` = ?2;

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

-- polling for due jobs: ?1 priorities, ?2 now, ?3 excluded ids, ?4 suspects above -> seen
SELECT 0 FROM `jobs` WHERE (`priority` IN (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN
    (?1...) OR COALESCE(?1...) IS NULL) AND `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...),
    true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND
    2147483647)) LIMIT 1;

-- probing the head of the queue: ?1 priorities, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit -> id, priority, retry_after
SELECT `id`, `priority`, `retry_after` FROM `jobs` FORCE INDEX (`claim`) WHERE (`priority` IN
    (?1...) AND `retry_after` <= ?2 OR `priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) AND
    `retry_after` <= ?2 AND COALESCE(`id` NOT IN (?3...), true) AND NOT (COALESCE(`attempt`, 1) + 0
    > ?4 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY `priority`,
    `retry_after`, `id` LIMIT ?5;

-- finding crowded priorities: ?1 priorities
SELECT rowq_priority FROM (SELECT `priority` AS rowq_priority FROM `jobs` FORCE INDEX (`claim`)
    WHERE (`priority` NOT IN (?1...) OR COALESCE(?1...) IS NULL) LIMIT 1000) AS rowq_sample GROUP BY
    rowq_priority HAVING count(*) >= 20;

-- finding unfinished jobs -> seen
SELECT 1 FROM `jobs` WHERE true LIMIT 1;

-- unlock: ?1 lock
DO RELEASE_LOCK(?1);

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

---- advisory_rows

-- claim
SET @rowq_id = NULL;

-- claim: ?1 excluded ids, ?2 suspects above, ?3 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?2 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `id` LIMIT ?3) AS rowq_due WHERE CASE WHEN
    GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') || '/' || COALESCE(CAST(`cents` AS
    char), '') AS binary) = rowq_key AND COALESCE(`id` NOT IN (?1...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?2 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR
    UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, data, data, data
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `id`, `account`,
    `cents` FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 excluded ids, ?2 suspects above, ?3 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?2 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `id` LIMIT ?3) THEN ?3 ELSE EXISTS (SELECT 1 FROM
    `jobs` WHERE COALESCE(`id` NOT IN (?1...), true) AND NOT (COALESCE(`attempt`, 1) + 0 > ?2 AND
    (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 cursor id, ?2 excluded ids, ?3 suspects above, ?4 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE `id` > ?1 AND COALESCE(`id` NOT IN (?2...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?3 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `id` LIMIT ?4) AS rowq_due WHERE CASE WHEN
    GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') || '/' || COALESCE(CAST(`cents` AS
    char), '') AS binary) = rowq_key AND COALESCE(`id` NOT IN (?2...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?3 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR
    UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = @rowq_id;

-- claim -> lock, id, attempt, data, data, data
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, `attempt` - 1, `id`, `account`,
    `cents` FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 cursor id, ?2 excluded ids, ?3 suspects above, ?4 limit -> seen
SELECT CASE WHEN EXISTS (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS char),
    '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE `id` > ?1 AND COALESCE(`id` NOT IN (?2...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?3 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `id` LIMIT ?4) THEN ?4 ELSE EXISTS (SELECT 1
    FROM `jobs` WHERE `id` > ?1 AND COALESCE(`id` NOT IN (?2...), true) AND NOT (COALESCE(`attempt`,
    1) + 0 > ?3 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))) END;

-- claim
SET @rowq_id = NULL;

-- claim: ?1 excluded ids, ?2 suspects above, ?3 limit
SELECT rowq_id, rowq_lock FROM (SELECT `id` AS rowq_id, 'accounts-' || COALESCE(CAST(`account` AS
    char), '') || '/' || COALESCE(CAST(`cents` AS char), '') AS rowq_key, CASE WHEN
    CAST(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) AS binary) =
    LEFT(LOWER(CONVERT(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account`
    AS char), '') || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) USING ascii)), 64)
    THEN CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4) ELSE
    SHA2(CONVERT(CONCAT(LOWER(DATABASE()), '.', 'accounts-' || COALESCE(CAST(`account` AS char), '')
    || '/' || COALESCE(CAST(`cents` AS char), '')) USING utf8mb4), 256) END AS rowq_lock FROM `jobs`
    FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) AND NOT (COALESCE(`attempt`, 1)
    + 0 > ?2 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) HAVING
    IS_USED_LOCK(rowq_lock) IS NULL ORDER BY `id` LIMIT ?3) AS rowq_due WHERE CASE WHEN
    GET_LOCK(rowq_lock, 0) = 1 THEN COALESCE((SELECT 1 FROM `jobs` WHERE `id` = rowq_id AND
    CAST('accounts-' || COALESCE(CAST(`account` AS char), '') || '/' || COALESCE(CAST(`cents` AS
    char), '') AS binary) = rowq_key AND COALESCE(`id` NOT IN (?1...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?2 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) FOR
    UPDATE SKIP LOCKED), NOT RELEASE_LOCK(rowq_lock)) END LIMIT 1 INTO @rowq_id, @rowq_lock;

-- claim -> lock, id, attempt, data, data, data
SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, `id`, COALESCE(`attempt`, 1), `id`,
    `account`, `cents` FROM (SELECT 1) AS rowq_one LEFT JOIN `jobs` ON `id` = @rowq_id;

-- claim: ?1 id
UPDATE `jobs` SET `attempt` = CASE WHEN `attempt` + 0 >= 2147483647 THEN 2147483647 WHEN `attempt` +
    0 > 0 THEN `attempt` + 1 ELSE 2 END WHERE `id` = ?1;

-- ack: ?1 id
DELETE FROM `jobs` WHERE `id` = ?1;

-- release: ?1 id
UPDATE `jobs` SET `attempt` = `attempt` - 1 WHERE `id` = ?1;

-- release: ?1 id
UPDATE `jobs` SET `attempt` = `attempt` - 1 WHERE `id` = ?1;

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

-- polling for due jobs: ?1 excluded ids, ?2 suspects above -> seen
SELECT 0 FROM `jobs` WHERE COALESCE(`id` NOT IN (?1...), true) AND NOT (COALESCE(`attempt`, 1) + 0 >
    ?2 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647)) LIMIT 1;

-- probing the head of the queue: ?1 excluded ids, ?2 suspects above, ?3 limit -> id
SELECT `id` FROM `jobs` FORCE INDEX (`claim`) WHERE COALESCE(`id` NOT IN (?1...), true) AND NOT
    (COALESCE(`attempt`, 1) + 0 > ?2 AND (COALESCE(`attempt`, 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY `id` LIMIT ?3;

-- finding unfinished jobs: ?1 skipped ids -> seen
SELECT 1 FROM `jobs` WHERE true AND COALESCE(`id` NOT IN (?1...), true) LIMIT 1;

-- unlock: ?1 lock
DO RELEASE_LOCK(?1);

-- insert: ?1 id, ?2 data
INSERT INTO `jobs` (`id`, `account`) VALUES (?1, ?2);

-- insert with everything: ?1 id, ?2 data
INSERT INTO `jobs` (`id`, `account`) VALUES (?1, ?2);

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM `jobs`) AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX `jobs_claim` ON `jobs` (`id`);

