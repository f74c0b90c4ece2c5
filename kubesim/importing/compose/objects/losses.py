"""Reports the keys of a Compose file that the conversion does not use.

The tables list what is converted, and every other key that differs from its default is reported. So a key that is
added to the schema cannot be dropped silently. Keys are dotted paths without list indices and user-chosen names.
"""

from collections.abc import Collection, Iterator
from functools import cache

from kubesim.importing.compose.objects.context import Context
from kubesim.importing.compose.schema import Service
from kubesim.importing.compose.schema.part import Part

# Converted for every service, also for one that becomes an init container.
CONTAINER_KEYS = (
    "image", "pull_policy", "profiles", "command", "entrypoint", "working_dir", "environment", "env_file", "stdin_open",
    "tty", "user", "cap_add", "cap_drop", "privileged", "read_only", "security_opt", "cpus", "mem_limit",
    "mem_reservation", "shm_size", "tmpfs", "depends_on.condition", "depends_on.required",
    "deploy.resources.limits.cpus", "deploy.resources.limits.memory",
    "deploy.resources.reservations.cpus", "deploy.resources.reservations.memory",
    "volumes.type", "volumes.source", "volumes.target", "volumes.read_only", "volumes.volume.subpath",
    "volumes.tmpfs.size",
    "configs.source", "configs.target", "configs.mode", "secrets.source", "secrets.target", "secrets.mode",
    "pre_start.command", "pre_start.image", "pre_start.working_dir", "pre_start.environment", "pre_start.user",
    "build.context", "build.dockerfile", "build.dockerfile_inline", "build.target", "build.args", "build.tags",
    "build.additional_contexts", "build.cache_from", "build.cache_to", "build.entitlements", "build.labels",
    "build.network", "build.no_cache", "build.no_cache_filter", "build.platforms", "build.provenance", "build.pull",
    "build.sbom", "build.shm_size", "build.ssh",
)  # fmt: skip
# Converted for a service that has its own Pods.
POD_KEYS = (
    *CONTAINER_KEYS, "annotations", "labels", "label_file", "container_name", "hostname", "init", "ipc", "pid",
    "network_mode", "links", "dns", "dns_opt", "dns_search", "extra_hosts", "group_add", "sysctls", "platform",
    "stop_grace_period", "restart", "post_start.command", "pre_stop.command",
    "networks.aliases", "networks.ipv4_address", "networks.ipv6_address",
    "ports.target", "ports.published", "ports.host_ip", "ports.protocol", "ports.name", "expose.target",
    "expose.protocol",
    "healthcheck.test", "healthcheck.disable", "healthcheck.interval", "healthcheck.timeout", "healthcheck.retries",
    "deploy.mode", "deploy.endpoint_mode", "deploy.labels", "deploy.restart_policy.condition",
    "deploy.placement.constraints", "deploy.placement.preferences",
)  # fmt: skip
INIT_CONTAINER = "init container"
CONVERTED = {
    INIT_CONTAINER: (*CONTAINER_KEYS, "restart"),
    "DaemonSet": POD_KEYS,
    "Job": (*POD_KEYS, "scale", "deploy.replicas", "deploy.restart_policy.max_attempts"),
    "Deployment": (
        *POD_KEYS, "scale", "deploy.replicas", "deploy.update_config.parallelism", "deploy.update_config.order",
    ),
}  # fmt: skip
FILE_KEYS = ("name", "external", "file", "environment", "content")
CONVERTED_TOP_LEVEL = {
    "networks": ("internal",),
    "volumes": ("name", "external", "driver_opts"),
    "configs": FILE_KEYS,
    "secrets": FILE_KEYS,
}
DEFAULT_DRIVERS = ("bridge", "local")
ADVICE = {
    "blkio_config": "Kubernetes does not limit disk I/O",
    "cpu_shares": "use deploy.resources.reservations.cpus",
    "cpuset": "the kubelet's CPU manager chooses the cores",
    "deploy.placement.max_replicas_per_node": "use Pod anti-affinity or a topology spread constraint",
    "deploy.rollback_config": "`kubectl rollout undo` uses the update strategy",
    "devices": "a device plugin offers devices as resources",
    "external_links": "use a Service of type ExternalName for hosts outside the cluster",
    "gpus": "request a resource such as nvidia.com/gpu, which a device plugin offers",
    "healthcheck.start_period": "a failing readiness probe does not restart the container",
    "logging": "containers log to standard output, which `kubectl logs` shows",
    "oom_score_adj": "requests and limits determine which container is OOM-killed first",
    "pids_limit": "it is a kubelet setting",
    "runtime": "a RuntimeClass chooses the runtime",
    "ulimits": "it is a container runtime setting",
    "volumes_from": "mount the same volumes in both services",
}
NO_NEW_PRIVILEGES = ("no-new-privileges", "no-new-privileges:true", "no-new-privileges=true")
PULL_POLICIES = {"always": "Always", "never": "Never", "missing": "IfNotPresent", "if_not_present": "IfNotPresent"}


