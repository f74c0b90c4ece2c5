"""KubeSchedulerConfiguration files."""

import gzip
import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from kubesim.scheduler import ConfigurationError
from kubesim.scheduler.config.configuration import Profile, SchedulerConfiguration
from kubesim.scheduler.config.file import parse_configuration, read_configuration
from kubesim.scheduler.framework.interface import Handle
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.snapshot import Snapshot

HEAD = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"


def parse(text: str) -> SchedulerConfiguration:
    return parse_configuration(yaml.safe_load(HEAD + text))


def profile(plugins: str = "{}", config: str = "[]") -> Profile:
    (only,) = parse(f"profiles: [{{plugins: {plugins}, pluginConfig: {config}}}]").profiles
    return only


def framework(of: Profile) -> Framework:
    handle = Handle(Snapshot(), client=None)  # type: ignore[arg-type]  # Nothing here reaches an apiserver.
    made = [(row.make(handle), row.weight) for row in of.plugins]
    return Framework(of.scheduler_name, made, points=of.points)


def refusals(text: str) -> tuple[str, ...]:
    with pytest.raises(ConfigurationError) as refused:
        parse(text)
    return refused.value.problems


def test_an_empty_configuration_is_the_default_one() -> None:
    assert parse("") == SchedulerConfiguration()
    of_file, default = framework(profile()), framework(Profile())
    assert [plugin.name for plugin in of_file.filters] == [plugin.name for plugin in default.filters]
    assert [(s.plugin.name, s.weight) for s in of_file.scores] == [(s.plugin.name, s.weight) for s in default.scores]
    assert not of_file.has_custom_points


def test_a_typical_kubeadm_configuration_file_is_accepted(tmp_path: Path) -> None:
    """Settings that only concern the real scheduler's process are ignored."""
    (tmp_path / "scheduler.yaml").write_text(
        HEAD
        + """
clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf, qps: 50}
leaderElection: {leaderElect: false, resourceNamespace: kube-system}
parallelism: 16
percentageOfNodesToScore: 40
podInitialBackoffSeconds: 2
podMaxBackoffSeconds: 20
profiles:
- schedulerName: default-scheduler
- schedulerName: packer
  percentageOfNodesToScore: 70
  plugins:
    score:
      enabled: [{name: ImageLocality, weight: 5}]
      disabled: [{name: NodeResourcesBalancedAllocation}]
  pluginConfig:
  - name: DefaultPreemption
    args: {apiVersion: kubescheduler.config.k8s.io/v1, kind: DefaultPreemptionArgs, minCandidateNodesAbsolute: 7}
"""
    )
    read = read_configuration(tmp_path / "scheduler.yaml")
    assert (read.percentage_of_nodes_to_score, read.leader_elect) == (40, False)
    assert (read.pod_initial_backoff_seconds, read.pod_max_backoff_seconds) == (2, 20)
    assert [each.scheduler_name for each in read.profiles] == ["default-scheduler", "packer"]
    assert [each.percentage_of_nodes_to_score for each in read.profiles] == [None, 70]
    packer = framework(read.profiles[1])
    assert (packer.scores[0].plugin.name, packer.scores[0].weight) == ("ImageLocality", 5)
    assert "NodeResourcesBalancedAllocation" not in [each.plugin.name for each in packer.scores]
    assert packer.post_filters[-1].calculate_num_candidates(1000) == 100  # type: ignore[attr-defined]
    assert packer.post_filters[-1].calculate_num_candidates(50) == 7  # type: ignore[attr-defined]


def test_a_profile_can_override_percentage_of_nodes_to_score_with_zero() -> None:
    """An explicit 0 selects the adaptive default, and differs from an unset field."""
    (only,) = parse("percentageOfNodesToScore: 80\nprofiles: [{percentageOfNodesToScore: 0}]").profiles
    assert only.percentage_of_nodes_to_score == 0


def test_a_wildcard_disables_multi_point_plugins_at_one_extension_point() -> None:
    scores = framework(profile("{score: {disabled: [{name: '*'}], enabled: [{name: NodeAffinity}]}}")).scores
    assert [(each.plugin.name, each.weight) for each in scores] == [("NodeAffinity", 1)]
    assert framework(profile("{score: {disabled: [{name: NodeAffinity}]}}")).has_custom_points  # Columns stand aside.


