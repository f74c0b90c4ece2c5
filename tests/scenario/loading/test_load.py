"""Every error in a scenario file is reported with its line, its field and a message."""

from pathlib import Path

import pytest

from kubesim.api.consent import TRUSTED
from kubesim.kubectl.command import split
from kubesim.scenario import ScenarioError, load_scenario
from kubesim.scenario.loading.placeholders import unfilled_placeholders
from kubesim.scenario.setup.nodes import node_names
from tests.rows import assert_for_each

GOOD = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: mine
spec:
  title: Mine
  until: 2m
  cluster:
    nodes: 2
  steps:
    - at: 1s
      kubectl: create deployment web --image=nginx
    - at: 1m
      fault:
        crash: node-2
  expect:
    - eventually:
        get: deployment/web
        where:
          status.readyReplicas: 1
      by: 1m
"""


def written(folder: Path, text: str) -> Path:
    path = folder / "scenario.yaml"
    path.write_text(text)
    return path


def refused(folder: Path, old: str, new: str) -> str:
    assert old in GOOD
    with pytest.raises(ScenarioError) as caught:
        load_scenario(written(folder, GOOD.replace(old, new)))
    message = str(caught.value)
    assert "\n" not in message, "one sentence"
    return message.replace(str(folder) + "/", "")


def test_a_minimal_scenario_loads(tmp_path: Path) -> None:
    loaded = load_scenario(written(tmp_path, GOOD))
    assert loaded.scenario.spec.until == 120
    assert node_names(loaded.scenario) == ["node-1", "node-2"]


def test_the_set_option_changes_a_field_before_validation(tmp_path: Path) -> None:
    path = written(tmp_path, GOOD)
    assert node_names(load_scenario(path, ["cluster.nodes=5"]).scenario)[-1] == "node-5"
    with pytest.raises(ScenarioError, match=r"cluster\.nodes"):
        load_scenario(path, ["cluster.nodes=many"])
    with pytest.raises(ScenarioError, match="FIELD=VALUE"):
        load_scenario(path, ["cluster.nodes"])


def test_an_unknown_field_is_named_with_its_line(tmp_path: Path) -> None:
    message = refused(tmp_path, "  title: Mine", "  title: Mine\n  titel: Mine")
    assert message == 'scenario.yaml, line 7: spec.titel: there is no such field; did you mean "title"?'


def test_a_wrong_type_is_named_with_what_was_expected(tmp_path: Path) -> None:
    message = refused(tmp_path, "until: 2m", "until: later")
    assert message == "scenario.yaml, line 7: spec.until: expected a duration such as 90s, 1m30s or 250ms"


def test_a_missing_field_is_named(tmp_path: Path) -> None:
    assert refused(tmp_path, "  until: 2m\n", "") == "scenario.yaml, line 5: spec.until: this field is required"


def test_a_fault_on_an_unknown_node_suggests_similar_names(tmp_path: Path) -> None:
    message = refused(tmp_path, "crash: node-2", "crash: node-3")
    assert message.startswith('scenario.yaml, line 15: steps.1.fault.crash: unknown fault target "node-3"; valid')
    assert "Did you mean" in message


def test_invalid_yaml_is_reported_with_its_line(tmp_path: Path) -> None:
    message = refused(tmp_path, "    nodes: 2", "    nodes: [2")
    assert message.startswith("scenario.yaml, line 1")
    assert "not valid YAML" in message


def test_a_node_cannot_have_the_name_of_the_control_plane_host(tmp_path: Path) -> None:
    nodes = "nodes: [{name: node-1}, {name: node-2}, {name: control-plane}]"
    assert '"control-plane" is reserved' in refused(tmp_path, "nodes: 2", nodes)


def test_a_duplicate_key_is_rejected(tmp_path: Path) -> None:
    """Otherwise one of the two values would be lost silently."""
    assert 'key "until" already set in map' in refused(tmp_path, "  until: 2m", "  until: 2m\n  until: 3m")


def test_a_missing_manifest_is_found_before_the_run(tmp_path: Path) -> None:
    message = refused(tmp_path, "create deployment web --image=nginx", "apply -f nowhere.yaml")
    assert message == (
        "scenario.yaml, line 12: steps.0.kubectl: nowhere.yaml: cannot read this file (No such file or directory)"
    )


def test_an_unknown_kubectl_verb_is_found_before_the_run(tmp_path: Path) -> None:
    message = refused(tmp_path, "create deployment web", "scael deployment web")
    assert 'unknown kubectl verb "scael"; did you mean "scale"? (available: annotate, api-' in message


def test_steps_must_be_in_time_order(tmp_path: Path) -> None:
    assert "time order" in refused(tmp_path, "at: 1m\n", "at: 0s\n")


def test_steps_faults_and_expectations_need_exactly_one_of_their_alternative_keys(tmp_path: Path) -> None:
    assert "a fault must have exactly one of" in refused(
        tmp_path, "crash: node-2", "crash: node-2\n        stop: node-1"
    )
    assert "one of at, after and when" in refused(tmp_path, "at: 1m\n", "at: 1m\n      after: 5s\n")
    assert "exactly one of eventually" in refused(tmp_path, "    - eventually:", "    - by: 1s\n    - eventually:")


def test_a_check_with_an_unknown_kind_or_operator_is_rejected(tmp_path: Path) -> None:
    message = refused(tmp_path, "get: deployment/web", "get: deploymint/web")
    assert 'unknown resource type "deploymint"; did you mean "deployment"?' in message
    message = refused(tmp_path, "status.readyReplicas: 1", "status.readyReplicas: {atleast: 1}")
    assert "unknown test 'atleast'" in message


def test_an_expectation_cannot_be_later_than_the_end(tmp_path: Path) -> None:
    assert "this is after the end of the run" in refused(tmp_path, "      by: 1m\n", "      by: 3m\n")


def test_a_file_that_is_not_a_scenario_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="one YAML document"):
        load_scenario(written(tmp_path, "- a\n- b\n"))
    with pytest.raises(ScenarioError, match="cannot read this file"):
        load_scenario(tmp_path / "none.yaml")


def test_a_step_cannot_be_later_than_the_end(tmp_path: Path) -> None:
    assert "steps.1.at: this is after the end of the run (until)" in refused(tmp_path, "at: 1m\n", "at: 5m\n")


@pytest.mark.parametrize(
    ("path", "words"),
    [
        ("status.conditions[Available", "expected a path such as status.conditions[Ready].status"),
        ("statuss.readyReplicas", 'unknown field "statuss"; did you mean "status"?'),
        ("status.conditions.status", "select a list element with […] before .status"),
        ("status.readyReplicas.deeper", "a value of type int32 has no fields"),
    ],
)
def test_a_path_to_an_unknown_field_is_rejected(tmp_path: Path, path: str, words: str) -> None:
    """A `never` expectation on a misspelled field would always hold."""
    message = refused(tmp_path, "status.readyReplicas: 1", f'"{path}": 1')
    assert message.startswith(f"scenario.yaml, line 20: expect.0.eventually.where: {path}: ")
    assert words in message


def test_a_manifest_without_objects_is_found_before_the_run(tmp_path: Path) -> None:
    (tmp_path / "empty.yaml").write_text("# nothing\n")
    message = refused(tmp_path, "create deployment web --image=nginx", "apply -f empty.yaml")
    assert message.endswith("steps.0.kubectl: empty.yaml: the file contains no Kubernetes objects")


@pytest.mark.parametrize(
    ("members", "words"),
    [
        ("1", "this requires several etcd members"),
        ("3", "there is no snapshot to restore; save one in an earlier step"),
    ],
)
def test_an_etcd_restore_needs_several_members_and_a_saved_snapshot(tmp_path: Path, members: str, words: str) -> None:
    wrong = f"nodes: 2\n    etcdMembers: {members}\n  steps:\n    - at: 0s\n      etcd: restore"
    assert words in refused(tmp_path, "nodes: 2\n  steps:", wrong)


@pytest.mark.parametrize(
    ("members", "fault"), [(1, "crash: etcd-leader"), (3, "fill: disk/etcd-leader"), (3, "crash: '*'")]
)
def test_the_leader_and_the_wildcard_are_not_targets_of_every_fault(tmp_path: Path, members: int, fault: str) -> None:
    wrong = f"nodes: 2\n    etcdMembers: {members}\n  steps:\n    - at: 0s\n      fault: {{{fault}}}"
    assert "unknown fault target" in refused(tmp_path, "nodes: 2\n  steps:", wrong)


def test_what_would_abort_a_run_or_never_match_is_found_before_the_run(tmp_path: Path) -> None:
    (tmp_path / "pod.yaml").write_text("{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: [a]}")
    field = "status.readyReplicas: 1"
    rows = [
        ("crash: node-2", "fill: node-2", "valid targets: none. Only the hosts of an etcd"),
        ("crash: node-2", "skew: scheduler", "valid targets: control-plane, node-1, node-2. Only a host has a clock"),
        ("nodes: 2", "nodes: [{name: node-2, labels: {a: b c}}]", "a valid label must"),
        ("nodes: 2", "nodes: [{name: node-2, taints: [{key: a b, effect: NoExecute}]}]", "taints: Invalid value"),
        ("nodes: 2", "nodes: [{name: node-2}, {name: etcd-0}]\n    etcdMembers: 3", '"etcd-0" is reserved'),
        ("nodes: 2", "images: {nginx: {log: [{text: a, every: 0}]}}", "at least 0.1"),
        ("nodes: 2", "kubelet: {staticPods: [pod.yaml]}", "static Pod pod.yaml"),
        ("nodes: 2", "extraConfig: {a.b: null}", "extraConfig.a.b: expected text"),
        (field, "metadata.labels.example.com/a: b", "put a key with dots in brackets"),
    ]

    def check(row: tuple[str, str, str]) -> None:
        old, new, words = row
        assert words in refused(tmp_path, old, new)

    assert_for_each(rows, check)


def test_a_check_that_can_never_match_is_an_error_with_its_line(tmp_path: Path) -> None:
    containers = "spec.template.spec.containers"
    rows = [
        ("spec.strategy.type: recreate", 'is never "recreate"; did you mean "Recreate"?'),
        ("spec.strategy.type: {not: {oneOf: [Recreate, Rolling]}}", 'did you mean "RollingUpdate"?'),
        ("spec.strategy.type: {matches: ^rolling}", 'is never "^rolling"'),
        ("spec.strategy.type: {contains: rolling}", 'is never "rolling"'),
        ("anyOf: [{spec.strategy.type: recreate}]", 'did you mean "Recreate"?'),
        (f"{containers}: {{some: {{imagePullPolicy: always}}}}", 'did you mean "Always"?'),
        (f"{containers}[web].ports[80].protocol: tcp", 'did you mean "TCP"?'),
        ('status.conditions[Available].status: "true"', 'did you mean "True"?'),
        ("status.conditions[Available].status: {oneOf: [False, Unknown]}", 'write "False"'),
        ('status.conditions[available].status: "True"', 'did you mean "Available"?'),
        ("status.conditions: {some: {type: progressing}}", 'did you mean "Progressing"?'),
        ("status.conditions[*].reason: a", "not JSONPath"),
        ('status.conditions[Available]: "True"', "add one of its fields"),
        ("status.replicas: {not: {minimum: 1}}", "unknown test 'minimum'"),
        ("spec.strategy.rollingUpdate.maxSurge: {not: {equals: 1}}", "unknown test 'equals'"),
        ("status.replicas: {matches: ^1}", "matches tests only a string"),
        ("spec.strategy: {not: {typ: Recreate}}", 'did you mean "type"?'),
        ("metadata.labels: {contains: web}", "contains tests only a string or a list"),
        ("metadata.name: [a, b]", "oneOf"),
        ("metadata.finalizers: {not: a}", "contains or some"),
    ]

    def check(row: tuple[str, str]) -> None:
        message = refused(tmp_path, "status.readyReplicas: 1", row[0])
        assert message.startswith("scenario.yaml, line 20: expect.0.eventually.where: ")
        assert row[1] in message

    assert_for_each(rows, check)
    assert 'did you mean "atLeast"?' in refused(tmp_path, "Replicas: 1", "Replicas: {not: {atleast: 1}}")
    assert "min is more than max" in refused(tmp_path, "Replicas: 1", "Replicas: 1\n        count: {min: 2, max: 1}")


def test_a_check_that_can_match_is_no_error(tmp_path: Path) -> None:
    rows = [
        'status.conditions[example.com/Migrated].status: "True"',
        "status.conditions[Available].reason: anything",
        "spec.strategy.type: {matches: ^Rolling, contains: Update}",
        "spec.strategy.rollingUpdate.maxSurge: {oneOf: [1, 25%]}",
        "spec.strategy: {not: {type: Recreate}}",
        "metadata.annotations.revision: {oneOf: [1, 2]}",
        "metadata.labels: {not: {app: web, part-of: shop}}",
        "metadata.finalizers: [a, b]",
    ]
    assert_for_each(rows, lambda row: load_scenario(written(tmp_path, GOOD.replace("status.readyReplicas: 1", row))))


def test_a_mistake_that_does_not_abort_a_run_is_a_warning(tmp_path: Path) -> None:
    curve = "traffic: [{name: a, to: b, rate: [{after: 5, rate: 1}, {after: 2, rate: 1}]}]"
    rows = [
        ("create deployment web --image=nginx", r'"run a --image=nginx\nrun b --image=nginx"', "one command"),
        ("crash: node-2", "{slow: [node-1, node-2], seconds: 2}", "write latency"),
        ("title: Mine", f"title: Mine\n  {curve}", "not in time order"),
    ]

    def check(row: tuple[str, str, str]) -> None:
        old, new, words = row
        warnings: list[str] = []
        load_scenario(written(tmp_path, GOOD.replace(old, new)), consent=TRUSTED._replace(warn=warnings.append))
        (warning,) = warnings
        assert words in warning

    assert_for_each(rows, check)


def test_an_invalid_node_is_not_also_reported_as_an_unknown_sender(tmp_path: Path) -> None:
    new = "nodes: [{name: a, pods: 0}]\n  traffic: [{name: t, from: a, to: b, rate: 1}]"
    assert "traffic.0.from" not in refused(tmp_path, "nodes: 2", new)


def test_the_word_kubectl_is_removed_from_a_command(tmp_path: Path) -> None:
    text = GOOD.replace("create deployment web --image=nginx", "kubectl get pods")
    spec = load_scenario(written(tmp_path, text + "  replay: {skipCommands: {kubectl get pods: a}}\n")).scenario.spec
    assert spec.steps[0].kubectl == list(spec.replay.skip_commands) == ["get pods"]


def test_unusual_but_valid_forms_load(tmp_path: Path) -> None:
    command = "kubectl: create deployment web --image=nginx"
    rows = [
        (command, "figure: cluster"),
        (command, "ask: {question: How many, accept: 3}"),
        ("status.readyReplicas: 1", "metadata.labels: {partOf: {some: thing}}"),
    ]
    assert_for_each(rows, lambda row: load_scenario(written(tmp_path, GOOD.replace(*row))))


def test_a_name_may_begin_with_a_digit(tmp_path: Path) -> None:
    for folder, name in {"3tier": "3tier", "3-tier": "3-tier", "01_intro": "intro"}.items():
        (tmp_path / folder).mkdir()
        load_scenario(written(tmp_path / folder, GOOD.replace("mine", name)))
    assert "does not match the directory name" in refused(tmp_path / "3-tier", "mine", "other")


def test_a_short_parameter_is_inserted_as_yaml_and_changes_a_lesson(tmp_path: Path) -> None:
    text = GOOD.replace("title: Mine", "title: is ${P}\n  parameters: {P: true}\n  writtenForDefaults: true")
    path = written(tmp_path, text)
    assert load_scenario(path).scenario.spec.title == "is true"
    assert load_scenario(path, ["P=true"]).variation.keeps_stops
    assert not load_scenario(path, ["P=false"]).variation.keeps_stops


def test_the_set_option_finds_a_key_with_dots(tmp_path: Path) -> None:
    path = written(tmp_path, GOOD.replace("nodes: 2", "images: {example.com/web: {}}"))
    cluster = load_scenario(path, ["cluster.images.example.com/web.readyAfter=5s"]).scenario.spec.cluster
    assert cluster.images["example.com/web"].ready_after == 5


def test_a_misspelled_parameter_in_a_manifest_is_reported(tmp_path: Path) -> None:
    manifest = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: ${HOME}  # kubesim: ${replcas}\n"
    (tmp_path / "a.yaml").write_text(manifest)
    text = GOOD.replace("create deployment web --image=nginx", "apply -f a.yaml")
    text += "  parameters: {replicas: {title: R, default: 1, values: [1, 2]}}\n"
    (problem,) = unfilled_placeholders(load_scenario(written(tmp_path, text)))
    assert problem.endswith('in line 5 of a manifest: unknown parameter ${replcas}; did you mean "replicas"?')


def test_a_backslash_continues_a_command_on_the_next_line() -> None:
    assert split("run web \\\n  --image=nginx\n") == ["run", "web", "--image=nginx"]
    assert split("exec web -- echo \"it's\" \\\n 'a \\\nb'")[-2:] == ["it's", "a \\\nb"]
