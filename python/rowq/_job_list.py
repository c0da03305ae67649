"""Lists the jobs in the table, and changes many at once."""

from collections.abc import Iterable
from typing import Any, TypedDict, Unpack

from ._connector import Client
from ._errors import ConfigError
from ._jobs import Job, JobInfo, ids_of, read_info
from ._options import reject_unknown
from ._tasks import Task, kind_of
from ._values import Id, JobState, key_text
from ._waiting import awaitable

_MAX_PAGE = 1_000


class JobFilter(TypedDict, total=False):
    """The keywords of `Jobs`. A job must meet all of them.

    - `state`: a `JobState`, such as "due", "retrying" or "dead".
    - `queue`, `kind`: the exact name. A task of rowq or Django stands for its kind and aliases.
    - `partition_key`: the exact key, as it was pushed.
    - `ids`: jobs or their ids. An empty list selects nothing.
    - `search`: occurs in the arguments' JSON or the last error. A to Z match in either case.
    """

    state: JobState
    queue: str
    kind: Task[..., Any] | str
    partition_key: Id
    ids: Iterable[Job[Any] | Id]
    search: str


class JobPage(list[JobInfo]):
    """A list from `Jobs.list`. Its `next_cursor` is None if no job follows."""

    next_cursor: str | None = None


class Jobs:
    """The jobs that have a row, such as queued and dead ones; see `App.jobs`. Thread safe.

    An action returns the number of jobs that it has changed, or with `dry_run` would change. It
    skips running jobs, and commits every 1,000 jobs. All methods raise `ConfigError` for an invalid
    filter. An action also does so without a filter, and for one that is None or empty text.
    """

    def __init__(self, client: Client, tasks: dict[str, Task[..., Any]]) -> None:
        self._tasks = tasks
        self._client = client

    def list(
        self, *, limit: int = 100, cursor: str | None = None, **filters: Unpack[JobFilter]
    ) -> JobPage:
        """Returns up to `limit` jobs, in the order of `rowq ls`.

        For the next page, pass the result's `next_cursor` as `cursor`, with the same filters.
        """
        if not isinstance(limit, int) or limit < 1:
            raise ConfigError(f"limit must be a whole number of at least 1, not {limit!r}")
        queries, found = [*self._queries(filters)], JobPage()
        # A task with aliases has one query for each name.
        number, colon, place = str(cursor or "0:").partition(":")
        if not (colon and number.isdecimal()):
            raise ConfigError("cursor must be the next_cursor of an earlier page")
        index = int(number)
        while index < len(queries) and len(found) < limit:
            page = {"limit": min(limit - len(found), _MAX_PAGE), "cursor": place}
            rows, place = self._client.engine().list_jobs(queries[index] | page)
            found += map(read_info, rows)
            index += not place
        found.next_cursor = f"{index}:{place}" if index < len(queries) else None
        return found

    def cancel(self, *, dry_run: bool = False, **filters: Unpack[JobFilter]) -> int:
        """Cancels queued jobs. `Job.cancel` also stops a running one."""
        return self._change("cancel", dry_run, filters)

    def redrive(self, *, dry_run: bool = False, **filters: Unpack[JobFilter]) -> int:
        """Runs dead jobs again from attempt 1. Select cancelled ones by `state` or `ids`."""
        return self._change("redrive", dry_run, filters)

    def redrive_from(
        self, name: str, /, *, dry_run: bool = False, **filters: Unpack[JobFilter]
    ) -> int:
        """Brings jobs back from the dead-letter queue `name`. Takes no `state` or `queue`."""
        if "queue" in filters:
            raise ConfigError("redrive_from() takes the jobs of one dead letter: name no queue")
        return self._change("redrive_from", dry_run, {**filters, "queue": name})

    def retry_now(self, *, dry_run: bool = False, **filters: Unpack[JobFilter]) -> int:
        """Ends the backoff of retrying jobs. Select scheduled ones by `state` or `ids`.

        A job in `ids` also ends its sleep.
        """
        return self._change("retry_now", dry_run, filters)

    def delete(self, *, dry_run: bool = False, **filters: Unpack[JobFilter]) -> int:
        """Deletes jobs for good."""
        return self._change("delete", dry_run, filters)

    alist = awaitable(list)
    acancel = awaitable(cancel)
    aredrive = awaitable(redrive)
    aredrive_from = awaitable(redrive_from)
    aretry_now = awaitable(retry_now)
    adelete = awaitable(delete)

    def _change(self, action: str, dry_run: bool, filters: JobFilter) -> int:
        if not filters or any(value in (None, "") for value in filters.values()):
            raise ConfigError(f'{action}() needs a value for each filter, such as state="dead"')
        change = self._client.engine().change_jobs
        return sum(change(action, query, bool(dry_run)) for query in self._queries(filters))

    def _queries(self, filters: JobFilter) -> Iterable[dict[str, Any]]:
        reject_unknown("a filter of jobs", filters, JobFilter)
        query: dict[str, Any] = dict(filters)
        if query.get("ids") is not None:
            query["ids"] = ids_of(query["ids"])
        if query.get("partition_key") is not None:
            query["partition_key"] = key_text(query["partition_key"])
        if isinstance(query.get("kind"), str | None):
            return [query]
        kind = kind_of(query["kind"])
        aliases = (name for name, task in self._tasks.items() if task.kind == kind != name)
        return [query | {"kind": name} for name in (kind, *aliases)]
