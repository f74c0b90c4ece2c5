"""Connects the simulated programs of a project: `depends_on` becomes `calls` in the annotation of a behavior."""

import json
from collections.abc import Mapping, Sequence

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.containers.entrypoint import main_process
from kubesim.containers.known_images import known_image
from kubesim.containers.listening import SIMULATED_SERVERS, Listener, listener_of
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.importing.compose.objects.context import Context
from kubesim.phrases import join_names

SERVERS = ("Deployment", "DaemonSet")


def with_calls(context: Context, objects: Sequence[Object]) -> tuple[list[Object], str]:
    """Adds the annotation to the workloads that call others. Also returns a note that lists them, or ""."""
    services = {own: name for name, own in context.names.items()}
    workloads = {services[obj["metadata"]["name"]]: obj for obj in objects if obj["kind"] in SERVERS}
    ports = {name: port for name, obj in workloads.items() if (port := _port_of(context, name, obj))}
    called = {name: _called_by(context, name, ports) for name in ports if _is_unknown_program(workloads[name])}
    clauses = []
    connected = list(objects)
    for name, others in called.items():
        if others:
            behavior = json.dumps({"calls": [f"{context.names[other]}:{ports[other]}" for other in others]})
            annotated = with_fields(
                workloads[name], {BEHAVIOUR_ANNOTATION: behavior}, "spec", "template", "metadata", "annotations"
            )
            connected[connected.index(workloads[name])] = annotated
            clauses.append(f"{name} calls {join_names(others, limit=None)}")
    note = f"in kubesim, {'; '.join(clauses)} (from depends_on; see the annotation {BEHAVIOUR_ANNOTATION})"
    return connected, note if clauses else ""


def _port_of(context: Context, name: str, workload: Object) -> int:
    """The TCP port at which others call a service, preferably its image's main one; 0 if it does not serve."""
    container = workload["spec"]["template"]["spec"]["containers"][0]
    if workload["spec"].get("replicas") == 0 or _listener_in(container) is None:
        return 0
    ports = [port for port, protocol in context.ports(name) if protocol == "TCP"]
    known = known_image(container["image"])
    of_image = [port for port in known.ports if port in ports] if known is not None else []
    return next(iter([*of_image, *ports]), 0)


def _called_by(context: Context, name: str, ports: Mapping[str, int]) -> list[str]:
    """A service that shares no network with it only has to start first."""
    networks = {other: set(context.services[other].networks) or {"default"} for other in ports}
    return [other for other in context.services[name].depends_on if other in ports and networks[name] & networks[other]]


def _is_unknown_program(workload: Object) -> bool:
    """Whether kubesim does not know the server of a workload, and the user has not described it."""
    template = workload["spec"]["template"]
    if BEHAVIOUR_ANNOTATION in template["metadata"].get("annotations", {}):
        return False
    return runs_unknown_server(template["spec"]["containers"][0])


def runs_unknown_server(container: Object) -> bool:
    """Whether a container runs a server that kubesim neither simulates nor has in its table of images."""
    listener = _listener_in(container)
    return listener is not None and listener.known is None and SIMULATED_SERVERS.isdisjoint(listener.words)


def _listener_in(container: Object) -> Listener | None:
    command = tuple(container.get("command") or ())
    return listener_of(main_process(known_image(container["image"]), command, tuple(container.get("args") or ())))
