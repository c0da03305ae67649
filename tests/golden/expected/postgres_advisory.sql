---- advisory_bare

-- claim: $1 excluded ids, $2 limit, $3 locks, $4 ids -> lock, seen, awaited, id, payload
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '') || '/' ||
    COALESCE(CAST("cents" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE COALESCE("id" <> ALL($1),
    true) ORDER BY "id" LIMIT $2) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due
    WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE
    "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '') || '/'
    || COALESCE(CAST("cents" AS text), ''), 0) = rowq_lock AND COALESCE("id" <> ALL($1), true)) IS
    TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken
    AS (SELECT "id" AS c0, "payload" AS c1 FROM "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id"
    = rowq_id FOR NO KEY UPDATE OF rowq_row) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN
    (SELECT count(*) FROM rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',')
    FROM (SELECT rowq_id, rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM
    rowq_tried), $2)) AS rowq_passed WHERE rowq_lock = ANY(CAST($3 AS bigint[])) AND rowq_id <>
    ALL(CAST($4 AS bigint[]))), c0, c1 FROM (SELECT set_config('synchronous_commit', 'off', true))
    AS rowq_one LEFT JOIN rowq_tried ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 cursor id, $2 excluded ids, $3 limit, $4 locks, $5 ids -> lock, seen, awaited, id, payload
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '') || '/' ||
    COALESCE(CAST("cents" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE ("id") > ($1) AND
    COALESCE("id" <> ALL($2), true) ORDER BY "id" LIMIT $3) AS rowq_row), rowq_tried AS MATERIALIZED
    (SELECT * FROM rowq_due WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT
    true FROM "jobs" WHERE "id" = rowq_id AND (hashtextextended('accounts-' ||
    COALESCE(CAST("account" AS text), '') || '/' || COALESCE(CAST("cents" AS text), ''), 0) =
    rowq_lock AND COALESCE("id" <> ALL($2), true)) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT
    pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken AS (SELECT "id" AS c0, "payload" AS c1
    FROM "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id" = rowq_id FOR NO KEY UPDATE OF
    rowq_row) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due)
    END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock
    FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $3)) AS rowq_passed WHERE
    rowq_lock = ANY(CAST($4 AS bigint[])) AND rowq_id <> ALL(CAST($5 AS bigint[]))), c0, c1 FROM
    (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true
    LEFT JOIN rowq_taken ON true;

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

-- unlock: $1 lock
SELECT pg_advisory_unlock($1);

-- insert: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- insert with everything: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

---- advisory_usual

-- claim: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit, $6 locks, $7 ids -> lock, seen, awaited, id, attempt, due time, payload, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock
    FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND
    NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "retry_after", "id" LIMIT $5) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM
    rowq_due WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs"
    WHERE "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''),
    0) = rowq_lock AND "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND
    NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)))
    IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1),
    rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id" =
    rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "retry_after" AS c2, "payload" AS c3,
    "retry_after" AS c4) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM
    rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id,
    rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $5)) AS rowq_passed
    WHERE rowq_lock = ANY(CAST($6 AS bigint[])) AND rowq_id <> ALL(CAST($7 AS bigint[]))), c0, c1,
    c2, c3, c4 FROM (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN
    rowq_tried ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 excluded ids, $6 suspects above, $7 limit, $8 locks, $9 ids -> lock, seen, awaited, id, attempt, due time, payload, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock
    FROM "jobs" WHERE ("retry_after", "id") > ($1, $2) AND "queue" = $3 AND "retry_after" <= $4 AND
    COALESCE("id" <> ALL($5), true) AND NOT (COALESCE("attempt", 1) + 0 > $6 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT $7) AS
    rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "queue" = $3 AND "retry_after" <= $4 AND COALESCE("id" <> ALL($5), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $6 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS
    TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken
    AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN
    "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id" = rowq_id RETURNING
    "id" AS c0, "attempt" - 1 AS c1, "retry_after" AS c2, "payload" AS c3, "retry_after" AS c4)
    SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT
    string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due
    LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $7)) AS rowq_passed WHERE rowq_lock =
    ANY(CAST($8 AS bigint[])) AND rowq_id <> ALL(CAST($9 AS bigint[]))), c0, c1, c2, c3, c4 FROM
    (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true
    LEFT JOIN rowq_taken ON true;

-- claim: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit, $6 locks, $7 ids -> lock, seen, awaited, id, attempt, due time, payload, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock
    FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND
    NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "retry_after", "id" LIMIT $5) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM
    rowq_due WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs"
    WHERE "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''),
    0) = rowq_lock AND "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND
    NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)))
    IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1),
    rowq_taken AS (SELECT "id" AS c0, COALESCE("attempt", 1) AS c1, "retry_after" AS c2, "payload"
    AS c3, "retry_after" AS c4 FROM "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id" = rowq_id
    FOR NO KEY UPDATE OF rowq_row) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT
    count(*) FROM rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM
    (SELECT rowq_id, rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried),
    $5)) AS rowq_passed WHERE rowq_lock = ANY(CAST($6 AS bigint[])) AND rowq_id <> ALL(CAST($7 AS
    bigint[]))), c0, c1, c2, c3, c4 FROM (SELECT set_config('synchronous_commit', 'off', true)) AS
    rowq_one LEFT JOIN rowq_tried ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- release: $1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = $1;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1 WHERE "id" = $2;

