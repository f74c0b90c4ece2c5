"""Kubernetes' sample API server, which serves the group wardle.example.com with Flunders and Fischers.

An APIService makes the cluster's API server forward requests to the Pod that runs it, so `kubectl get flunders` works
as for built-in kinds. Its data is lost when the container exits.

Upstream: k8s.io/sample-apiserver. Left out: the etcd beside it, the differences between its versions, admission,
watches, field selectors, strategic and JSON patches, server-side apply.
"""

import json
import re
from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import parse_qsl, urlsplit
from uuid import NAMESPACE_URL, uuid5

from kubesim.api.meta import merged
from kubesim.api.selectors import parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.wire import MERGE_PATCH
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.program import ERR, NOTICE, HttpHandling, Program, ServeHttp, Sleep, Write
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import now

GROUP = "wardle.example.com"
VERSIONS = ("v1alpha1", "v1beta1")
KINDS = {"flunders": "Flunder", "fischers": "Fischer"}
VERBS = ["create", "delete", "deletecollection", "get", "list", "patch", "update"]
PATH = re.compile(
    rf"/apis/{re.escape(GROUP)}/(?:{'|'.join(VERSIONS)})(?:/namespaces/([^/]+))?/(flunders|fischers)(?:/([^/]+))?"
)
PORT = 443
UNKNOWN_METHOD = "the server does not allow this method on the requested resource"


class RefusalError(Exception):
    """A request is rejected, with the code, reason and message of the Status."""


class Target(NamedTuple):
    """The target of a path: one object, or without a name a collection."""

    plural: str
    namespace: str
    name: str


class SampleApi:
    """The objects of one server."""

    def __init__(self, shell: Shell) -> None:
        self._shell = shell
        self._objects: dict[Target, Object] = {}
        self._revision = 0

    def answer(self, request: HttpRequest) -> HttpAnswer:
        """Any request."""
        address = urlsplit(request.path)
        if address.path in ("/healthz", "/livez", "/readyz"):
            return HttpAnswer(200, {"Content-Type": "text/plain; charset=utf-8"}, b"ok")
        found = PATH.fullmatch(address.path)
        try:
            if found is None:
                return _json(200, _discovery(address.path))
            target = Target(found[2], found[1] or "", found[3] or "")
            if target.name:
                code, body = self._one(request, target)
            else:
                code, body = self._all(request, target, dict(parse_qsl(address.query)).get("labelSelector", ""))
            return _json(code, _in_version(body, address.path.split("/")[3]))
        except RefusalError as refusal:
            code, reason, words = refusal.args
            status = {"metadata": {}, "status": "Failure", "message": words, "reason": reason, "code": code}
            return _json(code, {"kind": "Status", "apiVersion": "v1", **status})

    def _one(self, request: HttpRequest, target: Target) -> tuple[int, Object]:
        old = self._objects.get(target)
        if old is None:
            raise RefusalError(404, "NotFound", f'{target.plural}.{GROUP} "{target.name}" not found')
        if request.method == "DELETE":
            del self._objects[target]
            self._revision += 1
            return 200, _success(target, old["metadata"]["uid"])
        if request.method == "GET":
            return 200, old
        if request.method not in ("PATCH", "PUT"):
            raise RefusalError(405, "MethodNotAllowed", UNKNOWN_METHOD)
        is_patch = request.method == "PATCH"
        if is_patch and request.headers.get("content-type") != MERGE_PATCH:
            raise RefusalError(415, "UnsupportedMediaType", f"the only patch that is accepted is {MERGE_PATCH}")
        new = merged(old, _decoded(request)) if is_patch else _decoded(request)
        if new["metadata"].get("resourceVersion") not in (None, "", old["metadata"]["resourceVersion"]):
            words = "the object has been modified; please apply your changes to the latest version and try again"
            said = f'Operation cannot be fulfilled on {target.plural}.{GROUP} "{target.name}": {words}'
            raise RefusalError(409, "Conflict", said)
        kept = {name: old["metadata"][name] for name in ("name", "uid", "creationTimestamp")}
        return 200, self._store(target, new, kept)

    def _all(self, request: HttpRequest, target: Target, selector: str) -> tuple[int, Object]:
        if request.method == "POST":
            return self._create(_decoded(request), target)
        wanted = parse_label_selector(selector)
        found = [
            (each, obj)
            for each, obj in sorted(self._objects.items())
            if each.plural == target.plural
            and target.namespace in ("", each.namespace)
            and wanted.matches(obj["metadata"].get("labels"))
        ]
        if request.method == "DELETE":
            for each, _ in found:
                del self._objects[each]
        elif request.method != "GET":
            raise RefusalError(405, "MethodNotAllowed", UNKNOWN_METHOD)
        head = {"kind": f"{KINDS[target.plural]}List", "metadata": {"resourceVersion": str(self._revision)}}
        return 200, {**head, "items": [obj for _, obj in found]}

    def _create(self, obj: Object, target: Target) -> tuple[int, Object]:
        name = obj["metadata"].get("name") or f"{obj['metadata'].get('generateName', '')}{self._revision:05}"
        target = target._replace(name=name)
        if target in self._objects:
            raise RefusalError(409, "AlreadyExists", f'{target.plural}.{GROUP} "{name}" already exists')
        uid = uuid5(NAMESPACE_URL, f"{self._shell.unix_ns()}/{'/'.join(target)}")
        given = {"name": name, "uid": str(uid), "creationTimestamp": f"{now(self._shell):%Y-%m-%dT%H:%M:%SZ}"}
        return 201, self._store(target, obj, given)

    def _store(self, target: Target, obj: Object, given: Object) -> Object:
        self._revision += 1
        if target.namespace:
            given["namespace"] = target.namespace
        metadata = {**obj["metadata"], **given, "resourceVersion": str(self._revision)}
        head = {"kind": KINDS[target.plural], "metadata": metadata}
        stored = self._objects[target] = {"spec": {}, "status": {}, **obj, **head}
        return stored


