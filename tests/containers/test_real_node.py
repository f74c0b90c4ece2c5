"""Behavior of a real node that the recorded cases of `tests/fidelity/test_node.py` do not cover."""

import pytest

from kubesim.api.resources import EVENTS
from kubesim.containers.environment import File
from tests.containers.conftest import Pods


def counts(pods: Pods) -> dict[str, int]:
    return {each.object["reason"]: each.object.get("count", 1) for each in pods.cluster.all(EVENTS)}


async def test_a_crash_loop_keeps_emitting_backoff_events(pods: Pods) -> None:
    """BackOff follows each exit and then repeats about once a minute: 14 times in 700 s on a real node."""
    await pods.run("x", "busybox:1.36", "sh", "-c", "sleep 1; exit 1", pod={"restartPolicy": "Always"}, seconds=650)
    assert (counts(pods)["Started"], counts(pods)["BackOff"]) == (8, 14)


async def test_the_kubelet_rejects_an_unsafe_sysctl(pods: Pods) -> None:
    await pods.run("x", "nginx", pod={"securityContext": {"sysctls": [{"name": "kernel.msgmax", "value": "1"}]}})
    assert pods.status("x")["message"] == 'Pod was rejected: forbidden sysctl: "kernel.msgmax" not allowlisted'


@pytest.mark.parametrize(
    ("field", "words"),
    [("seccompProfile", "cannot load seccomp profile"), ("appArmorProfile", "profile not found mine")],
)
async def test_a_localhost_security_profile_must_exist_on_the_node(pods: Pods, field: str, words: str) -> None:
    for runtime in pods.cluster.runtimes.values():
        runtime.written_files["etc/apparmor.d/other"] = File(b"profile other {}")
    await pods.run("x", "nginx", pod={"securityContext": {field: {"type": "Localhost", "localhostProfile": "mine"}}})
    assert pods.state("x")["reason"] == "CreateContainerError"
    assert words in pods.state("x")["message"]


async def test_a_node_without_app_armor_rejects_the_pod(pods: Pods) -> None:
    await pods.run("x", "nginx", securityContext={"appArmorProfile": {"type": "Localhost", "localhostProfile": "mine"}})
    words = "Pod was rejected: Cannot enforce AppArmor: AppArmor is not enabled on the host"
    assert (pods.status("x")["reason"], pods.status("x")["message"]) == ("AppArmor", words)


@pytest.mark.parametrize("trap", ["echo bye; exit 7", "echo bye > /dev/termination-log; exit 0"])
async def test_a_sigterm_trap_provides_the_termination_message(pods: Pods, trap: str) -> None:
    script, fields = f"trap '{trap}' TERM; sleep 1d & wait", {"activeDeadlineSeconds": 5}
    await pods.run("x", "busybox", "sh", "-c", script, pod=fields, terminationMessagePolicy="FallbackToLogsOnError")
    assert pods.state("x")["message"] == "bye\n"


async def test_the_kubelet_expands_two_dollar_signs_to_one(pods: Pods) -> None:
    """The kubelet expands the command before the shell does, so the shell's `$$` is written `$$$$`."""
    await pods.run("x", "busybox", "sh", "-c", "echo $$ $$$$ '$$(A)' $(A)", env={"A": "a"})
    assert await pods.log("x") == "$ 1 $(A) a\n"


async def test_the_status_names_the_user(pods: Pods) -> None:
    await pods.run(
        "x", "busybox", "sleep", "1d", pod={"securityContext": {"runAsUser": 1, "runAsGroup": 2, "fsGroup": 3}}
    )
    assert pods.status("x")["containerStatuses"][0]["user"] == {
        "linux": {"uid": 1, "gid": 2, "supplementalGroups": [2, 3]}
    }


async def test_readiness_is_probed_until_the_pod_has_ended(pods: Pods) -> None:
    """This is why a deleted Pod often gets an Unhealthy event first."""
    slow = {"name": "slow", "image": "busybox", "args": ["sleep", "1d"]}
    await pods.run(
        "x", "nginx", readinessProbe={"tcpSocket": {"port": 80}, "periodSeconds": 2}, pod={"containers": [slow]}
    )
    await pods.cluster.kubectl.run("delete pod x --wait=false")
    await pods.cluster.run_for(10)
    assert counts(pods)["Unhealthy"] == 5
    assert "ContainersNotReady" in str(pods.status("x")["conditions"])