-- inspecting a row: $1 id -> id
SELECT "id" FROM "jobs" WHERE "id" = $1;

-- polling for due jobs: $1 ids, $2 now, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <= $2 AND COALESCE("id" <>
    ALL($3), true));

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit -> id, retry_after
SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id"
    <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT $5;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- unlock: $1 lock
SELECT pg_advisory_unlock($1);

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

---- advisory_undated

-- claim: $1 queue, $2 now, $3 excluded ids, $4 limit, $5 locks, $6 ids -> lock, seen, awaited, id, due time, payload, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT * FROM
    (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''),
    0) AS rowq_lock FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <>
    ALL($3), true) ORDER BY "retry_after", "id" LIMIT $4) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''),
    0) AS rowq_lock FROM "jobs" WHERE "queue" = $1 AND "retry_after" IS NULL AND COALESCE("id" <>
    ALL($3), true) ORDER BY "retry_after", "id" LIMIT $4) AS rowq_second LIMIT $4) AS rowq_row),
    rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "queue" = $1 AND ("retry_after" IS NULL OR "retry_after" <= $2) AND COALESCE("id" <> ALL($3),
    true)) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1),
    rowq_taken AS (SELECT "id" AS c0, "retry_after" AS c1, "payload" AS c2, "retry_after" AS c3 FROM
    "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id" = rowq_id FOR NO KEY UPDATE OF rowq_row)
    SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT
    string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due
    LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $4)) AS rowq_passed WHERE rowq_lock =
    ANY(CAST($5 AS bigint[])) AND rowq_id <> ALL(CAST($6 AS bigint[]))), c0, c1, c2, c3 FROM (SELECT
    set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true LEFT
    JOIN rowq_taken ON true;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 excluded ids, $6 limit, $7 locks, $8 ids -> lock, seen, awaited, id, due time, payload, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT * FROM
    (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''),
    0) AS rowq_lock FROM "jobs" WHERE ("retry_after", "id") > ($1, $2) AND "queue" = $3 AND
    "retry_after" <= $4 AND COALESCE("id" <> ALL($5), true) ORDER BY "retry_after", "id" LIMIT $6)
    AS rowq_range1 UNION ALL SELECT * FROM (SELECT "id" AS rowq_id, hashtextextended('accounts-' ||
    COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE "id" > CASE WHEN
    CAST($1 AS timestamp with time zone) IS NULL THEN CAST($2 AS bigint) END AND "queue" = $3 AND
    "retry_after" IS NULL AND COALESCE("id" <> ALL($5), true) ORDER BY "retry_after", "id" LIMIT $6)
    AS rowq_range2 UNION ALL SELECT * FROM (SELECT "id" AS rowq_id, hashtextextended('accounts-' ||
    COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE CAST($1 AS timestamp
    with time zone) IS NOT NULL AND "queue" = $3 AND "retry_after" IS NULL AND COALESCE("id" <>
    ALL($5), true) ORDER BY "retry_after", "id" LIMIT $6) AS rowq_range3 LIMIT $6) AS rowq_row),
    rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "queue" = $3 AND ("retry_after" IS NULL OR "retry_after" <= $4) AND COALESCE("id" <> ALL($5),
    true)) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1),
    rowq_taken AS (SELECT "id" AS c0, "retry_after" AS c1, "payload" AS c2, "retry_after" AS c3 FROM
    "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id" = rowq_id FOR NO KEY UPDATE OF rowq_row)
    SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT
    string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due
    LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $6)) AS rowq_passed WHERE rowq_lock =
    ANY(CAST($7 AS bigint[])) AND rowq_id <> ALL(CAST($8 AS bigint[]))), c0, c1, c2, c3 FROM (SELECT
    set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true LEFT
    JOIN rowq_taken ON true;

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

-- unlock: $1 lock
SELECT pg_advisory_unlock($1);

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

---- advisory_full

-- claim: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit, $6 locks, $7 ids -> lock, seen, awaited, id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (WITH RECURSIVE
    rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs" WHERE
    "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT
    "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 AND "processed_at" IS
    NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS
    NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN
    LATERAL (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS
    text), ''), 0) AS rowq_lock FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($3), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY
    "priority", "retry_after", "id" LIMIT $5) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''),
    0) AS rowq_lock FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE
    rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND
    COALESCE("id" <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY "priority", "retry_after", "id" LIMIT
    $5) AS rowq_rest LIMIT $5) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due
    WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE
    "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) =
    rowq_lock AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id"
    <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 25))) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock))
    END LIMIT 1), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647
    THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id"
    = rowq_id AND NOT (COALESCE("attempt", 1) + 0 BETWEEN 25 AND 25) RETURNING "id" AS c0, "attempt"
    - 1 AS c1, "retry_after" AS c2, "headers" AS c3, "priority" + 0 AS c4, "payload" AS c5,
    "priority" AS c6, "retry_after" AS c7) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN
    (SELECT count(*) FROM rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',')
    FROM (SELECT rowq_id, rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM
    rowq_tried), $5)) AS rowq_passed WHERE rowq_lock = ANY(CAST($6 AS bigint[])) AND rowq_id <>
    ALL(CAST($7 AS bigint[]))), c0, c1, c2, c3, c4, c5, c6, c7 FROM (SELECT
    set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true LEFT
    JOIN rowq_taken ON true;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 excluded ids, $7 suspects above, $8 limit, $9 locks, $10 ids -> lock, seen, awaited, id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock
    FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2, $3) AND "queue" = $4 AND
    "retry_after" <= $5 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($6), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $7 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY
    "priority", "retry_after", "id" LIMIT $8) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT *
    FROM rowq_due WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM
    "jobs" WHERE "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS
    text), ''), 0) = rowq_lock AND "queue" = $4 AND "retry_after" <= $5 AND "processed_at" IS NULL
    AND COALESCE("id" <> ALL($6), true) AND NOT (COALESCE("attempt", 1) + 0 > $7 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25))) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT
    pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE
    WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE
    2 END FROM rowq_tried WHERE "id" = rowq_id AND NOT (COALESCE("attempt", 1) + 0 BETWEEN 25 AND
    25) RETURNING "id" AS c0, "attempt" - 1 AS c1, "retry_after" AS c2, "headers" AS c3, "priority"
    + 0 AS c4, "payload" AS c5, "priority" AS c6, "retry_after" AS c7) SELECT rowq_lock, CASE WHEN
    rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT string_agg(DISTINCT
    CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due LIMIT
    COALESCE((SELECT rowq_place FROM rowq_tried), $8)) AS rowq_passed WHERE rowq_lock = ANY(CAST($9
    AS bigint[])) AND rowq_id <> ALL(CAST($10 AS bigint[]))), c0, c1, c2, c3, c4, c5, c6, c7 FROM
    (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true
    LEFT JOIN rowq_taken ON true;

-- claim: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit, $6 locks, $7 ids -> lock, seen, awaited, id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (WITH RECURSIVE
    rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs" WHERE
    "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT
    "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 AND "processed_at" IS
    NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS
    NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN
    LATERAL (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS
    text), ''), 0) AS rowq_lock FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id" <> ALL($3), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY
    "priority", "retry_after", "id" LIMIT $5) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''),
    0) AS rowq_lock FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE
    rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND
    COALESCE("id" <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY "priority", "retry_after", "id" LIMIT
    $5) AS rowq_rest LIMIT $5) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due
    WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE
    "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) =
    rowq_lock AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id"
    <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 25))) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock))
    END LIMIT 1), rowq_taken AS (SELECT "id" AS c0, COALESCE("attempt", 1) AS c1, "retry_after" AS
    c2, "headers" AS c3, "priority" + 0 AS c4, "payload" AS c5, "priority" AS c6, "retry_after" AS
    c7 FROM "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id" = rowq_id FOR NO KEY UPDATE OF
    rowq_row) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due)
    END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock
    FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $5)) AS rowq_passed WHERE
    rowq_lock = ANY(CAST($6 AS bigint[])) AND rowq_id <> ALL(CAST($7 AS bigint[]))), c0, c1, c2, c3,
    c4, c5, c6, c7 FROM (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN
    rowq_tried ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- ack: $1 now, $2 id
UPDATE "jobs" SET "processed_at" = $1 WHERE "id" = $2;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- release: $1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = $1;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1 WHERE "id" = $2;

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

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT
    (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 AND
    "processed_at" IS NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND COALESCE("id" <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) ORDER BY "priority", "retry_after", "id" LIMIT
    $5) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id", "priority", "retry_after"
    FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number =
    100) AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND COALESCE("id" <>
    ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN
    3 AND 25)) ORDER BY "priority", "retry_after", "id" LIMIT $5) AS rowq_rest LIMIT $5;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 AND "processed_at" IS NULL LIMIT 1;

