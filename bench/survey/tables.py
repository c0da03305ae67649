"""Fills the standard table by SQL, which gives each job values of its own and is quick."""

# mypy: allow-untyped-calls
# The harness has no annotations.

from datetime import UTC, datetime, timedelta

from harness.trial import Trial

KIB, MIB = 1 << 10, 1 << 20
SIZES = {"100 bytes": 70, "64 KiB": 64 * KIB, "1 MiB": MIB}  # of the text in a payload


def in_seconds(seconds: float) -> str:
    """Returns a time as SQL."""
    return (datetime.now(UTC) + timedelta(seconds=seconds)).strftime("'%F %T.%f'")


def numbered(trial: Trial, prefix: str, count: int) -> str:
    """Returns an expression that takes `count` different texts in turn."""
    if trial.database.server in ("mariadb", "mysql"):
        return f"concat('{prefix}', n % {count})"
    return f"'{prefix}' || (n % {count})"


def insert(trial: Trial, jobs: int, **columns: str) -> None:
    """The values of `columns` are SQL, in which `n` is the job's number."""
    payload = f"""'{{"pushed": 1, "text": "{"x" * SIZES["100 bytes"]}"}}'"""
    columns = {"queue": "'q0'", "kind": "'work'", "payload": payload} | columns
    digits = "(SELECT 0 AS d" + "".join(f" UNION ALL SELECT {d}" for d in range(1, 10)) + ")"
    places = range(len(str(jobs - 1)))
    value = " + ".join(f"{10**place} * p{place}.d" for place in places)
    sources = ", ".join(f"{digits} AS p{place}" for place in places)
    trial.database.sql(f"""
        INSERT INTO rowq_jobs ({", ".join(columns)}) SELECT {", ".join(columns.values())}
        FROM (SELECT {value} AS n FROM {sources}) AS numbers WHERE n < {jobs} ORDER BY n""")
    trial.database.analyze()
