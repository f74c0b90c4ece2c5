"""Converts decisions to and from the rows of a recording.

A recording also contains each rule that it uses, before that rule's first decision. So it stays readable after a rule
has been reworded or removed.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from kubesim.api.stored import Object
from kubesim.sim import Decision, DecisionRecord, Effect, Rule


def rule_as_row(rule: Rule) -> Object:
    """Returns the value of a `rule` row."""
    row = {
        "id": rule.id,
        "effect": rule.effect.value,
        "brief": rule.brief,
        "text": rule.text,
        "remedy": rule.remedy,
        "controlledBy": rule.controlled_by,
        "module": rule.module,
    }
    return {key: value for key, value in row.items() if value}


def decision_as_row(record: DecisionRecord, time_ns: int) -> Object:
    """Returns the value of a `decision` row that is written at the virtual time `time_ns`."""
    row = {
        "n": record.number,
        "by": record.by,
        "object": record.subject,
        "uid": record.uid,
        "rev": record.revision,
        "rule": record.rule.id,
        "part": record.decision.part,
        "values": record.values,
        "waitsFor": record.decision.waits_for,
        "cause": record.causes,
        "after": record.after,
    }
    row = {key: value for key, value in row.items() if value}
    if record.until_ns is not None:
        row["wait"] = round((record.until_ns - time_ns) / 1e9, 6)
    return row


def recorded_decisions(rows: Iterable[Mapping[str, Any]]) -> Iterator[DecisionRecord]:
    """Yields the decisions of a recording in order. Real clusters and earlier releases record none."""
    rules: dict[str, Rule] = {}
    for row in rows:
        if "rule" in row:
            rules[row["rule"]["id"]] = rule_of(row["rule"])
        elif (fields := row.get("decision")) and fields["rule"] in rules:
            yield decision_of(fields, rules[fields["rule"]], round(row["t"] * 1e9))


def rule_of(fields: Mapping[str, Any]) -> Rule:
    """Restores a rule from the value of its row."""
    return Rule(
        fields["id"],
        Effect(fields["effect"]),
        brief=fields["brief"],
        text=fields["text"],
        remedy=fields.get("remedy", ""),
        controlled_by=fields.get("controlledBy", ""),
        module=fields["module"],
    )


def decision_of(fields: Mapping[str, Any], rule: Rule, time_ns: int) -> DecisionRecord:
    """Restores a decision from the value of its row."""
    waits_for = tuple(fields.get("waitsFor", ()))
    return DecisionRecord(
        number=fields["n"],
        time_ns=time_ns,
        by=fields["by"],
        subject=fields["object"],
        uid=fields.get("uid", ""),
        revision=fields.get("rev", 0),
        decision=Decision(rule, fields.get("values", {}), waits_for, fields.get("wait"), fields.get("part", "")),
        causes=tuple(fields.get("cause", ())),
        after=fields.get("after", 0),
    )
