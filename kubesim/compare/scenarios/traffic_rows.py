"""The rows of a comparison about one load: its outages and its expectations, from the pairs of runs that agree best."""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from kubesim.compare.scenarios.chance import Pairs
from kubesim.compare.scenarios.outages import compare_outages, share_tolerance
from kubesim.compare.scenarios.side import Side
from kubesim.history.compare.expectation_rows import Observation, Row
from kubesim.history.compare.pair import Rules
from kubesim.history.recording.requests import RecordedRequests
from kubesim.phrases import pluralize
from kubesim.scenario.judging.traffic_report import (
    ONLY_STAND_INS,
    describe_answers,
    describe_share,
    describe_total,
    is_within,
)
from kubesim.scenario.loading.outline import LoadOutline
from kubesim.scenario.running.counterexample import BEFORE_ANY_RESPONSE, NO_CONTRADICTION
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.scenario.spec.schema import Answers, Count

UNKNOWN = Observation(None)
NO_REQUESTS = "a recording has no requests"
NONE = Count(min=0, max=0)


def traffic_rows(load: LoadOutline, pairs: Pairs, rules: Rules) -> Iterator[Row]:
    """A real result is correct if kubesim produces it with any seed."""
    sides = [side for pair in pairs.all for side in pair]
    complete = [pair for pair in pairs.all if all(has_sent(side, load.name) for side in pair)]
    if not complete:
        reason = why_unsent(sides, load.name)
        for text in list(_texts(load)) or [f"the requests from {load.name}"]:
            yield Row(text, UNKNOWN, UNKNOWN, "not recorded", f"not checked: {reason}")
        return
    tables = [_rows_of_pair(load, *pair, rules) for pair in complete]
    best = _best_rows(tables)
    # An outage that only other pairs have counts against the number of failed requests.
    total = describe_total(load.failed or NONE, load.name, "failed")
    shown = {row.text for row in best}
    differing = [
        {row.text if row.text in shown else total for row in rows if row.status == "differs"} for rows in tables
    ]
    for row in best:
        if row.status == "agrees" and (count := sum(row.text in texts for texts in differing)):
            chance = f"it depends on chance: {count} of {len(tables)} pairs of runs differ"
            yield replace(row, status="varies", remark=f"{chance}. {row.remark}")
        else:
            yield row


def _best_rows(tables: Sequence[list[Row]]) -> list[Row]:
    """The table that agrees best. Another one replaces its rows about one step if it agrees better there."""
    best = min(tables, key=_rank)
    for text in dict.fromkeys(row.text for row in best if row.status == "differs"):
        candidates = ([row for row in rows if row.text == text] for rows in (best, *tables))
        better = min(filter(None, candidates), key=_rank)
        if not any(row.status == "differs" for row in better):
            place = [row.text for row in best].index(text)
            best = [*best[:place], *better, *(row for row in best[place:] if row.text != text)]
    return best


def _rank(rows: Sequence[Row]) -> tuple[int, int]:
    """How many of the rows differ, and how many are explained."""
    statuses = [row.status for row in rows]
    return statuses.count("differs"), statuses.count("explained")


def compare_lost_requests(counterexample: Counterexample, pairs: Pairs) -> Row:
    """A counterexample about lost requests is confirmed if a real run loses some too."""
    names = counterexample.losing_traffic()

    def loads_of(side: Side) -> list[RecordedRequests]:
        return [side.requests[name] for name in names if has_sent(side, name)]

    def observe(side: Side) -> Observation:
        loads = loads_of(side)
        has_failed = any(each.failed for each in loads)
        is_unclear = has_failed and not side.run.is_simulated and not any(each.has_loss for each in loads)
        return Observation(has_failed) if loads and not is_unclear else UNKNOWN

    def evidence(side: Side) -> tuple[bool, bool, bool]:
        return not side.run.is_simulated, bool(observe(side).is_met), bool(loads_of(side))

    sides = [max(runs, key=evidence) for runs in zip(*pairs.all, strict=True)]
    ours, theirs = map(observe, sides)
    text = f'Loses requests, as the test of "{counterexample.property}" did'
    row = Row(text, ours, theirs, "not recorded", step=len(sides[0].run.steps) - 1, is_counterexample=True)
    real = max(sides, key=evidence)
    if observe(real).is_met:
        return replace(row, status="agrees", remark=f"confirmed: {real.name} loses requests too")
    if not loads_of(real):
        return replace(row, remark=f"not checked: {why_unsent(sides, names[0])}")
    lost = f"requests {BEFORE_ANY_RESPONSE}" if observe(real) == UNKNOWN else "no request"
    return replace(row, remark=f"{real.name} has lost {lost}, which {NO_CONTRADICTION}")


