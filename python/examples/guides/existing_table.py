"""Serves a table with a status column that was not designed for rowq."""

import sqlite3
from pathlib import Path

import rowq

db = sqlite3.connect("app.db", timeout=60)
db.executescript("""
    CREATE TABLE task_queue (id INTEGER PRIMARY KEY AUTOINCREMENT, queue TEXT, task TEXT,
        status TEXT, payload TEXT, started_at INTEGER, tries INTEGER DEFAULT 0, error TEXT);
    CREATE INDEX task_queue_claim ON task_queue (queue, status, id);
    INSERT INTO task_queue (queue, task, status, payload) VALUES
        ('default', 'resize', 'pending', '{"file": "good.jpg"}'),
        ('default', 'resize', 'pending', '{"file": "bad.jpg"}');
""")
Path("rowq.toml").write_text("""
[[table]]
name = "task_queue"
id = "id"
queue = "queue"
kind = "task"
locked_at = { column = "started_at", format = "epoch_seconds" }
attempt = { column = "tries", from = 0 }
last_error = "error"
payload = "payload"

[table.status]
column = "status"
pending = "pending"
running = "processing"
done = "done"
dead = "failed"
""")


def make_thumbnail(file: str) -> None:
    if file == "bad.jpg":
        raise ValueError("cannot do that")


# begin: worker
app = rowq.App("sqlite:app.db", table="task_queue", config="rowq.toml")


@app.task(kind="resize", max_attempts=2)  # runs the rows whose kind is "resize"
def resize(file: str) -> None:  # the payload is {"file": "good.jpg"}
    make_thumbnail(file)


with rowq.Worker(app, rowq.WorkerOptions(drain=True)) as worker:
    worker.wait()
# end: worker

rows = db.execute("SELECT status FROM task_queue ORDER BY id").fetchall()
assert rows == [("done",), ("failed",)], rows