def test_multi_point_sets_weights_and_disables_plugins_at_all_extension_points() -> None:
    chosen = "{multiPoint: {enabled: [{name: TaintToleration, weight: 9}], disabled: [{name: NodePorts}]}}"
    made = framework(profile(chosen))
    assert {each.plugin.name: each.weight for each in made.scores}["TaintToleration"] == 9
    assert "NodePorts" not in [plugin.name for plugin in (*made.filters, *made.pre_filters)]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("percentageOfNodesToScore: 101", "percentageOfNodesToScore: Invalid value: 101: not in valid range [0-100]"),
        ("parallelism: 0", "parallelism: Invalid value: 0: should be an integer value greater than zero"),
        ("podInitialBackoffSeconds: 0", "podInitialBackoffSeconds: Invalid value: 0: must be greater than 0"),
        ("podInitialBackoffSeconds: 20\npodMaxBackoffSeconds: 10",
         "podMaxBackoffSeconds: Invalid value: 10: must be greater than or equal to PodInitialBackoffSeconds"),
        ("profile: []", 'strict decoding error: unknown field "profile"'),
        ("profiles: [{plugins: {scores: {}}}]", 'strict decoding error: unknown field "profiles[0].plugins.scores"'),
        ("profiles: [{}, {schedulerName: a}]", "profiles[0].schedulerName: Required value"),
        ("profiles: [{schedulerName: a}, {schedulerName: a}]",
         'profiles[1].schedulerName: Duplicate value: "a"'),
        ("profiles: [{plugins: {score: {enabled: [{name: Nope}]}}}]",
         'profiles[0].plugins.score.enabled[0].name: Invalid value: "Nope": there is no plugin of that name'),
        ("profiles: [{plugins: {score: {enabled: [{name: NodeName}]}}}]",
         'profiles[0].plugins.score.enabled[0].name: Invalid value: "NodeName": plugin does not extend score'),
        ("profiles: [{plugins: {score: {enabled: [{name: NodeAffinity, weight: -1}]}}}]",
         "profiles[0].plugins.score.enabled[0].weight: Invalid value: -1: must not be negative"),
        ("profiles: [{plugins: {queueSort: {disabled: [{name: '*'}]}}}]",
         "profiles[0].plugins.queueSort: Invalid value: []: exactly one queue sort plugin is needed"),
        ("profiles: [{plugins: {bind: {disabled: [{name: DefaultBinder}]}}}]",
         "profiles[0].plugins.bind: Invalid value: []: at least one bind plugin is needed"),
        ("profiles: [{pluginConfig: [{name: DefaultPreemption, args: {minCandidateNodesPercentage: 101}}]}]",
         "profiles[0].pluginConfig[0].args.minCandidateNodesPercentage: Invalid value: 101: "
         "not in valid range [0, 100]"),
        ("profiles: [{pluginConfig: [{name: DefaultPreemption, args: {kind: NodeAffinityArgs}}]}]",
         'profiles[0].pluginConfig[0].args.kind: Invalid value: "NodeAffinityArgs": must be "DefaultPreemptionArgs"'),
        ("podInitialBackoffSeconds: 20",
         "podMaxBackoffSeconds: Invalid value: 10: must be greater than or equal to PodInitialBackoffSeconds"),
        ("leaderElection: {leaderelect: false}", 'strict decoding error: unknown field "leaderElection.leaderelect"'),
        ("leaderElection: {leaseDuration: 5s}",
         'leaderElection.leaseDuration: Invalid value: "10s": must be greater than `RenewDeadline`'),
        ("leaderElection: {retryPeriod: -5s}",
         'leaderElection.retryPeriod: Invalid value: "-5s": must be greater than zero'),
        ("leaderElection: {retryPeriod: 9s}",
         "leaderElection: renewDeadline must be greater than retryPeriod*JitterFactor"),
        ("leaderElection: {resourceLock: endpoints}",
         'leaderElection.resourceLock: Invalid value: "endpoints": resourceLock value must be "leases"'),
        ("clientConnection: {QPS: 1}", 'strict decoding error: unknown field "clientConnection.QPS"'),
        ("clientConnection: {burst: -1}", "clientConnection.burst: Invalid value: -1: must be non-negative"),
        ("enableProfiling: 3", "enableProfiling: Invalid value: 3: must be a boolean"),
        ("profiles: [{plugins: {multiPoint: {disabled: [{name: NodeAffinity}]}},"
         " pluginConfig: [{name: NodeAffinity, args: {a: 1}}]}]",
         'strict decoding error: unknown field "profiles[0].pluginConfig[0].args.a"'),
        ("profiles: 3", "profiles: Invalid value: 3: must be a list"),
    ],
)  # fmt: skip
def test_an_invalid_field_is_reported_with_its_path(text: str, problem: str) -> None:
    assert refusals(text) == (problem,)


