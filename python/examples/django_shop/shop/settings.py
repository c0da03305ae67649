SECRET_KEY = "for this example only"
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "rowq.django", "shop"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}}
DATABASES["default"]["OPTIONS"] = {"transaction_mode": "IMMEDIATE"}  # the worker writes too
TASKS = {"default": {"BACKEND": "rowq.django.Backend"}}
