"""The report of the rules that a sweep did not reach."""

from kubesim.history.rule_catalog import all_rules
from tools.unreached_rules import report


def test_the_report_lists_the_rules_that_no_process_has_recorded(tmp_path):
    first, second, *others = all_rules()
    (tmp_path / "one").write_text(f"{second.id}\ncustom.rule", encoding="utf-8")
    (tmp_path / "two").write_text("\n".join(rule.id for rule in others), encoding="utf-8")
    *_, heading, missing, count = report(tmp_path).splitlines()
    assert (heading, missing.split()) == ("Not reached:", [first.id, first.module])
    assert count == f"The sweep reached {len(others) + 1} of {len(others) + 2} rules."
