---- advisory_bare

-- claim: ?1 excluded ids, ?2 limit -> id, key
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), '') || '/' || COALESCE(CAST("cents" AS
    text), '') FROM "jobs" WHERE (?1 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?1)), true)) ORDER BY "id" LIMIT ?2;

-- claim: ?1 cursor id, ?2 excluded ids, ?3 limit -> id, key
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), '') || '/' || COALESCE(CAST("cents" AS
    text), '') FROM "jobs" WHERE "id" > ?1 AND (?2 IS NULL OR COALESCE("id" NOT IN (SELECT value
    FROM json_each(?2)), true)) ORDER BY "id" LIMIT ?3;

-- claim: ?1 ids, ?2 excluded ids -> id, payload, key
SELECT "id", "payload", 'accounts-' || COALESCE(CAST("account" AS text), '') || '/' ||
    COALESCE(CAST("cents" AS text), '') FROM (SELECT value AS rowq_id FROM json_each(?1)) CROSS JOIN
    "jobs" WHERE "id" = rowq_id AND (?2 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?2)), true));

-- ack: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- dead letter: ?1 id
INSERT INTO "dead_letters" ("id", "queue", "priority", "retry_after", "attempt", "locked_until",
    "processed_at", "account", "cents", "headers", "payload") SELECT "id", "queue", "priority",
    "retry_after", "attempt", "locked_until", "processed_at", "account", "cents", "headers",
    "payload" FROM "jobs" WHERE "id" = ?1 AND (SELECT count(*) FROM (SELECT name, type, "notnull" =
    0 AND NOT (pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*) FROM
    pragma_table_xinfo('jobs') WHERE pk > 0) = 1), hidden IN (2, 3), CASE WHEN (pk = 1 AND
    upper(type) = 'INTEGER' AND (SELECT count(*) FROM pragma_table_xinfo('jobs') WHERE pk > 0) = 1)
    THEN 'identity' ELSE dflt_value END FROM pragma_table_xinfo('jobs') WHERE hidden <> 1 ORDER BY
    cid) AS rowq_columns) = 12;

-- dead letter: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- inspecting a row: ?1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = ?1;

-- polling for due jobs: ?1 ids, ?2 excluded ids -> seen
SELECT rowq_number FROM (SELECT key AS rowq_number, value AS rowq_group FROM json_each(?1)) AS
    rowq_groups WHERE EXISTS (SELECT 1 FROM "jobs" WHERE (?2 IS NULL OR COALESCE("id" NOT IN (SELECT
    value FROM json_each(?2)), true)));

-- finding unfinished jobs: ?1 skipped ids -> seen
SELECT 1 FROM "jobs" WHERE true AND (?1 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?1)), true)) LIMIT 1;

-- insert: ?1 payload -> id
INSERT INTO "jobs" ("payload") VALUES (?1) RETURNING "id";

-- insert with everything: ?1 payload -> id
INSERT INTO "jobs" ("payload") VALUES (?1) RETURNING "id";

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

---- advisory_usual

-- claim: ?1 queue, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit -> id, key, retry_after
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "retry_after" FROM "jobs" WHERE
    "queue" = ?1 AND "retry_after" <= ?2 AND (?3 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?3)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?4 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT ?5;

