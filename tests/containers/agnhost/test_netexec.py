"""netexec: a server that reports its hostname and its client, and sends requests to other servers."""

import json
from typing import Any

import pytest

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")


async def test_netexec_serves_hostname_echo_and_clientip(agnhost: Any) -> None:
    await agnhost.start("web", "netexec", "--http-port=80")
    assert await agnhost.get("web", "/hostname", 80) == (200, "web")
    assert await agnhost.get("web", "/echo?msg=hi&code=418", 80) == (418, "hi")
    assert (await agnhost.get("web", "/clientip", 80))[1].startswith("10.9.9.9:")
    assert await agnhost.get("web", "/healthz", 80) == (200, "")
    assert await agnhost.get("web", "/hostname", 8080) == (0, "")
    assert (await agnhost.log("web"))[-1].endswith("GET /healthz")


async def test_netexec_dials_other_pods_over_http_and_udp(agnhost: Any) -> None:
    await agnhost.start("web", "netexec")
    await agnhost.start("client", "netexec")
    ports = [{"port": 80, "targetPort": 8080}]
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
               "spec": {"selector": {"app": "web"}, "ports": ports}}  # fmt: skip
    await agnhost.cluster.apply(service)
    await agnhost.cluster.run_for(5)
    asked = "/dial?host=web&port=80&request=hostname&tries=2"
    assert json.loads((await agnhost.get("client", asked))[1]) == {"responses": ["web", "web"]}
    address = agnhost.address("web")
    asked = f"/dial?host={address}&port=8081&protocol=udp&request=hostName"
    assert json.loads((await agnhost.get("client", asked))[1]) == {"responses": ["web"]}
    asked = f"/dial?host={address}&port=81&request=hostname"
    refused = f'Get "http://{address}:81/hostname": dial tcp {address}:81: connect: connection refused'
    assert json.loads((await agnhost.get("client", asked))[1]) == {"errors": [refused]}


async def test_netexec_runs_a_command(agnhost: Any) -> None:
    await agnhost.start("web", "netexec")
    answer = (await agnhost.get("web", "/shell?cmd=echo+one%3B+cat+/nosuch"))[1]
    assert json.loads(answer) == {
        "output": "one\ncat: can't open '/nosuch': No such file or directory\n", "error": "exit status 1",
    }  # fmt: skip


async def test_netexec_exits_on_request(agnhost: Any) -> None:
    await agnhost.start("web", "netexec")
    await agnhost.get("web", "/exit?code=42&wait=3s")
    await agnhost.cluster.run_for(1)
    assert agnhost.terminated("web")["exitCode"] == 42
