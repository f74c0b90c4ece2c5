"""Flags on the command line, and their values in what commands print about a run."""

import pytest

from kubesim.cli.cluster.start import chosen_settings
from kubesim.cli.shared.extra_config import parse_flags
from kubesim.history.narration.narrator import narrate_recording
from kubesim.history.recording import read_recording
from kubesim.presentation.stops.listing import list_moments
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.web.run_data import data_of

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: slow}
spec:
  title: Slow heartbeats
  cluster:
    nodes: 2
    extraConfig:
      controller-manager.node-monitor-grace-period: 91s
      controller-manager.node-monitor-period: 7s
      kubelet.nodeLeaseDurationSeconds: 120
      kubelet.max-pods: 3
  until: 400s
  steps:
    - at: 200s
      fault: {crash: node-2}
      stops: [{see: node.no-execute.add, figure: node-failure, title: Taint, say: "The grace period is {grace}."}]
"""


def test_a_run_and_its_recording_report_the_configured_values(call, tmp_path):
    scenario = tmp_path / "scenario.yaml"
    scenario.write_text(SCENARIO, "utf-8")
    trace = tmp_path / "run.jsonl"
    ran = call("run", str(scenario), "--tell", "story", "--trace", str(trace))
    assert "kubelet.max-pods is not simulated" in ran.err
    assert ran.out.count("has stopped sending heartbeats") == 1
    rows = list(read_recording(trace))
    assert not any("lease_gap" in row for row in rows)

    marked = next(row["t"] for row in rows if "lease_last" in row)
    assert [row["line"]["due"] for row in rows if "due" in row.get("line", ())] == [marked]
    lines = []
    narrate_recording([row for row in rows if "decision" not in row], lines.append)
    assert any("the grace period is 91 s" in line.because for line in lines)
    assert "{grace}=91" in " ".join(list_moments(rows))
    page = data_of(rows)
    assert page["silentAfter"] == 36
    assert "'grace': 91.0" in str(page)
    assert "1 min 31 s" in " ".join(call("why", "node/node-2", "--trace", str(trace)).out.split())


def test_the_copy_for_what_if_has_the_flags_of_the_profile(call, tmp_path):
    profile = ("-p", "test", "--data-dir", str(tmp_path))
    flag = "--extra-config=controller-manager.node-eviction-rate=0"
    assert call("start", *profile, "--kubeconfig", str(tmp_path / "config"), "--scenario=node-failure", flag).code == 0
    try:
        call("pause", *profile)
        call("step", *profile, "10s")
        assert "the node controller has custom flags" in call("what-if", "crash", "node-2", *profile).out
    finally:
        call("delete", *profile)


def test_start_rejects_an_invalid_flag(call, tmp_path):
    ended = call("start", "--data-dir", str(tmp_path), "--extra-config=etcd.election-timeout=1s")
    assert ended.code == 2
    assert "the default is 1000" in ended.err


@pytest.mark.parametrize(
    ("options", "expected"), [((), {"etcd.a": "1"}), (("etcd.b=2",), {"etcd.b": "2"}), (("",), {})]
)
def test_a_later_start_keeps_or_replaces_all_stored_flags(tmp_path, options, expected):
    profile = Profile(tmp_path, "test")
    profile.save(Settings(extra_config={"etcd.a": "1"}))
    changes = {"nodes": None, "without": None, "extra_config": parse_flags(None, None, options)}
    assert chosen_settings(profile, changes, "").extra_config == expected