-- claim: ?1 cursor retry_after, ?2 cursor id, ?3 queue, ?4 excluded ids, ?5 suspects above, ?6 limit, ?7 now -> id, key, retry_after
SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "retry_after" FROM
    "jobs" WHERE "retry_after" IS ?1 AND "id" > ?2 AND "queue" = ?3 AND (?4 IS NULL OR COALESCE("id"
    NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?5 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT ?6)
    UNION ALL SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''),
    "retry_after" FROM "jobs" WHERE "retry_after" > ?1 AND "queue" = ?3 AND "retry_after" <= ?7 AND
    (?4 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT
    (COALESCE("attempt", 1) + 0 > ?5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "retry_after", "id" LIMIT ?6) LIMIT ?6;

-- claim: ?1 ids, ?2 queue, ?3 now, ?4 excluded ids, ?5 suspects above -> id, attempt, due time, payload, key
SELECT "id", COALESCE("attempt", 1), "retry_after", "payload", 'accounts-' ||
    COALESCE(CAST("account" AS text), '') FROM (SELECT value AS rowq_id FROM json_each(?1)) CROSS
    JOIN "jobs" WHERE "id" = rowq_id AND "queue" = ?2 AND "retry_after" <= ?3 AND (?4 IS NULL OR
    COALESCE("id" NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT (COALESCE("attempt", 1) +
    0 > ?5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647));

-- claim: ?1 ids
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" IN (SELECT value FROM json_each(?1));

-- ack: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1 WHERE "id" = ?2;

-- release: ?1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = ?1;

-- release: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1, "attempt" = "attempt" - 1 WHERE "id" = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE "jobs" SET "queue" = ?1 WHERE "id" = ?2;

-- inspecting a row: ?1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids -> seen
SELECT rowq_number FROM (SELECT key AS rowq_number, value AS rowq_group FROM json_each(?1)) AS
    rowq_groups WHERE EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <=
    ?2 AND (?3 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?3)), true)));

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES (?1, ?2) RETURNING "id";

-- insert with everything: ?1 payload, ?2 queue, ?3 due_at -> id
INSERT INTO "jobs" ("payload", "queue", "retry_after") VALUES (?1, ?2, ?3) RETURNING "id";

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("retry_after" IS NULL OR "retry_after" <= ?1) THEN 0 WHEN "retry_after" >
    ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "retry_after", "id");

---- advisory_undated

-- claim: ?1 queue, ?2 excluded ids, ?3 limit, ?4 now -> id, key, retry_after
SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "retry_after" FROM
    "jobs" WHERE "queue" = ?1 AND "retry_after" IS NULL AND (?2 IS NULL OR COALESCE("id" NOT IN
    (SELECT value FROM json_each(?2)), true)) ORDER BY "retry_after", "id" LIMIT ?3) UNION ALL
    SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "retry_after"
    FROM "jobs" WHERE "queue" = ?1 AND "retry_after" <= ?4 AND (?2 IS NULL OR COALESCE("id" NOT IN
    (SELECT value FROM json_each(?2)), true)) ORDER BY "retry_after", "id" LIMIT ?3) LIMIT ?3;

-- claim: ?1 cursor retry_after, ?2 cursor id, ?3 queue, ?4 excluded ids, ?5 limit, ?6 now -> id, key, retry_after
SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "retry_after" FROM
    "jobs" WHERE "retry_after" IS ?1 AND "id" > ?2 AND "queue" = ?3 AND (?4 IS NULL OR COALESCE("id"
    NOT IN (SELECT value FROM json_each(?4)), true)) ORDER BY "retry_after", "id" LIMIT ?5) UNION
    ALL SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''),
    "retry_after" FROM "jobs" WHERE "retry_after" > COALESCE(?1, -9e999) AND "queue" = ?3 AND
    "retry_after" <= ?6 AND (?4 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?4)),
    true)) ORDER BY "retry_after", "id" LIMIT ?5) LIMIT ?5;

-- claim: ?1 ids, ?2 queue, ?3 now, ?4 excluded ids -> id, due time, payload, key
SELECT "id", "retry_after", "payload", 'accounts-' || COALESCE(CAST("account" AS text), '') FROM
    (SELECT value AS rowq_id FROM json_each(?1)) CROSS JOIN "jobs" WHERE "id" = rowq_id AND "queue"
    = ?2 AND ("retry_after" IS NULL OR "retry_after" <= ?3) AND (?4 IS NULL OR COALESCE("id" NOT IN
    (SELECT value FROM json_each(?4)), true));

-- ack: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1 WHERE "id" = ?2;

-- release: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1 WHERE "id" = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE "jobs" SET "queue" = ?1 WHERE "id" = ?2;

