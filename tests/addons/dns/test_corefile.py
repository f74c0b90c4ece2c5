import pytest

from kubesim.addons.dns.manifests import COREFILE
from kubesim.containers.corefile import CorefileError, Hosts, Rewrite, parse


def test_the_default_corefile_serves_the_cluster_domain_and_forwards_the_rest() -> None:
    parsed = parse(COREFILE)
    assert (*parsed.domains, parsed.forwards, parsed.hosts) == ("cluster.local", [""], None)


def test_hosts_and_rewrites_change_answers() -> None:
    parsed = parse(
        ".:53 {\n kubernetes my.domain\n hosts {\n  10.0.0.1 a.example b.example\n  fallthrough\n }\n"
        " rewrite name web.old web.default.svc.my.domain\n}\n"
    )
    assert parsed.hosts == Hosts({"a.example": ["10.0.0.1"], "b.example": ["10.0.0.1"]}, falls_through=("",))
    assert parsed.rewrites == [Rewrite("exact", "web.old.", "web.default.svc.my.domain.")]
    assert (*parsed.domains, parsed.forwards) == ("my.domain", [])


def test_other_coredns_plugins_are_accepted() -> None:
    """Plugins that would change answers but are not simulated are listed in `ignored`."""
    parsed = parse(
        ".:53 {\n bufsize 1232\n autopath @kubernetes\n template IN A {\n  rcode NXDOMAIN\n }\n kubernetes\n}\n"
    )
    assert (*parsed.domains, parsed.ignored) == ("cluster.local", ["autopath", "template"])
    assert not parsed.has_more_blocks


def test_the_log_plugin_and_a_stub_domain_are_reported_as_not_simulated() -> None:
    parsed = parse(".:53 {\n log\n kubernetes\n}\nconsul.local:53 {\n forward . 10.150.0.1\n}\n")
    assert (parsed.ignored, parsed.has_more_blocks) == (["log"], True)


def test_a_rewrite_may_have_a_block() -> None:
    parsed = parse(".:53 {\n rewrite stop {\n  name suffix .old .new\n  answer auto\n }\n}\n")
    assert parsed.rewrites == [Rewrite("suffix", ".old.", ".new.")]


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("", "Corefile:1 - a server block such as .:53 { is expected"),
        (".:53 {\n kubernetez\n}", "Corefile:2 - Error during parsing: Unknown directive 'kubernetez'"),
        ("# A\n\n.:53 {\n x\n}", "Corefile:4 - Error during parsing: Unknown directive 'x'"),
        (". {\nkubernetes {\npod\n}\n}", "Corefile:3 - Error during parsing: unknown property 'pod'"),
        (". {\nhosts {\nfallthrough\n1.1.1.1 a\n}\n}", "Corefile:4 - Error during parsing: unknown property '1.1.1.1'"),
        (
            ". {\nhosts\nhosts\n}",
            "Corefile:3 - Error during parsing: this plugin can only be used once per Server Block",
        ),
        (".:53 {\n errors\n", "Corefile:2 - Error during parsing: Unexpected EOF, expecting '}'"),
    ],
)
def test_an_invalid_corefile_is_rejected(text: str, sentence: str) -> None:
    with pytest.raises(CorefileError) as refused:
        parse(text)
    assert str(refused.value) == sentence


def test_a_stub_domain_may_come_before_the_root_zone() -> None:
    assert parse("consul:53 {\n forward . 10.0.0.1\n}\n" + COREFILE) == parse(COREFILE + "consul:53 {\n}\n")


def test_options_that_are_not_simulated_are_reported() -> None:
    parsed = parse(". {\nimport x\nhttps\nrewrite type ANY A\nkubernetes {\nttl 5\npods verified\nnamespaces a\n}\n}")
    assert parsed.ignored == ["import", "rewrite type", "kubernetes ttl", "kubernetes pods", "kubernetes namespaces"]
    assert parse(COREFILE).ignored == []
