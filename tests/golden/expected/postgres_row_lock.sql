---- row_lock_bare

-- claim: $1 excluded ids, $2 limit -> id, payload
SELECT "id", "payload" FROM "jobs" WHERE COALESCE("id" <> ALL($1), true) ORDER BY "id" LIMIT $2 FOR
    NO KEY UPDATE SKIP LOCKED;

-- claim: $1 cursor id, $2 excluded ids, $3 limit -> id, payload
SELECT "id", "payload" FROM "jobs" WHERE ("id") > ($1) AND COALESCE("id" <> ALL($2), true) ORDER BY
    "id" LIMIT $3 FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- dead letter: $1 id
WITH rowq_gone AS (DELETE FROM "jobs" WHERE "id" = $1 RETURNING "id", "queue", "priority",
    "retry_after", "attempt", "locked_until", "processed_at", "account", "cents", "headers",
    "payload"), rowq_moved AS (INSERT INTO "dead_letters" ("id", "queue", "priority", "retry_after",
    "attempt", "locked_until", "processed_at", "account", "cents", "headers", "payload") OVERRIDING
    SYSTEM VALUE SELECT "id", "queue", "priority", "retry_after", "attempt", "locked_until",
    "processed_at", "account", "cents", "headers", "payload" FROM rowq_gone RETURNING 1) SELECT CASE
    WHEN NOT (SELECT count(*) FROM (SELECT CAST(a.attname AS text), CASE WHEN t.typtype = 'd' THEN
    format_type(t.typbasetype, t.typtypmod) WHEN t.typtype = 'e' THEN (SELECT 'enum(' ||
    string_agg(quote_literal(enumlabel), ',' ORDER BY enumsortorder) || ')' FROM pg_enum WHERE
    enumtypid = t.oid) ELSE format_type(a.atttypid, a.atttypmod) END, NOT (a.attnotnull OR
    t.typnotnull), a.attgenerated <> '', CASE WHEN a.attidentity <> '' THEN 'identity' ELSE
    COALESCE((SELECT pg_get_expr(adbin, 0) FROM pg_attrdef WHERE adrelid = a.attrelid AND adnum =
    a.attnum AND a.attgenerated = ''), t.typdefault) END, CASE getdatabaseencoding() WHEN 'UTF8'
    THEN 4 ELSE 1 END FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid WHERE a.attrelid =
    to_regclass('"jobs"') AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum) AS
    rowq_columns) = 12 THEN CAST(concat('rowq: ', '"jobs"', ' changed its columns during the move')
    AS integer) WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN CAST(concat('rowq: ',
    '"dead_letters"', ' did not store the moved row; check its triggers and rules') AS integer) END
    FROM rowq_gone;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE COALESCE("id" <> ALL($2), true));

-- probing the head of the queue: $1 excluded ids, $2 limit -> id
SELECT "id" FROM "jobs" WHERE COALESCE("id" <> ALL($1), true) ORDER BY "id" LIMIT $2;

-- finding unfinished jobs: $1 skipped ids -> seen
SELECT 1 FROM "jobs" WHERE true AND COALESCE("id" <> ALL($1), true) LIMIT 1;

-- insert: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- insert with everything: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

---- row_lock_usual

-- claim: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, attempt, due time, payload, retry_after
SELECT "id", COALESCE("attempt", 1), "retry_after", "payload", "retry_after" FROM "jobs" WHERE
    "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) ORDER BY "retry_after",
    "id" LIMIT $4 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 excluded ids, $6 limit -> id, attempt, due time, payload, retry_after
SELECT "id", COALESCE("attempt", 1), "retry_after", "payload", "retry_after" FROM "jobs" WHERE
    ("retry_after", "id") > ($1, $2) AND "queue" = $3 AND "retry_after" <= $4 AND COALESCE("id" <>
    ALL($5), true) ORDER BY "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647
    WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <= $2 AND COALESCE("id" <>
    ALL($3), true));

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, retry_after
SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id"
    <> ALL($3), true) ORDER BY "retry_after", "id" LIMIT $4;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 due_at -> id
INSERT INTO "jobs" ("payload", "queue", "retry_after") VALUES ($1, $2, $3) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "retry_after" >
    $1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "retry_after", "id");

---- row_lock_undated

-- claim: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, due time, payload, retry_after
SELECT * FROM (SELECT "id", "retry_after", "payload", "retry_after" FROM "jobs" WHERE "queue" = $1
    AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) ORDER BY "retry_after", "id" LIMIT
    $4 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_first UNION ALL SELECT * FROM (SELECT "id",
    "retry_after", "payload", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" IS NULL
    AND COALESCE("id" <> ALL($3), true) ORDER BY "retry_after", "id" LIMIT $4 FOR NO KEY UPDATE SKIP
    LOCKED) AS rowq_second LIMIT $4;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 excluded ids, $6 limit -> id, due time, payload, retry_after
