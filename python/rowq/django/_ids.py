"""The ids of results. Those of jobs are consecutive, so Django's users get them signed."""

from django.core import signing

from ._compat import TaskResultDoesNotExist


def signer_of(backend: str) -> signing.Signer:
    """Raises Django's `ImproperlyConfigured` if there is no SECRET_KEY."""
    return signing.Signer(salt=f"rowq.django.result:{backend}")


def result_id(job_id: int | str, backend: str = "default") -> str:
    """Returns the id by which Django knows a job, such as one that `rowq ls` shows."""
    return str(signer_of(backend).sign(job_id))


def job_id(result_id: str, backend: str = "default") -> int | str:
    """Returns the id by which rowq knows a `TaskResult`. Raises `TaskResultDoesNotExist`."""
    try:
        id = str(signer_of(backend).unsign(str(result_id)))
    except (signing.BadSignature, UnicodeError):
        raise TaskResultDoesNotExist(f"{result_id!r} is not a signed id of this backend") from None
    return int(id) if id.isdecimal() else id
