"""Adds and removes kubesim's cluster, user and context in a kubeconfig.

The file is edited as a tree of YAML nodes and only the changed parts are rewritten, so comments, formatting and the
file mode are preserved. As in minikube, each entry has an extension with its profile's directory; an entry without it
is never changed. The context's extension also records the previous current context. `remove` reports that context but
never selects it, because it may be a production cluster. Like kubectl, this module locks the file with PATH.lock. The
file is replaced atomically, and always in UTF-8. Left out: a file with several YAML documents, or with an empty one.

Upstream: k8s.io/client-go/tools/clientcmd/{config,loader}.go.
"""

import base64
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Event
from typing import NamedTuple

import yaml

from kubesim.api.files import read_file
from kubesim.api.go_yaml import TAG, check_aliases
from kubesim.api.yaml_nodes import decode
from kubesim.api.yaml_writer import GO_BOOLEAN_OR_NUMBER, dump
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import write_atomically
from kubesim.serve.profiles.yaml_edit import apply_edits, compose, quote_scalars
from kubesim.system.home import default_kubeconfig

MARK = "kubesim.dev"
FORMER = "former-context"
SECTIONS = ("clusters", "users", "contexts")
BYTE_ORDER_MARK = "\ufeff"
LOCK_TRIES = 100
LOCK_RETRY_SECONDS = 0.03


class Access(NamedTuple):
    """How to reach a cluster. `owner` is the profile's directory, since profile names are not globally unique."""

    name: str
    owner: str
    server: str
    authority: bytes
    certificate: bytes
    key: bytes


class Removal(NamedTuple):
    """The contexts after a removal."""

    current: str  # "" if kubectl has no context now.
    previous: str  # The context that was current before the removed one, if the user may want to select it.


def target(given: Path | None) -> Path:
    """The kubeconfig to edit: the given one, the first file in $KUBECONFIG, or ~/.kube/config."""
    if given is not None:
        return given.expanduser().absolute()
    return next(iter(listed_files()), default_kubeconfig(os.environ))


def current_context() -> str:
    """The current context in the kubeconfig that kubesim edits; "" if there is none, or the file is unreadable."""
    try:
        return text_of(read(target(None)), "current-context")
    except ServiceError:
        return ""


def current_cluster_owner() -> str | None:
    """The profile directory of the current context's cluster; None if kubesim did not write that cluster."""
    root = read(target(None))
    contexts = {text_of(item, "name"): text_of(child(item, "context"), "cluster") for item in items(root, "contexts")}
    owners = {text_of(item, "name"): owner_of(item, "clusters") for item in items(root, "clusters")}
    return owners.get(contexts.get(text_of(root, "current-context"), ""))


def current_namespace(paths: Sequence[Path], owner: Path) -> str:
    """The namespace of the current context in these files; "" unless it has one, and the cluster of that profile."""
    try:
        roots = [read(path) for path in paths]
    except ServiceError:
        return ""

    def first(section: str, name: str) -> yaml.Node | None:
        return next((item for root in roots for item in items(root, section) if text_of(item, "name") == name), None)

    current = next(filter(None, (text_of(root, "current-context") for root in roots)), "")
    context = child(first("contexts", current), "context")
    cluster = first("clusters", text_of(context, "cluster"))
    is_owned = cluster is not None and owner_of(cluster, "clusters") == str(owner)
    return text_of(context, "namespace") if is_owned else ""


def listed_files() -> list[Path]:
    """The files of $KUBECONFIG, in order."""
    entries = os.environ.get("KUBECONFIG", "").split(os.pathsep)
    return [Path(entry).expanduser().absolute() for entry in entries if entry]


def check(path: Path, name: str) -> None:
    """Raises ServiceError if a context with this name cannot be written to the file."""
    root = read(path)
    for section in SECTIONS:
        for item in items(root, section):
            if text_of(item, "name") == name and owner_of(item, section) is None:
                raise ServiceError(
                    f'{path} already has "{name}" among its {section}, which does not belong to this profile; '
                    "choose another profile with -p or another file with --kubeconfig"
                )
    folder = path.resolve().parent
    while not folder.exists():
        folder = folder.parent
    if not folder.is_dir() or not os.access(folder, os.W_OK) or (path.exists() and not path.is_file()):
        raise ServiceError(f"the kubeconfig {path} cannot be written; choose another with --kubeconfig")


def merge(path: Path, access: Access) -> None:
    """Adds or replaces kubesim's entries, and makes its context current."""
    with locked(path):
        check(path, access.name)
        root = read(path)
        former = text_of(root, "current-context")
        if former == access.name:
            former = previous_context(root, former)
        for section, content in contents(access, former).items():
            put(root, section, node_of({"name": access.name, section[:-1]: content}), access.name)
        set_text(root, "current-context", access.name)
        write(path, root)


