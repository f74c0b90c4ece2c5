"""Servers fail as on a real cluster, and report what is not simulated."""

from typing import Any
from unittest.mock import Mock

import pytest

from kubesim.api.resources import EVENTS, PODS
from kubesim.api.session import ERROR, STDIN, session_pair
from kubesim.containers import image_pages, server_arguments
from kubesim.containers.bind_addresses import binds_to_loopback
from tests.containers.conftest import Pods

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
HTTP_PROBE = {"httpGet": {"path": "/", "port": 80}}


async def run_nginx(pods: Pods, name: str, site: str, pod: Any = None, **container: Any) -> None:
    await pods.make("ConfigMap", name, data={"default.conf": site})
    spec = {"volumes": [{"name": "site", "configMap": {"name": name}}], **(pod or {})}
    mounts = [{"name": "site", "mountPath": "/etc/nginx/conf.d"}]
    await pods.run(name, "nginx:1.27", pod=spec, volumeMounts=mounts, **container)


def is_ready(pods: Pods, name: str) -> bool:
    return all(each["ready"] for each in pods.status(name)["containerStatuses"])


def events(pods: Pods) -> str:
    return "\n".join(each.object["message"] for each in pods.cluster.all(EVENTS))


@pytest.mark.parametrize(
    ("image", "command", "port"),
    [
        ("python:3.12", "python -m http.server 8000 --bind 127.0.0.1", 8000),
        ("redis:7", "redis-server --bind 127.0.0.1 -::1", 6379),
        ("busybox", "httpd -f -p 127.0.0.1:8080", 8080),
        ("busybox", "nc -l -s localhost -p 9000", 9000),
    ],
)
async def test_only_its_own_pod_reaches_a_server_on_loopback(pods: Pods, image: str, command: str, port: int) -> None:
    await pods.run("web", image, command=command.split(), readinessProbe={"tcpSocket": {"port": port}}, seconds=60,
                   pod={"containers": [{"name": "side", "image": "busybox", "args": ["sleep", "999"]}]})  # fmt: skip
    assert f"{port}: connect: connection refused" in events(pods)
    script = f"nc -z localhost {port}; echo $?; nc -z {pods.status('web')['podIP']} {port}; echo $?; netstat -tl"
    output = (await pods.cluster.client.execute("web", ["sh", "-c", script], container="side")).stdout
    assert output.startswith("0\n1\n")
    assert f" 127.0.0.1:{port} " in output


def test_the_arguments_name_the_address_of_a_port() -> None:
    assert binds_to_loopback("mysql", ["--bind-address=127.0.0.1"], 3306)
    assert binds_to_loopback("postgres", ["-c", "listen_addresses='localhost'"], 5432)
    assert binds_to_loopback("", ["/app", "--metrics-bind-address=127.0.0.1:8080"], 8080)
    assert not binds_to_loopback("", ["/app", "--metrics-bind-address=127.0.0.1:8080"], 8081)
    assert not binds_to_loopback("", ["/app", "--host=localhost", "--upstream=127.0.0.1:80"], 80)
    assert not binds_to_loopback("etcd", ["--listen-client-urls=http://127.0.0.1:2379,http://10.0.0.1:2379"], 2379)


async def test_nginx_proxies_a_service_to_a_server_on_loopback(pods: Pods) -> None:
    site = """server { listen 127.0.0.1:81; return 200 inner; }
              server { listen 80; location / { proxy_pass http://localhost:81; } }"""
    await run_nginx(pods, "web", site)
    await pods.expose("web", 80)
    assert await pods.sh("web", f"curl -s web; curl -s {pods.status('web')['podIP']}:81; echo $?") == "inner7\n"


@pytest.mark.parametrize(
    ("site", "name", "command"),
    [
        ("server { location / { proxy_pass http://back:80; } }", "back", []),
        ("upstream u { server back:80; } server { location / { proxy_pass http://u; } }", "back:80", []),
        ("server { location / { proxy_pass http://back; } }", "back", ["sh", "-c", "sleep 1; nginx -g 'daemon off;'"]),
    ],
)
async def test_nginx_crashes_until_its_upstream_exists(pods: Pods, site: str, name: str, command: list[str]) -> None:
    await run_nginx(pods, "web", site, {"restartPolicy": "Always"}, command=command)
    error = f'nginx: [emerg] host not found in upstream "{name}" in /etc/nginx/conf.d/default.conf:1'
    assert error in await pods.log("web")
    await pods.expose("back", 80)
    await pods.cluster.run_for(60)
    assert is_ready(pods, "web")


