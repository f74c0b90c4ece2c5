"""Admission plugins for storage, ingress, runtime and priority classes, and the protection of objects in use."""

from typing import Any

import pytest

from kubesim.api.errors import ApiError, ForbiddenError, InvalidError
from kubesim.api.resources import (
    INGRESS_CLASSES,
    INGRESSES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    PRIORITY_CLASSES,
    RUNTIME_CLASSES,
    SERVICE_ACCOUNTS,
    STORAGE_CLASSES,
)
from kubesim.api.stored import Object
from kubesim.sim import Simulation

STANDARD: Object = {
    "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    "provisioner": "p",
}


def claim(**spec: Any) -> Object:
    resources = {"requests": {"storage": "1Gi"}}
    return {"metadata": {"name": "c"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": resources, **spec}}


async def test_a_pvc_gets_the_default_class_and_a_finalizer(sim: Simulation, boot: Any) -> None:
    """An explicit `storageClassName: ""` disables the default class."""
    async with boot(sim) as api:
        await api.create(STORAGE_CLASSES, STANDARD)
        made = (await api.create(PERSISTENT_VOLUME_CLAIMS, claim())).object
        assert made["spec"]["storageClassName"] == "standard"
        assert made["metadata"]["finalizers"] == ["kubernetes.io/pvc-protection"]
        none = {**claim(storageClassName=""), "metadata": {"name": "none"}}
        assert (await api.create(PERSISTENT_VOLUME_CLAIMS, none)).object["spec"]["storageClassName"] == ""


async def test_a_bound_pvc_can_be_expanded_only_if_its_class_allows_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(STORAGE_CLASSES, STANDARD)
        made = (await api.create(PERSISTENT_VOLUME_CLAIMS, claim(volumeName="v"))).object
        more = {"spec": {"resources": {"requests": {"storage": "2Gi"}}}}
        with pytest.raises(InvalidError, match="spec is immutable after creation except resources"):
            await api.patch(PERSISTENT_VOLUME_CLAIMS, "c", more)
        await api.update(PERSISTENT_VOLUME_CLAIMS, {**made, "status": {"phase": "Bound"}}, subresource="status")
        with pytest.raises(ForbiddenError, match="only dynamically provisioned pvc can be resized"):
            await api.patch(PERSISTENT_VOLUME_CLAIMS, "c", more)
        await api.patch(STORAGE_CLASSES, "standard", {"allowVolumeExpansion": True})
        await api.patch(PERSISTENT_VOLUME_CLAIMS, "c", more)


async def test_an_ingress_gets_the_default_class(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        annotations = {"ingressclass.kubernetes.io/is-default-class": "true"}
        spec = {"controller": "example.com/c"}
        await api.create(INGRESS_CLASSES, {"metadata": {"name": "x", "annotations": annotations}, "spec": spec})
        backend = {"service": {"name": "s", "port": {"number": 80}}}
        made = await api.create(INGRESSES, {"metadata": {"name": "i"}, "spec": {"defaultBackend": backend}})
        assert made.object["spec"]["ingressClassName"] == "x"


async def test_a_runtime_class_adds_overhead_and_a_node_selector(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        scheduling = {"nodeSelector": {"kata": "yes"}, "tolerations": [{"key": "kata", "operator": "Exists"}]}
        overhead = {"podFixed": {"cpu": "100m"}}
        await api.create(RUNTIME_CLASSES, {"metadata": {"name": "kata"}, "handler": "kata", "overhead": overhead,
                                           "scheduling": scheduling})  # fmt: skip
        spec = (await api.pod("p", runtimeClassName="kata")).object["spec"]
        assert (spec["overhead"], spec["nodeSelector"]) == ({"cpu": "100m"}, {"kata": "yes"})
        assert {"key": "kata", "operator": "Exists"} in spec["tolerations"]
        with pytest.raises(ForbiddenError, match=r"conflict: runtimeClass\.scheduling\.nodeSelector"):
            await api.pod("q", runtimeClassName="kata", nodeSelector={"kata": "no"})
        with pytest.raises(ForbiddenError, match='pod rejected: RuntimeClass "none" not found'):
            await api.pod("r", runtimeClassName="none")
        with pytest.raises(ForbiddenError, match="Pod Overhead set without corresponding RuntimeClass"):
            await api.pod("s", overhead={"cpu": "1"})


async def test_only_one_priority_class_is_default_and_system_classes_cannot_be_deleted(
    sim: Simulation, boot: Any
) -> None:
    async with boot(sim) as api:
        await api.create(PRIORITY_CLASSES, {"metadata": {"name": "a"}, "value": 5, "globalDefault": True})
        with pytest.raises(ForbiddenError, match="PriorityClass a is already marked as default"):
            await api.create(PRIORITY_CLASSES, {"metadata": {"name": "b"}, "value": 5, "globalDefault": True})
        with pytest.raises(ForbiddenError, match="this is a system priority class and cannot be deleted"):
            await api.delete(PRIORITY_CLASSES, "system-node-critical")


async def test_a_service_account_can_enforce_mountable_secrets(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        annotations = {"kubernetes.io/enforce-mountable-secrets": "true"}
        account = {"metadata": {"name": "default", "annotations": annotations}, "secrets": [{"name": "mine"}]}
        await api.create(SERVICE_ACCOUNTS, account)
        await api.pod("p", volumes=[{"name": "v", "secret": {"secretName": "mine"}}])
        with pytest.raises(ForbiddenError) as refused:
            await api.pod("q", volumes=[{"name": "v", "secret": {"secretName": "other"}}])
        assert str(refused.value) == (
            'pods "q" is forbidden: volume with secret.secretName="other" is not allowed because service account '
            "default does not reference that secret"
        )
        container = {"name": "other", "image": "busybox", "envFrom": [{"secretRef": {}}]}
        with pytest.raises(ForbiddenError, match='secretName="" is not allowed'):
            await api.pod("q", initContainers=[container])
        with pytest.raises(InvalidError, match="cannot be set on create"):
            await api.pod("q", ephemeralContainers=[{**container, "envFrom": [{"secretRef": {"name": "other"}}]}])
        assert await api.get(PODS, "p")


async def test_a_runtime_class_drops_redundant_tolerations(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        any_gpu = {"key": "gpu", "operator": "Exists"}
        scheduling = {"tolerations": [any_gpu]}
        await api.create(RUNTIME_CLASSES, {"metadata": {"name": "gpu"}, "handler": "runc", "scheduling": scheduling})
        narrow = await api.pod("narrow", runtimeClassName="gpu", tolerations=[{"key": "gpu", "value": "a"}])
        assert narrow.object["spec"]["tolerations"][2:] == [any_gpu]  # After the two default tolerations.
        wide = await api.pod("wide", runtimeClassName="gpu", tolerations=[{"operator": "Exists"}])
        assert wide.object["spec"]["tolerations"] == [{"operator": "Exists"}]


async def test_creating_the_default_priority_class_again_is_forbidden(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        default = {"metadata": {"name": "usual"}, "value": 1, "globalDefault": True}
        await api.create(PRIORITY_CLASSES, default)
        await api.patch(PRIORITY_CLASSES, "usual", {"description": "d"})
        with pytest.raises(ForbiddenError, match="PriorityClass usual is already marked as default"):
            await api.create(PRIORITY_CLASSES, default)


async def test_an_empty_runtime_class_name_fails_before_validation(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(ApiError, match=r"^resource name may not be empty$"):
            await api.pod(runtimeClassName="")
