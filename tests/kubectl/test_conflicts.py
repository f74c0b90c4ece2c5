"""Verbs that read an object and then write it, while another client writes between the two."""

from collections.abc import Callable
from random import Random

import pytest

from kubesim.api.resources import CERTIFICATE_SIGNING_REQUESTS, CONFIG_MAPS
from kubesim.api.wire import JSON_PATCH, Request, Response
from kubesim.cluster import SimCluster
from kubesim.kubectl.session import SessionTransport
from tests.kubectl.random_objects import create_random

pytestmark = pytest.mark.cluster(nodes=0)

BLUE = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {color: blue}}"
RED = BLUE.replace("blue", "red")
Interfere = Callable[[Callable[[Request], bool], int], None]


@pytest.fixture
def interfere(cluster: SimCluster, monkeypatch: pytest.MonkeyPatch) -> Interfere:
    """Has another client label the object just before the first `times` requests of kubectl that are `chosen`."""

    def arrange(chosen: Callable[[Request], bool], times: int) -> None:
        send, turns = SessionTransport.request, iter(range(1, times + 1))

        async def request(way: SessionTransport, request: Request) -> Response:
            if chosen(request) and (turn := next(turns, 0)):
                patch = {"metadata": {"labels": {"turn": str(turn)}}}
                await cluster.client.merge_patch(request.resource, request.name, patch, request.namespace)
            return await send(way, request)

        monkeypatch.setattr(SessionTransport, "request", request)

    return arrange


def changed_lines(difference: str) -> list[str]:
    return [line for line in difference.splitlines() if line[:2] in ("- ", "+ ")]


async def test_diff_does_not_show_what_another_client_writes_meanwhile(
    cluster: SimCluster, interfere: Interfere
) -> None:
    """A resourceVersion in a patch ties it to the object that was read, even in a dry run."""
    await cluster.kubectl("apply -f -", stdin=BLUE)
    interfere(lambda request: request.verb == "patch", 2)
    told = await cluster.kubectl("diff -f -", stdin=RED)
    assert (changed_lines(told), told.stderr, told.code) == (["-  color: blue", "+  color: red"], "", 1)


async def test_diff_warns_of_an_object_that_keeps_changing(cluster: SimCluster, interfere: Interfere) -> None:
    await cluster.kubectl("apply -f -", stdin=BLUE)
    interfere(lambda request: request.verb == "patch", 100)
    told = await cluster.kubectl("diff -f -", stdin=RED, check=False)
    assert told.stderr.endswith("] Object (/v1, Kind=ConfigMap: settings) keeps changing, diffing without lock\n")
    assert (changed_lines(told)[:2], told.code) == (["-  color: blue", "+  color: red"], 1)


async def test_diff_takes_a_manifest_with_an_old_resource_version(cluster: SimCluster) -> None:
    await cluster.kubectl("create -f -", stdin=BLUE)
    saved = await cluster.kubectl("get configmap settings -o yaml")
    await cluster.client.merge_patch(CONFIG_MAPS, "settings", {"data": {"color": "red"}}, "default")
    told = await cluster.kubectl("diff -f -", stdin=saved)
    assert (changed_lines(told), told.code) == (["-  color: red", "+  color: blue"], 1)


async def test_server_side_apply_takes_over_the_fields_in_spite_of_another_writer(
    cluster: SimCluster, interfere: Interfere
) -> None:
    """managedFields is replaced as a whole, so the list must be up to date."""
    await cluster.kubectl("apply -f -", stdin=BLUE)
    interfere(lambda request: request.patch_type == JSON_PATCH, 2)
    told = await cluster.kubectl("apply --server-side -f -", stdin=BLUE.replace("color", "shade"))
    obj = (await cluster.client.get(CONFIG_MAPS, "settings", "default")).object
    assert (told.stderr, obj["data"]) == ("", {"shade": "blue"})
    assert any("f:labels" in entry["fieldsV1"].get("f:metadata", ()) for entry in obj["metadata"]["managedFields"])


async def test_a_csr_is_approved_in_spite_of_another_writer(cluster: SimCluster, interfere: Interfere) -> None:
    await create_random(cluster.client, CERTIFICATE_SIGNING_REQUESTS, 0, Random(0), tries=0)
    interfere(lambda request: request.verb == "update", 2)
    await cluster.kubectl("certificate approve a0")
    obj = (await cluster.client.get(CERTIFICATE_SIGNING_REQUESTS, "a0")).object
    assert (obj["status"]["conditions"][0]["type"], obj["metadata"]["labels"]["turn"]) == ("Approved", "2")
