"""Describes and logs the exception of a task or a step."""

import sys
import traceback

from ._connector import enabled_logger
from ._protocol import Job
from ._values import MAX_VALUE_BYTES


def class_path(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")


def text_of(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:  # a faulty __str__ must not cost the job its outcome
        return class_path(type(error))


def report(job: Job, error: BaseException, *, step: str = "", is_expected: bool) -> str:
    """Returns the traceback without rowq's frames, and logs it unless the error `is_expected`."""
    trace = ""
    try:
        frames, own = error.__traceback__, ("rowq", "rowq.django")
        while frames and frames.tb_next and frames.tb_frame.f_globals.get("__package__") in own:
            frames = frames.tb_next
        error = error.with_traceback(frames)
        trace = "".join(traceback.format_exception(error)).encode(errors="replace").decode()
        if not is_expected:
            event = {"event": "raised", "id": job.id, "kind": job.kind, "attempt": job.attempt}
            enabled_logger().error(
                "job %s (%s) has raised%s",
                *(job.id, job.kind, f' in step "{step}"' if step else ""),
                exc_info=error,
                extra={"rowq": event},
            )
    except Exception:  # nor must a faulty log handler
        sys.excepthook(*sys.exc_info())
    half = MAX_VALUE_BYTES // 2
    return trace if len(trace) <= MAX_VALUE_BYTES else f"{trace[:half]}\n..\n{trace[-half:]}"