def report_project_losses(context: Context) -> None:
    """Reports the top-level settings that are not converted."""
    project = context.found.project
    if project.models:
        context.say("", "models is lost")
    for section, converted in CONVERTED_TOP_LEVEL.items():
        for name, part in getattr(project, section).items():
            for key in unconverted_keys(part, converted) if part is not None else ():
                if key != "driver" or part.driver not in DEFAULT_DRIVERS:
                    context.say("", f"{section}.{name}.{key} is lost")


def report_service_losses(context: Context, name: str, kind: str) -> None:
    """Reports the unconverted settings of a service that becomes `kind`, a key of CONVERTED."""
    service = context.services[name]
    for key in unconverted_keys(service, CONVERTED[kind]):
        context.say(name, f"{key} is lost: {ADVICE[key]}" if key in ADVICE else f"{key} is lost")
    for note in lost_container_values(service):
        context.say(name, note)
    if kind != INIT_CONTAINER:
        for note in lost_pod_values(service, context.names[name]):
            context.say(name, note)
    for note in lost_restart_policy(service, kind):
        context.say(name, note)


def unconverted_keys(part: Part, converted: Collection[str], prefix: str = "") -> Iterator[str]:
    """The keys below `part` that differ from their default and are not in `converted`."""
    for name, default in defaults_of(type(part)).items():
        key = prefix + name
        value = getattr(part, name)
        if value == default or key in converted:
            continue
        if isinstance(value, Part | dict | list) and any(each.startswith(f"{key}.") for each in converted):
            for child in children(value):
                yield from unconverted_keys(child, converted, f"{key}.")
        else:
            yield key


@cache
def defaults_of(model: type[Part]) -> dict[str, object]:
    """The default of each field. Cached, because pydantic inspects a factory's signature at every call."""
    return {name: field.get_default(call_default_factory=True) for name, field in model.model_fields.items()}


def children(value: object) -> list[Part]:
    """The nested mappings in a value: itself, or its items."""
    if isinstance(value, dict):
        value = list(value.values())
    items = value if isinstance(value, list) else [value]
    return [item for item in items if isinstance(item, Part)]


def lost_container_values(service: Service) -> Iterator[str]:
    """Notes on the container's keys of which only some values are converted."""
    for option in service.security_opt:
        if option not in NO_NEW_PRIVILEGES or service.privileged:
            yield f'security_opt "{option}" is lost'
    if service.pull_policy and service.pull_policy not in PULL_POLICIES:
        yield f'pull_policy "{service.pull_policy}" is lost'
    for key in ("entrypoint", "command"):
        if getattr(service, key) == []:
            yield f"the empty {key} is lost: Kubernetes then uses the image's default"
    for target, _, options in (text.partition(":") for text in service.tmpfs):
        if options:
            yield f'{target}: the tmpfs options "{options}" are lost'
    for mount in service.volumes:
        if mount.volume.subpath and not (mount.type == "volume" and mount.source):
            yield f"{mount.target}: volume.subpath is lost, because this is not a named volume"
    for other, dependency in service.depends_on.items():
        if dependency.condition == "service_started":
            yield f"it does not wait for {other}: Kubernetes starts Pods in any order"


def lost_pod_values(service: Service, service_name: str) -> Iterator[str]:
    """Notes on the Pod's keys of which only some values are converted."""
    if service.network_mode not in ("", "bridge", "host"):
        yield f'network_mode "{service.network_mode}" is lost: every Pod has its own IP address'
    for key in ("ipc", "pid"):
        if getattr(service, key) not in (None, "", "host", "private", "shareable"):
            yield f'{key} "{getattr(service, key)}" is lost'
    for group in service.group_add:
        if not group.isdigit():
            yield f'group_add "{group}" is lost: Kubernetes needs a numeric group ID'
    for network in filter(None, service.networks.values()):
        for address in filter(None, (network.ipv4_address, network.ipv6_address)):
            yield f"the address {address} is lost: other services use the name {service_name}"
    if service.healthcheck is not None and not service.healthcheck.test and not service.healthcheck.disable:
        yield "healthcheck is lost: it has no test, and Kubernetes ignores the HEALTHCHECK of an image"


def lost_restart_policy(service: Service, kind: str) -> Iterator[str]:
    """Notes on when and where the service runs."""
    policy = service.deploy.restart_policy
    condition = service.restart if policy is None else policy.condition
    restarts_always = condition in ("always", "unless-stopped", "any")
    if kind in ("Deployment", "DaemonSet") and condition and not restarts_always:
        yield f'the restart policy "{condition}" is lost: a {kind} always restarts its containers'
    if kind in ("Job", INIT_CONTAINER) and restarts_always:
        yield f'the restart policy "{condition}" is lost: the container is not restarted after it has succeeded'
    if kind == "Job" and service.deploy.mode in ("global", "global-job"):
        yield f'deploy.mode "{service.deploy.mode}" is lost: a Job does not run on every node'