SELECT * FROM (SELECT "id", "retry_after", "payload", "retry_after" FROM "jobs" WHERE
    ("retry_after", "id") > ($1, $2) AND "queue" = $3 AND "retry_after" <= $4 AND COALESCE("id" <>
    ALL($5), true) ORDER BY "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED) AS
    rowq_range1 UNION ALL SELECT * FROM (SELECT "id", "retry_after", "payload", "retry_after" FROM
    "jobs" WHERE "id" > CASE WHEN CAST($1 AS timestamp with time zone) IS NULL THEN CAST($2 AS
    bigint) END AND "queue" = $3 AND "retry_after" IS NULL AND COALESCE("id" <> ALL($5), true) ORDER
    BY "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_range2 UNION ALL SELECT *
    FROM (SELECT "id", "retry_after", "payload", "retry_after" FROM "jobs" WHERE CAST($1 AS
    timestamp with time zone) IS NOT NULL AND "queue" = $3 AND "retry_after" IS NULL AND
    COALESCE("id" <> ALL($5), true) ORDER BY "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP
    LOCKED) AS rowq_range3 LIMIT $6;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1 WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND ("retry_after" IS NULL OR "retry_after" <=
    $2) AND COALESCE("id" <> ALL($3), true));

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, retry_after
SELECT * FROM (SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND
    COALESCE("id" <> ALL($3), true) ORDER BY "retry_after", "id" LIMIT $4) AS rowq_first UNION ALL
    SELECT * FROM (SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" IS
    NULL AND COALESCE("id" <> ALL($3), true) ORDER BY "retry_after", "id" LIMIT $4) AS rowq_second
    LIMIT $4;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 due_at -> id
INSERT INTO "jobs" ("payload", "queue", "retry_after") VALUES ($1, $2, $3) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "retry_after" >
    $1 THEN CASE WHEN false THEN 4 ELSE 2 END ELSE 10 END AS rowq_state, "retry_after" AS rowq_due
    FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "retry_after", "id");

---- row_lock_fifo

-- claim: $1 queue
SELECT set_config('rowq.group_taken', CAST(pg_try_advisory_xact_lock(hashtextextended(CAST($1 AS
    text), CAST(CAST('"jobs"' AS regclass) AS bigint))) AS text), true);

-- claim: $1 now, $2 queue, $3 excluded ids -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    "priority", "retry_after" FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $1 THEN
    "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = $2 AND "priority" > rowq_first."priority" AND
    "retry_after" <= $1 AND "processed_at" IS NULL ORDER BY "priority", "retry_after", "id" LIMIT 1)
    END FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" = $2 AND
    "processed_at" IS NULL ORDER BY "priority", "retry_after", "id" LIMIT 1) AS rowq_first) AND
    "queue" = $2 AND "retry_after" <= $1 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($3),
    true) AND current_setting('rowq.group_taken') = 'true' FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 now, $2 id
UPDATE "jobs" SET "processed_at" = $1 WHERE "id" = $2;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647
    WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <= $2 AND "processed_at" IS
    NULL AND COALESCE("id" <> ALL($3), true));

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 AND "processed_at" IS NULL LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= $1)
    THEN 0 WHEN "processed_at" IS NULL AND "retry_after" > $1 THEN CASE WHEN false THEN 4 ELSE CASE
    WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END WHEN "processed_at" IS NOT NULL THEN 6
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim_pending" ON "jobs" ("queue", "priority", "retry_after", "id")
    WHERE "processed_at" IS NULL;

---- row_lock_fifo_all

-- claim: $1 now, $2 excluded ids -> id, attempt, due time, headers, queue, job priority, payload, priority, retry_after
SELECT rowq_head.* FROM unnest(CAST(NULLIF(current_setting('rowq.groups', true), '') AS text[])) AS
    rowq_listed(rowq_group) CROSS JOIN LATERAL (SELECT "id", COALESCE("attempt", 1), "retry_after",
    "headers", "queue", "priority" + 0, "payload", "priority", "retry_after" FROM "jobs" WHERE "id"
    = (SELECT CASE WHEN "retry_after" <= $1 THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" =
    rowq_group AND "priority" > rowq_first."priority" AND "retry_after" <= $1 AND "processed_at" IS
    NULL ORDER BY "queue", "priority", "retry_after", "id" LIMIT 1) END FROM (SELECT "id",
    "priority", "retry_after" FROM "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL
    ORDER BY "queue", "priority", "retry_after", "id" LIMIT 1) AS rowq_first) AND "queue" =
    rowq_group AND "retry_after" <= $1 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($2),
    true) FOR NO KEY UPDATE SKIP LOCKED) AS rowq_head;

