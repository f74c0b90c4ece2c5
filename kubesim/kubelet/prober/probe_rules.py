"""The rules that `explainer.py` records: why a container is not ready, and why a probe kills it.

Upstream: pkg/kubelet/prober/worker.go.
"""

from kubesim.sim import Effect, Rule

STARTUP_PENDING = Rule(
    "kubelet.container.startup-pending",
    Effect.WAITS,
    brief="container {part}: waiting for its startup probe",
    text="Container {part} of Pod {name} is running but not ready, because its startup probe has not succeeded yet "
    "(initialDelaySeconds {delay}, periodSeconds {period}). Until then, its readiness and liveness probes do not run.",
    remedy="Wait until the startup probe succeeds.",
    controlled_by="spec.containers[].startupProbe",
)
STARTUP_FAILING = Rule(
    "kubelet.container.startup-failing",
    Effect.WAITS,
    brief="container {part}: startup probe failed {failures} of {threshold} times",
    text="Container {part} of Pod {name} is not ready, because its startup probe has failed {failures:#time}: {error}. "
    "The kubelet probes every {period} s and kills the container after {threshold:#failure}.",
    remedy="Check the probe's port, path or command. If the program needs longer to start, raise failureThreshold.",
    controlled_by="spec.containers[].startupProbe",
)
INITIAL_DELAY = Rule(
    "kubelet.container.initial-delay",
    Effect.WAITS,
    brief="container {part}: first readiness probe in {wait}",
    text="Container {part} of Pod {name} is running but not ready, because its readiness probe has an "
    "initialDelaySeconds of {delay}. The kubelet runs the first probe in {wait}.",
    remedy="Wait, or lower initialDelaySeconds.",
    controlled_by="spec.containers[].readinessProbe.initialDelaySeconds",
)
NOT_READY = Rule(
    "kubelet.container.not-ready",
    Effect.WAITS,
    brief="container {part}: readiness probe fails",
    text="Container {part} of Pod {name} is running but not ready, because its readiness probe fails: {error}. The "
    "kubelet probes every {period} s, and never restarts a container because of this probe.",
    remedy="Check the probe's port, path or command, and the program's logs. The container becomes ready after "
    "{successes:#successful probe}.",
    controlled_by="spec.containers[].readinessProbe",
)
STILL_READY = Rule(
    "kubelet.container.still-ready",
    Effect.WAITS,
    brief="container {part}: readiness probe failed {failures} of {threshold} times",
    text="The readiness probe of container {part} of Pod {name} has failed {failures:#time}: {error}. The container "
    "stays ready until the probe has failed {threshold:#time} in a row.",
    remedy="Fix what makes the probe fail. One success resets the count.",
    controlled_by="spec.containers[].readinessProbe.failureThreshold",
)
TOO_FEW_SUCCESSES = Rule(
    "kubelet.container.success-threshold",
    Effect.WAITS,
    brief="container {part}: readiness probe passed {successes} of {threshold} times",
    text="Container {part} of Pod {name} is not ready yet: its readiness probe must succeed {threshold:#time} in a "
    "row, and has succeeded {successes:#time}.",
    remedy="Wait for the next probes, or lower successThreshold.",
    controlled_by="spec.containers[].readinessProbe.successThreshold",
)
CANNOT_PROBE = Rule(
    "kubelet.container.probe-error",
    Effect.WAITS,
    brief="container {part}: the {probe} probe cannot be run",
    text="Container {part} of Pod {name} is not ready, because the kubelet cannot run its {probe} probe: {error}. "
    "This counts as neither a success nor a failure.",
    remedy="Make sure that the probe's command exists in the image, that a named port is declared in `ports`, and "
    "that the container runtime is running.",
    controlled_by="spec.containers[].readinessProbe, spec.containers[].startupProbe",
)
PROBE_PASSED = Rule(
    "kubelet.container.probe-passed",
    Effect.SETTLED,
    brief="container {part}: {probe} probe passed",
    text="Container {part} of Pod {name} passed its {probe} probe.",
)
LIVENESS_FAILED = Rule(
    "kubelet.probe.liveness-failed",
    Effect.ACTS,
    brief="container {part}: liveness probe failed {failures} of {threshold} times",
    text="The liveness probe of container {part} of Pod {name} failed {failures:#time} in a row: {error}. The kubelet "
    "kills a container only after {threshold:#failure} in a row.",
    remedy="Check the liveness probe's port, path or command. A program that starts slowly needs a startupProbe.",
    controlled_by="spec.containers[].livenessProbe.failureThreshold",
)
LIVENESS_ERRORED = Rule(
    "kubelet.probe.liveness-error",
    Effect.ACTS,
    brief="container {part}: the liveness probe cannot be run",
    text="The kubelet could not run the liveness probe of container {part} of Pod {name}: {error}. This does not "
    "count as a failure, so it did not kill the container.",
    controlled_by="spec.containers[].livenessProbe",
)
LIVENESS_RECOVERED = Rule(
    "kubelet.probe.liveness-recovered",
    Effect.SETTLED,
    brief="container {part}: liveness probe passed again",
    text="Container {part} of Pod {name} passed its liveness probe again, so the kubelet reset the failure count.",
)
PROBE_KILL = Rule(
    "kubelet.probe.kill",
    Effect.ACTS,
    brief="container {part} is killed: its {probe} probe failed {threshold:#time}",
    text="The kubelet killed container {part} of Pod {name}, because its {probe} probe failed {threshold:#time} in a "
    "row (initialDelaySeconds {delay}, periodSeconds {period}, timeoutSeconds {timeout}). The last failure was: "
    "{error}.",
    remedy="Check the probe's port, path or command. A program that starts slowly needs a startupProbe whose "
    "failureThreshold and periodSeconds cover its start.",
    controlled_by="spec.containers[].livenessProbe, spec.containers[].startupProbe",
)
