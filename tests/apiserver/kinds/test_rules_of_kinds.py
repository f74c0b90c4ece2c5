"""Validation of commonly hand-written kinds, with the messages of the real API server."""

from typing import Any

import pytest

from kubesim.api.resources import (
    CLUSTER_ROLE_BINDINGS,
    CRON_JOBS,
    ENDPOINTS,
    HORIZONTAL_POD_AUTOSCALERS,
    INGRESSES,
    IP_ADDRESSES,
    JOBS,
    NETWORK_POLICIES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    POD_DISRUPTION_BUDGETS,
    ROLE_BINDINGS,
    ROLES,
    SECRETS,
    STORAGE_CLASSES,
    Resource,
)
from kubesim.apiserver.kinds.batch.cron_job import validate_schedule_format
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.sim import run
from kubesim.sim.simulation import Simulation

POD = {
    "restartPolicy": "Never",
    "containers": [{"name": "c", "image": "i", "imagePullPolicy": "Always", "terminationMessagePolicy": "File"}],
    "dnsPolicy": "ClusterFirst",
}


def strategy(resource: Resource) -> Any:
    async def make() -> Any:
        return kind_of(resource).strategy.for_server(resource, Simulation())

    return run(make)


def problems(resource: Resource, **obj: Any) -> list[str]:
    return [str(p) for p in strategy(resource).validate({"metadata": {"name": "x"}, **obj})]


@pytest.mark.parametrize(
    ("resource", "obj", "words"),
    [
        (SECRETS, {"type": "kubernetes.io/tls"}, ["data[tls.crt]: Required value", "data[tls.key]: Required value"]),
        (PERSISTENT_VOLUME_CLAIMS, {"spec": {"accessModes": ["ReadWriteOnce"]}},
         ["spec.resources[storage]: Required value"]),
        (PERSISTENT_VOLUMES, {"spec": {"accessModes": ["ReadWriteOnce"]}},
         ["spec.capacity: Required value", 'spec.capacity: Unsupported value: null: supported values: "storage"',
          "spec: Required value: must specify a volume type"]),
        (STORAGE_CLASSES, {}, ["provisioner: Required value"]),
        (POD_DISRUPTION_BUDGETS, {"spec": {"minAvailable": 1, "maxUnavailable": 1}},
         ['spec: Invalid value: {"MinAvailable":1,"Selector":null,"MaxUnavailable":1,'
          '"UnhealthyPodEvictionPolicy":null}: '
          "minAvailable and maxUnavailable cannot be both set"]),
        (HORIZONTAL_POD_AUTOSCALERS, {"spec": {"minReplicas": 5, "maxReplicas": 2,
                                               "scaleTargetRef": {"kind": "D", "name": "d", "apiVersion": "apps/v1"}}},
         ["spec.maxReplicas: Invalid value: 2: must be greater than or equal to `minReplicas`"]),
        (INGRESSES, {"spec": {"rules": [{"http": {"paths": [{"path": "x", "pathType": "Prefix"}]}}]}},
         ['spec.rules[0].http.paths[0].path: Invalid value: "x": must be an absolute path',
          'spec.rules[0].http.paths[0].backend: Invalid value: "": resource or service backend is required']),
        (NETWORK_POLICIES, {"spec": {"policyTypes": ["Bad"]}},
         ['spec.policyTypes[0]: Unsupported value: "Bad": supported values: "Ingress", "Egress"']),
        (ROLES, {"rules": [{"verbs": ["get"], "apiGroups": [""]}]},
         ["rules[0].resources: Required value: resource rules must supply at least one resource"]),
        (ROLE_BINDINGS, {"roleRef": {"kind": "Role", "name": "r"}, "subjects": [{"kind": "User", "name": ""}]},
         ["subjects[0].name: Required value"]),
        (JOBS, {"spec": {"manualSelector": True, "selector": {},
                         "template": {"spec": {**POD, "restartPolicy": "Always"}}}},
         ['spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "Never"']),
        (CRON_JOBS, {"spec": {"schedule": "bad", "jobTemplate": {"spec": {"template": {"spec": POD}}}}},
         ['spec.schedule: Invalid value: "bad": expected exactly 5 fields, found 1: [bad]']),
    ],
    ids=lambda value: value.kind if isinstance(value, Resource) else "",
)  # fmt: skip
def test_an_invalid_object_is_rejected_with_the_upstream_message(
    resource: Resource, obj: dict[str, Any], words: list[str]
) -> None:
    found = problems(resource, **obj)
    assert [word for word in words if word not in found] == []
    assert len(found) == len(words)


