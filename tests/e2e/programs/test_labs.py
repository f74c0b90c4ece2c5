"""A lab's solution is an ordinary program: it also runs in a separate process, against `kubesim start`."""

import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

SOLUTIONS = Path(__file__).parents[2] / "labs" / "solutions"
SCHEDULER = SOLUTIONS / "scheduler" / "reference" / "scheduler.py"
CONTROLLERS = (
    SOLUTIONS / "replicaset" / "reference" / "replicaset.py",
    SOLUTIONS / "node-controller" / "reference" / "node_controller.py",
)

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]


def test_the_reference_scheduler_runs_unchanged_on_a_served_cluster(served: Served) -> None:
    overrides = json.dumps({"spec": {"schedulerName": "my-scheduler"}})
    served.kubectl("run", "web", "--image=nginx", f"--overrides={overrides}")
    command = [sys.executable, "-u", str(SCHEDULER)]
    with subprocess.Popen(command, env=served.environment, stdout=subprocess.PIPE, text=True) as scheduler:
        try:
            served.kubectl("wait", "--for=condition=Ready", "pod/web", "--timeout=100s")
        finally:
            scheduler.terminate()
        output, _ = scheduler.communicate()
    node = served.kubectl("get", "pod", "web", "--output=jsonpath={.spec.nodeName}")
    assert f"selected {node} for web" in output


def test_the_reference_controllers_replace_the_built_in_ones_on_a_served_cluster(unstarted: Served) -> None:
    unstarted.kubesim("start", "--without", "replicaset-controller,node-lifecycle-controller")
    unstarted.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=2")
    assert "node.kubernetes.io/not-ready" in unstarted.kubectl("get", "nodes", "--output=jsonpath={..taints}")
    assert unstarted.kubectl("get", "pods", "--output=name") == ""

    with ExitStack() as stack:
        for path in CONTROLLERS:
            controller = stack.enter_context(subprocess.Popen([sys.executable, path], env=unstarted.environment))
            stack.callback(controller.terminate)
        unstarted.kubectl("rollout", "status", "deployment/web")

    assert len(unstarted.kubectl("get", "pods", "--output=name").split()) == 2
