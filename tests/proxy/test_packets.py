"""All three proxy modes route packets in the same way, with different rules."""

import pytest

from kubesim.proxy.config import MODES
from kubesim.proxy.packet import ACCEPT, DROP, REJECT, in_cidr, number_of
from kubesim.proxy.table import Table

from .conftest import NODE, Send, rules, service, slice_of

POD, OUTSIDE = "10.1.0.9", "203.0.113.200"
HERE, THERE = {"nodeName": "n1"}, {"nodeName": "n2"}
in_every_mode = pytest.mark.parametrize("mode", MODES)


def balanced() -> Table:
    table = Table()
    table.put(
        "a/web", service("a/web", "172.30.0.1", node_port=30080, type="NodePort"), slice_of("10.180.0.1", "10.180.0.2")
    )
    return table


@in_every_mode
def test_a_cluster_ip_is_translated_to_an_endpoint(mode: str, send: Send) -> None:
    verdict = send(rules(balanced(), mode), POD, "172.30.0.1")
    assert (verdict.action, verdict.address, verdict.port) == (ACCEPT, "10.180.0.1", 80)
    assert (verdict.masquerade, verdict.service) == (False, "a/web:p80")
    assert verdict.was_translated


@in_every_mode
def test_hairpin_traffic_is_masqueraded(mode: str, send: Send) -> None:
    """Otherwise the reply would bypass the NAT rules."""
    table = Table()
    table.put("a/web", service("a/web", "172.30.0.1"), slice_of(("10.180.0.1", HERE)))
    assert send(rules(table, mode), "10.180.0.1", "172.30.0.1").masquerade


@in_every_mode
def test_a_node_port_is_masqueraded(mode: str, send: Send) -> None:
    """The endpoint may be on another node, and the reply has to return through this one."""
    verdict = send(rules(balanced(), mode), OUTSIDE, NODE, 30080)
    assert (verdict.action, verdict.port, verdict.masquerade) == (ACCEPT, 80, True)


@in_every_mode
def test_a_service_without_endpoints_rejects_connections(mode: str, send: Send) -> None:
    table = Table()
    table.put("a/web", service("a/web", "172.30.0.1", node_port=30080, externalIPs=["192.168.99.1"]), {})
    made = rules(table, mode)
    asked = [("172.30.0.1", 80), (NODE, 30080), ("192.168.99.1", 80)]
    assert [send(made, POD, *each).action for each in asked] == [REJECT] * 3


@in_every_mode
def test_endpoints_that_are_not_ready_are_not_used(mode: str, send: Send) -> None:
    table = Table()
    unready = ("10.180.0.1", {"conditions": {"ready": False}})
    table.put("a/web", service("a/web", "172.30.0.1"), slice_of(unready, "10.180.0.2"))
    made = rules(table, mode)
    assert {send(made, POD, "172.30.0.1", drawn=each).address for each in (0.0, 0.5, 0.99)} == {"10.180.0.2"}


@in_every_mode
def test_serving_terminating_endpoints_are_used_if_none_is_ready(mode: str, send: Send) -> None:
    table = Table()
    ending = {"conditions": {"ready": False, "serving": True, "terminating": True}}
    table.put("a/web", service("a/web", "172.30.0.1"), slice_of(("10.180.0.1", ending)))
    assert send(rules(table, mode), POD, "172.30.0.1").address == "10.180.0.1"


@in_every_mode
def test_session_affinity_lasts_until_its_timeout(mode: str, send: Send) -> None:
    config = {"clientIP": {"timeoutSeconds": 60}}
    table = Table()
    sticky = service("a/web", "172.30.0.1", sessionAffinity="ClientIP", sessionAffinityConfig=config)
    table.put("a/web", sticky, slice_of("10.180.0.1", "10.180.0.2"))
    made = rules(table, mode)
    first = send(made, POD, "172.30.0.1", drawn=0.99, now=0).address
    assert send(made, POD, "172.30.0.1", drawn=0.0, now=59).address == first
    assert send(made, POD, "172.30.0.1", drawn=0.0, now=118).address == first  # Each connection begins it anew.
    later = {
        send(made, POD, "172.30.0.1", drawn=drawn, now=1000 * (n + 1)).address for n, drawn in enumerate((0.0, 0.99))
    }
    assert len(later) == 2


