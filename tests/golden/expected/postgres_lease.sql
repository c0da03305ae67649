---- lease_bare

-- claim: $1 lease cutoff, $2 excluded ids, $3 limit -> id
SELECT "id" FROM "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $1) AND COALESCE("id" <>
    ALL($2), true) ORDER BY "id" LIMIT $3 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 cursor id, $2 lease cutoff, $3 excluded ids, $4 limit -> id
SELECT "id" FROM "jobs" WHERE ("id") > ($1) AND ("locked_until" IS NULL OR "locked_until" <= $2) AND
    COALESCE("id" <> ALL($3), true) ORDER BY "id" LIMIT $4 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 lease cutoff, $2 excluded ids, $3 limit, $4 max bytes, $5 expiry -> id, token, payload
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + COALESCE(octet_length(CAST("payload"
    AS text)), 0) AS rowq_size FROM "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $1)
    AND COALESCE("id" <> ALL($2), true) ORDER BY "id" LIMIT $3 FOR NO KEY UPDATE SKIP LOCKED) AS
    rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($4 AS bigint)), rowq_taken AS
    (UPDATE "jobs" SET "locked_until" = $5 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT
    1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS
    c0, "locked_until" AS c1, "payload" AS c2, "id" AS o0) SELECT c0, c1, c2 FROM rowq_taken ORDER
    BY o0;

-- claim: $1 cursor id, $2 lease cutoff, $3 excluded ids, $4 limit, $5 max bytes, $6 expiry -> id, token, payload
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + COALESCE(octet_length(CAST("payload"
    AS text)), 0) AS rowq_size FROM "jobs" WHERE ("id") > ($1) AND ("locked_until" IS NULL OR
    "locked_until" <= $2) AND COALESCE("id" <> ALL($3), true) ORDER BY "id" LIMIT $4 FOR NO KEY
    UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($5 AS
    bigint)), rowq_taken AS (UPDATE "jobs" SET "locked_until" = $6 FROM (SELECT * FROM rowq_due,
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id
    AND rowq_id RETURNING "id" AS c0, "locked_until" AS c1, "payload" AS c2, "id" AS o0) SELECT c0,
    c1, c2 FROM rowq_taken ORDER BY o0;

-- ack: $1 id, $2 token
DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- ack: $1 ids, $2 tokens -> id, token
WITH rowq_done AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) =
    cardinality(CAST($1 AS bigint[])) AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM
    rowq_done WHERE NOT (SELECT rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all
    WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR UPDATE SKIP
    LOCKED;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING 1) SELECT CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job
    is locked or has lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1 WHERE "id" = $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1 WHERE "id" = $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 id, $2 token
WITH rowq_gone AS (DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2
    RETURNING "id", "queue", "priority", "retry_after", "attempt", "locked_until", "processed_at",
    "account", "cents", "headers", "payload"), rowq_moved AS (INSERT INTO "dead_letters" ("id",
    "queue", "priority", "retry_after", "attempt", "locked_until", "processed_at", "account",
    "cents", "headers", "payload") OVERRIDING SYSTEM VALUE SELECT "id", "queue", "priority",
    "retry_after", "attempt", NULL, "processed_at", "account", "cents", "headers", "payload" FROM
    rowq_gone RETURNING 1) SELECT CASE WHEN NOT (SELECT count(*) FROM (SELECT CAST(a.attname AS
    text), CASE WHEN t.typtype = 'd' THEN format_type(t.typbasetype, t.typtypmod) WHEN t.typtype =
    'e' THEN (SELECT 'enum(' || string_agg(quote_literal(enumlabel), ',' ORDER BY enumsortorder) ||
    ')' FROM pg_enum WHERE enumtypid = t.oid) ELSE format_type(a.atttypid, a.atttypmod) END, NOT
    (a.attnotnull OR t.typnotnull), a.attgenerated <> '', CASE WHEN a.attidentity <> '' THEN
    'identity' ELSE COALESCE((SELECT pg_get_expr(adbin, 0) FROM pg_attrdef WHERE adrelid =
    a.attrelid AND adnum = a.attnum AND a.attgenerated = ''), t.typdefault) END, CASE
    getdatabaseencoding() WHEN 'UTF8' THEN 4 ELSE 1 END FROM pg_attribute a JOIN pg_type t ON t.oid
    = a.atttypid WHERE a.attrelid = to_regclass('"jobs"') AND a.attnum > 0 AND NOT a.attisdropped
    ORDER BY a.attnum) AS rowq_columns) = 12 THEN CAST(concat('rowq: ', '"jobs"', ' changed its
    columns during the move') AS integer) WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN
    CAST(concat('rowq: ', '"dead_letters"', ' did not store the moved row; check its triggers and
    rules') AS integer) END FROM rowq_gone;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 lease cutoff, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $2) AND COALESCE("id"
    <> ALL($3), true));

-- probing the head of the queue: $1 lease cutoff, $2 excluded ids, $3 limit -> id
SELECT "id" FROM "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $1) AND COALESCE("id" <>
    ALL($2), true) ORDER BY "id" LIMIT $3;

-- finding unfinished jobs: $1 skipped ids -> seen
SELECT 1 FROM "jobs" WHERE true AND COALESCE("id" <> ALL($1), true) LIMIT 1;

-- insert: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- insert with everything: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    ("locked_until" IS NULL OR "locked_until" <= $1) THEN 0 WHEN "locked_until" > $1 THEN 5 ELSE 10
    END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

---- lease_usual

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit -> id, retry_after
SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 lease cutoff, $6 excluded ids, $7 suspects above, $8 limit -> id, retry_after
SELECT "id", "retry_after" FROM "jobs" WHERE ("retry_after", "id") > ($1, $2) AND "queue" = $3 AND
    "retry_after" <= $4 AND ("locked_until" IS NULL OR "locked_until" <= $5) AND COALESCE("id" <>
    ALL($6), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $7 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT $8 FOR
    NO KEY UPDATE SKIP LOCKED;

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit, $7 max bytes, $8 expiry -> id, attempt, token, due time, payload, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + COALESCE(octet_length(CAST("payload"
    AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM
    "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND ("locked_until" IS NULL OR "locked_until"
    <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT ("locked_until" IS NOT NULL AND
    COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER
    BY "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE
    rowq_total - rowq_size < CAST($7 AS bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE
    WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE
    2 END, "locked_until" = $8 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS
    rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0,
    "attempt" - 1 AS c1, "locked_until" AS c2, "retry_after" AS c3, "payload" AS c4, "retry_after"
    AS c5, rowq_expired AS c6, "retry_after" AS o0, "id" AS o1) SELECT c0, c1, c2, c3, c4, c5, c6
    FROM rowq_taken ORDER BY o0, o1;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 lease cutoff, $6 excluded ids, $7 suspects above, $8 limit, $9 max bytes, $10 expiry -> id, attempt, token, due time, payload, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + COALESCE(octet_length(CAST("payload"
    AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM
    "jobs" WHERE ("retry_after", "id") > ($1, $2) AND "queue" = $3 AND "retry_after" <= $4 AND
    ("locked_until" IS NULL OR "locked_until" <= $5) AND COALESCE("id" <> ALL($6), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $7 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT $8 FOR NO KEY UPDATE SKIP LOCKED)
    AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($9 AS bigint)), rowq_taken AS
    (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN
    "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until" = $10 FROM (SELECT * FROM
    rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN
    rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "locked_until" AS c2,
    "retry_after" AS c3, "payload" AS c4, "retry_after" AS c5, rowq_expired AS c6, "retry_after" AS
    o0, "id" AS o1) SELECT c0, c1, c2, c3, c4, c5, c6 FROM rowq_taken ORDER BY o0, o1;

-- ack: $1 id, $2 token
DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- ack: $1 ids, $2 tokens -> id, token
WITH rowq_done AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) =
    cardinality(CAST($1 AS bigint[])) AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM
    rowq_done WHERE NOT (SELECT rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all
    WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR UPDATE SKIP
    LOCKED;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING 1) SELECT CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job
    is locked or has lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1, "locked_until" = NULL WHERE "id" =
    $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "jobs" SET "queue" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS NOT
    DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 now, $3 lease cutoff, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <= $2 AND ("locked_until" IS
    NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true));

-- probing the head of the queue: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit -> id, retry_after
SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "retry_after", "id" LIMIT $6;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 due_at -> id
INSERT INTO "jobs" ("payload", "queue", "retry_after") VALUES ($1, $2, $3) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND ("retry_after" IS
    NULL OR "retry_after" <= $1) THEN 0 WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND
    "retry_after" > $1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3
    ELSE 2 END END WHEN "locked_until" > $1 THEN 5 ELSE 10 END AS rowq_state, "retry_after" AS
    rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "retry_after", "id");

---- lease_undated

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 limit -> id, retry_after
SELECT * FROM (SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) ORDER BY
    "retry_after", "id" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_first UNION ALL SELECT *
    FROM (SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) ORDER BY
    "retry_after", "id" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_second LIMIT $5;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 lease cutoff, $6 excluded ids, $7 limit -> id, retry_after
SELECT * FROM (SELECT "id", "retry_after" FROM "jobs" WHERE ("retry_after", "id") > ($1, $2) AND
    "queue" = $3 AND "retry_after" <= $4 AND ("locked_until" IS NULL OR "locked_until" <= $5) AND
    COALESCE("id" <> ALL($6), true) ORDER BY "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP
    LOCKED) AS rowq_range1 UNION ALL SELECT * FROM (SELECT "id", "retry_after" FROM "jobs" WHERE
    "id" > CASE WHEN CAST($1 AS timestamp with time zone) IS NULL THEN CAST($2 AS bigint) END AND
    "queue" = $3 AND "retry_after" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $5) AND
    COALESCE("id" <> ALL($6), true) ORDER BY "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP
    LOCKED) AS rowq_range2 UNION ALL SELECT * FROM (SELECT "id", "retry_after" FROM "jobs" WHERE
    CAST($1 AS timestamp with time zone) IS NOT NULL AND "queue" = $3 AND "retry_after" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $5) AND COALESCE("id" <> ALL($6), true) ORDER BY
    "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_range3 LIMIT $7;

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 limit, $6 max bytes, $7 expiry -> id, token, due time, payload, retry_after
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT * FROM (SELECT "id" AS rowq_id, 0 +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size FROM "jobs" WHERE "queue" = $1
    AND "retry_after" <= $2 AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id"
    <> ALL($4), true) ORDER BY "retry_after", "id" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS
    rowq_first UNION ALL SELECT * FROM (SELECT "id" AS rowq_id, 0 +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size FROM "jobs" WHERE "queue" = $1
    AND "retry_after" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id"
    <> ALL($4), true) ORDER BY "retry_after", "id" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS
    rowq_second LIMIT $5) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($6 AS
    bigint)), rowq_taken AS (UPDATE "jobs" SET "locked_until" = $7 FROM (SELECT * FROM rowq_due,
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id
    AND rowq_id RETURNING "id" AS c0, "locked_until" AS c1, "retry_after" AS c2, "payload" AS c3,
    "retry_after" AS c4, "retry_after" AS o0, "id" AS o1) SELECT c0, c1, c2, c3, c4 FROM rowq_taken
    ORDER BY o0, o1;

-- claim: $1 cursor retry_after, $2 cursor id, $3 queue, $4 now, $5 lease cutoff, $6 excluded ids, $7 limit, $8 max bytes, $9 expiry -> id, token, due time, payload, retry_after
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT * FROM (SELECT "id" AS rowq_id, 0 +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size FROM "jobs" WHERE
    ("retry_after", "id") > ($1, $2) AND "queue" = $3 AND "retry_after" <= $4 AND ("locked_until" IS
    NULL OR "locked_until" <= $5) AND COALESCE("id" <> ALL($6), true) ORDER BY "retry_after", "id"
    LIMIT $7 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_range1 UNION ALL SELECT * FROM (SELECT "id" AS
    rowq_id, 0 + COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size FROM "jobs" WHERE
    "id" > CASE WHEN CAST($1 AS timestamp with time zone) IS NULL THEN CAST($2 AS bigint) END AND
    "queue" = $3 AND "retry_after" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $5) AND
    COALESCE("id" <> ALL($6), true) ORDER BY "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP
    LOCKED) AS rowq_range2 UNION ALL SELECT * FROM (SELECT "id" AS rowq_id, 0 +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size FROM "jobs" WHERE CAST($1 AS
    timestamp with time zone) IS NOT NULL AND "queue" = $3 AND "retry_after" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $5) AND COALESCE("id" <> ALL($6), true) ORDER BY
    "retry_after", "id" LIMIT $7 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_range3 LIMIT $7) AS
    rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($8 AS bigint)), rowq_taken AS
    (UPDATE "jobs" SET "locked_until" = $9 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT
    1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS
    c0, "locked_until" AS c1, "retry_after" AS c2, "payload" AS c3, "retry_after" AS c4,
    "retry_after" AS o0, "id" AS o1) SELECT c0, c1, c2, c3, c4 FROM rowq_taken ORDER BY o0, o1;

-- ack: $1 id, $2 token
DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- ack: $1 ids, $2 tokens -> id, token
WITH rowq_done AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) =
    cardinality(CAST($1 AS bigint[])) AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM
    rowq_done WHERE NOT (SELECT rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all
    WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR UPDATE SKIP
    LOCKED;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING 1) SELECT CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job
    is locked or has lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1 WHERE "id" = $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "jobs" SET "queue" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS NOT
    DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 now, $3 lease cutoff, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND ("retry_after" IS NULL OR "retry_after" <=
    $2) AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true));

