"""Reads figures from the text of a report such as bench/RESULTS.md."""

import re

CASE = "postgresql/lease"
FLEET = "What a fleet costs the database"
PEERS = ("graphile-worker", "pg-boss")
# The systems of bench/fleet/run, and what readers call them.
FLEET_SYSTEMS = {"cli": "rowq", "cli-history": "rowq with history", "graphile-worker": "graphile-worker",
                 "pg-boss": "pg-boss", "bullmq": "BullMQ"}


def headings(report):
    return re.findall(r"(?m)^## (.*)", report)


def tables(report, heading):
    """Returns the tables of a section, each as a list of rows of cells."""
    section = report.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return [[[cell.strip() for cell in line.strip("|").split("|")] for line in table.splitlines()]
            for table in re.findall(r"(?m)(?:^\|.*\n)+", section)]


def median(cell):
    """A cell has the form "median (lowest to highest)"."""
    return float(cell.split()[0])


def column_of(report, heading, case, column):
    """Returns the cells of a column by the names of their rows, from the table whose corner is `case`."""
    return {row[0]: row[header.index(column)]
            for header, _, *rows in tables(report, heading) if header[0] == case for row in rows}


def throughput(report, column):
    """Returns the medians in one column of the throughput table, by library."""
    cells = column_of(report, "Throughput", CASE, column)
    return {name: median(cell) for name, cell in cells.items() if name in ("rowq", *PEERS)}


def fleet(report, case, figure):
    """Returns one figure of a fleet workload, by library.

    A library that has not kept up with the jobs is left out, because it would look cheap.
    """
    rates = {name: median(cell or "0") for name, cell in column_of(report, FLEET, case, "jobs/s").items()}
    return {FLEET_SYSTEMS[name]: median(cell) for name, cell in column_of(report, FLEET, case, figure).items()
            if rates[name] >= 0.9 * max(rates.values())}


def comparisons(report, heading):
    """Returns the rows of a workload's tables, as dictionaries by column."""
    for header, _, *rows in tables(report, heading):
        case = ""
        for row in rows if header[-1] == "target" else []:
            case = row[0] or case  # an empty cell continues the row above
            yield dict(zip(header, row)) | {"case": case}


def workload(report, heading, figure):
    """Returns one figure of a workload, by library."""
    figures = {}
    for row in comparisons(report, heading):
        if (row["case"], row["figure"]) == (CASE, figure) and row["compared with"] in PEERS:
            figures.update({"rowq": float(row["rowq"]), row["compared with"]: float(row["its figure"])})
    return figures