-- claim: $1 destination, $2 now, $3 excluded ids, $4 held groups, $5 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS ((SELECT "queue" FROM "jobs" WHERE "processed_at" IS NULL
    ORDER BY "queue" LIMIT 1) UNION ALL SELECT (SELECT "queue" FROM "jobs" WHERE "processed_at" IS
    NULL AND "queue" > rowq_group ORDER BY "queue" LIMIT 1) FROM rowq_groups WHERE rowq_group IS NOT
    NULL), rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups WHERE rowq_group <> $1 AND
    CASE WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $2 THEN
    "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = rowq_group AND "priority" >
    rowq_first."priority" AND "retry_after" <= $2 AND "processed_at" IS NULL ORDER BY "queue",
    "priority", "retry_after", "id" LIMIT 1) END FROM (SELECT "id", "priority", "retry_after" FROM
    "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL ORDER BY "queue", "priority",
    "retry_after", "id" LIMIT 1) AS rowq_first) AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND COALESCE("id" <> ALL($3), true) AND COALESCE(CAST("queue" AS text) NOT IN (SELECT
    unnest(CAST($4 AS text[]))), true)) THEN
    pg_try_advisory_xact_lock(hashtextextended(CAST(rowq_group AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) END LIMIT $5) SELECT rowq_group FROM rowq_free WHERE (SELECT
    set_config('rowq.groups', CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 queue, $2 destination, $3 now, $4 excluded ids, $5 held groups, $6 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS ((SELECT "queue" FROM "jobs" WHERE "processed_at" IS NULL
    AND "queue" > $1 ORDER BY "queue" LIMIT 1) UNION ALL SELECT (SELECT "queue" FROM "jobs" WHERE
    "processed_at" IS NULL AND "queue" > rowq_group ORDER BY "queue" LIMIT 1) FROM rowq_groups WHERE
    rowq_group IS NOT NULL), rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups WHERE
    rowq_group <> $2 AND CASE WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "id" = (SELECT CASE WHEN
    "retry_after" <= $3 THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = rowq_group AND
    "priority" > rowq_first."priority" AND "retry_after" <= $3 AND "processed_at" IS NULL ORDER BY
    "queue", "priority", "retry_after", "id" LIMIT 1) END FROM (SELECT "id", "priority",
    "retry_after" FROM "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL ORDER BY
    "queue", "priority", "retry_after", "id" LIMIT 1) AS rowq_first) AND "retry_after" <= $3 AND
    "processed_at" IS NULL AND COALESCE("id" <> ALL($4), true) AND COALESCE(CAST("queue" AS text)
    NOT IN (SELECT unnest(CAST($5 AS text[]))), true)) THEN
    pg_try_advisory_xact_lock(hashtextextended(CAST(rowq_group AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) END LIMIT $6) SELECT rowq_group FROM rowq_free WHERE (SELECT
    set_config('rowq.groups', CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 ids, $2 destination, $3 now, $4 excluded ids, $5 held groups, $6 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT unnest(CAST($1 AS text[])) AS rowq_group),
    rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups WHERE rowq_group <> $2 AND CASE
    WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $3 THEN "id"
    ELSE (SELECT "id" FROM "jobs" WHERE "queue" = rowq_group AND "priority" > rowq_first."priority"
    AND "retry_after" <= $3 AND "processed_at" IS NULL ORDER BY "queue", "priority", "retry_after",
    "id" LIMIT 1) END FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" =
    rowq_group AND "processed_at" IS NULL ORDER BY "queue", "priority", "retry_after", "id" LIMIT 1)
    AS rowq_first) AND "retry_after" <= $3 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($4),
    true) AND COALESCE(CAST("queue" AS text) NOT IN (SELECT unnest(CAST($5 AS text[]))), true)) THEN
    pg_try_advisory_xact_lock(hashtextextended(CAST(rowq_group AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) END LIMIT $6) SELECT rowq_group FROM rowq_free WHERE (SELECT
    set_config('rowq.groups', CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- ack: $1 now, $2 id
UPDATE "jobs" SET "processed_at" = $1 WHERE "id" = $2;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647
    WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 destination, $3 now, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" <> $2 AND "retry_after" <= $3 AND "processed_at" IS NULL AND
    COALESCE("id" <> ALL($4), true));

-- finding unfinished jobs: $1 destination -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" <> $1 AND "processed_at" IS NULL LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= $1)
    THEN 0 WHEN "processed_at" IS NULL AND "retry_after" > $1 THEN CASE WHEN false THEN 4 ELSE CASE
    WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END WHEN "processed_at" IS NOT NULL THEN 6
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim_all_pending" ON "jobs" ("queue", "priority", "retry_after",
    "id") WHERE "processed_at" IS NULL;

---- row_lock_isolated

-- claim: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after, version
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM
    "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id",
    COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload", "priority",
    "retry_after", CAST(ctid AS text) FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1
    AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after",
    "id" LIMIT $4 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    "priority", "retry_after", CAST(ctid AS text) FROM "jobs" WHERE "priority" > (SELECT
    rowq_priority FROM rowq_priorities WHERE rowq_number = 100) AND "queue" = $1 AND "retry_after"
    <= $2 AND COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id" LIMIT $4 FOR
    NO KEY UPDATE SKIP LOCKED) AS rowq_rest LIMIT $4;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 excluded ids, $7 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after, version
SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    "priority", "retry_after", CAST(ctid AS text) FROM "jobs" WHERE ("priority", "retry_after",
    "id") > ($1, $2, $3) AND "queue" = $4 AND "retry_after" <= $5 AND COALESCE("id" <> ALL($6),
    true) ORDER BY "priority", "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 id, $2 version, $3 queue, $4 now, $5 excluded ids -> id, attempt, due time, headers, job priority, payload, priority, retry_after, version
SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    "priority", "retry_after", set_config('rowq.row', CAST(ctid AS text), true) FROM "jobs" WHERE
    "id" = $1 AND ctid = CAST(CAST($2 AS text) AS tid) AND "queue" = $3 AND "retry_after" <= $4 AND
    COALESCE("id" <> ALL($5), true) FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1 AND ctid = CAST(NULLIF(current_setting('rowq.row'), '') AS tid);

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1 AND ctid =
    CAST(NULLIF(current_setting('rowq.row'), '') AS tid);

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2 AND ctid =
    CAST(NULLIF(current_setting('rowq.row'), '') AS tid);

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2 AND ctid =
    CAST(NULLIF(current_setting('rowq.row'), '') AS tid);

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647
    WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2 AND ctid =
    CAST(NULLIF(current_setting('rowq.row'), '') AS tid);

-- inspecting a row: $1 id -> id, version
SELECT "id", set_config('rowq.row', CAST(ctid AS text), true) FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM
    "jobs" WHERE "queue" = rowq_group ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT
    "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = rowq_group ORDER BY
    "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND
    rowq_number < 100) SELECT 1 FROM rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN
    false WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" =
    rowq_priority AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)) THEN true WHEN
    rowq_number = 100 THEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" >
    rowq_priority AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)) END);

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM
    "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id",
    "priority", "retry_after" FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id"
    LIMIT $4) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id", "priority",
    "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE
    rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)
    ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_rest LIMIT $4;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "retry_after" >
    $1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "priority", "retry_after", "id");

---- row_lock_full

-- claim: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT
    (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 AND
    "processed_at" IS NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", COALESCE("attempt", 1), "retry_after",
    "headers", "priority" + 0, "payload", "priority", "retry_after" FROM "jobs" WHERE "priority" =
    rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND
    COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id" LIMIT $4 FOR NO KEY
    UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id",
    COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload", "priority",
    "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE
    rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND
    COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id" LIMIT $4 FOR NO KEY
    UPDATE SKIP LOCKED) AS rowq_rest LIMIT $4;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 excluded ids, $7 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    "priority", "retry_after" FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2, $3) AND
    "queue" = $4 AND "retry_after" <= $5 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($6),
    true) ORDER BY "priority", "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 now, $2 id
UPDATE "jobs" SET "processed_at" = $1 WHERE "id" = $2;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647
    WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM
    "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1
    UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" =
    rowq_group AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM
    rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100) SELECT 1 FROM
    rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN false WHEN EXISTS (SELECT 1 FROM
    "jobs" WHERE "queue" = rowq_group AND "priority" = rowq_priority AND "retry_after" <= $2 AND
    "processed_at" IS NULL AND COALESCE("id" <> ALL($3), true)) THEN true WHEN rowq_number = 100
    THEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" > rowq_priority AND
    "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($3), true)) END);

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT
    (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 AND
    "processed_at" IS NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id" LIMIT $4) AS
    rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id", "priority", "retry_after" FROM
    "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = 100)
    AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id" <>
    ALL($3), true) ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_rest LIMIT $4;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 AND "processed_at" IS NULL LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= $1)
    THEN 0 WHEN "processed_at" IS NULL AND "retry_after" > $1 THEN CASE WHEN false THEN 4 ELSE CASE
    WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END WHEN "processed_at" IS NOT NULL THEN 6
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- insert two rows: $1 payload, $2 queue, $3 payload -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2), ($3, $2) RETURNING "id";

