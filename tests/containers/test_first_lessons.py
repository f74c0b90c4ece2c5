"""What learners try in their first hour, one test for each kind."""

import pytest

from kubesim.api.resources import EVENTS, SECRETS
from kubesim.api.stored import Object
from kubesim.scenario.spec.containers import ContainerBehavior, behaviour
from tests.containers.conftest import Pods

BUSYBOX, NGINX, UNKNOWN = "busybox:1.36", "nginx:1.27", "example.com/app:1"


def mounted(*paths: str, source: Object | None = None, **mount: str) -> Object:
    """One volume at several paths."""
    volumes = [{"name": "data", **(source or {"emptyDir": {}})}]
    return {"pod": {"volumes": volumes}, "volumeMounts": [{"name": "data", "mountPath": at, **mount} for at in paths]}


@pytest.mark.parametrize(
    ("image", "args", "printed", "code"),
    [
        (NGINX, ["env"], "NGINX_VERSION=1.27.5\n", 0),
        ("nginx:1.14", ["nginx", "-v"], "nginx/1.14.2\n", 0),
        (NGINX, ["nope"], "nope: not found\n", 127),
        ("mysql:8.0", ["mysql", "--version"], "Ver 8.0.", 0),
        ("mysql:8.0", ["mysql", "-h", "nowhere", "-ppw"], "Unknown MySQL server host", 1),
        ("postgres:16", ["psql", "-h", "nowhere"], 'could not translate host name "nowhere"', 2),
        ("mongo:7", ["mongosh", "--host", "nowhere"], "ENOTFOUND nowhere", 1),
        ("redis:7", ["sh", "-c", "pwd"], "/data\n", 0),
        ("httpd:2.4", ["httpd", "-v"], "kubesim: the program httpd is not simulated", 0),
        ("node:22", ["-e", "console.log(6*7)"], "42\n", 0),
        ("curlimages/curl", ["-sS", "http://nowhere"], "Could not resolve host", 6),
        (UNKNOWN, ["sh", "-c", "echo hi"], "hi\n", 0),
    ],
)
async def test_arguments_replace_the_command(pods: Pods, image: str, args: list[str], printed: str, code: int) -> None:
    """An entrypoint script runs any arguments that are not for its own server."""
    await pods.run("x", image, *args)
    assert printed in await pods.log("x")
    assert pods.state("x")["exitCode"] == code


async def test_a_server_listens_on_the_port_of_its_image_or_its_configuration(pods: Pods) -> None:
    await pods.run("web", "gcr.io/google-samples/hello-app:2.0", env={"PORT": "9000"})
    await pods.run("cache", "redis:7", "--maxclients", "200")
    await pods.run("old", "nginx:1.16")
    await pods.run("x", BUSYBOX, "sleep", "1d")
    web, cache, old = (pods.status(name)["podIP"] for name in ("web", "cache", "old"))
    assert await pods.sh("x", f"wget -qO- {web}:9000") == "Hello, world!\nVersion: 2.0.0\nHostname: web\n"
    assert "refused" in await pods.sh("x", f"wget -qO- {web}:8080")
    assert await pods.sh("x", f"echo PING | nc {cache} 6379") == "+PONG\r\n"
    assert "Server: nginx/1.16.1" in await pods.sh("x", f"wget -SqO /dev/null {old}")


async def test_an_unknown_program_listens_on_the_target_port_of_its_service(pods: Pods) -> None:
    """If the Pod declares a port, a different `targetPort` is refused, as on a real cluster."""
    await pods.run("silent", UNKNOWN)
    await pods.run("declares", UNKNOWN, ports=[{"containerPort": 8080}])
    await pods.expose("silent", 80, 3000)
    await pods.expose("declares", 80, 3000)
    await pods.run("x", BUSYBOX, "sleep", "1d")
    printed = await pods.sh("x", f"wget -qO- {pods.status('silent')['podIP']}:3000; wget -qO- silent")
    assert printed.startswith("silent\nsilent\nkubesim: the server in the image")
    assert "refused" in await pods.sh("x", "wget -qO- declares")


