"""Plants faults in kubesim's timers and rules. The comparison with a recorded minikube must report each of them."""

import json
from functools import partial

import pytest
from msgspec.structs import replace

from kubesim.kubelet.back_off import BackOff
from tests.cli.comparison.planting import GRACE, flag, grace_period, result, returns, value
from tests.cli.conftest import Call

pytestmark = pytest.mark.full("searches")

SECOND = 10**9


def toleration(seconds):
    return flag("apiserver.default-unreachable-toleration-seconds", seconds)


def back_off(first, most):
    return lambda patch: patch.setattr(BackOff.__init__, "__defaults__", (first, most))


def limits(**changed):
    return result("controllers.deployment.plan.resolve_limits", partial(replace, **changed))


def without_spared(found):
    return replace(found, victims=found.victims + found.spared, spared=()) if hasattr(found, "victims") else found


DEPLOYMENT = "controllers.deployment"
# The lesson, the fault, and words of the expectation or the state that must be reported.
FAULTS = {
    "eviction after 240 s": ("node-failure", toleration(240), "tolerated the taint for 300 s"),
    "eviction after 305 s": ("node-failure", toleration(305), "stay Terminating"),
    "node grace period of 40 s": ("kubelet-down", flag(GRACE, "40s"), "heartbeat"),
    "node grace period of 60 s": ("node-failure", flag(GRACE, "60s"), "Lease"),
    "first back-off of 60 s": ("crash-loop", back_off(60.0, 300.0), "the back-off doubles"),
    "first back-off of 5 s": ("crash-loop", back_off(5.0, 300.0), "the back-off doubles"),
    "back-off without a limit": ("crash-loop", back_off(10.0, 3000.0), "maximum back-off"),
    "SIGKILL at once": ("graceful-termination", grace_period(lambda _: 0.1), "ignores SIGTERM"),
    "SIGKILL 8 s late": ("graceful-termination", grace_period(lambda seconds: seconds + 8), "grace period of 20"),
    "no preStop hook": (
        "graceful-termination", returns("kubelet.container.container_killer.pre_stop_of", None), "keeps serving",
    ),
    "Job back-off of 12 s": ("job-retries", value("controllers.job.backoff.BASE_SECONDS", 12.0), "third retry"),
    "one more Job retry": ("job-retries", value("controllers.job.state.JobState.backoff_limit", 4), "three retries"),
    "TTL 10 s early": (
        "job-retries",
        result(
            "controllers.ttl_after_finished.TTLAfterFinishedController._seconds_left", lambda left: left and left - 10
        ),
        "two minutes after it completes",
    ),
    "progress deadline 10 s late": (
        "stuck-rollout", result(f"{DEPLOYMENT}.status.deadline_of", lambda time: time + 10), "without progress",
    ),
    "maxSurge too large": ("rolling-update", limits(max_surge=3), "more than ten"),
    "maxSurge too small": ("rolling-update", limits(max_surge=1), "maxSurge"),
    "maxUnavailable too large": ("rolling-update", limits(max_unavailable=3), "at least six"),
    "maxUnavailable too small": ("rolling-update", limits(max_unavailable=1), "maxUnavailable"),
    "Recreate does not wait": (
        "recreate-or-roll", returns(f"{DEPLOYMENT}.controller.DeploymentController._old_pods_running", None),
        "while an old one runs",
    ),
    "liveness threshold of 2": (
        "eager-liveness-probe", value("kubelet.prober.container_probe.ContainerProbe.failure_threshold", 2),
        "kills the container",
    ),
    "mount back-off of at most 8 s": (
        "missing-volume", value("kubelet.volume.volumes.RETRY_NS_MAX", 8 * SECOND), "seventh",
    ),
    "PodDisruptionBudget ignored": (
        "drain", returns("controllers.disruption_status.allowed_disruptions", 9), "at most one replica",
    ),
    "quota not enforced": ("quota", returns("apiserver.admission.resource_quota._exceeded_resources", []), "quota"),
    "exit codes not matched": ("job-retries", returns("controllers.job.policies.match_on_exit_codes", ""), "code 42"),
    "no preemption": ("preemption", returns("scheduler.plugins.default_preemption.potential_nodes", []), "preempted"),
    "ConfigMap volumes not updated": (
        "changed-configuration", value("kubelet.volume.mounted_files.SYNC_SECONDS", 600.0), "prints",
    ),
    "no victim is spared": (
        "preemption",
        result("scheduler.preemption.candidates.VictimSearch.select_victims_on_node", without_spared),
        "no more Pods",
    ),
    "Pod Security not enforced": (
        "pod-security", returns("apiserver.admission.pod_security.PodSecurity.handles", False), "is rejected",
    ),
    "Services without endpoints": (
        "scheduler-down", returns("controllers.endpoints.pod_endpoint.is_pod_terminal", True), "ready endpoints",
    ),
}  # fmt: skip


@pytest.mark.parametrize("fault", FAULTS)
def test_a_planted_fault_is_reported(fault: str, call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    lesson, plant, words = FAULTS[fault]
    plant(monkeypatch)
    done = call("compare", "scenario", lesson, "--recorded", "--output", "json")
    found = json.loads(done.out)
    assert (done.code, found["status"]) == (1, "differs")
    assert any(words in each["what"] for each in found["differences"]), found["differences"]


def test_a_request_that_only_the_real_cluster_refuses_is_a_difference(
    call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    value("apiserver.admission.resource_quota.ResourceQuota.handles", lambda *_: False)(monkeypatch)
    for command in ("scenario", "lessons"):
        done = call("compare", command, "quota", "--recorded")
        assert done.code == 1
        assert "✘ quota  differs: the real cluster ran every step, but kubesim did not" in done.out