-- inspecting a row: ?1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids -> seen
SELECT rowq_number FROM (SELECT key AS rowq_number, value AS rowq_group FROM json_each(?1)) AS
    rowq_groups WHERE EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND ("retry_after" IS
    NULL OR "retry_after" <= ?2) AND (?3 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?3)), true)));

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES (?1, ?2) RETURNING "id";

-- insert with everything: ?1 payload, ?2 queue, ?3 due_at -> id
INSERT INTO "jobs" ("payload", "queue", "retry_after") VALUES (?1, ?2, ?3) RETURNING "id";

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("retry_after" IS NULL OR "retry_after" <= ?1) THEN 0 WHEN "retry_after" >
    ?1 THEN CASE WHEN false THEN 4 ELSE 2 END ELSE 10 END AS rowq_state, "retry_after" AS rowq_due
    FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "retry_after", "id");

---- advisory_full

-- claim: ?1 cursor priority, ?2 queue, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, key, priority, retry_after
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority", "retry_after" FROM
    "jobs" WHERE "priority" IS ?1 AND "queue" = ?2 AND "retry_after" <= ?3 AND "processed_at" IS
    NULL AND (?4 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT
    (COALESCE("attempt", 1) + 0 > ?5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY
    "priority", "retry_after", "id" LIMIT ?6;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 queue, ?5 excluded ids, ?6 suspects above, ?7 limit, ?8 now -> id, key, priority, retry_after
SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority",
    "retry_after" FROM "jobs" WHERE "priority" IS ?1 AND "retry_after" IS ?2 AND "id" > ?3 AND
    "queue" = ?4 AND "processed_at" IS NULL AND (?5 IS NULL OR COALESCE("id" NOT IN (SELECT value
    FROM json_each(?5)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?6 AND (COALESCE("attempt", 1)
    + 0 BETWEEN 3 AND 25)) ORDER BY "priority", "retry_after", "id" LIMIT ?7) UNION ALL SELECT *
    FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority",
    "retry_after" FROM "jobs" WHERE "priority" IS ?1 AND "retry_after" > ?2 AND "queue" = ?4 AND
    "retry_after" <= ?8 AND "processed_at" IS NULL AND (?5 IS NULL OR COALESCE("id" NOT IN (SELECT
    value FROM json_each(?5)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?6 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY "priority", "retry_after", "id" LIMIT
    ?7) LIMIT ?7;

-- claim: ?1 cursor priority, ?2 queue -> priority
SELECT "priority" FROM "jobs" WHERE "priority" > COALESCE(?1, -9e999) AND "queue" = ?2 AND
    "processed_at" IS NULL ORDER BY "priority" LIMIT 1;

-- claim: ?1 ids, ?2 queue, ?3 now, ?4 excluded ids, ?5 suspects above -> id, attempt, due time, headers, job priority, payload, key
SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    'accounts-' || COALESCE(CAST("account" AS text), '') FROM (SELECT value AS rowq_id FROM
    json_each(?1)) CROSS JOIN "jobs" WHERE "id" = rowq_id AND "queue" = ?2 AND "retry_after" <= ?3
    AND "processed_at" IS NULL AND (?4 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?4)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 25));

-- claim: ?1 ids
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" IN (SELECT value FROM json_each(?1));

-- ack: ?1 now, ?2 id
UPDATE "jobs" SET "processed_at" = ?1 WHERE "id" = ?2;

-- retry_after: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1 WHERE "id" = ?2;

-- release: ?1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = ?1;

-- release: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1, "attempt" = "attempt" - 1 WHERE "id" = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE "jobs" SET "queue" = ?1 WHERE "id" = ?2;

-- inspecting a row: ?1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids -> seen
SELECT rowq_number FROM (SELECT key AS rowq_number, value AS rowq_group FROM json_each(?1)) AS
    rowq_groups WHERE EXISTS (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT
    (SELECT "priority" FROM "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL ORDER BY
    "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" >
    rowq_priority AND "queue" = rowq_group AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT 1 FROM rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN false WHEN EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" = rowq_priority AND
    "retry_after" <= ?2 AND "processed_at" IS NULL AND (?3 IS NULL OR COALESCE("id" NOT IN (SELECT
    value FROM json_each(?3)), true))) THEN true WHEN rowq_number = 100 THEN EXISTS (SELECT 1 FROM
    "jobs" WHERE "queue" = rowq_group AND "priority" > rowq_priority AND "retry_after" <= ?2 AND
    "processed_at" IS NULL AND (?3 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?3)), true))) END);

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = ?1 AND "processed_at" IS NULL LIMIT 1;

