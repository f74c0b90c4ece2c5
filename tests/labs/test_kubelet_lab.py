"""Mistakes that a single stage of the kubelet lab must find. test_library.py checks whole solutions."""

import shutil
from pathlib import Path

import pytest

from kubesim.labs import load_lab
from kubesim.labs.checker import check_lab
from kubesim.labs.results import Failure

REFERENCE = Path(__file__).with_name("solutions") / "kubelet" / "reference"
GRACE_PERIOD = "pod.metadata.deletion_grace_period_seconds"
PULL = "self._runtime.pull_image(spec.image)"
DOUBLING_PULL = f"""due, delay = vars(self).get(sandbox.id, (0, 10))
                if time.time() < due:
                    return
                vars(self)[sandbox.id] = (time.time() + delay, 2 * delay)
                {PULL}"""
LOOKUP = "instance = latest.get(spec.name)"
SKIP_CREATED = f"""{LOOKUP}
            states = [each.state for each in self._runtime.list_containers(sandbox.id) if each.name == spec.name]
            if "CONTAINER_CREATED" in states:
                continue"""
MISTAKES = {
    "ignores-the-namespace": (1, "wrong-sandbox", "namespace=metadata.namespace", "namespace='default'"),
    "exits-at-a-failed-pull": (2, "unhandled-error", 'print(f"cannot pull {spec.image}: {error.code}")', "exit()"),
    "omits-ready-false": (2, "pull-error", '"status": str(is_ready)}]', '"status": "True"}] if is_ready else []'),
    "has-no-pull-delay-limit": (2, "pull-error", PULL, DOUBLING_PULL),
    "repeats-an-attempt": (3, "wrong-attempt", "instance.attempt + 1)", "1)"),
    "fails-only-if-all-containers-fail": (3, "false-status", "any(each.exit_code", "all(each.exit_code"),
    "backs-off-from-the-start": (4, "back-off", "instance.finished_at", "instance.started_at"),
    "has-no-back-off-limit": (4, "not-restarted", ", 300)", ", 30000)"),
    "extends-a-short-grace-period": (5, "grace-period", GRACE_PERIOD, f"max(30, {GRACE_PERIOD})"),
    "keeps-the-sandbox": (5, "deleted-too-early", "self._runtime.remove_pod_sandbox(sandbox.id)", "pass"),
    "corrects-only-unknown": (6, "node-not-ready", 'each.status == "True"', 'each.status != "Unknown"'),
    "never-starts-a-created-container": (7, "not-adopted", LOOKUP, SKIP_CREATED),
}


def failure_of(directory: Path, stage: int, old: str, new: str) -> Failure:
    copy = shutil.copytree(REFERENCE, directory / "kubelet")
    [path] = [each for each in copy.glob("*.py") if old in each.read_text()]
    path.write_text(path.read_text().replace(old, new))
    [result] = check_lab(load_lab("kubelet"), copy, stages=[stage]).stages
    assert result.failure is not None
    return result.failure


@pytest.mark.parametrize(("stage", "rule", "old", "new"), MISTAKES.values(), ids=MISTAKES)
def test_a_mistake_breaks_a_rule_that_has_hints(tmp_path: Path, stage: int, rule: str, old: str, new: str) -> None:
    assert failure_of(tmp_path, stage, old, new).rule == rule
    assert load_lab("kubelet").hints(rule)


def test_a_generated_case_finds_a_hard_coded_node_name_and_is_shrunk_to_one_pod(tmp_path: Path) -> None:
    failure = failure_of(tmp_path, 1, "spec.nodeName={NODE_NAME}", "spec.nodeName=node-1")
    assert failure.rule == "other-node"
    [step] = failure.example
    assert step.startswith("create Pod")
