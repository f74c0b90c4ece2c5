"""A main process that uses the network sees the cluster as it is at the time of each request."""

import pytest

from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster

WEB: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"clusterIP": "10.96.7.7", "selector": {"app": "web"}, "ports": [{"port": 80}]},
}


def pod(script: str, **spec: object) -> Object:
    container = {"name": "client", "image": "busybox", "command": ["sh", "-c", script]}
    fields: Object = {"restartPolicy": "Never", "containers": [container], **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"}, "spec": fields}


def phase(cluster: SimCluster) -> str:
    stored = cluster.get(PODS, "default/client")
    assert stored is not None
    text: str = stored.object["status"]["phase"]
    return text


async def test_a_loop_sees_a_service_become_available(cluster: SimCluster) -> None:
    script = "while true; do wget -qO /dev/null http://web && echo served; sleep 5; done"
    await cluster.apply(pod(script))
    await cluster.run_for(12)
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.apply(WEB)
    await cluster.run_for(20)
    lines = (await cluster.client.logs("client")).splitlines()
    assert lines[0] == "wget: bad address 'web'"
    assert lines[-1] == "served"
    assert phase(cluster) == "Running"


async def test_an_init_container_waits_for_a_service(cluster: SimCluster) -> None:
    wait = {"name": "wait", "image": "busybox", "command": ["sh", "-c", "until nc -z web 80; do sleep 2; done"]}
    await cluster.apply(pod("sleep infinity", initContainers=[wait]))
    await cluster.run_for(30)
    assert phase(cluster) == "Pending"
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.apply(WEB)
    await cluster.run_for(15)
    assert phase(cluster) == "Running"


async def test_a_container_exits_with_the_exit_code_of_its_program(cluster: SimCluster) -> None:
    await cluster.apply(pod("wget -qO- http://web || exit 42"))
    await cluster.run_for(15)
    stored = cluster.get(PODS, "default/client")
    assert stored is not None
    (status,) = stored.object["status"]["containerStatuses"]
    assert (phase(cluster), status["state"]["terminated"]["exitCode"]) == ("Failed", 42)
    assert await cluster.client.logs("client") == "wget: bad address 'web'\n"


async def test_a_program_keeps_running_without_its_kubelet(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.apply(WEB)
    await cluster.run_for(10)
    await cluster.apply(pod("while true; do wget -qO /dev/null http://web && echo served; sleep 5; done"))
    await cluster.run_for(10)
    stored = cluster.get(PODS, "default/client")
    assert stored is not None
    node = stored.object["spec"]["nodeName"]
    before = (await cluster.client.logs("client")).count("served")
    cluster.faults.crash(f"kubelet/{node}")
    await cluster.run_for(20)
    cluster.faults.restart(f"kubelet/{node}")
    await cluster.run_for(5)
    assert (await cluster.client.logs("client")).count("served") - before == 5


async def test_sigterm_from_inside_runs_the_trap(cluster: SimCluster) -> None:
    await cluster.apply(pod("trap 'echo bye; exit 0' TERM; sleep 99 & wait"))
    await cluster.run_for(5)
    await cluster.client.execute("client", ["kill", "1"])
    await cluster.run_for(5)
    assert (phase(cluster), await cluster.client.logs("client")) == ("Succeeded", "bye\n")


async def test_a_probe_sees_the_token_and_the_variables_of_services(cluster: SimCluster) -> None:
    await cluster.apply(WEB)
    scripts = {"a": "cat /var/run/secrets/kubernetes.io/serviceaccount/token", "b": "printenv WEB_SERVICE_HOST"}
    containers = [
        {
            "name": name,
            "image": "busybox",
            "args": ["sleep", "99"],
            "readinessProbe": {"exec": {"command": text.split()}},
        }
        for name, text in scripts.items()
    ]
    await cluster.apply(pod("", containers=containers))
    await cluster.run_for(15)
    assert "2/2" in str(await cluster.kubectl("get pod client"))


async def test_the_termination_message_has_the_startup_error_of_a_server(cluster: SimCluster) -> None:
    server = {"image": "nginx", "terminationMessagePolicy": "FallbackToLogsOnError"}
    await cluster.apply(pod("", containers=[{"name": name, **server} for name in "ab"]))
    await cluster.run_for(10)
    assert "Address already in use" in str(await cluster.kubectl("get pod client -o json"))


async def start_web(cluster: SimCluster, behavior: str) -> None:
    metadata = {"name": "web", "labels": {"app": "web"}, "annotations": {"kubesim.dev/behavior": behavior}}
    await cluster.apply(
        pod("", nodeName="node-1", containers=[{"name": "c", "image": "nginx"}]) | {"metadata": metadata}
    )
    await cluster.apply(pod("sleep 99"))
    await cluster.run_for(10)


async def test_a_program_retries_its_dependency_after_a_kubelet_restart(cluster: SimCluster) -> None:
    await start_web(cluster, '{"dependsOn": [{"service": "web"}]}')
    cluster.faults.crash("kubelet/node-1")
    cluster.faults.restart("kubelet/node-1")
    await cluster.apply(WEB)
    await cluster.run_for(10)
    assert (await cluster.client.execute("client", ["wget", "-qO-", "web"])).code == 0


async def test_a_slow_server_sends_its_last_response_before_it_exits(cluster: SimCluster) -> None:
    await cluster.apply(WEB)
    await start_web(cluster, '{"answerTime": "2s", "exitAfterRequests": 1}')
    assert (await cluster.client.execute("client", ["wget", "-qO-", "web"])).code == 0
    assert (await cluster.client.execute("client", ["wget", "-qO-", "web"])).code == 1


async def test_a_script_that_a_request_starts_knows_its_pod(cluster: SimCluster) -> None:
    script = "echo $(hostname) $(hostname -i) $(id -g) > /usr/share/nginx/html/index.html; nginx -g 'daemon off;'"
    containers = [
        {"name": "a", "image": "nginx", "command": ["sh", "-c", script], "securityContext": {"runAsGroup": 6}},
        {"name": "b", "image": "gcr.io/google-samples/hello-app:1.0"},
    ]
    await cluster.apply(pod("", containers=containers, hostname="custom"))
    await cluster.run_for(10)
    address = await cluster.kubectl("get pod client -o jsonpath={.status.podIP}")
    get = "get --raw /api/v1/namespaces/default/pods/client:{}/proxy/"
    assert f"custom {address} 6" in str(await cluster.kubectl(get.format(80)))
    assert "Hostname: custom" in str(await cluster.kubectl(get.format(8080)))


@pytest.mark.parametrize(
    "script", ["test $(hostname) = client", "grep client /etc/hosts", "sleep 5; cat /tmp/from-hook"]
)
async def test_the_exit_code_of_a_script_depends_on_its_pod(cluster: SimCluster, script: str) -> None:
    manifest = pod(script)
    if "hook" in script:
        hook = {"exec": {"command": ["touch", "/tmp/from-hook"]}}
        manifest["spec"]["containers"][0]["lifecycle"] = {"postStart": hook}
    await cluster.apply(manifest)
    await cluster.run_for(15)
    assert phase(cluster) == "Succeeded"


async def test_a_hook_writes_to_the_log_through_process_1(cluster: SimCluster) -> None:
    manifest = pod("echo main > /proc/1/fd/1; sleep 99")
    hook = {"exec": {"command": ["sh", "-c", "echo one > /proc/1/fd/1; echo two | tee /proc/1/fd/2; echo lost"]}}
    manifest["spec"]["containers"][0]["lifecycle"] = {"postStart": hook}
    await cluster.apply(manifest)
    await cluster.run_for(5)
    assert await cluster.client.logs("client") == "main\none\ntwo\n"


@pytest.mark.parametrize(
    "command",
    [
        ["sh", "/scripts/run"],
        ["/scripts/run"],
        ["sh", "-c", "/scripts/run"],
        ["sh", "-c", "run=true; trap 'run=false' TERM; while $run; do sleep 1; done; echo bye"],
        ["sh", "-c", "for i in 1; do echo bye; done; exec nginx -g 'daemon off;'"],
    ],
)
async def test_a_script_shuts_down_gracefully(cluster: SimCluster, command: list[str]) -> None:
    data = {"run": "#!/bin/sh\n# Don't exit early.\ntrap 'echo bye; exit 0' TERM\nwhile true; do sleep 1; done\n"}
    await cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "scripts"}, "data": data})
    mounts = [{"name": "v", "mountPath": "/scripts"}]
    containers = [{"name": "c", "image": "nginx", "command": command, "volumeMounts": mounts}]
    volumes = [{"name": "v", "configMap": {"name": "scripts", "defaultMode": 0o755}}]
    await cluster.apply(pod("", containers=containers, volumes=volumes))
    await cluster.run_for(5)
    await cluster.client.execute("client", ["sh", "-c", "kill 1"])
    await cluster.run_for(5)
    assert phase(cluster) == "Succeeded"
    assert (await cluster.client.logs("client")).startswith("bye\n")


