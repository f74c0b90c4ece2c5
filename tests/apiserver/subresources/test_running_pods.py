"""The ephemeralcontainers and resize subresources: what may change in a running Pod."""

from typing import Any

import pytest

from kubesim.api.errors import InvalidError, ServiceUnavailableError
from kubesim.api.resources import ENDPOINT_SLICES, PODS, SERVICES
from kubesim.api.services import MIRROR_POD
from kubesim.api.wire import STRATEGIC_MERGE_PATCH, Request
from kubesim.sim import Simulation


def debugger(name: str = "dbg", **fields: Any) -> dict[str, Any]:
    return {"spec": {"ephemeralContainers": [{"name": name, "image": "busybox", **fields}]}}


def resources(**more: Any) -> dict[str, Any]:
    return {"spec": {"containers": [{"name": "c", **more}]}}


async def test_an_ephemeral_container_can_be_added_but_not_changed_or_removed(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod()
        made = await api.patch(PODS, "web", debugger(), subresource="ephemeralcontainers")
        assert made.object["metadata"]["generation"] == 2
        assert made.object["spec"]["ephemeralContainers"] == [
            {
                "name": "dbg", "image": "busybox", "imagePullPolicy": "Always", "resources": {},
                "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File",
            }
        ]  # fmt: skip
        with pytest.raises(InvalidError) as refusal:
            await api.patch(PODS, "web", debugger(image="other"), subresource="ephemeralcontainers")
        assert str(refusal.value) == (
            'Pod "web" is invalid: spec.ephemeralContainers: Forbidden: existing ephemeral containers "dbg" may not be '
            'changed\n@@ -1,6 +1,6 @@\n {\n  "Name": "dbg",\n- "Image": "busybox",\n+ "Image": "other",\n'
            '  "Command": null,\n  "Args": null,\n  "WorkingDir": "",\n'
        )
        gone = [{"op": "remove", "path": "/spec/ephemeralContainers/0"}]
        with pytest.raises(InvalidError, match=r'existing ephemeral containers "dbg" may not be removed'):
            await api.patch(PODS, "web", gone, "application/json-patch+json", subresource="ephemeralcontainers")


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"name": "c"}, r'spec.ephemeralContainers\[0\].name: Duplicate value: "c"'),
        ({"targetContainerName": "x"}, r'spec.ephemeralContainers\[0\].targetContainerName: Not found: "x"'),
        ({"ports": [{"containerPort": 80}]}, r"ports: Forbidden: cannot be set for an Ephemeral Container"),
        ({"resources": {"limits": {"cpu": "1"}}}, r"resources: Forbidden: cannot be set for an Ephemeral Container"),
        ({"image": ""}, r"spec.ephemeralContainers\[0\].image: Required value"),
    ],
)
async def test_an_invalid_ephemeral_container_is_rejected(
    sim: Simulation, boot: Any, fields: dict[str, Any], words: str
) -> None:
    async with boot(sim) as api:
        await api.pod()
        with pytest.raises(InvalidError, match=words):
            await api.patch(PODS, "web", debugger(**fields), subresource="ephemeralcontainers")


