"""Tables: what `kubectl get` prints, as pure functions of an object and a moment."""

import gzip
import json
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.durations import DAY, HOUR, MINUTE, SECOND, YEAR, duration
from kubesim.api.resources import (
    CUSTOM_RESOURCE_DEFINITIONS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    EVENTS,
    INGRESS_CLASSES,
    INGRESSES,
    JOBS,
    NODES,
    PODS,
    RESOURCE_QUOTAS,
    ROLE_BINDINGS,
    SERVED,
    SERVICES,
    STORAGE_CLASSES,
    Resource,
)
from kubesim.api.stored import Stored
from kubesim.apiserver.http.table import printer_for
from kubesim.apiserver.http.versions import storage_resource
from kubesim.apiserver.kinds.autoscaling import SCALE_PRINTER
from kubesim.apiserver.kinds.builtin import KINDS
from kubesim.sim.clock import parse_timestamp_ns

NOW = parse_timestamp_ns("2024-01-13T09:01:40Z")
CREATED = "2024-01-13T09:00:00Z"


def cells(resource: Resource, **obj: Any) -> dict[str, Any]:
    """The row by column names."""
    metadata = {"name": "x", "creationTimestamp": CREATED, **obj.pop("metadata", {})}
    printer = printer_for(resource)
    row = printer.cells({"kind": resource.kind, "apiVersion": resource.api_version, "metadata": metadata, **obj}, NOW)
    assert len(row) == len(printer.columns)
    return dict(zip([column.name for column in printer.columns], row, strict=True))


@pytest.mark.parametrize(
    ("seconds", "text"),
    [
        (0, "0s"),
        (119, "119s"),
        (2 * MINUTE, "2m"),
        (2 * MINUTE + 5, "2m5s"),
        (10 * MINUTE + 5, "10m"),
        (3 * HOUR, "3h"),
        (7 * HOUR + 59 * MINUTE, "7h59m"),
        (47 * HOUR, "47h"),
        (7 * DAY + 3 * HOUR, "7d3h"),
        (8 * DAY + 3 * HOUR, "8d"),
        (2 * YEAR + DAY, "2y1d"),
        (9 * YEAR, "9y"),
        (-5, "<invalid>"),
        (-1, "0s"),
    ],
)
def test_an_age_has_two_units_where_the_larger_is_small(seconds: int, text: str) -> None:
    assert duration(seconds * SECOND) == text


@pytest.mark.parametrize("resource", SERVED, ids=lambda resource: resource.qualified)
def test_every_kind_can_be_printed_even_when_nearly_empty(resource: Resource) -> None:
    if resource.kind in ("Event", "PodTemplate") or "list" in resource.verbs:
        assert cells(resource)


def container(name: str, state: dict[str, Any], *, ready: bool = False, restarts: int = 0) -> dict[str, Any]:
    return {"name": name, "state": state, "ready": ready, "restartCount": restarts}


def pod(statuses: list[dict[str, Any]], phase: str = "Running", **more: Any) -> dict[str, Any]:
    spec = {"containers": [{"name": status["name"]} for status in statuses] or [{"name": "c"}], "nodeName": "n"}
    return cells(PODS, spec=spec, status={"phase": phase, "containerStatuses": statuses}, **more)


def test_the_status_column_of_a_pod_shows_its_most_specific_reason() -> None:
    running: dict[str, Any] = {"running": {"startedAt": CREATED}}
    assert pod([], "Pending")["Status"] == "Pending"
    row = pod([container("c", running, ready=True)])
    assert (row["Ready"], row["Status"], row["Restarts"], row["Age"]) == ("1/1", "Running", "0", "100s")
    waiting = {"waiting": {"reason": "CrashLoopBackOff"}}
    crashed = {**container("c", waiting, restarts=3), "lastState": {"terminated": {"finishedAt": CREATED}}}
    assert (pod([crashed])["Status"], pod([crashed])["Restarts"]) == ("CrashLoopBackOff", "3 (100s ago)")
    assert pod([container("c", {"terminated": {"exitCode": 3}})], "Failed")["Status"] == "ExitCode:3"
    completed = {"terminated": {"exitCode": 0, "reason": "Completed"}}
    assert pod([container("c", completed)], "Succeeded")["Status"] == "Completed"
    deleted = {"deletionTimestamp": CREATED}
    assert pod([container("c", running, ready=True)], metadata=deleted)["Status"] == "Terminating"


