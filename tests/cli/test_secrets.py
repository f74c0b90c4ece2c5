"""The values of Secrets reach no recording, report or message, and the files that can hold them are private."""

import gzip
import os
import re
import stat
from base64 import b64decode, b64encode
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from kubesim.api import yaml_writer
from kubesim.api.resources import SECRETS
from kubesim.client.kubeconfig import Access
from kubesim.cluster import SimCluster
from kubesim.compare.real_cluster.drivers import choose
from kubesim.compare.real_cluster.fitting import without_skipped_commands
from kubesim.compare.real_cluster.plan import make_plan
from kubesim.compare.real_cluster.session import describe_replay
from kubesim.history.recording import RecordingWriter, read_recording
from kubesim.history.recording.moments import follow
from kubesim.history.scenario_writer import SECRETS_NOTICE, scenario_named, write_files
from kubesim.scenario import load_scenario
from kubesim.scenario.loading.outline import Outline
from kubesim.serve.bridge.publisher import Outbox, Publisher
from kubesim.serve.bridge.topics import Topics
from kubesim.serve.control.images import change_registry
from kubesim.serve.control.saved_scenario import saved_scenario
from kubesim.serve.control.watch import narrator_of
from kubesim.serve.profiles.certificates import make_authority, pem_of
from kubesim.sim import run
from kubesim.testing import checked_cluster
from tests.cli.conftest import Call

VALUE = "hunter2hunter2"  # Every value starts with it.
ENCODED = b64encode(VALUE.encode()).decode()
CERTIFICATE, KEY = (each.decode() for each in pem_of(make_authority(datetime(2024, 1, 1, tzinfo=UTC))))
SECRET = "{apiVersion: v1, kind: Secret, metadata: {name: %s}, %s}"
FILES = {
    "plain.yaml": SECRET % ("plain", f"stringData: {{k: {VALUE}}}"),
    "changed.yaml": SECRET % ("plain", f"stringData: {{k: {VALUE}-2}}"),
    "retyped.yaml": SECRET % ("plain", f"type: other, stringData: {{k: {VALUE}-3}}"),
    "encoded.yaml": SECRET % ("encoded", f"data: {{k: {ENCODED}}}"),
    "invalid.yaml": SECRET % ("plain", f"data: {{k: {VALUE}!}}"),
    "list.yaml": f"{{apiVersion: v1, kind: List, items: [{SECRET % ('listed', f'data: {{k: {ENCODED}}}')}]}}",
    "kustomized/kustomization.yaml": f"secretGenerator: [{{name: generated, literals: [k={VALUE}]}}]",
    "token.yaml": "{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,"
    f" data: {{token: {ENCODED}}},"
    " metadata: {name: token, annotations: {kubernetes.io/service-account.name: default}}}",
    "value.txt": VALUE,
    "values.env": f"K={VALUE}",
    "tls.crt": CERTIFICATE,
    "tls.key": KEY,
}
WRITES = [
    f"create secret generic db --from-literal=password={VALUE} --from-literal 'other={VALUE} b'",
    f"-n default create secret generic printed --from-literal=k={VALUE} --save-config -o yaml",
    f"create secret generic dry --from-literal=k={VALUE} --dry-run=client -o json",
    "create secret generic file --from-file=value.txt",
    "create secret generic env --from-env-file values.env",
    f"create secret docker-registry a --docker-server=registry.test --docker-username=u --docker-password={VALUE}",
    f"create secret docker-registry b --docker-username u --docker-password {VALUE}",
    "create secret tls site --cert=tls.crt --key tls.key",
    "apply -f plain.yaml -o yaml",
    "create -f encoded.yaml -f token.yaml",
    "replace -f encoded.yaml -o json",
    "apply --server-side -f list.yaml",
    "apply -k kustomized",
    f"""patch secret db -p '{{"stringData": {{"password": "{VALUE}-4"}}}}' --record""",
    f"""patch secrets/db --type=json --patch='[{{"op": "add", "path": "/data/k", "value": "{ENCODED}"}}]' -o yaml""",
    f"patch -f encoded.yaml -p'stringData: {{k: {VALUE}-5}}'",
    "label secret plain a=b -o yaml",
    "create deployment web --image=nginx",
    "set env deployment/web --from=secret/db",
]
READS = [
    "get secret plain -o yaml",
    "get secrets -A -o json",
    "get Secret/db -o kyaml",
    "get -f plain.yaml -oyaml",
    "get configmaps,secrets.v1. --output=yaml --show-managed-fields",
    "get secret db -o jsonpath={.data.password}",
    "get secrets -o jsonpath-as-json={.items[*].metadata.annotations}",
    "get secret db -o 'go-template={{.data.password | base64decode}}'",
    "get secret db --template={{.data}}",
    "get secrets -o custom-columns=DATA:.data",
    "get secrets -w --output-watch-events -o json --request-timeout=1s",
    "get --raw /api/v1/namespaces/default/secrets/plain",
    "get --raw /api/v1/secrets",
    "describe secrets",
    "apply view-last-applied secret/plain",
    "kustomize kustomized",
    "set env deployment/web --list --resolve",
]
FAILURES = [
    f"wait secret/listed --for=jsonpath={{.data.k}}={ENCODED}",
    "diff -f changed.yaml",
    "diff -f changed.yaml --show-secrets",
    "apply -f retyped.yaml",
    "apply -f invalid.yaml",
    "replace -f invalid.yaml",
    "apply --server-side -f invalid.yaml",
    f"create secret generic db --from-literal=k={VALUE}",
    f"create secret generic bad --from-literal={VALUE}",
    f"create secret generic bad k={VALUE}",
    f"""patch secret db -p '{{"data": {{"k": "{VALUE}!"}}}}'""",
    f"""patch secret db -p '{{"data": "{VALUE}"}}'""",
    f"""patch secret db --type=merge -p '{{"data": ["{VALUE}"]}}'""",
    f"""patch secret db -p '{{"data": {{"k": "{VALUE}"'""",
    "get secret db -o jsonpath={.data.none} --allow-missing-template-keys=false",
    "get secret db --template={{.data.none}} --allow-missing-template-keys=false",
]
PRIVATE_REGISTRY = {"private": "registry.test", "username": "u", "password": VALUE}
pytestmark = pytest.mark.usefixtures("directory")


