"""Creates and updates of each kind through the API server: a valid object, and one change to it per row."""

from datetime import UTC, datetime
from typing import Any

import pytest
import yaml

from kubesim.api import json_codec
from kubesim.api.certificates import make_certificate
from kubesim.api.errors import ApiError, InvalidError
from kubesim.api.key_pair import key_pair_error
from kubesim.api.meta import with_fields
from kubesim.api.patch.json_patch import apply_merge_patch
from kubesim.api.resources import BY_PLURAL, JOBS, NAMESPACES, RESOURCES, SERVICES
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH, MERGE_PATCH, Options, Request
from kubesim.apiserver.http.api import to_storage_version
from kubesim.apiserver.http.table import printer_for
from kubesim.apiserver.storage import etcd_prefix
from kubesim.etcd.messages import PutRequest
from kubesim.sim import Simulation

RESOURCE_OF = {resource.kind: resource for resource in RESOURCES}
VALID = yaml.safe_load("""
Pod: {spec: &pod {containers: [{name: c, image: i}]}}
StatefulSet: &set {spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: *pod}}}
Deployment: *set
ReplicaSet: *set
DaemonSet: *set
PodDisruptionBudget: {}
Lease: {}
Ingress: {spec: {defaultBackend: {service: {name: s, port: {number: 80}}}}}
CSIStorageCapacity: {storageClassName: a}
Job: {spec: &job {template: {spec: {<<: *pod, restartPolicy: Never}}}}
CronJob: {spec: {schedule: "* * * * *", jobTemplate: {spec: *job}}}
HorizontalPodAutoscaler: {spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d}}}
Service: {spec: {ports: [{port: 80}]}}
EndpointSlice: {addressType: IPv4, endpoints: [{addresses: [192.0.2.1]}]}
NetworkPolicy: {spec: {podSelector: {}}}
ServiceCIDR: {spec: {cidrs: [192.0.2.0/24]}}
Node: {}
LimitRange: {spec: {limits: [{type: Container, max: {cpu: 1}}]}}
ResourceQuota: {spec: {hard: {pods: 1}}}
Event: {involvedObject: {kind: Pod, name: p, namespace: default}}
PersistentVolume: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /d}}}
PersistentVolumeClaim: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
StorageClass: {provisioner: a.example/b}
CSIDriver: {spec: {}}
RuntimeClass: {handler: runc}
PriorityClass: {value: 1}
Role: {rules: [{verbs: [get], apiGroups: [""], resources: [pods]}]}
ResourceClaim: {spec: {devices: {requests: [{name: r, exactly: {deviceClassName: gpu}}]}}}
DeviceClass: {spec: {selectors: [{cel: {expression: "'a' in [device.driver, 'b']"}}]}}
ResourceSlice: {spec: {driver: a.example, nodeName: n1, pool: {name: p, resourceSliceCount: 1}}}
FlowSchema: {spec: {priorityLevelConfiguration: {name: p}}}
PriorityLevelConfiguration: {spec: {type: Limited, limited: {limitResponse: {type: Reject}}}}
""")

