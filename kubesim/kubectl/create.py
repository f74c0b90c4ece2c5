"""`kubectl create`: from files, and from flags for workloads, Services, Ingresses and policies.

A form is a function that builds an object from the command and a name; `creates` turns it into a verb. ConfigMaps and
Secrets are in create_data.py, and roles in create_rbac.py.

Upstream: k8s.io/kubectl/pkg/cmd/create.
"""

import re
from collections.abc import Awaitable, Callable

from kubesim.api import resources
from kubesim.api.meta import with_fields
from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Object
from kubesim.api.validation.field import port_or_name
from kubesim.api.validation.metadata import dns_subdomain
from kubesim.kubectl.builder import Info, continue_on_error, from_files, select
from kubesim.kubectl.command import Command, is_number
from kubesim.kubectl.encoding import in_go_order, to_json
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.printing import Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import (
    amounts_in,
    annotated,
    check_files,
    error_prefix,
    is_local_only,
    new,
    omit_empty,
    pairs,
    post,
    selector_in,
    typed,
    with_cause,
    with_saved_config,
)

Form = Callable[[Session, str], Object]
SERVICE_TYPES = {name.lower(): name for name in ("ClusterIP", "NodePort", "LoadBalancer", "ExternalName")}
INGRESS_RULE = r"([\w*.-]*)(/[^=]*)=([\w-]+:[\w-]+)(, *tls)?=?([\w.-]*)"


async def create(session: Session) -> None:
    """Creates the objects of files."""
    printer = Printer(session)
    check_files(session)
    infos = await from_files(session)
    if not infos and not session.failures:
        raise KubectlError("no objects passed to create")
    for info in infos:
        if session.command.switch("edit"):
            from kubesim.kubectl.edit import edit_and_create

            await edit_and_create(session, info, printer)
            continue
        with continue_on_error(session, info, "creating"):
            printer.print(await post(session, info, with_saved_config(session, info.object)), "created")


def creates(failure: str = "") -> Callable[[Form], Callable[[Session], Awaitable[None]]]:
    """Turns an object generator into a verb. `failure` goes between "failed to create" and the server's error."""
    return lambda form: lambda session: create_one(session, form(session, name_of(session.command)), failure)


def name_of(command: Command) -> str:
    """The NAME argument of a `create` subcommand."""
    if len(command.arguments) != 1:
        raise command.misused(f"exactly one NAME is required, got {len(command.arguments)}")
    if not command.arguments[0]:
        raise KubectlError("name must be specified")
    return command.arguments[0]


async def create_one(session: Session, obj: Object, failure: str = "", done: str = "created") -> None:
    """Creates an object that was generated from flags, and prints it."""
    printer = Printer(session, is_typed=True)
    with error_prefix(session, failure and f"failed to create {failure}"):
        printer.print(await send_new(session, obj), done)


async def send_new(session: Session, obj: Object) -> Object:
    """Creates an object that was generated from flags."""
    resource = resources.resource_of(obj)
    obj = with_cause(session, obj)
    if resource.namespaced:
        obj = with_fields(obj, omit_empty(namespace=session.command.flag("namespace")), "metadata")
    if session.command.switch("save-config"):
        obj = annotated(obj, LAST_APPLIED, to_json(in_go_order(typed(resource, obj)), sort=False) + "\n")
    if is_local_only(session):
        return typed(resource, obj)
    return await post(session, Info(resource, session.namespace if resource.namespaced else "", ""), obj)


def int_or_text(text: str) -> int | str:
    """A value of an IntOrString."""
    return int(text) if is_number(text) else text


@creates()
def namespace(_session: Session, name: str) -> Object:
    """A Namespace."""
    return new(resources.NAMESPACES, name)


# -- workloads ----------------------------------------------------------------------------------------


