"""curl, wget and nc in containers: they use the simulated network and print what the real tools print."""

import shlex

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.client.client import Ended
from kubesim.cluster import SimCluster

WEB: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"clusterIP": "10.96.7.7", "selector": {"app": "web"}, "ports": [{"port": 80}]},
}


async def start(cluster: SimCluster, replicas: int = 2) -> None:
    """Clients, and web servers behind a Service."""
    await cluster.kubectl.run("run client --image=busybox -- sleep infinity")
    await cluster.kubectl.run("run curl --image=curlimages/curl -- sleep infinity")
    await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.apply(WEB)
    await cluster.run_for(15)


async def run(cluster: SimCluster, line: str) -> Ended:
    """`kubectl exec client -- …`; busybox has no curl."""
    return await cluster.client.execute("curl" if line.startswith("curl") else "client", shlex.split(line))


async def test_curl_fetches_a_page_from_a_service(cluster: SimCluster) -> None:
    await start(cluster)
    ended = await run(cluster, "curl -s http://web")
    assert ended.code == 0
    assert "<title>Welcome to nginx!</title>" in ended.stdout
    assert ended.stderr == ""


async def test_curl_supports_write_out_and_output_options(cluster: SimCluster) -> None:
    await start(cluster, replicas=1)
    asked = "curl -so /dev/null -w '%{http_code} %{size_download} %{remote_ip}' web.default.svc.cluster.local/nothing"
    assert (await run(cluster, asked)).stdout.startswith("404 ")
    head = (await run(cluster, "curl -sI web")).stdout
    assert head.startswith("HTTP/1.1 200 OK\r\nServer: nginx/")


async def test_curl_shows_its_progress_meter_if_stdout_is_not_a_terminal(cluster: SimCluster) -> None:
    await start(cluster, replicas=1)
    ended = await run(cluster, "curl web")
    assert ended.stderr.startswith("  % Total    % Received % Xferd")
    assert ended.stdout.startswith("<!DOCTYPE html>")


async def test_the_server_log_shows_the_ip_of_the_client_pod(cluster: SimCluster) -> None:
    await start(cluster, replicas=1)
    await run(cluster, "curl -s web/hello")
    pods = {pod.name: pod for pod in cluster.all(PODS)}
    client = pods.pop("curl").object["status"]["podIP"]
    pods.pop("client")
    log = await cluster.client.logs(next(iter(pods)))
    assert f"{client} - - [" in log
    assert '"GET /hello HTTP/1.1" 404' in log
    assert '"curl/8.17.0"' in log


@pytest.mark.parametrize(
    ("line", "code", "words"),
    [
        ("curl -sS http://nosuch", 6, "curl: (6) Could not resolve host: nosuch\n"),
        (
            "curl -sS http://web:81 -m 3", 28,
            "curl: (28) Connection timed out after 3000 milliseconds\n",
        ),
        (
            "curl -sS http://empty", 7,
            "curl: (7) Failed to connect to empty port 80 after 0 ms: Could not connect to server\n",
        ),
        ("curl -sSf web/nothing", 22, "curl: (22) The requested URL returned error: 404\n"),
        ("curl -sS https://kubernetes", 60, "curl: (60) SSL certificate problem: unable to get local issuer"),
        ("curl -sS https://web:80", 35, "curl: (35) TLS connect error: error:0A0000C6"),


        ("curl", 2, "curl: (2) no URL specified\n"),
        ("wget -qO- http://nosuch", 1, "wget: bad address 'nosuch'\n"),
        ("wget -qO- http://empty", 1, "wget: can't connect to remote host (10.96.8.8): Connection refused\n"),
        ("wget -T 2 -qO- http://web:81", 1, "wget: download timed out\n"),
        ("wget -qO- web/nothing", 1, "wget: server returned error: HTTP/1.1 404 Not Found\n"),
        ("nc -zv empty 80", 1, "nc: empty (10.96.8.8:80): Connection refused\n"),
    ],
)  # fmt: skip
async def test_network_errors_have_the_real_messages_and_exit_codes(
    cluster: SimCluster, line: str, code: int, words: str
) -> None:
    await start(cluster, replicas=1)
    empty = WEB | {"metadata": {"name": "empty"}, "spec": {"clusterIP": "10.96.8.8", "ports": [{"port": 80}]}}
    await cluster.apply(empty)
    await cluster.run_for(2)
    ended = await run(cluster, line)
    assert (ended.code, ended.stderr[: len(words)]) == (code, words)


async def test_without_a_timeout_a_connection_attempt_fails_after_127_seconds(cluster: SimCluster) -> None:
    """The kernel sends a SYN seven times."""
    await start(cluster, replicas=1)
    started = cluster.sim.clock.now()
    ended = await run(cluster, "wget -qO- http://10.244.1.250")
    assert ended.stderr == "wget: can't connect to remote host (10.244.1.250): Connection timed out\n"
    assert cluster.sim.clock.now() - started == 127


