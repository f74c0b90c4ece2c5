"""The rules that `pod_syncer.py` applies: how a Pod starts, why it is not ready, and how it ends.

Upstream: `SyncPod` and `SyncTerminatingPod` in pkg/kubelet/kubelet.go.
"""

from kubesim.sim import Effect, Rule

START_POD = Rule(
    "kubelet.pod.start",
    Effect.ACTS,
    brief="create the sandbox and start the containers",
    text="Pod {name} is bound to {node}, so the kubelet of that node began to create its sandbox and containers.",
    controlled_by="spec.nodeName",
)
POD_WAIT_ENDED = Rule(
    "kubelet.pod.wait-ended",
    Effect.SETTLED,
    brief="no longer waiting",
    text="The kubelet has resumed syncing Pod {name} after an earlier wait.",
)
SANDBOX_FAILED = Rule(
    "kubelet.pod.sandbox-failed",
    Effect.WAITS,
    brief="cannot create the sandbox: retry in {wait}",
    text="The containers of Pod {name} cannot start, because the container runtime of {node} failed to create the "
    "Pod's sandbox: {error}. The kubelet retries in {wait}.",
    remedy="Fix the container runtime or the Pod network of {node}.",
)
SANDBOX_OOM_KILLED = Rule(
    "kubelet.pod.sandbox-oom-killed",
    Effect.WAITS,
    brief="the memory limit is too low for a sandbox: retry in {wait}",
    text="The containers of Pod {name} cannot start, because its memory limit is too low for the container runtime of "
    "{node} to create the Pod's sandbox: {error}. The kubelet retries in {wait}.",
    remedy="Raise resources.limits.memory, and check its unit: 200Mi is 200 mebibytes, but 200m is 0.2 bytes.",
)
RUNTIME_DOWN = Rule(
    "kubelet.pod.runtime-down",
    Effect.WAITS,
    brief="the container runtime is down",
    text="The kubelet of {node} can neither start nor stop the containers of Pod {name}, because the container runtime "
    "does not respond.",
    remedy="Start the container runtime of {node}.",
)
RESTART_ALL_CONTAINERS = Rule(
    "kubelet.restart.all-containers",
    Effect.ACTS,
    brief="a RestartAllContainers rule restarts every container",
    text="Container {part} of Pod {name} exited with code {exit_code}, which matches a RestartAllContainers rule. The "
    "kubelet removed all containers, to run them again from the first init container.",
    controlled_by="spec.containers[].restartPolicyRules",
)
CONTAINER_STARTED = Rule(
    "kubelet.container.started",
    Effect.SETTLED,
    brief="container {part} started",
    text="The kubelet started container {part} of Pod {name}.",
)
CONTAINER_EXITED = Rule(
    "kubelet.container.exited",
    Effect.SETTLED,
    brief="container {part} exited with code {exit_code}",
    text="Container {part} of Pod {name} exited with code {exit_code}.",
)
GATES_CLOSED = Rule(
    "kubelet.readiness-gate.not-true",
    Effect.WAITS,
    brief="a readiness gate is not True",
    text="All containers of Pod {name} are ready, but the Pod is not, because of its readinessGates: {message}",
    remedy="Another controller, such as a load balancer's, must set the gate's condition to True in the Pod's status.",
    controlled_by="spec.readinessGates",
)
GATES_NOT_BLOCKING = Rule(
    "kubelet.readiness-gate.not-blocking",
    Effect.SETTLED,
    brief="Ready now follows the containers",
    text="The Ready condition of Pod {name} now has the same value as its ContainersReady condition.",
    controlled_by="spec.readinessGates",
)
ACTIVE_DEADLINE = Rule(
    "kubelet.termination.active-deadline",
    Effect.ACTS,
    brief="the Pod reached its deadline of {seconds} s",
    text="The kubelet terminated Pod {name} with the reason DeadlineExceeded, because it had been on the node for its "
    "activeDeadlineSeconds of {seconds}. This includes the time for image pulls and init containers.",
    remedy="Create a new Pod with a higher activeDeadlineSeconds.",
    controlled_by="spec.activeDeadlineSeconds",
)
POD_SUCCEEDED = Rule(
    "kubelet.termination.succeeded",
    Effect.SETTLED,
    brief="all containers exited with code 0, so the Pod has succeeded",
    text="Pod {name} succeeded: all its containers exited with code 0, and with restartPolicy {policy} the kubelet "
    "does not restart them. The kubelet never deletes a completed Pod by itself.",
    controlled_by="spec.restartPolicy",
)
POD_FAILED = Rule(
    "kubelet.termination.failed",
    Effect.REFUSES,
    brief="container {container} failed and is not restarted",
    text="Pod {name} failed: its container {container} {cause}, and with restartPolicy {policy} the kubelet does not "
    "restart it.",
    remedy="A failed Pod never runs again. Read `kubectl logs {name} -n {namespace} -c {container}`, fix the cause, "
    "and create a new Pod.",
    controlled_by="spec.restartPolicy",
)
POD_INTERRUPTED = Rule(
    "kubelet.termination.interrupted",
    Effect.REFUSES,
    brief="container {container} was interrupted and is not restarted",
    text="Pod {name} failed: its container {container} {cause}, and with restartPolicy {policy} the kubelet does not "
    "restart it.",
    remedy="The program did not fail, but a failed Pod never runs again. Create a new Pod. A Job, or restartPolicy "
    "OnFailure, runs the program again after a node restart.",
    controlled_by="spec.restartPolicy",
)
STOPPED_FOR_DELETION = Rule(
    "kubelet.termination.deleted",
    Effect.SETTLED,
    brief="all containers stopped after the delete request",
    text="After the request to delete Pod {name}, the kubelet of {node} stopped all its containers. The grace period "
    "was {grace:duration}.",
    controlled_by="spec.terminationGracePeriodSeconds",
)
