"""The `minikube start` commands that kubesim prints, and those in the manual."""

import re
from pathlib import Path

import pytest

from kubesim.client.kubeconfig import access_of, load
from kubesim.compare.real_cluster.drivers import choose
from kubesim.compare.real_cluster.new_cluster import NewCluster, new_cluster_for
from kubesim.compare.real_cluster.safety import check_context
from kubesim.scenario import library, load_scenario

DOCS = Path(__file__).parents[3] / "docs"
GRACE = "controller-manager.node-monitor-grace-period"
CONFIGURATIONS = [
    (3, False, {}),
    (4, False, {}),
    (3, True, {}),
    (3, False, {GRACE: "20s"}),
    (3, False, {GRACE: "30s"}),
    (3, True, {GRACE: "30s"}),
]
KUBECONFIG = """
clusters:
- name: NAME
  cluster: {server: "https://192.168.58.2:8443"}
contexts:
- name: NAME
  context:
    cluster: NAME
    extensions:
    - {name: context_info, extension: {provider: minikube.sigs.k8s.io, version: v1.38.1}}
"""


def test_one_command_provides_the_nodes_the_runtime_and_the_flags() -> None:
    cluster = new_cluster_for(load_scenario(library()["container-runtime-crash"]), {GRACE: "30s"}, "minikube")
    assert cluster.advice == (
        f"create a cluster with `minikube start -p {cluster.profile} --nodes=2 --container-runtime=containerd "
        f"--extra-config={GRACE}=30s`, and use `--context {cluster.profile}`"
    )


def test_the_control_plane_gets_another_node_if_all_nodes_fail(tmp_path: Path) -> None:
    path = tmp_path / "scenario.yaml"
    path.write_text(
        "apiVersion: kubesim.dev/v1alpha1\nkind: Scenario\nmetadata: {name: outage}\n"
        "spec: {title: Outage, cluster: {nodes: 1}, until: 60s, steps: [{at: 5s, fault: {crash: node-1}}]}\n",
        encoding="utf-8",
    )
    assert new_cluster_for(load_scenario(path), {}, "minikube").nodes == 2


def test_each_configuration_has_a_separate_profile_which_is_never_the_current_one() -> None:
    profiles = [NewCluster("minikube", *configuration).profile for configuration in CONFIGURATIONS]
    others = [NewCluster(name, *each).profile for name, each in zip(profiles, CONFIGURATIONS, strict=True)]
    assert len({"minikube", *profiles, *others}) == 1 + 2 * len(CONFIGURATIONS)
    assert all(re.fullmatch("[a-z][a-z0-9-]+", name) for name in (*profiles, *others))


def test_the_new_context_is_allowed_and_has_the_minikube_driver(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    profile = NewCluster("minikube", 3, flags={GRACE: "30s"}).profile
    (tmp_path / "config").write_text(KUBECONFIG.replace("NAME", profile), encoding="utf-8")
    monkeypatch.setenv("MINIKUBE_HOME", str(tmp_path))
    access = access_of(load(tmp_path / "config"), profile)
    check_context(access, ())
    assert choose("auto", access).name == "minikube"


def test_a_command_with_options_in_the_manual_names_a_profile_and_its_context() -> None:
    commands = [
        (options, text)
        for text in (page.read_text(encoding="utf-8") for page in DOCS.rglob("*.md"))
        for options in re.findall(r"minikube start( [^`\n]*--[^`\n]*)", text)
    ]
    assert commands
    for options, text in commands:
        profile = re.match(r" -p (\S+)", options)
        assert profile, options
        assert profile[1] == "PROFILE" or re.search(f"--(kubesim-)?context {re.escape(profile[1])}", text), options