@pytest.mark.parametrize(
    "script",
    [
        "mkdir /www; echo hi > /www/index.html; httpd -f -p 8080 -h /www",
        r'while true; do printf "HTTP/1.1 200 OK\r\n\r\nhi\n" | nc -l -p 8080; done',
    ],
)
async def test_busybox_serves_a_page(pods: Pods, script: str) -> None:
    await pods.run("x", BUSYBOX, "sh", "-c", script)
    assert await pods.sh("x", "wget -qO- localhost:8080") == "hi\n"


@pytest.mark.parametrize(
    "script", ["while true; do :; done", "yes > /dev/null", "dd if=/dev/zero of=/dev/null", "md5sum /dev/zero"]
)
async def test_a_busy_loop_uses_a_core(pods: Pods, script: str) -> None:
    await pods.run("x", BUSYBOX, "sh", "-c", script)
    assert (pods.cpu_milli("x"), await pods.log("x")) == (1000, "")


async def test_a_busy_loop_in_python_uses_a_core(pods: Pods) -> None:
    await pods.run("x", "python:3.12", "python", "-c", "while True: pass", seconds=45)
    assert 950 < pods.cpu_milli("x") < 1100


async def test_requests_use_the_cpu_given_in_the_image_table(pods: Pods) -> None:
    """One client keeps 0.6 cores of hpa-example busy, which gives seven replicas at 50 % of 200m."""
    await pods.run("php", "registry.k8s.io/hpa-example")
    await pods.expose("php", 80)
    await pods.run("load", BUSYBOX, "sh", "-c", "while true; do wget -qO- php; done", seconds=35)
    assert 600 < pods.cpu_milli("php") < 700


@pytest.mark.parametrize(
    "script",
    [
        "tail /dev/zero",
        "head -c 50m /dev/zero | tail",
        "a=$(head -c 30m /dev/zero | tr '\\0' x)",
        "a=$(cat /dev/zero)",
        "head -c 50m /dev/zero | grep x",
        'set -- x; while true; do set -- "$@" "$@"; done',
        """awk 'BEGIN { s = "x"; while (1) s = s s }'""",
        """awk 'BEGIN { while (1) a[i++] = sprintf("%2000000000s", "x") }'""",
        "a=x; while true; do a=$a$a; done",
        "dd if=/dev/zero of=/dev/shm/x bs=1M count=40",
    ],
)
async def test_a_container_that_exceeds_its_memory_limit_is_oom_killed(pods: Pods, script: str) -> None:
    """With cgroup v2 the whole container is killed, whichever process used the memory."""
    await pods.run("x", BUSYBOX, "sh", "-c", f"{script}; sleep 1d", resources={"limits": {"memory": "20Mi"}})
    assert pods.state("x")["reason"] == "OOMKilled"


async def test_without_a_limit_the_node_runs_out_of_memory(pods: Pods) -> None:
    """Then the kubelet evicts the Pod, unless the kernel's OOM killer is faster."""
    await pods.run("x", BUSYBOX, "tail", "/dev/zero", seconds=150)
    assert (pods.status("x")["phase"], pods.state("x")["exitCode"]) == ("Failed", 137)


async def test_a_pod_that_exceeds_its_storage_limit_is_evicted(pods: Pods) -> None:
    """The kubelet enforces storage limits after the fact; only a tmpfs really fills up."""
    fill = "dd if=/dev/zero of=/cache/x bs=1M count=60; sleep 1d"
    await pods.run("disk", BUSYBOX, "sh", "-c", fill, **mounted("/cache", source={"emptyDir": {"sizeLimit": "50Mi"}}))
    assert pods.status("disk")["message"] == 'Usage of EmptyDir volume "data" exceeds the limit "50Mi". '
    await pods.run("layer", BUSYBOX, "sleep", "1d", resources={"limits": {"ephemeral-storage": "50Mi"}})
    assert await pods.sh("layer", "head -c 60m /dev/zero > /x; stat -c %s /x") == f"{60 << 20}\n"
    in_memory = {"emptyDir": {"sizeLimit": "50Mi", "medium": "Memory"}}
    await pods.run("tmpfs", BUSYBOX, "sh", "-c", fill, **mounted("/cache", source=in_memory))
    assert pods.status("layer")["reason"] == "Evicted"
    assert await pods.log("tmpfs") == (
        "dd: error writing '/cache/x': No space left on device\n51+0 records in\n50+0 records out\n"
    )


