# SPDX-License-Identifier: MIT
"""The results as an SVG bar chart. Colours follow the reader's theme."""

import dataclasses
import html

import report

WIDTH = 840
LABEL_X = 276      # names end here, bars begin
BAR_WIDTH = 430
ROW = 24
BAR = 15
HEAD = 56          # of the whole chart
PANEL_HEAD = 44
PANEL_FOOT = 18

STYLE = """
text { font: 13px system-ui, -apple-system, "Segoe UI", "Liberation Sans",
       Arial, sans-serif; fill: #1f2328; }
.title { font-size: 17px; font-weight: 600; }
.panel { font-size: 14px; font-weight: 600; }
.small { font-size: 11px; fill: #59636e; }
.back { fill: #ffffff; }
.ours { fill: #0969da; }
.peer { fill: #8c959f; }
.strong { font-weight: 600; }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3; }
  .small { fill: #9198a1; }
  .back { fill: #0d1117; }
  .ours { fill: #4493f8; }
  .peer { fill: #7d8590; }
}
"""


def label(x, y, text, kind="", anchor="start"):
    kind = f' class="{kind}"' if kind else ""
    return (f'<text x="{x:g}" y="{y:g}"{kind} text-anchor="{anchor}">'
            f"{html.escape(text)}</text>")


def box(kind, x, y, width, height):
    return (f'<rect class="{kind}" x="{x:g}" y="{y:g}" '
            f'width="{width:.1f}" height="{height:g}" rx="2"/>')


@dataclasses.dataclass
class Panel:
    language: str
    title: str
    unit: str
    measure: report.Measure
    most_first: bool

    def rows(self, results: dict) -> list[tuple[dict, float]]:
        """Returns those that were measured, best first."""
        rows = [(peer, report.median_of(peer, self.measure))
                for peer in report.peers_in(results, self.language)]
        return sorted((row for row in rows if row[1]), key=lambda row: row[1],
                      reverse=self.most_first)

    def draw(self, rows: list[tuple[dict, float]], y: float
             ) -> tuple[list[str], float]:
        """Returns the elements and the height."""
        most = max(value for _, value in rows)
        out = [label(24, y + 18, f"{self.language}: {self.title}", "panel"),
               label(24, y + 35, self.unit, "small")]
        for i, (peer, value) in enumerate(rows):
            top, length = y + PANEL_HEAD + i * ROW, BAR_WIDTH * value / most
            kind, weight = (("peer", "") if peer["role"] == "peer"
                            else ("ours", "strong"))
            out += [
                label(LABEL_X - 8, top + 16, report.name_of(peer), weight,
                      "end"),
                box(kind, LABEL_X, top + (ROW - BAR) / 2, length, BAR),
                label(LABEL_X + length + 6, top + 16,
                      self.measure.form.format(value), weight)]
        return out, PANEL_HEAD + ROW * len(rows) + PANEL_FOOT


RATE = "tasks a second; more is better"
PANELS = tuple(
    Panel(language, *panel) for panel in (
        ("an ordinary day", "µs of Redis's CPU for a task; less is better",
         report.DAY[0], False),
        ("a mixed backlog, one worker process", RATE, report.MIXED[0], True),
        ("the highest rate, queued singly", RATE, report.FLOOD[0], True))
    for language in ("Python", "Node.js"))


def svg(results):
    machine = results["machine"]
    rounds = results["rounds"]
    about = (f"{results['date'][:10]} · {machine['cores']} cores, "
             f"{machine['cpu']} · Redis {results['redis']} · "
             + ("one round" if rounds == 1 else f"medians of {rounds} rounds")
             + (" · quick form, not to be quoted" if results["quick"] else ""))
    out = [label(24, 30, "Task queues side by side, on one machine", "title"),
           label(24, 48, about, "small")]
    y = HEAD + 8
    for panel in PANELS:
        rows = panel.rows(results)
        if rows:
            elements, height = panel.draw(rows, y)
            out += elements
            y += height
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" '
        f'height="{y}" viewBox="0 0 {WIDTH} {y}" role="img">',
        "<title>Task queues compared</title>",
        f"<style>{STYLE}</style>",
        f'<rect class="back" width="{WIDTH}" height="{y}"/>',
        *out, "</svg>", ""])
