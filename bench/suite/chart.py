"""Draws charts as SVG. Bar charts show the events per second of each broker; a thin line spans the worst and the best
round. Timelines show each round as a line."""

from collections.abc import Sequence
from xml.sax.saxutils import escape

from .plan import Run, Table
from .tables import Samples, Spread, shown, spread_of

WIDTH = 900
LEFT = 330
RIGHT = 130
TOP = 56
ROW = 46
BAR = 20
# The colours differ in brightness too, and are readable on white and on dark pages.
ON_DISK = "#1f77b4"
NOT_ON_DISK = "#f2a65a"
TEXT = "#777777"


def bar(row: str, on_disk: str, rate: Spread, y: int, scale: float) -> list[str]:
    name, _, setting = row.partition(", ")
    color = ON_DISK if on_disk.startswith("yes") else NOT_ON_DISK
    end, low, high = (LEFT + value * scale for value in rate)
    middle = y + BAR / 2
    return [
        f'<text x="{LEFT - 10}" y="{y + 8}" text-anchor="end" font-weight="bold">{escape(name)}</text>',
        f'<text x="{LEFT - 10}" y="{y + 22}" text-anchor="end" font-size="11">{escape(setting)}</text>',
        f'<rect x="{LEFT}" y="{y}" width="{end - LEFT:.1f}" height="{BAR}" fill="{color}"/>',
        f'<line x1="{low:.1f}" x2="{high:.1f}" y1="{middle}" y2="{middle}" stroke="{TEXT}" stroke-width="2"/>',
        f'<text x="{max(end, high) + 8:.1f}" y="{y + 15}">{shown(rate.median)}</text>',
    ]


def legend(y: int) -> list[str]:
    parts = []
    for x, color, words in ((LEFT, ON_DISK, "on disk before the ack"), (LEFT + 190, NOT_ON_DISK, "not on disk yet")):
        parts.append(f'<rect x="{x}" y="{y}" width="12" height="12" fill="{color}"/>')
        parts.append(f'<text x="{x + 18}" y="{y + 11}">{words}</text>')
    return parts


def document(height: int, title: str, parts: Sequence[str]) -> str:
    head = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" '
        f'font-size="13" fill="{TEXT}" role="img">',
        f"<title>{escape(title)}</title>",
        f'<text x="16" y="24" font-size="16" font-weight="bold">{escape(title)}</text>',
    ]
    return "\n".join([*head, *parts, "</svg>"]) + "\n"


def bars(table: Table, samples: Samples) -> str:
    """Draws the table's first relative figure. Its notes say what is on disk."""
    figure = table.relative[0]
    rates = {row: rate for row in table.rows if (rate := spread_of(samples.get(row, {}), figure))}
    height = TOP + ROW * len(rates) + 34
    scale = (WIDTH - LEFT - RIGHT) / max(rate.most for rate in rates.values())
    parts: list[str] = []
    for number, (row, rate) in enumerate(rates.items()):
        parts += bar(row, table.notes[row], rate, TOP + ROW * number, scale)
    return document(height, f"{figure}: {table.title}", [*parts, *legend(height - 24)])


PANEL_LEFT = 60
PANEL_GAP = 50
COLORS = (ON_DISK, NOT_ON_DISK)
TIMELINE = 110
Points = Sequence[Sequence[float]]


def timeline_panel(name: str, lines: Sequence[tuple[str, Points]], seconds: float, top: int) -> list[str]:
    """Draws one figure. Each line has its colour, and points of seconds and value. The axes begin at 0."""
    most = max((value for _, points in lines for _, value in points), default=0) or 1
    base, right = top + TIMELINE, WIDTH - PANEL_LEFT
    parts = [
        f'<text x="{PANEL_LEFT}" y="{top - 8}">{escape(name)}</text>',
        f'<polyline points="{PANEL_LEFT},{top} {PANEL_LEFT},{base} {right},{base}" fill="none" stroke="{TEXT}"/>',
        f'<text x="{PANEL_LEFT - 4}" y="{top + 10}" text-anchor="end" font-size="11">{shown(most)}</text>',
        f'<text x="{PANEL_LEFT - 4}" y="{base}" text-anchor="end" font-size="11">0</text>',
        f'<text x="{right}" y="{base + 14}" text-anchor="end" font-size="11">{seconds:.0f} s</text>',
    ]
    for color, points in lines:
        places = ((PANEL_LEFT + (right - PANEL_LEFT) * at / seconds, base - TIMELINE * y / most) for at, y in points)
        line = " ".join(f"{x:.1f},{y:.1f}" for x, y in places)
        parts.append(f'<polyline points="{line}" fill="none" stroke="{color}" stroke-width="1.5"/>')
    return parts


def timelines(table: Table, runs: Sequence[Run], first_binary: str) -> str:
    """Draws the figures of each row over time, with a line for each run."""
    parts: list[str] = []
    top = TOP + 16
    for row in table.rows:
        own = [(COLORS[run["weir"] != first_binary], run["timeline"]) for run in runs if run["row"] == row]
        seconds = max((at for _, curves in own for points in curves.values() for at, _ in points), default=1)
        for figure in dict.fromkeys(figure for _, curves in own for figure in curves):
            parts += timeline_panel(f"{row}: {figure}", [(color, of[figure]) for color, of in own], seconds, top)
            top += TIMELINE + PANEL_GAP
    if any(run["weir"] != first_binary for run in runs):
        for x, color, words in zip((WIDTH - 220, WIDTH - 140), COLORS, ("--weir", "--against")):
            parts.append(f'<text x="{x}" y="24" font-weight="bold" fill="{color}">{words}</text>')
    return document(top - 16, f"Over time: {table.title}", parts)
