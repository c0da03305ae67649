"""Reads figures from the text of a report such as bench/RESULTS.md."""

import re

CASE = "postgresql/lease"
FLEET = "What a fleet costs the database"
PEERS = ("graphile-worker", "pg-boss")
# The systems of bench/fleet/run, and what readers call them.
FLEET_SYSTEMS = {"cli-history": "rowq", "cli": "rowq without history", "graphile-worker": "graphile-worker",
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


def fleet(report, case, figure):
    """Returns one figure of a fleet workload, by library.

    A library that has not kept up with the jobs is left out, because it would look cheap.
    """
    rates = {name: median(cell or "0") for name, cell in column_of(report, FLEET, case, "jobs/s").items()}
    cells = column_of(report, FLEET, case, figure)
    return {label: median(cells[name]) for name, label in FLEET_SYSTEMS.items()
            if name in cells and rates[name] >= 0.9 * max(rates.values())}


def comparisons(report, heading):
    """Returns the rows of a workload's tables, as dictionaries by column."""
    for header, _, *rows in tables(report, heading):
        case = ""
        for row in rows if header[-1] == "target" else []:
            case = row[0] or case  # an empty cell continues the row above
            yield dict(zip(header, row)) | {"case": case}


def peak(report):
    """Returns the jobs per second of one process with an empty handler, by library."""
    figures = {}
    for row in comparisons(report, "The history of runs"):
        if row["case"] == CASE:
            other = row["compared with"].replace("history off", "rowq without history")
            figures.update({"rowq": float(row["rowq"]), other: float(row["its figure"])})
    return figures
