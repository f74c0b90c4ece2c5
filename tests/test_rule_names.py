"""A string that names a rule, or a prefix of rules, matches one that exists. A misspelt one would never apply."""

import ast
import re
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

import pytest

import kubesim
from kubesim.flags.removed import REMOVED_FLAGS
from kubesim.flags.table import FLAGS
from kubesim.history.rule_catalog import all_rules
from kubesim.presentation.stops.occurrences import known_types

ROOT = Path(kubesim.__file__).parent
LIKE_A_RULE = re.compile(r"[a-z-]+\.[a-z.-]*")
# These only look like rules: the names of files and hosts, and the placement constraints of Docker Swarm.
OTHER_NAMES = re.compile(
    r".*\.(yaml|proto)|kubelet\.service|ingress\.local|node\.(hostname|role|platform\..*|labels\.)"
)


def test_every_string_that_begins_with_the_topic_of_a_rule_names_a_rule() -> None:
    assert [f"{path}: {each}" for path, source in sources().items() for each in unknown_strings(source)] == []


def test_every_entry_in_a_table_of_rules_names_a_rule() -> None:
    """This also finds a misspelt topic, and an entry that has no dot."""
    assert [f"{path}: {each}" for path, source in sources().items() for each in unknown_entries(source)] == []


@pytest.mark.parametrize(
    ("source", "misspelt"),
    [
        ('is_stable = rule.id == "hpa.stabilised"', "hpa.stabilised"),
        ('MINOR = ("hpa.uncertain", "hap.stabilized")', "hap.stabilized"),
        ('MINOR = ("hpa.uncertain", "cluster_role")', "cluster_role"),
        ('COUNTING_RULES = ("pbd.requires-all-pods",)', "pbd.requires-all-pods"),
        ('ROUTINE_RULES = ("hpa.uncertain", "pod_bound")', "pod_bound"),
        ('TITLES = {"hpa.scale": "Autoscaling", "container.crash-loop": "Crash"}', "container.crash-loop"),
        ('ENDS = ("hpa.released", ".cleared", ".canceld")\nrule.id.endswith(ENDS)', ".canceld"),
    ],
)
def test_a_misspelt_name_is_found(source: str, misspelt: str) -> None:
    assert {*unknown_strings(source), *unknown_entries(source)} == {misspelt}


def unknown_strings(source: str) -> Iterator[str]:
    topics = {each.partition(".")[0] for each in identifiers()}
    for text in re.findall(rf"""["']({LIKE_A_RULE.pattern})["']""", source):
        is_other = text in FLAGS or text in REMOVED_FLAGS or OTHER_NAMES.fullmatch(text)
        if text.partition(".")[0] in topics and not is_other and not is_prefix(text):
            yield text


def unknown_entries(source: str) -> Iterator[str]:
    for name, entries in constants(source):
        has_only_rules = name.endswith("_RULES")
        if not has_only_rules and not any("." in each and is_prefix(each) for each in entries):
            continue
        # Other tables may also have the types of the narration's sentences. Those with a space include their subject.
        names = identifiers() if has_only_rules else known_types()
        matches = matcher_of(name, source)
        for entry in entries:
            if (has_only_rules or " " not in entry) and not any(matches(each, entry) for each in names):
                yield entry


def matcher_of(table: str, source: str) -> Callable[[str, str], bool]:
    """Most tables have prefixes. The code that reads a table shows whether it has suffixes or any parts instead."""
    if f".endswith({table})" in source:
        return str.endswith
    if re.search(rf"any\((\w+) in [\w.]+ for \1 in {table}\)", source):
        return str.__contains__
    return str.startswith


def constants(source: str) -> Iterator[tuple[str, list[str]]]:
    """Yields the name of each collection at the top level of a module, with the strings among its members or keys."""
    for statement in ast.parse(source).body:
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, value):
                members = value.keys if isinstance(value, ast.Dict) else getattr(value, "elts", ())
                values = (each.value for each in members if isinstance(each, ast.Constant))
                yield name, [each for each in values if isinstance(each, str)]


def is_prefix(text: str) -> bool:
    return any(each.startswith(text) for each in identifiers())


@cache
def identifiers() -> tuple[str, ...]:
    return tuple(rule.id for rule in all_rules())


@cache
def sources() -> dict[Path, str]:
    return {path.relative_to(ROOT): path.read_text(encoding="utf-8") for path in sorted(ROOT.rglob("*.py"))}
