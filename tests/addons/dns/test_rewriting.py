"""The name rules of the CoreDNS rewrite plugin."""

import pytest

from kubesim.containers.corefile import rewritten, rule_of

WEB = "web.default.svc.cluster.local"


@pytest.mark.parametrize(
    ("rule", "name", "other"),
    [
        (f"name web.old {WEB}", "web.old", WEB),
        (f"name exact web.old {WEB}", "www.web.old", "www.web.old"),
        ("name suffix .shop.example .default.svc.cluster.local answer auto", "web.shop.example", WEB),
        ("name prefix old- new-", "old-web.example", "new-web.example"),
        ("name substring shop svc.cluster", "web.default.shop.local", WEB),
        (r"name regex (.*)\.shop\.example {1}.default.svc.cluster.local", "web.shop.example", WEB),
        (r"stop name regex ^(\w+)-(\w+)\.shop\. {2}.{1}.svc.cluster.local", "default-web.shop", WEB),
    ],
)
def test_every_form_of_a_name_rule(rule: str, name: str, other: str) -> None:
    found = rule_of(rule.split())
    assert found is not None
    assert rewritten([found], name) == other


def test_the_first_matching_rule_wins_unless_it_says_continue() -> None:
    stop, other = rule_of(["name", "a", "b"]), rule_of(["name", "b", "c"])
    go_on = rule_of(["continue", "name", "a", "b"])
    assert stop is not None
    assert other is not None
    assert go_on is not None
    assert (rewritten([stop, other], "a"), rewritten([go_on, other], "a")) == ("b", "c")
    assert rule_of(["type", "ANY", "HINFO"]) is None