-- redrive: find: $1 now, $2 constant, $3 limit
SELECT "id" FROM "jobs" WHERE ((false OR "processed_at" IS NULL AND "retry_after" > $1 OR
    "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= $1))) AND "queue" = $2
    ORDER BY "id" LIMIT $3;

-- redrive: find after a row: $1 cursor id, $2 now, $3 constant, $4 limit
SELECT "id" FROM "jobs" WHERE "id" > $1 AND ((false OR "processed_at" IS NULL AND "retry_after" > $2
    OR "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <= $2))) AND "queue" = $3
    ORDER BY "id" LIMIT $4;

-- redrive: lock: $1 ids, $2 now, $3 constant
SELECT "id", NULL FROM "jobs" WHERE "id" = ANY($1) AND (((false OR "processed_at" IS NULL AND
    "retry_after" > $2 OR "processed_at" IS NULL AND ("retry_after" IS NULL OR "retry_after" <=
    $2))) AND "queue" = $3) IS TRUE FOR NO KEY UPDATE SKIP LOCKED;

-- redrive: change: $1 constant, $2 constant, $3 constant, $4 now, $5 ids, $6 constant
UPDATE "jobs" SET "retry_after" = CASE WHEN ("retry_after" BETWEEN $1 AND $2) THEN COALESCE($3,
    "retry_after") ELSE $4 END, "attempt" = 1, "processed_at" = NULL WHERE "id" = ANY($5) AND
    (((false OR "processed_at" IS NULL AND "retry_after" > $4 OR "processed_at" IS NULL AND
    ("retry_after" IS NULL OR "retry_after" <= $4))) AND "queue" = $6) IS TRUE;

-- redrive: move: $1 destination, $2 constant, $3 constant, $4 constant, $5 now, $6 ids, $7 constant
UPDATE "jobs" SET "queue" = $1, "retry_after" = CASE WHEN ("retry_after" BETWEEN $2 AND $3) THEN
    COALESCE($4, "retry_after") ELSE $5 END, "attempt" = 1, "processed_at" = NULL WHERE "id" =
    ANY($6) AND (((false OR "processed_at" IS NULL AND "retry_after" > $5 OR "processed_at" IS NULL
    AND ("retry_after" IS NULL OR "retry_after" <= $5))) AND "queue" = $7) IS TRUE;

-- purge: find: $1 constant, $2 limit
SELECT "id" FROM "jobs" WHERE "processed_at" IS NOT NULL AND COALESCE("processed_at" <= $1, false)
    ORDER BY "id" LIMIT $2;

-- purge: find after a row: $1 cursor id, $2 constant, $3 limit
SELECT "id" FROM "jobs" WHERE "id" > $1 AND "processed_at" IS NOT NULL AND COALESCE("processed_at"
    <= $2, false) ORDER BY "id" LIMIT $3;

-- purge: lock: $1 ids, $2 constant
SELECT "id", NULL FROM "jobs" WHERE "id" = ANY($1) AND ("processed_at" IS NOT NULL AND
    COALESCE("processed_at" <= $2, false)) IS TRUE FOR UPDATE SKIP LOCKED;

-- purge: change: $1 ids, $2 constant
DELETE FROM "jobs" WHERE "id" = ANY($1) AND ("processed_at" IS NOT NULL AND COALESCE("processed_at"
    <= $2, false)) IS TRUE;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim_pending" ON "jobs" ("queue", "priority", "retry_after", "id")
    WHERE "processed_at" IS NULL;

---- row_lock_keyed

-- claim: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, attempt, due time, partition key, job priority, payload, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM
    "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id",
    COALESCE("attempt", 1), "retry_after", CAST("account" AS text), "priority" + 0, "payload",
    "priority", "retry_after" FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id"
    LIMIT $4 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id", COALESCE("attempt", 1), "retry_after", CAST("account" AS text), "priority" + 0,
    "payload", "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM
    rowq_priorities WHERE rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND
    COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id" LIMIT $4 FOR NO KEY
    UPDATE SKIP LOCKED) AS rowq_rest LIMIT $4;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 excluded ids, $7 limit -> id, attempt, due time, partition key, job priority, payload, priority, retry_after
SELECT "id", COALESCE("attempt", 1), "retry_after", CAST("account" AS text), "priority" + 0,
    "payload", "priority", "retry_after" FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1,
    $2, $3) AND "queue" = $4 AND "retry_after" <= $5 AND COALESCE("id" <> ALL($6), true) ORDER BY
    "priority", "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647
    WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM
    "jobs" WHERE "queue" = rowq_group ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT
    "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = rowq_group ORDER BY
    "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND
    rowq_number < 100) SELECT 1 FROM rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN
    false WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" =
    rowq_priority AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)) THEN true WHEN
    rowq_number = 100 THEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" >
    rowq_priority AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)) END);

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM
    "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id",
    "priority", "retry_after" FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) ORDER BY "priority", "retry_after", "id"
    LIMIT $4) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id", "priority",
    "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE
    rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)
    ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_rest LIMIT $4;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 partition key -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "account") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "retry_after" >
    $1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END
    ELSE 10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY
    rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "priority", "retry_after", "id");

---- row_lock_ordered

-- claim: $1 now, $2 subscription queue, $3 excluded ids -> id, attempt, due time, partition key, job priority, payload, priority, retry_after
SELECT rowq_head.* FROM unnest(CAST(NULLIF(current_setting('rowq.groups', true), '') AS text[])) AS
    rowq_listed(rowq_group) CROSS JOIN LATERAL (SELECT "id", COALESCE("attempt", 1), "retry_after",
    "account", "priority" + 0, "payload", "priority", "retry_after" FROM "jobs" WHERE "id" = (SELECT
    CASE WHEN "retry_after" <= $1 THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = $2 AND
    "account" = rowq_group AND "priority" > rowq_first."priority" AND "retry_after" <= $1 AND
    "processed_at" IS NULL ORDER BY "account", "priority", "retry_after", "id" LIMIT 1) END FROM
    (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" = $2 AND "account" =
    rowq_group AND "processed_at" IS NULL ORDER BY "account", "priority", "retry_after", "id" LIMIT
    1) AS rowq_first) AND "queue" = $2 AND "account" = rowq_group AND "retry_after" <= $1 AND
    "processed_at" IS NULL AND COALESCE("id" <> ALL($3), true) FOR NO KEY UPDATE SKIP LOCKED) AS
    rowq_head;

