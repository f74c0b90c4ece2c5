"""Tests whose real runs need an explanation: a missing image, a failure directly after a write, and a delay."""

import pytest

pytestmark = pytest.mark.cluster(nodes=2, settle=False)


async def is_ready(cluster, image):
    await cluster.kubectl(f"run web --image={image}")
    await cluster.run_for(15)
    return cluster.count("pods", ready=True) == 1


async def test_missing_image(cluster):
    assert await is_ready(cluster, "nginx:1.161")


@pytest.mark.cluster(nodes=2, settle=False, strict_images=False)
async def test_image_that_only_kubesim_pulls(cluster):
    assert await is_ready(cluster, "nginx:1.161")


async def test_too_early(cluster):
    await cluster.kubectl("run web --image=nginx")
    assert cluster.count("pods", ready=True) == 1


async def test_own_delay(cluster):
    cluster.faults.late_events("scheduler", 10_000)
    assert await is_ready(cluster, "nginx")


async def test_wrong_call(cluster):
    cluster.get("jbos", "default/work")
