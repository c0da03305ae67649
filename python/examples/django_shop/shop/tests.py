from django.test import TestCase, TransactionTestCase

from rowq.django import get_app
from rowq.testing import TestQueue
from shop.tasks import sign_up


class Pushing(TestCase):
    def test_the_job_is_part_of_the_tests_transaction(self):
        self.assertEqual(sign_up("ada").status, "READY")


class Running(TransactionTestCase):  # tasks run on another thread, and see only committed rows
    def test_a_new_user_is_welcomed(self):
        with TestQueue(get_app()) as queue:
            result = sign_up("ada")
            queue.run()
            result.refresh()
        self.assertEqual(result.return_value, "Welcome, ada")
