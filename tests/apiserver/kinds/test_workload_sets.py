"""Validation of StatefulSets, DaemonSets and ControllerRevisions."""

from typing import Any

from kubesim.api.resources import CONTROLLER_REVISIONS, DAEMON_SETS, STATEFUL_SETS
from kubesim.api.services import TEMPLATE_GENERATION
from kubesim.api.stored import Object
from kubesim.apiserver.kinds.apps.controller_revision import ControllerRevisionStrategy
from kubesim.apiserver.kinds.apps.daemon_set import DaemonSetStrategy
from kubesim.apiserver.kinds.apps.stateful_set import StatefulSetStrategy

STATEFUL = StatefulSetStrategy(STATEFUL_SETS)
DAEMON = DaemonSetStrategy(DAEMON_SETS)


def workload(**spec: Any) -> Object:
    template = {
        "metadata": {"labels": {"app": "a"}},
        "spec": {
            "containers": [
                {"name": "c", "image": "i", "imagePullPolicy": "Always", "terminationMessagePolicy": "File"}
            ],
            "restartPolicy": "Always",
            "dnsPolicy": "ClusterFirst",
        },
    }
    whole = {
        "selector": {"matchLabels": {"app": "a"}},
        "template": template,
        "podManagementPolicy": "OrderedReady",
        "updateStrategy": {"type": "OnDelete"},
        **spec,
    }
    return {"metadata": {"name": "a", "namespace": "default"}, "spec": whole}


def said(problems: Any) -> list[str]:
    return [f"{problem.field}: {problem.message}" for problem in problems]


def test_each_changed_immutable_field_of_a_stateful_set_is_an_error() -> None:
    old = workload(serviceName="a", replicas=1)
    assert STATEFUL.validate_update(workload(serviceName="a", replicas=2), old) == []
    changed = workload(serviceName="b", replicas=1, podManagementPolicy="Parallel")
    assert said(STATEFUL.validate_update(changed, old)) == [
        'spec.serviceName: Invalid value: "b": field is immutable',
        'spec.podManagementPolicy: Invalid value: "Parallel": field is immutable',
    ]


def test_an_unknown_stateful_set_policy_is_rejected() -> None:
    obj = workload(podManagementPolicy="Later", updateStrategy={"type": "Never"})
    assert said(STATEFUL.validate(obj)) == [
        "spec.podManagementPolicy: Invalid value: \"Later\": must be 'OrderedReady' or 'Parallel'",
        'spec.updateStrategy: Invalid value: {"Type":"Never","RollingUpdate":null}: '
        "must be 'RollingUpdate' or 'OnDelete'",
    ]


def test_the_name_of_a_stateful_set_must_be_a_dns_label() -> None:
    """The name becomes part of the host names of its Pods, which cannot contain dots."""
    assert STATEFUL.validate_name("a.b") != ()
    assert STATEFUL.validate_name("a-b") == ()


def test_the_server_maintains_the_template_generation_of_a_daemon_set() -> None:
    old = workload()
    DAEMON.prepare_for_create(old)
    assert old["metadata"]["annotations"] == {TEMPLATE_GENERATION: "1"}
    same = workload()
    DAEMON.prepare_for_update(same, old)
    assert same["metadata"]["annotations"] == {TEMPLATE_GENERATION: "1"}
    other = workload(template={"metadata": {"labels": {"app": "a"}}, "spec": {"containers": []}})
    DAEMON.prepare_for_update(other, old)
    assert other["metadata"]["annotations"] == {TEMPLATE_GENERATION: "2"}


def test_a_daemon_set_needs_exactly_one_of_max_surge_and_max_unavailable() -> None:
    rolling = {"maxUnavailable": 0, "maxSurge": 0}
    obj = workload(updateStrategy={"type": "RollingUpdate", "rollingUpdate": rolling})
    path = "spec.updateStrategy.rollingUpdate"
    assert said(DAEMON.validate(obj)) == [f"{path}.maxUnavailable: Required value: cannot be 0 when maxSurge is 0"]
    obj["spec"]["updateStrategy"]["rollingUpdate"] = {"maxUnavailable": 1, "maxSurge": "10%"}
    words = "may not be set when maxUnavailable is non-zero"
    assert said(DAEMON.validate(obj)) == [f'{path}.maxSurge: Invalid value: "10%": {words}']


def test_the_data_of_a_controller_revision_is_immutable() -> None:
    strategy = ControllerRevisionStrategy(CONTROLLER_REVISIONS)
    old = {"metadata": {"name": "r"}, "data": {"a": 1}, "revision": 1}
    assert strategy.validate_update({**old, "revision": 2}, old) == []
    assert said(strategy.validate_update({**old, "data": {"a": 2}}, old)) == [
        'data: Invalid value: {"a":2}: field is immutable'
    ]
    new = {"metadata": {}, "revision": -1}
    assert said(strategy.validate(new) + strategy.validate_create(new)) == [
        "revision: Invalid value: -1: must be greater than or equal to 0",
        "data: Required value: data is mandatory",
    ]
