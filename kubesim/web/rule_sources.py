"""The source code that a page shows for a rule: where it is declared, and the functions that apply it."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache

from kubesim._moved import current_name
from kubesim.api.stored import Object
from kubesim.history.rule_catalog import all_rules, sources_of_rules


def rule_modules(rows: Iterable[Object]) -> dict[str, str]:
    """Returns the declaring module of each rule that a recording uses, by the rule's identifier."""
    return {row["rule"]["id"]: row["rule"]["module"] for row in rows if "rule" in row}


def rule_sources(modules: dict[str, str]) -> Object:
    """Returns the sources of the given rules. A function that applies several rules is included once."""
    by_module = {module: sources_of_rules(current_name(module)) for module in dict.fromkeys(modules.values())}
    rules = {}
    functions: Object = {}
    for identifier, module in modules.items():
        if source := by_module[module].get(identifier):
            applied_by = {f"{each.path}:{each.line}": each._asdict() for each in source.applied_by}
            rules[identifier] = source._asdict() | {"applied_by": list(applied_by)}
            functions |= applied_by
    return {"rules": rules, "functions": functions}


@cache
def all_rule_sources() -> Object:
    """Returns the sources of all built-in rules. This parses many files, so call it outside the event loop."""
    return rule_sources({rule.id: rule.module for rule in all_rules()})
