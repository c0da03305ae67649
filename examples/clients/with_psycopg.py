# Signs up a user and enqueues two emails, in one PostgreSQL transaction.
import json
import os
import sys

import psycopg


def enqueue(connection, queue, job, delay_seconds=0):
    connection.execute(
        "INSERT INTO rowq_jobs (queue, payload, retry_after)"
        " VALUES (%s, %s, clock_timestamp() + make_interval(secs => %s))",
        (queue, json.dumps(job), delay_seconds))
    connection.execute("SELECT pg_notify('rowq_jobs', %s)", (queue,))  # sent by the commit


email = sys.argv[1]
with psycopg.connect(os.environ["DATABASE_URL"]) as connection, connection.transaction():
    enqueue(connection, "emails", {"to": email, "template": "welcome"})
    enqueue(connection, "emails", {"to": email, "template": "tips"}, delay_seconds=86400)
    connection.execute("INSERT INTO users (email) VALUES (%s)", (email,))
