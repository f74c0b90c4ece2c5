"""The table of well-known images: their contents, their default program and its behaviour.

The rows are in `images/*.json`, one image per line, in alphabetical order; `KnownImage` describes the fields. A
row's key is a suffix of the repository path, and the longest match wins: `bitnami/redis` takes precedence over
`redis`. A key with a tag, such as `luksa/kubia:v3`, describes one tag that differs. Rows are decoded on first use,
because a cluster runs few images.

Sizes are the rounded compressed sizes that a kubelet with containerd reports for amd64. Times and memory usage are
those of an idle program.
"""

import re
from collections.abc import Mapping
from functools import lru_cache
from pathlib import Path
from typing import Any, Literal

import msgspec

from kubesim.api.image_names import repository_of, split_image
from kubesim.containers.behaviour import (
    DESCRIBED_CPU_MILLI,
    IDLE_CPU_MILLI,
    Answer,
    Behaviour,
    Dependency,
    LogLine,
    Usage,
)

FOLDER = Path(__file__).parent / "images"
MB = 1_000_000
ALPINE_BYTES = 3_600_000
ALPINE_SHARE = 0.35  # The size of an Alpine variant relative to the Debian image.
COMPLAINT_SECONDS = 0.2
LIBRARY = ("docker.io/library/", "mirror.gcr.io/library/", "public.ecr.aws/docker/library/")
OFFICIAL = (*LIBRARY, "registry.k8s.io/")
# The programs that a full language image has, but its `slim` and `alpine` variants lack.
BUILD_TOOLS = "curl wget git ssh hg svn ps top free pgrep pkill gcc g++ make unzip"
APACHE = "apache2-foreground"  # The web server of PHP images.
USERS = {"": 0, "root": 0, "curl_user": 100, "nginx": 101, "nonroot": 65532, "nobody": 65534}
FIRST_USER = 1000
# The default ports of these images are rarely used for anything else, so they identify a custom image.
IDENTIFIED_BY_PORT = (
    "cassandra",
    "elasticsearch",
    "kafka",
    "mongo",
    "mssql/server",
    "mysql",
    "postgres",
    "rabbitmq",
    "redis",
)


