"""The example of docs/guides/python/celery.md."""

import runpy
from pathlib import Path


def test_a_chord_with_retries_and_an_error_callback(url, rowq_queue):
    names = runpy.run_path(Path(__file__).parents[1] / "examples/from_celery.py")
    queue, outbox = rowq_queue(names["app"]), names["outbox"]
    Path("inbox").mkdir()
    Path("inbox/a.txt").write_text("one two")
    names["scan_inbox"].push()
    queue.run()
    assert outbox == ["2 words"]
    names["count_all"]([Path("inbox/a.txt"), Path("lost.txt")])
    queue.run(raise_errors=False)
    assert sorted(outbox[1:]) == ["gave up on lost.txt", "some files could not be read"]
