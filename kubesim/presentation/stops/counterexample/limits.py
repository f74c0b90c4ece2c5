"""Limits of rules that their texts do not state, because they only matter to a reader who expects otherwise."""

import re
from collections.abc import Collection
from typing import NamedTuple


class Limit(NamedTuple):
    """A sentence, and the runs that it concerns."""

    rules: tuple[str, ...]  # Prefixes of identifiers. One of them must have applied.
    pattern: str  # For the test's claim, commands and manifests.
    text: str
    requires: str = ""  # A rule that must also have applied.
    unless: str = ""  # A rule that must not have applied.

    def concerns(self, applied: Collection[str], source: str) -> bool:
        """Whether a run with these rules needs the sentence. `source` is what its test's author has written."""
        has_rule = any(each.startswith(self.rules) for each in applied)
        has_others = self.unless not in applied and (not self.requires or self.requires in applied)
        return has_rule and has_others and bool(re.search(self.pattern, source))


LIMITS = (
    Limit(
        ("cronjob.create-job", "cronjob.forbid"),
        r"--from[= ](cronjob|cj)",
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
        "backoffLimit counts retries, so it is exceeded only when more Pods than that have failed.",
    ),
    Limit(
        ("job.outcome.backoff-limit",),
        r"parallelism: (?![01]\b)",
        "backoffLimit limits failures, not Pods: until it is exceeded, a Job creates as many Pods at once as its "
        "parallelism allows.",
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
        unless="deployment.recreate-scale-down",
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
        requires="deletion.awaits-kubelet",
    ),
    Limit(
        ("endpoints.all-ready",),
        r"publishNotReadyAddresses: true",
        "With publishNotReadyAddresses, a Service marks every endpoint as ready, even if its Pod is not ready.",
    ),
    Limit(
        ("gc.orphaned",),
        r"(?s)^(?!.*--cascade).*\bJob",
        "Orphan is the API's default for deleting a Job. kubectl requests Background, which also deletes the Pods.",
    ),
    Limit(
        ("hpa.out-of-range",),
        r"(min|max)Replicas",
        "An HPA does not stop other clients from changing spec.replicas. It corrects the number at its next sync.",
    ),
)
