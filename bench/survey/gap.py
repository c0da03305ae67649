"""One line of the survey's ranking."""

from typing import NamedTuple


class Gap(NamedTuple):
    """The times are those of one call, or of 1,000 jobs."""

    what: str
    ms: float
    yardstick: str
    yardstick_ms: float

    @property
    def ratio(self) -> float:
        return self.ms / self.yardstick_ms