@in_every_mode
def test_external_policy_local_drops_external_traffic_without_a_local_endpoint(mode: str, send: Send) -> None:
    """The policy does not apply to traffic from Pods or from the node itself."""
    table = Table()
    local = service("a/web", "172.30.0.1", node_port=30080, balancer="1.2.3.4", type="LoadBalancer",
                    externalTrafficPolicy="Local")  # fmt: skip
    table.put("a/web", local, slice_of(("10.180.0.2", THERE)))
    made = rules(table, mode)
    if mode != "ipvs":  # There it is routed all the same, for clients inside; see kubernetes/kubernetes#97081.
        assert send(made, OUTSIDE, NODE, 30080).action == DROP
        assert send(made, OUTSIDE, "1.2.3.4").action == DROP
    assert send(made, POD, "1.2.3.4").address == "10.180.0.2"
    assert send(made, NODE, NODE, 30080).address == "10.180.0.2"


@in_every_mode
def test_internal_policy_local_stays_on_the_node(mode: str, send: Send) -> None:
    table = Table()
    near = service("a/near", "172.30.0.1", internalTrafficPolicy="Local")
    far = service("a/far", "172.30.0.2", internalTrafficPolicy="Local")
    table.put("a/near", near, slice_of(("10.180.0.1", HERE), ("10.180.0.2", THERE)))
    table.put("a/far", far, slice_of(("10.180.0.2", THERE)))
    made = rules(table, mode)
    assert {send(made, POD, "172.30.0.1", drawn=each).address for each in (0.0, 0.6, 0.99)} == {"10.180.0.1"}
    assert send(made, POD, "172.30.0.2").action == (REJECT if mode == "ipvs" else DROP)


@in_every_mode
def test_source_ranges_restrict_a_load_balancer(mode: str, send: Send) -> None:
    """loadBalancerSourceRanges does not apply to node ports."""
    table = Table()
    guarded = service("a/web", "172.30.0.1", node_port=30080, balancer="1.2.3.4", type="LoadBalancer",
                      loadBalancerSourceRanges=["203.0.113.0/25"])  # fmt: skip
    table.put("a/web", guarded, slice_of("10.180.0.1"))
    made = rules(table, mode)
    assert send(made, "203.0.113.5", "1.2.3.4").action == ACCEPT
    assert send(made, OUTSIDE, "1.2.3.4").action == DROP
    assert send(made, OUTSIDE, NODE, 30080).action == ACCEPT


@in_every_mode
def test_hints_keep_traffic_in_the_zone(mode: str, send: Send) -> None:
    """A node uses all endpoints if none has a hint for its zone."""
    table = Table()
    a, b = ({"hints": {"forZones": [{"name": zone}]}} for zone in "ab")
    table.put("a/web", service("a/web", "172.30.0.1"), slice_of(("10.180.0.1", a), ("10.180.0.2", b)))
    draws = (0.0, 0.6, 0.99)
    assert {send(rules(table, mode, "b"), POD, "172.30.0.1", drawn=each).address for each in draws} == {"10.180.0.2"}
    assert len({send(rules(table, mode, "c"), POD, "172.30.0.1", drawn=each).address for each in draws}) == 2


def test_ipvs_uses_round_robin(send: Send) -> None:
    made = rules(balanced(), "ipvs")
    assert [send(made, POD, "172.30.0.1").address[-1] for _ in range(4)] == ["1", "2", "1", "2"]


@pytest.mark.parametrize(("mode", "action"), [("iptables", ACCEPT), ("ipvs", REJECT), ("nftables", REJECT)])
def test_an_unknown_service_port_is_rejected_except_in_iptables_mode(mode: str, action: str, send: Send) -> None:
    assert send(rules(balanced(), mode), POD, "172.30.0.1", 81).action == action


@in_every_mode
def test_the_rules_that_a_packet_matched_appear_in_the_listing(mode: str, send: Send) -> None:
    made = rules(balanced(), mode)
    printed = {line.strip() for line in made.text()}
    for hit in send(made, OUTSIDE, NODE, 30080).hits:
        rule = hit.rule.partition(" vmap @")[0] if mode == "nftables" else hit.rule.strip()
        assert any(line.startswith(rule) for line in printed), hit