def test_the_status_column_shows_init_container_progress_first() -> None:
    spec = {"containers": [{"name": "c"}], "initContainers": [{"name": "i"}, {"name": "j"}]}
    status = {"phase": "Pending", "initContainerStatuses": [container("i", {"running": {}})]}
    assert cells(PODS, spec=spec, status=status)["Status"] == "Init:0/2"


def test_a_sidecar_counts_as_a_container() -> None:
    spec = {"containers": [{"name": "c"}], "initContainers": [{"name": "s", "restartPolicy": "Always"}]}
    running = container("s", {"running": {}}, ready=True) | {"started": True}
    statuses = {"initContainerStatuses": [running], "containerStatuses": [container("c", {"running": {}}, ready=True)]}
    row = cells(PODS, spec=spec, status={"phase": "Running", **statuses})
    assert (row["Ready"], row["Status"]) == ("2/2", "Running")


def test_common_kinds_have_their_expected_columns() -> None:
    node_status = {"conditions": [{"type": "Ready", "status": "True"}], "nodeInfo": {"kubeletVersion": "v1.36.2"}}
    row = cells(NODES, spec={"unschedulable": True}, status=node_status)
    assert (row["Status"], row["Roles"], row["Version"]) == ("Ready,SchedulingDisabled", "<none>", "v1.36.2")
    ports = [{"port": 80, "nodePort": 30080, "protocol": "TCP"}, {"port": 53, "protocol": "UDP"}]
    row = cells(SERVICES, spec={"type": "LoadBalancer", "clusterIP": "10.0.0.1", "ports": ports})
    assert (row["External-IP"], row["Port(s)"]) == ("<pending>", "80:30080/TCP,53/UDP")
    row = cells(DEPLOYMENTS, spec={"replicas": 3, "selector": {"matchLabels": {"a": "b"}}}, status={"readyReplicas": 1})
    assert (row["Ready"], row["Available"], row["Selector"]) == ("1/3", 0, "a=b")
    row = cells(JOBS, spec={"completions": 2}, status={"startTime": CREATED, "succeeded": 1})
    assert (row["Status"], row["Completions"], row["Duration"]) == ("Running", "1/2", "100s")
    hard, used = {"pods": "5", "limits.cpu": "1"}, {"pods": "2", "limits.cpu": "0"}
    row = cells(RESOURCE_QUOTAS, status={"hard": hard, "used": used})
    assert (row["Request"], row["Limit"]) == ("pods: 2/5", "limits.cpu: 0/1")
    row = cells(INGRESSES, spec={"rules": [{"host": f"h{n}"} for n in range(5)], "tls": [{}]})
    assert (row["Hosts"], row["Ports"]) == ("h0,h1,h2 + 2 more...", "80, 443")
    subjects = [{"kind": "User", "name": "joe"}, {"kind": "ServiceAccount", "name": "bob", "namespace": "n"}]
    row = cells(ROLE_BINDINGS, roleRef={"kind": "Role", "name": "r"}, subjects=subjects)
    assert (row["Role"], row["Users"], row["ServiceAccounts"]) == ("Role/r", "joe", "n/bob")
    annotations = {"ingressclass.kubernetes.io/is-default-class": "true"}
    assert cells(INGRESS_CLASSES, metadata={"annotations": annotations})["Name"] == "x (default)"
    about = {"kind": "Pod", "name": "p"}
    row = cells(EVENTS, involvedObject=about, lastTimestamp=CREATED, reason="Started", message="m\n", count=2)
    assert (row["Last Seen"], row["Object"], row["Message"], row["Count"]) == ("100s", "pod/p", "m", 2)


def test_a_scale_table_shows_desired_and_actual_replicas() -> None:
    scale = {"metadata": {"name": "web", "creationTimestamp": "2024-01-13T09:00:00Z"}, "spec": {"replicas": 3}}
    assert SCALE_PRINTER.cells(scale, parse_timestamp_ns("2024-01-13T09:00:05Z")) == ["web", 3, 0, "5s"]