def remove(path: Path, name: str, owner: str, running: Mapping[str, str] | None = None) -> Removal | None:
    """Removes kubesim's entries with this name. Returns None if there were none.

    If the context was current, that of a `running` cluster (name → owner) becomes current, or else none.
    """
    if not path.exists():
        return None
    with locked(path):
        root = read(path)
        former = previous_context(root, name)
        if not drop_entries(root, name, owner):
            return None
        current = text_of(root, "current-context")
        previous = ""
        if current == name:
            current = running_context(root, running or {}, former)
            # kubectl takes the first current-context of all its files. A name without a context makes it fail instead.
            if current or not is_selected_elsewhere(path):
                set_text(root, "current-context", current)
            if former != current and any(text_of(item, "name") == former for item in items(root, "contexts")):
                previous = former
        write(path, root)
        for item in items(root, "contexts"):  # kubesim contexts that followed it inherit its previous context.
            if (mark := mark_of(item, "contexts")) is not None and text_of(mark, FORMER) == name:
                set_text(mark, FORMER, former)
                write(path, root)
    return Removal(current, previous)


def drop_entries(root: yaml.MappingNode, name: str, owner: str) -> bool:
    """Removes the cluster, user and context of a profile from the tree; True if there were any."""
    found = False
    for section in SECTIONS:
        for sequence in sequences(root, section):
            kept = [
                item for item in sequence.value if text_of(item, "name") != name or owner_of(item, section) != owner
            ]
            found |= len(kept) < len(sequence.value)
            sequence.value = kept
    return found


def running_context(root: yaml.MappingNode, running: Mapping[str, str], preferred: str) -> str:
    """The context of a running kubesim cluster, `preferred` if it is one; "" if the file has none."""
    owners = {text_of(item, "name"): owner_of(item, "contexts") for item in items(root, "contexts")}
    ours = [name for name, owner in running.items() if owners.get(name) == owner]
    return preferred if preferred in ours else next(iter(ours), "")


def is_selected_elsewhere(path: Path) -> bool:
    """Whether a later file of $KUBECONFIG has a current context, which kubectl would use if `path` had none."""
    files = [file.resolve() for file in listed_files()]
    if path.resolve() not in files:
        return False
    for file in files[files.index(path.resolve()) :]:
        with suppress(ServiceError):  # kubectl cannot read it either.
            if file != path.resolve() and text_of(read(file), "current-context"):
                return True
    return False


# -- kubesim's entries ----------------------------------------------------------------------------------


def contents(access: Access, former: str = "") -> dict[str, dict[str, object]]:
    """The entry for each section."""
    ours = {"provider": MARK, "profile": access.owner}
    mark = {"extensions": [{"name": MARK, "extension": ours}]}
    with_former = {"extensions": [{"name": MARK, "extension": {**ours, FORMER: former}}]} if former else mark
    return {
        "clusters": {"certificate-authority-data": encoded(access.authority), **mark, "server": access.server},
        "users": {
            "client-certificate-data": encoded(access.certificate),
            "client-key-data": encoded(access.key),
            **mark,
        },
        "contexts": {"cluster": access.name, **with_former, "namespace": "default", "user": access.name},
    }


def encoded(content: bytes) -> str:
    """Encodes a file's content for embedding in a kubeconfig."""
    return base64.b64encode(content).decode()


def owner_of(item: yaml.Node, section: str) -> str | None:
    """The profile directory that an entry belongs to; None if kubesim did not write it."""
    mark = mark_of(item, section)
    return None if mark is None else text_of(mark, "profile")


def previous_context(root: yaml.MappingNode, name: str) -> str:
    """The context that was current before kubesim's context with this name."""
    ours = [item for item in items(root, "contexts") if text_of(item, "name") == name]
    return text_of(mark_of(ours[0], "contexts"), FORMER) if ours else ""


def mark_of(item: yaml.Node, section: str) -> yaml.MappingNode | None:
    """kubesim's extension in an entry."""
    for extension in items(child(item, section[:-1]), "extensions"):
        if text_of(extension, "name") == MARK and isinstance(mark := child(extension, "extension"), yaml.MappingNode):
            return mark
    return None


def repaired(text: str) -> str:
    """Quotes names such as `n` or `09`, which an earlier release wrote unquoted. kubectl rejects a file with one."""
    if not unquoted_names(compose(text)):
        return text
    return quote_scalars(text, unquoted_names(compose(text, with_offsets=True)))


def unquoted_names(root: yaml.Node | None) -> list[yaml.ScalarNode]:
    """The current context and the names in kubesim's entries, if kubectl reads them as booleans or numbers."""
    names = [child(root, "current-context")]
    for section in SECTIONS:
        for item in items(root, section):
            if (mark := mark_of(item, section)) is not None:
                context = child(item, "context")
                names += [child(item, "name"), child(context, "cluster"), child(context, "user"), child(mark, FORMER)]
    scalars = [name for name in names if isinstance(name, yaml.ScalarNode) and not name.style]
    return [name for name in scalars if name.tag != f"{TAG}str" and re.fullmatch(GO_BOOLEAN_OR_NUMBER, name.value)]


