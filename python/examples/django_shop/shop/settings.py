INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "rowq.django", "shop"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}}
TASKS = {"default": {"BACKEND": "rowq.django.Backend"}}
