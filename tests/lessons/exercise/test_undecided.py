"""A goal is undecided only if it depends on the result of a program that kubesim has not run."""

import json
import shlex
from collections.abc import Mapping
from pathlib import Path

import pytest

from kubesim.lessons.exercise import Exercise, Progress, Result, load_exercise
from kubesim.lessons.exercise.progress import GoalHistory
from kubesim.lessons.exercise.results import points_of, undecided_points_of
from kubesim.lessons.exercise.trial import Attempt, attempt_at
from kubesim.lessons.exercise.undecided.tracking import STUDENTS_REMEDY

UNKNOWN = {"name": "c", "image": "node:22", "command": ["node", "-e", "process.exit(1)"]}
SUCCEEDS = {"name": "c", "image": "busybox:1.37", "command": ["true"]}
FAILS = SUCCEEDS | {"command": ["false"]}
SHARED = {"volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}
JOB_SUCCEEDED = "{get: job/report, where: {status.succeeded: 1}}"
BEHAVIOR = {"kubesim.dev/behavior": '{"runsFor": "1s", "exitCode": 0}'}


def exercise_with(directory: Path, goals: Mapping[str, str] | list[str], fields: str = "question: Run it.") -> Exercise:
    expect = ", ".join(f"{{say: {json.dumps(goal)}, {goal}}}" for goal in goals)
    (directory / "exercise.yaml").write_text(
        "apiVersion: kubesim.dev/v1alpha1\nkind: Exercise\nmetadata: {name: mine}\n"
        "spec: {title: Programs, cluster: {nodes: 1}, until: 5s, hints: [Look.], solution: create configmap note,"
        f" because: It is so., {fields}, expect: [{expect}]}}\n"
    )
    return load_exercise(directory / "exercise.yaml")


def template(name: str, *containers: dict, init: dict | None = None, annotations: dict | None = None, policy="Never"):
    spec = {"containers": containers, "initContainers": [init] if init else [], "restartPolicy": policy}
    metadata = {"labels": {"app": name}, "annotations": annotations or {}}
    return {"metadata": metadata, "spec": spec | {"volumes": [{"name": "shared", "emptyDir": {}}]}}


def apply(kind: str, name: str, **spec: object) -> str:
    group = "batch" if kind.endswith("Job") else "apps"
    manifest = {"apiVersion": f"{group}/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}
    return f"echo {shlex.quote(json.dumps(manifest))} | kubectl apply -f -"


def job(name: str, *containers: dict, **options) -> str:
    return apply("Job", name, backoffLimit=0, template=template(name, *containers, **options))


def server(kind: str, name: str, init: dict, container: dict | None = None) -> str:
    pods = template(name, container or {"name": "web", "image": "nginx"}, init=init, policy="Always")
    return apply(kind, name, selector={"matchLabels": {"app": name}}, template=pods)


async def student(attempt: Attempt, exercise: Exercise) -> Progress:
    """The progress of an attempt is that of the author."""
    progress = Progress(attempt.cluster, exercise, attempt.shell.read)
    await progress.begin()
    return progress


async def states(attempt: Attempt, progress: Progress, *scripts: str) -> dict[str, str]:
    assert await attempt.type([" && ".join(scripts)]) == []
    await attempt.cluster.run_for(90)
    results = await progress.results()
    return {each.say: "undecided" if each.undecided else "holds" if each.holds else "missed" for each in results}


async def check(directory: Path, expected: dict[str, str], *scripts: str) -> None:
    exercise = exercise_with(directory, expected)
    async with attempt_at(exercise, None, {}) as attempt:
        assert await states(attempt, await student(attempt, exercise), *scripts) == expected


async def test_a_doubt_concerns_only_the_goals_about_the_result_of_its_job(tmp_path: Path) -> None:
    pods = "get: pods, selector: app=report"
    image = "'spec.template.spec.containers[0].image'"
    exit_code = "'status.containerStatuses[0].state.terminated.exitCode'"
    expected = {
        f"now: {JOB_SUCCEEDED}": "undecided",
        f"eventually: {JOB_SUCCEEDED}": "undecided",
        "now: {get: job/report, where: {'status.conditions[Complete].status': 'True'}}": "undecided",
        "now: {get: job/report, where: {status.failed: 1}}": "undecided",
        "never: {get: job/report, where: {status.failed: 1}}": "undecided",
        "now: {get: job/other, where: {status.succeeded: {get: job/report, field: status.succeeded}}}": "undecided",
        "now: {get: jobs, where: {status.succeeded: 1}, count: 2}": "undecided",
        f"now: {{{pods}, where: {{status.phase: Succeeded}}}}": "undecided",
        f"now: {{{pods}, where: {{{exit_code}: 1}}}}": "undecided",
        "command: {run: kubectl logs job/report, prints: done}": "undecided",
        "command: {run: kubectl logs -l app=report --tail 1 | grep done}": "undecided",
        "command: {run: kubectl wait --for condition=complete job report}": "undecided",
        "command: {run: kubectl get job/report -o json, where: {status.succeeded: 1}}": "undecided",
        "file: {path: count.txt, contains: {get: job/report, field: status.succeeded}}": "undecided",
        "command: {run: kubectl get job report -o yaml | grep Complete}": "undecided",
        "command: {run: kubectl get pods -l app=report | grep Error}": "undecided",
        "command: {run: kubectl get job report, prints: 1/1}": "undecided",
        "now: {get: job/report}": "holds",
        "command: {run: kubectl get job report}": "holds",
        "command: {run: 'kubectl get job report -o jsonpath={.spec.backoffLimit} | grep 0'}": "holds",
        f"now: {{get: job/report, where: {{{image}: 'node:22'}}}}": "holds",
        "now: {get: job/report, where: {anyOf: [{status.succeeded: 1}, {spec.backoffLimit: 0}]}}": "holds",
        "now: {get: job/other, where: {status.succeeded: 1}}": "holds",
        "now: {get: jobs, where: {status.succeeded: 1}}": "holds",
        f"now: {{{pods}, where: {{status.qosClass: BestEffort}}}}": "holds",
        "command: {run: kubectl logs job/other}": "holds",
        "command: {run: kubectl get job/report -o json, where: {spec.backoffLimit: 0}}": "holds",
        "file: {path: count.txt, contains: {get: job/other, field: status.succeeded}}": "holds",
        "access: {as: ana, verb: get, resource: jobs, allowed: false}": "holds",
        "now: {get: job/report, where: {status.succeeded: 1, spec.backoffLimit: 3}}": "missed",
        "now: {get: job/report, where: {status.succeeded: 2}}": "missed",
        "now: {get: jobs, where: {status.succeeded: 1}, count: 3}": "missed",
        "command: {run: kubectl logs deployment/report}": "missed",
        "command: {run: kubectl logs -n kube-system job/report}": "missed",
        "file: {path: absent.txt, contains: {get: job/report, field: status.succeeded}}": "missed",
    }
    await check(tmp_path, expected, job("report", UNKNOWN), job("other", SUCCEEDS), "echo 1 > count.txt")


async def test_another_containers_failure_is_undecided_only_if_it_may_need_the_programs_files(tmp_path: Path) -> None:
    reader = FAILS | SHARED | {"name": "reader", "command": ["cat", "/shared/data"]}
    expected = {
        "now: {get: job/apart, where: {status.succeeded: 1}}": "missed",
        "now: {get: job/together, where: {status.succeeded: 1}}": "undecided",
    }
    await check(tmp_path, expected, job("apart", reader, init=UNKNOWN), job("together", reader, init=UNKNOWN | SHARED))


async def test_an_init_container_concerns_the_status_of_all_owners_of_its_pod(tmp_path: Path) -> None:
    files = {
        "name": "web",
        "image": "nginx",
        "volumeMounts": [{"name": "shared", "mountPath": "/usr/share/nginx/html"}],
    }
    expected = {
        "now: {get: deployment/web, where: {status.availableReplicas: 1}}": "undecided",
        "now: {get: deployment/web, where: {status.readyReplicas: {field: spec.replicas}}}": "undecided",
        "command: {run: kubectl rollout status deployment/web}": "undecided",
        "request: {from: node-1, to: site}": "undecided",
        "command: {run: kubectl exec deployment/site -- cat /usr/share/nginx/html/index.html}": "undecided",
        "now: {get: deployment/web, where: {status.replicas: 1}}": "holds",
        "request: {from: node-1, to: web}": "undecided",
        "command: {run: kubectl exec deployment/web -- true}": "holds",
        "now: {get: deployment/web, where: {status.availableReplicas: 2}}": "missed",
        "request: {from: node-1, to: 'web:81'}": "missed",
    }
    deployments = (server("Deployment", "web", UNKNOWN), server("Deployment", "site", UNKNOWN | SHARED, files))
    await check(tmp_path, expected, *deployments, "kubectl expose deployment web site --port 80")


@pytest.mark.parametrize(("container", "state"), [(SUCCEEDS, "holds"), (FAILS, "missed")])
async def test_a_job_of_the_same_name_does_not_inherit_the_doubt(tmp_path: Path, container: dict, state: str) -> None:
    exercise = exercise_with(tmp_path, [f"now: {JOB_SUCCEEDED}", f"eventually: {JOB_SUCCEEDED}"])
    async with attempt_at(exercise, None, {}) as attempt:
        progress = await student(attempt, exercise)
        assert [*(await states(attempt, progress, job("report", UNKNOWN))).values()] == ["undecided"] * 2
        assert [*(await states(attempt, progress, "kubectl delete pods --all")).values()] == ["undecided"] * 2
        assert [*(await states(attempt, progress, "kubectl delete job report")).values()] == ["missed", "undecided"]
        assert [*(await states(attempt, progress, job("report", container))).values()] == [state] * 2


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "CronJob"])
async def test_a_new_template_ends_the_doubt(tmp_path: Path, kind: str) -> None:
    def workload(container: dict) -> str:
        if kind != "CronJob":
            return server(kind, "web", container)
        return apply(kind, "web", schedule="* * * * *", jobTemplate={"spec": {"template": template("web", container)}})

    where = "status.lastSuccessfulTime: {exists: true}" if kind == "CronJob" else "status.readyReplicas: 1"
    goal = f"now: {{get: {kind.lower()}/web, where: {{{where}}}}}"
    exercise = exercise_with(tmp_path, [goal])
    async with attempt_at(exercise, None, {}) as attempt:
        progress = await student(attempt, exercise)
        assert await states(attempt, progress, workload(UNKNOWN)) == {goal: "undecided"}
        assert await states(attempt, progress, workload(SUCCEEDS)) == {goal: "holds"}