async def test_wget_prints_its_progress_and_writes_a_file_by_default(cluster: SimCluster) -> None:
    await start(cluster, replicas=1)
    ended = await run(cluster, "wget -O- web")
    assert ended.stderr.splitlines()[:2] == ["Connecting to web (10.96.7.7:80)", "writing to stdout"]
    assert ended.stderr.endswith("0:00:00 ETA\nwritten to stdout\n")
    script = "cd /tmp && wget -q web && wc -l < index.html; wget web"
    twice = await cluster.client.execute("client", ["sh", "-c", script])
    assert twice.stdout.strip() == "10"
    assert twice.stderr.endswith("wget: can't open 'index.html': File exists\n")


async def test_a_pod_reaches_itself_through_its_service(cluster: SimCluster) -> None:
    """Hairpin traffic is masqueraded to the node IP. The short name would resolve to the Pod via /etc/hosts."""
    await cluster.kubectl.run("run web --image=nginx --labels=app=web")
    await cluster.apply(WEB)
    await cluster.run_for(15)
    ended = await cluster.client.execute("web", ["curl", "-s", "http://web.default"])
    assert "Welcome to nginx!" in ended.stdout
    pod = cluster.all(PODS)[0].object
    assert f"{pod['status']['hostIP']} - - [" in await cluster.client.logs("web")
    local = await cluster.client.execute("web", ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "localhost"])
    assert local.stdout == "200"


async def test_curl_retry_backs_off_exponentially(cluster: SimCluster) -> None:
    await start(cluster, replicas=0)
    started = cluster.sim.clock.now()
    ended = await run(cluster, "curl -sS --retry 3 --retry-connrefused web")
    assert ended.code == 7
    assert cluster.sim.clock.now() - started == 1 + 2 + 4


async def test_busybox_nslookup_queries_every_name_of_the_search_path(cluster: SimCluster) -> None:
    """It finds the address and still exits with 1, so `until nslookup web` never ends."""
    await Addons(cluster).enable("dns")
    await start(cluster, replicas=1)
    ended = await run(cluster, "nslookup web")
    assert (ended.code, ended.stdout.splitlines()[:8]) == (
        1,
        ["Server:\t\t10.96.0.10", "Address:\t10.96.0.10:53", "", "Name:\tweb.default.svc.cluster.local",
         "Address: 10.96.7.7", "", "** server can't find web.svc.cluster.local: NXDOMAIN", ""],
    )  # fmt: skip
    full = await run(cluster, "nslookup web.default.svc.cluster.local 10.96.0.10")
    assert (full.code, full.stdout.splitlines()[4]) == (0, "Address: 10.96.7.7")
    asked = await cluster.client.execute("curl", ["getent", "hosts", "web"])
    assert asked.stdout == "10.96.7.7       web.default.svc.cluster.local\n"
    assert (await run(cluster, "cat /etc/resolv.conf")).stdout.startswith("search default.svc.cluster.local svc.")


async def test_each_dns_tool_has_its_own_lookup_rules_and_output(cluster: SimCluster) -> None:
    """dig does not use the search path, and an old busybox also prints reverse lookups."""
    await Addons(cluster).enable("dns")
    await start(cluster, replicas=1)
    await cluster.kubectl.run("run tools --image=nicolaka/netshoot -- sleep infinity")
    await cluster.kubectl.run("run old --image=busybox:1.28 -- sleep infinity")
    await cluster.run_for(30)

    async def said(pod: str, line: str) -> tuple[int, list[str]]:
        ended = await cluster.client.execute(pod, shlex.split(line))
        return ended.code, ended.stdout.splitlines()

    full = "web.default.svc.cluster.local"
    server = ["Server:\t\t10.96.0.10", "Address:\t10.96.0.10#53", ""]
    assert await said("tools", "nslookup web") == (0, [*server, f"Name:\t{full}", "Address: 10.96.7.7", ""])
    assert await said("tools", "nslookup shop") == (1, [*server, "** server can't find shop: NXDOMAIN", ""])
    assert await said("tools", f"nslookup -type=srv {full}") == (
        0,
        [*server, f"{full}\tservice = 0 100 80 {full}.", ""],
    )
    assert await said("tools", "host web") == (0, [f"{full} has address 10.96.7.7"])
    assert await said("tools", "host -t txt web") == (0, ["web has no TXT record"])
    assert (await said("tools", "dig web"))[1][4].endswith("status: NXDOMAIN, id: 4711")
    code, lines = await said("tools", f"dig SRV {full}")
    assert (code, lines[lines.index(";; ANSWER SECTION:") + 1]) == (0, f"{full}. 30 IN\tSRV\t0 100 80 {full}.")
    assert lines[lines.index(";; ADDITIONAL SECTION:") + 1] == f"{full}. 30 IN\tA\t10.96.7.7"
    dns = "10.96.0.10 kube-dns.kube-system.svc.cluster.local"
    assert await said("old", "nslookup web") == (
        0, ["Server:    10.96.0.10", f"Address 1: {dns}", "", "Name:      web", f"Address 1: 10.96.7.7 {full}"],
    )  # fmt: skip


async def test_without_a_dns_server_nslookup_times_out(cluster: SimCluster) -> None:
    await Addons(cluster).enable("dns")
    await start(cluster, replicas=1)
    await cluster.kubectl.run("scale deployment coredns -n kube-system --replicas=0")
    await cluster.run_for(15)
    ended = await run(cluster, "nslookup web")
    assert (ended.code, ended.stdout) == (1, ";; connection timed out; no servers could be reached\n\n")
