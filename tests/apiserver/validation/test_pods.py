"""Pod validation: containers, volumes, probes, environment variables, scheduling, security and warnings."""

from typing import Any

import pytest

from kubesim.api.errors import ApiError
from kubesim.api.resources import PODS
from kubesim.apiserver.kinds.core.pod_defaults import default_pod_spec
from kubesim.apiserver.validation.pod import validate_pod_spec
from kubesim.apiserver.validation.pod_annotations import (
    APP_ARMOR,
    DELETION_COST,
    MIRROR_POD,
    validate_pod_annotations,
    with_app_armor_fields,
)
from kubesim.apiserver.validation.pod_update import validate_pod_update
from kubesim.apiserver.validation.pod_warnings import name_warnings, pod_warnings

C = "spec.containers[0]"
SPREAD = "spec.topologySpreadConstraints[0]"
RULE = "must be specified when `operator` is 'In' or 'NotIn'"


def problems(spec: dict[str, Any] | None = None, **container: Any) -> list[str]:
    """What is wrong with a Pod of one container."""
    whole = default_pod_spec({"containers": [{"name": "c", "image": "i", **container}], **(spec or {})})
    return [str(problem) for problem in validate_pod_spec(whole, "spec", "p")]


@pytest.mark.parametrize(
    ("container", "words"),
    [
        ({"ports": [{"containerPort": 1, "name": "A"}]},
         [f'{C}.ports[0].name: Invalid value: "A": must contain only alpha-numeric characters (a-z, 0-9), and hyphens '
          "(-)", f'{C}.ports[0].name: Invalid value: "A": must contain at least one letter (a-z)']),
        ({"ports": [{"containerPort": 1, "hostPort": 9}, {"containerPort": 2, "hostPort": 9}]},
         [f'{C}.ports[1].hostPort: Duplicate value: "TCP//9"']),
        ({"env": [{"name": "A", "valueFrom": {}}]},
         [f'{C}.env[0].valueFrom: Invalid value: "": must specify one of: `fieldRef`, `resourceFieldRef`, '
          "`configMapKeyRef`, `secretKeyRef` or `fileKeyRef`"]),
        ({"env": [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "spec.nope"}}}]},
         [f'{C}.env[0].valueFrom.fieldRef.fieldPath: Invalid value: "spec.nope": error converting fieldPath: field '
          "label not supported: spec.nope"]),
        ({"envFrom": [{}]}, [f'{C}.envFrom: Invalid value: "": must specify one of: `configMapRef` or `secretRef`']),
        ({"resources": {"limits": {"hugepages-2Mi": "3Mi"}}},
         [f'{C}.resources.limits[hugepages-2Mi]: Invalid value: "3Mi": 3Mi is not positive integer multiple of '
          "hugepages-2Mi", f"{C}.resources: Forbidden: HugePages require cpu or memory"]),
        ({"livenessProbe": {"exec": {}, "httpGet": {"port": 0}}},
         [f"{C}.livenessProbe.exec.command: Required value",
          f"{C}.livenessProbe.httpGet: Forbidden: may not specify more than 1 handler type"]),
        ({"lifecycle": {"preStop": {"sleep": {"seconds": 40}}}},
         [f"{C}.lifecycle.preStop.sleep: Invalid value: 40: must be non-negative and less than "
          "terminationGracePeriodSeconds (30)"]),
        ({"volumeDevices": [{"name": "d", "devicePath": "/dev/x"}]}, [f'{C}.volumeDevices[0].name: Not found: "d"']),
        ({"securityContext": {"runAsUser": -1, "seccompProfile": {"type": "Localhost"}}},
         [f"{C}.securityContext.runAsUser: Invalid value: -1: must be between 0 and 2147483647, inclusive",
          f"{C}.securityContext.seccompProfile.localhostProfile: Required value: must be set when seccomp type is "
          "Localhost"]),
    ],
)  # fmt: skip
def test_an_invalid_container_is_rejected(container: dict[str, Any], words: list[str]) -> None:
    assert problems(**container) == words


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"volumes": [{"name": "v", "hostPath": {"path": "../x", "type": "Nope"}}]},
         ['spec.volumes[0].hostPath.path: Invalid value: "../x": must not contain \'..\'',
          'spec.volumes[0].hostPath.type: Unsupported value: "Nope": supported values: "", "BlockDevice", '
          '"CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket"']),
        ({"volumes": [{"name": "v", "secret": {"defaultMode": 512}}]},
         ["spec.volumes[0].secret.secretName: Required value",
          "spec.volumes[0].secret.defaultMode: Invalid value: 512: must be a number between 0 and 0777 (octal), both "
          "inclusive"]),
        ({"topologySpreadConstraints": [{"maxSkew": 0, "whenUnsatisfiable": "X", "topologyKey": "z"}]},
         [f"{SPREAD}.maxSkew: Invalid value: 0: must be greater than zero",
          f'{SPREAD}.whenUnsatisfiable: Unsupported value: "X": supported values: "DoNotSchedule", "ScheduleAnyway"']),
        ({"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {
            "nodeSelectorTerms": [{"matchExpressions": [{"key": "a", "operator": "In"}]}]}}}},
         ["spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0]."
          f"matchExpressions[0].values: Required value: {RULE}"]),
        ({"hostAliases": [{"ip": "010.0.0.1"}]},
         ['spec.hostAliases[0].ip: Invalid value: "010.0.0.1": must not have leading 0s']),
        ({"dnsPolicy": "None"},
         ["spec.dnsConfig: Required value: must provide `dnsConfig` when `dnsPolicy` is None"]),
        ({"hostname": "a.b"}, ['spec.hostname: Invalid value: "a.b": must not contain dots']),
        ({"os": {"name": "mac"}}, ['spec.os: Unsupported value: "mac": supported values: "linux", "windows"']),
        ({"schedulingGates": [{"name": "g"}, {"name": "g"}]}, ['spec.schedulingGates[1]: Duplicate value: "g"']),
        ({"initContainers": [{"name": "s", "image": "i", "lifecycle": {}}]},
         ["spec.initContainers[0].lifecycle: Forbidden: may not be set for init containers without "
          "restartPolicy=Always"]),
        ({"initContainers": [{"name": "s", "image": "i",
                              "resizePolicy": [{"resourceName": "cpu", "restartPolicy": "RestartContainer"}]}]},
         ['spec.initContainers[0].resizePolicy[0].restartPolicy: Invalid value: "RestartContainer": '
          "must not be set to 'RestartContainer' for non-sidecar initContainers"]),
        ({"hostnameOverride": "db.example.com", "setHostnameAsFQDN": True},
         ["spec.hostnameOverride: Forbidden: may not be specified when setHostnameAsFQDN is true"]),
        ({"resources": {"requests": {"cpu": "1"}},
          "containers": [{"name": "a", "image": "i", "resources": {"requests": {"cpu": "600m"}}},
                         {"name": "b", "image": "i", "resources": {"requests": {"cpu": "500m"}}}]},
         ['spec.resources.requests[cpu]: Invalid value: "1": must be greater than or equal to aggregate container '
          "requests of 1100m"]),
    ],
)  # fmt: skip
def test_an_invalid_pod_is_rejected(spec: dict[str, Any], words: list[str]) -> None:
    assert problems(spec) == words