def has_sent(side: Side, name: str) -> bool:
    """Whether a run has the results of a load."""
    return name in side.requests and any(side.requests[name].sent)


def why_unsent(sides: Sequence[Side], name: str) -> str:
    """The reason that a real run has recorded, if there is one."""
    return next(filter(None, (side.requests[name].skipped for side in sides if name in side.requests)), NO_REQUESTS)


def _texts(load: LoadOutline) -> Iterator[str]:
    yield from (describe_total(count, load.name, verb) for verb, count in _counts(load))
    yield from (answers.say or describe_share(answers, load.name) for answers in load.answers)


def _counts(load: LoadOutline) -> list[tuple[str, Count]]:
    counts = {"were answered": load.answered, "failed": load.failed}
    return [(verb, count) for verb, count in counts.items() if count is not None]


def _rows_of_pair(load: LoadOutline, a: Side, b: Side, rules: Rules) -> list[Row]:
    outages = list(compare_outages(load.name, a, b, rules))
    has_difference = any(row.status == "differs" for row in outages)
    counts = _counts(load)
    if not outages and load.failed is None:
        counts.append(("failed", NONE))
    totals = [_compare_total(load.name, verb, count, a, b, has_difference=has_difference) for verb, count in counts]
    return [*outages, *totals, *(_compare_answers(load.name, answers, a, b) for answers in load.answers)]


def _compare_total(name: str, verb: str, count: Count, a: Side, b: Side, *, has_difference: bool) -> Row:
    """A total near its bound is a matter of chance, so it differs only together with an outage."""
    requests = [side.requests[name] for side in (a, b)]
    numbers = [len(each.failed) if verb == "failed" else each.answered for each in requests]
    seen = [f"{number} of {sum(each.sent)}" for number, each in zip(numbers, requests, strict=True)]
    ours, theirs = (
        Observation(is_within(number, count), seen=text) for number, text in zip(numbers, seen, strict=True)
    )
    row = Row(
        describe_total(count, name, verb), ours, theirs, "agrees", f"{seen[0]} on {a.name}, {seen[1]} on {b.name}"
    )
    if ours.is_met and theirs.is_met:
        return row
    if ours.is_met == theirs.is_met:
        return replace(row, status="not recorded", remark=f"not met on either side: {row.remark}")
    if has_difference:
        return replace(row, status="differs")
    return replace(row, status="not recorded", remark=f"not checked: no outage differs. {row.remark}")


def _compare_answers(name: str, answers: Answers, a: Side, b: Side) -> Row:
    text = answers.say or describe_share(answers, name)
    key = describe_answers(answers)
    requests = [side.requests[name] for side in (a, b)]
    if any(key not in each.answers for each in requests):
        reason = ONLY_STAND_INS if answers.selector else "a recording lacks these responses"
        return Row(text, UNKNOWN, UNKNOWN, "not recorded", f"not checked: {reason}")
    least, most = answers.bounds
    counts = [(each.answers[key], sum(each.sent)) for each in requests]
    shares = [matching / sent for matching, sent in counts]
    ours, theirs = (Observation(least <= share <= most, seen=f"{share:.0%}") for share in shares)
    remark = f"{ours.seen} of {pluralize(sum(requests[0].sent), 'request')} on {a.name}, {theirs.seen} on {b.name}"
    if not ours.is_met and not theirs.is_met:
        return Row(text, ours, theirs, "not recorded", f"not met on either side: {remark}")
    if ours.is_met and theirs.is_met:
        return Row(text, ours, theirs, "agrees", remark)
    if abs(shares[0] - shares[1]) <= share_tolerance(*counts):
        return Row(text, ours, theirs, "not recorded", f"not checked: the shares may differ by chance. {remark}")
    return Row(text, ours, theirs, "differs", remark)