def sample_apiserver(shell: Shell, words: Sequence[str]) -> Program:
    """Listens until it is stopped."""
    options = dict(word.lstrip("-").partition("=")[::2] for word in words)
    port = options.get("secure-port", "")
    if ignored := [f"--{name}" for name in options if name and name != "secure-port"]:
        yield Write(ERR, f"{NOTICE}sample-apiserver ignores these options: {', '.join(ignored)}.\n".encode())
    api = SampleApi(shell)

    def answer(request: HttpRequest) -> HttpHandling:
        yield from ()
        return api.answer(request)

    yield ServeHttp(int(port) if port.isdecimal() else PORT, answer, tls=True)
    stamp = f"{now(shell):%m%d %H:%M:%S.%f}"
    yield Write(ERR, f"I{stamp}       1 secure_serving.go:213] Serving securely on [::]:{port or PORT}\n".encode())
    yield Sleep(None)
    return 0


def _decoded(request: HttpRequest) -> Object:
    try:
        obj = json.loads(request.body)
    except json.JSONDecodeError:
        obj = None
    if not isinstance(obj, dict):
        raise RefusalError(400, "BadRequest", "the request body is not a JSON object")
    return {**obj, "metadata": obj.get("metadata") or {}}


def _in_version(body: Object, version: str) -> Object:
    """An object or a list in the requested version."""
    if body["kind"] == "Status":
        return body
    items = {"items": [_in_version(item, version) for item in body["items"]]} if body["kind"].endswith("List") else {}
    return {**body, "apiVersion": f"{GROUP}/{version}", **items}


def _discovery(path: str) -> Object:
    """What the server says that it serves."""
    versions = [{"groupVersion": f"{GROUP}/{version}", "version": version} for version in VERSIONS]
    group = {"name": GROUP, "versions": versions, "preferredVersion": versions[0]}
    if path == "/apis":
        return {"kind": "APIGroupList", "apiVersion": "v1", "groups": [group]}
    if path == f"/apis/{GROUP}":
        return {"kind": "APIGroup", "apiVersion": "v1", **group}
    api_version = path.removeprefix("/apis/")
    if api_version not in (version["groupVersion"] for version in versions):
        raise RefusalError(404, "NotFound", "the server could not find the requested resource")
    resources = [
        {"name": plural, "singularName": kind.lower(), "namespaced": kind == "Flunder", "kind": kind, "verbs": VERBS}
        for plural, kind in KINDS.items()
    ]
    return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": api_version, "resources": resources}


def _success(target: Target, uid: str) -> Object:
    details = {"name": target.name, "group": GROUP, "kind": target.plural, "uid": uid}
    return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": details}


def _json(code: int, body: Object) -> HttpAnswer:
    return HttpAnswer(code, {"Content-Type": "application/json"}, json.dumps(body).encode())
