"""Every kind of request reaches the API server through the test's proxy, and an error of kubesim is never a finding."""

import json
import time
from collections.abc import Iterator
from http.client import HTTPConnection
from typing import Any

import pytest

from kubesim.api.meta import with_fields
from kubesim.api.resources import SERVED
from kubesim.cluster import SimCluster
from kubesim.testing import simulate
from kubesim.testing.operators.hosting.container import HOST, PLAIN_PORT
from kubesim.testing.test_run.errors import SimulatorError
from tests.testing.operators.sites import DEFINITION, site

pytestmark = pytest.mark.timeout(600)  # On a busy machine, this many requests can exceed the default.

METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS")
ACCESS = {"resourceAttributes": {"verb": "list", "resource": "pods", "namespace": "default"}}
REVIEWS = {
    "selfsubjectaccessreviews": ACCESS,
    "subjectaccessreviews": {**ACCESS, "user": "jane"},
    "localsubjectaccessreviews": {**ACCESS, "user": "jane"},
    "selfsubjectrulesreviews": {"namespace": "default"},
    "selfsubjectreviews": None,
    "tokenreviews": {"token": "abc"},
}
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web"},
    "spec": {"containers": [{"name": "web", "image": "nginx"}]},
}
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


class Api:
    """An operator's HTTP client, which records the status of each request."""

    def __init__(self) -> None:
        self.statuses: dict[tuple[str, str], int] = {}
        self._connection = HTTPConnection(HOST, PLAIN_PORT)

    def send(self, method: str, path: str, body: object = None) -> bytes:
        headers = {"Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        self._connection.request(method, path, None if body is None else json.dumps(body).encode(), headers)
        with self._connection.getresponse() as response:
            self.statuses[method, path] = response.status
            return response.read()

    def get(self, path: str) -> Any:
        return json.loads(self.send("GET", path))

    def resources(self) -> Iterator[tuple[str, dict[str, Any]]]:
        """Each resource and subresource in discovery, with the path of its group version."""
        versions = [each["groupVersion"] for group in self.get("/apis")["groups"] for each in group["versions"]]
        for prefix in ("/api/v1", *(f"/apis/{each}" for each in versions)):
            yield from ((prefix, each) for each in self.get(prefix)["resources"])


def send_every_verb(api: Api, prefix: str, resource: dict[str, Any]) -> None:
    """Uses an existing object if there is one. Writes are dry runs, so that the cluster stays intact."""
    plural, slash, subresource = resource["name"].partition("/")
    collection = f"{prefix}/namespaces/default/{plural}" if resource["namespaced"] else f"{prefix}/{plural}"
    body = next(iter(api.get(collection).get("items") or ()), {"metadata": {"name": "missing"}})
    paths = [f"{collection}/{body['metadata']['name']}{slash}{subresource}"]
    if not subresource:
        paths.append(collection)
        api.send("GET", f"{collection}?watch=true&timeoutSeconds=1")
    if plural in REVIEWS:
        body = {"spec": REVIEWS[plural]} if REVIEWS[plural] else {}
    bodies = {"POST": with_fields(body, {"resourceVersion": None}, "metadata"), "PUT": body, "PATCH": {}, "DELETE": {}}
    for path in paths:
        for method in METHODS:
            api.send(method, path + "?dryRun=All" * (method in bodies), bodies.get(method))


def statuses_of(send: Any) -> dict[tuple[str, str], int]:
    """Runs `send(api)` as the operator of a test."""
    api = Api()
    finished = []

    def operator() -> None:
        api.get("/version")
        time.sleep(10)
        send(api)
        finished.append(True)
        time.sleep(1e6)

    async def test(cluster: SimCluster) -> None:
        await cluster.apply(POD, site("blog"))
        await cluster.run_until(lambda: bool(finished))

    simulate(operator=operator, kinds=[DEFINITION], nodes=1)(test)()
    return api.statuses


def test_every_verb_on_every_resource_and_every_other_path_gets_a_response() -> None:
    def send(api: Api) -> None:
        for prefix, resource in api.resources():
            send_every_verb(api, prefix, resource)
        for path in (*api.get("/")["paths"], "/nosuch"):
            for method in ("POST",) if path.startswith("/openapi") else ("GET", "POST"):  # Those documents are slow.
                api.send(method, path)
        api.get("/openapi/v3")

    statuses = statuses_of(send)
    assert [request for request, status in statuses.items() if status >= 500 and "/proxy" not in request[1]] == []
    successes = {(method, path.partition("?")[0].split("/")[-1]) for (method, path), n in statuses.items() if n < 300}
    assert {("GET", each.plural) for each in SERVED if "list" in each.verbs} <= successes
    assert {("POST", plural) for plural in REVIEWS} | {("GET", "log"), ("PUT", "status")} <= successes


def test_a_malformed_write_is_rejected() -> None:
    def send(api: Api) -> None:
        for number, body in enumerate(([], "text", {"metadata": "text"}, {"metadata": [1]}, {"metadata": {"name": 1}})):
            api.send("POST", f"{CONFIG_MAPS}?n={number}", body)
            api.send("PUT", f"{CONFIG_MAPS}/kube-root-ca.crt?n={number}", body)

    assert {status for (method, _), status in statuses_of(send).items() if method != "GET"} == {400}


def test_a_resource_that_is_not_served_is_not_found_with_any_method() -> None:
    group = DEFINITION["spec"]["group"]
    paths = [f"{group}/v1/namespaces/default/typos/a", f"{group}/v9/namespaces/default/sites/a", "a.example/v1/notes/a"]

    def send(api: Api) -> None:
        for path in paths:
            for method in METHODS:
                api.send(method, f"/apis/{path}", None if method == "HEAD" else {})

    assert {status for (_, path), status in statuses_of(send).items() if path != "/version"} == {404}


@pytest.mark.parametrize(
    ("function", "message"),
    [
        ("apiserver.http.api.with_body", "internal error while handling POST /api/v1/namespaces/default/configmaps, "),
        ("testing.operators.fault_search.play.final_state_of", "internal error, "),
    ],
)
def test_an_internal_error_ends_the_search(monkeypatch: pytest.MonkeyPatch, function: str, message: str) -> None:
    monkeypatch.setattr(f"kubesim.{function}", None)
    with pytest.raises(SimulatorError, match=f"{message}not a finding about the operator: TypeError"):
        statuses_of(lambda api: api.send("POST", CONFIG_MAPS, {"metadata": {"name": "a"}}))
