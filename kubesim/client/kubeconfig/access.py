"""Resolves a kubeconfig context into the API server's address, its certificate authority and the user's credentials.

Referenced files are read immediately, except for a token file, which may be rotated later. Conflicting settings are
rejected, as in kubectl. A server without a scheme uses plain HTTP. Over plain HTTP no credentials are sent, only the
impersonation headers.

Left out: compression. Upstream: k8s.io/client-go/tools/clientcmd/{client_config,validation}.go.
"""

import base64
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import msgspec

from kubesim.api import go_yaml
from kubesim.api.files import read_file
from kubesim.client.kubeconfig.auth_provider import token_of
from kubesim.client.kubeconfig.loading import Entry, Fields, Kubeconfig, KubeconfigError, TextLoader, text
from kubesim.system.files import with_slashes

EXEC_VERSIONS = ("client.authentication.k8s.io/v1", "client.authentication.k8s.io/v1beta1")
STOPPED_MINIKUBE = ". A stopped minikube has no context; `minikube start` writes it"
INTERACTIVE_MODES = ("Never", "IfAvailable", "Always")
PLUGIN_EXTENSION = "client.authentication.k8s.io/exec"  # The cluster's extension that is passed to exec plugins.


class ExecConfig(msgspec.Struct, frozen=True):
    """The configuration of an exec credential plugin."""

    api_version: str
    command: str
    args: tuple[str, ...] = ()
    env: tuple[tuple[str, str], ...] = ()
    install_hint: str = ""
    provide_cluster_info: bool = False
    interactive_mode: str = "IfAvailable"


class Impersonation(msgspec.Struct, frozen=True):
    """The user that requests impersonate."""

    user: str
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: tuple[tuple[str, tuple[str, ...]], ...] = ()


class Access(msgspec.Struct, frozen=True):
    """The connection settings for one cluster and user. `authority`, `certificate` and `key` are PEM, or empty."""

    context: str
    cluster: str
    user: str
    server: str
    namespace: str = "default"
    authority: bytes = b""
    insecure: bool = False
    tls_server_name: str = ""
    proxy_url: str = ""
    plugin_config: Any = None  # The cluster's extension for exec plugins.
    certificate: bytes = b""
    key: bytes = b""
    token: str = ""
    token_file: Path | None = None
    username: str = ""
    password: str = ""
    exec: ExecConfig | None = None
    impersonation: Impersonation | None = None
    profile: str = ""  # The profile's directory, if `kubesim start` wrote this context.
    provider: str = ""  # The program that wrote this context, if an extension names it (minikube does).
    is_sandboxed: bool = False  # The client is a simulated shell, so every request has the SANDBOX_HEADER.

    @property
    def address(self) -> str:
        """Host and port, for messages."""
        return urlsplit(self.server).netloc.rpartition("@")[2]


def access_of(config: Kubeconfig, context: str = "") -> Access:
    """Resolves the named context, or the current context."""
    name = context or config.current_context
    if not name:
        raise KubeconfigError(
            f"{config.where()} has no current context; name one with --context{available_contexts(config)}"
        )
    entry = config.contexts.get(name)
    if entry is None:
        advice = STOPPED_MINIKUBE if name == "minikube" else ""
        raise KubeconfigError(f'there is no context "{name}" in {config.where()}{available_contexts(config)}{advice}')
    cluster_name = text(entry.fields, "cluster", entry.file)
    user_name = text(entry.fields, "user", entry.file)
    cluster = config.clusters.get(cluster_name)
    if cluster is None:
        raise KubeconfigError(f'context "{name}" names the cluster "{cluster_name}", which {entry.file} does not have')
    user = config.users.get(user_name) if user_name else Entry({}, entry.file)
    if user is None:
        raise KubeconfigError(f'context "{name}" names the user "{user_name}", which {entry.file} does not have')
    cluster_settings = cluster_fields(cluster, cluster_name)
    return Access(
        context=name,
        cluster=cluster_name,
        user=user_name,
        namespace=text(entry.fields, "namespace", entry.file) or "default",
        profile=extension_of(entry.fields, "profile"),
        provider=extension_of(entry.fields, "provider") or extension_of(cluster.fields, "provider"),
        **cluster_settings,
        **user_fields(user, user_name, is_secure=urlsplit(cluster_settings["server"]).scheme == "https"),
    )