-- claim: $1 subscription queue, $2 now, $3 excluded ids, $4 held groups, $5 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS ((SELECT "account" FROM "jobs" WHERE "processed_at" IS
    NULL AND "queue" = $1 ORDER BY "account" LIMIT 1) UNION ALL SELECT (SELECT "account" FROM "jobs"
    WHERE "processed_at" IS NULL AND "queue" = $1 AND "account" > rowq_group ORDER BY "account"
    LIMIT 1) FROM rowq_groups WHERE rowq_group IS NOT NULL), rowq_free AS MATERIALIZED (SELECT
    rowq_group FROM rowq_groups WHERE CASE WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "id" = (SELECT
    CASE WHEN "retry_after" <= $2 THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = $1 AND
    "account" = rowq_group AND "priority" > rowq_first."priority" AND "retry_after" <= $2 AND
    "processed_at" IS NULL ORDER BY "account", "priority", "retry_after", "id" LIMIT 1) END FROM
    (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "account" =
    rowq_group AND "processed_at" IS NULL ORDER BY "account", "priority", "retry_after", "id" LIMIT
    1) AS rowq_first) AND "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id" <>
    ALL($3), true) AND COALESCE(CAST("account" AS text) NOT IN (SELECT unnest(CAST($4 AS text[]))),
    true)) THEN pg_try_advisory_xact_lock(hashtextextended(CAST($1 AS text) || ' ' ||
    CAST(rowq_group AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) END LIMIT $5) SELECT
    rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups', CAST(array_agg(rowq_group) AS
    text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 subscription queue, $2 queue, $3 now, $4 excluded ids, $5 held groups, $6 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS ((SELECT "account" FROM "jobs" WHERE "processed_at" IS
    NULL AND "queue" = $1 AND "account" > $2 ORDER BY "account" LIMIT 1) UNION ALL SELECT (SELECT
    "account" FROM "jobs" WHERE "processed_at" IS NULL AND "queue" = $1 AND "account" > rowq_group
    ORDER BY "account" LIMIT 1) FROM rowq_groups WHERE rowq_group IS NOT NULL), rowq_free AS
    MATERIALIZED (SELECT rowq_group FROM rowq_groups WHERE CASE WHEN EXISTS (SELECT 1 FROM "jobs"
    WHERE "id" = (SELECT CASE WHEN "retry_after" <= $3 THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE
    "queue" = $1 AND "account" = rowq_group AND "priority" > rowq_first."priority" AND "retry_after"
    <= $3 AND "processed_at" IS NULL ORDER BY "account", "priority", "retry_after", "id" LIMIT 1)
    END FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "account" =
    rowq_group AND "processed_at" IS NULL ORDER BY "account", "priority", "retry_after", "id" LIMIT
    1) AS rowq_first) AND "retry_after" <= $3 AND "processed_at" IS NULL AND COALESCE("id" <>
    ALL($4), true) AND COALESCE(CAST("account" AS text) NOT IN (SELECT unnest(CAST($5 AS text[]))),
    true)) THEN pg_try_advisory_xact_lock(hashtextextended(CAST($1 AS text) || ' ' ||
    CAST(rowq_group AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) END LIMIT $6) SELECT
    rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups', CAST(array_agg(rowq_group) AS
    text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 ids, $2 now, $3 subscription queue, $4 excluded ids, $5 held groups, $6 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT unnest(CAST($1 AS text[])) AS rowq_group),
    rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups WHERE CASE WHEN EXISTS (SELECT 1
    FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $2 THEN "id" ELSE (SELECT "id" FROM
    "jobs" WHERE "queue" = $3 AND "account" = rowq_group AND "priority" > rowq_first."priority" AND
    "retry_after" <= $2 AND "processed_at" IS NULL ORDER BY "account", "priority", "retry_after",
    "id" LIMIT 1) END FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" = $3
    AND "account" = rowq_group AND "processed_at" IS NULL ORDER BY "account", "priority",
    "retry_after", "id" LIMIT 1) AS rowq_first) AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND COALESCE("id" <> ALL($4), true) AND COALESCE(CAST("account" AS text) NOT IN (SELECT
    unnest(CAST($5 AS text[]))), true)) THEN pg_try_advisory_xact_lock(hashtextextended(CAST($3 AS
    text) || ' ' || CAST(rowq_group AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) END LIMIT
    $6) SELECT rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups',
    CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- ack: $1 now, $2 id
UPDATE "jobs" SET "processed_at" = $1 WHERE "id" = $2;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647
    WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <= $2 AND "processed_at" IS
    NULL AND COALESCE("id" <> ALL($3), true));

-- finding unfinished jobs: $1 subscription queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 AND "account" IS NOT NULL AND "processed_at" IS
    NULL LIMIT 1;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_by_key_all_pending" ON "jobs" ("queue", "account", "priority",
    "retry_after", "id") WHERE "processed_at" IS NULL;

