"""The simulation test finds a kubelet that restarts a container before its back-off has ended."""

import pytest

from kubesim.kubelet.back_off import BackOff
from kubesim.testing import WholeClusterMachine
from kubesim.testing.whole_cluster.generators.commands import patch
from kubesim.testing.whole_cluster.generators.pods import EXITING_IMAGE, GENERATED, SIDECAR
from kubesim.testing.whole_cluster.generators.workloads import manifest

REQUESTS = {"requests": {"cpu": "50m"}}
SMALLER = {"requests": {"cpu": "20m"}}
RESIZE = f"patch pod task --subresource=resize {patch(containers=[{'name': 'main', 'resources': SMALLER}])}"
NEW_IMAGE = "set image pod/task main=busybox:1.37"
# The container runs for 5 s. At both times it has restarted three times, and its back-off is 40 s.
WHILE_RUNNING = 49
WHILE_WAITING = 60


@pytest.fixture
def machine(monkeypatch):
    """A cluster with a Pod that keeps failing."""
    monkeypatch.setattr(WholeClusterMachine, "finish", lambda _: None)
    main = {"name": "main", "image": EXITING_IMAGE, "command": ["sh", "-c", "sleep 5; exit 1"], "resources": REQUESTS}
    pod = manifest("v1", "Pod", "task", spec={"initContainers": [SIDECAR], "containers": [main]})
    pod["metadata"]["labels"] = {GENERATED: "true"}
    machine = WholeClusterMachine()
    try:
        machine.start(nodes=1)
        assert machine.apply(pod)
        yield machine
    finally:
        machine.teardown()


def wait(machine, seconds):
    machine.wait(seconds)
    machine.safety_holds()


def main_status(machine):
    (pod,) = machine.cluster.pods()
    return pod.object["status"]["containerStatuses"][0]


def halve_the_back_off(monkeypatch):
    remaining_ns = BackOff.remaining_ns

    def too_short(self, key, event_ns, now_ns):
        return remaining_ns(self, key, event_ns - round(self.delay_seconds(key) / 2 * 1e9), now_ns)

    monkeypatch.setattr(BackOff, "remaining_ns", too_short)


def test_a_back_off_that_is_too_short_is_found(machine, monkeypatch):
    halve_the_back_off(monkeypatch)
    with pytest.raises(AssertionError, match="restart 2 of Pod task came after only 5 s"):
        wait(machine, 60)


@pytest.mark.parametrize("change", [RESIZE, NEW_IMAGE], ids=["resize", "image"])
@pytest.mark.parametrize(("seconds", "state"), [(WHILE_RUNNING, "running"), (WHILE_WAITING, "waiting")])
def test_a_resize_or_a_new_image_may_reset_the_back_off(machine, change, seconds, state):
    wait(machine, seconds)
    assert (main_status(machine)["restartCount"], *main_status(machine)["state"]) == (3, state)
    assert machine.kubectl(change)
    wait(machine, 60)
    assert main_status(machine)["restartCount"] == 6


def test_the_removal_of_a_pod_does_not_undo_the_reset_of_its_back_off(machine):
    wait(machine, WHILE_WAITING)
    assert machine.kubectl(RESIZE)
    wait(machine, 2)
    assert main_status(machine)["restartCount"] == 4
    assert machine.kubectl("delete pod task")
    wait(machine, 40)
    assert not machine.cluster.pods()


def test_a_new_image_during_the_first_run_is_followed_by_two_restarts_without_back_off(machine):
    wait(machine, 4)
    assert (main_status(machine)["restartCount"], *main_status(machine)["state"]) == (0, "running")
    assert machine.kubectl(NEW_IMAGE)
    wait(machine, 60)
    assert main_status(machine)["restartCount"] == 4


@pytest.mark.parametrize("change", [RESIZE, NEW_IMAGE], ids=["resize", "image"])
@pytest.mark.parametrize("seconds", [WHILE_RUNNING, WHILE_WAITING])
def test_the_back_off_is_checked_again_after_a_reset(machine, monkeypatch, change, seconds):
    wait(machine, seconds)
    assert machine.kubectl(change)
    halve_the_back_off(monkeypatch)
    with pytest.raises(AssertionError, match="restart 5 of Pod task came after only 5 s"):
        wait(machine, 60)


@pytest.mark.parametrize(
    "change",
    [f"patch pod task {patch(activeDeadlineSeconds=3600)}", "set image pod/task sidecar=registry.k8s.io/pause:3.9"],
    ids=["deadline", "sidecar"],
)
def test_no_other_change_of_the_spec_excuses_an_early_restart(machine, monkeypatch, change):
    wait(machine, WHILE_RUNNING)
    assert machine.kubectl(change)
    halve_the_back_off(monkeypatch)
    with pytest.raises(AssertionError, match="restart 4 of Pod task came after only 21 s"):
        wait(machine, 60)


def test_the_back_off_of_a_container_that_exits_at_once_is_checked(machine, monkeypatch):
    assert machine.kubectl("delete pod task --force --grace-period=0")
    assert machine.kubectl(f"run brief --image={EXITING_IMAGE} --labels={GENERATED}=true")
    halve_the_back_off(monkeypatch)
    with pytest.raises(AssertionError, match="restart 2 of Pod brief came after only"):
        wait(machine, 60)
