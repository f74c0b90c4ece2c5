"""Fields whose feature gate is off in v1.36 are accepted and dropped."""

from __future__ import annotations

import json
from typing import Any

import pytest

from kubesim.api.resources import DEPLOYMENTS, PODS, STATEFUL_SETS, Resource
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.apiserver.registry.disabled_fields import (
    disabled_field_paths,
    drop_disabled_fields,
    has_any_field,
    path_tree,
)

SIGNAL = {"stopSignal": "SIGUSR1"}


def dropped(resource: Resource, obj: dict[str, Any], old: dict[str, Any] | None = None) -> dict[str, Any]:
    before = json.dumps(obj)
    made = dict(obj)
    strategy = kind_of(resource).strategy
    paths = disabled_field_paths(strategy.pod_spec, strategy.disabled_fields)
    if has_any_field(made, path_tree(paths)):
        drop_disabled_fields(made, old, paths)
    assert json.dumps(obj) == before, "what is shared is copied, not changed"
    return made


def stateful_set(rolling: dict[str, Any]) -> dict[str, Any]:
    return {"spec": {"replicas": 3, "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": rolling}}}


def test_a_disabled_field_is_dropped_unless_the_old_object_has_it() -> None:
    with_field, plain = stateful_set({"partition": 0, "maxUnavailable": 2}), stateful_set({"partition": 0})
    assert dropped(STATEFUL_SETS, with_field) == plain
    assert dropped(STATEFUL_SETS, with_field, old=plain) == plain
    assert dropped(STATEFUL_SETS, with_field, old=with_field) == with_field


def in_template(spec: dict[str, Any]) -> dict[str, Any]:
    return {"template": {"spec": spec}}


@pytest.mark.parametrize(("resource", "around"), [(PODS, dict), (DEPLOYMENTS, in_template)])
def test_disabled_fields_are_dropped_from_pods_and_templates(resource: Resource, around: Any) -> None:
    """A lifecycle with only a stop signal is dropped entirely."""
    hook = {"preStop": {"sleep": {"seconds": 1}}}
    spec = {
        "schedulingGroup": {"podGroupName": "g"},
        "containers": [{"name": "a", "lifecycle": SIGNAL}, {"name": "b", "lifecycle": {**SIGNAL, **hook}}],
        "volumes": [{"name": "v", "projected": {"sources": [{"podCertificate": {}}, {"secret": {}}]}}],
    }
    kept = {
        "containers": [{"name": "a"}, {"name": "b", "lifecycle": hook}],
        "volumes": [{"name": "v", "projected": {"sources": [{}, {"secret": {}}]}}],
    }
    assert dropped(resource, {"spec": around(spec)}) == {"spec": around(kept)}