---- row_lock_one_queue

-- claim: $1 now, $2 excluded ids, $3 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority"
    > rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", COALESCE("attempt", 1), "retry_after",
    "headers", "priority" + 0, "payload", "priority", "retry_after" FROM "jobs" WHERE "priority" =
    rowq_priority AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) ORDER BY "priority",
    "retry_after", "id" LIMIT $3 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL
    SELECT * FROM (SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0,
    "payload", "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM
    rowq_priorities WHERE rowq_number = 100) AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2),
    true) ORDER BY "priority", "retry_after", "id" LIMIT $3 FOR NO KEY UPDATE SKIP LOCKED) AS
    rowq_rest LIMIT $3;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 now, $5 excluded ids, $6 limit -> id, attempt, due time, headers, job priority, payload, priority, retry_after
SELECT "id", COALESCE("attempt", 1), "retry_after", "headers", "priority" + 0, "payload",
    "priority", "retry_after" FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2, $3) AND
    "retry_after" <= $4 AND COALESCE("id" <> ALL($5), true) ORDER BY "priority", "retry_after", "id"
    LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $2;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- dead letter: $1 id
WITH rowq_gone AS (DELETE FROM "jobs" WHERE "id" = $1 RETURNING "id", "queue", "priority",
    "retry_after", "attempt", "locked_until", "processed_at", "account", "cents", "headers",
    "payload"), rowq_moved AS (INSERT INTO "dead_letters" ("id", "queue", "priority", "retry_after",
    "attempt", "locked_until", "processed_at", "account", "cents", "headers", "payload") OVERRIDING
    SYSTEM VALUE SELECT "id", "queue", "priority", "retry_after", CASE WHEN "attempt" + 0 >=
    2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until",
    "processed_at", "account", "cents", "headers", "payload" FROM rowq_gone RETURNING 1) SELECT CASE
    WHEN NOT (SELECT count(*) FROM (SELECT CAST(a.attname AS text), CASE WHEN t.typtype = 'd' THEN
    format_type(t.typbasetype, t.typtypmod) WHEN t.typtype = 'e' THEN (SELECT 'enum(' ||
    string_agg(quote_literal(enumlabel), ',' ORDER BY enumsortorder) || ')' FROM pg_enum WHERE
    enumtypid = t.oid) ELSE format_type(a.atttypid, a.atttypmod) END, NOT (a.attnotnull OR
    t.typnotnull), a.attgenerated <> '', CASE WHEN a.attidentity <> '' THEN 'identity' ELSE
    COALESCE((SELECT pg_get_expr(adbin, 0) FROM pg_attrdef WHERE adrelid = a.attrelid AND adnum =
    a.attnum AND a.attgenerated = ''), t.typdefault) END, CASE getdatabaseencoding() WHEN 'UTF8'
    THEN 4 ELSE 1 END FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid WHERE a.attrelid =
    to_regclass('"jobs"') AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum) AS
    rowq_columns) = 12 THEN CAST(concat('rowq: ', '"jobs"', ' changed its columns during the move')
    AS integer) WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN CAST(concat('rowq: ',
    '"dead_letters"', ' did not store the moved row; check its triggers and rules') AS integer) END
    FROM rowq_gone;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM
    "jobs" ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE
    "priority" > rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities
    WHERE rowq_priority IS NOT NULL AND rowq_number < 100) SELECT 1 FROM rowq_priorities WHERE CASE
    WHEN rowq_priority IS NULL THEN false WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "priority" =
    rowq_priority AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)) THEN true WHEN
    rowq_number = 100 THEN EXISTS (SELECT 1 FROM "jobs" WHERE "priority" > rowq_priority AND
    "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)) END);

-- probing the head of the queue: $1 now, $2 excluded ids, $3 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority"
    > rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) ORDER BY
    "priority", "retry_after", "id" LIMIT $3) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority
    FROM rowq_priorities WHERE rowq_number = 100) AND "retry_after" <= $1 AND COALESCE("id" <>
    ALL($2), true) ORDER BY "priority", "retry_after", "id" LIMIT $3) AS rowq_rest LIMIT $3;

-- finding unfinished jobs -> seen
SELECT 1 FROM "jobs" WHERE true LIMIT 1;

-- insert: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- insert with everything: $1 payload, $2 priority, $3 due_at, $4 headers -> id
INSERT INTO "jobs" ("payload", "priority", "retry_after", "headers") VALUES ($1, $2, $3, $4)
    RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT '' AS rowq_queue,
    CASE WHEN ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "retry_after" > $1 THEN
    CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END ELSE 10
    END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue,
    rowq_state;

-- insert two rows: $1 payload, $2 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1), ($2) RETURNING "id";

-- redrive: find: $1 now, $2 limit
SELECT "id" FROM "dead_letters" WHERE ((false OR "retry_after" > $1 OR ("retry_after" IS NULL OR
    "retry_after" <= $1))) ORDER BY "id" LIMIT $2;