# -- the tree -------------------------------------------------------------------------------------------


def read(path: Path) -> yaml.MappingNode:
    """The file as a tree; an empty one if there is no file yet."""
    try:
        root = compose(repaired(decode(read_file(path))))
        if root is not None:
            check_aliases(root)
    except FileNotFoundError:
        root = None
    except OSError as error:
        raise ServiceError(
            f"the kubeconfig {path} cannot be read ({error.strerror}); choose another with --kubeconfig"
        ) from None
    except (yaml.YAMLError, RecursionError) as error:
        where = getattr(error, "problem_mark", None)
        place = f", line {where.line + 1}" if where is not None else ""
        raise ServiceError(
            f"{path}{place} is not valid YAML; fix the kubeconfig, or choose another with --kubeconfig"
        ) from None
    if root is None:
        root = node_of({"apiVersion": "v1", "kind": "Config", "preferences": {}})
    if not isinstance(root, yaml.MappingNode) or not all(is_list(child(root, section)) for section in SECTIONS):
        raise ServiceError(f"{path} is not a kubeconfig; choose another with --kubeconfig")
    return root


def write(path: Path, root: yaml.MappingNode) -> None:
    """Replaces the file. If it is a symbolic link, its target is replaced."""
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        content = path.read_bytes() if path.exists() else b""
        mode = path.stat().st_mode & 0o777 if path.exists() else 0o600
        start = BYTE_ORDER_MARK if content.startswith(BYTE_ORDER_MARK.encode()) else ""
        changed = start + apply_edits(repaired(decode(content)), root)
        if changed.encode() != content:  # An unchanged file also works on a full disk.
            write_atomically(path.resolve(), changed.encode(), mode)
    except OSError as error:
        raise ServiceError(f"the kubeconfig {path} cannot be written ({error.strerror})") from None


@contextmanager
def locked(path: Path) -> Iterator[None]:
    """Locks the file against other writers; kubectl uses the same lock."""
    lock = path.with_name(path.name + ".lock")
    for _ in range(LOCK_TRIES):
        try:
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            os.close(os.open(lock, os.O_CREAT | os.O_EXCL, 0o600))
            break
        except FileExistsError:
            Event().wait(LOCK_RETRY_SECONDS)
        except OSError as error:
            raise ServiceError(f"the kubeconfig {path} cannot be written ({error.strerror})") from None
    else:
        raise ServiceError(
            f"{lock} indicates that a program is changing the kubeconfig; remove it if no such program is running"
        )
    try:
        yield
    finally:
        lock.unlink(missing_ok=True)


def child(node: yaml.Node | None, key: str) -> yaml.Node | None:
    """The value of a key of a mapping."""
    if isinstance(node, yaml.MappingNode):
        for name, value in node.value:
            if name.value == key:
                found: yaml.Node = value
                return found
    return None


def text_of(node: yaml.Node | None, key: str) -> str:
    """The text of a key's scalar; "" if there is none."""
    value = child(node, key)
    return str(value.value) if isinstance(value, yaml.ScalarNode) else ""


def sequences(node: yaml.Node | None, key: str) -> list[yaml.SequenceNode]:
    """The list under a key, if there is one."""
    value = child(node, key)
    return [value] if isinstance(value, yaml.SequenceNode) else []


def items(node: yaml.Node | None, key: str) -> list[yaml.Node]:
    """The items of the list under a key."""
    return [item for sequence in sequences(node, key) for item in sequence.value]


def put(root: yaml.MappingNode, section: str, entry: yaml.Node, name: str) -> None:
    """Replaces the entry of that name in a section, or adds it at the end."""
    for sequence in sequences(root, section):
        names = [text_of(item, "name") for item in sequence.value]
        if name in names:
            sequence.value[names.index(name)] = entry
        else:
            sequence.value.append(entry)
            sequence.flow_style = False
        return
    set_node(root, section, yaml.SequenceNode("tag:yaml.org,2002:seq", [entry], flow_style=False))


def is_list(node: yaml.Node | None) -> bool:
    """Whether a section is valid: a list, null, or missing."""
    if isinstance(node, yaml.ScalarNode):
        return node.value in ("", "null", "~")
    return node is None or isinstance(node, yaml.SequenceNode)


def set_text(root: yaml.MappingNode, key: str, text: str) -> None:
    """Sets a key to a string."""
    set_node(root, key, node_of(text))


def set_node(root: yaml.MappingNode, key: str, value: yaml.Node) -> None:
    """Sets a key in place, or appends it."""
    for position, (name, _) in enumerate(root.value):
        if name.value == key:
            root.value[position] = (name, value)
            return
    root.value.append((node_of(key), value))
    root.flow_style = False


def node_of(value: object) -> yaml.Node:
    """Converts a value to YAML nodes, preserving the order of its keys."""
    node = compose(dump(value))
    assert node is not None, "every value is written as something"
    return node