async def test_a_reboot_clears_only_an_empty_dir_in_memory(cluster: SimCluster) -> None:
    volumes = [{"name": "a", "emptyDir": {"medium": "Memory"}}, {"name": "b", "emptyDir": {}}]
    script = "echo a >> /a/f; echo b >> /b/f; cat /a/f /b/f; sleep 999"
    manifest = pod(script, volumes=volumes, restartPolicy="Always", nodeName="node-1")
    manifest["spec"]["containers"][0]["volumeMounts"] = [{"name": name, "mountPath": f"/{name}"} for name in "ab"]
    await cluster.apply(manifest)
    await cluster.run_for(5)
    cluster.faults.crash("node-1")
    cluster.faults.restart("node-1")
    await cluster.run_for(30)
    assert await cluster.client.logs("client") == "a\nb\nb\n"


@pytest.mark.parametrize("script", ["{}; sleep 99", "{}; sleep infinity", "while true; do {}; sleep 99; done"])
async def test_a_script_writes_to_its_own_log_with_tee(cluster: SimCluster, script: str) -> None:
    await cluster.apply(pod(script.format("echo one | tee /proc/1/fd/1 > /tmp/copy; echo two")))
    await cluster.run_for(5)
    assert await cluster.client.logs("client") == "one\ntwo\n"


async def test_nginx_logs_the_client_behind_a_proxy(cluster: SimCluster) -> None:
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(5)
    await cluster.kubectl.run("exec web -- curl -s -H 'X-Forwarded-For: 203.0.113.10' localhost")
    assert (await cluster.client.logs("web")).endswith(' "203.0.113.10"\n')
