"""Tables in Markdown, and bar charts in SVG."""

from html import escape
from typing import NamedTuple

from .samples import number

INK, MUTED, ROWQ_BAR, OTHER_BAR = "#0f172a", "#475569", "#c2410c", "#94a3b8"
MARGIN, PANEL_WIDTH, LABEL_WIDTH, LONGEST_BAR, ROW_HEIGHT, TITLE_HEIGHT = 16, 430, 160, 170, 21, 42


def table(headings, rows, text_columns=1):
    """A cell is text, a number, a Figure or None."""

    def line(cells):
        texts = ("" if one is None else number(one) if isinstance(one, int | float) else str(one) for one in cells)
        return f"| {' | '.join(texts)} |\n"

    alignments = ["---"] * text_columns + ["---:"] * (len(headings) - text_columns)
    return "".join(map(line, [headings, alignments, *rows]))


class Panel(NamedTuple):
    title: str
    unit: str  # and whether more or less is better
    bars: dict  # a Figure for each label


def _text(x, y, content, color=INK, attributes=""):
    return f'<text x="{x:.0f}" y="{y}" fill="{color}"{attributes}>{escape(content)}</text>'


def _draw_panel(left, top, panel):
    """Each panel has its own scale, which starts at zero. The line on a bar is the range of the rounds."""
    yield _text(left, top + 13, panel.title, attributes=' font-weight="bold"')
    yield _text(left, top + 30, panel.unit, MUTED)
    bars = {label: figure for label, figure in panel.bars.items() if figure}
    zero, scale = left + LABEL_WIDTH, LONGEST_BAR / max(figure.high for figure in bars.values())
    for row, (label, figure) in enumerate(bars.items()):
        y = top + TITLE_HEIGHT + ROW_HEIGHT * row
        color = ROWQ_BAR if label.startswith("rowq") else OTHER_BAR
        yield _text(zero - 8, y + 12, label, attributes=' text-anchor="end"')
        yield f'<rect x="{zero}" y="{y}" width="{max(scale * figure.median, 1):.0f}" height="16" fill="{color}"/>'
        yield f'<path d="M{zero + scale * figure.low:.0f} {y + 8}H{zero + scale * figure.high:.0f}" stroke="{INK}"/>'
        yield _text(zero + scale * figure.high + 6, y + 12, number(figure.median))


def chart(rows, footnotes=()):
    """Draws rows of up to two panels."""
    parts, y = [], MARGIN
    for panels in rows:
        for column, panel in enumerate(panels):
            parts += _draw_panel(MARGIN + PANEL_WIDTH * column, y, panel)
        y += TITLE_HEIGHT + ROW_HEIGHT * max(len(panel.bars) for panel in panels) + MARGIN
    for line in footnotes:
        parts.append(_text(MARGIN, y + 4, line, MUTED, ' font-size="11.5"'))
        y += 17
    width = MARGIN + 2 * PANEL_WIDTH
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {y}" width="{width}" height="{y}" '
        'font-family="sans-serif" font-size="13">',
        '<rect width="100%" height="100%" fill="white"/>', *parts, "</svg>\n"])
