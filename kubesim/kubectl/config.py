"""`kubectl config`: reads and changes the kubeconfig, without contacting a server.

A context combines a cluster, a user and a namespace. With several files, an entry is updated in the file that defines
it, and a new entry is added to the first file that exists.

Upstream: k8s.io/kubectl/pkg/cmd/config, k8s.io/client-go/tools/clientcmd/config.go.
"""

import json
import posixpath
from base64 import b64decode, b64encode
from contextlib import suppress
from typing import Any

from kubesim.api.meta import merged
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import to_yaml
from kubesim.kubectl.command import BOOLEANS, Command
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.login import FILES, entry_of, read_config
from kubesim.kubectl.printing import Columns, Printer
from kubesim.kubectl.session import Session

CURRENT = "current-context"
SWITCHES = ("insecure-skip-tls-verify", "disable-compression")
FIELDS = {  # In the order of upstream's structs.
    "cluster": (
        "server", "tls-server-name", "insecure-skip-tls-verify", "certificate-authority", "certificate-authority-data",
        "proxy-url", "disable-compression",
    ),
    "user": (
        "client-certificate", "client-certificate-data", "client-key", "client-key-data", "token", "tokenFile",
        "username", "password",
    ),
    "context": ("cluster", "user", "namespace"),
}  # fmt: skip
ALWAYS: dict[str, Object] = {"cluster": {"server": ""}, "user": {}, "context": {"cluster": "", "user": ""}}
HIDDEN = {**{f"{name}-data": "DATA+OMITTED" for name in FILES}, "token": "REDACTED", "password": "REDACTED"}


# -- looking ----------------------------------------------------------------------------------------------


async def view(session: Session) -> None:
    """The kubeconfig, without its secrets unless --raw or --flatten is given."""
    command = session.command
    config = session.config
    if command.arguments:
        raise command.misused(f"unexpected arguments: [{' '.join(command.arguments)}]")
    if command.switch("minify"):
        config = _minified(config, command.flag("context") or config[CURRENT])
    # In extensions, the name comes first and the other keys are sorted.
    config = _tidy(json.loads(to_json(config), object_hook=lambda part: dict.fromkeys({"name"} & {*part}) | part))
    for section in ("cluster", "user"):
        for entry in config[f"{section}s"] or ():
            fields = entry[section]
            if command.switch("flatten"):
                folder = posixpath.dirname(_file_with(session, section, entry["name"])[0])
                for key in [key for key in FILES if key in fields]:
                    fields[f"{key}-data"] = b64encode(
                        session.read_file(posixpath.join(folder, fields.pop(key)))
                    ).decode()
            elif not command.switch("raw"):
                fields |= {key: word for key, word in HIDDEN.items() if key in fields}
    Printer(session, default="yaml", is_typed=True).print(config)


def _minified(config: Object, name: str) -> Object:
    if not name:
        raise KubectlError("current-context must exist in order to minify")
    names = {"context": name, **(entry_of(config, "context", name) or {})}
    kept = {}
    for section in FIELDS:
        kept[f"{section}s"] = [each for each in config.get(f"{section}s") or () if each["name"] == names.get(section)]
        if names.get(section) and not kept[f"{section}s"]:
            raise KubectlError(f"cannot locate {section} {names[section]}")
    return {**config, **kept, CURRENT: name}


async def current_context(session: Session) -> None:
    """Prints the name of the current context."""
    if not session.config.get(CURRENT):
        raise KubectlError("current-context is not set")
    session.say(session.config[CURRENT])


async def get_names(session: Session) -> None:
    """`get-clusters`, `get-users`."""
    session.say("\n".join(["NAME", *_names(session.config, _section(session.command))]))


async def get_contexts(session: Session) -> None:
    """Prints a table of contexts, with the current one marked by `*`."""
    command = session.command
    config = session.config
    output = session.command.flag("output")
    if output not in ("", "name"):
        words = "is not available in kubectl config get-contexts; resetting to default output format"
        raise KubectlError(f"--output {output} {words}")
    rows = [] if output or command.switch("no-headers") else [["CURRENT", "NAME", "CLUSTER", "AUTHINFO", "NAMESPACE"]]
    for name in sorted(command.arguments) or _names(config, "context"):
        if (context := entry_of(config, "context", name)) is None:
            session.fail(KubectlError(f"context {name} not found"))
        else:
            cells = ["*" * (name == config[CURRENT]), name, *(str(context.get(key) or "") for key in FIELDS["context"])]
            rows.append([name] if output else cells)
    session.out(Columns().text(rows))


# -- changing ---------------------------------------------------------------------------------------------