def available_contexts(config: Kubeconfig) -> str:
    """Lists the available contexts, for an error message."""
    return f"; there is {', '.join(config.contexts)}" if config.contexts else "; there is none"


def cluster_fields(entry: Entry, name: str) -> Fields:
    """The fields of `Access` that come from a cluster."""
    fields, file = entry
    server = text(fields, "server", file)
    url = server if "://" in server else f"http://{server}"
    if not is_http_url(url):
        raise KubeconfigError(f'cluster "{name}" in {file}: server {server!r} is not a valid API server URL')
    authority = content(entry, "certificate-authority", f'cluster "{name}"')
    insecure = text(fields, "insecure-skip-tls-verify", file).lower() in go_yaml.TRUE
    if authority and insecure:
        raise KubeconfigError(
            f'cluster "{name}" in {file}: specifying a root certificates file with the insecure flag is not allowed'
        )
    proxy = text(fields, "proxy-url", file)
    if proxy and not is_http_url(proxy):
        raise KubeconfigError(
            f'cluster "{name}" in {file}: proxy-url {proxy!r} must begin with http:// or https://, followed by a host'
        )
    return {
        "server": urlsplit(url).geturl().rstrip("/"),
        "authority": authority,
        "insecure": insecure,
        "tls_server_name": text(fields, "tls-server-name", file),
        "proxy_url": proxy,
        "plugin_config": plugin_config(entry, name),
    }


def is_http_url(url: str) -> bool:
    """Whether this is an HTTP or HTTPS URL with a host and, if it has one, a valid port."""
    try:
        parts = urlsplit(url)
        return parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False


def user_fields(entry: Entry, name: str, *, is_secure: bool) -> Fields:
    """The fields of `Access` that come from a user. An exec plugin runs only if there are no other credentials."""
    fields, file = entry
    what = f'user "{name}"'
    token = text(fields, "token", file)
    token_file = text(fields, "tokenFile", file)
    username = text(fields, "username", file)
    password = text(fields, "password", file)
    if (token or token_file) and (username or password):
        raise KubeconfigError(
            f"{what} in {file}: more than one authentication method found; found [token basicAuth], only one is allowed"
        )
    if fields.get("exec") and fields.get("auth-provider") is not None:
        raise KubeconfigError(f"{what} in {file}: authProvider cannot be provided in combination with an exec plugin")
    plugin = plugin_of(fields["exec"], what, file) if fields.get("exec") else None
    certificate = content(entry, "client-certificate", what)
    key = content(entry, "client-key", what) if certificate else b""
    if certificate and not key:
        raise KubeconfigError(f"{what} in {file}: a client certificate and its key must both be given")
    acts_as = impersonation(fields, what, file)
    if not is_secure:
        return {"impersonation": acts_as}
    if fields.get("auth-provider") is not None and not token and not token_file:
        token = token_of(fields["auth-provider"], what, file)
    has_credentials = bool(token or token_file or username or password or certificate)
    return {
        "certificate": certificate,
        "key": key,
        "token": token,
        "token_file": resolve_path(file, token_file) if token_file else None,
        "username": username,
        "password": password,
        "exec": None if has_credentials else plugin,
        "impersonation": acts_as,
    }


def content(entry: Entry, key: str, what: str) -> bytes:
    """Reads a PEM value from inline data or from a file. Inline data takes precedence."""
    fields, file = entry
    if data := text(fields, f"{key}-data", file):
        try:
            return base64.b64decode("".join(data.splitlines()), validate=True)
        except ValueError:
            raise KubeconfigError(f"{what} in {file}: {key}-data is not base64") from None
    path = text(fields, key, file)
    if not path:
        return b""
    try:
        return read_file(resolve_path(file, path))
    except OSError as error:
        raise KubeconfigError(f"{what} in {file}: unable to read {key} {path} ({error.strerror})") from None


