// Signs up a user and enqueues two emails, in one MySQL or MariaDB transaction.
import mysql from "mysql2/promise";

// begin: enqueue
async function enqueue(connection, queue, job, delaySeconds = 0) {
    await connection.execute(
        `INSERT INTO rowq_jobs (queue, payload, retry_after)
         VALUES (?, ?, UTC_TIMESTAMP(6) + INTERVAL ? SECOND)`,
        [queue, JSON.stringify(job), delaySeconds]);
}
// end: enqueue

const email = process.argv[2];
const connection = await mysql.createConnection(process.env.DATABASE_URL);
try {
    await connection.beginTransaction();
    await enqueue(connection, "emails", { to: email, template: "welcome" });
    await enqueue(connection, "emails", { to: email, template: "tips" }, 86400);
    await connection.execute("INSERT INTO users (email) VALUES (?)", [email]);
    await connection.commit();
} catch (error) {
    await connection.rollback();
    throw error;
} finally {
    await connection.end();
}
