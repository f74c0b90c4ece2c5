"""Servers that exit when they start: they daemonize, or their port is in use."""

from typing import Any

from kubesim.api.stored import Object
from tests.containers.conftest import Pods

FILES = {
    "foreground.conf": "daemon off;\nevents {}\nhttp { server { listen 80; return 200 ok; } }",
    "background.conf": "# daemon off;\nevents {}\nhttp { server { listen 80; } }",
    "including.conf": "include /my/daemon.conf;\nuser daemon daemon;\nevents {}",
    "daemon.conf": 'daemon "off";',
    "broken.conf": "events {",
    "site.conf": "server { listen 81; }",
    "redis.conf": "daemonize yes",
}
NGINX_CONF = "/etc/nginx/nginx.conf"
SITE = "/etc/nginx/conf.d/default.conf"
TEMPLATE = "/etc/nginx/templates/default.conf.template"
FOREGROUND = "nginx -g 'daemon off;'"
AGNHOST = "registry.k8s.io/e2e-test-images/agnhost:2.53"
HTTP = [{"containerPort": 80}]


def container(image: str, *args: str, **fields: Any) -> Object:
    return {"image": image, "args": list(args), **fields}


def script(image: str, text: str, **fields: Any) -> Object:
    return container(image, command=["sh", "-c", text], **fields)


def mount(name: str, path: str) -> Object:
    return {"volumeMounts": [{"name": "files", "mountPath": path, "subPath": name}]}


async def exit_codes(pods: Pods, rows: list[list[Object]], **spec: Any) -> list[int | None]:
    """Runs the Pods pod-0, pod-1 and so on, and returns the exit code of the last container of each."""
    await pods.make("ConfigMap", "files", data=FILES)
    spec |= {"restartPolicy": "Never", "volumes": [{"name": "files", "configMap": {"name": "files"}}]}
    for number, (*others, last) in enumerate(rows):
        containers = [*({**each, "name": "first"} for each in others), {**last, "name": "main"}]
        await pods.make("Pod", f"pod-{number}", spec={**spec, "containers": containers})
    await pods.cluster.run_for(60)
    states = [pods.state(f"pod-{number}") for number in range(len(rows))]
    assert all("startedAt" in state for state in states), states
    return [state.get("exitCode") for state in states]


async def test_a_container_exits_when_its_server_daemonizes(pods: Pods) -> None:
    rows = [
        container("nginx", command=["nginx"]),
        container("nginx:alpine", "nginx"),
        container("nginxinc/nginx-unprivileged", "nginx"),
        container("nginx", "nginx", **mount("background.conf", NGINX_CONF)),
        container("nginx", command=["/docker-entrypoint.sh", "nginx", "-c", NGINX_CONF]),
        script("nginx", "sleep 1; exec /usr/sbin/nginx"),
        script("nginx", "service nginx start"),
        script("ubuntu", "apt-get update && apt-get install -y nginx && nginx"),
        container("httpd", "httpd"),
        container("httpd", "apachectl", "start"),
        container("redis", "--daemonize", "yes"),
        container("redis", "redis-server", "/etc/redis.conf", **mount("redis.conf", "/etc/redis.conf")),
        container("tomcat", "catalina.sh", "start"),
        container("memcached", "-d"),
    ]
    assert await exit_codes(pods, [[each] for each in rows]) == [0] * len(rows)