-- insert: ?1 payload, ?2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES (?1, ?2) RETURNING "id";

-- insert with everything: ?1 payload, ?2 queue, ?3 priority, ?4 due_at, ?5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES (?1, ?2, ?3,
    ?4, ?5) RETURNING "id";

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= ?1)
    THEN 0 WHEN "processed_at" IS NULL AND "retry_after" > ?1 THEN CASE WHEN false THEN 4 ELSE CASE
    WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END WHEN "processed_at" IS NOT NULL THEN 6
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- insert two rows: ?1 payload, ?2 queue, ?3 payload -> id
INSERT INTO "jobs" ("payload", "queue") VALUES (?1, ?2), (?3, ?2) RETURNING "id";

-- redrive: find: ?1 now, ?2 constant, ?3 limit
SELECT "id" FROM "jobs" WHERE ((false OR "processed_at" IS NULL AND "retry_after" > ?1 OR
    "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= ?1))) AND "queue" = ?2
    ORDER BY "id" LIMIT ?3;

-- redrive: find after a row: ?1 cursor id, ?2 now, ?3 constant, ?4 limit
SELECT "id" FROM "jobs" WHERE "id" > ?1 AND ((false OR "processed_at" IS NULL AND "retry_after" > ?2
    OR "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= ?2))) AND "queue" = ?3
    ORDER BY "id" LIMIT ?4;

-- redrive: lock: ?1 ids, ?2 now, ?3 constant
SELECT "id", NULL FROM "jobs" WHERE "id" IN (SELECT value FROM json_each(?1)) AND (((false OR
    "processed_at" IS NULL AND "retry_after" > ?2 OR "processed_at" IS NULL AND ("retry_after" IS
    NULL OR "retry_after" <= ?2))) AND "queue" = ?3) IS TRUE;

-- redrive: change: ?1 constant, ?2 constant, ?3 constant, ?4 now, ?5 ids, ?6 constant
UPDATE "jobs" SET "retry_after" = CASE WHEN ("retry_after" BETWEEN ?1 AND ?2) THEN COALESCE(?3,
    "retry_after") ELSE ?4 END, "attempt" = 1, "processed_at" = NULL WHERE "id" IN (SELECT value
    FROM json_each(?5)) AND (((false OR "processed_at" IS NULL AND "retry_after" > ?4 OR
    "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= ?4))) AND "queue" = ?6) IS
    TRUE;

-- redrive: move: ?1 destination, ?2 constant, ?3 constant, ?4 constant, ?5 now, ?6 ids, ?7 constant
UPDATE "jobs" SET "queue" = ?1, "retry_after" = CASE WHEN ("retry_after" BETWEEN ?2 AND ?3) THEN
    COALESCE(?4, "retry_after") ELSE ?5 END, "attempt" = 1, "processed_at" = NULL WHERE "id" IN
    (SELECT value FROM json_each(?6)) AND (((false OR "processed_at" IS NULL AND "retry_after" > ?5
    OR "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= ?5))) AND "queue" = ?7)
    IS TRUE;

-- purge: find: ?1 constant, ?2 limit
SELECT "id" FROM "jobs" WHERE "processed_at" IS NOT NULL AND COALESCE("processed_at" <= ?1, false)
    ORDER BY "id" LIMIT ?2;

-- purge: find after a row: ?1 cursor id, ?2 constant, ?3 limit
SELECT "id" FROM "jobs" WHERE "id" > ?1 AND "processed_at" IS NOT NULL AND COALESCE("processed_at"
    <= ?2, false) ORDER BY "id" LIMIT ?3;

-- purge: lock: ?1 ids, ?2 constant
SELECT "id", NULL FROM "jobs" WHERE "id" IN (SELECT value FROM json_each(?1)) AND ("processed_at" IS
    NOT NULL AND COALESCE("processed_at" <= ?2, false)) IS TRUE;

-- purge: change: ?1 ids, ?2 constant
DELETE FROM "jobs" WHERE "id" IN (SELECT value FROM json_each(?1)) AND ("processed_at" IS NOT NULL
    AND COALESCE("processed_at" <= ?2, false)) IS TRUE;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim_pending" ON "jobs" ("queue", "priority", "retry_after", "id")
    WHERE "processed_at" IS NULL;

---- advisory_keyed

-- claim: ?1 cursor priority, ?2 queue, ?3 now, ?4 excluded ids, ?5 suspects above, ?6 limit -> id, key, priority, retry_after
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority", "retry_after" FROM
    "jobs" WHERE "priority" IS ?1 AND "queue" = ?2 AND "retry_after" <= ?3 AND (?4 IS NULL OR
    COALESCE("id" NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT (COALESCE("attempt", 1) +
    0 > ?5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority",
    "retry_after", "id" LIMIT ?6;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 queue, ?5 excluded ids, ?6 suspects above, ?7 limit, ?8 now -> id, key, priority, retry_after
SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority",
    "retry_after" FROM "jobs" WHERE "priority" IS ?1 AND "retry_after" IS ?2 AND "id" > ?3 AND
    "queue" = ?4 AND (?5 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?5)), true))
    AND NOT (COALESCE("attempt", 1) + 0 > ?6 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND
    2147483647)) ORDER BY "priority", "retry_after", "id" LIMIT ?7) UNION ALL SELECT * FROM (SELECT
    "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority", "retry_after" FROM
    "jobs" WHERE "priority" IS ?1 AND "retry_after" > ?2 AND "queue" = ?4 AND "retry_after" <= ?8
    AND (?5 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?5)), true)) AND NOT
    (COALESCE("attempt", 1) + 0 > ?6 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT ?7) LIMIT ?7;

-- claim: ?1 cursor priority, ?2 queue -> priority
SELECT "priority" FROM "jobs" WHERE "priority" > COALESCE(?1, -9e999) AND "queue" = ?2 ORDER BY
    "priority" LIMIT 1;

-- claim: ?1 ids, ?2 queue, ?3 now, ?4 excluded ids, ?5 suspects above -> id, attempt, due time, partition key, job priority, payload, key
SELECT "id", COALESCE("attempt", 1), "retry_after", CAST("account" AS text), "priority" + 0,
    "payload", 'accounts-' || COALESCE(CAST("account" AS text), '') FROM (SELECT value AS rowq_id
    FROM json_each(?1)) CROSS JOIN "jobs" WHERE "id" = rowq_id AND "queue" = ?2 AND "retry_after" <=
    ?3 AND (?4 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT
    (COALESCE("attempt", 1) + 0 > ?5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647));

-- claim: ?1 ids
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" IN (SELECT value FROM json_each(?1));

-- ack: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1 WHERE "id" = ?2;

-- release: ?1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = ?1;

-- release: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1, "attempt" = "attempt" - 1 WHERE "id" = ?2;

-- dead letter: ?1 destination, ?2 id
UPDATE "jobs" SET "queue" = ?1 WHERE "id" = ?2;

-- inspecting a row: ?1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids -> seen
SELECT rowq_number FROM (SELECT key AS rowq_number, value AS rowq_group FROM json_each(?1)) AS
    rowq_groups WHERE EXISTS (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT
    (SELECT "priority" FROM "jobs" WHERE "queue" = rowq_group ORDER BY "priority" LIMIT 1), 1 UNION
    ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" =
    rowq_group ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT 1 FROM rowq_priorities WHERE CASE WHEN
    rowq_priority IS NULL THEN false WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group
    AND "priority" = rowq_priority AND "retry_after" <= ?2 AND (?3 IS NULL OR COALESCE("id" NOT IN
    (SELECT value FROM json_each(?3)), true))) THEN true WHEN rowq_number = 100 THEN EXISTS (SELECT
    1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" > rowq_priority AND "retry_after" <= ?2
    AND (?3 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?3)), true))) END);

-- finding unfinished jobs: ?1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = ?1 LIMIT 1;

-- insert: ?1 payload, ?2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES (?1, ?2) RETURNING "id";

-- insert with everything: ?1 payload, ?2 queue, ?3 priority, ?4 due_at, ?5 partition key -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "account") VALUES (?1, ?2, ?3,
    ?4, ?5) RETURNING "id";

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("retry_after" IS NULL OR "retry_after" <= ?1) THEN 0 WHEN "retry_after" >
    ?1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "priority", "retry_after", "id");