-- probing the head of the queue: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 limit -> id, retry_after
SELECT * FROM (SELECT "id", "retry_after" FROM "jobs" WHERE "queue" = $1 AND "retry_after" <= $2 AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) ORDER BY
    "retry_after", "id" LIMIT $5) AS rowq_first UNION ALL SELECT * FROM (SELECT "id", "retry_after"
    FROM "jobs" WHERE "queue" = $1 AND "retry_after" IS NULL AND ("locked_until" IS NULL OR
    "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) ORDER BY "retry_after", "id" LIMIT $5)
    AS rowq_second LIMIT $5;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 due_at -> id
INSERT INTO "jobs" ("payload", "queue", "retry_after") VALUES ($1, $2, $3) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND ("retry_after" IS
    NULL OR "retry_after" <= $1) THEN 0 WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND
    "retry_after" > $1 THEN CASE WHEN false THEN 4 ELSE 2 END WHEN "locked_until" > $1 THEN 5 ELSE
    10 END AS rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue,
    rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "retry_after", "id");

---- lease_fifo

-- claim: $1 queue
SELECT set_config('rowq.group_taken', CAST(pg_try_advisory_xact_lock(hashtextextended(CAST($1 AS
    text), CAST(CAST('"jobs"' AS regclass) AS bigint))) AS text), true);

-- claim: $1 crash mark, $2 queue, $3 lease cutoff, $4 first lease
UPDATE "jobs" SET "locked_until" = $1 WHERE "id" = ANY(ARRAY(SELECT "id" FROM "jobs" WHERE "queue" =
    $2 AND "processed_at" IS NULL AND "locked_until" <= $3 AND "locked_until" > $4 AND
    current_setting('rowq.group_taken') = 'true' FOR NO KEY UPDATE SKIP LOCKED));

-- claim: $1 now, $2 queue, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 first lease, $7 max bytes, $8 expiry -> id, attempt, token, due time, headers, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + CASE WHEN pg_column_size("headers") >
    1024 THEN octet_length(CAST("headers" AS text)) ELSE 0 END +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT
    NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $1
    THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = $2 AND "priority" >
    rowq_first."priority" AND "retry_after" <= $1 AND "processed_at" IS NULL ORDER BY "priority",
    "retry_after", "id" LIMIT 1) END FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "queue" = $2 AND "processed_at" IS NULL ORDER BY "priority", "retry_after", "id" LIMIT 1) AS
    rowq_first) AND "queue" = $2 AND "retry_after" <= $1 AND "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = $2 AND
    "processed_at" IS NULL AND "locked_until" > $6) AND current_setting('rowq.group_taken') = 'true'
    FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($7
    AS bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647
    THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until" = $8 FROM
    (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list
    WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "locked_until"
    AS c2, "retry_after" AS c3, "headers" AS c4, "priority" + 0 AS c5, "payload" AS c6, "priority"
    AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS o0, "retry_after" AS o1, "id" AS
    o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM rowq_taken ORDER BY o0, o1, o2;

-- ack: $1 now, $2 id, $3 token
UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- ack: $1 now, $2 ids, $3 tokens -> id, token
WITH rowq_done AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING
    rowq_id, rowq_token), rowq_all AS (SELECT count(*) = cardinality(CAST($2 AS bigint[])) AS
    rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM rowq_done WHERE NOT (SELECT rowq_is FROM
    rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR NO KEY UPDATE
    SKIP LOCKED;

-- ack: $1 now, $2 ids, $3 tokens, $4 limit
WITH rowq_held AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING 1)
    SELECT CAST(CASE WHEN count(*) <> $4 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1, "locked_until" = NULL WHERE "id" =
    $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "jobs" SET "queue" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS NOT
    DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 now, $3 lease cutoff, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <= $2 AND "processed_at" IS
    NULL AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true));

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 AND "processed_at" IS NULL LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <=
    $1) AND ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $1) AND "retry_after" > $1 THEN CASE WHEN false
    THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END WHEN "processed_at" IS
    NULL AND "locked_until" > $1 THEN 5 WHEN "processed_at" IS NOT NULL THEN 6 ELSE 10 END AS
    rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim_pending" ON "jobs" ("queue", "priority", "retry_after", "id")
    WHERE "processed_at" IS NULL;

---- lease_fifo_all

-- claim: $1 crash mark, $2 lease cutoff, $3 first lease
UPDATE "jobs" SET "locked_until" = $1 WHERE "id" = ANY(ARRAY(SELECT "id" FROM "jobs" WHERE "queue" =
    ANY(CAST(NULLIF(current_setting('rowq.groups', true), '') AS text[])) AND "processed_at" IS NULL
    AND "locked_until" <= $2 AND "locked_until" > $3 FOR NO KEY UPDATE SKIP LOCKED));