# Kind | a merge patch for the valid object | part of the error.
INVALID_CREATES = """
Pod | spec: {volumes: [{name: v, nfs: {server: s, path: d}}]} | nfs.path: Invalid value: "d": must be an absolute path
Pod | spec: {volumes: [{name: v, iscsi: {iqn: i, lun: 0}}]} | iscsi.targetPortal: Required value
Pod | spec: {os: {name: windows}, hostPID: true} | spec.hostPID: Forbidden: cannot be set for a windows pod
Pod | spec: {securityContext: {sysctls: [{name: "a b", value: "1"}]}} | sysctls[0].name: Invalid value
Pod | metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: x}} | must be a 32bit integer
StatefulSet | spec: {volumeClaimTemplates: [{metadata: {name: d}}]} | spec.accessModes: Required value
StatefulSet | spec: {updateStrategy: {type: Recreate}} | must be 'RollingUpdate' or 'OnDelete'
StatefulSet | spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 0}}} | Invalid value: 0: cannot be 0
StatefulSet | spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 101%}}} | must not be greater than 100%
Pod | spec: {shareProcessNamespace: true, hostPID: true} | spec.shareProcessNamespace: Invalid value: true
Deployment | spec: {template: {spec: {volumes: [{name: v, image: {}}]}}} | image.reference: Required value
HorizontalPodAutoscaler | spec: {minReplicas: 0} | at least one Object or External metric
HorizontalPodAutoscaler | spec: {minReplicas: -1} | must be greater than or equal to 0
ResourceClaim | spec: {devices: {requests: [{name: r}, {name: r}]}} | requests[1]: Duplicate value: {"name":"r"}
ResourceClaim | spec: {devices: {constraints: [{matchAttribute: a/b, distinctAttribute: c}]}} | distinctAttribute: Inv
ResourceClaim | spec: {devices: {constraints: [{matchAttribute: GPU.example/b}]}} | prefix: a lowercase RFC 1123
ResourceClaim | spec: {devices: {constraints: [{matchAttribute: /b}]}} | "": prefix must not be empty
ResourceClaim | spec: {devices: {constraints: [{distinctAttribute: a/}]}} | "": name must not be empty
DeviceClass | spec: {extendedResourceName: gpu} | a name must be a domain-prefixed path
DeviceClass | spec: {config: [{opaque: {driver: a_b, parameters: {}}}]} | "a_b": an RFC 1123 subdomain must consist of
ResourceSlice | spec: {devices: [{name: d, attributes: {a: {}}}]} | must specify one of: `int`, `bool`, `string`
PriorityLevelConfiguration | spec: {exempt: {}} | spec.exempt: Forbidden
PriorityLevelConfiguration | spec: {limited: {limitResponse: {type: Queue}}} | limitResponse.queuing: Required value
Job | spec: {selector: {matchLabels: {a: b}}} | `selector` not auto-generated
Job | spec: {backoffLimitPerIndex: 1} | requires indexed completion mode
CronJob | spec: {timeZone: Local} | spec.timeZone: Invalid value
HorizontalPodAutoscaler | spec: {metrics: [{type: Pods}]} | spec.metrics[0].pods: Required value
Service | spec: {type: Nodeport} | spec.type: Unsupported value: "Nodeport"
Service | spec: {ipFamilyPolicy: RequireDualStack} | not configured for dual-stack
EndpointSlice | endpoints: [{addresses: [web]}] | endpoints[0].addresses[0]: Invalid value: "web"
NetworkPolicy | spec: {ingress: [{ports: [{port: 90, endPort: 80}]}]} | must be greater than or equal to `port`
ServiceCIDR | spec: {cidrs: [192.0.2.0/25, 192.0.2.128/25]} | no more than one IP for each IP family
ServiceCIDR | spec: {cidrs: ["2001:DB8::/64"]} | must be in canonical form ("2001:db8::/64")
Node | spec: {taints: [{key: a, effect: Never}]} | taints[0].effect: Unsupported value
LimitRange | spec: {limits: [{type: Pod, min: {cpu: 2}, max: {cpu: 1}}]} | min value 2 is greater than max value 1
ResourceQuota | spec: {scopes: [BestEffort, NotBestEffort]} | conflicting scopes
Event | involvedObject: {namespace: other} | does not match event.namespace
PersistentVolume | spec: {hostPath: null, local: {path: /d}} | Local volume requires node affinity
PersistentVolumeClaim | spec: {accessModes: [ReadWriteOncePod, ReadOnlyMany]} | may not use ReadWriteOncePod with other
StorageClass | reclaimPolicy: Recycle | reclaimPolicy: Unsupported value
CSIDriver | spec: {fsGroupPolicy: All} | spec.fsGroupPolicy: Unsupported value
RuntimeClass | handler: A_b | handler: Invalid value
PriorityClass | value: 2000000000 | maximum allowed value of a user defined priority
Role | rules: [{verbs: [get], nonResourceURLs: [/x]}] | namespaced rules cannot apply to non-resource URLs
ResourceClaim | spec: {devices: {requests: [{name: r}]}} | exactly one of `exactly` or `firstAvailable` is required
DeviceClass | spec: {selectors: [{cel: {expression: gpu}}]} | undeclared reference to 'gpu'
ResourceSlice | spec: {allNodes: true} | exactly one of
FlowSchema | spec: {matchingPrecedence: 1} | only the schema named 'exempt'
FlowSchema | spec: {rules: [{subjects: [{kind: User}]}]} | user is required when subject kind is 'User'
FlowSchema | spec: {rules: [{nonResourceRules: [{nonResourceURLs: [/a*]}]}]} | wildcard can only do suffix matching
FlowSchema | spec: {rules: [{resourceRules: [{verbs: ["*", get]}]}]} | must not specify other verbs
PriorityLevelConfiguration | spec: {type: Exempt} | must be 'Exempt' if and only if
PriorityLevelConfiguration | spec: {limited: {limitResponse: {type: Queue, queuing: {queues: 2}}}} | than queues (2)
"""
INVALID_UPDATES = """
StatefulSet | spec: {serviceName: other} | spec.serviceName: Invalid value: "other": field is immutable
Job | spec: {completionMode: Indexed} | spec.completionMode: Invalid value: "Indexed": field is immutable
Service | spec: {clusterIP: None} | may not change once set
EndpointSlice | {addressType: FQDN, endpoints: []} | addressType: Invalid value: null: field is immutable
ServiceCIDR | spec: {cidrs: [192.0.2.0/25]} | spec.cidrs[0]: Invalid value: "192.0.2.0/25": field is immutable
ResourceQuota | spec: {scopes: [BestEffort]} | field is immutable
Event | involvedObject: {namespace: other} | does not match event.namespace
PersistentVolume | spec: {hostPath: {path: /e}} | spec.persistentvolumesource is immutable after creation
PersistentVolumeClaim | spec: {accessModes: [ReadOnlyMany]} | spec is immutable after creation
StorageClass | provisioner: a.example/c | provisioner: Invalid value: null: field is immutable
CSIDriver | spec: {attachRequired: false} | field is immutable
RuntimeClass | handler: crun | handler: Invalid value: null: field is immutable
PriorityClass | value: 2 | may not be changed in an update
ResourceClaim | spec: {devices: {requests: []}} | spec: Invalid value: null: field is immutable
ResourceSlice | spec: {driver: b.example} | field is immutable
"""
VALID_UPDATES = """
StatefulSet | spec: {replicas: 2, minReadySeconds: 1}
StatefulSet | spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 50%}}}
Deployment | spec: {template: {spec: {securityContext: {seLinuxChangePolicy: MountOption}}}}
CSIDriver | spec: {preventPodSchedulingIfMissing: true}
Job | spec: {parallelism: 2, suspend: true}
Service | spec: {type: NodePort}
ServiceCIDR | spec: {cidrs: [192.0.2.0/24, "2001:db8::/64"]}
Node | spec: {podCIDR: 192.0.2.0/24}
PersistentVolume | spec: {capacity: {storage: 2Gi}}
StorageClass | allowVolumeExpansion: true
Lease | metadata: {finalizers: [plain]}
"""
INVALID_WORKLOAD_AND_INGRESS_STATUSES = """
Deployment | readyReplicas: 1 | status.readyReplicas: Invalid value: 1: cannot be greater than status.replicas
ReplicaSet | {replicas: 1, availableReplicas: 1} | cannot be greater than readyReplicas
StatefulSet | currentReplicas: 1 | cannot be greater than status.replicas
DaemonSet | numberReady: -1 | must be greater than or equal to 0
HorizontalPodAutoscaler | conditions: [{type: A, status: "True", observedGeneration: -1}] | greater than or equal to 0
HorizontalPodAutoscaler | desiredReplicas: -1 | must be greater than or equal to 0
PodDisruptionBudget | disruptionsAllowed: -1 | must be greater than or equal to 0
Ingress | loadBalancer: {ingress: [{ip: localhost}]} | must be a valid IP address
Ingress | loadBalancer: {ingress: [{hostname: 192.0.2.1}]} | must be a DNS name, not an IP address
"""