@pytest.mark.parametrize(
    ("context", "words"),
    [
        ({"readOnlyRootFilesystem": True}, 'mkdir() "/var/cache/nginx/client_temp" failed (30: Read-only file system)'),
        ({"runAsUser": 1000}, 'mkdir() "/var/cache/nginx/client_temp" failed (13: Permission denied)'),
        ({"capabilities": {"drop": ["ALL"]}}, 'chown("/var/cache/nginx/client_temp", 101) failed (1: Operation not'),
    ],
)
async def test_hardened_nginx_fails_until_it_is_fixed(pods: Pods, context: Object, words: str) -> None:
    """It needs two writable directories, or the unprivileged image."""
    await pods.run("plain", NGINX, securityContext=context)
    assert (await pods.log("plain")).startswith(f"nginx: [emerg] {words}")
    await pods.run("a", NGINX, securityContext={**context, "runAsUser": 101}, **mounted("/var/cache/nginx", "/var/run"))
    await pods.run("b", "nginxinc/nginx-unprivileged", securityContext=context, **mounted("/tmp"))
    assert [pods.state(name)["reason"] for name in ("plain", "a", "b")] == ["Error", "Running", "Running"]


SCRIPT = {"configMap": {"name": "script"}}


@pytest.mark.parametrize(
    ("container", "words"),
    [
        ({"command": ["/bin/bash", "-c", "echo hello"]}, "stat /bin/bash: no such file or directory"),
        ({"command": ["/etc"]}, 'exec: "/etc": is a directory'),
        ({"command": ["/s/run.sh"], **mounted("/s", source=SCRIPT)}, 'exec: "/s/run.sh": permission denied'),
        (mounted("/etc", source=SCRIPT, subPath="run.sh"), "MS_RDONLY|MS_BIND|MS_REC: not a directory"),
        (mounted("/etc/passwd"), "dstFd=/proc/thread-self/fd/11, flags=MS_BIND|MS_REC: not a directory"),
        (mounted("/etc/passwd/x"), "openat2 /etc/passwd/x: not a directory"),
        ({"command": ["./nope"]}, 'exec: "./nope": stat ./nope: no such file or directory'),
        ({"workingDir": "/etc/passwd"}, "mkdir /etc/passwd: not a directory"),
        ({"workingDir": "/etc/passwd/x"}, "mkdir /etc/passwd: not a directory"),
    ],
)
async def test_a_container_with_a_start_error_has_no_log(pods: Pods, container: Object, words: str) -> None:
    await pods.make("ConfigMap", "script", data={"run.sh": "echo hello"})
    await pods.run("x", BUSYBOX, **container)
    assert (pods.state("x")["reason"], await pods.log("x")) == ("StartError", "")
    assert pods.state("x")["message"].endswith(words)


async def test_a_tiny_memory_limit_fails_the_sandbox_or_the_container_start(pods: Pods) -> None:
    """`100m` is a tenth of a byte. As the limit of the whole Pod, it keeps even the sandbox from starting."""
    killed, tiny = "container init was OOM-killed (memory limit too low?)", {"limits": {"memory": "100m"}}
    await pods.run("one", NGINX, resources=tiny)
    assert pods.state("one")["reason"] == "ContainerCreating"
    events = [each.object for each in (await pods.cluster.client.list(EVENTS, "default")).items]
    assert {each["reason"] for each in events if each["message"].endswith(killed)} == {"FailedCreatePodSandBox"}
    await pods.run("two", NGINX, resources=tiny, pod={"containers": [{"name": "free", "image": UNKNOWN}]})
    assert (pods.state("two")["reason"], pods.state("two")["message"].endswith(killed)) == ("StartError", True)


async def test_a_limit_of_zero_means_no_limit(pods: Pods) -> None:
    await pods.run("x", NGINX, resources={"limits": {"memory": "0", "cpu": "0"}})
    assert (await pods.sh("x", "cat /sys/fs/cgroup/memory.max"), pods.cpu_milli("x")) == ("max\n", 1)


