from django.contrib.auth.models import User
from django.test import TestCase

from rowq.django import get_app
from rowq.testing import TestQueue
from shop.tasks import sign_up, welcome


class SignUp(TestCase):
    def test_a_new_user_is_welcomed(self):
        queue = self.enterContext(TestQueue(get_app()))
        result = sign_up("ada")
        queue.assert_pushed(welcome, User.objects.get().pk)
        queue.run()
        result.refresh()
        self.assertEqual(result.return_value, "Welcome, ada")

    def test_without_a_test_queue_the_job_waits_in_the_test_database(self):
        result = sign_up("ada")
        result.refresh()
        self.assertEqual(result.status, "READY")