# Kind | a merge patch that sets a field whose feature gate is off | the name of that field.
DISABLED_FIELDS = """
Pod | spec: {volumes: [{name: v, emptyDir: {mode: 448}}]} | mode
Job | spec: {scheduling: {schedulingPolicy: {basic: {}}}} | scheduling
CronJob | spec: {jobTemplate: {spec: {scheduling: {}}}} | scheduling
Node | spec: {podPreemptionPolicy: {disableResizePreemption: [a]}} | podPreemptionPolicy
ResourceSlice | spec: {partitionTypeAttribute: a.example/type} | partitionTypeAttribute
ResourceSlice | spec: {skipNodeOperations: ["*"]} | skipNodeOperations
ResourceSlice | spec: {devices: [{name: d, nodeAllocatableResources: {cpu: {}}}]} | nodeAllocatableResources
"""
DISABLED_STATUS_FIELDS = """
Pod | volumeHealth | [{name: v}]
Pod | nodeAllocatableResourceClaimStatuses | [{resourceClaimName: a}]
PersistentVolumeClaim | healthStatus | {healthConditions: [{status: Degraded, reason: Slow}]}
"""


def rows(table: str) -> list[list[str]]:
    return [line.split(" | ") for line in table.strip().splitlines()]


async def create(api: Any, kind: str, change: str = "{}") -> Object:
    obj = apply_merge_patch({"metadata": {"name": "x"}, **VALID[kind]}, yaml.safe_load(change))
    return dict((await api.create(RESOURCE_OF[kind], obj)).object)