async def use_context(session: Session) -> None:
    """Makes a context the current one."""
    (name,) = _arguments(session.command, 1)
    if entry_of(session.config, "context", name) is None:
        raise KubectlError(f"no context exists with the name: {quoted(name)}")
    _set_current(session, name)
    session.say(f"Switched to context {quoted(name)}.")


async def set_context(session: Session) -> None:
    """Creates or updates a context."""
    command = session.command
    if command.switch("current") == bool(command.arguments):
        both = "you cannot specify both a context name and --current"
        raise KubectlError(both if command.arguments else "you must specify a non-empty context name or --current")
    name = _arguments(command, 1)[0] if command.arguments else session.config[CURRENT]
    if not name:
        raise KubectlError("no current context is set")
    is_new = entry_of(session.config, "context", name) is None
    _change(session, "context", name, _given(session, "context", name))
    session.say(f"Context {quoted(name)} {'created' if is_new else 'modified'}.")


async def set_cluster(session: Session) -> None:
    """Creates or updates a cluster. A CA and --insecure-skip-tls-verify are mutually exclusive."""
    command, (name,) = session.command, _arguments(session.command, 1)
    authority = command.flag("certificate-authority")
    is_insecure = command.switch("insecure-skip-tls-verify")
    if authority and is_insecure:
        raise KubectlError("you cannot specify a certificate authority and insecure mode at the same time")
    gone = ["insecure-skip-tls-verify", "certificate-authority", "certificate-authority-data"] * bool(
        authority or is_insecure
    )
    gone += ["tls-server-name"] * ("server" in command.flags)
    _change(session, "cluster", name, dict.fromkeys(gone) | _given(session, "cluster", name))
    session.say(f"Cluster {quoted(name)} set.")


async def set_credentials(session: Session) -> None:
    """Creates or updates a user. A token and a password are mutually exclusive."""
    command, (name,) = session.command, _arguments(session.command, 1)
    has_token = bool(command.flag("token"))
    has_password = bool(command.flag("username") or command.flag("password"))
    if has_token and has_password:
        raise KubectlError(
            "you cannot specify more than one authentication method at the same time: --token, --username/--password"
        )
    gone = ["username", "password"] * has_token + ["token"] * has_password
    _change(session, "user", name, dict.fromkeys(gone) | _given(session, "user", name))
    session.say(f"User {quoted(name)} set.")


def _given(session: Session, section: str, name: str) -> Object:
    """The fields set by flags. A file is embedded, or referenced by its path relative to the kubeconfig."""
    command = session.command
    absolute = session.terminal.absolute
    keys = [key for key in FIELDS[section] if key in command.flags]
    files = [key for key in FILES if key in FIELDS[section]]
    fields: Object = {key: (command.switch(key) if key in SWITCHES else command.flag(key)) or None for key in keys}
    if command.switch("embed-certs") and not any(map(fields.get, files)):
        raise KubectlError(f"you must specify a --{' or --'.join(files)} to embed")
    for key in filter(fields.get, files):
        if command.switch("embed-certs"):
            data = session.read_file(fields[key], f"could not stat {key} file {fields[key]}: ")
            fields |= {key: None, f"{key}-data": b64encode(data).decode()}
        else:
            config = _file_with(session, section, name)[0]
            beside = f"{posixpath.dirname(absolute(config))}/" if config else ""
            fields |= {key: absolute(fields[key]).removeprefix(beside), f"{key}-data": None}
    return fields


async def rename_context(session: Session) -> None:
    """Renames a context, and updates current-context if it refers to it."""
    old, new = _arguments(session.command, 2)
    context = entry_of(session.config, "context", old)
    cannot = f"cannot rename the context {quoted(old)}"
    if context is None:
        raise KubectlError(f"{cannot}, it's not in {_where(session)}")
    if entry_of(session.config, "context", new) is not None:
        raise KubectlError(f"{cannot}, the context {quoted(new)} already exists in {_where(session)}")
    _change(session, "context", new, context)
    _change(session, "context", old, None)
    if session.config[CURRENT] == old:
        _set_current(session, new)
    session.say(f"Context {quoted(old)} renamed to {quoted(new)}.")


async def delete(session: Session) -> None:
    """`delete-cluster`, `delete-context`, `delete-user`."""
    section, (name,) = _section(session.command), _arguments(session.command, 1)
    if entry_of(session.config, section, name) is None:
        raise KubectlError(f"cannot delete {section} {name}, not in {_where(session)}")
    if section == "context" and name == session.config[CURRENT]:
        session.err(
            'warning: this removed your active context, use "kubectl config use-context" to select a different one\n'
        )
    _change(session, section, name, None)
    session.say(f"deleted {section} {name} from {_where(session)}")


