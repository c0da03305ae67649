"""Writes what a worker is to do as a configuration file, which rowq's own reader then checks.

So an option means the same in Python as in that file. It can be set in three places, of which the
first wins: the code, the worker's options, and the app's own file.
"""

import json
import math
import shlex
import tomllib
from pathlib import Path
from typing import Any, TypeAlias

from ._app import App
from ._errors import ConfigError
from ._hooks import HookRunner, death_hook_kind
from ._option_types import KindOptions, QueueOptions
from ._options import OPTIONS, declared, duration_text
from ._tasks import Handler

Entry: TypeAlias = dict[str, Any]

_DEFAULT_WORKERS = 8
_OF_KINDS = {*KindOptions.__annotations__}
_OF_QUEUES = {*QueueOptions.__annotations__, "sql"}
_OF_PROCESS = {name for name, one in OPTIONS.items() if one.is_for_process}
_NOT_IN_PYTHON = ("batch", "worker_pool", "row_json", "resident", "env", "cwd", "on_death")


class Plan:
    """`options` are those of `WorkerOptions` or of the command. Raises `ConfigError`."""

    def __init__(self, app: App, options: dict[str, Any], table_order: str) -> None:
        if not app._handlers:
            raise ConfigError("the app has no tasks: import the modules that declare them")
        if isinstance(names := options["queues"] or sorted(app.queues), str):
            raise ConfigError(f'queues must be a list, such as ["{names}"]')
        self._app, self._connector = app, app.connector
        self._given = declared(options)
        self._handlers = HookRunner(
            app._client, app._hooks, app._handlers, lambda *_: None
        ).handlers
        path = self._connector._config_file
        self._file = tomllib.loads(Path(path).read_text("utf-8-sig")) if path else {}
        self._pools: list[tuple[int, list[str]]] = []  # each with its workers and its queues
        self.document: Entry = self._process_entry() | {"subscription": []}
        for name in sorted(dict.fromkeys(names), key=self._priority):  # the first gets a job first
            self._add_queue(name, table_order)
        self._share_workers()
        self._add_limits_and_schedules()

    @property
    def workers(self) -> int:
        return sum(count for count, _ in self._pools)

    def run_in_processes(self, handler: Entry, is_async: bool, workers_each: int) -> None:
        """Gives the coroutines, or else the other tasks, a resident command.

        A queue whose tasks are all of the other sort adds no processes to it. 0 means one process.
        Claims follow a subscription's own command, so a queue of one sort names that sort's.
        """
        sorts: dict[str, set[bool]] = {}
        for one in self._app._handlers.values():
            sorts.setdefault(one.task._native["queue"], set()).add(one.is_async)
        anywhere = set[bool]().union(*sorts.values())
        workers = sum(
            count
            for count, queues in self._pools
            if any(is_async in sorts.get(queue, anywhere) for queue in queues)
        )
        processes = max(math.ceil(workers / workers_each), 1) if workers_each else 1
        for entry in self.document["subscription"]:
            kinds = entry["kind"]
            users = [one for one in kinds if self._handlers[one["name"]].is_async == is_async]
            if len(users) < len(kinds) and sorts.get(entry["queue"], anywhere) == {is_async}:
                users.append(entry)
            for one in users:
                one.update(handler, resident=True, processes=processes)

    def text(self) -> str:
        entries = self.document.items()
        return "".join(f"{name} = {_toml(value)}\n" for name, value in entries if value != [])

    def _process_entry(self) -> Entry:
        entry = _only(self._file, {*_OF_PROCESS, "table"})
        if any(map(self._is_run_by_cli, self._file.get("subscription", ()))):
            entry.pop("listen", None)  # that port belongs to `rowq work`
        entry |= _only(self._connector._options | self._given, _OF_PROCESS)
        if self._connector._config_file and (command := entry.get("password_command")):
            folder = shlex.quote(str(Path(self._connector._config_file).parent))
            entry["password_command"] = f"cd {folder} || exit\n{command}"
        return entry | {"defaults": {"table": self._connector._table}}

    def _is_run_by_cli(self, entry: Entry) -> bool:
        levels = [self._file.get("defaults", {}), entry, *entry.get("kind", ())]
        return any("exec" in one or "post" in one for one in levels)

    def _entries_of_file(self, section: str) -> list[Entry]:
        """Returns those for the app's table, with their routes resolved."""
        places = self._connector._config.places(section)
        return [
            _only(entry, entry.keys() - {"route"}) | {"table": table, "queue": queue}
            for entry, (table, queue) in zip(self._file.get(section, ()), places, strict=True)
            if table == self._connector._table
        ]

    def _entry_of_file(self, queue: str) -> Entry:
        entries = {one["queue"]: one for one in self._entries_of_file("subscription")}
        entry: Entry = self._file.get("defaults", {}) | entries.get(queue, entries.get("", {}))
        levels = [entry, *entry.get("kind", ())]
        refused = [key for key in _NOT_IN_PYTHON if any(one.get(key) for one in levels)]
        if refused and not self._is_run_by_cli(entry):
            raise ConfigError(
                f"{self._connector._config_file}: Python workers have no {refused[0]}: "
                f"remove it for the queue {queue}"
            )
        return entry

    def _declared_queue(self, queue: str) -> Entry:
        return self._app._queue_options.get(queue, {"options": {}})

    def _priority(self, queue: str) -> int:
        return int(self._declared_queue(queue).get("priority", 0))

    def _add_queue(self, queue: str, table_order: str) -> None:
        filed, own = self._entry_of_file(queue), self._declared_queue(queue)
        entry = _only(filed | self._connector._options | self._given, _OF_QUEUES)
        if "workers" in self._given:  # all queues share those, whereas the file's are for each
            del entry["workers"]
        entry |= own["options"] | _only(own, {"priority", "weight"}) | {"queue": queue}
        kinds = [self._kind_entry(name, one, filed) for name, one in self._handlers.items()]
        hooked = [one for one in kinds if death_hook_kind(one["name"]) in self._handlers]
        # In a strict order, a dead job would block its hook. So the hooks have their own queue.
        hook_queue = ""
        if hooked and entry.get("order", table_order) in ("key", "queue"):
            hook_queue = f"{queue}.on_death"
            copies = [dict(one) for one in kinds]
            self.document["subscription"].append(entry | {"queue": hook_queue, "kind": copies})
        for one in hooked:
            one.update(on_death=death_hook_kind(one["name"]), on_death_queue=hook_queue)
        self.document["subscription"].append(entry | {"kind": kinds})

    def _kind_entry(self, name: str, handler: Handler, filed: Entry) -> Entry:
        names = {name}
        own: Entry = {}
        for one in filed.get("kind", ()):
            if name in (all_names := {one["name"], *one.get("aliases", ())}):
                names, own = all_names, one
        entry = _only(filed | own | self._given, _OF_KINDS) | handler.policy
        return entry | {"name": name, "aliases": sorted(names - self._handlers.keys())}

    def _share_workers(self) -> None:
        entries = self.document["subscription"]
        sharing = [one for one in entries if "workers" not in one]
        self._pools = [(one["workers"], [one["queue"]]) for one in entries if "workers" in one]
        shared = self._given.get("workers", _DEFAULT_WORKERS)
        if sharing:
            self._pools.append((shared, [one["queue"] for one in sharing]))
        if len(sharing) > 1:
            self.document["worker_pool"] = [{"name": "main", "workers": shared}]
        for one in entries:
            if "workers" not in one and len(sharing) > 1:
                one["worker_pool"] = "main"
            else:
                one.setdefault("workers", shared)
                one.pop("priority", None)
                one.pop("weight", None)

    def _add_limits_and_schedules(self) -> None:
        limits = {
            (one["queue"], one.get("per_partition_key", False), one.get("partition_key")): one
            for one in self._entries_of_file("limit")
        }
        self.document["limit"] = [*(limits | self._app._limits).values()]
        self.document["schedule"] = self._entries_of_file("schedule")
        for fields in self._app._schedules.values():
            entry = _only(fields, fields.keys() - {"keep_result"})
            for name in ("every", "expires"):
                if entry.get(name) is not None:
                    entry[name] = duration_text(name, entry[name] / 1e6)
            self.document["schedule"].append(entry)


def _only(entry: Entry, names: set[str]) -> Entry:
    return {name: value for name, value in entry.items() if name in names}


def _toml(value: object) -> str:
    """JSON's strings, numbers and booleans are valid TOML, except for the character DEL."""
    if isinstance(value, dict):
        pairs = (f"{_toml(key)} = {_toml(one)}" for key, one in value.items() if one is not None)
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(_toml, value)) + "]"
    return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