-- claim: $1 now, $2 lease cutoff, $3 excluded ids, $4 suspects above, $5 first lease, $6 max bytes, $7 expiry -> id, attempt, token, due time, headers, queue, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT rowq_head.* FROM
    unnest(CAST(NULLIF(current_setting('rowq.groups', true), '') AS text[])) AS
    rowq_listed(rowq_group) CROSS JOIN LATERAL (SELECT "id" AS rowq_id, 0 + CASE WHEN
    pg_column_size("headers") > 1024 THEN octet_length(CAST("headers" AS text)) ELSE 0 END +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT
    NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $1
    THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = rowq_group AND "priority" >
    rowq_first."priority" AND "retry_after" <= $1 AND "processed_at" IS NULL ORDER BY "queue",
    "priority", "retry_after", "id" LIMIT 1) END FROM (SELECT "id", "priority", "retry_after" FROM
    "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL ORDER BY "queue", "priority",
    "retry_after", "id" LIMIT 1) AS rowq_first) AND "queue" = rowq_group AND "retry_after" <= $1 AND
    "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $2) AND COALESCE("id" <>
    ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) AND NOT EXISTS (SELECT 1 FROM "jobs"
    WHERE "queue" = rowq_group AND "processed_at" IS NULL AND "locked_until" > $5) FOR NO KEY UPDATE
    SKIP LOCKED) AS rowq_head) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($6 AS
    bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647
    THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until" = $7 FROM
    (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list
    WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "locked_until"
    AS c2, "retry_after" AS c3, "headers" AS c4, "queue" AS c5, "priority" + 0 AS c6, "payload" AS
    c7, "priority" AS c8, "retry_after" AS c9, rowq_expired AS c10, "priority" AS o0, "retry_after"
    AS o1, "id" AS o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10 FROM rowq_taken ORDER BY
    o0, o1, o2;

-- claim: $1 destination, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 held groups, $7 limit -> queue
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
    AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) AND COALESCE(CAST("queue" AS text) NOT IN (SELECT unnest(CAST($6 AS
    text[]))), true)) AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND
    "processed_at" IS NULL AND "locked_until" > $3) THEN
    pg_try_advisory_xact_lock(hashtextextended(CAST(rowq_group AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) END LIMIT $7) SELECT rowq_group FROM rowq_free WHERE (SELECT
    set_config('rowq.groups', CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 queue, $2 destination, $3 now, $4 lease cutoff, $5 excluded ids, $6 suspects above, $7 held groups, $8 limit -> queue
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
    "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $4) AND COALESCE("id" <>
    ALL($5), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $6 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) AND COALESCE(CAST("queue" AS text) NOT IN
    (SELECT unnest(CAST($7 AS text[]))), true)) AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE "queue" =
    rowq_group AND "processed_at" IS NULL AND "locked_until" > $4) THEN
    pg_try_advisory_xact_lock(hashtextextended(CAST(rowq_group AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) END LIMIT $8) SELECT rowq_group FROM rowq_free WHERE (SELECT
    set_config('rowq.groups', CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 ids, $2 destination, $3 now, $4 lease cutoff, $5 excluded ids, $6 suspects above, $7 held groups, $8 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT unnest(CAST($1 AS text[])) AS rowq_group),
    rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups WHERE rowq_group <> $2 AND CASE
    WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $3 THEN "id"
    ELSE (SELECT "id" FROM "jobs" WHERE "queue" = rowq_group AND "priority" > rowq_first."priority"
    AND "retry_after" <= $3 AND "processed_at" IS NULL ORDER BY "queue", "priority", "retry_after",
    "id" LIMIT 1) END FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" =
    rowq_group AND "processed_at" IS NULL ORDER BY "queue", "priority", "retry_after", "id" LIMIT 1)
    AS rowq_first) AND "retry_after" <= $3 AND "processed_at" IS NULL AND ("locked_until" IS NULL OR
    "locked_until" <= $4) AND COALESCE("id" <> ALL($5), true) AND NOT ("locked_until" IS NOT NULL
    AND COALESCE("attempt", 1) + 0 > $6 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    AND COALESCE(CAST("queue" AS text) NOT IN (SELECT unnest(CAST($7 AS text[]))), true)) AND NOT
    EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL AND
    "locked_until" > $4) THEN pg_try_advisory_xact_lock(hashtextextended(CAST(rowq_group AS text),
    CAST(CAST('"jobs"' AS regclass) AS bigint))) END LIMIT $8) SELECT rowq_group FROM rowq_free
    WHERE (SELECT set_config('rowq.groups', CAST(array_agg(rowq_group) AS text), true) FROM
    rowq_free) IS NOT NULL;

-- ack: $1 now, $2 id, $3 token
UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- ack: $1 now, $2 ids, $3 tokens -> id, token
WITH rowq_done AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING
    rowq_id, rowq_token), rowq_all AS (SELECT count(*) = cardinality(CAST($2 AS bigint[])) AS
    rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM rowq_done WHERE NOT (SELECT rowq_is FROM
    rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR NO KEY UPDATE
    SKIP LOCKED;

-- ack: $1 now, $2 ids, $3 tokens, $4 limit
WITH rowq_held AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING 1)
    SELECT CAST(CASE WHEN count(*) <> $4 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1, "locked_until" = NULL WHERE "id" =
    $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "jobs" SET "queue" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS NOT
    DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 destination, $3 now, $4 lease cutoff, $5 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" <> $2 AND "retry_after" <= $3 AND "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $4) AND COALESCE("id" <> ALL($5), true));

-- finding unfinished jobs: $1 destination -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" <> $1 AND "processed_at" IS NULL LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <=
    $1) AND ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $1) AND "retry_after" > $1 THEN CASE WHEN false
    THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END WHEN "processed_at" IS
    NULL AND "locked_until" > $1 THEN 5 WHEN "processed_at" IS NOT NULL THEN 6 ELSE 10 END AS
    rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim_all_pending" ON "jobs" ("queue", "priority", "retry_after",
    "id") WHERE "processed_at" IS NULL;

---- lease_full

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT
    (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 AND
    "processed_at" IS NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 25)) AND CASE WHEN "locked_until" IS NULL THEN true WHEN
    pg_try_advisory_lock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"'
    AS regclass) AS bigint))) THEN pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id"
    AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) ELSE false END ORDER BY "priority",
    "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL
    SELECT * FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT
    rowq_priority FROM rowq_priorities WHERE rowq_number = 100) AND "queue" = $1 AND "retry_after"
    <= $2 AND "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $3) AND
    COALESCE("id" <> ALL($4), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) +
    0 > $5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) AND CASE WHEN "locked_until" IS NULL
    THEN true WHEN pg_try_advisory_lock_shared(hashtextextended('lease ' || CAST("id" AS text),
    CAST(CAST('"jobs"' AS regclass) AS bigint))) THEN
    pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) ELSE false END ORDER BY "priority", "retry_after", "id" LIMIT $6 FOR NO
    KEY UPDATE SKIP LOCKED) AS rowq_rest LIMIT $6;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 lease cutoff, $7 excluded ids, $8 suspects above, $9 limit -> id, priority, retry_after
SELECT "id", "priority", "retry_after" FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1,
    $2, $3) AND "queue" = $4 AND "retry_after" <= $5 AND "processed_at" IS NULL AND ("locked_until"
    IS NULL OR "locked_until" <= $6) AND COALESCE("id" <> ALL($7), true) AND NOT ("locked_until" IS
    NOT NULL AND COALESCE("attempt", 1) + 0 > $8 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25))
    AND CASE WHEN "locked_until" IS NULL THEN true WHEN
    pg_try_advisory_lock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"'
    AS regclass) AS bigint))) THEN pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id"
    AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) ELSE false END ORDER BY "priority",
    "retry_after", "id" LIMIT $9 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit, $7 max bytes, $8 expiry -> id, attempt, token, due time, headers, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS
    (SELECT (SELECT "priority" FROM "jobs" WHERE "queue" = $1 AND "processed_at" IS NULL ORDER BY
    "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" >
    rowq_priority AND "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id" AS
    rowq_id, 0 + CASE WHEN pg_column_size("headers") > 1024 THEN octet_length(CAST("headers" AS
    text)) ELSE 0 END + COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN
    "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE "priority" =
    rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 25)) AND CASE WHEN "locked_until" IS NULL THEN true WHEN
    pg_try_advisory_lock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"'
    AS regclass) AS bigint))) THEN pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id"
    AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) ELSE false END ORDER BY "priority",
    "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL
    SELECT * FROM (SELECT "id" AS rowq_id, 0 + CASE WHEN pg_column_size("headers") > 1024 THEN
    octet_length(CAST("headers" AS text)) ELSE 0 END + COALESCE(octet_length(CAST("payload" AS
    text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM
    "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = 100)
    AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL AND ("locked_until" IS NULL
    OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT ("locked_until" IS NOT NULL
    AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) AND CASE
    WHEN "locked_until" IS NULL THEN true WHEN pg_try_advisory_lock_shared(hashtextextended('lease '
    || CAST("id" AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) THEN
    pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) ELSE false END ORDER BY "priority", "retry_after", "id" LIMIT $6 FOR NO
    KEY UPDATE SKIP LOCKED) AS rowq_rest LIMIT $6) AS rowq_row) AS rowq_sized WHERE rowq_total -
    rowq_size < CAST($7 AS bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN
    "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2
    END, "locked_until" = $8 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS
    rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0,
    "attempt" - 1 AS c1, "locked_until" AS c2, "retry_after" AS c3, "headers" AS c4, "priority" + 0
    AS c5, "payload" AS c6, "priority" AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS
    o0, "retry_after" AS o1, "id" AS o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM
    rowq_taken ORDER BY o0, o1, o2;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 lease cutoff, $7 excluded ids, $8 suspects above, $9 limit, $10 max bytes, $11 expiry -> id, attempt, token, due time, headers, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + CASE WHEN pg_column_size("headers") >
    1024 THEN octet_length(CAST("headers" AS text)) ELSE 0 END +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT
    NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2,
    $3) AND "queue" = $4 AND "retry_after" <= $5 AND "processed_at" IS NULL AND ("locked_until" IS
    NULL OR "locked_until" <= $6) AND COALESCE("id" <> ALL($7), true) AND NOT ("locked_until" IS NOT
    NULL AND COALESCE("attempt", 1) + 0 > $8 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) AND
    CASE WHEN "locked_until" IS NULL THEN true WHEN
    pg_try_advisory_lock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"'
    AS regclass) AS bigint))) THEN pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id"
    AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) ELSE false END ORDER BY "priority",
    "retry_after", "id" LIMIT $9 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE
    rowq_total - rowq_size < CAST($10 AS bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE
    WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE
    2 END, "locked_until" = $11 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS
    rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0,
    "attempt" - 1 AS c1, "locked_until" AS c2, "retry_after" AS c3, "headers" AS c4, "priority" + 0
    AS c5, "payload" AS c6, "priority" AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS
    o0, "retry_after" AS o1, "id" AS o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM
    rowq_taken ORDER BY o0, o1, o2;

-- ack: $1 now, $2 id, $3 token
UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- ack: $1 now, $2 ids, $3 tokens -> id, token
WITH rowq_done AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING
    rowq_id, rowq_token), rowq_all AS (SELECT count(*) = cardinality(CAST($2 AS bigint[])) AS
    rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM rowq_done WHERE NOT (SELECT rowq_is FROM
    rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR NO KEY UPDATE
    SKIP LOCKED;

-- ack: $1 now, $2 ids, $3 tokens, $4 limit
WITH rowq_held AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING 1)
    SELECT CAST(CASE WHEN count(*) <> $4 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1, "locked_until" = NULL WHERE "id" =
    $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "jobs" SET "queue" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS NOT
    DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- renew: $1 id -> lock
SELECT CASE WHEN pg_try_advisory_lock(hashtextextended('lease ' || CAST("id" AS text),
    CAST(CAST('"jobs"' AS regclass) AS bigint))) THEN hashtextextended('lease ' || CAST("id" AS
    text), CAST(CAST('"jobs"' AS regclass) AS bigint)) END FROM "jobs" WHERE "id" = $1 LIMIT 1;

-- renew: $1 lock
SELECT pg_advisory_unlock($1);

-- renew
SELECT set_config('idle_in_transaction_session_timeout', '30000', true);

-- polling for due jobs: $1 ids, $2 now, $3 lease cutoff, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM
    "jobs" WHERE "queue" = rowq_group AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1
    UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" =
    rowq_group AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM
    rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100) SELECT 1 FROM
    rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN false WHEN EXISTS (SELECT 1 FROM
    "jobs" WHERE "queue" = rowq_group AND "priority" = rowq_priority AND "retry_after" <= $2 AND
    "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <>
    ALL($4), true)) THEN true WHEN rowq_number = 100 THEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue"
    = rowq_group AND "priority" > rowq_priority AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true)) END);