async def test_a_configuration_or_a_later_command_keeps_the_container_running(pods: Pods) -> None:
    rows = [
        container("nginx", "nginx", **mount("foreground.conf", NGINX_CONF)),
        script("redis", "redis-server --daemonize yes; sleep 1; redis-cli ping; sleep 600"),
        script("team/shop:1", "nginx"),
        container("nginx", command=["nginx", "-c", "/my/nginx.conf"], **mount("foreground.conf", "/my/nginx.conf")),
        script("nginx", f"echo 'daemon off;' >> {NGINX_CONF}; nginx"),
        script("nginx", "nginx; sleep 600"),
        container("httpd", "apachectl", "-D", "FOREGROUND"),
        container("team/nginx:1", command=["nginx"]),
        container("nginx", "nginx", "-c", "/my/including.conf", volumeMounts=[{"name": "files", "mountPath": "/my"}]),
    ]
    assert await exit_codes(pods, [[each] for each in rows]) == [None] * len(rows)
    assert await pods.sh("pod-0", "curl -s localhost") == "ok"
    assert "PONG" in await pods.log("pod-1")
    assert "assuming that it has `daemon off;`" in await pods.log("pod-2")


async def test_nginx_checks_its_configuration_before_it_daemonizes(pods: Pods) -> None:
    broken = mount("broken.conf", NGINX_CONF)
    rows = [[container("nginx", "nginx", **broken)], [script("nginx", "nginx", **broken)]]
    assert await exit_codes(pods, rows) == [1, 1]


async def test_the_second_server_on_a_port_exits(pods: Pods) -> None:
    nginx = container("nginx")
    rows = [
        [nginx, nginx],
        [nginx, container("httpd")],
        [nginx, container("nginx", ports=[{"containerPort": 81}])],
        [nginx, container("wbitt/network-multitool")],
        [nginx, container("busybox", "httpd", "-f")],
        [nginx, container("python", "python", "-m", "http.server", "80")],
        [script("nginx", f"echo hi > /usr/share/nginx/html/index.html; {FOREGROUND}")] * 2,
        [script("nginx", FOREGROUND, **mount("site.conf", SITE))] * 2,
        [container("redis")] * 2,
        [container("hashicorp/http-echo", "-text=a")] * 2,
        [container(AGNHOST, "netexec")] * 2,
    ]
    assert await exit_codes(pods, rows) == [1] * len(rows)
    assert all(pods.status(f"pod-{number}")["phase"] == "Running" for number in range(len(rows)))
    assert "bind() to 0.0.0.0:80 failed (98: Address already in use)" in await pods.log("pod-0")


async def test_different_or_uncertain_ports_do_not_conflict(pods: Pods) -> None:
    sidecars = [
        container("team/sidecar:1", ports=HTTP),
        container("team/nginx:1", ports=HTTP),
        container("nginx", "sleep", "600", ports=HTTP),
        container("nginx", **mount("site.conf", SITE)),
        container("nginx", **mount("site.conf", TEMPLATE)),
        script("nginx", f"/docker-entrypoint.sh {FOREGROUND}", **mount("site.conf", TEMPLATE)),
        script("nginx", f"sed -i s/80/81/ {SITE}; {FOREGROUND}"),
        script("nginx", "nginx; sleep 600"),
        container("httpd", **mount("site.conf", "/usr/local/apache2/conf/httpd.conf")),
        container("wbitt/network-multitool", env=[{"name": "HTTP_PORT", "value": "1180"}]),
    ]
    rows = [[container("nginx"), each] for each in sidecars] + [[each, container("nginx")] for each in sidecars[:7]]
    rows.append([container("redis"), container("redis", "--port", "6380")])
    assert await exit_codes(pods, rows) == [None] * len(rows)


async def test_php_fpm_runs_beside_nginx_but_apache_does_not(pods: Pods) -> None:
    images = ("php:8-fpm", "wordpress:6-fpm-alpine", "nextcloud:fpm", "php:8-apache", "wordpress:6-apache")
    rows = [[container("nginx"), container(image)] for image in images]
    assert await exit_codes(pods, rows) == [None, None, None, 1, 1]
    assert "open" in await pods.sh("pod-1", "nc -z localhost 9000 && echo open")


async def test_the_host_network_pods_of_a_node_share_their_ports(pods: Pods) -> None:
    assert set(await exit_codes(pods, [[container("nginx")]] * 2, hostNetwork=True, nodeName="node-1")) == {None, 1}