def test_odd_pods_are_accepted_with_a_warning() -> None:
    container = {
        "env": [{"name": "A", "value": "1"}, {"name": "A", "value": "2"}],
        "resources": {"limits": {"memory": "100m"}}, "ports": [{"containerPort": 80}, {"containerPort": 80}],
    }  # fmt: skip
    spec = {"containers": [container], "nodeSelector": {"beta.kubernetes.io/os": "linux"},
            "terminationGracePeriodSeconds": -1}  # fmt: skip
    assert pod_warnings(spec, {}) == [
        'spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os" instead',
        'spec.containers[0].resources.limits[memory]: fractional byte value "100m" is invalid, must be an integer',
        'spec.containers[0].env[1]: hides previous definition of "A", which may be dropped when using apply',
        "spec.containers[0].ports[1]: duplicate port definition with spec.containers[0].ports[0]",
        "spec.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1",
    ]
    assert name_warnings("a.b", "Pod names and hostnames") == [
        "metadata.name: this is used in Pod names and hostnames, which can result in surprising behavior; a DNS label "
        "is recommended: [must not contain dots]"
    ]


def test_a_deadline_can_only_decrease_and_scheduling_gates_only_be_removed() -> None:
    old = default_pod_spec({"containers": [{"name": "c", "image": "i"}], "activeDeadlineSeconds": 5})
    (problem,) = validate_pod_update({**old, "activeDeadlineSeconds": 6}, old)
    assert problem.message == "Invalid value: 6: must be less than or equal to previous value"
    assert validate_pod_update({**old, "activeDeadlineSeconds": 4}, old) == []
    (problem,) = validate_pod_update({**old, "schedulingGates": [{"name": "g"}]}, old)
    assert problem.message == "Forbidden: only deletion is allowed, but found new scheduling gate 'g'"


def test_another_spelling_of_a_quantity_is_not_a_forbidden_update() -> None:
    def spec(memory: str) -> dict[str, Any]:
        return {"containers": [{"name": "c", "image": "i", "resources": {"requests": {"memory": memory}}}]}

    assert validate_pod_update(spec("1073741824"), spec("1Gi")) == []
    assert [problem.field for problem in validate_pod_update(spec("1G"), spec("1Gi"))] == ["spec"]


