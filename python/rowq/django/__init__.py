"""A backend for `django.tasks`. Add "rowq.django" to INSTALLED_APPS; see docs/python/django.md."""

from ._app import get_app
from ._backend import Backend

__all__ = ["Backend", "get_app"]
