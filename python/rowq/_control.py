"""Pauses and limits queues and their partition keys while the workers run."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._connector import Client
from ._values import Duration, Id, checked_name, key_text, microseconds, to_datetime
from ._waiting import awaitable


class _Omitted:
    def __repr__(self) -> str:
        return "..."


# Not None: a customer whose id is missing must not stand for all customers.
OMITTED: Any = _Omitted()


def key_field(partition_key: Id) -> dict[str, str]:
    """Returns the member of a request that names a key, if one is given."""
    return {} if partition_key is OMITTED else {"partition_key": key_text(partition_key)}


def limit_fields(queue: str, partition_key: Id, **values: object) -> dict[str, Any]:
    """Returns a limit as the extension module and the configuration file take it."""
    return {"queue": checked_name(queue), **key_field(partition_key), **values}


@dataclass(frozen=True)
class KeyInfo:
    """The unfinished jobs of one partition key in one queue, as `rowq stats --keys` prints them.

    `hold` is None or the [reason](../guides/tenants.md#find-the-keys-that-need-you) why they do not
    start, and `until` is its end, if that is known.
    """

    queue: str
    partition_key: str
    jobs: int
    hold: str | None
    until: datetime | None


class Control:
    """Pauses and limits [queues and single keys](../guides/tenants.md); see `App.control`.

    All workers obey a change within 2 s, and running jobs finish. The methods are thread safe. They
    raise `ConfigError` for an invalid value, and for a `partition_key` that is None.
    """

    def __init__(self, client: Client) -> None:
        self._client = client

    def pause(
        self,
        queue: str | None = None,
        *,
        partition_key: Id = OMITTED,
        duration: Duration | None = None,
    ) -> bool:
        """Starts no more jobs of `queue`, or of any queue, until `resume` or for `duration`.

        With `partition_key`, only that key's jobs wait. Returns False if nothing has changed.
        """
        length = None if duration is None else microseconds(duration, "duration")
        return self._apply("pause", {"queue": queue, "duration": length} | key_field(partition_key))

    def resume(self, queue: str | None = None, *, partition_key: Id = OMITTED) -> bool:
        """Ends a pause, and returns whether there was one. A key's pause needs its key."""
        return self._apply("resume", {"queue": queue} | key_field(partition_key))

    def set_limit(
        self,
        queue: str = "default",
        *,
        concurrency: int | None = None,
        rate: str | None = None,
        burst: int | None = None,
        per_partition_key: bool = False,
        partition_key: Id = OMITTED,
    ) -> None:
        """Sets a limit as `rowq limit` does. It takes the arguments of `App.limit`, and wins."""
        fields = limit_fields(
            queue,
            partition_key,
            concurrency=concurrency,
            rate=rate,
            burst=burst,
            per_partition_key=per_partition_key,
        )
        self._apply("set_limit", fields)

    def delete_limit(
        self,
        queue: str = "default",
        *,
        per_partition_key: bool = False,
        partition_key: Id = OMITTED,
    ) -> bool:
        """Undoes `set_limit`, and returns whether there was such a limit."""
        fields = limit_fields(queue, partition_key, per_partition_key=per_partition_key)
        return self._apply("delete_limit", fields)

    def largest_keys(self, queue: str | None = None, *, limit: int = 10) -> list[KeyInfo]:
        """Returns up to `limit` keys, at most 1,000: those with the most jobs, most first."""
        return self._keys(queue, limit)[0]

    def held_keys(self, queue: str | None = None, *, limit: int = 10) -> list[KeyInfo]:
        """Likewise among the keys whose due jobs do not start."""
        return self._keys(queue, limit)[1]

    apause = awaitable(pause)
    aresume = awaitable(resume)
    aset_limit = awaitable(set_limit)
    adelete_limit = awaitable(delete_limit)
    alargest_keys = awaitable(largest_keys)
    aheld_keys = awaitable(held_keys)

    def _apply(self, action: str, fields: dict[str, Any]) -> bool:
        return self._client.engine().control(action, fields)

    def _keys(self, queue: str | None, limit: int) -> list[list[KeyInfo]]:
        lists = self._client.engine().list_keys({"queue": queue, "limit": limit})
        return [[KeyInfo(*row[:4], to_datetime(row[4])) for row in rows] for rows in lists]