---- advisory_one_queue

-- claim: ?1 cursor priority, ?2 now, ?3 excluded ids, ?4 suspects above, ?5 limit -> id, key, priority, retry_after
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority", "retry_after" FROM
    "jobs" WHERE "priority" IS ?1 AND "retry_after" <= ?2 AND (?3 IS NULL OR COALESCE("id" NOT IN
    (SELECT value FROM json_each(?3)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT ?5;

-- claim: ?1 cursor priority, ?2 cursor retry_after, ?3 cursor id, ?4 excluded ids, ?5 suspects above, ?6 limit, ?7 now -> id, key, priority, retry_after
SELECT * FROM (SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), ''), "priority",
    "retry_after" FROM "jobs" WHERE "priority" IS ?1 AND "retry_after" IS ?2 AND "id" > ?3 AND (?4
    IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT
    (COALESCE("attempt", 1) + 0 > ?5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT ?6) UNION ALL SELECT * FROM (SELECT "id",
    'accounts-' || COALESCE(CAST("account" AS text), ''), "priority", "retry_after" FROM "jobs"
    WHERE "priority" IS ?1 AND "retry_after" > ?2 AND "retry_after" <= ?7 AND (?4 IS NULL OR
    COALESCE("id" NOT IN (SELECT value FROM json_each(?4)), true)) AND NOT (COALESCE("attempt", 1) +
    0 > ?5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority",
    "retry_after", "id" LIMIT ?6) LIMIT ?6;

-- claim: ?1 cursor priority -> priority
SELECT "priority" FROM "jobs" WHERE "priority" > COALESCE(?1, -9e999) ORDER BY "priority" LIMIT 1;

-- claim: ?1 ids, ?2 now, ?3 excluded ids, ?4 suspects above -> id, attempt, due time, headers, job priority, payload, key
SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    'accounts-' || COALESCE(CAST("account" AS text), '') FROM (SELECT value AS rowq_id FROM
    json_each(?1)) CROSS JOIN "jobs" WHERE "id" = rowq_id AND "retry_after" <= ?2 AND (?3 IS NULL OR
    COALESCE("id" NOT IN (SELECT value FROM json_each(?3)), true)) AND NOT (COALESCE("attempt", 1) +
    0 > ?4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647));

-- claim: ?1 ids
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" IN (SELECT value FROM json_each(?1));

-- ack: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- retry_after: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1 WHERE "id" = ?2;

-- release: ?1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = ?1;

-- release: ?1 due_at, ?2 id
UPDATE "jobs" SET "retry_after" = ?1, "attempt" = "attempt" - 1 WHERE "id" = ?2;

-- dead letter: ?1 id
INSERT INTO "dead_letters" ("id", "queue", "priority", "retry_after", "attempt", "locked_until",
    "processed_at", "account", "cents", "headers", "payload") SELECT "id", "queue", "priority",
    "retry_after", "attempt", "locked_until", "processed_at", "account", "cents", "headers",
    "payload" FROM "jobs" WHERE "id" = ?1 AND (SELECT count(*) FROM (SELECT name, type, "notnull" =
    0 AND NOT (pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*) FROM
    pragma_table_xinfo('jobs') WHERE pk > 0) = 1), hidden IN (2, 3), CASE WHEN (pk = 1 AND
    upper(type) = 'INTEGER' AND (SELECT count(*) FROM pragma_table_xinfo('jobs') WHERE pk > 0) = 1)
    THEN 'identity' ELSE dflt_value END FROM pragma_table_xinfo('jobs') WHERE hidden <> 1 ORDER BY
    cid) AS rowq_columns) = 12;

-- dead letter: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- inspecting a row: ?1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = ?1;

-- polling for due jobs: ?1 ids, ?2 now, ?3 excluded ids -> seen
SELECT rowq_number FROM (SELECT key AS rowq_number, value AS rowq_group FROM json_each(?1)) AS
    rowq_groups WHERE EXISTS (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT
    (SELECT "priority" FROM "jobs" ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT
    "priority" FROM "jobs" WHERE "priority" > rowq_priority ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT 1 FROM rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN false WHEN EXISTS
    (SELECT 1 FROM "jobs" WHERE "priority" = rowq_priority AND "retry_after" <= ?2 AND (?3 IS NULL
    OR COALESCE("id" NOT IN (SELECT value FROM json_each(?3)), true))) THEN true WHEN rowq_number =
    100 THEN EXISTS (SELECT 1 FROM "jobs" WHERE "priority" > rowq_priority AND "retry_after" <= ?2
    AND (?3 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM json_each(?3)), true))) END);

