"""Fields whose feature gate is off are accepted and dropped."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from kubesim.api.resources import DEPLOYMENTS, LEASES, PODS, Resource
from kubesim.api.types import is_struct, struct
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.apiserver.registry.disabled_fields import (
    DISABLED_POD_SPEC_FIELDS,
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


def test_a_disabled_field_is_dropped_unless_the_old_object_has_it() -> None:
    plain = {"spec": {"holderIdentity": "a"}}
    with_field = {"spec": {"holderIdentity": "a", "preferredHolder": "b"}}
    assert dropped(LEASES, with_field) == plain
    assert dropped(LEASES, with_field, old=plain) == plain
    assert dropped(LEASES, with_field, old=with_field) == with_field


def in_template(spec: dict[str, Any]) -> dict[str, Any]:
    return {"template": {"spec": spec}}


@pytest.mark.parametrize(("resource", "around"), [(PODS, dict), (DEPLOYMENTS, in_template)])
def test_disabled_fields_are_dropped_from_pods_and_templates(resource: Resource, around: Any) -> None:
    """A lifecycle with only a stop signal is dropped entirely."""
    hook = {"preStop": {"sleep": {"seconds": 1}}}
    spec = {
        "schedulingGroup": {"podGroupName": "g"},
        "containers": [{"name": "a", "lifecycle": SIGNAL}, {"name": "b", "lifecycle": {**SIGNAL, **hook}}],
        "volumes": [{"name": "v", "projected": {"sources": [{"podCertificate": {"user": 1}}, {"secret": {}}]}}],
    }
    kept = {
        "containers": [{"name": "a"}, {"name": "b", "lifecycle": hook}],
        "volumes": [{"name": "v", "projected": {"sources": [{"podCertificate": {}}, {"secret": {}}]}}],
    }
    assert dropped(resource, {"spec": around(spec)}) == {"spec": around(kept)}


def pod_spec_paths(type_: str, names: set[str], prefix: str = "") -> Iterator[str]:
    """Yields the path of each field in a type that is one of `names`, which have the form `Struct.field`."""
    for field in struct(type_):
        inner = field.type.removeprefix("*").removeprefix("[]")
        if f"{type_.rpartition('.')[2]}.{field.json}" in names:
            yield prefix + field.json
        elif is_struct(inner):
            step = f"{field.json}.[]." if field.type.startswith("[]") else f"{field.json}."
            yield from pod_spec_paths(inner, names, prefix if field.inline else prefix + step)


def test_a_disabled_field_is_dropped_wherever_its_type_occurs_in_a_pod_spec() -> None:
    volumes = ("Secret", "ConfigMap", "DownwardAPI", "Projected")
    projections = ("ServiceAccountToken", "ClusterTrustBundle", "PodCertificate")
    names = {
        "Lifecycle.stopSignal", "VolumeMount.bindMountOptions", "GRPCAction.mode", "HTTPGetAction.protocol",
        "EmptyDirVolumeSource.mode", "KeyToPath.user", "DownwardAPIVolumeFile.user", "PodSpec.evictionResponders",
        "PodSpec.schedulingGroup",
    }  # fmt: skip
    names |= {f"{name}VolumeSource.defaultUser" for name in volumes}
    names |= {f"{name}Projection.user" for name in projections}
    assert set(DISABLED_POD_SPEC_FIELDS) == set(pod_spec_paths("core.v1.PodSpec", names))
