"""Times each feature through each interface, one factor at a time, and ranks the gaps.

Each figure is from a single short run. That finds what is several times too slow, and no less.
"""

# mypy: allow-untyped-calls
# The harness has no annotations.

import sys
from collections.abc import Callable, Iterable

from harness.drawing import table
from harness.samples import number

from . import operations, pushes, workers
from .gap import Gap

PARTS: dict[str, Callable[[], Iterable[Gap]]] = {
    "workers": workers.gaps,
    "features": workers.gaps_of_features,
    "tables": workers.gaps_of_tables,
    "pushes": pushes.gaps,
    "operations": operations.gaps,
}


def ranking(parts: Iterable[str]) -> str:
    """Returns a table in Markdown, with the worst gap first."""
    gaps = []
    for part in parts:
        for gap in PARTS[part]():
            print(f"{number(gap.ratio):>7}  {gap.what}: {number(gap.ms)} ms", file=sys.stderr)
            gaps.append(gap)
    gaps.sort(key=lambda gap: -gap.ratio)
    rows = [[gap.what, gap.yardstick, gap.ms, gap.yardstick_ms, gap.ratio] for gap in gaps]
    return str(table(["what", "against", "ms", "its ms", "gap"], rows, text_columns=2))