def test_changing_one_service_does_not_rebuild_the_rules_of_others() -> None:
    table = balanced()
    table.put("a/db", service("a/db", "172.30.0.9"), slice_of("10.180.0.9"))
    made = rules(table)
    list(made.text())
    before = table.get("a/web")
    table.put("a/db", service("a/db", "172.30.0.9"), slice_of("10.180.0.8"))
    assert table.get("a/web") is before
    after = table.get("a/db")
    assert before is not None
    assert after is not None
    assert len(before.cache) > 0
    assert not after.cache


@in_every_mode
@pytest.mark.parametrize("ranges", [["2001:db8::/64"], ["::/0"], ["10.0.0.0/8", "0.0.0.0/0"]])
def test_ipv6_addresses_and_a_source_range_for_all_add_no_rules(mode: str, ranges: list[str]) -> None:
    def listing(**spec: list[str]) -> list[str]:
        table = Table()
        table.put("a/web", service("a/web", "172.30.0.1", balancer="1.2.3.4", **spec), slice_of("10.180.0.1"))
        return list(rules(table, mode).text())

    assert listing(loadBalancerSourceRanges=ranges) == listing()
    assert listing(externalIPs=["2001:db8::1"]) == listing()


def test_an_ipv6_block_contains_no_ipv4_address() -> None:
    assert not in_cidr(POD, "2001:db8::/64")


def test_an_address_has_only_ascii_digits() -> None:
    assert number_of("10.0.0.²") == -1


def test_a_node_port_without_endpoints_rejects_the_node_itself(send: Send) -> None:
    table = Table()
    table.put("a/web", service("a/web", "172.30.0.1", node_port=30080), {})
    assert send(rules(table), OUTSIDE, NODE, 30080).action == REJECT
    assert send(rules(table), NODE, NODE, 30080).action == REJECT


def test_the_address_of_a_deleted_service_is_removed() -> None:
    table = balanced()
    assert table.has_address("172.30.0.1")
    table.put("a/web", None, {})
    assert not table.has_address("172.30.0.1")


def test_an_endpoint_without_the_serving_condition_is_serving(send: Send) -> None:
    table = Table()
    terminating = ("10.180.0.1", {"conditions": {"ready": False, "terminating": True}})
    table.put("a/web", service("a/web", "172.30.0.1"), slice_of(terminating))
    assert send(rules(table), POD, "172.30.0.1").address == "10.180.0.1"


def test_a_duplicate_endpoint_that_is_terminating_is_ignored(send: Send) -> None:
    """A new Pod can get the address of a terminating one."""
    new = ("10.180.0.1", {"conditions": {"ready": False, "serving": False}})
    old = ("10.180.0.1", {"conditions": {"ready": False, "serving": True, "terminating": True}})
    for endpoints in ((old, new), (new, old)):
        table = Table()
        table.put("a/web", service("a/web", "172.30.0.1"), slice_of(*endpoints))
        assert send(rules(table), POD, "172.30.0.1").action == REJECT


@in_every_mode
def test_a_node_address_as_external_ip_leaves_its_other_ports_open(mode: str, send: Send) -> None:
    table = Table()
    table.put("a/web", service("a/web", "172.30.0.1", externalIPs=[NODE]), slice_of("10.180.0.1"))
    assert send(rules(table, mode), OUTSIDE, NODE).address == "10.180.0.1"
    assert send(rules(table, mode), OUTSIDE, NODE, 10256).action == ACCEPT
    assert f"add KUBE-IPVS-IPS {NODE}" not in rules(table, mode).text()


def test_ipvs_falls_back_to_all_endpoints_if_a_service_has_a_node_port(send: Send) -> None:
    table = Table()
    local = service("a/web", "172.30.0.1", node_port=30080, internalTrafficPolicy="Local")
    table.put("a/web", local, slice_of(("10.180.0.2", THERE)))
    assert send(rules(table, "ipvs"), POD, "172.30.0.1").address == "10.180.0.2"


def test_the_rules_of_one_service_in_a_large_cluster_have_no_endpoint_comments() -> None:
    table = balanced()
    assert any(" -> " in line for line in rules(table).text("a/web"))
    table.put("a/db", service("a/db", "172.30.0.9"), slice_of(*(f"10.9.{n // 100}.{n % 100}" for n in range(999))))
    assert not any(" -> " in line for line in rules(table).text("a/web"))


def test_an_unknown_proxy_mode_is_rejected() -> None:
    with pytest.raises(ValueError, match="iptables, ipvs, nftables"):
        rules(Table(), "IPVS")