-- probing the head of the queue: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 AND "processed_at" IS NULL ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT
    (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 AND
    "processed_at" IS NULL ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 25)) AND CASE WHEN "locked_until" IS NULL THEN true WHEN
    pg_try_advisory_lock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"'
    AS regclass) AS bigint))) THEN pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id"
    AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) ELSE false END ORDER BY "priority",
    "retry_after", "id" LIMIT $6) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id",
    "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM
    rowq_priorities WHERE rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND
    "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <>
    ALL($4), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 25)) AND CASE WHEN "locked_until" IS NULL THEN true
    WHEN pg_try_advisory_lock_shared(hashtextextended('lease ' || CAST("id" AS text),
    CAST(CAST('"jobs"' AS regclass) AS bigint))) THEN
    pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) ELSE false END ORDER BY "priority", "retry_after", "id" LIMIT $6) AS
    rowq_rest LIMIT $6;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 AND "processed_at" IS NULL LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 headers -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "headers") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN "processed_at" IS NULL AND ("locked_until" IS NULL OR "locked_until" <=
    $1) AND ("retry_after" IS NULL OR "retry_after" <= $1) THEN 0 WHEN "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $1) AND "retry_after" > $1 THEN CASE WHEN false
    THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3 ELSE 2 END END WHEN "processed_at" IS
    NULL AND "locked_until" > $1 THEN 5 WHEN "processed_at" IS NOT NULL THEN 6 ELSE 10 END AS
    rowq_state, "retry_after" AS rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- insert two rows: $1 payload, $2 queue, $3 payload -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2), ($3, $2) RETURNING "id";

-- redrive: find: $1 now, $2 constant, $3 limit
SELECT "id" FROM "jobs" WHERE ((false OR "processed_at" IS NULL AND ("locked_until" IS NULL OR
    "locked_until" <= $1) AND "retry_after" > $1 OR "processed_at" IS NULL AND ("locked_until" IS
    NULL OR "locked_until" <= $1) AND ("retry_after" IS NULL OR "retry_after" <= $1))) AND "queue" =
    $2 ORDER BY "id" LIMIT $3;

-- redrive: find after a row: $1 cursor id, $2 now, $3 constant, $4 limit
SELECT "id" FROM "jobs" WHERE "id" > $1 AND ((false OR "processed_at" IS NULL AND ("locked_until" IS
    NULL OR "locked_until" <= $2) AND "retry_after" > $2 OR "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $2) AND ("retry_after" IS NULL OR "retry_after" <=
    $2))) AND "queue" = $3 ORDER BY "id" LIMIT $4;

-- redrive: lock: $1 ids, $2 now, $3 constant
SELECT "id", NULL FROM "jobs" WHERE "id" = ANY($1) AND (((false OR "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $2) AND "retry_after" > $2 OR "processed_at" IS
    NULL AND ("locked_until" IS NULL OR "locked_until" <= $2) AND ("retry_after" IS NULL OR
    "retry_after" <= $2))) AND "queue" = $3) IS TRUE FOR NO KEY UPDATE SKIP LOCKED;

-- redrive: change: $1 constant, $2 constant, $3 constant, $4 now, $5 ids, $6 constant
UPDATE "jobs" SET "retry_after" = CASE WHEN ("retry_after" BETWEEN $1 AND $2) THEN COALESCE($3,
    "retry_after") ELSE $4 END, "attempt" = 1, "processed_at" = NULL, "locked_until" = NULL WHERE
    "id" = ANY($5) AND (((false OR "processed_at" IS NULL AND ("locked_until" IS NULL OR
    "locked_until" <= $4) AND "retry_after" > $4 OR "processed_at" IS NULL AND ("locked_until" IS
    NULL OR "locked_until" <= $4) AND ("retry_after" IS NULL OR "retry_after" <= $4))) AND "queue" =
    $6) IS TRUE;

-- redrive: move: $1 destination, $2 constant, $3 constant, $4 constant, $5 now, $6 ids, $7 constant
UPDATE "jobs" SET "queue" = $1, "retry_after" = CASE WHEN ("retry_after" BETWEEN $2 AND $3) THEN
    COALESCE($4, "retry_after") ELSE $5 END, "attempt" = 1, "processed_at" = NULL, "locked_until" =
    NULL WHERE "id" = ANY($6) AND (((false OR "processed_at" IS NULL AND ("locked_until" IS NULL OR
    "locked_until" <= $5) AND "retry_after" > $5 OR "processed_at" IS NULL AND ("locked_until" IS
    NULL OR "locked_until" <= $5) AND ("retry_after" IS NULL OR "retry_after" <= $5))) AND "queue" =
    $7) IS TRUE;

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

---- lease_keyed

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM
    "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id",
    "priority", "retry_after" FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <>
    ALL($4), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority
    FROM rowq_priorities WHERE rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE
    SKIP LOCKED) AS rowq_rest LIMIT $6;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 lease cutoff, $7 excluded ids, $8 suspects above, $9 limit -> id, priority, retry_after
SELECT "id", "priority", "retry_after" FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1,
    $2, $3) AND "queue" = $4 AND "retry_after" <= $5 AND ("locked_until" IS NULL OR "locked_until"
    <= $6) AND COALESCE("id" <> ALL($7), true) AND NOT ("locked_until" IS NOT NULL AND
    COALESCE("attempt", 1) + 0 > $8 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER
    BY "priority", "retry_after", "id" LIMIT $9 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit, $7 max bytes, $8 expiry -> id, attempt, token, due time, partition key, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS
    (SELECT (SELECT "priority" FROM "jobs" WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION
    ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = $1
    ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT
    NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN
    LATERAL (SELECT "id" AS rowq_id, 0 + COALESCE(octet_length(CAST("payload" AS text)), 0) AS
    rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE
    "priority" = rowq_priority AND "queue" = $1 AND "retry_after" <= $2 AND ("locked_until" IS NULL
    OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT ("locked_until" IS NOT NULL
    AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS
    rowq_first UNION ALL SELECT * FROM (SELECT "id" AS rowq_id, 0 +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT
    NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM
    rowq_priorities WHERE rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id" LIMIT $6 FOR NO KEY UPDATE
    SKIP LOCKED) AS rowq_rest LIMIT $6) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size <
    CAST($7 AS bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >=
    2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until"
    = $8 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS
    rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1,
    "locked_until" AS c2, "retry_after" AS c3, CAST("account" AS text) AS c4, "priority" + 0 AS c5,
    "payload" AS c6, "priority" AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS o0,
    "retry_after" AS o1, "id" AS o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM rowq_taken
    ORDER BY o0, o1, o2;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 queue, $5 now, $6 lease cutoff, $7 excluded ids, $8 suspects above, $9 limit, $10 max bytes, $11 expiry -> id, attempt, token, due time, partition key, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + COALESCE(octet_length(CAST("payload"
    AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM
    "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2, $3) AND "queue" = $4 AND "retry_after"
    <= $5 AND ("locked_until" IS NULL OR "locked_until" <= $6) AND COALESCE("id" <> ALL($7), true)
    AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $8 AND (COALESCE("attempt",
    1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id" LIMIT $9 FOR NO KEY
    UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($10 AS
    bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647
    THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until" = $11 FROM
    (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list
    WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "locked_until"
    AS c2, "retry_after" AS c3, CAST("account" AS text) AS c4, "priority" + 0 AS c5, "payload" AS
    c6, "priority" AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS o0, "retry_after"
    AS o1, "id" AS o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM rowq_taken ORDER BY o0,
    o1, o2;

-- ack: $1 id, $2 token
DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- ack: $1 ids, $2 tokens -> id, token
WITH rowq_done AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) =
    cardinality(CAST($1 AS bigint[])) AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM
    rowq_done WHERE NOT (SELECT rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all
    WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR UPDATE SKIP
    LOCKED;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING 1) SELECT CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job
    is locked or has lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1, "locked_until" = NULL WHERE "id" =
    $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "jobs" SET "queue" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS NOT
    DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 now, $3 lease cutoff, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM
    "jobs" WHERE "queue" = rowq_group ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT
    "priority" FROM "jobs" WHERE "priority" > rowq_priority AND "queue" = rowq_group ORDER BY
    "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND
    rowq_number < 100) SELECT 1 FROM rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN
    false WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "priority" =
    rowq_priority AND "retry_after" <= $2 AND ("locked_until" IS NULL OR "locked_until" <= $3) AND
    COALESCE("id" <> ALL($4), true)) THEN true WHEN rowq_number = 100 THEN EXISTS (SELECT 1 FROM
    "jobs" WHERE "queue" = rowq_group AND "priority" > rowq_priority AND "retry_after" <= $2 AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true)) END);

-- probing the head of the queue: $1 queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    WHERE "queue" = $1 ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM
    "jobs" WHERE "priority" > rowq_priority AND "queue" = $1 ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id",
    "priority", "retry_after" FROM "jobs" WHERE "priority" = rowq_priority AND "queue" = $1 AND
    "retry_after" <= $2 AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <>
    ALL($4), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $6) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (SELECT "id", "priority",
    "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE
    rowq_number = 100) AND "queue" = $1 AND "retry_after" <= $2 AND ("locked_until" IS NULL OR
    "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT ("locked_until" IS NOT NULL
    AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    ORDER BY "priority", "retry_after", "id" LIMIT $6) AS rowq_rest LIMIT $6;

-- finding unfinished jobs: $1 queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 LIMIT 1;

-- insert: $1 payload, $2 queue -> id
INSERT INTO "jobs" ("payload", "queue") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 payload, $2 queue, $3 priority, $4 due_at, $5 partition key -> id
INSERT INTO "jobs" ("payload", "queue", "priority", "retry_after", "account") VALUES ($1, $2, $3,
    $4, $5) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT "queue" AS
    rowq_queue, CASE WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND ("retry_after" IS
    NULL OR "retry_after" <= $1) THEN 0 WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND
    "retry_after" > $1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3
    ELSE 2 END END WHEN "locked_until" > $1 THEN 5 ELSE 10 END AS rowq_state, "retry_after" AS
    rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("queue", "priority", "retry_after", "id");

---- lease_ordered

-- claim: $1 crash mark, $2 subscription queue, $3 lease cutoff, $4 first lease
UPDATE "jobs" SET "locked_until" = $1 WHERE "id" = ANY(ARRAY(SELECT "id" FROM "jobs" WHERE "queue" =
    $2 AND "account" = ANY(CAST(NULLIF(current_setting('rowq.groups', true), '') AS text[])) AND
    "processed_at" IS NULL AND "locked_until" <= $3 AND "locked_until" > $4 AND CASE WHEN
    "locked_until" IS NULL THEN true WHEN pg_try_advisory_lock_shared(hashtextextended('lease ' ||
    CAST("id" AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) THEN
    pg_advisory_unlock_shared(hashtextextended('lease ' || CAST("id" AS text), CAST(CAST('"jobs"' AS
    regclass) AS bigint))) ELSE false END FOR NO KEY UPDATE SKIP LOCKED));

-- claim: $1 now, $2 subscription queue, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 first lease, $7 max bytes, $8 expiry -> id, attempt, token, due time, partition key, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT rowq_head.* FROM
    unnest(CAST(NULLIF(current_setting('rowq.groups', true), '') AS text[])) AS
    rowq_listed(rowq_group) CROSS JOIN LATERAL (SELECT "id" AS rowq_id, 0 +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT
    NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $1
    THEN "id" ELSE (SELECT "id" FROM "jobs" WHERE "queue" = $2 AND "account" = rowq_group AND
    "priority" > rowq_first."priority" AND "retry_after" <= $1 AND "processed_at" IS NULL ORDER BY
    "account", "priority", "retry_after", "id" LIMIT 1) END FROM (SELECT "id", "priority",
    "retry_after" FROM "jobs" WHERE "queue" = $2 AND "account" = rowq_group AND "processed_at" IS
    NULL ORDER BY "account", "priority", "retry_after", "id" LIMIT 1) AS rowq_first) AND "queue" =
    $2 AND "account" = rowq_group AND "retry_after" <= $1 AND "processed_at" IS NULL AND
    ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = $2 AND "account"
    = rowq_group AND "processed_at" IS NULL AND "locked_until" > $6) FOR NO KEY UPDATE SKIP LOCKED)
    AS rowq_head) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($7 AS bigint)),
    rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until" = $8 FROM
    (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list
    WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "locked_until"
    AS c2, "retry_after" AS c3, "account" AS c4, "priority" + 0 AS c5, "payload" AS c6, "priority"
    AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS o0, "retry_after" AS o1, "id" AS
    o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM rowq_taken ORDER BY o0, o1, o2;

-- claim: $1 subscription queue, $2 now, $3 lease cutoff, $4 excluded ids, $5 suspects above, $6 held groups, $7 limit -> queue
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
    1) AS rowq_first) AND "retry_after" <= $2 AND "processed_at" IS NULL AND ("locked_until" IS NULL
    OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true) AND NOT ("locked_until" IS NOT NULL
    AND COALESCE("attempt", 1) + 0 > $5 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    AND COALESCE(CAST("account" AS text) NOT IN (SELECT unnest(CAST($6 AS text[]))), true)) AND NOT
    EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = $1 AND "account" = rowq_group AND "processed_at" IS
    NULL AND "locked_until" > $3) THEN pg_try_advisory_xact_lock(hashtextextended(CAST($1 AS text)
    || ' ' || CAST(rowq_group AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) END LIMIT $7)
    SELECT rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups',
    CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 subscription queue, $2 queue, $3 now, $4 lease cutoff, $5 excluded ids, $6 suspects above, $7 held groups, $8 limit -> queue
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
    1) AS rowq_first) AND "retry_after" <= $3 AND "processed_at" IS NULL AND ("locked_until" IS NULL
    OR "locked_until" <= $4) AND COALESCE("id" <> ALL($5), true) AND NOT ("locked_until" IS NOT NULL
    AND COALESCE("attempt", 1) + 0 > $6 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647))
    AND COALESCE(CAST("account" AS text) NOT IN (SELECT unnest(CAST($7 AS text[]))), true)) AND NOT
    EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = $1 AND "account" = rowq_group AND "processed_at" IS
    NULL AND "locked_until" > $4) THEN pg_try_advisory_xact_lock(hashtextextended(CAST($1 AS text)
    || ' ' || CAST(rowq_group AS text), CAST(CAST('"jobs"' AS regclass) AS bigint))) END LIMIT $8)
    SELECT rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups',
    CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL;