-- finding unfinished jobs -> seen
SELECT 1 FROM "jobs" WHERE true LIMIT 1;

-- insert: ?1 payload -> id
INSERT INTO "jobs" ("payload") VALUES (?1) RETURNING "id";

-- insert with everything: ?1 payload, ?2 priority, ?3 due_at, ?4 headers -> id
INSERT INTO "jobs" ("payload", "priority", "retry_after", "headers") VALUES (?1, ?2, ?3, ?4)
    RETURNING "id";

-- stats: ?1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT '' AS rowq_queue,
    CASE WHEN ("retry_after" IS NULL OR "retry_after" <= ?1) THEN 0 WHEN "retry_after" > ?1 THEN
    CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END ELSE 10
    END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue,
    rowq_state;

-- insert two rows: ?1 payload, ?2 payload -> id
INSERT INTO "jobs" ("payload") VALUES (?1), (?2) RETURNING "id";

-- redrive: find: ?1 now, ?2 limit
SELECT "id" FROM "dead_letters" WHERE ((false OR "retry_after" > ?1 OR ("retry_after" IS NULL OR
    "retry_after" <= ?1))) ORDER BY "id" LIMIT ?2;

-- redrive: find after a row: ?1 cursor id, ?2 now, ?3 limit
SELECT "id" FROM "dead_letters" WHERE "id" > ?1 AND ((false OR "retry_after" > ?2 OR ("retry_after"
    IS NULL OR "retry_after" <= ?2))) ORDER BY "id" LIMIT ?3;