def resolve_path(file: Path, path: str) -> Path:
    """A path in a kubeconfig is relative to that file."""
    return file.parent / Path(path).expanduser()


def plugin_of(plugin: object, what: str, file: Path) -> ExecConfig:
    """The exec section of a user."""
    if not isinstance(plugin, dict):
        raise KubeconfigError(f"{what} in {file}: exec must be a mapping")
    version = text(plugin, "apiVersion", file)
    command = text(plugin, "command", file)
    if version not in EXEC_VERSIONS:
        raise KubeconfigError(f"{what} in {file}: exec.apiVersion {version!r} must be {' or '.join(EXEC_VERSIONS)}")
    if not command:
        raise KubeconfigError(f"{what} in {file}: exec.command must be given")
    mode = text(plugin, "interactiveMode", file) or ("" if version.endswith("/v1") else "IfAvailable")
    if mode not in INTERACTIVE_MODES:
        raise KubeconfigError(f"{what} in {file}: exec.interactiveMode must be {', '.join(INTERACTIVE_MODES)}")
    if "/" in with_slashes(command) and not Path(command).is_absolute():
        command = str(resolve_path(file, command))
    variables = [item for item in plugin.get("env") or () if isinstance(item, dict)]
    return ExecConfig(
        api_version=version,
        command=command,
        args=texts(plugin, "args", file),
        env=tuple((text(item, "name", file), text(item, "value", file)) for item in variables),
        install_hint=text(plugin, "installHint", file),
        provide_cluster_info=text(plugin, "provideClusterInfo", file).lower() in go_yaml.TRUE,
        interactive_mode=mode,
    )


def plugin_config(entry: Entry, cluster: str) -> Any:
    """The cluster's extension for exec plugins. Reads the file again, because the first pass loads only strings."""
    extensions = entry.fields.get("extensions") or ()
    if not any(isinstance(each, dict) and each.get("name") == PLUGIN_EXTENSION for each in extensions):
        return None
    source = read_file(entry.file)
    names = [each["name"] for each in next(go_yaml.load_all(source, TextLoader))["clusters"]]
    fields = next(go_yaml.load_all(source))["clusters"][names.index(cluster)]["cluster"]
    return next(each.get("extension") for each in fields["extensions"] if each.get("name") == PLUGIN_EXTENSION)


def impersonation(fields: Fields, what: str, file: Path) -> Impersonation | None:
    """Parses the fields as, as-groups, as-uid and as-user-extra."""
    user = text(fields, "as", file)
    uid = text(fields, "as-uid", file)
    groups = texts(fields, "as-groups", file)
    extra = fields.get("as-user-extra") or {}
    if not user:
        if groups or uid or extra:
            raise KubeconfigError(
                f"{what} in {file}: requesting uid, groups or user-extra without impersonating a user"
            )
        return None
    if not isinstance(extra, dict):
        raise KubeconfigError(f"{what} in {file}: as-user-extra must be a mapping")
    pairs = tuple((key, texts(extra, key, file)) for key in extra)
    return Impersonation(user, groups, uid, pairs)


def texts(fields: Fields, key: str, file: Path) -> tuple[str, ...]:
    """A field's list of strings; empty if it is not given."""
    values = fields.get(key) or ()
    if not isinstance(values, list | tuple):
        raise KubeconfigError(f"{file}: {key} must be a list")
    return tuple(map(str, values))


def extension_of(fields: Fields, key: str) -> str:
    """A field of an extension; `kubesim start` and minikube mark their entries with one."""
    for extension in fields.get("extensions") or ():
        content = extension.get("extension") if isinstance(extension, dict) else None
        if isinstance(content, dict) and isinstance(content.get(key), str):
            return str(content[key])
    return ""