@pytest.mark.parametrize(("kind", "change", "words"), rows(INVALID_CREATES))
async def test_invalid_create_is_rejected(sim: Simulation, boot: Any, kind: str, change: str, words: str) -> None:
    async with boot(sim) as api:
        await api.account()
        with pytest.raises(InvalidError) as caught:
            await create(api, kind, change)
        assert words in str(caught.value)
        await create(api, kind)


@pytest.mark.parametrize(
    ("kind", "spec", "only_error"),
    [
        ("ResourceSlice", {"devices": [{"name": "d", "attributes": {"a": {"string": "é" * 33}}}]}, "than 64 bytes"),
        ("DeviceClass", {"selectors": [{"cel": {"expression": f"'{'é' * 6000}' == ''"}}]}, "than 10240 bytes"),
        ("ResourceSlice", {"devices": [{"name": "d"}] * 129}, "must have at most 128 items"),
    ],
)
async def test_the_size_limits_of_devices(sim: Simulation, boot: Any, kind: str, spec: Object, only_error: str) -> None:
    async with boot(sim) as api:
        with pytest.raises(InvalidError, match=f"{only_error}$"):
            await create(api, kind, yaml.safe_dump({"spec": spec}))


@pytest.mark.parametrize(("kind", "change", "words"), rows(INVALID_UPDATES))
async def test_invalid_update_is_rejected(sim: Simulation, boot: Any, kind: str, change: str, words: str) -> None:
    async with boot(sim) as api:
        await create(api, kind)
        with pytest.raises(InvalidError) as caught:
            await api.patch(RESOURCE_OF[kind], "x", yaml.safe_load(change))
        assert words in str(caught.value)


@pytest.mark.parametrize(("kind", "change"), rows(VALID_UPDATES))
async def test_mutable_field_can_change(sim: Simulation, boot: Any, kind: str, change: str) -> None:
    async with boot(sim) as api:
        old = await create(api, kind)
        assert (await api.patch(RESOURCE_OF[kind], "x", yaml.safe_load(change))).object != old


@pytest.mark.parametrize(("kind", "status", "words"), rows(INVALID_WORKLOAD_AND_INGRESS_STATUSES))
async def test_impossible_status_is_rejected(sim: Simulation, boot: Any, kind: str, status: str, words: str) -> None:
    async with boot(sim) as api:
        await create(api, kind)
        with pytest.raises(InvalidError, match=words):
            await api.patch(RESOURCE_OF[kind], "x", {"status": yaml.safe_load(status)}, subresource="status")


