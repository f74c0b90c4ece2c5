"""The Jobs of an application: running each CronJob once, and telling whether a Job has been able to run.

A finished Job leaves its Pod behind, and that Pod can block a drain. Only hooks are deleted by the tool that runs them.
"""

from collections.abc import Iterator

from kubesim.api.conditions import condition
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import CRON_JOBS, JOBS
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.testing.applications.installing.helm_hooks import DELETE_POLICY, HOOK_SUCCEEDED
from kubesim.testing.applications.model.workloads import Workload, pods_by_workload

JOB_CONTROLLER = "kubernetes.io/job-controller"
# Annotation → the policy with which Helm or Argo CD deletes a hook after it has succeeded.
DELETE_POLICIES = {
    DELETE_POLICY: HOOK_SUCCEEDED,
    "argocd.argoproj.io/hook-delete-policy": "HookSucceeded",
}


def run_commands(cluster: SimCluster) -> Iterator[tuple[Workload, str]]:
    """For each CronJob that is not suspended and has not been run with its current spec, the command that runs it."""
    for cron_job in cluster.all(CRON_JOBS):
        namespace = cron_job.namespace
        name = f"{cron_job.name}-run-{cron_job.metadata.generation}"
        if not cron_job.object["spec"].get("suspend") and cluster.get(JOBS, f"{namespace}/{name}") is None:
            command = f"create job {name} -n {namespace} --from=cronjob/{cron_job.name}"
            yield Workload(CRON_JOBS.kind, namespace, cron_job.name), command


def hook_deletions(cluster: SimCluster) -> Iterator[str]:
    """The commands that delete the hooks that have succeeded and ask to be deleted."""
    for job in cluster.all(JOBS):
        annotations = field(job.object, "metadata.annotations") or {}
        is_temporary = any(policy in annotations.get(name, "") for name, policy in DELETE_POLICIES.items())
        if is_temporary and condition(job.object, "Complete").get("status") == "True":
            yield f"delete job/{job.name} -n {job.namespace}"


def unfinished_jobs(cluster: SimCluster) -> list[Stored]:
    """The Jobs that should run, and have neither ended nor a Pod that succeeded."""
    return [job for job in cluster.all(JOBS) if _awaits_success(job) and not _has_failed(job)]


def stuck_jobs(cluster: SimCluster) -> dict[Workload, Stored]:
    """The first Job of each CronJob or Job that should run, but has no Pod that is running or has succeeded."""
    pods = pods_by_workload(cluster)
    found: dict[Workload, Stored] = {}
    running = set()  # Only used for membership tests.
    for job in cluster.all(JOBS):
        own = pods.get(Workload(JOBS.kind, job.namespace, job.name), ())
        if _awaits_success(job) and not any(field(pod.object, "status.phase") == "Running" for pod in own):
            found.setdefault(owner_of(job), job)
        else:
            running.add(owner_of(job))  # A later Job of this CronJob may have been created just now.
    return {owner: job for owner, job in found.items() if owner not in running}


def owner_of(job: Stored) -> Workload:
    """The CronJob of a Job, or else the Job itself."""
    owner = controller_of(job.object)
    if owner is None or owner["kind"] != CRON_JOBS.kind:
        return Workload(JOBS.kind, job.namespace, job.name)
    return Workload(CRON_JOBS.kind, job.namespace, owner["name"])


def _awaits_success(job: Stored) -> bool:
    spec = job.object["spec"]
    is_idle = spec.get("suspend") or not spec.get("parallelism") or spec.get("completions") == 0
    is_external = spec.get("managedBy", JOB_CONTROLLER) != JOB_CONTROLLER
    return not (is_idle or is_external or field(job.object, "status.succeeded"))


def _has_failed(job: Stored) -> bool:
    return condition(job.object, "Failed").get("status") == "True"