@pytest.fixture
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The working directory, with `FILES`. New files are readable by everyone, as on most systems."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "kustomized").mkdir()
    for name, text in FILES.items():
        (tmp_path / name).write_text(text, "utf-8")
    before = os.umask(0o022)
    yield tmp_path
    os.umask(before)


def leaks(text: str) -> list[str]:
    """The places with a value: plain, or anywhere inside one or two layers of base64."""
    found = re.findall(rf".{{0,120}}(?:{VALUE}|PRIVATE KEY)", text)
    for word in set(re.findall(r"[A-Za-z0-9+/]{18,}", text)):
        decoded = b64decode(word[: len(word) // 4 * 4] if len(word) % 4 == 1 else word + "==")
        if decoded.startswith(b"\x1f\x8b"):  # The data of a page.
            decoded = gzip.decompress(decoded)
        found += leaks(decoded.decode(errors="replace"))
    return found


def modes(*paths: Path) -> set[int]:
    return {stat.S_IMODE(each.stat().st_mode) for path in paths for each in (path, *path.rglob("*"))}


def write_scenario(**spec: object) -> None:
    scenario = scenario_named("secrets", {"title": "Secrets", "until": "1m", **spec}, "record")
    Path("scenario.yaml").write_text(yaml_writer.dump(scenario), "utf-8")


def test_the_search_for_values_finds_every_encoding() -> None:
    assert all(map(leaks, (VALUE, ENCODED, b64encode(KEY.encode()).decode(), b64encode(ENCODED.encode()).decode())))


def test_no_recording_or_report_of_a_scenario_has_a_value(call: Call) -> None:
    has_value = {"get": "secret/encoded", "where": {"data.k": ENCODED}}
    write_scenario(
        steps=[
            {"kubectl": WRITES, "registry": PRIVATE_REGISTRY},
            {"when": {"get": "secret/listed", "where": {"data.k": ENCODED}}, "kubectl": READS},
            {"after": "10s", "kubectl": FAILURES, "mayFail": True},
        ],
        expect=[{"inTheEnd": has_value}],
    )
    ran = call("run", ".", "--all", "--trace", "run.jsonl", "--report", "run.html")
    assert ran.code == 1, ran.err  # A patch has changed the expected value, so the verdict quotes both.
    texts = {name: Path(name).read_text("utf-8") for name in ("run.jsonl", "run.html")}
    texts["terminal"] = ran.out + ran.err
    texts["outline"] = str(Outline.of(load_scenario(Path("scenario.yaml"))).as_object())
    for command in ("report run.jsonl -o markdown", "report run.jsonl -o svg", "narrate run.jsonl -o json"):
        texts[command] = call(*command.split()).out
    texts["why"] = call("why", "secret/db", "--trace", "run.jsonl", "-o", "json").out
    assert all(texts.values())
    assert {name: leaks(text) for name, text in texts.items()} == {name: [] for name in texts}
    lines = [row["line"].get("text") for row in read_recording(Path("run.jsonl")) if "line" in row]
    assert "kubectl create secret generic db --from-literal=password=REDACTED --from-literal other=REDACTED" in lines
    assert "  k: REDACTED" in lines
    assert lines.count("REDACTED") == 2  # The JSONPath, and the template that decodes it.
    assert (modes(Path("run.jsonl")), modes(Path("run.html"))) == ({0o600}, {0o644})


def test_the_error_of_a_failed_step_has_no_value(call: Call) -> None:
    write_scenario(steps=[{"kubectl": [WRITES[0], WRITES[0]]}])
    ran = call("run", ".")
    assert 'secrets "db" already exists' in ran.err
    assert not leaks(ran.err)


def test_a_run_that_is_not_recorded_shows_the_values(call: Call) -> None:
    write_scenario(steps=[{"kubectl": [WRITES[0], "get secret db -o yaml"]}])
    shown = call("run", ".").out
    assert f"--from-literal=password={VALUE}" in shown
    assert f"password: {ENCODED}" in shown


def test_a_comparison_does_not_record_a_parameter_that_goes_into_a_secret() -> None:
    commands = ["create secret generic a --from-literal=k=${A}", "run ${B} --image=nginx"]
    write_scenario(parameters={"A": "a", "B": "b"}, steps=[{"kubectl": commands}])
    loaded = load_scenario(Path("scenario.yaml"), (f"parameters.A={VALUE}", "parameters.B=web"))
    assert Outline.of(loaded).changes == ["parameters.A=REDACTED", "parameters.B=web"]


def test_a_replay_describes_a_skipped_command_without_its_value() -> None:
    write_scenario(steps=[{"kubectl": [WRITES[0], f"{WRITES[0]} -n kube-public"]}])
    loaded = load_scenario(Path("scenario.yaml"))
    plan = make_plan(loaded, choose("auto", Access("minikube", "c", "u", "https://127.0.0.1:1")), {}, 3)
    assert not leaks(f"{plan.impossible} {describe_replay(plan, {}, [])}")
    assert without_skipped_commands(loaded, plan.impossible_commands).scenario.spec.steps[0].kubectl == [WRITES[0]]


def test_no_message_has_a_value_but_the_saved_scenario_does_and_runs(call: Call, directory: Path) -> None:
    outbox = Outbox()

    async def work() -> dict[str, str]:
        async with SimCluster(1, folder=directory) as cluster:
            assert SECRETS_NOTICE not in (await saved_scenario(cluster, "saved", {}, {}))["scenario.yaml"]
            publisher = Publisher(cluster, Topics("", "ada"), outbox)
            publisher.start()
            writer = RecordingWriter(publisher, cluster.sim.trace, {})
            await cluster.observer.follow_all([SECRETS])
            cluster.observer.listen(writer.change)
            narrator = narrator_of(cluster, lambda line: writer.narrated(0, line.as_row()), "everything")
            follow(cluster.observer, narrator.ingest)
            change_registry(cluster, PRIVATE_REGISTRY)
            for line in WRITES:
                await cluster.kubectl(line)
            await cluster.kubectl("apply -f -", stdin=FILES["changed.yaml"])
            await cluster.kubectl("""patch serviceaccount default -p '{"imagePullSecrets": [{"name": "a"}]}'""")
            await cluster.kubectl("create deployment private --image=registry.test/app:1")
            await cluster.run_for(30)
            return await saved_scenario(cluster, "saved", {}, {})

    files = run(work)
    messages = "\n".join(each.payload.decode() for each in outbox.take(10_000))
    assert '"password":"REDACTED"' in messages
    assert not leaks(messages)
    assert files["scenario.yaml"].startswith(f"# {SECRETS_NOTICE}\n")
    write_files(files, Path("new/saved"))
    assert modes(Path("new")) == {0o600, 0o700}
    ran = call("run", "new/saved", "--trace", "saved.jsonl", "--report", "saved.html")
    assert ran.code == 0
    assert "Deployment private has 1 ready Pod" in ran.out
    assert not leaks(Path("saved.jsonl").read_text("utf-8") + Path("saved.html").read_text("utf-8"))
    assert modes(Path("saved.html")) == {0o600}


@pytest.mark.parametrize("is_scenario", [True, False])
def test_no_page_of_a_counterexample_has_a_value(call: Call, directory: Path, *, is_scenario: bool) -> None:
    @settings(phases=[Phase.explicit])
    @example(None)
    @given(st.none())
    def no_secret(_: None) -> None:
        async def main() -> None:
            async with checked_cluster(nodes=1, folder=directory) as cluster:
                cluster.registries.private("registry.test", "u", VALUE)
                await cluster.kubectl(WRITES[0])
                await cluster.kubectl("apply -f -", stdin=FILES["plain.yaml"])
                if not is_scenario:
                    await cluster.client.patch(SECRETS, "plain", {"data": {"other": ENCODED}}, "default")
                await cluster.run_for(5)
                await cluster.kubectl("get secret plain -o jsonpath={.data.k}")
                assert not cluster.get(SECRETS, "default/plain").object["data"]["k"], "there is a value"

        run(main)

    with pytest.raises(AssertionError, match="there is a value") as failure:
        no_secret()
    notes = "\n".join(failure.value.__notes__)
    saved = Path(".kubesim/test_secrets/no-secret")
    assert (SECRETS_NOTICE in notes) == is_scenario
    if is_scenario:
        assert "does not" not in call("run", str(saved), "--report", "page.html").err
    else:
        assert not leaks(str(list(read_recording(saved / "recording.jsonl.gz"))))
        call("report", str(saved / "recording.jsonl.gz"), "page.html")
    assert not leaks(notes + Path("page.html").read_text("utf-8"))
    assert modes(Path(".kubesim")) == {0o600, 0o700}


def test_an_import_is_private_and_so_is_its_report(call: Call) -> None:
    Path("cluster.yaml").write_text(
        "{apiVersion: v1, kind: Node, metadata: {name: a}, status: {capacity: {cpu: '2', memory: 4Gi, pods: '9'}}}\n"
        "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default}, data: {a: b}}",
        "utf-8",
    )
    Path("existing").mkdir()
    assert call("import", "cluster.yaml", "-o", "existing").code == 0
    assert call("run", "./existing", "--report", "copy.html").code == 0
    assert stat.S_IMODE(Path("existing").stat().st_mode) == 0o755
    assert modes(*Path("existing").iterdir(), Path("copy.html")) == {0o600, 0o700}
