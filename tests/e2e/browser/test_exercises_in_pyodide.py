"""Every command of every exercise's hints and solution, in the terminal of the browser version and with its Python."""

import json
import lzma
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from kubesim.lessons.course import file_of, files
from kubesim.lessons.exercise import load_exercise
from kubesim.site.builder.bundle import in_node
from tests.e2e.support.built_site import packed_bundle
from tests.e2e.support.scripts import exercise_commands

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("programs")]

STEPS = [step for step in files() if step.startswith("exercise/")]
NEED_AN_INSTALLATION = {"exercise/badge-for-jane", "exercise/chart-with-other-values"}
SHARDS = 2  # Each starts Pyodide once, on one core.
CODE = re.compile(r"```(\w*)\n(.*?)```|`([^`]+)`", re.DOTALL)
COMMAND = re.compile(r"[a-z][\w-]* ")
DESCRIBED = re.compile(r"(kubectl.*) describe (\w+) NAME")
NEVER_PRINTED = re.compile(r"assuming|needs the package|bug in kubesim|shell has exited|^bash: ", re.MULTILINE)
# What a student types where a hint only names a command.
COMPLETED = {
    "crash-loop-after-a-move": {
        "kubectl logs": "kubectl logs deployment/billing",
        "kubectl logs --previous": "kubectl logs --previous deployment/billing",
        "kubectl set env": "kubectl set env deployment/billing DATABASE_HOST=db",
    },
    "image-that-is-not-there": {"kubectl set image": "kubectl set image deployment/landing-page web=nginx:1.27"},
    "over-the-quota": {
        "kubectl set resources": "kubectl set resources deployment/search -n team-search --requests=cpu=200m"
    },
    "rollout-that-hangs": {"kubectl rollout undo": "kubectl rollout undo deployment/checkout"},
    "namespace-that-will-not-go": {"kubectl edit": "kubectl edit configmap backup-state -n old-shop"},
    "after-the-maintenance": {
        "kubectl cordon": "kubectl cordon node-1",
        "kubectl drain": "kubectl drain node-1 --ignore-daemonsets --dry-run=client",
    },
    "log-that-nobody-reads": {
        "kubectl logs": "kubectl logs deployment/register",
        "tail -F /logs/sales.log": "kubectl exec deployment/register -- tail -F /logs/sales.log",
    },
}
# What the placeholders of the other hints stand for.
FILLED = {
    "ADDRESS:PORT": "$(kubectl get pods -l app=magazine -o jsonpath={.items[0].status.podIP}):80",
    "logs POD": "logs $(kubectl get pods -l app=booking -o name | head -1)",
    "--image=IMAGE --schedule='…'": "--image=busybox --schedule='30 2 * * *'",
    "--cluster=… --user=… --namespace=…": "--cluster=south --user=kim --namespace=shop",
    "save FILE": "save /tmp/etcd.db",
    "status FILE": "status /tmp/etcd.db",
    "FILE --data-dir DIRECTORY": "/var/backups/etcd.db --data-dir /var/lib/restored",
}
# The commands that show the fault by failing, or that wait for Ctrl-C, with a part of their output.
FAILING = {
    "kubectl auth can-i list pods -n shop --as=system:serviceaccount:shop:status-page": "\nno\r",
    "kubectl rollout status deployment/checkout": "1 out of 3 new replicas",
    "kubectl rollout status deployment/menu": "0 out of 2 new replicas",
    "kubectl exec deployment/register -- tail -F /logs/sales.log": "sold",
    "kubectl apply -f database.yaml": 'unknown field "spec.replicas"',
    "kubectl run test --image=nginx": "failed calling webhook",
    "kubesim ssh node-2 systemctl status kubelet": "inactive (dead)",
}


def commands_in(hint: str) -> Iterator[str]:
    for language, block, span in CODE.findall(hint):
        if language in ("sh", "bash", "shell"):
            yield block
        elif COMMAND.match(command := " ".join(span.split())):
            yield command


def hinted_commands(step: str) -> list[str]:
    completed = COMPLETED.get(step.removeprefix("exercise/"), {})
    commands = [command for hint in load_exercise(file_of(step)).spec.hints for command in commands_in(hint)]
    assert set(completed) <= set(commands)
    return [completed.get(command) or filled(command) for command in commands]


def filled(command: str) -> str:
    for placeholder, value in FILLED.items():
        command = command.replace(placeholder, value)
    return DESCRIBED.sub(r"\1 describe $(\1 get \2 -o name | head -1)", command)


def works(command: str, code: int | None, output: str) -> bool:
    if NEVER_PRINTED.search(output):
        return False
    return code == 0 or (command in FAILING and FAILING[command] in output)


def problems_of(hints: dict[str, Any], solution: dict[str, Any] | None) -> list[str]:
    """There is no solution if the page says that the exercise needs an installation."""
    if solution is None:
        return []
    problems = [each["output"] for each in (*hints["ran"], *solution["ran"]) if not works(**each)]
    return [*problems, *hints["troubles"], *solution["troubles"], *([] if solution["solved"] else ["not solved"])]


@pytest.mark.parametrize("shard", range(SHARDS))
def test_hints_and_solutions_work_in_the_browser_version_unless_the_page_asks_for_an_installation(shard: int) -> None:
    hints = {step: hinted_commands(step) for step in STEPS[shard::SHARDS]}
    program = Path(exercise_commands.__file__).read_text("utf-8")
    program += f"\nPath('/out/results').write_text(follow_all({hints!r}))"
    results = json.loads(in_node(lzma.decompress(packed_bundle()), program)["results"])
    assert list(results) == list(hints)
    assert {step: problems for step, result in results.items() if (problems := problems_of(**result))} == {}
    assert {step for step, result in results.items() if result["hints"]["needs"]} <= NEED_AN_INSTALLATION
