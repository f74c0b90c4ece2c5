"""Limits of rules that their texts do not state, because they only matter to a reader who expects otherwise."""

from __future__ import annotations

from typing import NamedTuple


class Limit(NamedTuple):
    """It is shown if one of the `rules` has applied, and the test's claim, commands or manifests match `pattern`."""

    rules: tuple[str, ...]  # Prefixes of identifiers.
    pattern: str
    text: str


LIMITS = (
    Limit(
        ("cronjob.create-job", "cronjob.forbid"),
        r"--from[= ]c",
        "A CronJob's concurrencyPolicy counts only the Jobs that its controller has created, and not those of "
        "`kubectl create job --from`.",
    ),
    Limit(
        ("job.suspended",),
        r"activeDeadlineSeconds",
        "Resuming a suspended Job resets its start time, so activeDeadlineSeconds starts again.",
    ),
    Limit(
        ("job.outcome.backoff-limit",),
        r"backoffLimit",
        "backoffLimit counts retries, so a Job fails only when it has more failures than that.",
    ),
    Limit(
        ("eviction.granted-by-budget", "eviction.refused", "pdb.requires-all-pods"),
        r"(?i)available.{1,4}\d%",
        "A PodDisruptionBudget rounds a percentage up to whole Pods, for both minAvailable and maxUnavailable.",
    ),
    Limit(
        ("deployment.scale-up-new", "deployment.scale-down-old", "deployment.rolling-update-waits"),
        r"(maxSurge|maxUnavailable).{1,4}\d%",
        "A Deployment rounds a percentage up for maxSurge, and down for maxUnavailable.",
    ),
    Limit(
        ("deletion.awaits-kubelet",),
        r"\bRecreate\b",
        "The Recreate strategy applies only to rollouts. A ReplicaSet replaces a deleted or evicted Pod at once.",
    ),
    Limit(
        ("deployment.scale",),
        r"rollout pause|paused: true",
        "Pausing a Deployment stops only rollouts. Its controller still scales it.",
    ),
    Limit(
        ("admission.quota-exceeded",),
        r"(?i)delet|terminat|drain|evict",
        "A deleted Pod counts against a ResourceQuota while it is terminating, until its grace period has ended.",
    ),
    Limit(
        ("endpoints.all-ready",),
        r"publishNotReadyAddresses: true",
        "With publishNotReadyAddresses, a Service marks every endpoint as ready, even if its Pod is not ready.",
    ),
    Limit(
        ("gc.orphaned",),
        r"(?s)^(?!.*--cascade).*\bJob",
        "Orphan is the API's default for deleting a Job. kubectl deletes its Pods because it requests Background.",
    ),
    Limit(
        ("hpa.out-of-range",),
        r"(min|max)Replicas",
        "An HPA does not stop other clients from changing spec.replicas. It corrects the number at its next sync.",
    ),
)
