"""Compares what was ordered with the shop's own tables, and with what the other systems have seen.

It uses neither rowq's code nor its tables. Each check yields one sentence for each violation.
"""

import itertools
import math
import re
import signal
from collections import Counter, defaultdict

FORWARD = ["reserve", "charge", "ship"]
UNDO = {"reserve": [], "charge": ["release"], "ship": ["refund", "release"]}
# "screen" has no place here: a saga that began before release 2 may skip it.
STEP_ORDER = [*FORWARD, "refund", "release"]

CONCURRENCY, TENANT_CONCURRENCY = 5, 2
MAIL_PER_SECOND, MAIL_BURST = 1, 1
MAIL_DELAY = 5  # the service sees a job some seconds after its start, on a busy machine


class Checker:
    def __init__(self, record):
        self.record = record
        self.ordered = {order["id"]: order for order in record["orders"]}
        self.saved = {order["id"]: order for order in record["tables"]["order"]}
        self.entries = _grouped(record["tables"]["entry"], lambda entry: entry["order_id"])
        self.calls = _grouped(record["calls"], lambda call: call["order"])
        self.events = _grouped(record["events"], lambda event: event["order"])
        self.outages = [one for one in record["faults"] if one["name"] in ("restart", "crash")]

    def checks(self):
        return {
            "nothing is lost": self.lost(),
            "nothing comes of an order that was rolled back": self.invented(),
            "no transactional effect is repeated": self.repeated(),
            "no saga takes both paths or goes back": self.sagas(),
            "events keep their order and their ids": self.event_order(),
            "limits hold": itertools.chain(self.concurrency(), self.rates()),
            "each scheduled run happens once": itertools.chain(self.books(), self.digests()),
            "no program ends by itself, and all faults ran": self.programs(),
        }

    def lost(self):
        for id, order in self.ordered.items():
            if order["answer"] == "accepted" and id not in self.saved:
                yield f"order {id} was accepted, but is not saved"
        for id, order in self.saved.items():
            if order["state"] == "placed":
                yield f"order {id} is unfinished"
            for effect in self._expected(order) - self._effects(id):
                yield f"order {id} lacks {effect}"

    def invented(self):
        for id in self.saved:
            if self.ordered.get(id, {}).get("answer") not in ("accepted", "unknown"):
                yield f"order {id} is saved, but was refused or never placed"
        for id in {*self.entries, *self.calls, *self.events} - set(self.saved):
            yield f"order {id} is not saved, but has {sorted(self._effects(id))}"

    def repeated(self):
        for id, entries in self.entries.items():
            for account, count in Counter(entry["account"] for entry in entries).items():
                if count > 1:
                    yield f"order {id} has {count} entries for {account}"

    def sagas(self):
        for id, order in self.saved.items():
            if order["state"] != "placed":
                for effect in self._effects(id) - self._expected(order) - {"the call screen"}:
                    yield f"order {id} is {order['state']}, but has {effect}"
            steps = [call["action"] for call in self.calls[id] if call["action"] in STEP_ORDER]
            if steps != sorted(steps, key=STEP_ORDER.index):
                yield f"order {id} has gone back to an earlier step: {steps}"

    def event_order(self):
        for id, events in self.events.items():
            kinds = [event["kind"] for event in events]
            if kinds != sorted(kinds, key=lambda kind: kind != "placed"):
                yield f"order {id} has its events out of order: {kinds}"
            if len({event["id"] for event in events}) != len(set(kinds)):
                yield f"order {id} has repeated an event under another id"

    def concurrency(self):
        steps = [call for call in self.record["calls"] if call["action"] in [*STEP_ORDER, "screen"]]
        if (peak := most_at_once(steps)) > CONCURRENCY:
            yield f"{peak} sagas ran at once"
        for tenant, calls in self._by_tenant(steps).items():
            if (peak := most_at_once(calls)) > TENANT_CONCURRENCY:
                yield f"{peak} sagas of {tenant} ran at once"

    def rates(self):
        mails = [call for call in self.record["calls"] if call["action"] in ("receipt", "voucher")]
        for tenant, calls in self._by_tenant(mails).items():
            starts = sorted(call["start"] for call in calls)
            for (first, start), (last, end) in itertools.combinations(enumerate(starts), 2):
                if last - first + 1 > MAIL_BURST + MAIL_PER_SECOND * (end - start + MAIL_DELAY):
                    yield f"{tenant} has sent {last - first + 1} mails in {end - start:.1f} s"
                    break

    def books(self):
        """The schedule runs every 10 s and makes up all missed runs. Release 3 makes that 6 s."""
        times = Counter(tick["time"] for tick in self._ticks("books"))
        yield from (
            f"the books of {time} were closed {n} times" for time, n in times.items() if n > 1
        )
        deploy = self._last_deploy()
        before = _multiples(10, self.record["start"], deploy["start"])
        after = _multiples(6, deploy["end"], self.record["end"])
        for time in sorted((before | after) - set(times)):
            yield f"the books of {time} were not closed"
        for time in times:
            if not (time % 10 == 0 and time < deploy["end"]) and not (
                time % 6 == 0 and time > deploy["start"]
            ):
                yield f"the books were closed for {time}, which is not a time of the schedule"
        for earlier, later in itertools.pairwise(sorted(times)):
            if later - earlier > 10 + 6:
                yield f"the books were not closed between {earlier} and {later}"

    def digests(self):
        """This job may run twice, and a late run may be left out. Release 3 removes it."""
        runs = _grouped(self._ticks("digest"), lambda tick: tick["time"])
        for time, ticks in runs.items():
            if len({tick["job"] for tick in ticks}) > 1:
                yield f"the digest of {time} has had several jobs"
            if time > self._last_deploy()["end"]:
                yield f"the digest of {time} ran after its schedule was removed"
        for time in _multiples(60, self.record["start"], self._last_deploy()["start"]) - set(runs):
            if not any(fault["start"] - 60 < time < fault["end"] for fault in self.outages):
                yield f"the digest of {time} did not run"

    def programs(self):
        """A worker that starts during an outage exits, as the production checklist says."""
        yield from self.record["errors"]
        for exit in self.record["exits"]:
            if exit["asked"] and exit["status"] in (0, -signal.SIGTERM):
                continue
            # A start takes its time, and PgBouncer refuses logins for another 15 s.
            if not any(
                one["start"] - 20 < exit["started"] < one["end"] + 20 for one in self.outages
            ):
                yield f"{exit['name']} has exited with status {exit['status']}"
        # Only its supervisor sees a Python worker crash.
        yield from filter(re.compile(r"has ended with signal (?!9 )").search, self.record["log"])

    def _expected(self, order):
        """Returns the effects that belong to a saved order, on the path that it has ended on."""
        id, state = order["id"], order["state"]
        accounts, actions, events = ["deposit"], ["receipt"], ["placed"]
        if order["release"] >= 2 and id % 4 == 0:
            accounts, actions = [*accounts, "fee"], [*actions, "voucher"]
        if state != "placed":
            accounts, events = [*accounts, state], [*events, state]
        if state == "shipped":
            accounts, actions = [*accounts, "commission", "tax"], actions + FORWARD
        ordered = self.ordered.get(id, {"fate": "", "cents": None})
        if state == "cancelled":
            refused = ordered["fate"].removeprefix("no ")
            if refused in UNDO:
                actions += FORWARD[: FORWARD.index(refused)] + UNDO[refused]
            else:
                actions.append("that justifies its cancellation")
        return _named([(account, ordered["cents"]) for account in accounts], actions, events)

    def _effects(self, id):
        return _named(
            [(entry["account"], entry["cents"]) for entry in self.entries[id]],
            [call["action"] for call in self.calls[id] if call["status"] == 200],
            [event["kind"] for event in self.events[id]],
        )

    def _by_tenant(self, calls):
        return _grouped(calls, lambda call: self.ordered[call["order"]]["tenant"])

    def _ticks(self, schedule):
        return [tick for tick in self.record["tables"]["tick"] if tick["schedule"] == schedule]

    def _last_deploy(self):
        never = {"start": self.record["end"], "end": math.inf}
        return next((one for one in self.record["faults"] if one["name"] == "deploy 3"), never)


def most_at_once(calls):
    changes = sorted([(call["start"], 1) for call in calls] + [(call["end"], -1) for call in calls])
    return max(itertools.accumulate(change for _, change in changes), default=0)


def _named(entries, actions, events):
    return (
        {f"the entry {account} of {cents}" for account, cents in entries}
        | {f"the call {action}" for action in actions}
        | {f"the event {kind}" for kind in events}
    )


def _multiples(interval, start, end):
    first = math.ceil(min(start, end) / interval) * interval
    return set(range(first, math.floor(end), interval))


def _grouped(items, key):
    groups = defaultdict(list)
    for item in items:
        groups[key(item)].append(item)
    return groups
