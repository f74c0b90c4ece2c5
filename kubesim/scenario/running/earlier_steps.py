"""Selects the earlier rules for steps that a scenario needs because kubesim wrote it."""

from kubesim.kubectl.earlier_rules import ALL_EARLIER_RULES, EarlierRule
from kubesim.scenario.spec.defaults import has_earlier_defaults
from kubesim.scenario.spec.origin import SAVE
from kubesim.scenario.spec.schema import Spec


def earlier_rules_of(spec: Spec) -> EarlierRule:
    """A stored counterexample has its test's commands. A saved scenario may have all objects in one file."""
    if has_earlier_defaults(spec):
        return ALL_EARLIER_RULES
    return EarlierRule.DEFINITION_IN_SAME_FILE if spec.command == SAVE else EarlierRule.NONE
