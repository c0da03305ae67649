# Signs up a user and enqueues two emails, in one SQLite transaction.
import json
import os
import sqlite3
import sys


# begin: enqueue
def enqueue(connection, queue, job, delay_seconds=0):
    connection.execute(
        "INSERT INTO rowq_jobs (queue, payload, retry_after)"
        " VALUES (?, ?, strftime('%Y-%m-%d %H:%M:%f000', 'now', ? || ' seconds'))",
        (queue, json.dumps(job), delay_seconds))
# end: enqueue


email = sys.argv[1]
connection = sqlite3.connect(os.environ["DATABASE_URL"].removeprefix("sqlite:"), timeout=30)
with connection:  # commits, or rolls back after an exception
    enqueue(connection, "emails", {"to": email, "template": "welcome"})
    enqueue(connection, "emails", {"to": email, "template": "tips"}, delay_seconds=86400)
    connection.execute("INSERT INTO users (email) VALUES (?)", (email,))
connection.close()
