"""The table of docs/reference/speed.md: which figures it shows, and how it is written."""

import re
from collections.abc import Sequence

from benchmarks import report
from benchmarks.results import Row

BEGIN = "<!-- This table is written by `python -m benchmarks --markdown FILE`. -->"
END = "<!-- End of the table. -->"
# The work, its benchmark, and the result. Braces contain the description of a figure.
TABLE = (
    (
        "a lesson, as a whole process: `kubesim run node-failure`",
        "lesson",
        "{kubesim run node-failure, whole process}, {kubesim run node-failure, resident}",
    ),
    (
        "`kubesim start`, until three nodes are Ready",
        "start",
        "{kubesim start, to three Ready nodes}; the cluster then uses {memory of the new cluster}",
    ),
    ("starting a cluster in a test, without leader election", "testing", "{a test: its cluster is ready}"),
    ("a `@given` property that creates and scales a Deployment", "given-examples", "{a property}"),
    ("a state machine that scales and updates a Deployment, up to 10 steps", "machine-examples", "{a state machine}"),
    ("`kubesim test app` for a Deployment with 2 replicas and a Service", "application", "{test app, 2 replicas}"),
    (
        "an [idle](../virtual-time.md#idle-time) virtual week: 3 nodes, 10 Pods with probes",
        "idle-time",
        "{an idle virtual week: 3 nodes, 10 Pods with probes}",
    ),
    (
        "the same cluster with every heartbeat and probe simulated, which limits `kubesim speed`",
        "idle-time",
        "{the same cluster, every heartbeat simulated}",
    ),
    (
        "a large cluster: 500 nodes, until 5,000 Pods are Running",
        "large",
        "{500 nodes, a Deployment of 5,000: Running}, {memory of the process}",
    ),
    (
        "scheduling 5,000 Pods on 500 nodes, over HTTPS",
        "control-plane",
        "{kubesim: scheduled}, {kubesim: memory}",
    ),
    (
        "the same on a real control plane",
        "control-plane",
        "{real control plane: scheduled}, {real control plane: memory}",
    ),
    (
        "the browser version: first visit, until the cluster is ready",
        "browser",
        "{tab: click to a ready cluster}, with a download of {tab: first download}",
    ),
    (
        "the browser version: a later visit",
        "browser",
        "{tab: second visit to a ready cluster}; the tab uses {tab: memory of its process (PSS)}",
    ),
    ("an embedded recording of a lesson", "browser", "a download of {tab: an embed's download}"),
)
SLOW = ("large", "control-plane", "browser")
RUNS = {benchmark: 1 if benchmark in SLOW else 3 for _, benchmark, _ in TABLE}
PLACEHOLDER = re.compile(r"\{(.*?)\}")


class MissingFigureError(Exception):
    """A figure of the table was not measured."""


def updated_page(page: str, rows: Sequence[Row]) -> str:
    """Replaces the table in a page, or appends it if the page has none."""
    before, _, rest = page.partition(BEGIN)
    after = rest.partition(END)[2] or "\n"
    lines = [f"| {work} | {filled(result, benchmark, rows)} |" for work, benchmark, result in TABLE]
    table = "\n".join(["| work | result |", "|---|---|", *lines])
    return f"{before}{BEGIN}\n\n{table}\n\nMeasured on {report.machine()}.\n\n{END}{after}"


def filled(result: str, benchmark: str, rows: Sequence[Row]) -> str:
    figures = {row.figure.what: row.figure for row in rows if row.benchmark == benchmark}

    def quantity(placeholder: re.Match[str]) -> str:
        if placeholder[1] not in figures:
            raise MissingFigureError(f"{benchmark} has not measured {placeholder[1]!r}")
        figure = figures[placeholder[1]]
        note = f" ({figure.note})" if figure.note else ""
        return f"{two_digits(figure.measured)} {figure.unit}{note}"

    return PLACEHOLDER.sub(quantity, result)


def two_digits(value: float) -> str:
    """A third digit would only show the noise."""
    return f"{float(f'{value:.2g}'):,g}"
