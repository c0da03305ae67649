"""An event commits to an outbox together with the change that it describes."""

import sqlite3

import rowq

# begin: push
outbox = rowq.App("sqlite:shop.db", table="outbox", order="key")
paid = outbox.external("paid", queue="orders")  # no Python task handles this kind
# end: push

outbox.connector.migrate()
assert outbox.jobs.list() == []
db = sqlite3.connect("shop.db", timeout=60)
db.executescript("CREATE TABLE orders (id, state); INSERT INTO orders VALUES (17, 'placed')")

db.execute("UPDATE orders SET state = 'paid' WHERE id = 17")
paid.using(connection=db, partition_key="order-17").push(total=5)
db.rollback()  # takes the event back too

# begin: push
with db:  # commits at the end of the block
    db.execute("UPDATE orders SET state = 'paid' WHERE id = 17")
    paid.using(connection=db, partition_key="order-17").push(total=12)
# end: push

assert [(job.kind, job.arguments) for job in outbox.jobs.list()] == [("paid", {"total": 12})]