async def test_nginx_resolves_a_variable_for_each_request(pods: Pods) -> None:
    target = "set $back back.default.svc.cluster.local; proxy_pass http://$back;"
    await run_nginx(pods, "web", f"server {{ resolver 10.96.0.10; location / {{ {target} }} }}")
    assert "502 Bad Gateway" in await pods.sh("web", "curl -s localhost")
    await pods.run("back", "nginx:1.27")
    await pods.expose("back", 80)
    assert "Welcome to nginx!" in await pods.sh("web", "curl -s localhost")
    assert "kubesim:" not in await pods.log("web")


async def test_nginx_logs_what_it_ignores(pods: Pods) -> None:
    site = "server { gzip on;\n auth_basic x; location / { proxy_pass https://api.github.com; } }"
    await run_nginx(pods, "web", site)
    log = await pods.log("web")
    assert "kubesim: nginx: not simulated, and ignored: auth_basic (/etc/nginx/conf.d/default.conf:2)\n" in log
    assert "the internet is not simulated, so requests to api.github.com get 502" in log


async def test_a_port_opens_when_the_script_starts_the_server(pods: Pods) -> None:
    command = ["sh", "-c", "sleep 50; nginx -g 'daemon off;'"]
    await pods.run("killed", "nginx:1.27", command=command, livenessProbe=HTTP_PROBE, seconds=0,
                   pod={"terminationGracePeriodSeconds": 1})  # fmt: skip
    await pods.run("web", "nginx:1.27", command=command, readinessProbe=HTTP_PROBE, seconds=45)
    assert not is_ready(pods, "web")
    await pods.cluster.run_for(30)
    assert is_ready(pods, "web")
    assert "finishedAt" in pods.state("killed")


@pytest.mark.parametrize(
    "probe",
    [HTTP_PROBE, {"exec": {"command": ["curl", "-f", "localhost"]}}, {"exec": {"command": ["curl", "-f", "back"]}}],
)
async def test_a_probe_depends_on_the_pod_behind_a_proxy(pods: Pods, probe: Any) -> None:
    await pods.run("back", "nginx:1.27")
    await pods.expose("back", 80)
    await run_nginx(pods, "web", "server { location / { proxy_pass http://back; } }", readinessProbe=probe)
    await pods.cluster.run_for(900)
    assert is_ready(pods, "web")
    assert (await pods.log("back")).count('"GET / ') >= 90, "no probe is skipped"
    await pods.cluster.kubectl.run("delete pod back")
    await pods.cluster.run_for(45)
    assert not is_ready(pods, "web")


async def test_a_slow_handler_makes_a_probe_time_out(pods: Pods) -> None:
    program = """import time
from http.server import BaseHTTPRequestHandler, HTTPServer
class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(5 if self.path == "/" else 0)
        self.send_response(204)
        self.end_headers()
HTTPServer(("", 80), Handler).serve_forever()"""
    await pods.run("web", "python:3.12", "python", "-c", program, readinessProbe=HTTP_PROBE, seconds=65)
    assert "Client.Timeout exceeded while awaiting headers" in events(pods)
    assert " 204 " in await pods.sh("web", "curl -si -m 3 localhost/fast")


async def test_a_probe_uses_its_headers_and_its_host(pods: Pods) -> None:
    site = "server { return 404; } server { server_name shop; return 200 ok; }"
    probe = {"httpGet": {"port": 80, "httpHeaders": [{"name": "Host", "value": "shop"}]}}
    await run_nginx(pods, "web", site, readinessProbe=probe)
    await pods.run("local", "nginx:1.27", readinessProbe={"httpGet": {"port": 80, "host": "127.0.0.1"}})
    assert is_ready(pods, "web")
    assert not is_ready(pods, "local")
    assert "dial tcp 127.0.0.1:80: connect: connection refused" in events(pods)


@pytest.mark.parametrize(
    ("image", "port", "error"),
    [("redis:7", 6379, b"kubesim: port 6379 is open"), ("nginx", 80, b"kubesim: port 80 is open"),
     ("nginx", 81, b"error forwarding port 81")],
)  # fmt: skip
async def test_port_forward_reports_another_protocol(pods: Pods, image: str, port: int, error: bytes) -> None:
    await pods.run("web", image)
    stored = pods.cluster.get(PODS, "default/web")
    assert stored is not None
    client, server = session_pair()
    client.send(STDIN, b"*1\r\n$4\r\nPING\r\n")
    await pods.cluster.runtimes[stored.object["spec"]["nodeName"]].port_forward(stored.uid, port, server)
    frame = await client.receive()
    assert frame is not None
    assert (frame.channel, frame.data[: len(error)]) == (ERROR, error)