-- redrive: lock: ?1 ids, ?2 now
SELECT "id", NULL FROM "dead_letters" WHERE "id" IN (SELECT value FROM json_each(?1)) AND (((false
    OR "retry_after" > ?2 OR ("retry_after" IS NULL OR "retry_after" <= ?2)))) IS TRUE;

-- redrive: change: ?1 constant, ?2 constant, ?3 constant, ?4 now, ?5 ids
INSERT INTO "jobs" ("id", "queue", "priority", "retry_after", "attempt", "locked_until",
    "processed_at", "account", "cents", "headers", "payload") SELECT "id", "queue", "priority", CASE
    WHEN ("retry_after" BETWEEN ?1 AND ?2) THEN COALESCE(?3, "retry_after") ELSE ?4 END, 1,
    "locked_until", "processed_at", "account", "cents", "headers", "payload" FROM "dead_letters"
    WHERE "id" IN (SELECT value FROM json_each(?5)) AND (((false OR "retry_after" > ?4 OR
    ("retry_after" IS NULL OR "retry_after" <= ?4)))) IS TRUE;

-- redrive: change: ?1 ids, ?2 now
DELETE FROM "dead_letters" WHERE "id" IN (SELECT value FROM json_each(?1)) AND (((false OR
    "retry_after" > ?2 OR ("retry_after" IS NULL OR "retry_after" <= ?2)))) IS TRUE;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("priority", "retry_after", "id");