async def test_ephemeral_containers_can_be_added_only_through_their_subresource(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(InvalidError, match=r"spec.ephemeralContainers: Forbidden: cannot be set on create"):
            await api.pod("other", **debugger()["spec"])
        await api.pod()
        with pytest.raises(InvalidError, match=r"pod updates may not change fields other than"):
            await api.patch(PODS, "web", debugger())


async def test_a_resize_changes_resources_and_nothing_else(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        requests = {"requests": {"cpu": "100m"}}
        await api.pod(containers=[{"name": "c", "image": "nginx", "resources": requests}])
        more = {"resources": {"requests": {"cpu": "200m"}}}
        with pytest.raises(InvalidError, match=r"pod updates may not change fields other than"):
            await api.patch(PODS, "web", resources(**more))
        resized = (
            await api.patch(PODS, "web", resources(image="other", **more), STRATEGIC_MERGE_PATCH, subresource="resize")
        ).object
        assert resized["metadata"]["generation"] == 2
        container = resized["spec"]["containers"][0]
        assert (container["image"], container["resources"]) == ("nginx", more["resources"])


async def test_pod_level_resources_can_be_resized(sim: Simulation, boot: Any) -> None:
    """Since v1.36, pod-level resources can be changed but not removed."""
    async with boot(sim) as api:
        await api.pod(resources={"requests": {"cpu": "1", "memory": "1Gi"}})

        async def resize(**requests: str | None) -> Any:
            body = {"spec": {"resources": {"requests": requests}}}
            return (await api.patch(PODS, "web", body, STRATEGIC_MERGE_PATCH, subresource="resize")).object

        assert (await resize(cpu="2"))["spec"]["resources"] == {"requests": {"cpu": "2", "memory": "1Gi"}}
        with pytest.raises(
            InvalidError, match=r"spec.resources.requests: Forbidden: pod-level resource requests cannot"
        ):
            await resize(cpu=None)


@pytest.mark.parametrize(
    ("wanted", "words"),
    [
        (
            {"limits": {"cpu": "50m"}},
            r'spec.containers\[0\].resources.requests: Invalid value: "100m": must be less than or equal to cpu limit',
        ),
        ({"requests": {"cpu": None}}, r"Pod QOS Class may not change as a result of resizing"),
        ({"requests": {"cpu": None, "memory": "1Mi"}}, r"resources.requests: Forbidden: resource requests cannot be"),
        ({"requests": {"ephemeral-storage": "1Mi"}}, r"spec: Forbidden: only cpu and memory resources are mutable"),
    ],
)
async def test_an_invalid_resize_is_rejected(sim: Simulation, boot: Any, wanted: dict[str, Any], words: str) -> None:
    async with boot(sim) as api:
        await api.pod(containers=[{"name": "c", "image": "nginx", "resources": {"requests": {"cpu": "100m"}}}])
        with pytest.raises(InvalidError, match=words):
            await api.patch(PODS, "web", resources(resources=wanted), STRATEGIC_MERGE_PATCH, subresource="resize")


async def test_a_static_pod_cannot_get_an_ephemeral_container(sim: Simulation, boot: Any) -> None:
    containers = [{"name": "c", "image": "nginx"}]
    metadata = {"name": "web", "annotations": {MIRROR_POD: "hash"}}
    patch = {"spec": {"ephemeralContainers": [{"name": "debugger", "image": "busybox"}]}}
    async with boot(sim) as api:
        await api.create(PODS, {"metadata": metadata, "spec": {"nodeName": "n1", "containers": containers}})
        with pytest.raises(InvalidError, match=r"\[\]: Forbidden: static pods do not support ephemeral containers"):
            await api.patch(PODS, "web", patch, subresource="ephemeralcontainers")


async def test_the_service_proxy_needs_a_named_port_and_picks_any_endpoint(sim: Simulation, boot: Any) -> None:
    ports = [{"name": "http", "port": 80}]
    async with boot(sim) as api:
        endpoints = []
        for name, address in (("a", "10.244.0.1"), ("b", "10.244.0.2")):
            await api.pod(name, "n1")
            await api.patch(PODS, name, {"status": {"podIP": address}}, subresource="status")
            endpoints.append({"addresses": [address], "targetRef": {"kind": "Pod", "name": name}})
        metadata = {"name": "web", "labels": {"kubernetes.io/service-name": "web"}}
        await api.create(SERVICES, {"metadata": metadata, "spec": {"ports": ports}})
        await api.create(
            ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "ports": ports, "endpoints": endpoints}
        )

        async def error_of(target: str) -> str:
            with pytest.raises(ServiceUnavailableError) as raised:
                await api.server.connect(
                    Request("get", SERVICES, "default", target, "proxy", credential=api.credential)
                )
            return raised.value.message

        assert await error_of("web") == 'no endpoints available for service "web"'
        assert await error_of("web:81") == 'no service port 81 found for service "web"'
        # There is no kubelet, so each error names the address that was dialed.
        assert len({await error_of(target) for target in ("web:80", "web:http") * 10}) == 2


@pytest.mark.parametrize("subresource", ["ephemeralcontainers", "resize"])
async def test_a_patch_ignores_labels_but_is_rejected_for_another_uid(
    sim: Simulation, boot: Any, subresource: str
) -> None:
    async with boot(sim) as api:
        pod = await api.pod()
        patch = {"metadata": {"uid": pod.uid, "labels": {"a": "b"}}}
        assert not (await api.patch(PODS, "web", patch, subresource=subresource)).metadata.labels
        with pytest.raises(InvalidError, match='uid: Invalid value: "other": field is immutable'):
            await api.patch(PODS, "web", {"metadata": {"uid": "other"}}, subresource=subresource)