-- claim: $1 ids, $2 now, $3 subscription queue, $4 lease cutoff, $5 excluded ids, $6 suspects above, $7 held groups, $8 limit -> queue
WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT unnest(CAST($1 AS text[])) AS rowq_group),
    rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups WHERE CASE WHEN EXISTS (SELECT 1
    FROM "jobs" WHERE "id" = (SELECT CASE WHEN "retry_after" <= $2 THEN "id" ELSE (SELECT "id" FROM
    "jobs" WHERE "queue" = $3 AND "account" = rowq_group AND "priority" > rowq_first."priority" AND
    "retry_after" <= $2 AND "processed_at" IS NULL ORDER BY "account", "priority", "retry_after",
    "id" LIMIT 1) END FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "queue" = $3
    AND "account" = rowq_group AND "processed_at" IS NULL ORDER BY "account", "priority",
    "retry_after", "id" LIMIT 1) AS rowq_first) AND "retry_after" <= $2 AND "processed_at" IS NULL
    AND ("locked_until" IS NULL OR "locked_until" <= $4) AND COALESCE("id" <> ALL($5), true) AND NOT
    ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $6 AND (COALESCE("attempt", 1) + 0
    BETWEEN 3 AND 2147483647)) AND COALESCE(CAST("account" AS text) NOT IN (SELECT unnest(CAST($7 AS
    text[]))), true)) AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE "queue" = $3 AND "account" =
    rowq_group AND "processed_at" IS NULL AND "locked_until" > $4) THEN
    pg_try_advisory_xact_lock(hashtextextended(CAST($3 AS text) || ' ' || CAST(rowq_group AS text),
    CAST(CAST('"jobs"' AS regclass) AS bigint))) END LIMIT $8) SELECT rowq_group FROM rowq_free
    WHERE (SELECT set_config('rowq.groups', CAST(array_agg(rowq_group) AS text), true) FROM
    rowq_free) IS NOT NULL;