---- advisory_rows

-- claim: ?1 excluded ids, ?2 suspects above, ?3 limit -> id, key
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), '') || '/' || COALESCE(CAST("cents" AS
    text), '') FROM "jobs" WHERE (?1 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?1)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?2 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT ?3;

-- claim: ?1 cursor id, ?2 excluded ids, ?3 suspects above, ?4 limit -> id, key
SELECT "id", 'accounts-' || COALESCE(CAST("account" AS text), '') || '/' || COALESCE(CAST("cents" AS
    text), '') FROM "jobs" WHERE "id" > ?1 AND (?2 IS NULL OR COALESCE("id" NOT IN (SELECT value
    FROM json_each(?2)), true)) AND NOT (COALESCE("attempt", 1) + 0 > ?3 AND (COALESCE("attempt", 1)
    + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT ?4;

-- claim: ?1 ids, ?2 excluded ids, ?3 suspects above -> id, attempt, data, data, data, key
SELECT "id", COALESCE("attempt", 1), "id", "account", "cents", 'accounts-' ||
    COALESCE(CAST("account" AS text), '') || '/' || COALESCE(CAST("cents" AS text), '') FROM (SELECT
    value AS rowq_id FROM json_each(?1)) CROSS JOIN "jobs" WHERE "id" = rowq_id AND (?2 IS NULL OR
    COALESCE("id" NOT IN (SELECT value FROM json_each(?2)), true)) AND NOT (COALESCE("attempt", 1) +
    0 > ?3 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647));

-- claim: ?1 ids
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" IN (SELECT value FROM json_each(?1));

-- ack: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- release: ?1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = ?1;

-- release: ?1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = ?1;

-- dead letter: ?1 id
INSERT INTO "dead_letters" ("id", "queue", "priority", "retry_after", "attempt", "locked_until",
    "processed_at", "account", "cents", "headers", "payload") SELECT "id", "queue", "priority",
    "retry_after", "attempt", "locked_until", "processed_at", "account", "cents", "headers",
    "payload" FROM "jobs" WHERE "id" = ?1 AND (SELECT count(*) FROM (SELECT name, type, "notnull" =
    0 AND NOT (pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*) FROM
    pragma_table_xinfo('jobs') WHERE pk > 0) = 1), hidden IN (2, 3), CASE WHEN (pk = 1 AND
    upper(type) = 'INTEGER' AND (SELECT count(*) FROM pragma_table_xinfo('jobs') WHERE pk > 0) = 1)
    THEN 'identity' ELSE dflt_value END FROM pragma_table_xinfo('jobs') WHERE hidden <> 1 ORDER BY
    cid) AS rowq_columns) = 12;

-- dead letter: ?1 id
DELETE FROM "jobs" WHERE "id" = ?1;

-- inspecting a row: ?1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = ?1;

-- polling for due jobs: ?1 ids, ?2 excluded ids -> seen
SELECT rowq_number FROM (SELECT key AS rowq_number, value AS rowq_group FROM json_each(?1)) AS
    rowq_groups WHERE EXISTS (SELECT 1 FROM "jobs" WHERE (?2 IS NULL OR COALESCE("id" NOT IN (SELECT
    value FROM json_each(?2)), true)));

-- finding unfinished jobs: ?1 skipped ids -> seen
SELECT 1 FROM "jobs" WHERE true AND (?1 IS NULL OR COALESCE("id" NOT IN (SELECT value FROM
    json_each(?1)), true)) LIMIT 1;

-- insert: ?1 id, ?2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES (?1, ?2) RETURNING "id";

-- insert with everything: ?1 id, ?2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES (?1, ?2) RETURNING "id";

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

