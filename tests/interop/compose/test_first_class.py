"""The Compose file of the first class runs: a frontend, a backend, and a database with a volume and a password."""

from pathlib import Path

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import DEPLOYMENTS, PODS
from kubesim.interop.compose import convert, load_project

FILE = Path(__file__).parents[3] / "examples" / "compose" / "docker-compose.yml"


@pytest.mark.cluster(nodes=2)
async def test_the_class_file_comes_up_and_answers(cluster):
    for name in ("dns", "default-storageclass", "storage-provisioner"):
        await Addons(cluster).enable(name)
    await cluster.run_for(20)
    await cluster.apply(*convert(load_project([FILE], {})).objects)
    await cluster.run_until(lambda: cluster.all_ready(DEPLOYMENTS) and cluster.count(DEPLOYMENTS) >= 3)
    await cluster.run_for(1)  # kube-proxy hears of the last endpoint.
    started = {
        pod.object["metadata"]["labels"]["app"]: pod.object["status"]["containerStatuses"][0]["state"]["running"][
            "startedAt"
        ]
        for pod in cluster.all(PODS)
        if pod.object["metadata"]["namespace"] == "default"
    }
    assert started["db"] < started["backend"]
    [frontend] = cluster.pods("frontend")
    answer = await cluster.client.execute(frontend.name, ["wget", "-qO-", "http://backend:5000"])
    assert answer.stdout.startswith("backend-")
