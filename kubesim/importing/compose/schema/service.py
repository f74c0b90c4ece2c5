"""The fields of a service."""

from functools import partial
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Field

from kubesim.importing.compose import short_forms as short
from kubesim.importing.compose.schema.part import Anything, Mode, Pairs, Part, Scalar, Seconds, Size, Texts, Words

# -- mounts --------------------------------------------------------------------------------------------
# Volumes, configs and secrets in a container.


class VolumeOptions(Part):
    """Options for mounting a named volume."""

    labels: Pairs = Field(default_factory=dict)
    nocopy: bool = False
    subpath: str = ""


class TmpfsOptions(Part):
    """Options for mounting a tmpfs."""

    size: Size | None = None
    mode: Mode | None = None


class Mount(Part):
    """Something that is mounted into a container."""

    type: Literal["bind", "volume", "tmpfs", "cluster", "npipe", "image"]
    source: str = ""
    target: str
    read_only: bool = False
    consistency: str = ""
    bind: Anything = Field(default_factory=dict)
    volume: VolumeOptions = Field(default_factory=VolumeOptions)
    tmpfs: TmpfsOptions = Field(default_factory=TmpfsOptions)
    image: Anything = Field(default_factory=dict)


class FileMount(Part):
    """A config or a secret that a service gets as a file."""

    source: str
    target: str = ""
    uid: str = ""
    gid: str = ""
    mode: Mode | None = None


# -- service -------------------------------------------------------------------------------------------

# How many containers run, where, and how they are replaced.


class Amount(Part):
    """CPU and memory."""

    cpus: float | None = None
    memory: Size | None = None
    pids: int | None = None
    devices: list[Anything] = Field(default_factory=list)
    generic_resources: list[Anything] = Field(default_factory=list)


class Resources(Part):
    """The resource limits and reservations of a container."""

    limits: Amount = Field(default_factory=Amount)
    reservations: Amount = Field(default_factory=Amount)


class Update(Part):
    """The update strategy."""

    parallelism: int = 1
    order: Literal["start-first", "stop-first"] = "stop-first"
    delay: Seconds = 0
    monitor: Seconds = 0
    failure_action: str = ""
    max_failure_ratio: float = 0


class Restart(Part):
    """The restart policy."""

    condition: str = "any"
    delay: Seconds = 0
    max_attempts: int | None = None
    window: Seconds = 0


class Placement(Part):
    """Constraints on the nodes that containers run on."""

    constraints: Texts = Field(default_factory=list)
    preferences: list[dict[str, str]] = Field(default_factory=list)
    max_replicas_per_node: int | None = None


class Deploy(Part):
    """How many containers run, and where."""

    mode: Literal["replicated", "global", "replicated-job", "global-job"] = "replicated"
    replicas: Annotated[int, Field(ge=0)] | None = None
    endpoint_mode: str = ""
    labels: Pairs = Field(default_factory=dict)
    resources: Resources = Field(default_factory=Resources)
    restart_policy: Restart | None = None
    placement: Placement = Field(default_factory=Placement)
    update_config: Update | None = None
    rollback_config: Update | None = None


# How an image is built. kubesim builds none, but names the image and reads its Dockerfile.


class Build(Part):
    """How an image is built. kubesim builds none."""

    context: str = "."
    dockerfile: str = "Dockerfile"
    dockerfile_inline: str = ""
    target: str = ""
    args: Pairs = Field(default_factory=dict)
    additional_contexts: Pairs = Field(default_factory=dict)
    cache_from: Texts = Field(default_factory=list)
    cache_to: Texts = Field(default_factory=list)
    entitlements: Texts = Field(default_factory=list)
    extra_hosts: Any = None
    isolation: str = ""
    labels: Pairs = Field(default_factory=dict)
    network: str = ""
    no_cache: bool = False
    no_cache_filter: Texts = Field(default_factory=list)
    platforms: Texts = Field(default_factory=list)
    privileged: bool = False
    provenance: Scalar = ""
    pull: bool = False
    sbom: Scalar = ""
    secrets: list[Any] = Field(default_factory=list)
    shm_size: Size = 0
    ssh: Pairs = Field(default_factory=dict)
    tags: Texts = Field(default_factory=list)
    ulimits: Anything = Field(default_factory=dict)


class Port(Part):
    """A port of a container, and where it is published."""

    target: int = Field(ge=1, le=65535)
    published: str = ""
    host_ip: str = ""
    protocol: Annotated[Literal["tcp", "udp", "sctp"], BeforeValidator(lambda value: str(value).lower())] = "tcp"
    app_protocol: str = ""
    mode: str = "ingress"
    name: str = ""


class EnvFile(Part):
    """A file with environment variables."""

    path: str
    format: str = ""
    required: bool = True


class Dependency(Part):
    """A service that must start first."""

    condition: Literal["service_started", "service_healthy", "service_completed_successfully"] = "service_started"
    restart: bool = False
    required: bool = True


class Healthcheck(Part):
    """The health check of a container."""

    test: Annotated[list[str], BeforeValidator(short.test)] = Field(default_factory=list)
    disable: bool = False
    interval: Seconds = 30
    timeout: Seconds = 30
    retries: int = 3
    start_period: Seconds = 0
    start_interval: Seconds = 5


