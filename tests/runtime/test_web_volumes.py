"""Web servers whose pages and configuration are mounted, and volumes that containers share."""

from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.runtime import HttpRequest

HTML = "/usr/share/nginx/html"


def config_map(name: str, **data: str) -> Object:
    files = {key.replace("_", "."): value for key, value in data.items()}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": files}


def pod(name: str, folder: str, volume: Object, *others: Object, **spec: Any) -> Object:
    web = {"name": "web", "image": "nginx:1.27", "volumeMounts": [{"name": "v", "mountPath": folder}]}
    fields: Object = {"containers": [web, *others], "volumes": [{"name": "v", **volume}], **spec}
    metadata = {"name": name, "labels": {"app": name}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": fields}


async def fetched(cluster: SimCluster, name: str, port: int = 80, path: str = "/") -> str:
    """What a Pod says to a request from outside; "refused" if nobody listens."""
    stored = cluster.get(PODS, f"default/{name}")
    assert stored is not None
    runtime = cluster.runtimes[stored.object["spec"]["nodeName"]]
    answer = await runtime.answer_http(stored.uid, port, HttpRequest("GET", path, {}))
    return "refused" if answer is None else f"{answer.code} {answer.body.decode()}"


def status(cluster: SimCluster, name: str) -> Object:
    stored = cluster.get(PODS, f"default/{name}")
    assert stored is not None
    found: Object = stored.object["status"]["containerStatuses"][0]
    return found


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_a_mounted_page_is_served(cluster: SimCluster) -> None:
    await cluster.apply(config_map("page", index_html="one"))
    await cluster.apply(pod("web", HTML, {"configMap": {"name": "page"}}))
    await cluster.run_for(10)
    assert await fetched(cluster, "web") == "200 one"
    await cluster.apply(config_map("page", index_html="two"))
    await cluster.run_for(90)
    assert await fetched(cluster, "web") == "200 two"


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_nginx_uses_a_mounted_configuration(cluster: SimCluster) -> None:
    site = "server { listen 8080; location / { proxy_pass http://page; } location /hi { return 200 hi; } }"
    await cluster.apply(config_map("site", default_conf=site))
    await cluster.apply(pod("page", "/tmp/any", {"emptyDir": {}}))
    service = {"selector": {"app": "page"}, "ports": [{"port": 80}]}
    await cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "page"}, "spec": service})
    await cluster.apply(pod("front", "/etc/nginx/conf.d", {"configMap": {"name": "site"}}))
    await cluster.run_for(10)
    assert await fetched(cluster, "front") == "refused"
    assert await fetched(cluster, "front", 8080, "/hi") == "200 hi"
    assert "Welcome to nginx!" in await fetched(cluster, "front", 8080)
    await cluster.kubectl.run("delete pod page")
    await cluster.run_for(5)
    assert (await fetched(cluster, "front", 8080)).startswith("502 ")


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_an_invalid_configuration_makes_the_container_exit(cluster: SimCluster) -> None:
    await cluster.apply(config_map("site", default_conf="server { listen 80 }"))
    await cluster.apply(pod("web", "/etc/nginx/conf.d", {"configMap": {"name": "site"}}))
    await cluster.run_for(30)
    assert status(cluster, "web")["state"]["waiting"]["reason"] == "CrashLoopBackOff"
    assert 'nginx: [emerg] unexpected "}" in /etc/nginx/conf.d/default.conf:1' in await cluster.client.logs("web")
    await cluster.apply(config_map("site", default_conf="server { listen 80; }"))
    await cluster.run_for(200)
    assert status(cluster, "web")["ready"] is True


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_the_containers_of_a_pod_share_an_empty_dir(cluster: SimCluster) -> None:
    work = {"image": "busybox:1.36", "volumeMounts": [{"name": "v", "mountPath": "/work"}]}
    made = {"name": "make", "command": ["sh", "-c", "echo made > /work/index.html"], **work}
    loop = "while true; do date +%S >> /work/log.txt; sleep 5; done"
    side = {"name": "side", "command": ["sh", "-c", loop], **work}
    await cluster.apply(pod("web", HTML, {"emptyDir": {}}, side, initContainers=[made]))
    await cluster.run_for(20)
    assert await fetched(cluster, "web") == "200 made\n"
    first = len((await fetched(cluster, "web", path="/log.txt")).splitlines())
    await cluster.run_for(10)
    assert len((await fetched(cluster, "web", path="/log.txt")).splitlines()) == first + 2


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_apache_serves_only_files_that_exist(cluster: SimCluster) -> None:
    probe = {"httpGet": {"path": "/index.html", "port": 80}, "periodSeconds": 1}
    web = {"name": "web", "image": "httpd:2.4", "ports": [{"containerPort": 80}], "readinessProbe": probe}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {"containers": [web]}})
    await cluster.run_for(15)
    assert (await fetched(cluster, "web"), status(cluster, "web")["ready"]) == (
        "200 <html><body><h1>It works!</h1></body></html>\n", True,
    )  # fmt: skip
    await cluster.client.execute("web", ["mv", "/usr/local/apache2/htdocs/index.html", "/tmp/"])
    await cluster.run_for(5)
    assert ((await fetched(cluster, "web")).startswith("404"), status(cluster, "web")["ready"]) == (True, False)
