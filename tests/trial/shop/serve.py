"""python -m shop.serve PORT: serves the front end, with a thread for each request."""

import sys

from django.core.servers.basehttp import WSGIServer, run
from django.core.wsgi import get_wsgi_application

WSGIServer.request_queue_size = 128
run("127.0.0.1", int(sys.argv[1]), get_wsgi_application(), threading=True)