class Requirement(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """A writable directory or a capability that a server needs to start. Otherwise it logs `says` and exits."""

    says: str  # Formatted with the {number} and {error} of the failed system call.
    folder: str = ""
    is_open: bool = False  # Whether every user may write there.
    capability: str = ""
    unless: str = ""  # A configuration file; mounting a custom one lifts the requirement.


PARTS = {
    "behavior": Behaviour, "complaint": LogLine, "demands": Requirement, "dependsOn": Dependency, "http": Answer,
    "log": LogLine, "usage": Usage,
}  # fmt: skip


class KnownImage(
    msgspec.Struct, frozen=True, kw_only=True, rename="camel", forbid_unknown_fields=True, cache_hash=True
):
    """One row. Field names follow the OCI image configuration and ContainerBehavior.

    A row spells them in camel case, such as `portFrom`, unless the field has a `name`. `entrypoint`, `cmd`, `user`,
    `workingDir`, `env` and `files` are the settings from the image's Dockerfile. `http`, `replies` and `serves` are its
    responses; `{hostname}`, `{version}`, `{path}` and `{VARIABLE=default}` are expanded in a body.
    """

    size_mb: float = msgspec.field(name="sizeMB")  # Compressed.
    # The source of the shell and tools; "" if there are none.
    base: Literal["", "alpine", "busybox", "debian", "redhat"] = ""
    program_names: str = msgspec.field(default="", name="programs")  # Additional programs, separated by spaces.
    entrypoint: tuple[str, ...] = ()
    cmd: tuple[str, ...] = ()
    server: tuple[str, ...] = ()  # The program to which its entrypoint script passes arguments that start with a dash.
    user: str = ""  # The default user; "" is root.
    working_dir: str = "/"
    ports: tuple[int, ...] = ()  # The ports that it listens on.
    port_from: str = ""  # The option or variable that overrides the port: `--port`, `PORT`.
    http: tuple[Answer, ...] = ()  # Static HTTP responses.
    serves: str = ""  # The name of a server in `web_servers.py`.
    logs_requests: bool = False  # Whether it logs a line per request.
    log: tuple[str | LogLine, ...] = ()  # Startup log; plain strings may contain strftime directives.
    # Its startup time, and its resource usage when idle and per request.
    behaviour: Behaviour = msgspec.field(default=Behaviour(), name="behavior")
    version: str = ""  # The version of `latest`, then the latest of each other series: `1.29.3 1.28.0`.
    versions: str = ""  # The versions that exist (see `well_known_tags.py`): `1.7-45`.
    needs: tuple[str, ...] = ()  # One of these variables must be set, or it logs `complaint` and exits.
    complaint: tuple[str | LogLine, ...] = ()
    heap: tuple[str, ...] = ()  # The variables that set its Java heap size, which otherwise depends on its limit.
    needs_memory: bool = False  # A limit below its memory usage kills it; other programs adapt to the limit.
    one_shot: bool = False  # Its server also has a one-shot mode, so it exits in a Job or an init container.
    stores_data: bool = False  # A database or a message broker: `test app` warns that replicas share no data.
    like: str = ""  # The row from which unset fields are inherited.
    demands: tuple[Requirement, ...] = ()  # The directories and capabilities that it requires.
    env: tuple[str, ...] = ()  # Variables that it sets: `NGINX_VERSION={version}`.
    files: tuple[tuple[str, str], ...] = ()  # Paths and contents; a directory ends with "/", a program is empty.
    replies: tuple[tuple[str, str], ...] = ()  # Replies to non-HTTP lines on its first port.
    # These fields are not in the table; they are derived from the image name that was looked up.
    name: str = ""  # The last part of the repository.
    is_complete: bool = False  # Whether all its programs and files are known.

    @property
    def is_base(self) -> bool:
        """Whether it is a base image, which has no server."""
        return self.behaviour.run_seconds is not None

    @property
    def user_id(self) -> int:
        """The UID of the image's user."""
        return user_id(self.user)

    @property
    def size_bytes(self) -> int:
        """The size of the compressed layers."""
        return round(self.size_mb * MB)

    @property
    def shell(self) -> bool:
        """Whether the image contains a shell."""
        return bool(self.base)

    @property
    def programs(self) -> tuple[str, ...]:
        """The programs that the image adds to its base image."""
        return tuple(self.program_names.split())

    def lines(self, hostname: str = "") -> tuple[LogLine, ...]:
        """The lines that it logs at startup."""
        return tuple(self._line(line, 0.0, 1, hostname) for line in self.log)

    def complaints(self) -> tuple[LogLine, ...]:
        """The error lines that it logs if a required variable is missing."""
        return tuple(self._line(line, COMPLAINT_SECONDS, 2) for line in self.complaint)

    def _line(self, line: str | LogLine, after_seconds: float, stream: int, hostname: str = "") -> LogLine:
        found = LogLine(line, after_seconds, stream=stream) if isinstance(line, str) else line
        text = found.text.replace("{version}", self.version).replace("{hostname}", hostname)
        return msgspec.structs.replace(found, text=text, dated="%" in text)


@lru_cache(maxsize=1)
def table() -> Mapping[str, msgspec.Raw]:
    """All rows by key, not decoded yet."""
    found: dict[str, msgspec.Raw] = {}
    for path in sorted(FOLDER.glob("*.json")):
        found |= msgspec.json.decode(path.read_bytes(), type=dict[str, msgspec.Raw])
    return found


@lru_cache(maxsize=1)
def _groups() -> Mapping[str, str]:
    files = {path.stem: msgspec.json.decode(path.read_bytes()) for path in sorted(FOLDER.glob("*.json"))}
    return {key: group for group, rows in files.items() for key in rows}


def group_of(image: str) -> str:
    """The name of the file that has an image's row, such as "monitoring"; "" if there is none."""
    return _groups().get(key_of(repository_of(image)), "")


def fields_of(key: str) -> dict[str, Any]:
    """The fields of a row, including those inherited through `like`."""
    own: dict[str, Any] = msgspec.json.decode(table()[key])
    return {**fields_of(own["like"]), "demands": [], **own} if "like" in own else own


@lru_cache(maxsize=1024)
def row(key: str) -> KnownImage:
    """Loads a row without validating it. A test does that, because msgspec needs 10 ms to analyze the types."""
    found: KnownImage = _made(KnownImage, fields_of(key))
    return found


def _made(kind: Any, fields: dict[str, Any]) -> Any:
    """Builds a struct from fields that have their JSON names."""
    names = dict(zip(kind.__struct_encode_fields__, kind.__struct_fields__, strict=True))
    return kind(**{names[name]: _value(name, value) for name, value in fields.items()})


def _value(name: str, value: Any) -> Any:
    if isinstance(value, list):
        return tuple(_value(name, each) for each in value)
    return _made(PARTS[name], value) if isinstance(value, dict) else value


def user_id(user: str) -> int:
    """Resolves the USER of an image to a UID."""
    name = user.partition(":")[0]
    return int(name) if name.isdecimal() else USERS.get(name, FIRST_USER)


def key_of(repository: str) -> str:
    """The key of the row that describes a repository; "" if there is none."""
    path = repository
    while path and path not in table():
        path = path.partition("/")[2]
    return path


@lru_cache(maxsize=4096)
def known_image(image: str, default_cpu_milli: int = IDLE_CPU_MILLI) -> KnownImage | None:
    """Looks up an image, and applies the variant and version of its tag, and the CPU usage if its row has none."""
    repository = repository_of(image)
    tag = split_image(image.partition("@")[0])[2]
    path = key_of(repository)
    if not path:
        return None
    key = path + tag if path + tag in table() else path
    found = _variant(row(key), tag)
    cpu_milli = fields_of(key).get("behavior", {}).get("cpuMilli", default_cpu_milli)
    is_that = "/" in path or repository.startswith(LIBRARY)  # Other images of this name may differ.
    return msgspec.structs.replace(
        found, version=version_of(tag, found.version), name=path.rpartition("/")[2],
        is_complete=repository.startswith(OFFICIAL), demands=found.demands if is_that else (),
        behaviour=msgspec.structs.replace(found.behaviour, cpu_milli=cpu_milli),
    )  # fmt: skip


def stores_data(container: Mapping[str, Any]) -> bool:
    """Whether a container has the image or the port of a database or a message broker."""
    if (known := known_image(container["image"])) is not None:
        return known.stores_data
    ports = {each["containerPort"] for each in container.get("ports") or ()}
    return any(row(key).ports[0] in ports for key in IDENTIFIED_BY_PORT)


def _variant(found: KnownImage, tag: str) -> KnownImage:
    """Applies the variant in a tag to a row: `alpine`, `slim`, `debug`, `nonroot`, `fpm`, `apache`."""
    changes: dict[str, Any] = {}
    if found.base == "debian" and "alpine" in tag:
        changes |= {"base": "alpine", "size_mb": max(ALPINE_BYTES + MB, round(found.size_bytes * ALPINE_SHARE)) / MB}
    if "alpine" in tag or "slim" in tag:
        changes["program_names"] = found.program_names.replace(BUILD_TOOLS, "")
    if not found.base and ("debug" in tag or "alpine" in tag):
        changes["base"] = "busybox" if "debug" in tag else "alpine"
    if "nonroot" in tag:
        changes["user"] = str(USERS["nonroot"])
    found = msgspec.structs.replace(found, **changes)
    return _php_variant(found, tag) if APACHE in found.programs else found


def _php_variant(found: KnownImage, tag: str) -> KnownImage:
    """The tag of a PHP image selects its server. PHP-FPM serves FastCGI, so a web server can use port 80."""
    changes: dict[str, Any]
    if "fpm" in tag:
        programs = found.program_names.replace(APACHE, "php-fpm")
        changes = {"cmd": ("php-fpm",), "ports": (9000,), "http": (), "program_names": programs}
    elif "apache" in tag and found.is_base:
        changes = {"cmd": (APACHE,), "ports": (80,), "http": (Answer(),)}
    else:
        return found
    behaviour = msgspec.structs.replace(found.behaviour, run_seconds=None)
    return msgspec.structs.replace(found, **changes, server=(), behaviour=behaviour)


@lru_cache(maxsize=256)
def custom_image(behaviour: Behaviour) -> KnownImage | None:
    """Builds the row for a custom image from the `image` field of a behaviour."""
    config = behaviour.image
    if config is None:
        return None
    like = known_image(config.like, DESCRIBED_CPU_MILLI) or KnownImage(size_mb=10, base="debian")
    said = {name: value for name, value in msgspec.structs.asdict(config).items() if value is not None}
    programs = (*like.programs, *said.pop("programs"), *(config.entrypoint or config.cmd or ())[:1])
    does = msgspec.structs.replace(behaviour, image=None, http=(), log=(), calls=None)
    if config.entrypoint or config.cmd or behaviour.http:  # It runs a different program than `like`.
        like = KnownImage(size_mb=like.size_mb, base=like.base, user=like.user, working_dir=like.working_dir)
    if config.needs:
        said["complaint"] = (f"error: {' or '.join(config.needs)} is not set",)
    return msgspec.structs.replace(
        like, **said, program_names=" ".join(each.rpartition("/")[2] for each in programs),
        behaviour=like.behaviour if does == Behaviour() else does, http=behaviour.http or like.http,
        log=behaviour.log or like.log, is_complete=False,
    )  # fmt: skip


def version_of(tag: str, versions: str) -> str:
    """Resolves a tag to a version: `1.28` is the latest known release of that series."""
    match = re.match(r":v?(\d+(?:\.\d+)*)", tag)
    if match is None:
        return versions.partition(" ")[0]
    return next((each for each in versions.split() if f"{each}.".startswith(f"{match[1]}.")), match[1])