async def set_property(session: Session) -> None:
    """`set users.ann.token abc` and `unset users.ann`. A name may have dots in it."""
    command = session.command
    verb = session.command.verb.path[-1]
    path, text = _arguments(command, 2) if verb == "set" else (*_arguments(command, 1), "")
    sections, _, name = path.partition(".")
    section = sections[:-1]
    key = name.rpartition(".")[2]
    if path == CURRENT:
        _set_current(session, text)
    elif section not in FIELDS or not sections.endswith("s"):
        raise KubectlError(f"unable to parse {path} after [] at api.Config")
    else:
        is_field = "." in name and key in FIELDS[section]
        name = name.rpartition(".")[0] if is_field else name
        if text and not is_field:
            raise KubectlError(f"can't set a map to a value: {path} names no field of a {section}")
        if not text and is_field and entry_of(session.config, section, name) is None:
            raise KubectlError(f"current map key `{name}` is invalid")
        for each in _names(session.config, section) if path == sections else [name]:
            _change(session, section, each, {key: _value(command, key, text) or None} if is_field else None)
    session.say(f"Property {quoted(path)} {verb}.")


def _value(command: Command, key: str, text: str) -> Any:
    if key in SWITCHES and text:
        if text not in BOOLEANS:
            raise KubectlError(f"strconv.ParseBool: parsing {quoted(text)}: invalid syntax")
        return BOOLEANS[text]
    if not key.endswith("-data"):
        return text
    if command.switch("set-raw-bytes"):
        return b64encode(text.encode()).decode()
    try:
        return b64encode(b64decode("".join(text.splitlines()), validate=True)).decode()
    except ValueError:
        raise KubectlError("error decoding input value: illegal base64 data") from None


def _arguments(command: Command, count: int) -> tuple[str, ...]:
    if len(command.arguments) != count or not all(command.arguments):
        raise KubectlError(f"Unexpected args: [{' '.join(command.arguments)}]")
    return command.arguments


def _section(command: Command) -> str:
    return command.verb.name.rpartition("-")[2].removesuffix("s")


def _names(config: Object, section: str) -> list[str]:
    names = [entry["name"] for entry in config.get(f"{section}s") or ()]
    if not all(isinstance(name, str) for name in names):
        raise KubectlError(f"error loading config file: the name of a {section} must be a string")
    return sorted(names)


# -- files ------------------------------------------------------------------------------------------------


def _where(session: Session) -> str:
    return _default_path(session) or "the kubeconfig"


def _default_path(session: Session) -> str:
    """The first file that exists, else the last one. "" is the in-memory kubeconfig."""
    path = ""
    for path in session.config_paths:
        with suppress(OSError):
            session.terminal.read_file(path)
            break
    return path


def _files(session: Session) -> dict[str, Object]:
    files = {path: read_config(session.terminal, [path]) for path in session.config_paths}
    return files or {"": session.program.config}


def _file_with(session: Session, section: str, name: str) -> tuple[str, Object]:
    """The path and content of the file that has an entry, else of the default file."""
    files = _files(session)
    path = next((path for path in files if entry_of(files[path], section, name) is not None), _default_path(session))
    return path, files[path]


def _change(session: Session, section: str, name: str, fields: Object | None) -> None:
    """Merges fields into an entry; None deletes it."""
    path, config = _file_with(session, section, name)
    entries = [each for each in config.get(f"{section}s") or () if each["name"] != name]
    if fields is not None:
        entries.append({"name": name, section: merged(entry_of(config, section, name), fields)})
    _save(session, path, {**config, f"{section}s": entries})


def _set_current(session: Session, name: str) -> None:
    files = _files(session)
    path = _default_path(session)
    if not name:
        path = next((each for each in files if files[each].get(CURRENT)), path)
    _save(session, path, {**files[path], CURRENT: name})


def _save(session: Session, path: str, config: Object) -> None:
    if path:
        session.write_file(path, to_yaml(_tidy(config)).encode(), mode=0o600)  # It may contain credentials.
    else:
        session.program.config = _tidy(config)


def _tidy(config: Object) -> Object:
    """A copy as kubectl writes it: entries sorted by name, fields in upstream's order, and null for empty lists."""
    tidy: Object = {"kind": "Config", "apiVersion": "v1"}
    for section, order in FIELDS.items():
        entries = {name: ALWAYS[section] | _non_empty_fields(config, section, name) for name in _names(config, section)}
        tidy[f"{section}s"] = [
            {"name": name, section: {key: fields[key] for key in order if key in fields} | fields}
            for name, fields in entries.items()
        ] or None
    return tidy | {key: value for key, value in config.items() if key not in tidy}


def _non_empty_fields(config: Object, section: str, name: str) -> Object:
    return {key: value for key, value in (entry_of(config, section, name) or {}).items() if value not in (None, "")}