def test_all_problems_are_reported_at_once() -> None:
    assert len(refusals("parallelism: 0\npercentageOfNodesToScore: -1\nprofiles: [{schedulerName: 1}]")) >= 3


@pytest.mark.parametrize("content", ["[]", "a: [", "apiVersion: v1\nkind: Pod", "\x00"])
def test_input_that_is_not_a_configuration_gets_a_one_sentence_error(tmp_path: Path, content: str) -> None:
    file = tmp_path / "x.yaml"
    file.write_text(content)
    with pytest.raises(ConfigurationError) as refused:
        read_configuration(file)
    assert len(refused.value.problems) == 1
    with pytest.raises(ConfigurationError, match="cannot be read"):
        read_configuration(tmp_path / "none.yaml")


OWN = """
from kubesim.scheduler.framework.interface import ScorePlugin


class FewestPods(ScorePlugin):
    name = "FewestPods"

    def score(self, state, pod, node):
        return 100 * (node.allowed_pods - len(node.pods)) // node.allowed_pods


class Misspelled(ScorePlugin):
    name = "Misspelled"


class Limited(FewestPods):
    name = "Limited"

    def __init__(self, handle, max_cpu, **others):
        self.arguments = (max_cpu, others)


class Replacement(FewestPods):
    name = "NodeAffinity"


class Nameless(ScorePlugin):
    def score(self, state, pod, node):
        return 0
"""


def test_a_custom_plugin_is_loaded_from_a_path_relative_to_the_configuration(tmp_path: Path) -> None:
    (tmp_path / "own.py").write_text(OWN)
    document: Any = yaml.safe_load(
        HEAD + "profiles: [{plugins: {multiPoint: {enabled: [{name: 'own.py:FewestPods'}]}}}]"
    )
    (only,) = parse_configuration(document, tmp_path).profiles
    assert framework(only).scores[-1].plugin.name == "FewestPods"


@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("own.py:Nope", "cannot be loaded"),
        ("none.py:FewestPods", "cannot be loaded"),
        ("no.such.module:X", "cannot be loaded"),
        ("own.py:Nameless", "has no name"),
        ("own.py:Misspelled", "does not implement score"),
        ("own.py:Limited", "missing a required argument: 'max_cpu'"),
        ("os:getcwd", "is not a plugin"),
    ],
)
def test_an_invalid_custom_plugin_is_rejected_at_startup(tmp_path: Path, name: str, why: str) -> None:
    (tmp_path / "own.py").write_text(OWN)
    document: Any = yaml.safe_load(HEAD + f"profiles: [{{plugins: {{score: {{enabled: [{{name: '{name}'}}]}}}}}}]")
    with pytest.raises(ConfigurationError, match=why):
        parse_configuration(document, tmp_path)


def custom(directory: Path, text: str, source: str = OWN) -> Framework:
    (directory / "own.py").write_text(source)
    (only,) = parse_configuration(yaml.safe_load(f"{HEAD}profiles: [{{{text}}}]"), directory).profiles
    return framework(only)


@pytest.mark.parametrize("name", ["Limited", "own.py:Limited"])
def test_a_custom_plugin_is_configured_by_its_name_or_its_reference(tmp_path: Path, name: str) -> None:
    plugins = {"multiPoint": {"enabled": [{"name": "own.py:Limited"}]}}
    config = [{"name": name, "args": {"maxCPU": 2, "dryRun": True}}]
    made = custom(tmp_path, f"plugins: {plugins}, pluginConfig: {config}")
    assert vars(made.scores[-1].plugin) == {"arguments": (2, {"dry_run": True})}


