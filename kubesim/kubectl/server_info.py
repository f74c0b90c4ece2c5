"""Information about the server: `version`, `api-versions`, `api-resources` and `cluster-info`.

Upstream: k8s.io/kubectl/pkg/cmd/version, apiresources and clusterinfo.
"""

from kubesim import KUBERNETES_MINOR, KUBERNETES_VERSION
from kubesim.api import resources as kinds
from kubesim.api.errors import ApiError
from kubesim.api.meta import with_fields
from kubesim.api.session import STDOUT
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.api.yaml_writer import to_yaml
from kubesim.kubectl.builder import AGGREGATED
from kubesim.kubectl.command import Command
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.logs import read_log
from kubesim.kubectl.printing import Columns, Printer, without_managers
from kubesim.kubectl.session import Session

CLIENT = {
    "major": "1",
    "minor": str(KUBERNETES_MINOR),
    "gitVersion": KUBERNETES_VERSION,
    "compiler": "python",
    "platform": "kubesim",
}
KUSTOMIZE = "v5.8.1"  # The version in the kubectl release that this one emulates.
RESOURCE_COLUMNS = ["NAME", "SHORTNAMES", "APIVERSION", "NAMESPACED", "KIND", "VERBS", "CATEGORIES"]
DUMPED = (
    kinds.EVENTS,
    kinds.REPLICATION_CONTROLLERS,
    kinds.SERVICES,
    kinds.DAEMON_SETS,
    kinds.DEPLOYMENTS,
    kinds.REPLICA_SETS,
    kinds.PODS,
)


async def version(session: Session) -> None:
    """Prints the versions. The client version is printed even if the server is unreachable."""
    command = session.command
    output = session.command.flag("output")
    if command.arguments:
        raise KubectlError(f"extra arguments: [{' '.join(command.arguments)}]")
    if output not in ("", "json", "yaml"):
        raise KubectlError("--output must be 'yaml' or 'json'")
    known: Object = {"clientVersion": CLIENT, "kustomizeVersion": KUSTOMIZE}
    try:
        if not command.switch("client"):
            known["serverVersion"] = await session.page("/version")
    finally:
        if output:
            session.say(to_yaml(known) if output == "yaml" else to_json(known, indent=2, sort=False))
        for key, value in () if output else known.items():
            number = value if isinstance(value, str) else value["gitVersion"]
            session.say(f"{key.removesuffix('Version').title()} Version: {number}")


async def _versions(session: Session) -> list[tuple[str, Object]]:
    """Every version of every API group, with each group's preferred version first."""
    if words := session.command.arguments:
        raise session.command.misused(f"unexpected arguments: [{' '.join(words)}]")
    groups = [group for path in ("/api", "/apis") for group in (await session.page(path, AGGREGATED))["items"]]
    return [(group["metadata"].get("name", ""), each) for group in groups for each in group["versions"]]


async def api_versions(session: Session) -> None:
    """Lists the API versions that the server supports."""
    versions = [f"{group}/{each['version']}".removeprefix("/") for group, each in await _versions(session)]
    session.say("\n".join(sorted(versions)))


async def api_resources(session: Session) -> None:
    """The kinds that the server has, each in its preferred version."""
    command = session.command
    output = session.command.flag("output")
    by = session.command.flag("sort-by")
    if output not in ("", "json", "kyaml", "name", "wide", "yaml"):
        allowed = "allowed formats are: json,kyaml,name,wide,yaml"
        raise KubectlError(f"unable to match a printer suitable for the output format {quoted(output)}, {allowed}")
    if by not in ("", "name", "kind"):
        raise KubectlError("--sort-by accepts only name or kind")
    known: dict[tuple[str, str], Object] = {}
    for group, each in await _versions(session):
        for entry in each.get("resources") or ():
            known.setdefault((group, entry["resource"]), _api_resource(group, each["version"], entry))
    found = sorted(
        (each for each in known.values() if _is_asked(each, command)),
        key=lambda each: (each.get(by or "group", ""), each["name"]),
    )
    if output == "name":
        session.out("".join(f"{each['name']}.{each.get('group', '')}".removesuffix(".") + "\n" for each in found))
    elif output in ("", "wide"):
        rows = [RESOURCE_COLUMNS, *map(_resource_row, found)][command.switch("no-headers") :]
        session.out(Columns().text([row if output else row[:-2] for row in rows]))
    else:
        whole = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "", "resources": found or None}
        Printer(session, is_typed=True).print(whole)


