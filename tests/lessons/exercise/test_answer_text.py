"""What the text of an answer file states."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.lessons.exercise.answer_text import Entry, judge_text
from kubesim.lessons.exercise.files import judge
from kubesim.lessons.exercise.schema import File
from kubesim.scenario.spec.typed_answer import ASK_AGAIN

PODS = "NAME    READY   STATUS    RESTARTS   AGE\nweb-0   0/1     Pending   0          2m\n"


def verdict(text: str, contains: str | list[str], lacks: str | list[str] | None = None) -> str:
    goal = File.model_validate({"path": "a", "contains": contains, "lacks": lacks or []})
    holds, seen = judge(goal, {"a": text}.get, {})
    if holds:
        return "right"
    return "unclear" if seen.endswith(ASK_AGAIN) else "wrong"


def verdicts(texts: list[str], contains: str | list[str]) -> dict[str, str]:
    return {text: verdict(text, contains) for text in texts}


@pytest.mark.parametrize(
    ("entry", "right", "wrong"),
    [
        ("Ready", ["Ready,SchedulingDisabled", "KubeletReady"], ["NotReady", "NodeNotReady", "UnReady", "already"]),
        ("BackOff", ["CrashLoopBackOff"], ["BackOffice"]),
        ("Killed", ["OOMKilled"], ["OOMKILLED"]),
        ("OOM", ["OOMKilled"], ["ROOM", "OOMS"]),
        ("no", ["no"], ["yes, on every node", "NoSchedule"]),
        ("error", ["2 errors found"], ["terror"]),
        ("http", ["http://web"], ["https://web"]),
        ("10m", ["cpu: 10m"], ["10ms", "110m", "0.10m"]),
        ("64Mi", ["memory=64Mi"], ["164Mi", "1.64Mi"]),
        ("node-1", ["node/node-1", "It is node-1."], ["node-10"]),
        ("10.96.0.1", ["https://10.96.0.1:443"], ["10.96.0.10", "110.96.0.1"]),
        ("10.244", ["10.244.1.5"], ["10.2440.1.5"]),
        ("nginx:1.2", ["docker.io/library/nginx:1.2"], ["nginx:1.27"]),
        ("v1", ["Server Version: v1.33.1"], ["v10"]),
        ("1.33", ["v1.33.1"], ["v11.33"]),
        ("10:00", ["2026-01-01T10:00:00Z"], ["110:00"]),
        ("200", ['10.0.0.1 - - "GET / HTTP/1.1" 200 615', '{"code":200,"ms":12}'], ["2000", "10.0.0.200"]),
        ("30080", ["80:30080/TCP"], ["130080"]),
        ("644", ["mode: 0644"], ["mode: 1644"]),
        ("3", ["3 of 5 Pods", "3.0", "3Gi", "副本数是3个"], ["3.5", "There are 2, on node-3", "uid 3f2a"]),
        ("caf", ["caf"], ["café"]),
        ("错误", ["发生错误了"], ["正确"]),
    ],
)
def test_an_entry_matches_whole_words(entry: str, right: list[str], wrong: list[str]) -> None:
    assert verdicts(right + wrong, entry) == dict.fromkeys(right, "right") | dict.fromkeys(wrong, "wrong")


@pytest.mark.parametrize(
    ("entry", "right", "unclear"),
    [
        ("5", ["5, not 4", "not 5 nodes, but 5 Pods"], ["4 or 5", "5 (or 6)", "not 5", "> 5", "5+", "4-5", "-5"]),
        ("64Mi", ["The limit is 64Mi."], ["at least 64Mi.", "64Mi or 128Mi", "32Mi-64Mi"]),
        ("10.0.0.1", ["over 10.0.0.1"], ["not 10.0.0.1"]),
        ("2026-01", ["2026-01"], ["not 2026-01"]),
        ("BackOff", ["not Pending but BackOff"], ["not CrashLoopBackOff", "ImagePullBackOff or Error"]),
        ("web", ["web, not api"], ["NOT pod/web", "It isn\u2019t `web`", "'web' or 'api'", "api or  web\r\n\r\n"]),
        ("not found", ['pods "web" not found'], ["not found or forbidden"]),
    ],
)
def test_a_typed_line_must_not_negate_or_hedge_its_answer(entry: str, right: list[str], unclear: list[str]) -> None:
    assert verdicts(right + unclear, entry) == dict.fromkeys(right, "right") | dict.fromkeys(unclear, "unclear")


def test_saved_output_and_parts_of_a_line_may_have_a_negation() -> None:
    assert verdict('Error from server:\npods "web" not found', "found") == "right"
    assert verdict("Warning   Failed   not found", "found") == "right"
    assert verdict("ERROR could not connect or resolve", ["ERROR", "connect"]) == "right"


def test_each_value_from_the_cluster_is_an_answer() -> None:
    entries = [Entry("node-1", is_answer=True), Entry("10.0.0.1", is_answer=True)]
    texts = ("node-1, or 10.0.0.1", "not node-1, 10.0.0.1", "node-1 10.0.0.1 or 10.0.0.9", "node-1-old 10.0.0.1")
    assert [judge_text(text, entries, []) for text in texts] == ["right", "unclear", "unclear", "wrong"]


def test_a_hyphen_continues_a_typed_name() -> None:
    right = ["web-7887448d46-8c4j7", "web-x2k4q", "kube-web", "- web", PODS]
    wrong = ["web-2", "web-canary", "old-web"]
    assert verdicts(right + wrong, "web") == dict.fromkeys(right, "right") | dict.fromkeys(wrong, "wrong")
    assert verdict("web-2", "web-") == "right"


@pytest.mark.parametrize(
    ("text", "contains", "expected"),
    [
        ("3\n4\n5\n", "5", "unclear"),
        ("3, 4 and 5.", "5", "unclear"),
        ("5 5 5", "5", "right"),
        ("- node/node-1\n- node/node-2\n- node/node-3", "node-1", "unclear"),
        ("32Mi; 64Mi; 128Mi", "64Mi", "unclear"),
        ("web-0 web-1 web-2", ["web-0", "web-1"], "unclear"),
        ("web-0 web-1 web-2", ["web-0", "web-1", "web-2"], "right"),
        ("web-0\nweb-1\nweb-2", "web-0 web-1 web-2", "right"),
        ("web-0 node-1\nweb-1 node-2", "web-0 node-1", "right"),
    ],
)
def test_a_list_of_numbered_items_states_none_of_them(text: str, contains: str | list[str], expected: str) -> None:
    assert verdict(text, contains) == expected


def test_case_is_ignored_only_for_a_typed_name() -> None:
    assert verdict("bound", "Bound") == "right"
    assert verdict("Node-1 is notready", ["node-1", "NotReady"]) == "right"
    assert verdict("not bound", "Bound") == "unclear"
    assert verdict("bound pending", "Bound", lacks="Pending") == "wrong"
    assert verdict(PODS, "Ready") == "wrong"
    assert verdict("100M", "100m") == "wrong"
    assert verdict("kubectl get pods -a", "-A") == "wrong"
    assert verdict("{.spec.nodename}", "nodeName") == "wrong"


@pytest.mark.parametrize(
    ("text", "entry"),
    [
        ("cafe\u0301", "caf\u00e9"),
        ("caf\u00e9", "cafe\u0301"),
        ("node\u20111\u200b", "node-1"),
        ("\uff15", "5"),
        ("\x1b[31merror\x1b[0m", "error"),
    ],
)
def test_texts_that_look_the_same_are_equal(text: str, entry: str) -> None:
    assert verdict(text, entry) == "right"
    assert verdict(f"ok {text}", "ok", lacks=entry) == "wrong"


@given(
    st.lists(st.sampled_from(["not", "or", "5", "v", "Un", "web", "s", "é", *" \n-.,:/'>"]), min_size=1).map("".join)
)
def test_a_file_that_equals_its_entry_is_right(entry: str) -> None:
    assert verdict(entry, entry) == "right"


@pytest.mark.parametrize(
    ("entry", "text", "expected"),
    [
        ("list", 'Error from server (Forbidden): User "kim" cannot list resource "pods"', "right"),
        ("context", "kubectl config get-contexts", "right"),
        ("no", "No resources found in default namespace.", "wrong"),
        ("137", "Exit code 137 (OOMKilled or SIGKILL)", "right"),
        ("4", "4 (or 5)", "unclear"),
        ("backup", "pod/backup-29012345-x7k2p", "right"),
        ("S3cretPass", "s3cretpass", "wrong"),
    ],
)
def test_the_rules_for_a_typed_line_spare_output_remarks_and_passwords(entry: str, text: str, expected: str) -> None:
    assert verdict(text, entry) == expected


def test_a_file_can_name_the_node_on_which_a_pod_cannot_run() -> None:
    expected = {"It cannot run on node-2": "right", "not on node-2": "unclear"}
    assert verdicts(list(expected), "node-2") == expected