-- unlock: $1 lock
SELECT pg_advisory_unlock($1);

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

---- advisory_keyed

-- claim: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit, $6 locks, $7 ids -> lock, seen, awaited, id, attempt, due time, partition key, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (WITH RECURSIVE
    rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs" WHERE
    "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs"
    WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1), rowq_number + 1
    FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM
    (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id" AS rowq_id,
    hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM
    "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND
    COALESCE("id" <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $5) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id" AS rowq_id,
    hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM
    "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = 100)
    AND "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $5) AS rowq_rest LIMIT $5) AS rowq_row),
    rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS
    TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken
    AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN
    "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id" = rowq_id RETURNING
    "id" AS c0, "attempt" - 1 AS c1, "retry_after" AS c2, CAST("account" AS text) AS c3, "priority"
    + 0 AS c4, "payload" AS c5, "priority" AS c6, "retry_after" AS c7) SELECT rowq_lock, CASE WHEN
    rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT string_agg(DISTINCT
    CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due LIMIT
    COALESCE((SELECT rowq_place FROM rowq_tried), $5)) AS rowq_passed WHERE rowq_lock = ANY(CAST($6
    AS bigint[])) AND rowq_id <> ALL(CAST($7 AS bigint[]))), c0, c1, c2, c3, c4, c5, c6, c7 FROM
    (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true
    LEFT JOIN rowq_taken ON true;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 excluded ids, $7 suspects above, $8 limit, $9 locks, $10 ids -> lock, seen, awaited, id, attempt, due time, partition key, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock
    FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2, $3) AND "queue" = $4 AND
    "retry_after" <= $5 AND COALESCE("id" <> ALL($6), true) AND NOT (COALESCE("attempt", 1) + 0 > $7
    AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after",
    "id" LIMIT $8) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "queue" = $4 AND "retry_after" <= $5 AND COALESCE("id" <> ALL($6), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $7 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS
    TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken
    AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN
    "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id" = rowq_id RETURNING
    "id" AS c0, "attempt" - 1 AS c1, "retry_after" AS c2, CAST("account" AS text) AS c3, "priority"
    + 0 AS c4, "payload" AS c5, "priority" AS c6, "retry_after" AS c7) SELECT rowq_lock, CASE WHEN
    rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT string_agg(DISTINCT
    CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due LIMIT
    COALESCE((SELECT rowq_place FROM rowq_tried), $8)) AS rowq_passed WHERE rowq_lock = ANY(CAST($9
    AS bigint[])) AND rowq_id <> ALL(CAST($10 AS bigint[]))), c0, c1, c2, c3, c4, c5, c6, c7 FROM
    (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true
    LEFT JOIN rowq_taken ON true;

-- claim: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit, $6 locks, $7 ids -> lock, seen, awaited, id, attempt, due time, partition key, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (WITH RECURSIVE
    rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs" WHERE
    "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs"
    WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1), rowq_number + 1
    FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM
    (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id" AS rowq_id,
    hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM
    "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND
    COALESCE("id" <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $5) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id" AS rowq_id,
    hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM
    "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = 100)
    AND "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $5) AS rowq_rest LIMIT $5) AS rowq_row),
    rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS
    TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken
    AS (SELECT "id" AS c0, COALESCE("attempt", 1) AS c1, "retry_after" AS c2, CAST("account" AS
    text) AS c3, "priority" + 0 AS c4, "payload" AS c5, "priority" AS c6, "retry_after" AS c7 FROM
    "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id" = rowq_id FOR NO KEY UPDATE OF rowq_row)
    SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT
    string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due
    LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $5)) AS rowq_passed WHERE rowq_lock =
    ANY(CAST($6 AS bigint[])) AND rowq_id <> ALL(CAST($7 AS bigint[]))), c0, c1, c2, c3, c4, c5, c6,
    c7 FROM (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried
    ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- release: $1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = $1;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2;

-- dead letter: $1 destination, $2 id
UPDATE "jobs" SET "queue" = $1 WHERE "id" = $2;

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

-- probing the head of the queue: $1 queue, $2 now, $3 excluded ids, $4 suspects above, $5 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM
    "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id",
    "priority", "retry_after" FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true) AND NOT (COALESCE("attempt", 1) + 0 > $4
    AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after",
    "id" LIMIT $5) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id", "priority",
    "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE
    rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND COALESCE("id" <> ALL($3), true)
    AND NOT (COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND
    2147483647)) ORDER BY "priority", "retry_after", "id" LIMIT $5) AS rowq_rest LIMIT $5;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- unlock: $1 lock
