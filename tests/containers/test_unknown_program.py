"""Programs that are not simulated, and known ones where an exit is expected: in Jobs and init containers."""

import json

import pytest

from kubesim.addons.catalogue import Addons
from kubesim.api.resources import JOBS, PODS
from kubesim.api.session import STDIN
from kubesim.api.stored import Object, Stored
from kubesim.runtime.well_known_tags import absence_of, is_local_image
from tests.containers.conftest import Pods

PAUSE = "registry.k8s.io/pause:3.10.1"
AGNHOST = "registry.k8s.io/e2e-test-images/agnhost:2.53"
UNKNOWN = "teacher/counter:1"
LONG_RUNNING: list[Object] = [
    {"image": PAUSE},
    {"image": PAUSE, "command": ["/pause"]},
    {"image": "nginx:1.27"},
    {"image": "nginxinc/nginx-unprivileged:1.27"},
    {"image": "redis:7", "args": ["--maxclients", "200"]},
    {"image": "registry.k8s.io/e2e-test-images/httpd:2.4.38-4"},
    {"image": "hashicorp/http-echo", "args": ["-text=hello"]},
    {"image": "minio/minio", "args": ["server", "/data"]},
    {"image": "python:3.13", "command": ["sh", "-c", "exec python -m http.server"]},
    {"image": AGNHOST},
    {"image": AGNHOST, "args": ["netexec"]},
    {"image": AGNHOST, "args": ["serve-hostname"]},
]
FINISHING: list[Object] = [
    {"image": UNKNOWN},
    {"image": "gitea/gitea", "args": ["migrate"]},
    {"image": "registry.k8s.io/git-sync/git-sync:v4.2.3", "args": ["--one-time"]},
]


async def create_job(pods: Pods, name: str, container: Object, **spec: int) -> None:
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "main", **container}]}}
    await pods.make("Job", name, "batch/v1", spec={"template": template, **spec})


async def pods_of(pods: Pods, job: str) -> list[Stored]:
    listed = await pods.cluster.client.list(PODS, "default")
    return [pod for pod in listed.items if pod.object["metadata"].get("labels", {}).get("job-name") == job]


async def phases_of(pods: Pods, job: str) -> list[str]:
    return [pod.object["status"]["phase"] for pod in await pods_of(pods, job)]


async def test_only_a_program_that_is_not_known_to_keep_running_completes(pods: Pods) -> None:
    containers = LONG_RUNNING + FINISHING
    for index, container in enumerate(containers):
        await create_job(pods, f"job-{index}", container)
        await pods.run(f"init-{index}", PAUSE, pod={"initContainers": [{"name": "init", **container}]}, seconds=0)
    await pods.cluster.run_for(120)
    for index, container in enumerate(containers):
        (init,) = pods.status(f"init-{index}")["initContainerStatuses"]
        expected = (["Running"], ["running"]) if container in LONG_RUNNING else (["Succeeded"], ["terminated"])
        assert (await phases_of(pods, f"job-{index}"), list(init["state"])) == expected, container


async def test_a_job_is_deleted_with_its_running_pods(pods: Pods) -> None:
    """Follows the conformance test "Job should delete a job"."""
    await create_job(pods, "foo", {"image": PAUSE}, parallelism=2, completions=4)
    await pods.cluster.run_for(60)
    assert await phases_of(pods, "foo") == ["Running", "Running"]
    await pods.cluster.client.delete(JOBS, "foo", "default", propagation_policy="Background")
    await pods.cluster.run_for(10)
    assert await pods_of(pods, "foo") == []
    assert pods.cluster.get(JOBS, "default/foo") is None


