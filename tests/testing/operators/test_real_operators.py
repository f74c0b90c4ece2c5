"""Habits of real operators that are no bugs, and so must not be findings."""

import asyncio
import gc
import socket
import sys
from pathlib import Path

import pytest

from kubesim.api.resources import CONFIG_MAPS
from kubesim.cluster import SimCluster
from kubesim.testing import crd, executable, faults, simulate
from kubesim.testing.operators.injection.final_state import plain
from tests.testing.operators.sites import DEFINITION, site

# On a busy machine, a search can exceed the default.
pytestmark = pytest.mark.timeout(600)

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
HANDLERS = """
import kopf

@kopf.on.create("sites")
def created(**_):
    return "done"

@kopf.timer("sites", interval=300)
def check(**_):
    pass
"""
PEERING = {"apiVersion": "kopf.dev/v1", "kind": "ClusterKopfPeering", "metadata": {"name": "default"}}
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


def test_the_empty_progress_record_of_kopf_is_no_difference() -> None:
    assert plain({"status": {"kopf": {"progress": {}}, "ready": True}}) == plain({"status": {"ready": True}})
    assert plain({"status": {"child": {"uid": UIDS[0]}}}) != plain({"status": {}})


def test_maps_with_uids_as_keys_are_still_compared_by_size_and_values() -> None:
    first, second = UIDS
    assert plain({first: "ready", second: "failed"}) == plain({first: "failed", second: "ready"})
    assert plain({first: "ready", second: "ready"}) != plain({first: "ready"})
    assert plain({first: "ready"}) != plain({second: "failed"})


def test_the_peering_record_of_kopf_is_no_difference_and_a_crash_leaves_no_warning(
    capsys: pytest.CaptureFixture[str], recwarn: pytest.WarningsRecorder
) -> None:
    """Each process of kopf has a different identity. When it is killed, it queues coroutines to stop its timers."""
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {
        "group": "kopf.dev",
        "scope": "Cluster",
        "names": {"kind": "ClusterKopfPeering", "plural": "clusterkopfpeerings"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    peerings = {**DEFINITION, "metadata": {"name": "clusterkopfpeerings.kopf.dev"}, "spec": spec}

    async def test(cluster: SimCluster) -> None:
        await cluster.apply(PEERING, site("blog"))
        await cluster.run_until(lambda: any("status" in each.object for each in cluster.all(crd(peerings))))

    Path("handlers.py").write_text(HANDLERS)
    command = "kopf run -A --peering=default handlers.py"
    crashes = faults.crash_after_each_write()
    simulate(operator=command, kinds=[DEFINITION, peerings], explore=crashes, runs=3, rests=True)(test)()
    assert "faults at 1 of " in capsys.readouterr().out
    gc.collect()
    assert not [each for each in recwarn if "never awaited" in str(each.message)]


def test_kopf_needs_no_permission_for_crds_and_namespaces_but_for_its_watches() -> None:
    Path("handlers.py").write_text(HANDLERS)

    def search(*verbs: str) -> None:
        rules = [{"apiGroups": ["*"], "resources": ["sites", "sites/status", "events"], "verbs": list(verbs)}]
        simulate(operator="kopf run -n default handlers.py", kinds=[DEFINITION], rules=rules)(one_site)()

    search("create", "list", "patch", "watch")
    with pytest.raises(AssertionError, match="handlers is not allowed to watch sites"):
        search("create", "list", "patch")


def test_a_crash_clears_the_memory_of_an_installed_script(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    Path("installed-1.dist-info").mkdir()
    Path("installed-1.dist-info/METADATA").write_text("Name: installed\nVersion: 1")
    Path("installed-1.dist-info/entry_points.txt").write_text("[console_scripts]\ninstalled = installed:main")
    Path("installed.py").write_text(f"""{CLIENT}
started = []

def main():
    started.append(True)
    call("POST", MAPS, {{"metadata": {{"name": f"start-{{len(started)}}"}}}})
    time.sleep(1e6)
""")
    monkeypatch.syspath_prepend(tmp_path)
    simulate(operator="installed", kinds=[DEFINITION], explore=faults.crash_after_each_write(), runs=3)(one_site)()
    assert "installed" not in sys.modules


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


def test_two_replicas_leave_the_main_module_of_the_test_in_place() -> None:
    """multiprocessing runs that module's file in each new process."""
    main = sys.modules["__main__"]
    command = command_of(f"exec({ELECTS!r})")
    simulate(operator=command, kinds=[DEFINITION], explore=faults.second_replica(), runs=3)(one_site)()
    assert sys.modules["__main__"] is main


def test_a_thread_that_starts_with_the_program_has_its_main_module() -> None:
    starts = "import threading\nthreading.Thread(target=lambda: __import__('__main__').MAPS).start()\n"
    simulate(operator=command_of(starts + ELECTS), kinds=[DEFINITION], runs=1)(one_site)()


async def test_a_paced_cluster_runs_at_real_speed_until_every_program_has_connected(cluster: SimCluster) -> None:
    """At 1000 times real time, the 30 s within which a program must connect would pass in 30 ms."""
    waits = "while not os.path.exists(sys.argv[1]): time.sleep(0.01)"
    command_of(f"{waits}\ncall('POST', MAPS, {{'metadata': {{'name': sys.argv[1]}}}})\ntime.sleep(1e6)")
    names = ("early", "late")
    for name in names:
        cluster.add(name, executable([sys.executable, "-S", "mine.py", name], speed=1000))
    await cluster.run_for(0.1)
    speeds = []
    for name in names:
        await asyncio.to_thread(Path(name).touch)
        await cluster.run_until(lambda name=name: cluster.get(CONFIG_MAPS, f"default/{name}") is not None)
        speeds.append(cluster.sim.loop.speed)
    assert speeds == [1, 1000]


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
