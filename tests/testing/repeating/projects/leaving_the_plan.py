"""Tests that act differently on the real cluster, or that take its nodes down."""

import contextlib

import pytest

from kubesim.api.conditions import is_ready
from kubesim.api.resources import NAMESPACES, NODES, PRIORITY_CLASSES
from kubesim.testing import eventually

pytestmark = pytest.mark.cluster(nodes=2, settle=False)


async def is_real(cluster):
    namespace = await cluster.client.get(NAMESPACES, "default")
    return "kubesim.dev/run" in namespace.object["metadata"]["labels"]


async def test_crash(cluster):
    await cluster.kubectl("cordon node-1")
    cluster.faults.crash("node-2")
    await eventually(lambda c: not is_ready(c.get(NODES, "node-2").object))


async def test_unplanned_fault(cluster):
    if await is_real(cluster):
        with contextlib.suppress(BaseException):
            cluster.faults.crash("node-2")
        await cluster.kubectl("label node node-1 left=behind")


async def test_foreign_object(cluster):
    if await is_real(cluster):
        with contextlib.suppress(Exception):
            await cluster.client.delete(PRIORITY_CLASSES, "precious")


async def test_only_real(cluster):
    await cluster.kubectl("run web --image=nginx")
    await cluster.run_for(10)
    assert not await is_real(cluster), "this is the real cluster"


@pytest.fixture
async def checked_afterwards(cluster):
    yield
    assert not await is_real(cluster)


async def test_teardown(checked_afterwards):
    pass


@pytest.mark.xfail
async def test_expected_failure(cluster):
    assert not await is_real(cluster)