async def test_a_job_adopts_and_releases_a_running_pod(pods: Pods) -> None:
    """Follows the conformance test "Job should adopt matching orphans and release non-matching pods"."""
    await create_job(pods, "adopt-release", {"image": PAUSE}, parallelism=2, completions=4)
    await pods.cluster.run_for(60)
    assert await phases_of(pods, "adopt-release") == ["Running", "Running"]
    before = (await pods_of(pods, "adopt-release"))[0].object["metadata"]

    async def owners_after_removing(field: str) -> object:
        await pods.cluster.client.patch(PODS, before["name"], {"metadata": {field: None}}, "default")
        await pods.cluster.run_for(10)
        pod = await pods.cluster.client.get(PODS, before["name"], "default")
        return pod.object["metadata"].get("ownerReferences")

    assert await owners_after_removing("ownerReferences") == before["ownerReferences"]
    assert await owners_after_removing("labels") is None


async def test_kuard_exits_with_the_code_that_it_is_given(pods: Pods) -> None:
    """This is the failing Job in the book "Kubernetes: Up and Running"."""
    words = ["/kuard", "--keygen-enable", "--keygen-exit-on-complete", "--keygen-exit-code=1", "--keygen-num-to-gen=3"]
    for field in ("command", "args"):
        await create_job(pods, field, {"image": "gcr.io/kuar-demo/kuard-amd64:blue", field: words}, backoffLimit=0)
    await pods.cluster.run_for(30)
    assert await phases_of(pods, "command") == await phases_of(pods, "args") == ["Failed"]


@pytest.mark.parametrize(
    ("image", "command", "subject"),
    [
        (UNKNOWN, [], "the program of the image teacher/counter:1"),
        ("node:22", ["node", "server.js"], "the program node"),
        (UNKNOWN, ["sh", "-c", "cd /tmp && exec /app/server"], "the program /app/server"),
        ("adminer", [], "the output of the image adminer"),
    ],
)
async def test_the_log_says_that_a_program_is_not_simulated(
    pods: Pods, image: str, command: list[str], subject: str
) -> None:
    await pods.run("x", image, command=command, seconds=60)
    (line,) = (await pods.log("x")).splitlines()
    assert line.startswith(f"kubesim: {subject} is not simulated.")
    assert "kubesim.dev/behavior" in line


async def test_a_silent_or_described_program_logs_no_not_simulated_notice(pods: Pods) -> None:
    for name, behaviour in {"quiet": {"cpuMilli": 1}, "loud": {"log": [{"text": "started"}]}}.items():
        metadata = {"name": name, "annotations": {"kubesim.dev/behavior": json.dumps(behaviour)}}
        spec = {"containers": [{"name": "main", "image": UNKNOWN}]}
        await pods.cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    await pods.run("pause", PAUSE)
    await pods.run("sleep", UNKNOWN, "sleep", "1d")
    await pods.run("shell", "busybox:1.36")
    assert [await pods.log(name) for name in ("quiet", "pause", "sleep", "shell")] == [""] * 4
    assert await pods.log("loud") == "started\n"


async def test_the_pod_of_an_addon_logs_no_not_simulated_notice(pods: Pods) -> None:
    """The ingress controller is simulated, although its image is not in the table."""
    await Addons(pods.cluster).enable("ingress")
    await pods.cluster.run_for(60)
    (controller,) = (await pods.cluster.client.list(PODS, "ingress-nginx")).items
    assert await pods.cluster.client.logs(controller.name, "ingress-nginx") == ""


async def test_an_unknown_program_answers_at_a_forwarded_port(pods: Pods) -> None:
    """`containerPort` is only informational, so a first lab may omit it."""
    await pods.run("x", UNKNOWN)
    session = await pods.cluster.client.connect("x", "portforward", "default", port=3000)
    session.send(STDIN, b"GET / HTTP/1.0\r\n\r\n")
    frame = await session.receive()
    assert frame is not None
    assert frame.data.startswith(b"HTTP/1.1 200 OK")


def test_a_well_known_name_with_a_number_appended_does_not_exist() -> None:
    """Labs use such names to cause an ErrImagePull."""
    assert absence_of("redis123") == absence_of("busybox888") == "no-repository"
    assert not is_local_image("redis123")
    assert is_local_image("redis-cache")
