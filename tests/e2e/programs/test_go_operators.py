"""Go binaries in virtual time: the examples' bugs are found, and their fixed versions pass."""

import json
import os
import shlex
import socket
import subprocess
import time
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from kubesim.api.errors import ApiError
from kubesim.api.resources import CONFIG_MAPS
from kubesim.cli.main import kubesim
from kubesim.cluster import SimCluster
from kubesim.history.recording.moments import PROGRAM
from kubesim.kubectl.manifests import read_manifests
from kubesim.system import child_clock
from kubesim.system.sockets import reserved_port
from kubesim.testing import crd, executable, faults, simulate
from kubesim.testing.operators.hosting import lockstep

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(3600), pytest.mark.full("searches")]

EXAMPLES = Path(__file__).parents[3] / "examples" / "go-operators"
UNUSUAL = Path(__file__).parent / "go_program"
WEBHOOKS = Path(__file__).parent / "go_webhooks"
WEBSITES = [EXAMPLES / "website.yaml", EXAMPLES / "website-changed.yaml"]
OPTIONS = [f"--crd={EXAMPLES / 'crd.yaml'}", *(f"--apply={file}" for file in WEBSITES)]
WITH_WEBHOOKS = ["test", "operator", f"--crd={WEBHOOKS / 'crd.yaml'}", f"--webhooks={WEBHOOKS / 'webhooks.yaml'}"]
OWN_PORT = "--port={webhook-port}"
# The operator, the fault family that shows its bug, and the finding.
BUGS = [
    ("duplicate", faults.lost_answers(), "ConfigMap default/shop-…: there are 2 instead of 1"),
    ("finalizer", faults.refused_writes(), "leaves behind ConfigMap kube-public/dns-shop"),
    ("no-retry", faults.refused_writes(), "data.title is Shop instead of Summer sale"),
    ("status-first", faults.crash_after_each_write(), "data.title is Shop instead of Summer sale"),
    ("former-leader", faults.second_replica(), "although operators-2 has taken over the Lease default/websites"),
]


