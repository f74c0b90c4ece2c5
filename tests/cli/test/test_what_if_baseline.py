"""`kubesim what-if` does not report success for an application that was not running."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.cli.conftest import Call

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: app}
spec:
  title: An application
  cluster: {nodes: 2}
  until: 1s
  steps:
    - {at: 0s, kubectl: apply -f app.yaml}
"""
CONTAINER = {"name": "c", "image": "nginx"}
CRASHING = {"name": "c", "image": "busybox", "command": ["false"]}
SLOW_PROBE = {"httpGet": {"port": 80}, "initialDelaySeconds": 120}


def deployment(replicas: int = 1, **spec: Any) -> dict[str, Any]:
    pod_spec = {"containers": [CONTAINER], "nodeSelector": {"kubernetes.io/hostname": "node-2"}, **spec}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod_spec}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web"},
        "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template},
    }


def pod(**spec: Any) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {"containers": [CONTAINER], **spec}}


@pytest.fixture(autouse=True)
def _directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("scenario.yaml").write_text(SCENARIO)
    Path("pod.yaml").write_text(json.dumps(pod()))


def what_if(call: Call, application: dict[str, Any], question: str) -> Any:
    Path("app.yaml").write_text(json.dumps(application))
    return call("what-if", *question.split(), "--on", "scenario.yaml")


@pytest.mark.parametrize("question", ["drain node-1", "crash node-1 --for 1s", "scale deploy/web 0", "fit pod.yaml"])
def test_every_question_names_the_pods_that_were_pending(call: Call, question: str) -> None:
    application = deployment(nodeSelector={"disk": "ssd"})
    text = what_if(call, application, question)
    assert text.code == 1
    assert "were not running before the change" in text.out
    assert "Pending: No Node has the label disk=ssd" in text.out
    assert "recover" not in text.out
    data = what_if(call, application, f"{question} -o json")
    answer = json.loads(data.out)[0] if question.startswith("fit") else json.loads(data.out)
    assert (data.code, answer["ok"]) == (1, False)
    assert [each["pod"][:12] for each in answer["not_running"]] == ["default/web-"]


@pytest.mark.parametrize(
    ("application", "reason"),
    [
        (deployment(containers=[CRASHING]), "Container c of the Pod exited with code 1"),
        (
            deployment(containers=[{**CONTAINER, "readinessProbe": {"httpGet": {"port": 81}}}]),
            "the Pod listens on port 80",
        ),
        (deployment(serviceAccountName="absent"), 'serviceaccount "absent" not found'),
        (pod(containers=[CRASHING], restartPolicy="Never"), "Failed: Container c of the Pod exited with code 1"),
        (deployment(0), "inconclusive, because the application has no Pods"),
    ],
)
def test_the_reason_for_an_inconclusive_drain_is_reported(call: Call, application: dict[str, Any], reason: str) -> None:
    done = what_if(call, application, "drain node-1")
    assert done.code == 1
    assert reason in done.out


def test_a_slow_application_on_another_node_is_not_affected(call: Call) -> None:
    done = what_if(call, deployment(containers=[{**CONTAINER, "readinessProbe": SLOW_PROBE}]), "drain node-1")
    assert (done.code, done.out.splitlines()[-1]) == (0, "drain node-1: no Pod has to move")


def test_scaling_from_zero_is_evaluated(call: Call) -> None:
    assert what_if(call, deployment(0), "scale deploy/web 1").code == 0
    assert what_if(call, deployment(0), "scale deploy/web 0").code == 1


def test_a_pod_that_is_still_on_the_crashed_node_is_a_failure(call: Call) -> None:
    """No Pod is replaced before the eviction, but the application is down."""
    done = what_if(call, deployment(), "crash node-2 --for 1m")
    assert done.code == 1
    assert "still bound to the failed node after 60 s" in done.out


def test_max_fails_if_no_instance_fits(call: Call) -> None:
    Path("pod.yaml").write_text(json.dumps(pod(nodeSelector={"disk": "ssd"})))
    assert what_if(call, deployment(), "fit pod.yaml --max").code == 1
