"""`kubectl create configmap` and `create secret`. The kustomize generators use the same functions.

Upstream: create_configmap.go and create_secret*.go in k8s.io/kubectl/pkg/cmd/create, k8s.io/kubectl/pkg/util/hash.
"""

import hashlib
import posixpath
from base64 import b64encode
from codecs import BOM_UTF8
from collections.abc import Iterable, Iterator, Mapping

from kubesim.api.key_pair import key_pair_error
from kubesim.api.meta import with_fields
from kubesim.api.resources import CONFIG_MAPS, SECRETS
from kubesim.api.stored import Object
from kubesim.api.validation.field import config_key
from kubesim.kubectl.create import creates
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import check_variable, new, omit_empty, pairs
from kubesim.system.files import with_slashes

Entries = Iterable[tuple[str, bytes]]
DOCKER_KEY = ".dockerconfigjson"


@creates("configmap:")
def config_map(session: Session, name: str) -> Object:
    """A ConfigMap from literals and files."""
    return _named(session, config_map_of(name, _entries_of_flags(session)))


@creates("secret")
def generic_secret(session: Session, name: str) -> Object:
    """A Secret from literals and files."""
    return _named(session, secret_of(name, _entries_of_flags(session), session.command.flag("type")))


@creates("secret")
def registry_secret(session: Session, name: str) -> Object:
    """An image pull Secret, which the kubelet uses to log in to a registry."""
    command = session.command
    user, password, email, server = (
        command.flag(f"docker-{word}") for word in ("username", "password", "email", "server")
    )
    files = [text if "=" in text else f"{DOCKER_KEY}={text}" for text in command.values("from-file")]
    if not files and not (user and password and server):
        raise KubectlError(
            "either --from-file or the combination of --docker-username, --docker-password and "
            "--docker-server is required"
        )
    login = omit_empty(
        username=user, password=password, email=email, auth=b64encode(f"{user}:{password}".encode()).decode()
    )
    data = list(entries(session, files, (), ())) or [
        (DOCKER_KEY, to_json({"auths": {server: login}}, sort=False).encode())
    ]
    return _named(session, secret_of(name, data, "kubernetes.io/dockerconfigjson"))


@creates("secret")
def tls_secret(session: Session, name: str) -> Object:
    """A Secret with a certificate and its key."""
    paths = session.command.flag("cert"), session.command.flag("key")
    if not all(paths):
        raise KubectlError("key and cert must be specified")
    certificate, key = (session.read_file(path, f"Cannot read file {path}, ") for path in paths)
    if problem := key_pair_error(certificate, key):
        raise KubectlError(problem)
    return _named(session, secret_of(name, [("tls.crt", certificate), ("tls.key", key)], "kubernetes.io/tls"))


def config_map_of(name: str, given: Entries) -> Object:
    """A ConfigMap. Values that are not UTF-8 go into binaryData."""
    data: dict[str, str] = {}
    binary: dict[str, str] = {}
    for key, value in given:
        if problems := config_key(key):
            raise KubectlError(f"{quoted(key)} is not a valid key name for a ConfigMap: {','.join(problems)}")
        if key in data or key in binary:
            where = f'{"Data" if key in data else "BinaryData"} for ConfigMap "{name}"'
            raise KubectlError(f'cannot add key "{key}", another key by that name already exists in {where}')
        try:
            data[key] = value.decode()
        except UnicodeDecodeError:
            binary[key] = b64encode(value).decode()
    return new(CONFIG_MAPS, name, data=data, binaryData=binary)


def secret_of(name: str, given: Entries, kind: str) -> Object:
    """A Secret of the given type."""
    data: dict[str, str] = {}
    for key, value in given:
        if problems := config_key(key):
            raise KubectlError(f"{quoted(key)} is not valid key name for a Secret {';'.join(problems)}")
        if key in data:
            raise KubectlError(f"cannot add key {key}, another key by that name already exists")
        data[key] = b64encode(value).decode()
    return new(SECRETS, name, data=data, type=kind)


def _named(session: Session, obj: Object) -> Object:
    if not session.command.switch("append-hash"):
        return obj
    name = obj["metadata"]["name"]
    return with_fields(obj, {"name": f"{name}-{content_hash({'data': {}, **obj}, name)}"}, "metadata")


def content_hash(obj: Object, name: str) -> str:
    """A ten-character hash of the content of a ConfigMap or Secret, encoded so that it cannot spell words."""
    more = {"type": obj.get("type", "")} if obj["kind"] == "Secret" else omit_empty(binaryData=obj.get("binaryData"))
    text = to_json({"kind": obj["kind"], "name": name, "data": obj.get("data", ""), **more})
    return hashlib.sha256(text.encode()).hexdigest()[:10].translate(str.maketrans("013ae", "ghkmt"))


def _entries_of_flags(session: Session) -> Entries:
    files, literals, env_files = map(session.command.values, ("from-file", "from-literal", "from-env-file"))
    if env_files and (files or literals):
        raise KubectlError("from-env-file cannot be combined with from-file or from-literal")
    return entries(session, files, literals, env_files)


def entries(
    session: Session, files: Iterable[str], literals: Iterable[str], env_files: Iterable[str], folder: str = ""
) -> Iterator[tuple[str, bytes]]:
    """The keys and values from `[KEY=]PATH` and `KEY=VALUE` arguments and env files. Paths are relative to `folder`."""
    for source in files:
        yield from _of_file(session, source, folder)
    for literal in literals:
        for key, value in pairs([literal], "invalid literal source {}, expected key=value").items():
            yield key, value.encode(errors="surrogateescape")
    environment = {} if folder else session.terminal.environment  # A kustomization cannot read variables.
    for path in env_files:
        yield from _of_env_file(session, posixpath.join(folder, path), environment)


def _of_env_file(session: Session, path: str, environment: Mapping[str, str]) -> Iterator[tuple[str, bytes]]:
    for number, data in enumerate(_read(session, path).removeprefix(BOM_UTF8).split(b"\n"), start=1):
        try:
            line = data.decode().removesuffix("\r").lstrip()
        except UnicodeDecodeError:
            words = f"env file {path} contains invalid utf8 bytes at line {number}: [{' '.join(map(str, data))}]"
            raise KubectlError(words) from None
        key, equals, value = line.partition("=")
        if line and not key.startswith("#"):
            yield check_variable(key), (value if equals else environment.get(key, "")).encode()


def _of_file(session: Session, source: str, folder: str) -> Iterator[tuple[str, bytes]]:
    key, equals, name = source.rpartition("=")
    if "=" in key:
        raise KubectlError("key names or file paths cannot contain '='")
    if equals and not (key and name):
        raise KubectlError(f"file path for key name {key} missing" if key else f"key name for file path {name} missing")
    if not name:
        raise KubectlError("error reading : no such file or directory")
    path = posixpath.join(folder, with_slashes(name))
    inside = session.terminal.list_folder(path)
    if inside is None:
        yield key or posixpath.basename(path), _read(session, path)
    elif key:
        raise KubectlError("cannot give a key name for a directory path")
    for entry in inside or ():
        if session.terminal.list_folder(f"{path}/{entry}") is None:
            yield entry, _read(session, f"{path}/{entry}")


def _read(session: Session, path: str) -> bytes:
    try:
        return session.read_file(path)
    except KubectlError as error:
        raise KubectlError(f"error reading {str(error).removeprefix('open ')}") from None