def test_only_the_node_affinity_of_a_gated_pods_affinity_is_mutable() -> None:
    old = {"schedulingGates": [{"name": "g"}]}
    assert validate_pod_update({**old, "affinity": {"nodeAffinity": {}}}, old) == []
    for affinity in ({}, {"nodeAffinity": {}, "podAffinity": {}}):
        (problem,) = validate_pod_update({**old, "affinity": affinity}, old)
        assert '+  "NodeAffinity": null' in problem.message


def test_an_emptied_node_selector_is_printed_as_an_empty_map() -> None:
    old = {"schedulingGates": [{"name": "g"}], "nodeSelector": {"a": "b"}}
    (problem,) = validate_pod_update({**old, "nodeSelector": {}}, old)
    assert problem.message.startswith("Invalid value: {}: only additions")


def test_huge_pages_are_counted_in_whole_bytes() -> None:
    assert problems(resources={"limits": {"cpu": "1", "hugepages-1Ki": "1023500m"}}) == []
    (problem,) = problems(resources={"limits": {"cpu": "1", "hugepages-1m": "1"}})
    assert problem.endswith("1 is not positive integer multiple of hugepages-1m")


def test_the_divisor_of_an_unknown_resource_is_not_validated() -> None:
    for resource, field in (("request.cpu", "resource"), ("requests.cpu", "divisor")):
        source = {"resourceFieldRef": {"resource": resource, "divisor": "2"}}
        (problem,) = problems(env=[{"name": "A", "valueFrom": source}])
        assert f"resourceFieldRef.{field}: " in problem


def test_a_subscript_is_recognized_after_a_list_index() -> None:
    (problem,) = problems(env=[{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "spec.containers[0].env['A']"}}}])
    assert "does not support subscript" in problem


def test_the_first_separator_of_a_sysctl_applies_to_its_whole_name() -> None:
    sysctls = [{"name": "fs/mqueue/a"}, {"name": "fs.mqueue/a"}]
    (problem,) = problems({"hostIPC": True, "securityContext": {"sysctls": sysctls}})
    assert problem.startswith("spec.securityContext.sysctls[0].name")


def test_warnings_escape_the_names_that_they_quote() -> None:
    twice = [{"name": '"A"'}] * 2
    warnings = pod_warnings({"containers": [{"env": twice}], "imagePullSecrets": twice}, {})
    assert [r'"\"A\""' in warning for warning in warnings] == [True, True]


def test_a_mirror_pod_cannot_have_resource_claims() -> None:
    spec = {"nodeName": "n", "resourceClaims": [{"name": "a", "resourceClaimName": "b"}]}
    (problem,) = validate_pod_annotations({MIRROR_POD: "x"}, spec, "metadata.annotations")
    assert problem.message == "Forbidden: static pods do not support resource claims"
    assert validate_pod_annotations({MIRROR_POD: "x"}, spec, "template.annotations") == []


def test_a_deletion_cost_with_thousands_of_digits_is_rejected() -> None:
    assert validate_pod_annotations({DELETION_COST: "-01"}, {}, "metadata.annotations") == []
    (problem,) = validate_pod_annotations({DELETION_COST: "-" + "0" * 5000}, {}, "metadata.annotations")
    assert problem.message.endswith("must be a 32bit integer")


def test_the_app_armor_annotation_of_a_windows_pod_causes_no_warning() -> None:
    metadata = {"annotations": {f"{APP_ARMOR}c": "unconfined"}}
    spec = {"containers": [{"name": "c"}], "os": {"name": "windows"}}
    assert pod_warnings(spec, metadata) == []
    assert len(pod_warnings(spec, metadata, "template")) == 1


def test_only_a_valid_app_armor_annotation_is_copied_to_the_field() -> None:
    spec = {"containers": [{"name": "c"}]}
    assert with_app_armor_fields(spec, {f"{APP_ARMOR}c": "localhost/" + "a" * 4095}) != spec
    assert with_app_armor_fields(spec, {f"{APP_ARMOR}c": "localhost/" + "a" * 4096}) == spec


async def test_a_status_update_cannot_add_the_mirror_pod_annotation(sim: Any, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod("web", node="n1")
        await api.patch(PODS, "web", {"metadata": {"annotations": {"a": "x"}}}, subresource="status")
        with pytest.raises(ApiError, match="may not add mirror pod annotation"):
            await api.patch(PODS, "web", {"metadata": {"annotations": {MIRROR_POD: "x"}}}, subresource="status")