class Attachment(Part):
    """A service's settings in one network."""

    aliases: Texts = Field(default_factory=list)
    driver_opts: Anything = Field(default_factory=dict)
    gw_priority: float = 0
    interface_name: str = ""
    ipv4_address: str = ""
    ipv6_address: str = ""
    link_local_ips: Texts = Field(default_factory=list)
    mac_address: str = ""
    priority: float = 0


class Hook(Part):
    """A command that runs before a container starts, after it starts, or before it stops."""

    command: Words
    image: str = ""  # For `pre_start`, which runs in a separate container.
    user: str = ""
    privileged: bool = False
    working_dir: str = ""
    environment: Pairs = Field(default_factory=dict)


class Extends(Part):
    """The service that this one inherits its fields from."""

    service: str
    file: str = ""


Ports = Annotated[list[Port], BeforeValidator(short.ports)]
EnvFiles = Annotated[list[EnvFile], BeforeValidator(partial(short.fields, "path"))]
FileMounts = Annotated[list[FileMount], BeforeValidator(partial(short.fields, "source"))]


class Service(Part):
    """One service. The fields below the line are not converted, and are reported as lost."""

    annotations: Pairs = Field(default_factory=dict)
    build: Annotated[Build | None, BeforeValidator(partial(short.field, "context"))] = None
    cap_add: Texts = Field(default_factory=list)
    cap_drop: Texts = Field(default_factory=list)
    command: Words | None = None
    configs: FileMounts = Field(default_factory=list)
    container_name: str = ""
    cpus: float | None = None
    depends_on: Annotated[dict[str, Dependency], BeforeValidator(short.dependencies)] = Field(default_factory=dict)
    deploy: Annotated[Deploy, BeforeValidator(short.optional_mapping)] = Deploy()
    dns: Texts = Field(default_factory=list)
    dns_opt: Texts = Field(default_factory=list)
    dns_search: Texts = Field(default_factory=list)
    entrypoint: Words | None = None
    env_file: EnvFiles = Field(default_factory=list)
    environment: Pairs = Field(default_factory=dict)
    expose: Ports = Field(default_factory=list)
    extends: Annotated[Extends | None, BeforeValidator(partial(short.field, "service"))] = None
    extra_hosts: Annotated[dict[str, list[str]], BeforeValidator(short.hosts)] = Field(default_factory=dict)
    group_add: Texts = Field(default_factory=list)
    healthcheck: Healthcheck | None = None
    hostname: str = ""
    image: str = ""
    init: bool = False
    ipc: str = ""
    label_file: Texts = Field(default_factory=list)
    labels: Pairs = Field(default_factory=dict)
    links: Texts = Field(default_factory=list)
    mem_limit: Size | None = None
    mem_reservation: Size | None = None
    network_mode: str = ""
    networks: Annotated[dict[str, Attachment | None], BeforeValidator(short.names)] = Field(default_factory=dict)
    pid: str | None = None
    platform: str = ""
    ports: Ports = Field(default_factory=list)
    post_start: list[Hook] = Field(default_factory=list)
    pre_start: list[Hook] = Field(default_factory=list)
    pre_stop: list[Hook] = Field(default_factory=list)
    privileged: bool = False
    profiles: Texts = Field(default_factory=list)
    pull_policy: str = ""
    read_only: bool = False
    restart: Scalar = ""
    scale: Annotated[int, Field(ge=0)] | None = None
    secrets: FileMounts = Field(default_factory=list)
    shm_size: Size | None = None
    stdin_open: bool = False
    stop_grace_period: Seconds | None = None
    sysctls: Pairs = Field(default_factory=dict)
    tmpfs: Texts = Field(default_factory=list)
    tty: bool = False
    user: str = ""
    volumes: Annotated[list[Mount], BeforeValidator(short.volumes)] = Field(default_factory=list)
    working_dir: str = ""
    # -----------------------------------------------------------------------------------------------------
    attach: bool = True
    blkio_config: Anything = Field(default_factory=dict)
    cgroup: str = ""
    cgroup_parent: str = ""
    cpu_count: int = 0
    cpu_percent: float = 0
    cpu_period: Scalar = ""
    cpu_quota: Scalar = ""
    cpu_rt_period: Scalar = ""
    cpu_rt_runtime: Scalar = ""
    cpu_shares: float = 0
    cpuset: str = ""
    credential_spec: Anything = Field(default_factory=dict)
    develop: Anything | None = None
    device_cgroup_rules: Texts = Field(default_factory=list)
    devices: list[str | Anything] = Field(default_factory=list)
    domainname: str = ""
    external_links: Texts = Field(default_factory=list)
    gpus: Literal["all"] | list[Anything] | None = None
    isolation: str = ""
    logging: Anything = Field(default_factory=dict)
    mac_address: str = ""
    mem_swappiness: int | None = None
    memswap_limit: Scalar = ""
    models: list[str] | Anything = Field(default_factory=list)
    oom_kill_disable: bool = False
    oom_score_adj: int = 0
    pids_limit: int = 0
    provider: Anything | None = None
    pull_refresh_after: str = ""
    runtime: str = ""
    security_opt: Texts = Field(default_factory=list)
    stop_signal: str = ""
    storage_opt: Anything = Field(default_factory=dict)
    ulimits: Anything = Field(default_factory=dict)
    use_api_socket: bool = False
    userns_mode: str = ""
    uts: str = ""
    volumes_from: Texts = Field(default_factory=list)
