"""An import that fails for good is reported by a second job."""

import rowq
from rowq.testing import TestQueue

app = rowq.App()
status: dict[str, str] = {}


# begin: hook
def mark_failed(event: rowq.JobEvent) -> None:
    status[event.arguments["file"]] = event.error


@app.task(max_attempts=1, on_death=mark_failed)  # or @app.on_death, for all tasks
def import_file(file: str) -> None:
    raise ValueError("not a CSV file")
    # end: hook


with TestQueue(app) as queue:
    import_file.push("cat.png")
    queue.run(raise_errors=False)
assert "not a CSV file" in status["cat.png"]
