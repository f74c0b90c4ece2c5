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

import re
from collections.abc import Mapping, Sequence
from string import Formatter
from typing import Any, NamedTuple, override

from kubesim.phrases import NAMES_MAX, format_duration, join_names, pluralize
from kubesim.sim import DecisionRecord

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
        fields["wait"] = format_duration(max(0, record.until_ns - since_ns) / 1e9)
    return {**fields, **record.values}


def short_name(subject: str) -> str:
    """`Pod web-1` for `Pod default/web-1`."""
    kind, _, key = subject.partition(" ")
    return f"{kind} {key.rpartition('/')[2]}"


def format_blockers(subjects: Sequence[str]) -> str:
    """`Pod a, Pod b, Pod c and others`. A decision names only the first few, so their number is unknown."""
    names = [short_name(each) for each in subjects]
    if len(names) > NAMES_MAX + 1:
        names[NAMES_MAX:] = ["others"]
    return join_names(names)


class TemplateFormatter(Formatter):
    """Fills in templates. They can come from a recording, so a field is only a name: no attributes and no indexes."""

    def fill(self, template: str, values: Mapping[str, Any]) -> str:
        """Returns the filled-in template, or the template itself if it does not fit the values."""
        if "{" not in template and "}" not in template:
            return template
        try:
            return self.vformat(template, (), values)
        except LookupError, TypeError, ValueError, OverflowError:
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
            return format_duration(value)
        if format_spec == "percent":
            return f"{float(value) * 100:g}%"
        if format_spec == "list":
            return join_names(value)
        if not NUMBER_FORMAT.fullmatch(format_spec):
            raise ValueError(format_spec)
        return format(value, format_spec)
