"""Applies the objects of a Compose file to a cluster, waits until they are ready, and says how to reach them."""

import asyncio
from collections.abc import Sequence

import click

from kubesim.api.conditions import condition
from kubesim.api.errors import ApiError, InvalidError, TransportError
from kubesim.api.pod_references import pod_references
from kubesim.api.resources import CONFIG_MAPS, JOBS, PODS, SECRETS, resource_of
from kubesim.api.stored import Object
from kubesim.api.views import Pod
from kubesim.api.wire import APPLY_PATCH, Options
from kubesim.cli.cluster.kubectl import own_kubeconfig
from kubesim.cli.comparison.real_options import until_interrupted
from kubesim.cli.main import FAILED
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import access_of, load
from kubesim.importing.compose import Conversion
from kubesim.importing.compose.objects.project_files import needs_server_side_apply
from kubesim.kubectl import Kubectl
from kubesim.serve.courses.profile_flag import with_profile_flag
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import DEFAULT_NAME, Profile
from kubesim.sim import Simulation

NAMESPACE = "default"
WORKLOADS = ("Deployment", "DaemonSet", "Job")
IMMUTABLE_FIELDS = {"Job": "field is immutable", "Service": "spec.clusterIP"}  # A part of the API server's error.
WAIT_SECONDS_MAX = 120
POLL_SECONDS = 0.5
STABLE_SECONDS = 5
STABLE_AFTER_RESTART_SECONDS = 30
POD_COUNTS = {
    "Deployment": ("replicas", "updatedReplicas", "readyReplicas"),
    "DaemonSet": ("updatedNumberScheduled", "numberReady"),
}


def run(profile: Profile, conversion: Conversion) -> int:
    """Applies the objects. The exit code is 0 if all of them became ready."""

    async def main(_: Simulation) -> int:
        transport = HttpTransport(access_of(load(own_kubeconfig(profile))))
        try:
            return await bring_up(Client(transport, "kubesim-compose"), conversion, profile.name)
        except ApiError as error:
            raise ServiceError(error.message) from None
        except TransportError as error:
            raise ServiceError(f'the API server of profile "{profile.name}" cannot be reached: {error}') from None
        finally:
            await transport.close()

    return until_interrupted(main)


async def bring_up(client: Client, conversion: Conversion, profile_name: str = DEFAULT_NAME) -> int:
    """Applies the objects, waits until they are ready and prints how to reach them."""
    await apply_all(client, conversion.objects)
    workloads = [Readiness(each) for each in conversion.objects if each["kind"] in WORKLOADS]
    click.echo(f"waiting up to {WAIT_SECONDS_MAX} s for the services to become ready", err=True)
    for _ in range(round(WAIT_SECONDS_MAX / POLL_SECONDS)):
        for workload in workloads:
            await workload.poll(client)
        if all(each.is_ready for each in workloads):
            break
        await asyncio.sleep(POLL_SECONDS)
    for workload in workloads:
        if workload.is_ready:
            click.echo(f"{workload.name} is {'complete' if workload.resource == JOBS else 'ready'}")
        else:
            why = with_profile_flag(f"kubesim why {workload.resource.kind.lower()}/{workload.name}", profile_name)
            click.echo(f"{workload.name} is not ready; `{why}` explains why", err=True)
    for service, command in conversion.port_forwards:
        click.echo(f"to reach {service}: {command}")
    return 0 if all(each.is_ready for each in workloads) else FAILED


