"""Control API for the dashboard's buttons: reads a Pod's log, scales a workload, and encodes manifests."""

import asyncio
import shlex

from kubesim.api.errors import BadRequestError, ServiceUnavailableError, TransportError
from kubesim.api.resources import BY_KIND
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import to_yaml
from kubesim.cluster import SimCluster

LOG_LINES_MAX = 200


async def logs(cluster: SimCluster, body: Object) -> Object:
    """The output of `kubectl logs` for all containers of the Pod {"namespace", "name"}.

    With a list of "containers", the response has the output for each one in "logs".
    """
    containers = body.get("containers")
    if containers is None:
        return await _read_logs(cluster, body, "--all-containers")
    if not isinstance(containers, list):
        raise BadRequestError('"containers" must be a list')
    return {"logs": await asyncio.gather(*(_read_logs(cluster, body, f"--container={name}") for name in containers))}


async def _read_logs(cluster: SimCluster, body: Object, container_flag: str) -> Object:
    words = ["logs", f"pod/{body.get('name')}", f"--namespace={body.get('namespace')}", container_flag]
    printed = await cluster.kubectl(shlex.join([*words, f"--tail={LOG_LINES_MAX}"]), check=False)
    return {"out": str(printed), "err": printed.stderr}


async def scale(cluster: SimCluster, body: Object) -> Object:
    """Scales the workload {"kind", "namespace", "name"} up or down by one replica, according to "by"."""
    kind, name, namespace = (str(body.get(field)) for field in ("kind", "name", "namespace"))
    if kind not in ("Deployment", "StatefulSet", "ReplicaSet") or body.get("by") not in (1, -1):
        raise BadRequestError("only a Deployment, StatefulSet or ReplicaSet can be scaled, by 1 or -1")
    resource = BY_KIND["apps/v1", kind]
    try:
        stored = await cluster.client.get(resource, name, namespace)
        replicas = max(0, stored.object["spec"]["replicas"] + int(body["by"]))
        await cluster.kubectl.run(f"scale {resource.plural}/{stored.name} -n {stored.namespace} --replicas={replicas}")
    except TransportError as error:
        raise ServiceUnavailableError(str(error)) from None
    return {"replicas": replicas}


def encode_yaml(_: SimCluster, body: Object) -> Object:
    """Encodes {"objects": […]}, which a page has from the history, as `kubectl get -o yaml` does."""
    objects = body.get("objects")
    if not isinstance(objects, list):
        raise BadRequestError('"objects" must be a list')
    return {"texts": [to_yaml(obj) for obj in objects]}
