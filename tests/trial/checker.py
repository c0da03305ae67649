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
CANARY_CONCURRENCY, CANARY_TENANT_CONCURRENCY = 8, 4
CANARY_LINGERS = (
    15  # its declarations end within 10 s, and the jobs that they have admitted soon after
)
MAIL_PER_SECOND, MAIL_BURST = 1, 1
MAIL_DELAY = 5  # the service sees a job some seconds after its start, on a busy machine

MAX_HANG = 5 + 5 + 5  # the timeout, --kill-after, and an allowance for a busy machine
MAX_WAIT = 10  # ten polls
RECOVERY = 20  # PgBouncer refuses logins for 15 s after an outage
CATCHING_UP = 45  # that, and the time for the orders that have queued up meanwhile
OUTAGES = ("restart", "crash", "stalled commits")


class Checker:
    def __init__(self, record):
        self.record = record
        self.ordered = {order["id"]: order for order in record["orders"]}
        self.saved = {order["id"]: order for order in record["tables"]["order"]}
        self.entries = _grouped(record["tables"]["entry"], lambda entry: entry["order_id"])
        self.calls = _grouped(record["calls"], lambda call: call["order"])
        self.events = _grouped(record["events"], lambda event: event["order"])
        self.outages = [one for one in record["faults"] if one["name"] in OUTAGES]

    def checks(self):
        return {
            "nothing is lost": self.lost(),
            "nothing comes of an order that was rolled back": self.invented(),
            "no transactional effect is repeated": self.repeated(),
            "no saga takes both paths or goes back": self.sagas(),
            "a saga has the steps of the releases that it ran on": self.changed_workflow(),
            "a job that times out is stopped before its retry": self.timeouts(),
            "no due job waits beside an idle worker": self.waits(),
            "events keep their order and their ids": self.event_order(),
            "limits hold": itertools.chain(self.concurrency(), self.rates()),
            "each scheduled run happens once": itertools.chain(self.books(), self.digests()),
            "a canary's schedule ends with it": self.surveys(),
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

    def changed_workflow(self):
        """Only release 2 has the step "screen", which comes just before the charge."""
        added, removed = self._fault("deploy 2"), self._fault("deploy 3")
        for id, calls in self.calls.items():
            screens = [call["start"] for call in calls if call["action"] == "screen"]
            if any(not added["start"] < time < removed["end"] for time in screens):
                yield f"order {id} was screened while release 2 was not running"
            charges = [call["start"] for call in calls if call["action"] == "charge"]
            if screens and charges and screens[-1] > charges[-1]:
                yield f"order {id} was screened after its charge"
            is_new = self.ordered[id]["time"] > added["end"]
            if is_new and charges and charges[0] < removed["start"] and not screens:
                yield f"order {id} was charged by release 2, but not screened"

    def timeouts(self):
        hung = [call for call in self.record["calls"] if call["status"] is None]
        for action in {"invoice", "label"} - {call["action"] for call in hung}:
            yield f"no call for the {action} has hung"
        for call in hung:
            if (length := call["end"] - call["start"]) > MAX_HANG:
                yield f"the {call['action']} of order {call['order']} has hung for {length:.0f} s"
        for call in self.record["calls"]:
            if call.get("overlaps"):
                yield f"the {call['action']} of order {call['order']} ran beside its hung call"

    def waits(self):
        """Three queues have no limit and always a free worker, so their jobs must start at once.

        A job is excused if a fault may have caught it between its claim and its start, or if it is
        behind the backlog of an outage. The jobs that come after a kill are not, although the
        killed C++ jobs then come back as suspects.
        """
        spans = [(one["start"], one["end"] + CATCHING_UP) for one in self.outages]
        spans += [
            (one["start"], one["end"]) for one in self.record["faults"] if "kill" in one["name"]
        ]
        judged = {
            id: due
            for id, order in self.ordered.items()
            if (due := order.get("accepted"))
            and not any(start - MAX_WAIT < due < end for start, end in spans)
        }
        if len(judged) < 10:
            yield f"only {len(judged)} orders have come at a calm moment"
        for id, due in judged.items():
            starts = [(call["action"], call["start"]) for call in self.calls[id]]
            starts += [(entry["account"], entry["time"]) for entry in self.entries[id]]
            for job in "deposit", "invoice", "label":
                first = min((time for name, time in starts if name == job), default=due)
                if first - due > MAX_WAIT:
                    yield f"the {job} of order {id} has waited for {first - due:.0f} s"

    def event_order(self):
        for id, events in self.events.items():
            kinds = [event["kind"] for event in events]
            if kinds != sorted(kinds, key=lambda kind: kind != "placed"):
                yield f"order {id} has its events out of order: {kinds}"
            if len({event["id"] for event in events}) != len(set(kinds)):
                yield f"order {id} has repeated an event under another id"

    def concurrency(self):
        steps = [call for call in self.record["calls"] if call["action"] in [*STEP_ORDER, "screen"]]
        canary = self._fault("canary")
        start, end = canary["start"], canary["end"] + CANARY_LINGERS
        usual = [call for call in steps if not start < call["start"] < end]
        yield from self._exceeded(usual, CONCURRENCY, TENANT_CONCURRENCY)
        yield from self._exceeded(steps, CANARY_CONCURRENCY, CANARY_TENANT_CONCURRENCY)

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
        deploy = self._fault("deploy 3")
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
            if time > self._fault("deploy 3")["end"]:
                yield f"the digest of {time} ran after its schedule was removed"
        for time in _multiples(60, self.record["start"], self._fault("deploy 3")["start"]) - set(
            runs
        ):
            if not any(fault["start"] - 60 < time < fault["end"] for fault in self.outages):
                yield f"the digest of {time} did not run"

    def surveys(self):
        for tick in self._ticks("survey"):
            if tick["time"] > self._fault("canary")["end"]:
                yield f"the survey of {tick['time']} ran after the canary was withdrawn"

    def programs(self):
        """A worker that starts during an outage exits, as the production checklist says."""
        yield from self.record["errors"]
        for exit in self.record["exits"]:
            if exit["asked"] and exit["status"] in (0, -signal.SIGTERM):
                continue
            # A start takes its time, so it may have begun before the outage.
            if not any(
                one["start"] - 20 < exit["started"] < one["end"] + RECOVERY for one in self.outages
            ):
                yield f"{exit['name']} has exited with status {exit['status']}"
        # Only its supervisor sees a resident process crash.
        crash = re.compile(r"killed by signal (?!9 )|has exited with status (?!0|137)")
        yield from filter(crash.search, self.record["log"])

    def _exceeded(self, calls, limit, tenant_limit):
        if (peak := most_at_once(calls)) > limit:
            yield f"{peak} sagas ran at once, instead of {limit}"
        for tenant, own in self._by_tenant(calls).items():
            if (peak := most_at_once(own)) > tenant_limit:
                yield f"{peak} sagas of {tenant} ran at once, instead of {tenant_limit}"

    def _expected(self, order):
        """Returns the effects that belong to a saved order, on the path that it has ended on."""
        id, state = order["id"], order["state"]
        accounts, events = ["deposit", "postage"], ["placed"]
        actions = ["receipt", "invoice", "label", "track"]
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

    def _fault(self, name):
        never = {"start": self.record["end"], "end": math.inf}
        return next((one for one in self.record["faults"] if one["name"] == name), never)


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
