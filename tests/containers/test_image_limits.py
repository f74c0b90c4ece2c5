"""What a container shows of its image and its processes, and the notices where kubesim does not know them."""

import pytest

from tests.containers.conftest import Pods

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
AGNHOST = "registry.k8s.io/e2e-test-images/agnhost:2.45"


@pytest.mark.parametrize(("policy", "groups"), [("Merge", [3000, 4000, 50000]), ("Strict", [3000, 4000])])
async def test_the_groups_in_the_image_are_merged_unless_the_policy_is_strict(pods: Pods, policy: str, groups) -> None:
    context = {"runAsUser": 1000, "runAsGroup": 3000, "supplementalGroups": [4000], "supplementalGroupsPolicy": policy}
    await pods.run("app", AGNHOST, command=["sleep", "1h"], pod={"securityContext": context})
    assert (await pods.sh("app", "id -G")).split() == [str(each) for each in groups]
    assert pods.status("app")["containerStatuses"][0]["user"]["linux"]["supplementalGroups"] == groups


@pytest.mark.parametrize(("user", "group"), [(65534, "65534"), (1000, "0")])
async def test_the_primary_group_comes_from_the_image(pods: Pods, user: int, group: str) -> None:
    await pods.run("app", "busybox", "sleep", "1h", securityContext={"runAsUser": user})
    assert await pods.sh("app", "id -g") == f"{group}\n"


async def test_a_database_runs_as_its_own_user(pods: Pods) -> None:
    await pods.run("db", "redis:alpine")
    assert (await pods.sh("db", "ps | grep redis-server | head -1")).split()[:2] == ["1", "redis"]
    assert await pods.sh("db", "id -u; grep Uid /proc/1/status") == "0\nUid:\t999\t999\t999\t999\n"


async def test_proc_shows_the_capabilities_of_each_visible_process(pods: Pods) -> None:
    other = {"name": "other", "image": "busybox", "args": ["sleep", "2h"], "securityContext": {"privileged": True}}
    await pods.run("app", "busybox", "sleep", "1h", pod={"shareProcessNamespace": True, "containers": [other]})
    assert await pods.sh("app", "grep CapEff /proc/$$/status") == "CapEff:\t00000000a80425fb\n"
    assert await pods.sh("app", "grep CapEff /proc/$(pgrep -f 'sleep 2h')/status") == "CapEff:\t000001ffffffffff\n"


@pytest.mark.parametrize(
    ("image", "path", "has_notice"),
    [
        ("busybox", "/proc/net/tcp", True),
        ("busybox", "/sys/class/net", True),
        ("busybox", "/etc/config/key", False),
        ("example.com/shop:1", "/app/config.json", True),
        ("example.com/shop:1", "/tmp/healthy", False),
    ],
)
async def test_a_missing_file_gets_a_notice_if_it_may_exist(pods: Pods, image: str, path: str, has_notice) -> None:
    await pods.run("app", image, command=["sleep", "1h"])
    printed = await pods.sh("app", f"cat {path}")
    assert "No such file or directory" in printed
    assert (f"kubesim: {path}: " in printed) == has_notice


async def test_the_response_of_an_unknown_image_is_marked_as_a_placeholder(pods: Pods) -> None:
    await pods.run("shop", "example.com/shop:1", ports=[{"containerPort": 80}])
    await pods.run("client", "busybox", "sleep", "1h")
    await pods.expose("shop", 80)
    assert (await pods.sh("client", "wget -qO- shop")).splitlines() == [
        "shop",
        "kubesim: the server in the image example.com/shop:1 is not simulated. It responds with the name of its Pod.",
    ]
    for options in ("--header 'Accept: text/html'", "--post-data x"):
        assert (await pods.sh("client", f"wget -qO- {options} shop | grep -c kubesim:")).startswith("1\n")


async def test_load_raises_the_cpu_usage_of_a_web_server(pods: Pods) -> None:
    await pods.run("web", "nginx")
    await pods.expose("web", 80)
    idle = pods.cpu_milli("web")
    await pods.run("load", "busybox", "sh", "-c", "while sleep 0.01; do wget -qO /dev/null web; done", seconds=8)
    assert pods.cpu_milli("web") > idle + 5


@pytest.mark.parametrize(("host", "has_notice"), [("8.8.8.8", True), ("10.244.9.9", False)])
async def test_a_connection_to_the_internet_gets_a_notice(pods: Pods, host: str, has_notice: bool) -> None:
    await pods.run("app", "busybox", "sleep", "1h")
    assert ("kubesim: the internet is not simulated" in await pods.sh("app", f"wget -T 2 {host}")) == has_notice