SELECT pg_advisory_unlock($1);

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

---- advisory_one_queue

-- claim: $1 now, $2 excluded ids, $3 suspects above, $4 limit, $5 locks, $6 ids -> lock, seen, awaited, id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (WITH RECURSIVE
    rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs" ORDER BY
    "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" >
    rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id" AS rowq_id, hashtextextended('accounts-' ||
    COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE "priority" =
    rowq_priority AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $3 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_row) AS rowq_first UNION ALL SELECT *
    FROM (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text),
    ''), 0) AS rowq_lock FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities
    WHERE rowq_number = 100) AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $3 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_rest LIMIT $4) AS rowq_row),
    rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) AND NOT (COALESCE("attempt", 1) + 0 > $3
    AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS TRUE FOR NO KEY UPDATE SKIP
    LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken AS (UPDATE "jobs" SET
    "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN
    "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id" = rowq_id RETURNING "id" AS c0, "attempt" -
    1 AS c1, "retry_after" AS c2, "headers" AS c3, "priority" + 0 AS c4, "payload" AS c5, "priority"
    AS c6, "retry_after" AS c7) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*)
    FROM rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT
    rowq_id, rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $4)) AS
    rowq_passed WHERE rowq_lock = ANY(CAST($5 AS bigint[])) AND rowq_id <> ALL(CAST($6 AS
    bigint[]))), c0, c1, c2, c3, c4, c5, c6, c7 FROM (SELECT set_config('synchronous_commit', 'off',
    true)) AS rowq_one LEFT JOIN rowq_tried ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 now, $5 excluded ids, $6 suspects above, $7 limit, $8 locks, $9 ids -> lock, seen, awaited, id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock
    FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2, $3) AND "retry_after" <= $4 AND
    COALESCE("id" <> ALL($5), true) AND NOT (COALESCE("attempt", 1) + 0 > $6 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $7) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "retry_after" <= $4 AND COALESCE("id" <> ALL($5), true) AND NOT (COALESCE("attempt", 1) + 0 > $6
    AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS TRUE FOR NO KEY UPDATE SKIP
    LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken AS (UPDATE "jobs" SET
    "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN
    "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id" = rowq_id RETURNING "id" AS c0, "attempt" -
    1 AS c1, "retry_after" AS c2, "headers" AS c3, "priority" + 0 AS c4, "payload" AS c5, "priority"
    AS c6, "retry_after" AS c7) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*)
    FROM rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT
    rowq_id, rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $7)) AS
    rowq_passed WHERE rowq_lock = ANY(CAST($8 AS bigint[])) AND rowq_id <> ALL(CAST($9 AS
    bigint[]))), c0, c1, c2, c3, c4, c5, c6, c7 FROM (SELECT set_config('synchronous_commit', 'off',
    true)) AS rowq_one LEFT JOIN rowq_tried ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 now, $2 excluded ids, $3 suspects above, $4 limit, $5 locks, $6 ids -> lock, seen, awaited, id, attempt, due time, headers, job priority, payload, priority, retry_after
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (WITH RECURSIVE
    rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs" ORDER BY
    "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" >
    rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id" AS rowq_id, hashtextextended('accounts-' ||
    COALESCE(CAST("account" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE "priority" =
    rowq_priority AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $3 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_row) AS rowq_first UNION ALL SELECT *
    FROM (SELECT "id" AS rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text),
    ''), 0) AS rowq_lock FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities
    WHERE rowq_number = 100) AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $3 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_rest LIMIT $4) AS rowq_row),
    rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), ''), 0) = rowq_lock AND
    "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) AND NOT (COALESCE("attempt", 1) + 0 > $3
    AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS TRUE FOR NO KEY UPDATE SKIP
    LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken AS (SELECT "id" AS c0,
    COALESCE("attempt", 1) AS c1, "retry_after" AS c2, "headers" AS c3, "priority" + 0 AS c4,
    "payload" AS c5, "priority" AS c6, "retry_after" AS c7 FROM "jobs" AS rowq_row JOIN rowq_tried
    ON rowq_row."id" = rowq_id FOR NO KEY UPDATE OF rowq_row) SELECT rowq_lock, CASE WHEN rowq_lock
    IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS
    text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM
    rowq_tried), $4)) AS rowq_passed WHERE rowq_lock = ANY(CAST($5 AS bigint[])) AND rowq_id <>
    ALL(CAST($6 AS bigint[]))), c0, c1, c2, c3, c4, c5, c6, c7 FROM (SELECT
    set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true LEFT
    JOIN rowq_taken ON true;

-- claim: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- retry_after: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1 WHERE "id" = $2;

-- release: $1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = $1;

-- release: $1 due_at, $2 id
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2;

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

-- probing the head of the queue: $1 now, $2 excluded ids, $3 suspects above, $4 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority"
    > rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "retry_after" <= $1 AND COALESCE("id" <> ALL($2), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $3 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $4) AS rowq_row) AS rowq_first UNION ALL SELECT *
    FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT
    rowq_priority FROM rowq_priorities WHERE rowq_number = 100) AND "retry_after" <= $1 AND
    COALESCE("id" <> ALL($2), true) AND NOT (COALESCE("attempt", 1) + 0 > $3 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $4) AS rowq_rest LIMIT $4;

