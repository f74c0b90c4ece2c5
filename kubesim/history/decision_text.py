"""Turns a decision into text by filling in the templates of its rule.

A template is a `str.format` string. Its fields are the decision's values, and:

    {kind} {name} {namespace}   the object that the decision is about
    {part}                      the decision's part, such as a container's name
    {wait}                      the time that remains, such as `3 min 32 s`
    {waits_for}                 the objects that the component waits for: `Pod web-1 and Pod web-2`

A field can have a number format such as `.2f`, or one of these:

    {count:#Pod}                `1 Pod`, `3 Pods`
    {count:?is|are}             the first word for 1 (or a list of one), otherwise the second
    {seconds:duration}          `45 s`, `2 h 5 min`
    {share:percent}             `10%`, `2.5%`
    {names:list}                `a, b, c and 4 more`
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from string import Formatter
from typing import Any, NamedTuple

from typing_extensions import override

from kubesim.plurals import pluralize
from kubesim.sim import DecisionRecord

LISTED_MAX = 3
NUMBER_FORMAT = re.compile(r"[+,]?(\.\d\d?)?[dfg%]?")


class DecisionText(NamedTuple):
    """The filled-in templates of a rule."""

    brief: str
    text: str
    remedy: str


def describe_decision(record: DecisionRecord, now_ns: int | None = None) -> DecisionText:
    """Describes a decision as seen at `now_ns`; by default, at the moment when it was made."""
    values = _values_of(record, now_ns)
    rule = record.rule
    formatter = TemplateFormatter()
    return DecisionText(*(formatter.fill(each, values) for each in (rule.brief, rule.text, rule.remedy)))


def describe_briefly(record: DecisionRecord) -> str:
    """Returns only the `brief` of `describe_decision`."""
    return TemplateFormatter().fill(record.rule.brief, _values_of(record, None))


def describe_component(name: str) -> str:
    """`the scheduler`, `the kubelet on node-1`."""
    return f"the {name.replace('kubelet/', 'kubelet on ')}"


def _values_of(record: DecisionRecord, now_ns: int | None) -> dict[str, Any]:
    kind, _, key = record.subject.partition(" ")
    namespace, _, name = key.rpartition("/")
    fields = {"kind": kind, "name": name, "namespace": namespace, "part": record.decision.part}
    fields["waits_for"] = format_blockers(record.decision.waits_for)
    if record.until_ns is not None:
        since_ns = record.time_ns if now_ns is None else now_ns
        fields["wait"] = format_seconds(max(0, record.until_ns - since_ns) / 1e9)
    return {**fields, **record.values}


def short_name(subject: str) -> str:
    """`Pod web-1` for `Pod default/web-1`."""
    kind, _, key = subject.partition(" ")
    return f"{kind} {key.rpartition('/')[2]}"


def format_list(items: Sequence[Any]) -> str:
    """`a`, `a and b`, `a, b, c and 4 more`."""
    words = [str(item) for item in items[: LISTED_MAX + 1]]
    if len(items) > len(words):  # "1 more" would be no shorter than the item.
        words[LISTED_MAX:] = [f"{len(items) - LISTED_MAX} more"]
    if len(words) < 2:
        return "".join(words)
    return f"{', '.join(words[:-1])} and {words[-1]}"


def format_blockers(subjects: Sequence[str]) -> str:
    """`Pod a, Pod b, Pod c and others`. A decision names only the first few, so their number is unknown."""
    names = [short_name(each) for each in subjects]
    if len(names) > LISTED_MAX + 1:
        names[LISTED_MAX:] = ["others"]
    return format_list(names)


def format_seconds(seconds: float) -> str:
    """`5 ms`, `45 s`, `3 min 32 s`, `2 h 5 min`, `3 d 4 h`."""
    if 0 < seconds < 1:
        return f"{max(1, round(seconds * 1000))} ms"
    minutes, whole_seconds = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    units = [(days, "d"), (hours, "h"), (minutes, "min"), (whole_seconds, "s")]
    first = next((place for place, (amount, _) in enumerate(units) if amount), None)
    if first is None:
        return "0 s"
    return " ".join(f"{amount} {unit}" for amount, unit in units[first : first + 2] if amount)


class TemplateFormatter(Formatter):
    """Fills in templates. They can come from a recording, so a field is only a name: no attributes and no indexes."""

    def fill(self, template: str, values: Mapping[str, Any]) -> str:
        """Returns the filled-in template, or the template itself if it does not fit the values."""
        if "{" not in template and "}" not in template:
            return template
        try:
            return self.vformat(template, (), values)
        except (LookupError, TypeError, ValueError, OverflowError):
            return template

    @override
    def get_field(self, field_name: str, args: Sequence[Any], kwargs: Any) -> tuple[Any, str]:
        return kwargs[field_name], field_name

    @override
    def format_field(self, value: Any, format_spec: str) -> str:
        if format_spec.startswith(("#", "?")):
            count = len(value) if isinstance(value, list | tuple) else value
            singular, _, plural = format_spec[1:].partition("|")
            word = singular if count == 1 else plural
            if format_spec.startswith("?"):
                return word
            return f"{count} {word}" if plural else pluralize(count, singular)
        if format_spec == "duration":
            return format_seconds(value)
        if format_spec == "percent":
            return f"{float(value) * 100:g}%"
        if format_spec == "list":
            return format_list(value)
        if not NUMBER_FORMAT.fullmatch(format_spec):
            raise ValueError(format_spec)
        return format(value, format_spec)
