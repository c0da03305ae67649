"""Prints 10,000 random cron expressions with their next time in UTC, for cron_test.cpp.

Each line is "START NEXT VERDICT EXPRESSION", in seconds since 1970. NEXT is croniter's answer,
unless a search of the calendar shows that to be wrong.
"""
import random
from datetime import datetime, timedelta

from croniter import CroniterBadDateError, croniter

EPOCH = datetime(1970, 1, 1)
FIELDS = [
    (0, 59, []),
    (0, 23, []),
    (1, 31, []),
    (1, 12, "jan feb mar apr may jun jul aug sep oct nov dec".split()),
    (0, 7, "sun mon tue wed thu fri sat".split()),
]
SHORTCUTS = "@hourly @daily @midnight @weekly @monthly @yearly @annually".split()


def random_item(low, high, names):
    def spell(value):
        return names[value - low] if value - low < len(names) and random.random() < 0.3 else value

    first = random.randint(low, high)
    span = f"{spell(first)}-{spell(random.randint(first, high))}"
    step = random.randint(1, high // 2)
    choices = [spell(first)] * 4 + [span, span, f"{span}/{step}", f"*/{step}", f"{first}/{step}"]
    return str(random.choice(choices + ["L"] * (high == 31)))


def random_expression():
    if random.random() < 0.01:
        return random.choice(SHORTCUTS)
    return " ".join(
        "*"
        if random.random() < 0.35
        else ",".join(random_item(*field) for _ in range(random.choice([1, 1, 1, 2, 3])))
        for field in FIELDS
    )


def expand(expression):
    """Like croniter.expand(), which would count L as one of the 31 days."""
    fields = croniter.expand(expression)[0]
    items = expression.split()[2].split(",") if "L" in expression else []
    if numbers := [item for item in items if item != "L"]:
        days = croniter.expand(f"* * {','.join(numbers)} * *")[0][2]
        fields[2] = days if days == ["*"] else days + ["l"]
    return fields


def search(fields, start):
    """Tries every day in turn, with the fields that expand() returns."""
    minutes, hours, days, months, weekdays = fields
    midnight = start.replace(hour=0, minute=0, second=0)
    for day in (midnight + timedelta(offset) for offset in range(9 * 366)):
        by_date = day.day in days or ("l" in days and (day + timedelta(1)).day == 1)
        by_weekday = day.isoweekday() % 7 in weekdays
        if months != ["*"] and day.month not in months:
            continue
        if not (by_date or by_weekday or days == weekdays == ["*"]):
            continue
        for hour in range(24) if hours == ["*"] else hours:
            for minute in range(60) if minutes == ["*"] else minutes:
                if (time := day.replace(hour=hour, minute=minute)) > start:
                    return time
    return None


def verdict(fields, cron, answer, truth):
    if answer == truth:
        return "agrees" if truth else "never"
    if fields != cron.expanded:
        return "last_day_counted"
    if answer is None and fields[2] != ["*"] and fields[4] != ["*"]:
        return "impossible_date_or_weekday"
    if answer and truth and truth < answer and truth.month == 3 and truth.day <= 3:
        return "start_of_march"
    if truth and "l" in fields[2] and 31 in fields[2] and (truth + timedelta(1)).day == 1:
        return "last_day_beside_31"
    return "unexplained"


random.seed(1)
for _ in range(10_000):
    expression = random_expression()
    start = datetime(2020, 1, 1) + timedelta(seconds=random.randrange(30 * 365 * 86_400))
    cron = croniter(expression, start)
    try:
        answer = cron.get_next(datetime)
    except CroniterBadDateError:
        answer = None
    fields = expand(expression)
    truth = search(fields, start)
    seconds = [int(((time or EPOCH) - EPOCH).total_seconds()) for time in (start, truth)]
    print(*seconds, verdict(fields, cron, answer, truth), expression)
