import uuid
from collections.abc import Callable

import main
from fastapi.testclient import TestClient

from rowq.testing import TestQueue


def test_a_new_user_is_welcomed_once(rowq_queue: Callable[..., TestQueue]) -> None:
    queue, email = rowq_queue(main.queue), f"{uuid.uuid4()}@example.org"
    with TestClient(main.app) as client:
        job = client.post("/users", params={"email": email}).json()["job"]
        assert client.post("/users", params={"email": email}).status_code == 409
        queue.assert_pushed(main.welcome, email)
        assert len(queue.pushed()) == 1  # the second push was rolled back
        queue.run()
        assert client.get(f"/jobs/{job}").json()["value"] == f"sent to {email}"
