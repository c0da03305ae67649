"""A backend for Django's tasks. Add "rowq.django" to INSTALLED_APPS.

See docs/guides/python/django.md.
"""

from ._app import get_app, options, schedule
from ._backend import Backend
from ._ids import job_id, result_id

__all__ = ["Backend", "get_app", "job_id", "options", "result_id", "schedule"]
