"""The real kube-controller-manager is a correct operator, so the fault search must find nothing in it."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from kubesim.testing.workloads import made, selected

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(7200), pytest.mark.full("searches")]

MANAGER = ["kube-controller-manager", "--kubeconfig={kubeconfig}", "--secure-port=0"]
ROLLOUT_CONTROLLERS = ",".join(
    f"{name}-controller"
    for name in ("deployment", "replicaset", "serviceaccount", "garbage-collector", "node-lifecycle")
)


def search(directory: Path, runs: int, *flags: str, workers: int = 1) -> Any:
    """Tests a rollout, and returns the coverage."""
    options = ["--without=controller-manager", "--nodes=1", f"--runs={runs}", f"--workers={workers}", "--output=json"]
    for image in ("nginx:1.27", "nginx:1.28"):
        deployment = made("apps/v1", "Deployment", "web", selected("web", replicas=1))
        deployment["spec"]["template"]["spec"]["containers"][0]["image"] = image
        file = directory / f"{image.partition(':')[2]}.json"
        file.write_text(json.dumps(deployment))
        options.append(f"--apply={file}")
    command = [sys.executable, "-m", "kubesim.cli.main", "test", "operator", *options, "--", *MANAGER, *flags]
    done = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 0, done.stdout
    result = json.loads(done.stdout)
    print(result["coverage"])
    assert not [question for question in result["coverage"]["questions"] if "workers" in question]
    assert result["time"] == "virtual"
    return result["coverage"]


def test_the_real_controller_manager_passes_the_first_faults(tmp_path: Path) -> None:
    coverage = search(tmp_path, 6, "--leader-elect=false")
    assert coverage["writes"] > 20
    assert coverage["families"]["crash_after_each_write"]["tried"] > 0


@pytest.mark.full("release")
class TestEveryFault:
    def test_the_real_controller_manager_passes_every_fault_family_with_leader_election(self, tmp_path: Path) -> None:
        """After a crash it waits for its old Lease to expire, and a partitioned leader stops writing."""
        families = search(tmp_path, 40)["families"]
        assert families["second_replica"]["tried"] > 0
        assert all(family["tried"] or not family["left"] for family in families.values())

    def test_the_real_controller_manager_passes_every_single_fault(self, tmp_path: Path) -> None:
        coverage = search(tmp_path, 460, "--leader-elect=false", f"--controllers={ROLLOUT_CONTROLLERS}", workers=3)
        assert coverage["writesHit"] == coverage["writes"]
        assert sum(family["left"] for family in coverage["families"].values()) == 0
