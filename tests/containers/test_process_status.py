"""/proc/1/status: what a container may do, as its security context says."""

import pytest

from kubesim.api.stored import Object
from kubesim.containers.process_status import id_map, process_status


@pytest.mark.parametrize(
    ("context", "bound"),
    [
        ({}, "00000000a80425fb"),
        ({"capabilities": {"add": ["NET_ADMIN", "SYS_TIME"]}}, "00000000aa0435fb"),
        ({"capabilities": {"drop": ["ALL"], "add": ["NET_BIND_SERVICE"]}}, "0000000000000400"),
        ({"privileged": True}, "000001ffffffffff"),
    ],
)
def test_proc_status_shows_capabilities_as_bit_masks(context: Object, bound: str) -> None:
    """`capabilities` adds to and drops from containerd's default set."""
    lines = process_status(context, "sh", 0, 0, ()).data.decode().splitlines()
    assert f"CapEff:\t{bound}" in lines


def test_a_non_root_user_has_no_effective_capabilities() -> None:
    lines = process_status({}, "sh", 1000, 3000, (2000,)).data.decode().splitlines()
    assert {"Uid:\t1000\t1000\t1000\t1000", "Groups:\t2000 3000", "CapEff:\t0000000000000000"} <= set(lines)


def test_host_users_false_gives_a_pod_a_user_namespace() -> None:
    own = id_map({"metadata": {"uid": "a"}, "spec": {"hostUsers": False}}).data.split()
    assert (own[0], int(own[1]) % 65536, own[2]) == (b"0", 0, b"65536")
    assert id_map({"metadata": {"uid": "a"}, "spec": {}}).data.split() == [b"0", b"0", b"4294967295"]
