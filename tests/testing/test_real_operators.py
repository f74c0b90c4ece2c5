"""Habits of real operators that are no bugs, and so must not be findings."""

from __future__ import annotations

import socket
import sys
from pathlib import Path

import pytest

from kubesim.api.resources import CONFIG_MAPS
from kubesim.cluster import SimCluster
from kubesim.testing import executable, faults, simulate
from kubesim.testing.final_state import plain
from tests.testing.operators import DEFINITION, site

# The start of a program that needs only the standard library.
CLIENT = """
import json, os, sys, time, urllib.error, urllib.request

with open(os.environ["KUBECONFIG"]) as file:
    SERVER = json.load(file)["clusters"][0]["cluster"]["server"]

def call(method, path, body=None):
    headers = {"Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
    try:
        request = urllib.request.Request(SERVER + path, body and json.dumps(body).encode(), headers, method=method)
        with urllib.request.urlopen(request) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        error.close()
        if error.code != 409:
            raise

MAPS = "/api/v1/namespaces/default/configmaps"
"""
ELECTS = """
lease = {"metadata": {"name": "mine"}, "spec": {"holderIdentity": "me"}}
call("POST", "/apis/coordination.k8s.io/v1/namespaces/default/leases", lease)
call("POST", MAPS, {"metadata": {"name": "done"}})
time.sleep(1e6)
"""
UIDS = ("0a2b3c4d-0000-4000-8000-00000000000a", "0a2b3c4d-0000-4000-8000-00000000000b")


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def command_of(source: str) -> str:
    Path("mine.py").write_text(CLIENT + source)
    return "python mine.py"


async def one_site(cluster: SimCluster) -> None:
    await cluster.apply(site("blog"))


def test_uids_in_keys_and_inside_strings_are_no_difference() -> None:
    command = command_of("""
call("POST", MAPS, {"metadata": {"name": "child"}})
uid = call("GET", MAPS + "/child")["metadata"]["uid"]
call("POST", MAPS, {"metadata": {"name": "index"}, "data": {uid: "ready", f"map.{uid}": f"{uid} is ready"}})
time.sleep(1e6)
""")
    simulate(operator=command, kinds=[DEFINITION], explore=faults.refused_writes(), runs=4)(one_site)()


def test_maps_with_uids_as_keys_are_still_compared_by_size_and_values() -> None:
    first, second = UIDS
    assert plain({first: "ready", second: "failed"}) == plain({first: "failed", second: "ready"})
    assert plain({first: "ready", second: "ready"}) != plain({first: "ready"})
    assert plain({first: "ready"}) != plain({second: "failed"})


def test_a_program_finds_no_test_runner_unless_it_imports_one() -> None:
    command = command_of("""
assert "unittest" not in sys.modules and "pytest" not in sys.modules
import unittest.mock
call("POST", MAPS, {"metadata": {"name": "done"}})
import unittest.mock
assert unittest.mock.sentinel.a is sys.modules["unittest.mock"].sentinel.a
time.sleep(1e6)
""")
    before = sys.modules["unittest"]
    simulate(operator=command, kinds=[DEFINITION], explore=faults.crash_after_each_write(), runs=3)(one_site)()
    assert (sys.modules["unittest"], sys.modules["pytest"]) == (before, pytest)


def test_the_listeners_of_two_python_replicas_do_not_conflict(capsys: pytest.CaptureFixture[str]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        command = command_of(f"import socket\nwith socket.create_server({taken.getsockname()}):\n exec({ELECTS!r})")
        simulate(operator=command, kinds=[DEFINITION], explore=faults.second_replica(), runs=3)(one_site)()
    assert "1 of 1 families" in capsys.readouterr().out


@pytest.mark.skipif(sys.platform != "linux", reason="uses an abstract socket, which needs no free port")
@pytest.mark.parametrize("is_child", [False, True])
def test_a_second_replica_whose_address_is_in_use_is_skipped(
    capsys: pytest.CaptureFixture[str], is_child: bool
) -> None:
    listens = "import socket\nwith socket.socket(socket.AF_UNIX) as server:\n server.bind('\\0' + os.getcwd()[-90:])"
    command = command_of(f"{listens}\n exec({ELECTS!r})")
    operator = executable([sys.executable, "-S", "mine.py"], speed=1000) if is_child else command

    async def test(cluster: SimCluster) -> None:
        await cluster.run_until(lambda: cluster.get(CONFIG_MAPS, "default/done") is not None, timeout_seconds=1e6)
        if "mine-2" in cluster.faults.targets() or "python-2" in cluster.faults.targets():
            await cluster.run_for(1e5)  # Until it has started, however busy the machine is.

    simulate(operator=operator, explore=faults.second_replica(), runs=4)(test)()
    assert "second_replica was skipped: a second replica cannot start" in capsys.readouterr().out