-- finding unfinished jobs -> seen
SELECT 1 FROM "jobs" WHERE true LIMIT 1;

-- unlock: $1 lock
SELECT pg_advisory_unlock($1);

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

---- advisory_rows

-- claim: $1 excluded ids, $2 suspects above, $3 limit, $4 locks, $5 ids -> lock, seen, awaited, id, attempt, data, data, data
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '') || '/' ||
    COALESCE(CAST("cents" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE COALESCE("id" <> ALL($1),
    true) AND NOT (COALESCE("attempt", 1) + 0 > $2 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND
    2147483647)) ORDER BY "id" LIMIT $3) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM
    rowq_due WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs"
    WHERE "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '')
    || '/' || COALESCE(CAST("cents" AS text), ''), 0) = rowq_lock AND COALESCE("id" <> ALL($1),
    true) AND NOT (COALESCE("attempt", 1) + 0 > $2 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND
    2147483647))) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END
    LIMIT 1), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647
    THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id"
    = rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "id" AS c2, "account" AS c3, "cents" AS c4)
    SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT
    string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due
    LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $3)) AS rowq_passed WHERE rowq_lock =
    ANY(CAST($4 AS bigint[])) AND rowq_id <> ALL(CAST($5 AS bigint[]))), c0, c1, c2, c3, c4 FROM
    (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true
    LEFT JOIN rowq_taken ON true;

-- claim: $1 cursor id, $2 excluded ids, $3 suspects above, $4 limit, $5 locks, $6 ids -> lock, seen, awaited, id, attempt, data, data, data
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '') || '/' ||
    COALESCE(CAST("cents" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE ("id") > ($1) AND
    COALESCE("id" <> ALL($2), true) AND NOT (COALESCE("attempt", 1) + 0 > $3 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT $4) AS rowq_row),
    rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE CASE WHEN
    pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs" WHERE "id" = rowq_id AND
    (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '') || '/' ||
    COALESCE(CAST("cents" AS text), ''), 0) = rowq_lock AND COALESCE("id" <> ALL($2), true) AND NOT
    (COALESCE("attempt", 1) + 0 > $3 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))) IS
    TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END LIMIT 1), rowq_taken
    AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN
    "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END FROM rowq_tried WHERE "id" = rowq_id RETURNING
    "id" AS c0, "attempt" - 1 AS c1, "id" AS c2, "account" AS c3, "cents" AS c4) SELECT rowq_lock,
    CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due) END, (SELECT
    string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id, rowq_lock FROM rowq_due
    LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $4)) AS rowq_passed WHERE rowq_lock =
    ANY(CAST($5 AS bigint[])) AND rowq_id <> ALL(CAST($6 AS bigint[]))), c0, c1, c2, c3, c4 FROM
    (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN rowq_tried ON true
    LEFT JOIN rowq_taken ON true;

-- claim: $1 excluded ids, $2 suspects above, $3 limit, $4 locks, $5 ids -> lock, seen, awaited, id, attempt, data, data, data
WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (SELECT "id" AS
    rowq_id, hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '') || '/' ||
    COALESCE(CAST("cents" AS text), ''), 0) AS rowq_lock FROM "jobs" WHERE COALESCE("id" <> ALL($1),
    true) AND NOT (COALESCE("attempt", 1) + 0 > $2 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND
    2147483647)) ORDER BY "id" LIMIT $3) AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM
    rowq_due WHERE CASE WHEN pg_try_advisory_lock(rowq_lock) THEN COALESCE((SELECT true FROM "jobs"
    WHERE "id" = rowq_id AND (hashtextextended('accounts-' || COALESCE(CAST("account" AS text), '')
    || '/' || COALESCE(CAST("cents" AS text), ''), 0) = rowq_lock AND COALESCE("id" <> ALL($1),
    true) AND NOT (COALESCE("attempt", 1) + 0 > $2 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND
    2147483647))) IS TRUE FOR NO KEY UPDATE SKIP LOCKED), NOT pg_advisory_unlock(rowq_lock)) END
    LIMIT 1), rowq_taken AS (SELECT "id" AS c0, COALESCE("attempt", 1) AS c1, "id" AS c2, "account"
    AS c3, "cents" AS c4 FROM "jobs" AS rowq_row JOIN rowq_tried ON rowq_row."id" = rowq_id FOR NO
    KEY UPDATE OF rowq_row) SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM
    rowq_due) END, (SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id,
    rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), $3)) AS rowq_passed
    WHERE rowq_lock = ANY(CAST($4 AS bigint[])) AND rowq_id <> ALL(CAST($5 AS bigint[]))), c0, c1,
    c2, c3, c4 FROM (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one LEFT JOIN
    rowq_tried ON true LEFT JOIN rowq_taken ON true;

-- claim: $1 id
UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" +
    0 > 0 THEN "attempt" + 1 ELSE 2 END WHERE "id" = $1;

-- ack: $1 id
DELETE FROM "jobs" WHERE "id" = $1;

-- release: $1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = $1;

-- release: $1 id
UPDATE "jobs" SET "attempt" = "attempt" - 1 WHERE "id" = $1;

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

-- probing the head of the queue: $1 excluded ids, $2 suspects above, $3 limit -> id
SELECT "id" FROM "jobs" WHERE COALESCE("id" <> ALL($1), true) AND NOT (COALESCE("attempt", 1) + 0 >
    $2 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT $3;

-- finding unfinished jobs: $1 skipped ids -> seen
SELECT 1 FROM "jobs" WHERE true AND COALESCE("id" <> ALL($1), true) LIMIT 1;

-- unlock: $1 lock
SELECT pg_advisory_unlock($1);

-- insert: $1 id, $2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 id, $2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES ($1, $2) RETURNING "id";

-- stats
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    true THEN 0 ELSE 10 END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