async def test_only_some_kinds_ignore_labels_in_a_status_update(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        for kind in ("Deployment", "ReplicaSet", "ServiceCIDR", "ResourceClaim"):
            await create(api, kind)
            stored = await api.patch(RESOURCE_OF[kind], "x", {"metadata": {"labels": {"a": "b"}}}, subresource="status")
            assert ("labels" in stored.object["metadata"]) == (kind == "ReplicaSet")


async def test_the_collision_count_cannot_decrease(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await create(api, "Deployment")
        await api.patch(RESOURCE_OF["Deployment"], "x", {"status": {"collisionCount": 1}}, subresource="status")
        with pytest.raises(InvalidError, match="cannot be decremented"):
            await api.patch(RESOURCE_OF["Deployment"], "x", {"status": {"collisionCount": 0}}, subresource="status")


async def test_the_first_apply_of_a_status_conflicts_with_untracked_values(sim: Simulation, boot: Any) -> None:
    nodes = RESOURCE_OF["Node"]
    applied = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "x"}, "status": {"capacity": {"cpu": "2"}}}
    async with boot(sim) as api:
        await create(api, "Node", "status: {capacity: {cpu: 1}}")
        request = Request(
            "patch", nodes, "", "x", "status", applied, APPLY_PATCH, Options(field_manager="a"), api.credential
        )
        with pytest.raises(ApiError, match="before-first-apply"):
            await api.server.handle(request)


