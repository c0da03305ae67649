// Signs up a user and enqueues two emails, in one PostgreSQL transaction.
import pg from "pg";

async function enqueue(client, queue, job, delaySeconds = 0) {
    await client.query(
        `INSERT INTO rowq_jobs (queue, payload, retry_after)
         VALUES ($1, $2, clock_timestamp() + make_interval(secs => $3))`,
        [queue, JSON.stringify(job), delaySeconds]);
    await client.query("SELECT pg_notify('rowq_jobs', $1)", [queue]); // sent by the commit
}

const email = process.argv[2];
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const client = await pool.connect(); // pool.query() would run outside the transaction
try {
    await client.query("BEGIN");
    await enqueue(client, "emails", { to: email, template: "welcome" });
    await enqueue(client, "emails", { to: email, template: "tips" }, 86400);
    await client.query("INSERT INTO users (email) VALUES ($1)", [email]);
    await client.query("COMMIT");
} catch (error) {
    await client.query("ROLLBACK");
    throw error;
} finally {
    client.release();
    await pool.end();
}
