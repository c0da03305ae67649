"""Django's settings. rowq keeps all its defaults."""

import os

SECRET_KEY = "for tests"
ALLOWED_HOSTS = ["127.0.0.1"]
TIME_ZONE = "UTC"
ROOT_URLCONF = "shop.web"
INSTALLED_APPS = ["rowq.django", "shop"]
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": "shop",
        "USER": os.environ["SHOP_DB_USER"],
        "HOST": os.environ["SHOP_DB_HOST"],
        "PORT": os.environ["SHOP_DB_PORT"],
        "DISABLE_SERVER_SIDE_CURSORS": True,  # as Django requires behind a transaction pooler
    }
}
TASKS = {
    "default": {"BACKEND": "rowq.django.Backend", "QUEUES": ["orders", "mail", "invoices"]},
    "outbox": {"BACKEND": "rowq.django.Backend", "OPTIONS": {"TABLE": "outbox", "ORDER": "key"}},
}
