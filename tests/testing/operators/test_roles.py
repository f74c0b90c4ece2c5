"""Which of the roles in an operator's manifests grant permissions."""

import json

import pytest

from kubesim.testing.operators.fault_search.roles import rules_in
from kubesim.testing.test_run.errors import MistakeError


def role(name, labels=None, **more):
    return {"kind": "ClusterRole", "metadata": {"name": name, "labels": labels}, "rules": [{"verbs": [name]}], **more}


def binding(name):
    return {"kind": "ClusterRoleBinding", "metadata": {"name": "b"}, "roleRef": {"kind": "ClusterRole", "name": name}}


def granted(directory, *objects):
    for number, each in enumerate(objects):
        (directory / f"{number}.json").write_text(json.dumps({"apiVersion": "rbac.authorization.k8s.io/v1", **each}))
    return [rule["verbs"][0] for rule in rules_in(directory)]


def test_all_roles_count_if_there_is_no_binding(tmp_path):
    assert granted(tmp_path, role("manager"), role("election")) == ["manager", "election"]


def test_the_editor_role_of_a_scaffold_grants_the_operator_nothing(tmp_path):
    assert granted(tmp_path, role("manager"), role("editor"), binding("manager")) == ["manager"]


def test_a_bound_role_includes_those_that_it_aggregates(tmp_path):
    whole = role("whole", aggregationRule={"clusterRoleSelectors": [{"matchLabels": {"a": "b"}}]})
    assert granted(tmp_path, whole, role("part", {"a": "b"}), role("other"), binding("whole")) == ["whole", "part"]


def test_bindings_that_refer_to_none_of_the_roles_are_an_error(tmp_path):
    with pytest.raises(MistakeError, match="to which one of the bindings refers"):
        granted(tmp_path, role("manager"), binding("manger"))
