from __future__ import annotations

import pytest

from kubesim.addons.dns.corefile import CorefileError, Hosts, Rewrite, parse
from kubesim.addons.dns.manifests import COREFILE


def test_the_default_corefile_serves_the_cluster_domain_and_forwards_the_rest() -> None:
    parsed = parse(COREFILE)
    assert (parsed.domain, parsed.forwards, parsed.hosts) == ("cluster.local", True, None)


def test_hosts_and_rewrites_change_answers() -> None:
    parsed = parse(
        ".:53 {\n kubernetes my.domain\n hosts {\n  10.0.0.1 a.example b.example\n  fallthrough\n }\n"
        " rewrite name web.old web.default.svc.my.domain\n}\n"
    )
    assert parsed.hosts == Hosts({"a.example": "10.0.0.1", "b.example": "10.0.0.1"}, falls_through=("",))
    assert parsed.rewrites == [Rewrite("exact", "web.old.", "web.default.svc.my.domain.")]
    assert (parsed.domain, parsed.forwards) == ("my.domain", False)


def test_other_coredns_plugins_are_accepted() -> None:
    """Plugins that would change answers but are not simulated are listed in `ignored`."""
    parsed = parse(
        ".:53 {\n bufsize 1232\n autopath @kubernetes\n template IN A {\n  rcode NXDOMAIN\n }\n kubernetes\n}\n"
    )
    assert (parsed.domain, parsed.ignored) == ("cluster.local", ["autopath", "template"])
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
        (".:53 {\n errors\n", "Corefile:2 - Error during parsing: Unexpected EOF, expecting '}'"),
    ],
)
def test_an_invalid_corefile_is_rejected(text: str, sentence: str) -> None:
    with pytest.raises(CorefileError) as refused:
        parse(text)
    assert str(refused.value) == sentence
