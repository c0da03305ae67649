"""The Django application of the trial. The variable SHOP_RELEASE selects one of three releases.

Release 2 adds a step in the middle of the saga, a Python task and a C++ kind.
Release 3 renames a task, changes one schedule's interval and removes the other schedule.
"""

import os

RELEASE = int(os.environ.get("SHOP_RELEASE", "1"))
