"""Mutated objects of every kind, sent with every write verb to every subresource, cause no internal error."""

import asyncio
import json
import re
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, InvalidError, NotAcceptableError, NotFoundError
from kubesim.api.protobuf import MEDIA_TYPE as PROTOBUF
from kubesim.api.resources import BY_KIND, SERVED, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH, ClientCertificate
from kubesim.apiserver import ApiServer
from kubesim.apiserver.http.api import ResourceHandler, call_for, with_body
from kubesim.apiserver.http.paths import parse_path
from kubesim.apiserver.routes import SUBRESOURCES
from kubesim.etcd import Member
from kubesim.sim import Simulation, run
from tests.apiserver.mutation.mutations import merge_patch, mutate

REQUESTS = 15
CORPUS = json.loads(json.dumps(yaml.safe_load(Path(__file__).with_name("objects.yaml").read_text())))  # No aliases.
ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))
JSON = "application/json"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
VERBS = ("POST", "PUT", "DELETE", MERGE_PATCH, STRATEGIC_MERGE_PATCH, JSON_PATCH, APPLY_PATCH)
DELETE_OPTIONS = {"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Orphan", "dryRun": ["All"]}
# A real API server also responds to these mistakes with a 500.
UPSTREAM_500 = re.compile(
    r"failed to (create typed (patch|live) object|convert new object)|resourceVersion should not be set"
    r"|strconv\.ParseUint|list element types are not identical|does not contain declared merge key|unknown patch type"
    r"|^expected a |unable to find api field|cannot merge lists without merge key|the spec replicas field"
)


class Session:
    """Sends requests through the HTTP layer of one API server."""

    def __init__(self, server: ApiServer) -> None:
        self.server = server

    async def send(self, verb: str, path: str, body: Any = None, accept: str = JSON) -> bytes:
        """`verb` is a method or a patch type."""
        method, content_type = ("PATCH", verb) if "/" in verb else (verb, JSON)
        target = parse_path(path, self.server.catalogue.find)
        assert target is not None, path
        query = {"fieldManager": ["test"], "force": ["true"]} if verb == APPLY_PATCH else {}
        call = call_for(method, target, query, {"Accept": accept}, content_type, ADMIN)
        data = b"" if body is None else json.dumps(body).encode()
        response = await ResourceHandler(self.server).respond(with_body(call, data, content_type, query))
        return b"".join((response.body, *response.more))

    async def attempt(self, verb: str, path: str, body: Any) -> None:
        """Sends a request that may be rejected, but not with an internal error."""
        try:
            await self.send(verb, path, body)
        except Exception as error:
            if not isinstance(error, ApiError) or (error.code == 500 and not UPSTREAM_500.search(error.message)):
                error.add_note(f"{verb} {path} {json.dumps(body)}")
                raise

    def resource_of(self, obj: Object) -> Resource:
        found = BY_KIND.get((obj["apiVersion"], obj["kind"])) or self.server.catalogue.find(
            obj["apiVersion"], "widgets"
        )
        assert found is not None
        return found

    async def create(self, obj: Object) -> str:
        """Creates an object and returns the path of its collection."""
        resource = self.resource_of(obj)
        root = f"/apis/{resource.api_version}" if resource.group else "/api/v1"
        path = f"{root}{'/namespaces/default' * resource.namespaced}/{resource.plural}"
        await self.send("POST", path, obj)
        return path


def named(obj: Object, name: str = "it") -> Object:
    return {"metadata": {"name": name, "labels": {"app": "web"}}, **obj}


async def exercise(original: Object, random: Random) -> None:
    sim = Simulation(1)
    server = ApiServer(sim, Member(sim))
    await server.start()
    session = Session(server)
    await session.create(named({"apiVersion": "v1", "kind": "ServiceAccount"}, "default"))
    if original["kind"] == "Widget":
        await session.create(CORPUS["definition"])
        await asyncio.sleep(10)
    if original["kind"] == "Binding":
        await session.create(named(next(each for each in CORPUS["objects"] if each["kind"] == "Pod")))
    obj = named(original)
    collection = await session.create(obj)
    for _ in range(REQUESTS):
        await write_mutated(session, random, collection, obj)
        await asyncio.sleep(1)
    if "list" in session.resource_of(obj).verbs:
        for accept in (JSON, TABLE, PROTOBUF):
            with suppress(NotAcceptableError):
                await session.send("GET", collection, accept=accept)
    await server.stop()


async def write_mutated(session: Session, random: Random, collection: str, obj: Object) -> None:
    resource = session.resource_of(obj)
    if "get" not in resource.verbs:
        node = session.server.schema.node(resource)
        await session.attempt("POST", collection, mutate(random, node, obj)[0])
        return
    name = obj["metadata"]["name"]
    path = f"{collection}/{name}"
    subresource = random.choice(["", "", *(each for each in resource.subresources if each in (*SUBRESOURCES, "token"))])
    verb = "POST" if subresource in ("binding", "eviction", "token") else random.choice(VERBS)
    base = obj
    if subresource in CORPUS["subresources"]:
        base = named(CORPUS["subresources"][subresource], name)
    elif verb == "DELETE":
        base = DELETE_OPTIONS
    elif verb == "POST":
        base = {**obj, "metadata": {"generateName": "new-"}} if name == "it" else obj
    elif verb != APPLY_PATCH:
        with suppress(NotFoundError):
            base = json_codec.loads(await session.send("GET", path))
        if subresource == "status" and verb == "PUT":
            base = {**base, "status": obj["status"]}
    node = session.server.schema.kind(base["apiVersion"], base["kind"])
    changed, operations = mutate(random, node, base)
    patch = merge_patch(base, changed)
    body = {JSON_PATCH: operations, MERGE_PATCH: patch, STRATEGIC_MERGE_PATCH: patch}.get(verb, changed)
    if subresource:
        path = f"{path}/{subresource}"
    elif verb == "POST":
        path = collection
    await session.attempt(verb, path, body)


def test_the_corpus_has_every_kind_that_accepts_writes() -> None:
    writable = {resource.gvk for resource in SERVED if "create" in resource.verbs}
    assert writable <= {(obj["apiVersion"], obj["kind"]) for obj in CORPUS["objects"]}


@pytest.mark.parametrize("obj", CORPUS["objects"], ids=lambda obj: f"{obj['apiVersion']}/{obj['kind']}")
@settings(max_examples=2)
@given(random=st.randoms(use_true_random=True))
def test_a_mutated_object_causes_no_internal_error(obj: Object, random: Random) -> None:
    run(partial(exercise, obj, Random(f"{obj['kind']} {random.random()}")))


@pytest.mark.parametrize("item", [-1, "a", True])
async def test_a_scalar_that_is_merged_into_an_empty_list_of_objects_is_invalid(sim: Simulation, item: object) -> None:
    server = ApiServer(sim, Member(sim))
    await server.start()
    session = Session(server)
    nodes = await session.create(named({"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "spec": {"drivers": []}}))
    with pytest.raises(InvalidError, match=r"map\[spec:map\[drivers:\["):
        await session.send(STRATEGIC_MERGE_PATCH, f"{nodes}/it", {"spec": {"drivers": [item]}})
    await server.stop()