async def test_a_behavior_ends_the_doubt(tmp_path: Path) -> None:
    goal = f"now: {JOB_SUCCEEDED}"
    exercise = exercise_with(tmp_path, [goal])
    async with attempt_at(exercise, None, {}) as attempt:
        progress = await student(attempt, exercise)
        assert await states(attempt, progress, job("report", UNKNOWN, annotations=BEHAVIOR)) == {goal: "holds"}


async def test_a_restart_keeps_the_doubt_about_a_job_whose_pod_is_gone(tmp_path: Path) -> None:
    exercise = exercise_with(tmp_path, [f"now: {JOB_SUCCEEDED}"])
    async with attempt_at(exercise, None, {}) as attempt:
        progress = await student(attempt, exercise)
        await states(attempt, progress, job("report", UNKNOWN), "sleep 60", "kubectl delete pods --all")
        history = {key: GoalHistory(*json.loads(json.dumps(each))) for key, each in progress.history().items()}
        (result,) = await Progress(attempt.cluster, exercise).begin(history, progress.unknown_results())
        assert (result.undecided, result.remedy) == (True, STUDENTS_REMEDY)


async def test_an_undecided_goal_does_not_skip_the_durability_check_of_the_others(tmp_path: Path) -> None:
    goals = [f"now: {JOB_SUCCEEDED}", "command: {run: kubectl exec deployment/web -- cat /tmp/fix}"]
    exercise = exercise_with(tmp_path, goals, "question: Run it., checkDurability: true")
    async with attempt_at(exercise, None, {}) as attempt:
        fix = "kubectl exec deployment/web -- touch /tmp/fix"
        assert await attempt.type([job("report", UNKNOWN), "kubectl create deployment web --image=nginx", fix]) == []
        assert [(each.undecided, each.temporary) for each in await attempt.missed()] == [(True, False), (False, True)]


def test_the_points_of_given_goals_are_undecided_while_no_other_goal_is_reached() -> None:
    given = Result("Kept", holds=True, given=True, points=2)
    undecided = Result("Runs", holds=False, undecided=True, points=3)
    missed = Result("Missed", holds=False)
    assert (points_of([given, undecided, missed]), undecided_points_of([given, undecided, missed])) == (0, 5)
    reached = [given, undecided, Result("Reached", holds=True)]
    assert (points_of(reached), undecided_points_of(reached)) == (3, 3)
