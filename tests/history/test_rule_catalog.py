"""Every built-in rule is well-formed, applied and documented. tests/recorded_rules.py checks that it is tested."""

import py_compile
import re
from collections import Counter
from pathlib import Path

import pytest

from kubesim.history.rule_catalog import ROOT, all_rules, modules_with_rules, sources_of_rules
from kubesim.sim import Effect
from tools.rule_reference import page


@pytest.fixture(scope="module")
def rules():
    return all_rules()


def test_identifiers_are_unique_and_name_a_topic(rules):
    assert [identifier for identifier, count in Counter(rule.id for rule in rules).items() if count > 1] == []
    assert [rule.id for rule in rules if not re.fullmatch(r"[a-z0-9-]+(\.[a-z0-9-]+)+", rule.id)] == []


def test_a_rule_that_blocks_says_what_would_change_it(rules):
    assert [rule.id for rule in rules if rule.effect in (Effect.WAITS, Effect.REFUSES) and not rule.remedy] == []


def test_the_source_of_a_rule_includes_the_function_that_applies_it():
    source = sources_of_rules("kubesim.controllers.replica_set")["replicaset.scale-up"]
    assert (source.path, source.constant) == ("kubesim/controllers/replica_set.py", "SCALE_UP")
    assert [function.name for function in source.applied_by] == ["plan_replicas"]
    assert source.applied_by[0].source.startswith("def plan_replicas(")


@pytest.mark.parametrize("module", ["tests.decided", "kubesim.removed", "kubesim./etc/passwd", ""])
def test_a_module_outside_kubesim_has_no_source(module):
    assert sources_of_rules(module) == {}


def test_the_reference_page_is_current():
    assert (ROOT / "docs/reference/rules.md").read_text(encoding="utf-8") == page(), "run `make reference`"


def test_rules_are_found_in_the_bytecode_of_the_browser_version(tmp_path: Path) -> None:
    for compiled in ("replica_set.pyc", "__pycache__/other.pyc"):
        py_compile.compile(str(ROOT / "kubesim/controllers/replica_set.py"), str(tmp_path / "kubesim" / compiled))
    assert list(modules_with_rules(tmp_path)) == ["kubesim.replica_set"]
