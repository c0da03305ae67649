#!/usr/bin/env bash
# Serves a table with a status column that was not designed for rowq. Needs rowq and sqlite3 on the PATH.
set -euo pipefail
export ROWQ_DB=sqlite:app.db
sqlite3 app.db <<'SQL'
CREATE TABLE task_queue (id INTEGER PRIMARY KEY AUTOINCREMENT, status TEXT, payload TEXT,
                         started_at INTEGER, tries INTEGER DEFAULT 0, error TEXT);
CREATE INDEX task_queue_claim ON task_queue (status, id);
INSERT INTO task_queue (status, payload) VALUES ('pending', 'good'), ('pending', 'bad');
SQL
echo '[ "$(cat)" = good ]' >run.sh

# begin: worker
cat >rowq.toml <<'TOML'
[[table]]
name = "task_queue"
id = "id"
status = { column = "status", pending = "pending", running = "processing", done = "done", dead = "failed" }
locked_at = { column = "started_at", format = "epoch_seconds" }
attempt = { column = "tries", from = 0 }
last_error = "error"
payload = "payload"
TOML
rowq --config rowq.toml --table task_queue work --exec 'sh run.sh' --max-attempts 2 --drain
# end: worker

[ "$(sqlite3 app.db 'SELECT status FROM task_queue ORDER BY id' | paste -sd ' ')" = 'done failed' ]
