"""An error in the test's own code is no counterexample, but a missing object or field is one."""

import pytest

from kubesim.api.errors import ApiError
from kubesim.api.stored import Stored
from kubesim.kubectl import KubectlError
from kubesim.testing.test_run.errors import is_counterexample, is_raised_in_kubesim
from kubesim.testing.test_run.own_errors import is_error_in_test, is_mistyped_command

POD = Stored(1, {"metadata": {"name": "web", "labels": {}}, "spec": {"containers": [{}]}, "status": {}})
STATUS = POD.object["status"]
NOTHING = {}
status = STATUS
conditions = containers = {}  # By their types and names.


class EmptyCluster:
    def get(self, kind, key):
        return NOTHING.get((kind, key))


def report():
    raise TypeError("the data is lost")


def error_of(action):
    try:
        action()
    except Exception as error:
        return error
    raise AssertionError("it does not fail")


@pytest.mark.parametrize(
    "action",
    [
        lambda: POD["spec"],
        lambda: EmptyCluster().get("pods", "web")["spec"],
        lambda: POD.spec,
        lambda: undefined,  # noqa: F821
        lambda: POD.object["status"]["phse"],
        lambda: POD.object["phase"],
        lambda: POD.object["spec"]["containers"][0]["nodeName"],
        lambda: STATUS["ready_replicas"],
        lambda: status["Phase"],
        lambda: NOTHING.get("action")(),
        lambda: len(3),
        lambda: "3" + 1,
        lambda: int("three"),
    ],
)
def test_an_error_on_every_cluster_is_the_tests_own(action):
    assert is_error_in_test(error_of(action))


@pytest.mark.parametrize(
    "action",
    [
        lambda: list(NOTHING)[0],  # noqa: RUF015
        lambda: max(NOTHING),
        lambda: EmptyCluster().get("pods", "web").object,
        lambda: STATUS.get("readyReplicas") >= 1,
        lambda: STATUS.get("conditions")[0],
        lambda: POD.object["spec"]["nodeName"],
        lambda: POD.object["spec"]["containers"][0]["ports"],
        lambda: POD.object["metadata"]["labels"]["tier"],
        lambda: STATUS["podIP"],
        lambda: NOTHING["node-1"],
        lambda: NOTHING["web"],
        lambda: conditions["Ready"],
        lambda: containers["sidecar"],
        lambda: POD.object["metadata"].get("annotations", {})["team"],
        lambda: int(STATUS.get("readyReplicas")),
        lambda: "http://" + STATUS.get("podIP"),
        lambda: NOTHING[POD.name],
        report,
    ],
)
def test_a_missing_object_or_field_is_a_finding(action):
    assert not is_error_in_test(error_of(action))


@pytest.mark.parametrize("schema", [{"properties": {"pages": {}}}, {"x-kubernetes-preserve-unknown-fields": True}])
def test_a_definition_adds_its_fields(schema):
    definition = {"spec": {"versions": [{"schema": {"openAPIV3Schema": {"properties": {"status": schema}}}}]}}
    error = error_of(lambda: POD.object["status"]["pages"])
    assert is_error_in_test(error)
    assert not is_error_in_test(error, [definition])


async def test_a_mistyped_command_is_the_tests_own_error_but_a_refused_one_is_not(cluster):
    commands = {"scael deployment/web": True, "get pods --wide": True, "get pdos": True, "get pod absent": False}
    for kubectl in (cluster.kubectl, cluster.kubectl.run):
        for line, is_mistyped in commands.items():
            with pytest.raises((KubectlError, ApiError)) as failure:
                await kubectl(line)
            assert is_mistyped_command(failure.value) == is_mistyped, line


def test_a_subscript_of_a_stored_object_names_the_attribute_to_use():
    error = error_of(lambda: POD["status"])
    assert "stored.object['status']" in str(error)
    assert not is_raised_in_kubesim(error)
    assert not is_counterexample(error)