async def test_a_server_reports_unread_files_and_placeholder_responses(pods: Pods) -> None:
    mounts = [{"name": "v", "mountPath": "/etc/caddy"}]
    await pods.run("web", "caddy", volumeMounts=mounts, pod={"volumes": [{"name": "v", "emptyDir": {}}]})
    assert "kubesim: caddy: reading /etc/caddy is not simulated" in await pods.log("web")
    assert "kubesim: caddy: this page is not simulated" in await pods.sh("web", "curl -s localhost")
    assert "kubesim: caddy: this request is not simulated" in await pods.sh("web", "curl -s localhost/api")


async def test_the_notice_of_a_probe_or_a_hook_is_logged_once(pods: Pods) -> None:
    probe = {"exec": {"command": ["sort", "-c", "/etc/hosts"]}, "periodSeconds": 1}
    lifecycle = {"postStart": {"exec": {"command": ["uniq", "-z", "/etc/hosts"]}}}
    await pods.run("app", "busybox", "sleep", "999", readinessProbe=probe, lifecycle=lifecycle)
    assert is_ready(pods, "app")
    assert sorted((await pods.log("app")).splitlines()) == [
        "kubesim: sort: the option -c is not simulated. Assuming exit code 0.",
        "kubesim: uniq: the option -z is not simulated. Assuming exit code 0.",
    ]


@pytest.mark.parametrize(
    ("capabilities", "expected"),
    [
        ({}, "chown chmod write"),
        ({"drop": ["ALL"]}, "chmod write"),
        ({"drop": ["ALL"], "add": ["CHOWN"]}, "chown"),
        ({"drop": ["FOWNER"]}, "chown write"),
    ],
)
async def test_root_needs_capabilities_for_the_files_of_other_users(pods: Pods, capabilities, expected: str) -> None:
    script = "touch f; chown 7 f && echo chown; chmod 644 f && echo chmod; echo x > f && echo write"
    await pods.run(
        "app", "busybox", "sh", "-c", f"({script}) 2>/dev/null", securityContext={"capabilities": capabilities}
    )
    assert (await pods.log("app")).split() == expected.split()


async def test_a_container_exits_if_chown_lacks_its_capability(pods: Pods) -> None:
    await pods.run("app", "busybox", "chown", "7", "/tmp", securityContext={"capabilities": {"drop": ["CHOWN"]}})
    assert pods.state("app")["exitCode"] == 1
    assert await pods.log("app") == "chown: /tmp: Operation not permitted\n"


async def test_a_proxy_in_an_image_resolves_names_in_its_own_namespace(pods: Pods) -> None:
    for line in (
        "create namespace shop",
        "run hello -n shop --image=gcr.io/google-samples/hello-go-gke:1.0 --port=80 --expose",
        "run frontend -n shop --image=gcr.io/google-samples/hello-frontend:1.0 --port=80 --expose",
    ):
        await pods.cluster.kubectl.run(line)
        await pods.cluster.run_for(20)
    await pods.run("client", "busybox", "sleep", "1h")
    assert (await pods.sh("client", "wget -qO- frontend.shop")).strip() == '{"message":"Hello"}'


async def test_repeated_probes_do_not_resolve_the_page_again(pods: Pods, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = Mock()
    functions = {
        server_arguments: ["binds_to_loopback", "listens_at", "page_in_arguments"],
        image_pages: ["page_of_image"],
    }
    for module, names in functions.items():
        for name in names:
            calls.attach_mock(Mock(wraps=getattr(module, name)), name)
            monkeypatch.setattr(module, name, getattr(calls, name))
    await pods.run("web", "traefik/whoami", args=["--port=80"], readinessProbe={**HTTP_PROBE, "periodSeconds": 1})
    assert len({call[0] for call in calls.mock_calls}) == 4
    calls.reset_mock()
    await pods.cluster.run_for(10)
    assert is_ready(pods, "web")
    assert calls.mock_calls == []


async def test_a_page_that_depends_on_the_age_of_its_container_changes_between_probes(pods: Pods) -> None:
    probe = {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1}
    await pods.run("web", "registry.k8s.io/liveness", "/server", seconds=5, readinessProbe=probe)
    assert is_ready(pods, "web")
    await pods.cluster.run_for(15)
    assert not is_ready(pods, "web")


@pytest.mark.parametrize(
    ("image", "server"),
    [
        ("python:3.12", "python -m http.server 8000"),
        ("busybox", "httpd -f -p 8000"),
        ("busybox", "httpd -f -p 8000 -h ."),
    ],
)
async def test_a_file_server_serves_the_directory_that_its_script_has_entered(
    pods: Pods, image: str, server: str
) -> None:
    await pods.run("web", image, "sh", "-c", f"mkdir /site; cd /site; echo hello > a.txt; {server}")
    assert await pods.sh("web", "wget -qO- localhost:8000/a.txt") == "hello\n"
