"""The report of a run: one file with everything in it."""

import gzip
import io
import re
from base64 import b64decode, b64encode
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api import json_codec
from kubesim.cli.shared.recording_file import record_scenario
from kubesim.history.recording import decode_lines, read_recording
from kubesim.history.rule_catalog import sources_of_rules
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.web import ReportError, data_of, report_of
from kubesim.web.rule_sources import rule_sources
from kubesim.web.run_data import merge_patch

REAL = Path(__file__).parents[1] / "golden" / "timelines" / "node-crash.jsonl.gz"
SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: evil
spec:
  title: "</script><b>evil</b>"
  until: 20s
  cluster:
    nodes: 1
  steps:
    - at: 0s
      say: "</script><script>alert(1)</script>"
      kubectl: create deployment web --image=nginx:1.27
  expect:
    - eventually:
        get: deployment/web
        where:
          status.readyReplicas: 1
      by: 10s
      say: it runs
"""


@pytest.fixture(scope="module")
def rows(tmp_path_factory: pytest.TempPathFactory) -> list[dict[str, Any]]:
    file = tmp_path_factory.mktemp("evil") / "scenario.yaml"
    file.write_text(SCENARIO)
    loaded, recording = load_scenario(file), io.BytesIO()
    run(lambda: run_scenario(loaded, lambda _: None, trace_to=recording))
    return list(decode_lines(recording.getvalue().splitlines()))


def data_in(page: str) -> Any:
    found = re.search(r'<script type="text/plain" id="data">([\w+/=]+)</script>', page)
    assert found
    return json_codec.loads(gzip.decompress(b64decode(found[1])))


def test_the_page_contains_the_narration_of_the_run(rows: list[dict[str, Any]]) -> None:
    data = data_in(report_of(rows))
    told = [row["line"] for row in rows if "line" in row]
    assert [{key: shown[key] for key in line} for shown, line in zip(data["lines"], told, strict=True)] == told
    texts = [line["text"] for line in data["lines"]]
    assert texts[:3] == [
        "</script><script>alert(1)</script>", "kubectl create deployment web --image=nginx:1.27",
        "deployment.apps/web created",
    ]  # fmt: skip
    assert "✔ it runs" in texts


def test_user_text_never_becomes_markup(rows: list[dict[str, Any]]) -> None:
    page = report_of(rows)
    assert "alert(1)" not in page
    assert "<b>evil" not in page
    assert "&lt;/script&gt;&lt;b&gt;evil&lt;/b&gt; · kubesim" in page


def test_the_content_security_policy_allows_only_the_pages_own_script_and_style(rows: list[dict[str, Any]]) -> None:
    page = report_of(rows)
    script = re.search(r'<script type="module">(.*?)</script>', page, re.DOTALL)
    style = re.search(r"<style>(.*?)</style>", page, re.DOTALL)
    assert script
    assert style
    for kind, text in (("script", script[1]), ("style", style[1])):
        digest = b64encode(sha256(text.encode()).digest()).decode()
        assert f"{kind}-src 'sha256-{digest}'" in page
    assert "default-src 'none'" in page
    assert not re.search(r"^(import|export) ", script[1], re.MULTILINE)
    assert set(re.findall(r"https?://[\w./]+", page)) == {"http://www.w3.org/2000/svg"}  # A name, not an address.


def test_the_same_run_produces_the_same_page(rows: list[dict[str, Any]]) -> None:
    assert report_of(rows) == report_of(rows)


def test_a_recording_of_a_real_cluster_is_narrated_for_its_page() -> None:
    data = data_of(read_recording(REAL))
    told = {line["text"]: line for line in data["lines"]}
    lost = next(line for text, line in told.items() if text.startswith("Node node-2 is now Ready=Unknown"))
    [change] = [change for change in data["changes"] if change["rev"] in lost["revisions"]]
    assert (change["kind"], change["name"]) == ("Node", "node-2")


def test_an_empty_recording_produces_no_page() -> None:
    with pytest.raises(ReportError, match="nothing happened"):
        report_of([{"t": 0.0, "meta": {}}, {"t": 1.0, "end": True}])


values = st.recursive(
    st.none() | st.booleans() | st.integers(0, 3) | st.text("ab", max_size=2),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from("abc"), inner, max_size=3),
    max_leaves=12,
)
objects = st.dictionaries(st.sampled_from("abcd"), values, max_size=4)


def merged(old: Any, patch: dict[str, Any]) -> dict[str, Any]:
    """RFC 7386, as objects.js does it."""
    result = dict(old) if isinstance(old, dict) else {}
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), value) if isinstance(value, dict) else value
    return result


@given(objects, objects)
def test_a_change_restores_the_object_from_the_one_before(old: dict[str, Any], new: dict[str, Any]) -> None:
    """A change stores only the difference. A null field counts as absent."""
    before = merged({}, old)
    assert merged(before, merge_patch(old, new)) == merged({}, new)


@pytest.mark.parametrize("scenario", ["drain", {"name": "drain"}, {"metadata": {"name": "drain"}}])
def test_the_scenarios_name_is_read_as_in_a_comparison(scenario: object) -> None:
    assert data_of([{"t": 0, "meta": {"scenario": scenario}}])["name"] == "drain"


def test_a_rule_of_a_moved_module_has_its_source() -> None:
    identifier = next(iter(sources_of_rules("kubesim.runtime.request_queue")))
    assert identifier in rule_sources({identifier: "kubesim.kubelet.runtime.request_queue"})["rules"]


def test_the_panel_knows_the_refusals_in_the_appendix() -> None:
    explanations = data_of(record_scenario("forbidden"), has_slider=False)["explanations"]
    assert "RBAC denied a request" in str(explanations[:-1])
    assert "look-at-pods" not in str(explanations[0]), "this Role is created later"


def test_heartbeats_that_a_restore_has_erased_are_not_missing(rows: list[dict[str, Any]]) -> None:
    machines = {"hosts": [], "monitored": 0, "heartbeats": {"node-1": [(-30, False)]}}
    restore = {"t": 20, "record": "etcd_restored", "fields": {"revision": 1, "before": 2, "bump": 0}}
    for records in ([], [restore]):
        appendix = {"t": 20, "appendix": [{"t": 0, "machines": machines}, *records]}
        data = data_of([appendix if "appendix" in row else row for row in rows], has_slider=False)
        assert ("no heartbeat" in str(data["explanations"])) == (not records)


def test_the_panel_agrees_with_the_sentences_of_the_stops(rows: list[dict[str, Any]]) -> None:
    data = data_of(rows, has_slider=False)
    assert "has not been stored" not in str(data["explanations"])
    complete = [stop["title"] for stop in data["stops"]].index("All replicas available")
    assert "has 1 of 1" in data["explanations"][complete]["Deployment default/web"][0]
