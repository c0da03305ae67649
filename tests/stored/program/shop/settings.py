import os
from urllib.parse import parse_qsl, urlsplit

import pymysql

pymysql.install_as_MySQLdb()
url = urlsplit(os.environ["ROWQ_DB"])
if url.scheme == "sqlite":
    database = {"NAME": url.path, "OPTIONS": {"transaction_mode": "IMMEDIATE"}}
    engine = "sqlite3"
else:
    database = {"NAME": url.path[1:], "USER": url.username, "PASSWORD": url.password}
    database |= {"HOST": url.hostname, "PORT": url.port}
    engine = "postgresql" if url.scheme.startswith("postgres") else "mysql"
    if engine == "postgresql":  # its URL may name a socket
        database |= {name.upper(): value for name, value in parse_qsl(url.query)}

SECRET_KEY = "for tests"
INSTALLED_APPS = ["rowq.django", "shop"]
DATABASES = {"default": {"ENGINE": f"django.db.backends.{engine}", **database}}
TASKS = {
    "default": {
        "BACKEND": "rowq.django.Backend",
        "QUEUES": ["django"],
        "OPTIONS": {"KEEP_RESULT": 36_000 * 86_400},
    }
}
