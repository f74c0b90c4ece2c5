"""Apache httpd serves the files in its container."""

import pytest

from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from tests.containers.conftest import Pods

FOLDER = "/usr/local/apache2/htdocs"


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_a_pod_is_not_ready_while_its_probed_page_is_missing(cluster: SimCluster) -> None:
    async def is_ready_after(command: str) -> bool:
        assert (await cluster.client.execute("web", ["sh", "-c", command])).code == 0
        await cluster.run_for(5)
        stored = cluster.get(PODS, "default/web")
        return stored is not None and bool(stored.object["status"]["containerStatuses"][0]["ready"])

    probe = {"httpGet": {"path": "/index.html", "port": 80}, "periodSeconds": 1, "failureThreshold": 1}
    container = {"name": "c", "image": "httpd:2.4", "readinessProbe": probe}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"},
                         "spec": {"containers": [container]}})  # fmt: skip
    await cluster.run_for(10)
    assert await is_ready_after(f"grep works {FOLDER}/index.html")
    assert not await is_ready_after(f"mv {FOLDER}/index.html /tmp/")
    assert await is_ready_after(f"mv /tmp/index.html {FOLDER}/")


async def test_apache_uses_cpu_only_under_load(pods: Pods) -> None:
    """An HPA must not scale up an idle web server."""
    await pods.run("web", "httpd:2.4")
    assert pods.cpu_milli("web") == 1
    load = f"while true; do wget -qO /dev/null {pods.status('web')['podIP']}; done"
    await pods.run("load", "busybox:1.36", "sh", "-c", load, seconds=5)
    assert pods.cpu_milli("web") > 5