async def test_a_tool_missing_from_an_image_can_be_installed(pods: Pods) -> None:
    await pods.run("x", "python:3.12-slim", "sleep", "1d")
    assert await pods.sh("x", "curl --version") == "sh: 1: curl: not found\n"
    assert (await pods.sh("x", "apt-get install -y curl > /dev/null; curl --version")).startswith("curl 8")
    await pods.run("bare", "gcr.io/distroless/static-debian12", command=["sh"])
    assert pods.state("bare")["message"].endswith('exec: "sh": executable file not found in $PATH')


async def test_init_containers_with_unknown_or_sidecar_images_complete(pods: Pods) -> None:
    first = [{"name": "a", "image": UNKNOWN}, {"name": "b", "image": "kiwigrid/k8s-sidecar:1.30"}]
    await pods.run("x", UNKNOWN, pod={"securityContext": {"runAsUser": 1000}, "initContainers": first})
    assert pods.status("x")["phase"] == "Running"


@pytest.mark.parametrize(
    "script",
    [
        ". /opt/lib.sh; prepare",
        "cp -r /app/static/* /tmp",
        "cd /app; sh migrate.sh",
        "fetch-plugins; cp /tmp/plugins/* /tmp",
    ],
)
async def test_a_script_may_use_unknown_files_unless_its_image_is_official(pods: Pods, script: str) -> None:
    """Init containers of Helm charts do this. All files are known only for official images."""
    for name, image, phase in (("chart", "bitnami/nginx", "Running"), ("official", BUSYBOX, "Failed")):
        await pods.run(
            name, NGINX, pod={"initContainers": [{"name": "a", "image": image, "command": ["sh", "-ec", script]}]}
        )
        assert pods.status(name)["phase"] == phase
    doubts = pods.cluster.sim.trace.doubts
    assert len(doubts) == (1 if script.startswith(". ") else 0)  # The script is not run beyond an unknown file.
    doubts.clear()


async def test_containers_can_share_a_process_namespace(pods: Pods) -> None:
    shared = {"shareProcessNamespace": True, "containers": [{"name": "web", "image": NGINX}]}
    await pods.run("x", BUSYBOX, "sleep", "1d", pod=shared)
    before = await pods.sh("x", "ps ax")
    assert "    1 65535     0:00 /pause\n" in before
    assert "   60 root      0:00 nginx: master process nginx -g daemon off;\n" in before
    assert await pods.sh("x", "pgrep -f worker; kill -HUP 60; pgrep -f worker") == "88\n89\n90\n91\n"
    assert await pods.sh("x", "head -1 /proc/60/root/etc/nginx/nginx.conf") == "user  nginx;\n"


async def test_the_files_of_a_config_map_are_symlinks(pods: Pods) -> None:
    """One rename of `..data` replaces all of them."""
    await pods.make("ConfigMap", "script", data={"a": "1\n"})
    await pods.run("x", BUSYBOX, "sleep", "1d", **mounted("/s", source=SCRIPT))
    assert await pods.sh("x", "ls /s; readlink /s/a; cp /s/* /tmp; cat /s/..data/a /tmp/a") == "a\n..data/a\n1\n1\n"


async def test_names_resolve_without_the_dns_addon(pods: Pods) -> None:
    await pods.make("Service", "peers", spec={"clusterIP": "None", "selector": {"run": "x"}, "ports": [{"port": 80}]})
    await pods.run("x", NGINX, pod={"hostname": "a", "subdomain": "peers"})
    names = "peers a.peers a.peers.default.svc.cluster.local https://example.com b.peers"
    assert await pods.sh("x", f"for name in {names}; do curl -so /dev/null $name; printf $?; done") == "00006"


async def test_nginx_logs_into_a_mounted_directory(pods: Pods) -> None:
    await pods.run("x", NGINX, **mounted("/var/log/nginx"))
    assert await pods.sh("x", "curl -so /dev/null localhost; grep -c GET /var/log/nginx/access.log") == "1\n"
    assert "GET" not in await pods.log("x")


