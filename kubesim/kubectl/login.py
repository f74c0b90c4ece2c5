"""Selects the cluster and user for a command, from the kubeconfig and the flags that override it.

Upstream: k8s.io/client-go/tools/clientcmd/client_config.go.
"""

import posixpath
from base64 import b64encode
from pathlib import PurePath

import yaml

from kubesim.api import go_yaml
from kubesim.api.connection import OWN_CERTIFICATE, Login
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.kubectl.command import Command
from kubesim.kubectl.errors import KubectlError, PlainError
from kubesim.kubectl.terminal import Terminal
from kubesim.system.files import with_slashes

OWN = "kubesim"
FILES = ("certificate-authority", "client-certificate", "client-key")
CLUSTER_FLAGS = ("server", "certificate-authority", "insecure-skip-tls-verify", "tls-server-name", "proxy-url")
USER_FLAGS = ("client-certificate", "client-key", "token", "as", "as-uid")


def own_config(namespace: str) -> Object:
    """The kubeconfig of a kubectl that was given a client instead of a file."""
    context = {"cluster": OWN, "namespace": namespace, "user": OWN}
    user = {"client-certificate-data": OWN_CERTIFICATE, "client-key-data": OWN_CERTIFICATE}
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": OWN, "cluster": {"server": "https://127.0.0.1:8443"}}],
        "contexts": [{"name": OWN, "context": context}],
        "current-context": OWN,
        "users": [{"name": OWN, "user": user}],
    }


def read_config(terminal: Terminal, paths: list[str]) -> Object:
    """Merges kubeconfig files; the first entry with a name wins. A missing file counts as empty."""
    config: Object = {"apiVersion": "v1", "kind": "Config", "clusters": [], "contexts": [], "users": []}
    for path in paths:
        try:
            content = go_yaml.load(terminal.read_file(path)) or {}
            for section in ("clusters", "contexts", "users"):
                known = [entry["name"] for entry in config[section]]
                config[section] += [entry for entry in content.get(section) or () if entry["name"] not in known]
                for entry in config[section]:
                    _check_strings(entry.get(section.removesuffix("s")) or {}, path)
        except FileNotFoundError:
            continue
        except OSError, yaml.YAMLError, AttributeError, KeyError, TypeError:
            raise KubectlError(f'error loading config file "{path}": it cannot be read as a kubeconfig') from None
        config = {key: value for key, value in content.items() if value} | config
    return {"current-context": "", **config}


def _check_strings(fields: Object, path: str) -> None:
    for key in (*FILES, "tokenFile", "namespace"):
        if not isinstance(fields.get(key) or "", str):
            raise KubectlError(f'error loading config file "{path}": {key} must be a string')


def entry_of(config: Object, section: str, name: str) -> Object | None:
    """The fields of the `cluster`, `context` or `user` that has this name."""
    return next((each.get(section) or {} for each in config.get(f"{section}s") or () if each["name"] == name), None)


def context_of(config: Object, command: Command) -> Object:
    """The context that a command works in."""
    name = command.flag("context") or config.get("current-context", "")
    context = entry_of(config, "context", name)
    if context is None and name:
        raise PlainError(f"Error in configuration: context was not found for specified context: {name}")
    return context or {}


def login_of(config: Object, paths: list[str], command: Command, terminal: Terminal) -> Login:
    """The cluster and user of a command. `paths` are the files from which `config` was merged."""
    context = context_of(config, command)
    given = {name: values[-1] for name, values in command.flags.items() if name not in command.verb.local_flags}
    entries = []
    for section, flags in (("cluster", CLUSTER_FLAGS), ("user", USER_FLAGS)):
        name = given.get(section) or context.get(section, "")
        entry = entry_of(config, section, name)
        if entry is None and given.get(section):
            raise KubectlError(
                f'auth info "{name}" does not exist' if section == "user" else f'no server found for cluster "{name}"'
            )
        over = {flag: given[flag] for flag in flags if given.get(flag)}
        folder = _folder_of(terminal, paths, section, name)
        entries.append(_with_files(entry or {}, folder, name, terminal) | _with_files(over, "", name, terminal))
    cluster, user = entries
    if not cluster.get("server"):
        raise KubectlError("the kubeconfig has no current server; select one with `kubectl config use-context NAME`")
    if command.switch("insecure-skip-tls-verify"):
        cluster.pop("certificate-authority-data", None)
    elif given.get("certificate-authority"):
        cluster.pop("insecure-skip-tls-verify", None)
    if command.values("as-group"):
        user["as-groups"] = list(command.values("as-group"))
    for key, _, value in (pair.partition("=") for pair in command.values("as-user-extra")):
        extra = user.get("as-user-extra", {})
        user["as-user-extra"] = {**extra, key: [*extra.get(key, ()), value]}
    if not user.get("as") and any(user.get(key) for key in ("as-groups", "as-uid", "as-user-extra")):
        raise KubectlError(f"requesting uid, groups or user-extra for {name} without impersonating a user")
    return Login(cluster, user, name, f"kubectl {command.verb.name}")


def _folder_of(terminal: Terminal, paths: list[str], section: str, name: str) -> str:
    """The directory of the kubeconfig file that defines an entry; the entry's paths are relative to it."""
    defining = (path for path in paths[:-1] if entry_of(read_config(terminal, [path]), section, name) is not None)
    return posixpath.dirname(next(defining, paths[-1])) if paths else ""


def _with_files(entry: Object, folder: str, name: str, terminal: Terminal) -> Object:
    """An entry with the content of its certificates and key, and with its other paths resolved."""
    entry = dict(entry)
    if entry.get("tokenFile"):
        entry["tokenFile"] = _resolve(folder, entry["tokenFile"])
    if "/" in (program := with_slashes(str(field(entry, "exec.command")))):
        entry["exec"] = entry["exec"] | {"command": _resolve(folder, program)}
    for key in FILES:
        if path := entry.pop(key, ""):
            try:
                entry[f"{key}-data"] = b64encode(terminal.read_file(_resolve(folder, path))).decode()
            except OSError as error:
                what = key.replace("client-certificate", "client-cert")
                raise KubectlError(
                    f"unable to read {what} {path} for {name} due to {open_error(path, error)}"
                ) from None
    return entry


def _resolve(folder: str, path: str) -> str:
    return path if PurePath(path).drive else posixpath.join(folder, path)


def open_error(path: str, error: OSError) -> str:
    """Go's error message for a file that cannot be read."""
    why = "no such file or directory" if isinstance(error, FileNotFoundError) else str(error.strerror or error).lower()
    return f"open {path}: {why}"