@pytest.fixture(scope="module")
def binaries(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("bin")
    for source in (EXAMPLES, UNUSUAL, WEBHOOKS):
        go(source, "go", "build", "-buildvcs=false", "-o", str(directory), ".")
    return directory


@pytest.fixture(autouse=True)
def _in_a_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def go(directory: Path, *command: str) -> str:
    environment = {**os.environ, "CGO_ENABLED": "0", "GOTOOLCHAIN": "local", "GOPROXY": "off", "GOGC": "400"}
    done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def invoke(*arguments: object) -> Result:
    return CliRunner().invoke(kubesim, list(map(str, arguments)), catch_exceptions=False)


async def create_and_change(cluster: SimCluster) -> None:
    for file in WEBSITES:
        await cluster.apply(read_manifests(file)[0].object)
        await cluster.run_for(20)


def test_the_go_sources_are_formatted_and_vetted() -> None:
    assert go(EXAMPLES, "gofmt", "-l", ".", str(UNUSUAL), str(WEBHOOKS)) == ""
    go(EXAMPLES, "go", "vet", ".")


@pytest.mark.parametrize(("name", "family", "finding"), BUGS, ids=[bug[0] for bug in BUGS])
def test_a_bug_is_found_and_the_fixed_operator_passes_the_same_faults(
    binaries: Path, name: str, family: faults.Exploration, finding: str
) -> None:
    operator = binaries / "operators"
    options = {"explore": family, "kinds": EXAMPLES / "crd.yaml", "findings": 1}
    with pytest.raises(AssertionError, match="reproduced in 2 of 2 replays") as failure:
        simulate(operator=f"{operator} {name}", runs=30, **options)(create_and_change)()
    assert finding in str(failure.value)
    runs = int(str(failure.value).partition("found in run ")[2].split()[0])
    simulate(operator=f"{operator} --repaired {name}", runs=runs + 1, **options)(create_and_change)()


@pytest.mark.full("release")
@pytest.mark.parametrize(("name", "finding"), [(name, finding) for name, _, finding in BUGS])
def test_the_command_finds_each_bug_and_no_single_fault_breaks_the_fixed_operator(
    binaries: Path, name: str, finding: str
) -> None:
    command = ["test", "operator", *OPTIONS, "--runs=220", "--", binaries / "operators"]
    assert finding in invoke(*command, name).stdout
    repaired = invoke(*command, "--repaired", name)
    assert repaired.exit_code == 0, repaired.stdout
    assert "tried every single fault" in repaired.stdout


def test_the_example_of_the_guide_prints_what_the_page_shows(binaries: Path) -> None:
    page = (EXAMPLES.parents[1] / "docs" / "testing-operators.md").read_text(encoding="utf-8")
    block = page.partition("$ go build\n$ kubesim ")[2]
    command, _, shown = block.partition("last events:")[0].partition("\n")
    for file in (binaries / "operators", *EXAMPLES.glob("*.yaml")):
        Path(file.name).symlink_to(file)
    result = invoke(*shlex.split(command, comments=True))
    assert result.exit_code == 1
    assert shown in result.stdout


def test_a_finding_of_the_command_can_be_replayed(binaries: Path) -> None:
    found = invoke("test", "operator", *OPTIONS, "--runs=4", "-o", "json", "--", binaries / "operators", "duplicate")
    result = json.loads(found.stdout)
    assert (found.exit_code, result["passed"], result["time"]) == (1, False, "virtual")
    (finding,) = result["findings"]
    assert (finding["faults"], finding["reproducible"]) == (["crash after write 1"], True)
    replayed = invoke("test", "replay", finding["file"], "--allow-scripts")
    assert replayed.exit_code == 1
    assert finding["reason"] in replayed.stdout


async def test_a_go_program_sleeps_in_virtual_time(binaries: Path, cluster: SimCluster) -> None:
    began = cluster.sim.clock.timestamp()
    cluster.add("mine", executable([binaries / "program", "clock"]))
    await cluster.run_for(121)
    printed = [record.fields["text"] for record in cluster.sim.trace.records if record.event == PROGRAM]
    assert printed == [f"2024-01-13 09:0{minute}{began[16:19]}" for minute in range(3)]


def test_a_crash_loop_shows_the_message_of_the_panic(binaries: Path) -> None:
    result = invoke("test", "operator", *OPTIONS, "--", binaries / "program", "panic")
    assert result.exit_code == 1
    assert result.stdout.startswith("crash loop: program exits with 2 right after each start\nits last output:\n")
    assert "panic: the cache is nil" in result.stdout.partition("last events:")[2]


def test_a_failure_that_does_not_repeat_is_reported_as_such(binaries: Path, tmp_path: Path) -> None:
    result = invoke("test", "operator", *OPTIONS, "--", binaries / "program", "flaky", tmp_path / "starts")
    assert result.exit_code == 1
    assert "not reproducible: 0 of 2 replays failed this way" in result.stdout


def test_a_busy_loop_is_a_finding(binaries: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Virtual time waits for the program, so it would never advance."""
    monkeypatch.setattr(lockstep, "BUSY_SECONDS_MAX", 0.3)
    result = invoke("test", "operator", *OPTIONS, "--", binaries / "program", "busy")
    assert (result.exit_code, "program is in a busy loop" in result.stdout) == (1, True)


def test_polling_without_sleeping_is_reported_without_a_traceback_or_advice_for_python(binaries, monkeypatch):
    monkeypatch.setattr("kubesim.client.throttle.OPERATOR_REPEATS_PER_SECOND_MAX", 20)
    result = invoke("test", "operator", *OPTIONS, "--", binaries / "program", "polling")
    assert result.exit_code == 1
    assert result.stdout.startswith('PollingError: polling without sleeping: the client "program" sent "list pods"')
    assert "waits: add a sleep to the loop, or use a watch\n" in result.stdout


def test_a_program_that_waits_for_a_short_timer_is_not_in_a_busy_loop(binaries, monkeypatch):
    """Its poller wakes every millisecond of real time. On a busy machine, that is during every idleness check."""
    is_idle = child_clock.ChildClock.is_idle

    def is_idle_after_a_delay(clock):
        time.sleep(0.01)
        return is_idle(clock)

    async def wait(cluster):
        await cluster.run_for(1)

    monkeypatch.setattr(child_clock.ChildClock, "is_idle", is_idle_after_a_delay)
    monkeypatch.setattr(lockstep, "BUSY_SECONDS_MAX", 1)
    simulate(operator=f"{binaries / 'program'} short-sleep", runs=1)(wait)()


def test_a_go_binary_runs_in_paced_time_where_ptrace_is_refused(
    binaries: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(child_clock, "PTRACE_TRACEME", -1)  # The kernel refuses this request.
    monkeypatch.setattr("kubesim.testing.operators.hosting.executables.PACED_SPEED", 500.0)

    @simulate(operator=f"{binaries / 'operators'} --repaired duplicate", kinds=EXAMPLES / "crd.yaml")
    async def test(cluster: SimCluster) -> None:
        await cluster.apply(read_manifests(WEBSITES[0])[0].object)
        await cluster.run_until(lambda: cluster.get(CONFIG_MAPS, "default/shop") is not None, timeout_seconds=1e6)

    test()
    assert "paced time, because this system does not let kubesim control the clock" in capsys.readouterr().out


def website(version: str, **spec: object) -> dict[str, object]:
    return {"apiVersion": f"example.com/{version}", "kind": "Website", "metadata": {"name": "shop"}, "spec": spec}


def title_in(cluster: SimCluster) -> str | None:
    page = cluster.get(CONFIG_MAPS, "default/shop")
    return page and page.object["data"]["title"]


async def use_all_webhooks(cluster: SimCluster) -> None:
    await cluster.apply(website("v2", replicas=2))
    await cluster.run_until(lambda: title_in(cluster) == "shop in default")
    await cluster.apply(website("v2", replicas=2, heading="Sale"))
    await cluster.run_until(lambda: title_in(cluster) == "Sale")
    with pytest.raises(ApiError, match="denied the request: replicas is immutable"):
        await cluster.apply(website("v2", replicas=3, heading="Sale"))


@pytest.mark.parametrize(
    ("policy", "flag", "family"),
    [
        ("Fail", "--delay=5s", faults.away_during_each_step()),
        ("Ignore", "--delay=5s", faults.away_during_each_step()),
        ("Fail", "--leader-elect", faults.second_replica()),
        ("Fail", "--certs={webhook-certs}", faults.detours()),
    ],
    ids=["restart", "restart with Ignore", "two replicas", "immutable size"],
)
def test_the_operators_webhooks_handle_every_write_of_the_test(
    binaries: Path, tmp_path: Path, policy: str, flag: str, family: faults.Exploration
) -> None:
    manifests = tmp_path / "webhooks.yaml"
    manifests.write_text((WEBHOOKS / "webhooks.yaml").read_text().replace("Policy: Fail", f"Policy: {policy}"))
    command = [binaries / "webhooks", OWN_PORT, flag]
    simulate(operator=command, kinds=WEBHOOKS / "crd.yaml", webhooks=manifests, explore=family, runs=4)(
        use_all_webhooks
    )()


def test_webhooks_are_called_in_paced_time(binaries: Path) -> None:
    async def test(cluster: SimCluster) -> None:
        await cluster.apply(website("v2"))
        assert (await cluster.client.get(kind.row, "shop", "default")).object["spec"] == {"title": "shop in default"}

    kind = crd(WEBHOOKS / "crd.yaml")
    operator = executable([binaries / "webhooks", OWN_PORT], speed=1000)
    simulate(operator=operator, kinds=[kind], webhooks=WEBHOOKS / "webhooks.yaml")(test)()


def test_a_fixed_webhook_port_allows_only_one_worker_and_one_replica(
    binaries: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("PYTEST_XDIST_WORKER", raising=False)  # With it, a search never uses workers.
    with reserved_port() as port:
        simulate(
            operator=[binaries / "webhooks", f"--port={port}", "--leader-elect"],
            kinds=WEBHOOKS / "crd.yaml",
            webhooks=WEBHOOKS / "webhooks.yaml",
            webhook_port=port,
            explore=faults.second_replica() | faults.refused_writes(),
            runs=4,
            workers=2,
        )(use_all_webhooks)()
    summary = capsys.readouterr().out
    assert "second_replica was skipped" in summary
    assert "the operator's webhook port is fixed; pass it {webhook-port}" in summary


def test_a_webhook_port_of_another_process_is_not_called(binaries: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        result = invoke(*WITH_WEBHOOKS, f"--webhook-port={port}", "--", binaries / "webhooks", f"--port={port}")
        other.setblocking(False)
        with pytest.raises(BlockingIOError):
            other.accept()
    assert f"Error: webhook port {port}: address already in use" in result.stderr


def test_a_mistake_in_the_webhook_setup_is_no_finding(binaries: Path, tmp_path: Path) -> None:
    operator = [binaries / "webhooks", OWN_PORT]
    for size in (1, 2):
        (tmp_path / f"{size}.json").write_text(json.dumps(website("v1", replicas=size)))
    (tmp_path / "typo.yaml").write_text((WEBHOOKS / "webhooks.yaml").read_text().replace("/validate", "/typo"))
    (tmp_path / "protects.yaml").write_text((WEBHOOKS / "webhooks.yaml").read_text().replace("UPDATE", "DELETE"))
    for arguments, message in [
        ([*WITH_WEBHOOKS, "--", binaries / "program", "panic", OWN_PORT], "before its webhook server answers"),
        ([*WITH_WEBHOOKS[:3], "--webhooks=protects.yaml", "--apply=1.json", "--", *operator], "cannot delete Website"),
        ([*WITH_WEBHOOKS, "--", *operator, "--delay=1h"], "connection refused. It must serve HTTPS"),
        ([*WITH_WEBHOOKS, "--apply=1.json", "--apply=2.json", "--", *operator], "replicas is immutable"),
        ([*WITH_WEBHOOKS[:3], "--webhooks=typo.yaml", "--", *operator], "could not find the requested resource"),
        ([*WITH_WEBHOOKS[:3], "--", binaries / "webhooks", "--port=0"], "webhook configurations with --webhooks"),
        ([*WITH_WEBHOOKS[:3], "--", *operator], "--port={webhook-port} needs --webhooks"),
        ([*WITH_WEBHOOKS, "--webhooks=1.json", "--", *operator], "1.json has no webhook configuration"),
    ]:
        result = invoke(*arguments)
        assert message in result.stderr.partition("Error: ")[2], result.output
