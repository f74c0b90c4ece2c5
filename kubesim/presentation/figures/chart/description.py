"""The text alternative of a chart."""

from collections.abc import Iterator

from kubesim.presentation.figures.chart.history import value_at
from kubesim.presentation.figures.chart.views import Card, Chart, Plot
from kubesim.presentation.figures.node_views import describe_pods


def describe_chart(chart: Chart, now: float) -> str:
    """Returns the present values and limits of each plot, and what the cards show."""
    if not chart.plots:
        return chart.title
    sentences = [f"Chart: {chart.title}."]
    sentences += [f"{plot.title} ({', '.join(filter(None, _facts(plot, now))) or 'empty'})." for plot in chart.plots]
    sentences += [f"The latest request has failed: {chart.refusal.label}."] if chart.refusal else []
    return " ".join([*sentences, *map(_describe_card, chart.cards)])


def _facts(plot: Plot, now: float) -> Iterator[str]:
    below = 0.0
    for series in plot.series:
        if series.end is not None:
            continue
        if series.slope is None:
            yield series.label
            continue
        amount = value_at(series.points, series.slope, round(now, 3))
        yield series.label and f"{series.label}: {amount - below:.0f}{plot.unit}"
        below = amount if series.style == "stacked" else 0
    yield ", then ".join(each.label for each in plot.crosses if each.label)
    yield from dict.fromkeys(band.label for band in plot.bands if band.end is None or band.end > now)
    yield ", then ".join(column.caption for column in plot.columns)
    yield plot.limit_label


def _describe_card(card: Card) -> str:
    facts = [card.remark]
    facts += [describe_pods(card.pods, card.hidden_pods)] if card.pods else []
    facts += [f"{card.missing_pods} missing"] if card.missing_pods else []
    facts += [f"waiting for the {card.timer.label}"] if card.timer else []
    return f"{card.title}: {', '.join(filter(None, facts))}." if any(facts) else f"{card.title}."