@pytest.mark.parametrize("name", ["FewestPods", "own.py:FewestPods"])
def test_a_custom_plugin_is_disabled_by_its_name_or_its_reference(tmp_path: Path, name: str) -> None:
    plugins = {"multiPoint": {"enabled": [{"name": "own.py:FewestPods"}]}, "score": {"disabled": [{"name": name}]}}
    assert custom(tmp_path, f"plugins: {plugins}").scores[-1].plugin.name == "ImageLocality"


def test_a_custom_plugin_replaces_the_default_plugin_of_the_same_name(tmp_path: Path) -> None:
    made = custom(tmp_path, "plugins: {multiPoint: {enabled: [{name: 'own.py:Replacement'}]}}")
    assert [type(each.plugin).__name__ for each in made.scores if each.plugin.name == "NodeAffinity"] == ["Replacement"]


def test_a_plugin_file_can_define_a_dataclass(tmp_path: Path) -> None:
    head = "from __future__ import annotations\nimport dataclasses\n@dataclasses.dataclass\nclass State:\n  pods: int\n"
    custom(tmp_path, "plugins: {score: {enabled: [{name: 'own.py:FewestPods'}]}}", head + OWN)


def test_the_annotations_of_a_plugin_are_not_evaluated(tmp_path: Path) -> None:
    source = OWN + "class Typed(FewestPods):\n  def __init__(self, handle: OnlyForMypy): ..."
    made = custom(tmp_path, "plugins: {score: {enabled: [{name: 'own.py:Typed'}]}}", source)
    assert type(made.scores[-1].plugin).__name__ == "Typed"


def test_the_plugins_of_one_file_share_its_module(tmp_path: Path) -> None:
    source = OWN + "class Other(FewestPods):\n  name = 'Other'"
    made = custom(
        tmp_path, "plugins: {score: {enabled: [{name: 'own.py:FewestPods'}, {name: 'own.py:Other'}]}}", source
    )
    assert isinstance(made.scores[-1].plugin, type(made.scores[-2].plugin))


def test_a_plugin_that_is_disabled_and_enabled_again_runs_last() -> None:
    moved = framework(profile("{filter: {disabled: [{name: NodePorts}], enabled: [{name: NodePorts}]}}"))
    assert moved.filters[-1].name == "NodePorts"
    assert framework(profile("{filter: {enabled: [{name: NodePorts}]}}")).filters[0].name == "NodePorts"


def test_the_defaults_of_a_real_scheduler_are_accepted_and_equal_ours() -> None:
    recording = Path(__file__).parents[2] / "golden" / "scheduler-defaults.json.gz"
    real = json.loads(gzip.decompress(recording.read_bytes()))
    (written,) = parse_configuration(real["configuration"]).profiles
    by_point = {point: {"enabled": each, "disabled": [{"name": "*"}]} for point, each in real["plugins"].items()}
    default = profile()
    for each in (written, profile(json.dumps(by_point))):
        assert each.points == default.points
        assert [row.weight for row in each.plugins] == [row.weight for row in default.plugins]


def test_only_the_first_yaml_document_is_read(tmp_path: Path) -> None:
    (tmp_path / "config.yaml").write_text(f"{HEAD}podMaxBackoffSeconds: 20\n---\n")
    assert read_configuration(tmp_path / "config.yaml").pod_max_backoff_seconds == 20


def test_a_subclass_replaces_a_default_plugin_at_all_extension_points(tmp_path: Path) -> None:
    source = "from kubesim.scheduler.plugins.node_affinity import NodeAffinity\nclass Strict(NodeAffinity): pass"
    made = custom(tmp_path, "plugins: {filter: {enabled: [{name: 'own.py:Strict'}]}}", source)
    assert type(made.filters[0]).__name__ == "Strict"


def test_two_unrelated_plugins_cannot_have_the_same_name(tmp_path: Path) -> None:
    source = OWN + "class Other(FewestPods):\n  name = 'NodePorts'"
    with pytest.raises(ConfigurationError, match='score: Invalid value: "NodePorts": two plugins have this name'):
        custom(tmp_path, "plugins: {score: {enabled: [{name: 'own.py:Other'}]}}", source)