async def apply_all(client: Client, objects: Sequence[Object]) -> None:
    """Applies the objects, and restarts failed Jobs and the workloads whose ConfigMaps or Secrets have changed."""
    before = await configuration_versions(client)
    existing = []
    for obj in objects:
        try:
            line = await apply(client, obj)
        except InvalidError as error:
            if obj["kind"] not in IMMUTABLE_FIELDS or IMMUTABLE_FIELDS[obj["kind"]] not in error.message:
                raise
            line = f"{await replace(client, obj)}, because an immutable field has changed"
        else:
            if obj["kind"] in WORKLOADS and not line.endswith(" created"):
                existing.append(obj)
        click.echo(line)
    after = await configuration_versions(client)
    changed = {key for key in before if before[key] != after.get(key)}
    for obj in existing:
        if any((each.kind, each.name) in changed for each in pod_references(obj["spec"]["template"]["spec"])):
            click.echo(f"{await restart(client, obj)}, because its ConfigMap or Secret has changed")
        elif obj["kind"] == "Job":
            job = await client.get(JOBS, obj["metadata"]["name"], NAMESPACE)
            if condition(job.object, "Failed").get("status") == "True":
                click.echo(f"{await replace(client, obj)}, because it has failed")


async def configuration_versions(client: Client) -> dict[tuple[str, str], str]:
    """The resourceVersion of each ConfigMap and Secret, by kind and name."""
    return {
        (resource.kind, each.name): each.object["metadata"]["resourceVersion"]
        for resource in (CONFIG_MAPS, SECRETS)
        for each in (await client.list(resource, NAMESPACE)).items
    }


async def restart(client: Client, workload: Object) -> str:
    """Replaces the Pods of a workload, and returns a line about it."""
    if workload["kind"] == "Job":
        return await replace(client, workload)
    target = f"{workload['kind'].lower()}/{workload['metadata']['name']}"
    return "\n".join(await Kubectl(client, namespace=NAMESPACE).run(f"rollout restart {target}"))


async def replace(client: Client, obj: Object) -> str:
    """Deletes an object and creates it again, and returns a line about it."""
    await Kubectl(client, namespace=NAMESPACE).run(f"delete {obj['kind'].lower()}/{obj['metadata']['name']}")
    return f"{await apply(client, obj)} again"


async def apply(client: Client, obj: Object) -> str:
    """Applies one object, and returns kubectl's line about it."""
    if not needs_server_side_apply(obj):
        return await Kubectl(client, namespace=NAMESPACE).apply(obj)
    name = obj["metadata"]["name"]
    options = Options(field_manager="kubectl", force=True)
    await client.patch(resource_of(obj), name, obj, NAMESPACE, patch_type=APPLY_PATCH, options=options)
    return f"{obj['kind'].lower()}/{name} serverside-applied"


class Readiness:
    """Whether a workload stays ready. Without a probe, a container is Ready from its start until it crashes."""

    def __init__(self, workload: Object) -> None:
        self.name: str = workload["metadata"]["name"]
        self.resource = resource_of(workload)
        self.is_ready = False
        self._ready_seconds = 0.0
        self._restarts = 0

    async def poll(self, client: Client) -> None:
        """Updates `is_ready`. It is called every POLL_SECONDS."""
        current = (await client.get(self.resource, self.name, NAMESPACE)).object
        if self.resource == JOBS:
            self.is_ready = condition(current, "Complete").get("status") == "True"
            return
        listed = await client.list(PODS, NAMESPACE, Options(label_selector=f"app={self.name}"))
        pods = [pod.view(Pod) for pod in listed.items if not pod.metadata.deletion_timestamp]
        restarts = sum(each.restart_count for pod in pods for each in pod.status.container_statuses)
        is_stable = is_rolled_out(current) and restarts == self._restarts
        self._ready_seconds = self._ready_seconds + POLL_SECONDS if is_stable else 0
        self._restarts = restarts
        self.is_ready = self._ready_seconds > (STABLE_AFTER_RESTART_SECONDS if restarts else STABLE_SECONDS)


def is_rolled_out(workload: Object) -> bool:
    """Whether all Pods of a Deployment or a DaemonSet are Ready and have its current template."""
    status = workload.get("status") or {}
    if status.get("observedGeneration") != workload["metadata"]["generation"]:
        return False
    desired = workload["spec"].get("replicas", status.get("desiredNumberScheduled"))
    return all(status.get(name, 0) == desired for name in POD_COUNTS[workload["kind"]])