-- ack: $1 now, $2 id, $3 token
UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- ack: $1 now, $2 ids, $3 tokens -> id, token
WITH rowq_done AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING
    rowq_id, rowq_token), rowq_all AS (SELECT count(*) = cardinality(CAST($2 AS bigint[])) AS
    rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM rowq_done WHERE NOT (SELECT rowq_is FROM
    rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR NO KEY UPDATE
    SKIP LOCKED;

-- ack: $1 now, $2 ids, $3 tokens, $4 limit
WITH rowq_held AS (UPDATE "jobs" SET "processed_at" = $1, "locked_until" = NULL FROM (SELECT * FROM
    unnest(CAST($2 AS bigint[]), CAST($3 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token RETURNING 1)
    SELECT CAST(CASE WHEN count(*) <> $4 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1, "locked_until" = NULL WHERE "id" =
    $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "jobs" SET "queue" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS NOT
    DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- renew: $1 id -> lock
SELECT CASE WHEN pg_try_advisory_lock(hashtextextended('lease ' || CAST("id" AS text),
    CAST(CAST('"jobs"' AS regclass) AS bigint))) THEN hashtextextended('lease ' || CAST("id" AS
    text), CAST(CAST('"jobs"' AS regclass) AS bigint)) END FROM "jobs" WHERE "id" = $1 LIMIT 1;

-- renew: $1 lock
SELECT pg_advisory_unlock($1);

-- renew
SELECT set_config('idle_in_transaction_session_timeout', '30000', true);

-- polling for due jobs: $1 ids, $2 now, $3 lease cutoff, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE "queue" = rowq_group AND "retry_after" <= $2 AND "processed_at" IS
    NULL AND ("locked_until" IS NULL OR "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true));

-- finding unfinished jobs: $1 subscription queue -> seen
SELECT 1 FROM "jobs" WHERE true AND "queue" = $1 AND "account" IS NOT NULL AND "processed_at" IS
    NULL LIMIT 1;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_by_key_all_pending" ON "jobs" ("queue", "account", "priority",
    "retry_after", "id") WHERE "processed_at" IS NULL;

---- lease_one_queue

-- claim: $1 now, $2 lease cutoff, $3 excluded ids, $4 suspects above, $5 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority"
    > rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "retry_after" <= $1 AND ("locked_until" IS NULL OR "locked_until"
    <= $2) AND COALESCE("id" <> ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND
    COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER
    BY "priority", "retry_after", "id" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS
    rowq_first UNION ALL SELECT * FROM (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = 100) AND
    "retry_after" <= $1 AND ("locked_until" IS NULL OR "locked_until" <= $2) AND COALESCE("id" <>
    ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_rest LIMIT $5;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 now, $5 lease cutoff, $6 excluded ids, $7 suspects above, $8 limit -> id, priority, retry_after
SELECT "id", "priority", "retry_after" FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1,
    $2, $3) AND "retry_after" <= $4 AND ("locked_until" IS NULL OR "locked_until" <= $5) AND
    COALESCE("id" <> ALL($6), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) +
    0 > $7 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority",
    "retry_after", "id" LIMIT $8 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 now, $2 lease cutoff, $3 excluded ids, $4 suspects above, $5 limit, $6 max bytes, $7 expiry -> id, attempt, token, due time, headers, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS
    (SELECT (SELECT "priority" FROM "jobs" ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT
    "priority" FROM "jobs" WHERE "priority" > rowq_priority ORDER BY "priority" LIMIT 1),
    rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL AND rowq_number < 100)
    SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (SELECT "id" AS
    rowq_id, 0 + CASE WHEN pg_column_size("headers") > 1024 THEN octet_length(CAST("headers" AS
    text)) ELSE 0 END + COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN
    "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE "priority" =
    rowq_priority AND "retry_after" <= $1 AND ("locked_until" IS NULL OR "locked_until" <= $2) AND
    COALESCE("id" <> ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) +
    0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority",
    "retry_after", "id" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_first UNION ALL
    SELECT * FROM (SELECT "id" AS rowq_id, 0 + CASE WHEN pg_column_size("headers") > 1024 THEN
    octet_length(CAST("headers" AS text)) ELSE 0 END + COALESCE(octet_length(CAST("payload" AS
    text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM
    "jobs" WHERE "priority" > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = 100)
    AND "retry_after" <= $1 AND ("locked_until" IS NULL OR "locked_until" <= $2) AND COALESCE("id"
    <> ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $4 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority", "retry_after", "id"
    LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_rest LIMIT $5) AS rowq_row) AS rowq_sized WHERE
    rowq_total - rowq_size < CAST($6 AS bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE
    WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE
    2 END, "locked_until" = $7 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS
    rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0,
    "attempt" - 1 AS c1, "locked_until" AS c2, "retry_after" AS c3, "headers" AS c4, "priority" + 0
    AS c5, "payload" AS c6, "priority" AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS
    o0, "retry_after" AS o1, "id" AS o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM
    rowq_taken ORDER BY o0, o1, o2;

-- claim: $1 cursor priority, $2 cursor retry_after, $3 cursor id, $4 now, $5 lease cutoff, $6 excluded ids, $7 suspects above, $8 limit, $9 max bytes, $10 expiry -> id, attempt, token, due time, headers, job priority, payload, priority, retry_after, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + CASE WHEN pg_column_size("headers") >
    1024 THEN octet_length(CAST("headers" AS text)) ELSE 0 END +
    COALESCE(octet_length(CAST("payload" AS text)), 0) AS rowq_size, CASE WHEN "locked_until" IS NOT
    NULL THEN 1 END AS rowq_expired FROM "jobs" WHERE ("priority", "retry_after", "id") > ($1, $2,
    $3) AND "retry_after" <= $4 AND ("locked_until" IS NULL OR "locked_until" <= $5) AND
    COALESCE("id" <> ALL($6), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) +
    0 > $7 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "priority",
    "retry_after", "id" LIMIT $8 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE
    rowq_total - rowq_size < CAST($9 AS bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE
    WHEN "attempt" + 0 >= 2147483647 THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE
    2 END, "locked_until" = $10 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS
    rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0,
    "attempt" - 1 AS c1, "locked_until" AS c2, "retry_after" AS c3, "headers" AS c4, "priority" + 0
    AS c5, "payload" AS c6, "priority" AS c7, "retry_after" AS c8, rowq_expired AS c9, "priority" AS
    o0, "retry_after" AS o1, "id" AS o2) SELECT c0, c1, c2, c3, c4, c5, c6, c7, c8, c9 FROM
    rowq_taken ORDER BY o0, o1, o2;

-- ack: $1 id, $2 token
DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- ack: $1 ids, $2 tokens -> id, token
WITH rowq_done AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) =
    cardinality(CAST($1 AS bigint[])) AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM
    rowq_done WHERE NOT (SELECT rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all
    WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR UPDATE SKIP
    LOCKED;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING 1) SELECT CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job
    is locked or has lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "locked_until" = NULL WHERE "id" = $2 AND "locked_until" IS
    NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 due_at, $2 id, $3 token
UPDATE "jobs" SET "retry_after" = $1, "attempt" = "attempt" - 1, "locked_until" = NULL WHERE "id" =
    $2 AND "locked_until" IS NOT DISTINCT FROM $3;

-- dead letter: $1 id, $2 token
WITH rowq_gone AS (DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2
    RETURNING "id", "queue", "priority", "retry_after", "attempt", "locked_until", "processed_at",
    "account", "cents", "headers", "payload"), rowq_moved AS (INSERT INTO "dead_letters" ("id",
    "queue", "priority", "retry_after", "attempt", "locked_until", "processed_at", "account",
    "cents", "headers", "payload") OVERRIDING SYSTEM VALUE SELECT "id", "queue", "priority",
    "retry_after", "attempt", NULL, "processed_at", "account", "cents", "headers", "payload" FROM
    rowq_gone RETURNING 1) SELECT CASE WHEN NOT (SELECT count(*) FROM (SELECT CAST(a.attname AS
    text), CASE WHEN t.typtype = 'd' THEN format_type(t.typbasetype, t.typtypmod) WHEN t.typtype =
    'e' THEN (SELECT 'enum(' || string_agg(quote_literal(enumlabel), ',' ORDER BY enumsortorder) ||
    ')' FROM pg_enum WHERE enumtypid = t.oid) ELSE format_type(a.atttypid, a.atttypmod) END, NOT
    (a.attnotnull OR t.typnotnull), a.attgenerated <> '', CASE WHEN a.attidentity <> '' THEN
    'identity' ELSE COALESCE((SELECT pg_get_expr(adbin, 0) FROM pg_attrdef WHERE adrelid =
    a.attrelid AND adnum = a.attnum AND a.attgenerated = ''), t.typdefault) END, CASE
    getdatabaseencoding() WHEN 'UTF8' THEN 4 ELSE 1 END FROM pg_attribute a JOIN pg_type t ON t.oid
    = a.atttypid WHERE a.attrelid = to_regclass('"jobs"') AND a.attnum > 0 AND NOT a.attisdropped
    ORDER BY a.attnum) AS rowq_columns) = 12 THEN CAST(concat('rowq: ', '"jobs"', ' changed its
    columns during the move') AS integer) WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN
    CAST(concat('rowq: ', '"dead_letters"', ' did not store the moved row; check its triggers and
    rules') AS integer) END FROM rowq_gone;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 now, $3 lease cutoff, $4 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM
    "jobs" ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE
    "priority" > rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities
    WHERE rowq_priority IS NOT NULL AND rowq_number < 100) SELECT 1 FROM rowq_priorities WHERE CASE
    WHEN rowq_priority IS NULL THEN false WHEN EXISTS (SELECT 1 FROM "jobs" WHERE "priority" =
    rowq_priority AND "retry_after" <= $2 AND ("locked_until" IS NULL OR "locked_until" <= $3) AND
    COALESCE("id" <> ALL($4), true)) THEN true WHEN rowq_number = 100 THEN EXISTS (SELECT 1 FROM
    "jobs" WHERE "priority" > rowq_priority AND "retry_after" <= $2 AND ("locked_until" IS NULL OR
    "locked_until" <= $3) AND COALESCE("id" <> ALL($4), true)) END);

-- probing the head of the queue: $1 now, $2 lease cutoff, $3 excluded ids, $4 suspects above, $5 limit -> id, priority, retry_after
WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT (SELECT "priority" FROM "jobs"
    ORDER BY "priority" LIMIT 1), 1 UNION ALL SELECT (SELECT "priority" FROM "jobs" WHERE "priority"
    > rowq_priority ORDER BY "priority" LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE
    rowq_priority IS NOT NULL AND rowq_number < 100) SELECT * FROM (SELECT rowq_row.* FROM
    rowq_priorities CROSS JOIN LATERAL (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE
    "priority" = rowq_priority AND "retry_after" <= $1 AND ("locked_until" IS NULL OR "locked_until"
    <= $2) AND COALESCE("id" <> ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND
    COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER
    BY "priority", "retry_after", "id" LIMIT $5) AS rowq_row) AS rowq_first UNION ALL SELECT * FROM
    (SELECT "id", "priority", "retry_after" FROM "jobs" WHERE "priority" > (SELECT rowq_priority
    FROM rowq_priorities WHERE rowq_number = 100) AND "retry_after" <= $1 AND ("locked_until" IS
    NULL OR "locked_until" <= $2) AND COALESCE("id" <> ALL($3), true) AND NOT ("locked_until" IS NOT
    NULL AND COALESCE("attempt", 1) + 0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND
    2147483647)) ORDER BY "priority", "retry_after", "id" LIMIT $5) AS rowq_rest LIMIT $5;

-- finding unfinished jobs -> seen
SELECT 1 FROM "jobs" WHERE true LIMIT 1;

-- insert: $1 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1) RETURNING "id";

-- insert with everything: $1 payload, $2 priority, $3 due_at, $4 headers -> id
INSERT INTO "jobs" ("payload", "priority", "retry_after", "headers") VALUES ($1, $2, $3, $4)
    RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), min(rowq_due), NULL, NULL FROM (SELECT '' AS rowq_queue,
    CASE WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND ("retry_after" IS NULL OR
    "retry_after" <= $1) THEN 0 WHEN ("locked_until" IS NULL OR "locked_until" <= $1) AND
    "retry_after" > $1 THEN CASE WHEN false THEN 4 ELSE CASE WHEN COALESCE("attempt", 1) > 1 THEN 3
    ELSE 2 END END WHEN "locked_until" > $1 THEN 5 ELSE 10 END AS rowq_state, "retry_after" AS
    rowq_due FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- insert two rows: $1 payload, $2 payload -> id
INSERT INTO "jobs" ("payload") VALUES ($1), ($2) RETURNING "id";

-- redrive: find: $1 now, $2 limit
SELECT "id" FROM "dead_letters" WHERE ((false OR ("locked_until" IS NULL OR "locked_until" <= $1)
    AND "retry_after" > $1 OR ("locked_until" IS NULL OR "locked_until" <= $1) AND ("retry_after" IS
    NULL OR "retry_after" <= $1))) ORDER BY "id" LIMIT $2;

-- redrive: find after a row: $1 cursor id, $2 now, $3 limit
SELECT "id" FROM "dead_letters" WHERE "id" > $1 AND ((false OR ("locked_until" IS NULL OR
    "locked_until" <= $2) AND "retry_after" > $2 OR ("locked_until" IS NULL OR "locked_until" <= $2)
    AND ("retry_after" IS NULL OR "retry_after" <= $2))) ORDER BY "id" LIMIT $3;

-- redrive: lock: $1 ids, $2 now
SELECT "id", NULL FROM "dead_letters" WHERE "id" = ANY($1) AND (((false OR ("locked_until" IS NULL
    OR "locked_until" <= $2) AND "retry_after" > $2 OR ("locked_until" IS NULL OR "locked_until" <=
    $2) AND ("retry_after" IS NULL OR "retry_after" <= $2)))) IS TRUE FOR UPDATE SKIP LOCKED;

-- redrive: change: $1 constant, $2 constant, $3 constant, $4 now, $5 ids
INSERT INTO "jobs" ("id", "queue", "priority", "retry_after", "attempt", "locked_until",
    "processed_at", "account", "cents", "headers", "payload") OVERRIDING SYSTEM VALUE SELECT "id",
    "queue", "priority", CASE WHEN ("retry_after" BETWEEN $1 AND $2) THEN COALESCE($3,
    "retry_after") ELSE $4 END, 1, NULL, "processed_at", "account", "cents", "headers", "payload"
    FROM "dead_letters" WHERE "id" = ANY($5) AND (((false OR ("locked_until" IS NULL OR
    "locked_until" <= $4) AND "retry_after" > $4 OR ("locked_until" IS NULL OR "locked_until" <= $4)
    AND ("retry_after" IS NULL OR "retry_after" <= $4)))) IS TRUE;

-- redrive: change: $1 ids, $2 now
DELETE FROM "dead_letters" WHERE "id" = ANY($1) AND (((false OR ("locked_until" IS NULL OR
    "locked_until" <= $2) AND "retry_after" > $2 OR ("locked_until" IS NULL OR "locked_until" <= $2)
    AND ("retry_after" IS NULL OR "retry_after" <= $2)))) IS TRUE;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("priority", "retry_after", "id");

---- lease_rows

-- claim: $1 lease cutoff, $2 excluded ids, $3 suspects above, $4 limit -> id
SELECT "id" FROM "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $1) AND COALESCE("id" <>
    ALL($2), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $3 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT $4 FOR NO KEY UPDATE
    SKIP LOCKED;

-- claim: $1 cursor id, $2 lease cutoff, $3 excluded ids, $4 suspects above, $5 limit -> id
SELECT "id" FROM "jobs" WHERE ("id") > ($1) AND ("locked_until" IS NULL OR "locked_until" <= $2) AND
    COALESCE("id" <> ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) +
    0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT $5 FOR NO
    KEY UPDATE SKIP LOCKED;

-- claim: $1 lease cutoff, $2 excluded ids, $3 suspects above, $4 limit, $5 max bytes, $6 expiry -> id, attempt, token, data, data, data, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + CASE WHEN pg_column_size("id") > 1024
    THEN octet_length(CAST("id" AS text)) ELSE 0 END + COALESCE(octet_length(CAST("account" AS
    text)), 0) + CASE WHEN pg_column_size("cents") > 1024 THEN octet_length(CAST("cents" AS text))
    ELSE 0 END AS rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM
    "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $1) AND COALESCE("id" <> ALL($2),
    true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $3 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT $4 FOR NO KEY UPDATE
    SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($5 AS bigint)),
    rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647 THEN
    2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until" = $6 FROM
    (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list
    WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "locked_until"
    AS c2, "id" AS c3, "account" AS c4, "cents" AS c5, rowq_expired AS c6, "id" AS o0) SELECT c0,
    c1, c2, c3, c4, c5, c6 FROM rowq_taken ORDER BY o0;

-- claim: $1 cursor id, $2 lease cutoff, $3 excluded ids, $4 suspects above, $5 limit, $6 max bytes, $7 expiry -> id, attempt, token, data, data, data, lease expired
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "id" AS rowq_id, 0 + CASE WHEN pg_column_size("id") > 1024
    THEN octet_length(CAST("id" AS text)) ELSE 0 END + COALESCE(octet_length(CAST("account" AS
    text)), 0) + CASE WHEN pg_column_size("cents") > 1024 THEN octet_length(CAST("cents" AS text))
    ELSE 0 END AS rowq_size, CASE WHEN "locked_until" IS NOT NULL THEN 1 END AS rowq_expired FROM
    "jobs" WHERE ("id") > ($1) AND ("locked_until" IS NULL OR "locked_until" <= $2) AND
    COALESCE("id" <> ALL($3), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) +
    0 > $4 AND (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT $5 FOR NO
    KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($6 AS
    bigint)), rowq_taken AS (UPDATE "jobs" SET "attempt" = CASE WHEN "attempt" + 0 >= 2147483647
    THEN 2147483647 WHEN "attempt" + 0 > 0 THEN "attempt" + 1 ELSE 2 END, "locked_until" = $7 FROM
    (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list
    WHERE "id" BETWEEN rowq_id AND rowq_id RETURNING "id" AS c0, "attempt" - 1 AS c1, "locked_until"
    AS c2, "id" AS c3, "account" AS c4, "cents" AS c5, rowq_expired AS c6, "id" AS o0) SELECT c0,
    c1, c2, c3, c4, c5, c6 FROM rowq_taken ORDER BY o0;

-- ack: $1 id, $2 token
DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- ack: $1 ids, $2 tokens -> id, token
WITH rowq_done AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) =
    cardinality(CAST($1 AS bigint[])) AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM
    rowq_done WHERE NOT (SELECT rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all
    WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = ANY(CAST($1 AS bigint[])) FOR UPDATE SKIP
    LOCKED;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (DELETE FROM "jobs" USING (SELECT * FROM unnest(CAST($1 AS bigint[]), CAST($2 AS
    timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1))
    AS rowq_once OFFSET 0) AS rowq_list WHERE "id" BETWEEN rowq_id AND rowq_id AND "locked_until" IS
    NOT DISTINCT FROM rowq_token RETURNING 1) SELECT CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job
    is locked or has lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS bigint[]),
    CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1,
    (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND rowq_id AND
    "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- retry_after: $1 id, $2 token
UPDATE "jobs" SET "locked_until" = NULL WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "jobs" SET "locked_until" = $1, "attempt" = "attempt" - 1 WHERE "id" = $2 AND "locked_until"
    IS NOT DISTINCT FROM $3;

-- dead letter: $1 id, $2 token
WITH rowq_gone AS (DELETE FROM "jobs" WHERE "id" = $1 AND "locked_until" IS NOT DISTINCT FROM $2
    RETURNING "id", "queue", "priority", "retry_after", "attempt", "locked_until", "processed_at",
    "account", "cents", "headers", "payload"), rowq_moved AS (INSERT INTO "dead_letters" ("id",
    "queue", "priority", "retry_after", "attempt", "locked_until", "processed_at", "account",
    "cents", "headers", "payload") OVERRIDING SYSTEM VALUE SELECT "id", "queue", "priority",
    "retry_after", "attempt", NULL, "processed_at", "account", "cents", "headers", "payload" FROM
    rowq_gone RETURNING 1) SELECT CASE WHEN NOT (SELECT count(*) FROM (SELECT CAST(a.attname AS
    text), CASE WHEN t.typtype = 'd' THEN format_type(t.typbasetype, t.typtypmod) WHEN t.typtype =
    'e' THEN (SELECT 'enum(' || string_agg(quote_literal(enumlabel), ',' ORDER BY enumsortorder) ||
    ')' FROM pg_enum WHERE enumtypid = t.oid) ELSE format_type(a.atttypid, a.atttypmod) END, NOT
    (a.attnotnull OR t.typnotnull), a.attgenerated <> '', CASE WHEN a.attidentity <> '' THEN
    'identity' ELSE COALESCE((SELECT pg_get_expr(adbin, 0) FROM pg_attrdef WHERE adrelid =
    a.attrelid AND adnum = a.attnum AND a.attgenerated = ''), t.typdefault) END, CASE
    getdatabaseencoding() WHEN 'UTF8' THEN 4 ELSE 1 END FROM pg_attribute a JOIN pg_type t ON t.oid
    = a.atttypid WHERE a.attrelid = to_regclass('"jobs"') AND a.attnum > 0 AND NOT a.attisdropped
    ORDER BY a.attnum) AS rowq_columns) = 12 THEN CAST(concat('rowq: ', '"jobs"', ' changed its
    columns during the move') AS integer) WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN
    CAST(concat('rowq: ', '"dead_letters"', ' did not store the moved row; check its triggers and
    rules') AS integer) END FROM rowq_gone;

-- inspecting a row: $1 id -> id, token
SELECT "id", "locked_until" FROM "jobs" WHERE "id" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT *
    FROM unnest(CAST($1 AS bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN
    rowq_id AND rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "jobs" SET "locked_until" = $3 FROM (SELECT *
    FROM rowq_free, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "id"
    BETWEEN rowq_id AND rowq_id RETURNING rowq_id, "locked_until") TABLE rowq_renewed UNION ALL
    SELECT rowq_id, rowq_token FROM "jobs" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS
    bigint[]), CAST($2 AS timestamp with time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "id" BETWEEN rowq_id AND
    rowq_id AND "locked_until" IS NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT
    rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 lease cutoff, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    text[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups WHERE EXISTS
    (SELECT 1 FROM "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $2) AND COALESCE("id"
    <> ALL($3), true));

-- probing the head of the queue: $1 lease cutoff, $2 excluded ids, $3 suspects above, $4 limit -> id
SELECT "id" FROM "jobs" WHERE ("locked_until" IS NULL OR "locked_until" <= $1) AND COALESCE("id" <>
    ALL($2), true) AND NOT ("locked_until" IS NOT NULL AND COALESCE("attempt", 1) + 0 > $3 AND
    (COALESCE("attempt", 1) + 0 BETWEEN 3 AND 2147483647)) ORDER BY "id" LIMIT $4;

-- finding unfinished jobs: $1 skipped ids -> seen
SELECT 1 FROM "jobs" WHERE true AND COALESCE("id" <> ALL($1), true) LIMIT 1;

-- insert: $1 id, $2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES ($1, $2) RETURNING "id";

-- insert with everything: $1 id, $2 data -> id
INSERT INTO "jobs" ("id", "account") VALUES ($1, $2) RETURNING "id";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT '' AS rowq_queue, CASE WHEN
    ("locked_until" IS NULL OR "locked_until" <= $1) THEN 0 WHEN "locked_until" > $1 THEN 5 ELSE 10
    END AS rowq_state FROM "jobs") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "jobs_claim" ON "jobs" ("id");

---- lease_quoted

-- claim: $1 queue, $2 lease cutoff, $3 excluded ids, $4 limit -> id
SELECT "The ""Id""" FROM "main"."Two ""Words""" WHERE "select" = $1 AND ("lease end" IS NULL OR
    "lease end" <= $2) AND COALESCE("The ""Id""" <> ALL($3), true) ORDER BY "The ""Id""" LIMIT $4
    FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 cursor id, $2 queue, $3 lease cutoff, $4 excluded ids, $5 limit -> id
SELECT "The ""Id""" FROM "main"."Two ""Words""" WHERE ("The ""Id""") > ($1) AND "select" = $2 AND
    ("lease end" IS NULL OR "lease end" <= $3) AND COALESCE("The ""Id""" <> ALL($4), true) ORDER BY
    "The ""Id""" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED;

-- claim: $1 queue, $2 lease cutoff, $3 excluded ids, $4 limit, $5 max bytes, $6 expiry -> id, token, payload
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "The ""Id""" AS rowq_id, 0 + CASE WHEN
    pg_column_size("payload") > 1024 THEN octet_length(CAST("payload" AS text)) ELSE 0 END AS
    rowq_size FROM "main"."Two ""Words""" WHERE "select" = $1 AND ("lease end" IS NULL OR "lease
    end" <= $2) AND COALESCE("The ""Id""" <> ALL($3), true) ORDER BY "The ""Id""" LIMIT $4 FOR NO
    KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST($5 AS
    bigint)), rowq_taken AS (UPDATE "main"."Two ""Words""" SET "lease end" = $6 FROM (SELECT * FROM
    rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "The ""Id"""
    BETWEEN rowq_id AND rowq_id RETURNING "The ""Id""" AS c0, "lease end" AS c1, "payload" AS c2,
    "The ""Id""" AS o0) SELECT c0, c1, c2 FROM rowq_taken ORDER BY o0;

-- claim: $1 cursor id, $2 queue, $3 lease cutoff, $4 excluded ids, $5 limit, $6 max bytes, $7 expiry -> id, token, payload
WITH rowq_due AS MATERIALIZED (SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED
    PRECEDING) AS rowq_total FROM (SELECT "The ""Id""" AS rowq_id, 0 + CASE WHEN
    pg_column_size("payload") > 1024 THEN octet_length(CAST("payload" AS text)) ELSE 0 END AS
    rowq_size FROM "main"."Two ""Words""" WHERE ("The ""Id""") > ($1) AND "select" = $2 AND ("lease
    end" IS NULL OR "lease end" <= $3) AND COALESCE("The ""Id""" <> ALL($4), true) ORDER BY "The
    ""Id""" LIMIT $5 FOR NO KEY UPDATE SKIP LOCKED) AS rowq_row) AS rowq_sized WHERE rowq_total -
    rowq_size < CAST($6 AS bigint)), rowq_taken AS (UPDATE "main"."Two ""Words""" SET "lease end" =
    $7 FROM (SELECT * FROM rowq_due, generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS
    rowq_list WHERE "The ""Id""" BETWEEN rowq_id AND rowq_id RETURNING "The ""Id""" AS c0, "lease
    end" AS c1, "payload" AS c2, "The ""Id""" AS o0) SELECT c0, c1, c2 FROM rowq_taken ORDER BY o0;

-- ack: $1 id, $2 token
DELETE FROM "main"."Two ""Words""" WHERE "The ""Id""" = $1 AND "lease end" IS NOT DISTINCT FROM $2;

-- ack: $1 ids, $2 tokens -> id, token
WITH rowq_done AS (DELETE FROM "main"."Two ""Words""" USING (SELECT * FROM unnest(CAST($1 AS
    uuid[]), CAST($2 AS timestamp without time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "The ""Id""" BETWEEN
    rowq_id AND rowq_id AND "lease end" IS NOT DISTINCT FROM rowq_token RETURNING rowq_id,
    rowq_token), rowq_all AS (SELECT count(*) = cardinality(CAST($1 AS uuid[])) AS rowq_is FROM
    rowq_done) SELECT rowq_id, rowq_token FROM rowq_done WHERE NOT (SELECT rowq_is FROM rowq_all)
    UNION ALL SELECT NULL, NULL FROM rowq_all WHERE rowq_is;

-- ack: $1 ids -> id, token
SELECT "The ""Id""", "lease end" FROM "main"."Two ""Words""" WHERE "The ""Id""" = ANY(CAST($1 AS
    uuid[])) FOR UPDATE SKIP LOCKED;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (DELETE FROM "main"."Two ""Words""" USING (SELECT * FROM unnest(CAST($1 AS
    uuid[]), CAST($2 AS timestamp without time zone[])) AS rowq_asked(rowq_id, rowq_token),
    generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list WHERE "The ""Id""" BETWEEN
    rowq_id AND rowq_id AND "lease end" IS NOT DISTINCT FROM rowq_token RETURNING 1) SELECT
    CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has lost its lease, so the
    settlement is repeated' END AS integer) FROM rowq_held;

-- ack: $1 ids, $2 tokens, $3 limit
WITH rowq_held AS (SELECT 1 FROM "main"."Two ""Words""" AS rowq_row JOIN (SELECT * FROM
    unnest(CAST($1 AS uuid[]), CAST($2 AS timestamp without time zone[])) AS rowq_asked(rowq_id,
    rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list ON "The ""Id"""
    BETWEEN rowq_id AND rowq_id AND "lease end" IS NOT DISTINCT FROM rowq_token FOR NO KEY UPDATE OF
    rowq_row SKIP LOCKED) SELECT CAST(CASE WHEN count(*) <> $3 THEN 'rowq: a job is locked or has
    lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held;

-- retry: $1 id, $2 token
UPDATE "main"."Two ""Words""" SET "lease end" = NULL WHERE "The ""Id""" = $1 AND "lease end" IS NOT
    DISTINCT FROM $2;

-- retry_after: $1 id, $2 token
UPDATE "main"."Two ""Words""" SET "lease end" = NULL WHERE "The ""Id""" = $1 AND "lease end" IS NOT
    DISTINCT FROM $2;

-- release: $1 released lease, $2 id, $3 token
UPDATE "main"."Two ""Words""" SET "lease end" = $1 WHERE "The ""Id""" = $2 AND "lease end" IS NOT
    DISTINCT FROM $3;

-- release: $1 released lease, $2 id, $3 token
UPDATE "main"."Two ""Words""" SET "lease end" = $1 WHERE "The ""Id""" = $2 AND "lease end" IS NOT
    DISTINCT FROM $3;

-- dead letter: $1 destination, $2 id, $3 token
UPDATE "main"."Two ""Words""" SET "select" = $1, "lease end" = NULL WHERE "The ""Id""" = $2 AND
    "lease end" IS NOT DISTINCT FROM $3;

-- inspecting a row: $1 id -> id, token
SELECT "The ""Id""", "lease end" FROM "main"."Two ""Words""" WHERE "The ""Id""" = $1;

-- renew: $1 ids, $2 tokens, $3 expiry -> id, token
WITH rowq_free AS MATERIALIZED (SELECT rowq_id, rowq_token FROM "main"."Two ""Words""" AS rowq_row
    JOIN (SELECT * FROM unnest(CAST($1 AS uuid[]), CAST($2 AS timestamp without time zone[])) AS
    rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS
    rowq_list ON "The ""Id""" BETWEEN rowq_id AND rowq_id AND "lease end" IS NOT DISTINCT FROM
    rowq_token FOR NO KEY UPDATE OF rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE "main"."Two
    ""Words""" SET "lease end" = $3 FROM (SELECT * FROM rowq_free, generate_series(1, (SELECT 1)) AS
    rowq_once OFFSET 0) AS rowq_list WHERE "The ""Id""" BETWEEN rowq_id AND rowq_id RETURNING
    rowq_id, "lease end") TABLE rowq_renewed UNION ALL SELECT rowq_id, rowq_token FROM "main"."Two
    ""Words""" AS rowq_row JOIN (SELECT * FROM unnest(CAST($1 AS uuid[]), CAST($2 AS timestamp
    without time zone[])) AS rowq_asked(rowq_id, rowq_token), generate_series(1, (SELECT 1)) AS
    rowq_once OFFSET 0) AS rowq_list ON "The ""Id""" BETWEEN rowq_id AND rowq_id AND "lease end" IS
    NOT DISTINCT FROM rowq_token WHERE rowq_id <> ALL(ARRAY(SELECT rowq_id FROM rowq_renewed));

-- polling for due jobs: $1 ids, $2 lease cutoff, $3 excluded ids -> seen
SELECT rowq_number FROM (SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST($1 AS
    character varying[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)) AS rowq_groups
    WHERE EXISTS (SELECT 1 FROM "main"."Two ""Words""" WHERE "select" = rowq_group AND ("lease end"
    IS NULL OR "lease end" <= $2) AND COALESCE("The ""Id""" <> ALL($3), true));

-- probing the head of the queue: $1 queue, $2 lease cutoff, $3 excluded ids, $4 limit -> id
SELECT "The ""Id""" FROM "main"."Two ""Words""" WHERE "select" = $1 AND ("lease end" IS NULL OR
    "lease end" <= $2) AND COALESCE("The ""Id""" <> ALL($3), true) ORDER BY "The ""Id""" LIMIT $4;

-- finding unfinished jobs: $1 queue, $2 skipped ids -> seen
SELECT 1 FROM "main"."Two ""Words""" WHERE true AND "select" = $1 AND COALESCE("The ""Id""" <>
    ALL($2), true) LIMIT 1;

-- insert: $1 queue, $2 payload -> id
INSERT INTO "main"."Two ""Words""" ("select", "payload") VALUES ($1, $2) RETURNING "The ""Id""";

-- insert with everything: $1 queue, $2 payload -> id
INSERT INTO "main"."Two ""Words""" ("select", "payload") VALUES ($1, $2) RETURNING "The ""Id""";

-- stats: $1 now
SELECT rowq_queue, rowq_state, count(*), NULL, NULL, NULL FROM (SELECT "select" AS rowq_queue, CASE
    WHEN ("lease end" IS NULL OR "lease end" <= $1) THEN 0 WHEN "lease end" > $1 THEN 5 ELSE 10 END
    AS rowq_state FROM "main"."Two ""Words""") AS rowq_jobs GROUP BY rowq_queue, rowq_state;

-- the claim index
CREATE INDEX IF NOT EXISTS "Two ""Words""_claim" ON "main"."Two ""Words""" ("select", "The ""Id""");