@creates("deployment:")
def deployment(session: Session, name: str) -> Object:
    """A Deployment with a container for each image, named after it."""
    command = session.command
    labels = {"app": name}
    images = command.values("image")
    port = int(command.flag("port"))
    if len(images) > 1 and command.rest:
        raise KubectlError("cannot specify multiple --image options and command")
    containers: list[Object] = [
        {"name": re.sub("[_.]", "-", re.split("[@:]", image.rpartition("/")[2])[0]), "image": image, "resources": {}}
        for image in images
    ]
    for first in containers[:1]:
        first.update(omit_empty(ports=port >= 0 and [{"containerPort": port}], command=command.rest))
    spec = {
        "replicas": command.number("replicas"),
        "selector": {"matchLabels": labels},
        "strategy": {},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": containers}},
    }
    return new(resources.DEPLOYMENTS, name, {"labels": labels}, spec=spec)


async def job(session: Session) -> None:
    """A Job that runs an image, or one created from a CronJob."""
    command = session.command
    name = name_of(session.command)
    if bool(command.flag("image")) == bool(command.flag("from")):
        raise KubectlError("either --image or --from must be specified")
    if command.flag("image"):
        await create_one(session, new(resources.JOBS, name, spec=_job_spec(command, name, "Never")), "job:")
        return
    if command.rest:
        raise KubectlError("cannot specify --from and command")
    for info in await select(session, [command.flag("from")]):
        if info.resource != resources.CRON_JOBS:
            raise KubectlError(f"unknown object type *v1.{info.resource.kind}")
        template = info.object["spec"]["jobTemplate"]
        uid = info.object["metadata"]["uid"]
        given = template.get("metadata", {})
        metadata = {
            "labels": given.get("labels"),
            "annotations": {"cronjob.kubernetes.io/instantiate": "manual", **given.get("annotations", {})},
            "ownerReferences": [
                {"apiVersion": "batch/v1", "kind": "CronJob", "name": info.name, "uid": uid, "controller": True}
            ],
        }
        await create_one(session, new(resources.JOBS, name, metadata, spec=template["spec"]), "job:")


@creates("cronjob:")
def cron_job(session: Session, name: str) -> Object:
    """A CronJob."""
    command = session.command
    template = {"metadata": {"name": name}, "spec": _job_spec(command, name, command.flag("restart") or "OnFailure")}
    return new(resources.CRON_JOBS, name, spec={"schedule": command.flag("schedule"), "jobTemplate": template})


def _job_spec(command: Command, name: str, restart: str) -> Object:
    container = omit_empty(name=name, image=command.flag("image"), command=command.rest)
    return {"template": {"spec": {"containers": [container], "restartPolicy": restart}}}


# -- the network --------------------------------------------------------------------------------------


async def service(session: Session) -> None:
    """A Service for the Pods with the label app=NAME; the verb's last word is its type."""
    command = session.command
    name = name_of(session.command)
    kind = SERVICE_TYPES[command.verb.path[-1]]
    address = command.flag("clusterip")
    external = command.flag("external-name")
    if not command.values("tcp") and address != "None" and kind != "ExternalName":
        raise KubectlError("at least one tcp port specifier must be provided")
    if kind == "ExternalName" and dns_subdomain(external):
        raise KubectlError(f"invalid service external name {external}")
    ports = [_service_port(text) | omit_empty(nodePort=command.number("node-port")) for text in command.values("tcp")]
    spec = omit_empty(ports=ports, selector={"app": name}, clusterIP=address, type=kind, externalName=external)
    await create_one(session, new(resources.SERVICES, name, {"labels": {"app": name}}, spec=spec), f"{kind} service:")


def _service_port(text: str) -> Object:
    port, colon, target = text.partition(":")
    if not is_number(port) or not 0 <= int(port) < 1 << 16:
        why = "value out of range" if port.isdecimal() else "invalid syntax"
        raise KubectlError(f"strconv.ParseUint: parsing {quoted(port)}: {why}")
    if colon and (problems := port_or_name(int_or_text(target))):
        raise KubectlError(",".join(problems))
    return {
        "name": text.replace(":", "-"),
        "protocol": "TCP",
        "port": int(port),
        "targetPort": int_or_text(target or port),
    }