async def test_bash_supports_the_features_that_helm_chart_probes_use(pods: Pods) -> None:
    await pods.run("x", "zookeeper:3.9", seconds=30)
    ask = 'ask() { local n=1 to=(localhost "2181"); echo ruok | nc "${to[@]}"; }'
    script = f"{ask}; n=2; ask; echo a b > /f; export W=$(< /f); echo $n $W"
    assert await pods.sh("x", f"bash -c '{script}'") == "imok2 a b\n"


async def test_a_new_shell_does_not_inherit_the_last_exit_code(pods: Pods) -> None:
    """k9s looks for bash first, and `exit` in the fallback shell must not be an error."""
    await pods.run("x", BUSYBOX, "sh", "-c", "command -v bash || exec sh -c exit")
    assert pods.state("x")["exitCode"] == 0


async def test_a_sigterm_trap_prints_and_delays_the_exit(pods: Pods) -> None:
    script = "trap 'echo bye >&2; sleep 3; echo done; exit 7' TERM; while true; do sleep 1; done"
    await pods.run("x", BUSYBOX, "sh", "-c", script, pod={"activeDeadlineSeconds": 10}, seconds=12)
    assert (await pods.log("x"), pods.state("x")["reason"]) == ("bye\n", "Running")
    await pods.cluster.run_for(3)
    assert (await pods.log("x"), pods.state("x")["exitCode"]) == ("bye\ndone\n", 7)


@pytest.mark.parametrize("verbs", [["list", "update"], ["get", "patch"]])
async def test_an_operator_creates_the_certificate_secret_of_its_webhook(pods: Pods, verbs: list[str]) -> None:
    """Until then the webhook rejects everything, and Pods that mount the Secret wait."""
    rbac, service = "rbac.authorization.k8s.io", {"name": "webhook", "namespace": "default"}
    await pods.make("ServiceAccount", "webhook")
    await pods.make(
        "ClusterRoleBinding", "webhook", f"{rbac}/v1", subjects=[{"kind": "ServiceAccount", **service}],
        roleRef={"apiGroup": rbac, "kind": "ClusterRole", "name": "webhook"},
    )  # fmt: skip
    rules = [
        {"apiGroups": ["*"], "resources": ["validatingwebhookconfigurations"], "verbs": verbs},
        {"apiGroups": [""], "resources": ["pods", "secrets"], "verbs": ["list", "create"]},
    ]
    await pods.make("ClusterRole", "webhook", f"{rbac}/v1", rules=rules)
    hook = {
        "name": "guard.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
        "clientConfig": {"service": service},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["namespaces"]}],
    }  # fmt: skip
    await pods.make("ValidatingWebhookConfiguration", "webhook", "admissionregistration.k8s.io/v1", webhooks=[hook])
    await pods.expose("webhook", 443, 8443)
    await pods.run("webhook", UNKNOWN, **mounted("/certs", source={"secret": {"secretName": "guard-certs"}}))
    assert pods.cluster.get(SECRETS, "default/guard-certs") is None
    await pods.run("operator", UNKNOWN, pod={"serviceAccountName": "webhook"}, seconds=60)
    assert await pods.cluster.kubectl.run("create namespace hello") == ["namespace/hello created"]


async def test_a_behavior_can_define_a_custom_image(pods: Pods) -> None:
    row = {"base": "alpine", "cmd": ["shop"], "ports": [3000], "user": "app", "workingDir": "/app", "needs": ["DB"]}
    said = ContainerBehavior.model_validate({"image": row, "http": [{"body": "{hostname} uses {DB}\n"}]})
    pods.cluster.registries.publish(UNKNOWN, behaviour(said))
    await pods.run("x", UNKNOWN, env={"DB": "pg"})
    assert (
        await pods.sh("x", "wget -qO- localhost:3000; whoami; pwd; bash")
        == "x uses pg\napp\n/app\nsh: bash: not found\n"
    )
    await pods.run("y", UNKNOWN)
    await pods.run("z", UNKNOWN, "echo", "hi")
    assert (await pods.log("y"), await pods.log("z")) == ("error: DB is not set\n", "hi\n")