-- redrive: find after a row: $1 cursor id, $2 now, $3 limit
SELECT "id" FROM "dead_letters" WHERE "id" > $1 AND ((false OR "retry_after" > $2 OR ("retry_after"
    IS NULL OR "retry_after" <= $2))) ORDER BY "id" LIMIT $3;

-- redrive: lock: $1 ids, $2 now
SELECT "id", NULL FROM "dead_letters" WHERE "id" = ANY($1) AND (((false OR "retry_after" > $2 OR
    ("retry_after" IS NULL OR "retry_after" <= $2)))) IS TRUE FOR UPDATE SKIP LOCKED;

-- redrive: change: $1 constant, $2 constant, $3 constant, $4 now, $5 ids
INSERT INTO "jobs" ("id", "queue", "priority", "retry_after", "attempt", "locked_until",
    "processed_at", "account", "cents", "headers", "payload") OVERRIDING SYSTEM VALUE SELECT "id",
    "queue", "priority", CASE WHEN ("retry_after" BETWEEN $1 AND $2) THEN COALESCE($3,
    "retry_after") ELSE $4 END, 1, "locked_until", "processed_at", "account", "cents", "headers",
    "payload" FROM "dead_letters" WHERE "id" = ANY($5) AND (((false OR "retry_after" > $4 OR
    ("retry_after" IS NULL OR "retry_after" <= $4)))) IS TRUE;

-- redrive: change: $1 ids, $2 now
DELETE FROM "dead_letters" WHERE "id" = ANY($1) AND (((false OR "retry_after" > $2 OR ("retry_after"
    IS NULL OR "retry_after" <= $2)))) IS TRUE;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("priority", "retry_after", "id");

---- row_lock_rows

-- claim: $1 excluded ids, $2 limit -> id, attempt, data, data, data
SELECT "id", COALESCE("attempt", 1), "id", "account", "cents" FROM "jobs" WHERE COALESCE("id" <>
    ALL($1), true) ORDER BY "id" LIMIT $2 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 cursor id, $2 excluded ids, $3 limit -> id, attempt, data, data, data
SELECT "id", COALESCE("attempt", 1), "id", "account", "cents" FROM "jobs" WHERE ("id") > ($1) AND
    COALESCE("id" <> ALL($2), true) ORDER BY "id" LIMIT $3 FOR NO KEY UPDATE SKIP LOCKED;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- retry_after: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- dead letter: $1 id
WITH rowq_gone AS (DELETE FROM "jobs" WHERE "id" = $1 RETURNING "id", "queue", "priority",
    "retry_after", "attempt", "locked_until", "processed_at", "account", "cents", "headers",
    "payload"), rowq_moved AS (INSERT INTO "dead_letters" ("id", "queue", "priority", "retry_after",
    "attempt", "locked_until", "processed_at", "account", "cents", "headers", "payload") OVERRIDING
    SYSTEM VALUE SELECT "id", "queue", "priority", "retry_after", CASE WHEN "attempt" + 0 >=
    2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until",
    "processed_at", "account", "cents", "headers", "payload" FROM rowq_gone RETURNING 1) SELECT CASE
    WHEN NOT (SELECT count(*) FROM (SELECT CAST(a.attname AS text), CASE WHEN t.typtype = 'd' THEN
    format_type(t.typbasetype, t.typtypmod) WHEN t.typtype = 'e' THEN (SELECT 'enum(' ||
    string_agg(quote_literal(enumlabel), ',' ORDER BY enumsortorder) || ')' FROM pg_enum WHERE
    enumtypid = t.oid) ELSE format_type(a.atttypid, a.atttypmod) END, NOT (a.attnotnull OR
    t.typnotnull), a.attgenerated <> '', CASE WHEN a.attidentity <> '' THEN 'identity' ELSE
    COALESCE((SELECT pg_get_expr(adbin, 0) FROM pg_attrdef WHERE adrelid = a.attrelid AND adnum =
    a.attnum AND a.attgenerated = ''), t.typdefault) END, CASE getdatabaseencoding() WHEN 'UTF8'
    THEN 4 ELSE 1 END FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid WHERE a.attrelid =
    to_regclass('"jobs"') AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum) AS
    rowq_columns) = 12 THEN CAST(concat('rowq: ', '"jobs"', ' changed its columns during the move')
    AS integer) WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN CAST(concat('rowq: ',
    '"dead_letters"', ' did not store the moved row; check its triggers and rules') AS integer) END
    FROM rowq_gone;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE COALESCE("id" <> ALL($2), true));

-- probing the head of the queue: $1 excluded ids, $2 limit -> id
SELECT "id" FROM "jobs" WHERE COALESCE("id" <> ALL($1), true) ORDER BY "id" LIMIT $2;

-- finding unfinished jobs: $1 skipped ids -> seen
SELECT 1 FROM "jobs" WHERE true AND COALESCE("id" <> ALL($1), true) LIMIT 1;

-- insert: $1 id, $2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 id, $2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES ($1, $2) RETURNING "id";

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

