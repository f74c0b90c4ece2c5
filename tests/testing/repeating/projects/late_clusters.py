"""Tests that do not name the fixture `cluster`. They need the plugin other_protocol."""

import pytest

pytestmark = pytest.mark.cluster(nodes=2)
calls = []
modules = []


@pytest.fixture(scope="module", autouse=True)
def shared():
    modules.append(1)
    assert len(modules) == 1


@pytest.fixture(autouse=True)
def reads_the_report(request):
    yield
    assert request.node.last_report


def test_flaky_without_a_cluster():
    calls.append(1)
    assert len(calls) == 2


def test_requested_later(request, tmp_path):
    cluster = request.getfixturevalue("cluster")
    namespace = cluster.run(cluster.kubectl("get namespace default -o json"))
    assert "kubesim.dev/run" not in str(namespace.objects)


def test_afterwards():
    pass
