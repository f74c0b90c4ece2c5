"""Parsing and validation of flags. The messages are those of pflag, client-go and etcd."""

from pathlib import Path

import pytest

from kubesim.cluster import SimCluster
from kubesim.flags.command_line import simulated_flags, with_command
from kubesim.flags.delays import extra_delays
from kubesim.flags.extra_config import DEFAULTS, ExtraConfig, FlagError, notices_for, parse_options
from kubesim.flags.history import flags_at, recorded_flags
from kubesim.flags.table import FLAGS
from tools.flag_reference import page

GRACE = "controller-manager.node-monitor-grace-period"


@pytest.mark.parametrize(
    ("option", "message"),
    [
        (GRACE, "must contain one equal sign"),
        ("node-monitor-grace-period=20s", f"expected COMPONENT.FLAG; did you mean {GRACE}?"),
        ("kube-scheduler.v=2", 'there is no component "kube-scheduler"; use one of apiserver,'),
        (f"{GRACE}=20", 'invalid argument "20" for "--node-monitor-grace-period" flag: time: missing unit'),
        (f"{GRACE}=1d", 'time: unknown unit "d"'),
        (f"{GRACE}=9999999h", "time: invalid duration"),
        ("controller-manager.node-monitor-period=0", "kubesim does not simulate values below 100ms"),
        ("controller-manager.node-eviction-rate=nan", "kubesim does not simulate"),
        ("controller-manager.node-eviction-rate=10%", 'strconv.ParseFloat: parsing "10%"'),
        ("apiserver.default-not-ready-toleration-seconds=30s", 'strconv.ParseInt: parsing "30s"'),
        ("scheduler.leader-elect=no", 'strconv.ParseBool: parsing "no"'),
        ("scheduler.leader-elect-lease-duration=10s", "leaseDuration must be greater than renewDeadline"),
        ("controller-manager.leader-elect-renew-deadline=2.4s", "greater than retryPeriod*JitterFactor"),
        ("etcd.election-timeout=1s", 'invalid value "1s" for flag -election-timeout: parse error'),
        ("etcd.election-timeout=499", "[499ms] should be at least as 5 times as --heartbeat-interval[100ms]"),
        ("etcd.election-timeout=50001", "is too long"),
        ("etcd.heartbeat-interval=0", "must be >0"),
    ],
)
def test_an_invalid_flag_is_rejected(option, message):
    with pytest.raises(FlagError) as raised:
        parse_options([option])
    assert message in str(raised.value)


def test_the_times_of_a_disabled_election_are_not_compared():
    flags = ExtraConfig({"scheduler.leader-elect": False, "scheduler.leader-elect-lease-duration": "1s"})
    assert not flags.scheduler.leader_elect
    assert flags.controller_manager == DEFAULTS.controller_manager


def test_a_vanishing_rate_is_zero():
    flags = ExtraConfig({"controller-manager.node-eviction-rate": "1e-320"})
    assert flags.controller_manager.node_lifecycle.eviction_rate == 0


def test_the_last_value_applies_and_may_contain_equal_signs():
    flags = parse_options([f"{GRACE}=1s", f"{GRACE}=2s", "apiserver.feature-gates=A=true,B=false"]).flags
    assert flags == {GRACE: "2s", "apiserver.feature-gates": "A=true,B=false"}


def test_the_documented_defaults_change_nothing():
    flags = ExtraConfig({key: flag.format(flag.default) for key, flag in FLAGS.items()})
    assert vars(flags) | {"flags": {}} == vars(DEFAULTS)
    assert not any(extra_delays(flags))


@pytest.mark.parametrize(
    ("key", "notice"),
    [
        ("controller-manager.node-monitor-grace-perod", f"did you mean {GRACE}"),
        ("kubelet.node-monitor-grace-period", f"did you mean {GRACE}"),
        ("controller-manager.leader-elec", "did you mean controller-manager.leader-elect"),
        ("kubelet.node-lease-duration-seconds", "did you mean kubelet.nodeLeaseDurationSeconds"),
        ("kubelet.max-pods", "has no effect; `kubesim manual flags`"),
        ("etcd.election-timeout", "several etcd members"),
    ],
)
async def test_a_flag_without_an_effect_gets_a_notice(key, notice):
    with pytest.warns(UserWarning, match=notice):
        SimCluster(0, extra_config={key: 2000})


def test_a_value_in_a_command_can_be_the_next_word():
    words = ["kube-scheduler", "--leader-elect", "--leader-elect-retry-period", "1s", "--v=3"]
    expected = {"scheduler.leader-elect": "true", "scheduler.leader-elect-retry-period": "1s"}
    assert simulated_flags("kube-scheduler", words) == expected


def test_a_flag_that_is_removed_from_a_command_returns_to_its_default():
    flags = ExtraConfig({GRACE: "20s", "scheduler.leader-elect": False})
    assert with_command(flags, "kube-controller-manager", []).flags == {"scheduler.leader-elect": "false"}


@pytest.mark.parametrize("meta", [{}, {"extraConfig": 3}, {"extraConfig": {GRACE: [1]}}])
def test_a_recording_without_valid_flags_has_the_defaults(meta):
    assert flags_at(recorded_flags([{"meta": meta}]), 0).flags == {}


def test_the_reference_page_is_current():
    assert (Path(__file__).parents[2] / "docs/reference/flags.md").read_text("utf-8") == page(), "run `make reference`"


def test_an_underscore_in_a_command_is_a_dash_except_for_etcd():
    assert simulated_flags("kube-controller-manager", ["--node_monitor_grace_period=20s"]) == {GRACE: "20s"}
    assert simulated_flags("etcd", ["--election_timeout=2000"]) == {}


def test_a_removed_flag_is_not_presented_as_one_that_works_on_a_real_cluster() -> None:
    (notice,) = notices_for(["controller-manager.pod-eviction-timeout"], 1)
    assert "was removed from Kubernetes" in notice
    assert notice.endswith("use apiserver.default-unreachable-toleration-seconds")