def test_a_service_account_subject_needs_a_namespace_only_in_a_cluster_role_binding() -> None:
    binding = {
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"},
        "subjects": [{"kind": "ServiceAccount", "name": "robot"}],
    }
    assert problems(ROLE_BINDINGS, **binding) == []
    assert problems(CLUSTER_ROLE_BINDINGS, **binding) == ["subjects[0].namespace: Required value"]


@pytest.mark.parametrize("schedule", ["* * * * *", "*/5 0-6 1,15 jan MON", "@daily", "0 0 1 1 *", "@every 1h"])
def test_a_schedule_has_five_fields(schedule: str) -> None:
    assert validate_schedule_format(schedule) == []


@pytest.mark.parametrize(
    ("schedule", "words"),
    [
        ("60 * * * *", "end of range (60) above maximum (59): 60"),
        ("* * 0 * *", "beginning of range (0) below minimum (1): 0"),
        ("5-1 * * * *", "beginning of range (5) beyond end of range (1): 5-1"),
        ("*/0 * * * *", "step of range should be a positive number: */0"),
        ("a * * * *", 'failed to parse int from a: strconv.Atoi: parsing "a": invalid syntax'),
    ],
)
def test_an_invalid_schedule_is_explained(schedule: str, words: str) -> None:
    assert validate_schedule_format(schedule) == [words]


def test_a_job_selects_its_pods_by_its_own_uid() -> None:
    job: dict[str, Any] = {"metadata": {"name": "j", "uid": "u"}, "spec": {"template": {"spec": POD}}}
    strategy(JOBS).prepare_for_create(job)
    strategy(JOBS).canonicalize(job)
    assert job["spec"]["selector"] == {"matchLabels": {"batch.kubernetes.io/controller-uid": "u"}}
    assert job["metadata"]["labels"] == job["spec"]["template"]["metadata"]["labels"]
    assert job["metadata"]["labels"]["job-name"] == "j"


def test_string_data_of_a_secret_is_stored_as_base64_data() -> None:
    secret: dict[str, Any] = {"metadata": {"name": "s"}, "stringData": {"a": "b"}, "data": {"a": "eA=="}}
    secret = kind_of(SECRETS).with_defaults(secret)
    assert (secret["data"], secret["type"], "stringData" in secret) == ({"a": "Yg=="}, "Opaque", False)


def test_the_ingress_class_annotation_causes_a_deprecation_warning() -> None:
    ingress = {"metadata": {"name": "web", "annotations": {"kubernetes.io/ingress.class": "nginx"}}, "spec": {}}
    words = "annotation \"kubernetes.io/ingress.class\" is deprecated, please use 'spec.ingressClassName' instead"
    assert strategy(INGRESSES).warnings_on_create(ingress) == (words,)


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("10.0.0.7", ()),
        ("fe80::42:1dff:fe84:f9e2", ()),
        ("2001:DB8::1", ('must be in canonical form ("2001:db8::1")',)),
        ("10.0.0.07", ("must not have leading 0s",)),
        ("web", ("must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)",)),
    ],
)
def test_the_name_of_an_ip_address_must_be_a_canonical_ip(name: str, words: tuple[str, ...]) -> None:
    assert strategy(IP_ADDRESSES).validate_name(name) == words


def test_an_endpoints_update_validates_every_changed_address() -> None:
    old = {"subsets": [{"addresses": [{"ip": "10.0.0.1"}, {"ip": "10.0.0.2"}]}]}
    addresses = [{"ip": "10.0.0.1"}, {"ip": "10.0.0.2", "hostname": "A_"}, {"ip": "10.0.0.256"}, {"ip": "224.0.0.9"}]
    found = strategy(ENDPOINTS).validate_update({"subsets": [{"addresses": addresses}]}, old)
    fields = dict.fromkeys(problem.field.removeprefix("subsets[0].addresses") for problem in found)
    assert list(fields) == ["[1].hostname", "[2].ip", "[3].ip"]
