"""mounttest: modes, owners and file systems of volumes, as `ls -l` and `stat` show them too."""

from typing import Any

import pytest

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
MOUNTED = {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}


def config_map(**data: str) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "config"}, "data": data}


@pytest.mark.parametrize(
    ("volume", "spec", "perms"),
    [
        ({"name": "config"}, {}, "-rw-r--r--"),
        ({"name": "config", "defaultMode": 0o400}, {}, "-r--------"),
        ({"name": "config", "defaultMode": 0o400}, {"securityContext": {"fsGroup": 1001}}, "-r--r-----"),
        ({"name": "config", "items": [{"key": "a", "path": "a", "mode": 0o777}]}, {}, "-rwxrwxrwx"),
    ],
)
async def test_a_mounted_config_map_has_the_requested_mode(
    agnhost: Any, volume: dict[str, Any], spec: dict[str, Any], perms: str
) -> None:
    await agnhost.cluster.apply(config_map(a="value"))
    words = ("--file_perm=/v/a", "--file_content=/v/a")
    await agnhost.start(
        "web", "mounttest", *words, container=MOUNTED, volumes=[{"name": "v", "configMap": volume}], **spec
    )
    assert await agnhost.log("web") == [f'perms of file "/v/a": {perms}', 'content of file "/v/a": value']
    assert agnhost.terminated("web")["exitCode"] == 0


@pytest.mark.parametrize(("medium", "kind"), [("", "61267"), ("Memory", "tmpfs")])
async def test_an_empty_dir_is_on_disk_or_in_memory(agnhost: Any, medium: str, kind: str) -> None:
    words = ("--fs_type=/v", "--file_perm=/v", "--new_file_0666=/v/new", "--file_owner=/v/new")
    volumes = [{"name": "v", "emptyDir": {"medium": medium}}]
    security = {"runAsUser": 1001}
    await agnhost.start("web", "mounttest", *words, container=MOUNTED, volumes=volumes, securityContext=security)
    assert await agnhost.log("web") == [
        f'mount type of "/v": {kind}',
        'content of file "/v/new": mount-tester new file',
        "",
        'perms of file "/v": -rwxrwxrwx',
        'owner UID of "/v/new": 1001',
        'owner GID of "/v/new": 0',
    ]


async def test_a_change_of_a_config_map_reaches_a_running_program(agnhost: Any) -> None:
    await agnhost.cluster.apply(config_map(a="one"))
    words = ("--break_on_expected_content=false", "--file_content_in_loop=/v/a")
    volumes = [{"name": "v", "configMap": {"name": "config"}}]
    await agnhost.start("web", "mounttest", *words, container=MOUNTED, volumes=volumes)
    await agnhost.cluster.apply(config_map(a="two"))
    await agnhost.cluster.run_for(100)
    log = await agnhost.log("web")
    assert (log[0], log[-1]) == ('content of file "/v/a": one', 'content of file "/v/a": two')


async def test_the_files_of_an_optional_config_map_are_removed_when_it_is_deleted(agnhost: Any) -> None:
    """Without `optional`, the files would stay unchanged."""
    await agnhost.cluster.apply(config_map(a="one"))
    words = ("--break_on_expected_content=false", "--file_content_in_loop=/v/a")
    volumes = [{"name": "v", "configMap": {"name": "config", "optional": True}}]
    await agnhost.start("web", "mounttest", *words, container=MOUNTED, volumes=volumes)
    await agnhost.cluster.kubectl.run("delete configmap config")
    await agnhost.cluster.run_for(130)
    log = await agnhost.log("web")
    assert log[0] == 'content of file "/v/a": one'
    assert log[-1] == "Error reading file /v/a: open /v/a: no such file or directory, retrying"


async def test_sub_path_expr_creates_a_directory_named_after_the_pod(agnhost: Any) -> None:
    mounts = [
        {"name": "v", "mountPath": "/mine", "subPathExpr": "$(POD)"},
        {"name": "v", "mountPath": "/all"},
    ]
    container = {
        "command": ["sh", "-c", "echo hi > /mine/a; cat /all/$(POD)/a; stat -c '%A %F' /all/$(POD)"],
        "env": [{"name": "POD", "value": "web"}], "volumeMounts": mounts,
    }  # fmt: skip
    await agnhost.start("web", container=container, volumes=[{"name": "v", "emptyDir": {}}])
    assert await agnhost.log("web") == ["hi", "drwxrwxrwx directory"]


async def test_a_non_root_user_can_write_to_a_sub_path_and_the_termination_message(agnhost: Any) -> None:
    security = {"runAsUser": 1001, "fsGroup": 2000}
    script = "touch /data/a && stat -c '%a %g' /data && echo done > /dev/last-words && grep Seccomp: /proc/self/status"
    container = {"image": "busybox", "command": ["sh", "-c", script], "args": [],
                 "terminationMessagePath": "/dev/last-words",
                 "volumeMounts": [{"name": "v", "mountPath": "/data", "subPath": "deep/down"}]}  # fmt: skip
    await agnhost.start("a", container=container, volumes=[{"name": "v", "emptyDir": {}}], securityContext=security)
    assert await agnhost.log("a") == ["2777 2000", "Seccomp:\t0"]
    assert agnhost.terminated("a")["message"] == "done\n"