def _api_resource(group: str, version: str, entry: Object) -> Object:
    return {
        "name": entry["resource"],
        "singularName": entry.get("singularResource", ""),
        "namespaced": entry["scope"] == "Namespaced",
        **({"group": group} if group else {}),
        "version": version,
        "kind": (entry.get("responseKind") or {}).get("kind", ""),
        **{key: entry[key] for key in ("verbs", "shortNames", "categories") if entry.get(key)},
    }


def _is_asked(resource: Object, command: Command) -> bool:
    return (
        "verbs" in resource
        and ("api-group" not in command.flags or command.flag("api-group") == resource.get("group", ""))
        and ("namespaced" not in command.flags or command.switch("namespaced") == resource["namespaced"])
        and all({*command.values(key)} <= {*resource.get(key, ())} for key in ("verbs", "categories"))
    )


def _resource_row(each: Object) -> list[str]:
    short, verbs, categories = (",".join(each.get(key, ())) for key in ("shortNames", "verbs", "categories"))
    api_version = f"{each.get('group', '')}/{each['version']}".removeprefix("/")
    return [each["name"], short, api_version, str(each["namespaced"]).lower(), each["kind"], verbs, categories]


async def cluster_info(session: Session) -> None:
    """Prints the addresses of the control plane and of the Services that are labelled as cluster services."""
    server = session.login.cluster["server"]
    namespace = session.command.flag("namespace") or "kube-system"
    try:
        services = await session.client.list(kinds.SERVICES, namespace, Options("kubernetes.io/cluster-service=true"))
        session.say(f"Kubernetes control plane is running at {server}")
        for service in services.items:
            title = service.object["metadata"]["labels"].get("kubernetes.io/name") or service.name
            session.say(f"{title} is running at {_link(server, service.object)}")
    finally:
        session.say("\nTo further debug and diagnose cluster problems, use 'kubectl cluster-info dump'.")


def _link(server: str, service: Object) -> str:
    ports = service["spec"].get("ports") or [{}]
    name = service["metadata"]["name"]
    for balancer in service["status"]["loadBalancer"].get("ingress", ()):
        return "".join(f"http://{balancer.get('ip') or balancer['hostname']}:{port['port']} " for port in ports)
    named = f"{name}:{ports[0].get('name', '')}"
    named = f"https:{named}" if named.endswith(":https") or ports[0].get("port") == 443 else named.removesuffix(":")
    return f"{server}/api/v1/namespaces/{service['metadata']['namespace']}/services/{named}/proxy"


async def dump(session: Session) -> None:
    """Dumps nodes, workloads, events and logs to standard output, or to files in a directory."""
    command = session.command
    output = session.command.flag("output")
    folder = "" if command.flag("output-directory") == "-" else command.flag("output-directory")
    if output not in ("json", "yaml"):
        raise KubectlError("the built-in kubectl can only dump as json or yaml")

    def keep(path: str, data: bytes) -> None:
        session.write_file(f"{folder}/{path}", data) if folder else session.terminal.write(STDOUT, data)

    namespaces = command.values("namespaces") or ("kube-system", session.namespace)
    if command.switch("all-namespaces"):
        namespaces = tuple(each.name for each in (await session.client.list(kinds.NAMESPACES)).items)
    for namespace, row in [("", kinds.NODES), *((namespace, row) for namespace in namespaces for row in DUMPED)]:
        found = await session.client.list(row, namespace)
        items = [with_fields(without_managers(each.object), {"apiVersion": None, "kind": None}) for each in found.items]
        head = {
            "kind": row.list_kind,
            "apiVersion": row.api_version,
            "metadata": {"resourceVersion": str(found.revision)},
        }
        whole = {**head, "items": items}
        text = (
            "---\n" * bool(namespace) + to_yaml(whole)
            if output == "yaml"
            else to_json(whole, indent=4, sort=False) + "\n"
        )
        keep(f"{namespace}/{row.plural.replace('controllers', '-controllers')}.{output}".lstrip("/"), text.encode())
        for pod in found.items if row == kinds.PODS else ():
            keep(f"{namespace}/{pod.name}/logs.txt", await _all_logs(session, pod.object))
    if folder:
        session.say(f"Cluster info dumped to {folder}")


async def _all_logs(session: Session, pod: Object) -> bytes:
    kept = bytearray()
    for container in (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"]):
        whose = (
            f"logs for container {container['name']} of pod {pod['metadata']['namespace']}/{pod['metadata']['name']}"
        )
        kept += f"==== START {whose} ====\n".encode()
        try:
            await read_log(session, pod, {"container": container["name"]}, kept.extend)
        except ApiError as error:
            kept += f"Request log error: {error}\n".encode()
        kept += f"==== END {whose} ====\n".encode()
    return bytes(kept)
