// The application of docs/tutorials/node.md.
import pg from "pg";

const email = process.argv[2];
const client = new pg.Client(process.env.ROWQ_DB);
await client.connect();
try {
    await client.query("CREATE TABLE IF NOT EXISTS users (email text PRIMARY KEY)");
    await client.query("BEGIN");
    await client.query(
        "INSERT INTO jobs.rowq_jobs (queue, kind, payload) VALUES ('default', 'welcome', $1)",
        [JSON.stringify({ email })]);
    await client.query("INSERT INTO users (email) VALUES ($1)", [email]);
    await client.query("COMMIT");
} finally {
    await client.end(); // rolls back unless it has committed
}