async def test_removed_status_is_stored_with_its_zero_values(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await create(api, "ReplicaSet")
        stored = await api.patch(RESOURCE_OF["ReplicaSet"], "x", {"status": None}, subresource="status")
        assert stored.object["status"] == {"replicas": 0}


async def test_another_spelling_of_a_quantity_is_not_a_new_generation(sim: Simulation, boot: Any) -> None:
    change = "spec: {template: {spec: {volumes: [{name: v, emptyDir: {sizeLimit: 1Ki}}]}}}"
    async with boot(sim) as api:
        for kind in ("Job", "DaemonSet"):
            old = await create(api, kind, change)
            stored = await api.patch(RESOURCE_OF[kind], "x", yaml.safe_load(change.replace("1Ki", "1024")))
            assert stored.object["metadata"]["generation"] == 1
            assert stored.object["metadata"].get("annotations") == old["metadata"].get("annotations")


async def test_deleting_a_job_without_a_propagation_policy_orphans_its_pods(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await create(api, "Job")
        response = await api.delete(JOBS, "x")
        assert response.stored.object["metadata"]["finalizers"] == ["orphan"]
        assert response.warnings[0].startswith("child pods are preserved by default")
        response = await api.delete(JOBS, "x", {"propagationPolicy": "Background"})
        assert response.stored is None
        assert not response.warnings


async def test_jobs_can_be_selected_by_their_succeeded_pods(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await create(api, "Job")
        assert (await api.list(JOBS, field_selector="status.successful=0")).items
        await api.patch(JOBS, "x", {"status": {"succeeded": 1}}, subresource="status")
        assert not (await api.list(JOBS, field_selector="status.successful=0")).items
        assert (await api.list(JOBS, field_selector="status.successful=1")).items


async def test_deprecated_node_label_in_a_storage_capacity_has_a_warning(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        obj = await create(api, "CSIStorageCapacity", "nodeTopology: {matchLabels: {beta.kubernetes.io/os: linux}}")
        response = await api.call("update", RESOURCE_OF["CSIStorageCapacity"], "x", obj)
        assert response.warnings[0].startswith("nodeTopology.matchLabels.beta.kubernetes.io/os: deprecated")


async def test_headless_service_without_selector_is_dual_stack(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        spec = (await create(api, "Service", "spec: {clusterIP: None}"))["spec"]
        assert (spec["ipFamilyPolicy"], spec["ipFamilies"]) == ("RequireDualStack", ["IPv4", "IPv6"])


async def test_tcp_and_udp_ports_with_one_number_share_a_node_port(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        change = "spec: {type: NodePort, ports: [{name: t, port: 53}, {name: u, port: 53, protocol: UDP}]}"
        tcp, udp = (await create(api, "Service", change))["spec"]["ports"]
        assert tcp["nodePort"] == udp["nodePort"]


async def test_dry_run_does_not_keep_a_node_port(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        service = {"metadata": {"name": "x"}, "spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30080}]}}
        await api.create(SERVICES, service, dry_run=True)
        await api.create(SERVICES, service)


CORE_OBJECTS = yaml.safe_load("""
pods: &pod {spec: {restartPolicy: Never, containers: [{name: c, image: i}, {name: d, image: i}]}}
podtemplates: {template: *pod}
services: {spec: {type: LoadBalancer, ports: [{port: 80, nodePort: 30001}]}}
persistentvolumeclaims: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
persistentvolumes: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /d}}}
events: {eventTime: "2026-01-01T00:00:00.000000Z", type: Normal, reportingController: a, reportingInstance: a,
  action: a, reason: a}
""")
# Resource | a change to the valid object | merge patches | part of the last error, or of the object and its table row.
CORE_WRITES = """
pods | {} | status: {containerStatuses: [{name: c, state: {terminated: {reason: Completed}}},
    {name: d, state: {terminated: {exitCode: 1, reason: Error}}}]} | '0/2', 'Error'
pods | {} | status: {podIP: 192.0.2.1} | 'podIPs': [{'ip': '192.0.2.1'}]
pods | {} | status: {podIPs: [{ip: 192.0.2.1}]} | 'podIP': '192.0.2.1'
pods | {} | status: {podIP: x} | status.podIPs[0]: Invalid value: "x"
pods | {} | status: {hostIPs: [{ip: 192.0.2.1}]} | must be equal to `hostIP`
pods | {} | status: {observedGeneration: 1} | status: {observedGeneration: null} | 'observedGeneration': 1
pods | {} | status: {conditions: [{type: A, observedGeneration: 1}, {type: A, observedGeneration: 2}]}
    | status: {conditions: [{type: A}, {type: A}]} | 'observedGeneration': 1
pods | {} | status: {conditions: [{type: a b, status: "True"}]} | status.conditions[0].Type: Invalid value
pods | spec: {nodeName: a} | status: {nominatedNodeName: b} | already bound to a node
pods | {} | status: {containerStatuses: [{name: c, state: {terminated: {exitCode: 1}}}]}
    | status: {containerStatuses: [{name: c, state: {running: {}}}]} | may not be transitioned to non-terminated state
pods | spec: {containers: [{name: c, image: "i:latest@sha256:abc"}]} | IfNotPresent
podtemplates | {} | template: {metadata: {labels: {a: b}}} | 'generation': 2
nodes | {} | status: {capacity: {cpu: 4}} | 'allocatable': {'cpu': '4'}
nodes | {} | status: {capacity: {example.com/dongle: 1.5}} | must be an integer
namespaces | {} | status: {phase: Terminating} | may only be 'Active'
secrets | {type: kubernetes.io/dockercfg, stringData: {.dockercfg: '"a"'}} | cannot unmarshal string
secrets | {type: kubernetes.io/service-account-token, metadata: {annotations: {kubernetes.io/service-account.name: a}}}
    | metadata: {annotations: null} | Required value
persistentvolumeclaims | spec: {volumeName: v} | 'Pending', 'v', '0'
persistentvolumeclaims | {} | spec: {resources: {requests: {storage: "1073741824"}}} | 'storage': '1073741824'
persistentvolumeclaims | {} | status: null | 'phase': 'Pending'
persistentvolumes | {} | status: {phase: null} | 'phase': 'Pending'
persistentvolumes | spec: {claimRef: {}} | 'Pending', '/'
limitranges | spec: {limits: []} | 'limits': None
resourcequotas | {} | status: {hard: {limitsa.example/b: 1}} | 'limitsa.example/b: 0/1', ''
nodes | {} | status: {addresses: [{type: Hostname, address: a}, {type: Hostname, address: a}]} | Duplicate value
services | {} | status: {loadBalancer: {ingress: [{}]}} | <pending>
events | type: Error | has invalid value: Error
events | eventTime: null | eventTime: Required value
events | {} | note: b | message: Invalid value: "b": field is immutable
events | {} | series: {count: 2, lastObservedTime: "2026-01-01T00:00:00.000000Z"} | 'count': 2
services | spec: {ports: [{name: a, port: 80, nodePort: 30001}, {name: b, port: 81, nodePort: 30001}]}
    | provided port is already allocated
services | spec: {ports: [{name: a, port: 53, nodePort: 30001}, {name: b, port: 53, protocol: UDP}]}
    | spec: {ports: [{name: a, port: 53}, {name: b, port: 53, protocol: UDP}]} | 53:30001/TCP,53:30001/UDP
services | {} | spec: {externalTrafficPolicy: Local, healthCheckNodePort: 30001} | provided port is already allocated
services | {} | status: {loadBalancer: {ingress: [{ip: a.example}]}} | must be a valid IP address
services | {} | status: {loadBalancer: {ingress: [{hostname: 192.0.2.1}]}} | must be a DNS name
services | spec: {type: ClusterIP, ports: [], clusterIP: None, ipFamilyPolicy: PreferDualStack}
    | spec: {selector: {a: b}} | 'a=b'
"""


@pytest.mark.parametrize("row", CORE_WRITES.replace("\n    ", " ").strip().splitlines())
async def test_a_write_has_the_result_of_a_real_api_server(sim: Simulation, boot: Any, row: str) -> None:
    plural, change, *patches, expected = row.split(" | ")
    resource = BY_PLURAL["events.k8s.io/v1" if plural == "events" else "v1", plural]
    namespace = "default" if resource.namespaced else ""
    obj = apply_merge_patch({"metadata": {"name": "x"}, **CORE_OBJECTS.get(plural, {})}, yaml.safe_load(change))
    async with boot(sim) as api:
        await api.account()
        requests = [Request("create", resource, namespace, body=obj, credential=api.credential)]
        for patch in map(yaml.safe_load, patches):
            part = "status" if "status" in patch else ""
            requests.append(
                Request("patch", resource, namespace, "x", part, patch, MERGE_PATCH, credential=api.credential)
            )
        *earlier, last = map(to_storage_version, requests) if resource.stored_as else requests
        for request in earlier:
            await api.server.handle(request)
        try:
            obj = (await api.server.handle(last)).stored.object
            result = f"{obj} {printer_for(last.resource).cells(obj, 0)}"
        except ApiError as error:
            result = str(error)
    assert expected in result


async def test_a_terminating_namespace_has_no_grace_period_and_valid_finalizers(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(NAMESPACES, {"metadata": {"name": "x", "finalizers": ["a.example/b"]}})
        deleted = (await api.delete(NAMESPACES, "x")).stored.object
        assert "deletionGracePeriodSeconds" not in deleted["metadata"]
        with pytest.raises(ApiError, match="neither a standard finalizer name"):
            await api.update(NAMESPACES, {**deleted, "spec": {"finalizers": ["bad"]}}, subresource="finalize")


def test_a_tls_key_must_belong_to_its_certificate() -> None:
    now = datetime(2026, 1, 1, tzinfo=UTC)
    certificate, key = (text.encode() for text in make_certificate("1", "a", now=now))
    other = make_certificate("2", "a", now=now).key
    assert key_pair_error(certificate, key) == ""
    assert key_pair_error(certificate.replace(b"\n", b"\r\n"), key) == ""
    assert key_pair_error(certificate, other.encode()) == "tls: private key does not match public key"
    assert key_pair_error(key, certificate).endswith("PEM inputs may have been switched")
    assert "found a certificate rather than a key" in key_pair_error(certificate, certificate)


async def test_the_size_of_a_pending_pvc_can_be_respelled_but_not_changed(sim: Simulation, boot: Any) -> None:
    def claim(size: str) -> Object:
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
        return {"metadata": {"name": "a"}, "spec": spec}

    claims = RESOURCE_OF["PersistentVolumeClaim"]
    async with boot(sim) as api:
        await api.create(claims, claim("1Gi"))
        await api.patch(claims, "a", claim("1073741824"))
        with pytest.raises(InvalidError, match="spec is immutable"):
            await api.patch(claims, "a", claim("2Gi"))


@pytest.mark.parametrize("kind", ["FlowSchema", "PriorityLevelConfiguration", "ValidatingAdmissionPolicy"])
async def test_a_status_update_does_not_change_the_labels(sim: Simulation, boot: Any, kind: str) -> None:
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    policy = {"spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true"}]}}
    resource = RESOURCE_OF[kind]
    patch = {"metadata": {"labels": {"a": "b"}}}
    async with boot(sim) as api:
        created = await api.create(resource, {"metadata": {"name": "x"}, **VALID.get(kind, policy)})
        assert not (await api.patch(resource, "x", patch, subresource="status")).metadata.labels
        assert (await api.patch(resource, "x", patch)).metadata.labels == {"a": "b"}
        assert created.object["status"] == {}


@pytest.mark.parametrize(("kind", "change", "name"), rows(DISABLED_FIELDS))
async def test_a_disabled_field_is_dropped(sim: Simulation, boot: Any, kind: str, change: str, name: str) -> None:
    async with boot(sim) as api:
        await api.account()
        assert f"'{name}'" not in str((await create(api, kind, change))["spec"])


@pytest.mark.parametrize(("kind", "name", "value"), rows(DISABLED_STATUS_FIELDS))
async def test_a_disabled_status_field_is_dropped(sim: Simulation, boot: Any, kind: str, name: str, value: str) -> None:
    async with boot(sim) as api:
        await api.account()
        created = await create(api, kind)
        patch = {"status": {name: yaml.safe_load(value)}}
        patched = await api.patch(RESOURCE_OF[kind], "x", patch, subresource="status")
        assert patched.object["status"] == created["status"]


@pytest.mark.parametrize(("provider", "change"), [("b", "modified"), (None, "cleared")])
async def test_the_provider_id_can_be_set_only_once(sim: Simulation, boot: Any, provider: Any, change: str) -> None:
    async with boot(sim) as api:
        await create(api, "Node")
        await api.patch(RESOURCE_OF["Node"], "x", {"spec": {"providerID": "a"}})
        with pytest.raises(InvalidError, match=f"providerID: Invalid value: null: field cannot be {change} once set"):
            await api.patch(RESOURCE_OF["Node"], "x", {"spec": {"providerID": provider}})


async def store_without(api: Any, kind: str, path: str) -> Object:
    """Creates an object, and removes a field from its value in etcd. Returns the object as it was created."""
    created = await create(api, kind)
    *parents, name = path.split(".")
    stored = with_fields(with_fields(created, {name: None}, *parents), {"resourceVersion": None}, "metadata")
    resource = RESOURCE_OF[kind]
    key = etcd_prefix(resource) + ("default/x" if resource.namespaced else "x")
    await api.etcd.put(PutRequest(key.encode(), json_codec.dumps(stored)))
    return created


@pytest.mark.parametrize(
    ("kind", "path"),
    [
        ("StatefulSet", "spec.updateStrategy.rollingUpdate.maxUnavailable"),
        ("CSIDriver", "spec.preventPodSchedulingIfMissing"),
    ],
)
async def test_a_default_that_a_stored_object_lacks_is_set_on_reading_and_is_not_a_change(
    sim: Simulation, boot: Any, kind: str, path: str
) -> None:
    async with boot(sim) as api:
        created = await store_without(api, kind, path)
        read = (await api.get(RESOURCE_OF[kind], "x")).object
        assert read["spec"] == created["spec"]
        body = {"metadata": {"name": "x", "resourceVersion": read["metadata"]["resourceVersion"]}, **VALID[kind]}
        updated = (await api.update(RESOURCE_OF[kind], body)).object
        assert updated["metadata"].get("generation") == created["metadata"].get("generation")


async def test_a_stored_hpa_without_a_generation_gets_one_when_its_spec_changes(sim: Simulation, boot: Any) -> None:
    resource = RESOURCE_OF["HorizontalPodAutoscaler"]
    async with boot(sim) as api:
        await store_without(api, resource.kind, "metadata.generation")
        labeled = await api.patch(resource, "x", {"metadata": {"labels": {"a": "b"}}})
        assert "generation" not in labeled.object["metadata"]
        assert (await api.patch(resource, "x", {"spec": {"maxReplicas": 3}})).object["metadata"]["generation"] == 1