def test_a_column_is_described_by_the_field_that_it_shows() -> None:
    definitions = {
        (kind, column["name"]): column["description"]
        for (_, kind), printer in ((key, kind.printer) for key, kind in KINDS.items())
        for column in printer.definitions()
    }
    assert definitions["Pod", "IP"].startswith("podIP address allocated to the pod.")
    assert definitions["Deployment", "Ready"] == "Number of the pod with ready state"
    assert definitions["ReplicaSet", "Age"].startswith("CreationTimestamp is a timestamp")


def test_a_job_that_is_deleted_is_terminating_unless_it_is_finished() -> None:
    suspended = {"conditions": [{"type": "Suspended", "status": "True"}]}
    assert cells(JOBS, spec={}, status=suspended)["Status"] == "Suspended"
    assert cells(JOBS, metadata={"deletionTimestamp": CREATED}, spec={}, status=suspended)["Status"] == "Terminating"
    complete = {"conditions": [{"type": "Complete", "status": "True"}]}
    assert cells(JOBS, metadata={"deletionTimestamp": CREATED}, spec={}, status=complete)["Status"] == "Complete"


def test_endpoints_without_ready_addresses_show_an_empty_cell() -> None:
    ports = [{"port": 80}]
    assert cells(ENDPOINTS)["Endpoints"] == "<none>"
    waiting = [{"notReadyAddresses": [{"ip": "10.0.0.1"}], "ports": ports}]
    assert cells(ENDPOINTS, subsets=waiting)["Endpoints"] == ""
    ready = [{"addresses": [{"ip": f"10.0.0.{i}"} for i in range(5)], "ports": ports}]
    assert cells(ENDPOINTS, subsets=ready)["Endpoints"] == "10.0.0.0:80,10.0.0.1:80,10.0.0.2:80 + 2 more..."


def test_the_columns_are_those_of_a_real_server() -> None:
    recorded = json.loads(gzip.decompress((Path(__file__).parents[2] / "golden/table-columns.json.gz").read_bytes()))
    printers = {f"{row.api_version} {row.plural}": printer_for(storage_resource(row)) for row in SERVED}
    assert {key: [list(column[:4]) for column in printers[key].columns] for key in recorded} == recorded


def test_ingress_rules_without_a_host_count_as_more_hosts() -> None:
    rules = [{"host": host} for host in "abc"]
    assert cells(INGRESSES, spec={"rules": [*rules, {}]})["Hosts"] == "a,b,c + 1 more..."
    assert cells(INGRESSES, spec={"rules": [{}, *rules]})["Hosts"] == "a,b,c"


def test_an_endpoint_port_without_a_number_or_name_is_unset() -> None:
    assert cells(ENDPOINT_SLICES, ports=[{"name": ""}])["Ports"] == "<unset>"


def test_only_the_newest_default_storage_class_is_marked_and_only_in_a_list() -> None:
    def storage_class(name: str, day: int, is_default: str) -> Stored:
        annotations = {"storageclass.kubernetes.io/is-default-class": is_default}
        created = f"2024-01-0{day}T00:00:00Z"
        return Stored(1, {"metadata": {"name": name, "creationTimestamp": created, "annotations": annotations}})

    classes = [storage_class(*row) for row in (("a", 1, "true"), ("b", 2, "true"), ("c", 2, "true"), ("d", 3, "false"))]
    printer = printer_for(STORAGE_CLASSES)
    assert [printer.for_list(classes).cells(each.object, NOW)[0] for each in classes] == ["a", "b (default)", "c", "d"]
    assert printer.cells(classes[1].object, NOW)[0] == "b"


def test_a_crd_shows_its_served_versions_in_alphabetical_order() -> None:
    versions = [{"name": "v2", "served": True}, {"name": "v1", "served": True, "storage": True}, {"name": "v0"}]
    names = {"kind": "Vase", "shortNames": ["va", "vs"]}
    spec = {"group": "example.com", "scope": "Cluster", "names": names, "versions": versions}
    status = {"conditions": [{"type": "Established", "status": "True"}]}
    row = cells(CUSTOM_RESOURCE_DEFINITIONS, spec=spec, status=status)
    assert list(row.values()) == ["x", "Cluster", "v1(storage),v2", CREATED, "example.com", "Vase", "va,vs", True]
