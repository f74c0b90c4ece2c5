"""A Deployment `web` whose requests cost 100 ms of CPU time, and a load on its Service."""

import asyncio
import json

from kubesim.api.resources import DEPLOYMENTS, PODS
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.scenario.running.traffic import Load
from kubesim.scenario.spec.schema import Traffic


async def deploy(cluster, limit="500m", replicas=1, **behaviour):
    annotations = {BEHAVIOUR_ANNOTATION: json.dumps({"requestCpu": "100ms", "cpu": "0", **behaviour})}
    resources = {"requests": {"cpu": "0"}, "limits": {"cpu": limit}}
    container = {"name": "web", "image": "shop:1", "ports": [{"containerPort": 80}], "resources": resources}
    template = {"metadata": {"labels": {"app": "web"}, "annotations": annotations}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    await cluster.client.create(DEPLOYMENTS, {"metadata": {"name": "web"}, "spec": spec}, "default")
    await cluster.kubectl.run("expose deployment web")
    await cluster.run_for(20)


def only_pod(cluster):
    [pod] = cluster.all(PODS)
    return pod


def start_load(cluster, rate, seconds, timeout=2):
    """Returns a task whose result is the load's report."""
    now = cluster.sim.clock.now
    traffic = Traffic.model_validate({"name": "users", "to": "web", "rate": rate, "timeout": timeout})
    load = Load(cluster, traffic, now() + seconds - 0.001 + timeout, now, lambda *_: None)

    async def run():
        await load.run()
        return load.report

    return asyncio.create_task(run())