@creates("ingress:")
def ingress(session: Session, name: str) -> Object:
    """An Ingress. A path that ends with `*` is a prefix."""
    command = session.command
    default = session.command.flag("default-backend")
    if not default and not command.values("rule"):
        raise KubectlError(
            "not enough information provided: every ingress has to either specify a default-backend (which catches "
            "all traffic) or a list of rules (which catch specific paths)"
        )
    paths: dict[str, list[Object]] = {}
    secrets: dict[str, str] = {}  # By host.
    for rule in command.values("rule"):
        if (found := re.match(INGRESS_RULE, rule)) is None:
            raise KubectlError(
                f"rule {rule} is invalid and should be in format host/path=svcname:svcport[,tls[=secret]]"
            )
        host, path, backend, has_tls, secret = found.groups()
        kind = "Prefix" if path.endswith("*") else "Exact"
        paths.setdefault(host, []).append(
            {"path": path.removesuffix("*"), "pathType": kind, "backend": _backend(backend)}
        )
        if has_tls and (host or secret):
            secrets.setdefault(host, secret)
    tls = [
        omit_empty(hosts=[host for host in secrets if host and secrets[host] == secret], secretName=secret)
        for secret in dict.fromkeys(secrets.values())
    ]
    rules = [omit_empty(host=host, http={"paths": each}) for host, each in paths.items()]
    notes = pairs(command.values("annotation"), "annotation {} is invalid and should be in format key=[value]")
    spec = omit_empty(
        ingressClassName=command.flag("class"), defaultBackend=default and _backend(default), tls=tls, rules=rules
    )
    return new(resources.INGRESSES, name, {"annotations": notes}, spec=spec)


def _backend(text: str) -> Object:
    if text.count(":") != 1:
        raise KubectlError("default-backend should be in format servicename:serviceport")
    name, port = text.split(":")
    return {"service": {"name": name, "port": {"number" if is_number(port) else "name": int_or_text(port)}}}


# -- policies -----------------------------------------------------------------------------------------


@creates("quota:")
def quota(session: Session, name: str) -> Object:
    """A ResourceQuota."""
    hard = amounts_in(session.command.flag("hard"), "Invalid argument syntax")
    scopes = session.command.flag("scopes")
    return new(resources.RESOURCE_QUOTAS, name, spec=omit_empty(hard=hard, scopes=scopes and scopes.split(",")))


@creates("poddisruptionbudgets:")
def disruption_budget(session: Session, name: str) -> Object:
    """A PodDisruptionBudget."""
    command = session.command
    least = command.flag("min-available")
    most = command.flag("max-unavailable")
    if not command.flag("selector"):
        raise KubectlError("a selector must be specified")
    if least and most:
        raise KubectlError("min-available and max-unavailable cannot be both specified")
    if not least and not most:
        raise KubectlError("one of min-available or max-unavailable must be specified")
    if not re.fullmatch("[0-9]+%?", least or most):
        raise KubectlError(f"invalid format specified for {'min-available' if least else 'max-unavailable'}")
    spec = {
        "minAvailable" if least else "maxUnavailable": int_or_text(least or most),
        "selector": selector_in(command.flag("selector")),
    }
    return new(resources.POD_DISRUPTION_BUDGETS, name, spec=spec)


@creates("priorityclass:")
def priority_class(session: Session, name: str) -> Object:
    """A PriorityClass."""
    command = session.command
    return new(
        resources.PRIORITY_CLASSES, name, value=command.number("value"), globalDefault=command.switch("global-default"),
        description=command.flag("description"), preemptionPolicy=command.flag("preemption-policy"),
    )  # fmt: skip
