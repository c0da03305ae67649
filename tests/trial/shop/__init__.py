"""The Django application of the trial. The variable SHOP_RELEASE selects one of three releases.

Release 2 adds a step in the middle of the saga, a Python task and a C++ kind.
Release 3 removes that step again, renames a task, changes one schedule's interval and removes the
other schedule. With SHOP_CANARY, a release raises the limits and adds a schedule.
"""

import os

RELEASE = int(os.environ.get("SHOP_RELEASE", "1"))
IS_CANARY = "SHOP_CANARY" in os.environ
