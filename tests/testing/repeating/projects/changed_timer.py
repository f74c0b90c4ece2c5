"""A test that fails only because the simulation in this process has a wrong timer."""

import pytest

from kubesim.api.resources import PODS
from kubesim.controllers.job import backoff
from kubesim.testing import eventually


@pytest.fixture(autouse=True)
def long_back_off(monkeypatch):
    monkeypatch.setattr(backoff, "BASE_SECONDS", 300)


@pytest.mark.cluster(nodes=2, settle=False)
async def test_retry(cluster):
    await cluster.kubectl("create job fail --image=busybox -- false")
    await eventually(lambda c: c.count(PODS) >= 2, within=200, what="a second Pod")
