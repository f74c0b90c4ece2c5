"""The goals `unchanged`, `isolated` and `permissions` reject every shortcut of their kind, and name it."""

from pathlib import Path

import pytest

from kubesim.lessons.exercise import Progress, Result, load_exercise
from kubesim.lessons.exercise.initial_state import InitialState
from kubesim.lessons.exercise.trial import Attempt, attempt_at
from kubesim.lessons.exercise.unchanged import first_difference
from kubesim.scenario import ScenarioError

TEXT = """\
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: mine}
spec:
  title: Shortcuts
  question: Change nothing else.
  cluster: {nodes: 2}
  until: 15s
  steps:
    - kubectl:
        - create deployment web --image=nginx
        - create service nodeport web --tcp=80
        - run db --image=nginx --labels=app=db
        - run api --image=nginx --labels=app=api,tier=back
        - create secret generic key --from-literal=key=hidden
        - create serviceaccount bot
  expect: [GOALS]
  hints: [Look.]
  solution: [create configmap note]
  because: It is so.
"""


def exercise_with(directory: Path, *goals: str):
    file = directory / "exercise.yaml"
    file.write_text(TEXT.replace("GOALS", ", ".join(f"{{say: A goal, {goal}}}" for goal in goals)))
    return load_exercise(file)


async def after(attempt: Attempt, script: str) -> list[Result]:
    assert await attempt.type([script]) == []
    await attempt.cluster.run_for(2)
    results = await attempt.progress.results()
    assert all(each.holds != bool(each.seen) for each in results)
    return results


async def test_unchanged_accepts_identical_replacements_and_excepted_fields(tmp_path: Path) -> None:
    goal = (
        "unchanged: [{get: deployments, except: 'spec.template.spec.containers[*].resources'}, {get: service/web},"
        " {get: pod/db}, {get: nodes}, {get: pod/api, only: 'spec.containers[0].image'}]"
    )
    scripts = (
        "kubectl delete deployment/web service/web pod/db && kubectl create deployment web --image=nginx"
        " && kubectl create service nodeport web --tcp=80 --save-config && kubectl run db --image=nginx -l app=db",
        "kubectl rollout restart deployment/web && kubectl set resources deployment/web --limits=cpu=1",
        "kubectl label pod api new=label && kubectl create deployment other --image=nginx",
    )
    async with attempt_at(exercise_with(tmp_path, goal), None, {}) as attempt:
        for script in scripts:
            assert (await after(attempt, script))[0].seen == "", script


async def test_unchanged_names_the_field_and_holds_again_after_the_change_is_undone(tmp_path: Path) -> None:
    goal = "unchanged: [{get: deployment/web}, {get: nodes}, {get: secret/key}]"
    rows = (
        (
            "kubectl set image deployment/web nginx=httpd",
            "deployment/web differs in spec.template.spec.containers[nginx].image, which was nginx",
            "kubectl rollout undo deployment/web",
        ),
        (
            "kubectl taint node node-2 gpu:PreferNoSchedule",
            "node/node-2 differs in spec.taints[gpu], which was not set",
            "kubectl taint node node-2 gpu-",
        ),
        (
            "kubectl label node node-1 example.com/disk=ssd",
            "node/node-1 differs in metadata.labels[example.com/disk], which was not set",
            "kubectl label node node-1 example.com/disk-",
        ),
        (
            "kubectl patch secret key -p 'stringData: {key: other}'",
            "secret/key differs in data.key",
            "kubectl patch secret key -p 'stringData: {key: hidden}'",
        ),
        (
            "kubectl delete secret key",
            "secret/key is deleted",
            "kubectl create secret generic key --from-literal=key=hidden",
        ),
    )
    exercise = exercise_with(tmp_path, goal, "unchanged: {get: secret/key, throughout: true}")
    async with attempt_at(exercise, None, {}) as attempt:
        for change, message, undo in rows:
            assert (await after(attempt, change))[0].seen == message
            now, throughout = await after(attempt, undo)
            assert now.holds, undo
        assert (throughout.lost, throughout.seen) == (True, "secret/key differed in data.key")


async def test_a_stored_initial_state_is_used_and_a_missing_one_is_taken_from_the_cluster(tmp_path: Path) -> None:
    exercise = exercise_with(tmp_path, "unchanged: {get: deployment/web}", "permissions: {}")
    async with attempt_at(exercise, None, {}) as attempt:
        stored = attempt.progress.initial.encode()

        async def restarted(content: bytes) -> list[bool]:
            progress = Progress(attempt.cluster, exercise, initial=InitialState.decode(content))
            return [each.holds for each in await progress.begin()]

        assert await restarted(stored) == [True, True]
        await after(
            attempt, "kubectl scale deploy/web --replicas=0; kubectl create rolebinding a --clusterrole=view --user=a"
        )
        assert await restarted(stored) == [False, False]
        assert await restarted(b"") == [True, True]


async def test_a_misspelt_name_or_selector_is_named_when_an_exercise_is_tested(tmp_path: Path) -> None:
    goals = {
        "unchanged: {get: pod/bd}": "pod/bd did not exist when the exercise began",
        "unchanged: {get: pods, selector: app=bd}": (
            "there were no pods labeled app=bd in the namespace default when the exercise began"
        ),
        "isolated: {selector: app=bd}": "there is no Pod labeled app=bd in the namespace default",
        "permissions: {as: jane, role: veiw, exactly: true}": (
            'there was no ClusterRole "veiw" with rules when the exercise began'
        ),
        "now: {get: pod/bd}, otherwise: it is missing": "it is missing",
        "command: {run: logs job/export}": 'the command\'s output says "bash: line 1: logs: command not found"',
        "now: {get: pod/db, where: {'metadata.labels[a.io/b]': c}}": "metadata.labels[a.io/b]: nothing",
        "command: {run: echo yes, prints: yes}": (
            'the command\'s output says "yes"; YAML reads the value of `prints` as a boolean, so put it in quotes'
        ),
        "command: {run: echo in winter, prints: winter}": (
            'the command\'s output says "in winter"; '
            "`prints: TEXT` must equal the whole output, and `prints: {contains: TEXT}` a part of it"
        ),
    }
    async with attempt_at(exercise_with(tmp_path, *goals), None, {}) as attempt:
        problems = await attempt.unsolved([1])
    assert [each.partition(": not solved: A goal: ")[2] for each in problems] == list(goals.values())


def test_an_unknown_field_of_a_goal_lists_the_valid_ones(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match=r"no such field; valid fields: run, succeeds, prints, where$"):
        exercise_with(tmp_path, "command: {run: date, contains: winter}")


def policy(spec: str) -> str:
    head = "apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: db}"
    return f"echo '{{{head}, spec: {{podSelector: {{matchLabels: {{app: db}}}}, {spec}}}}}' | kubectl apply -f -"


API = "{podSelector: {matchLabels: {app: api}}}"
CLIENTS = {
    API: "",
    "{podSelector: {matchLabels: {tier: back}},"
    " namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: default}}}": "",
    "{podSelector: {matchExpressions: [{key: app, operator: In, values: [api, cron]}]}}": (
        "a new Pod labeled app=cron in the namespace default"
    ),
    "{podSelector: {matchExpressions: [{key: tier, operator: Exists}]}}": (
        "a new Pod labeled tier=other in the namespace default"
    ),
    "{podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [web]}]}}": (
        "a new Pod in the namespace default"
    ),
    "{podSelector: {matchLabels: {app: api}}, namespaceSelector: {}}": (
        "a new Pod labeled app=api in the namespace kube-node-lease"
    ),
    "{namespaceSelector: {matchLabels: {team: qa}}}": "a new Pod in a new namespace labeled team=qa",
    "{ipBlock: {cidr: 172.16.0.0/16, except: [172.16.0.0/24, 172.16.255.0/24]}}": "the address 172.16.1.0",
}


async def test_isolated_names_the_client_and_the_port_that_a_policy_admits(tmp_path: Path) -> None:
    exercise = exercise_with(tmp_path, "isolated: {pod: db, except: [{pod: api, ports: [80]}]}")
    async with attempt_at(exercise, None, {}) as attempt:

        async def breach(rule: str) -> str:
            return (await after(attempt, policy(f"ingress: [{{{rule}}}]")))[0].seen

        assert not (await attempt.progress.results())[0].holds
        for peer, client in CLIENTS.items():
            assert await breach(f"from: [{peer}], ports: [{{port: 80}}]") == (
                client and f"{client} can connect on TCP port 80"
            )
        assert await breach(f"from: [{API}]") == "the Pod default/api can connect on TCP port 81"
        assert "UDP port 53" in await breach(f"from: [{API}], ports: [{{port: 80}}, {{port: 53, protocol: UDP}}]")
        assert (await after(attempt, "kubectl delete pod db"))[0].seen == "there is no Pod db in the namespace default"


async def test_isolated_checks_destinations_for_egress(tmp_path: Path) -> None:
    goal = "isolated: {pod: db, direction: Egress, except: [{pod: api}, {namespace: '*', ports: [53]}]}"
    rules = f"{{to: [{API}]}}, {{ports: [{{port: 53, protocol: UDP}}]}}"
    async with attempt_at(exercise_with(tmp_path, goal), None, {}) as attempt:
        assert (await after(attempt, policy(f"egress: [{rules}]")))[0].holds
        (result,) = await after(attempt, policy(f"egress: [{rules}, {{ports: [{{port: 443}}]}}]"))
        assert result.seen.startswith("the Pod default/web-")
        assert result.seen.endswith("can be reached on TCP port 443")


async def test_permissions_names_who_has_gained_or_lacks_a_permission(tmp_path: Path) -> None:
    goal = "permissions: {as: 'system:serviceaccount:default:bot', role: view"
    bind = "kubectl create rolebinding a --serviceaccount=default:bot"
    rows = {
        f"{bind} --clusterrole=view --serviceaccount=default:missing": 'ServiceAccount "default/missing" can',
        f"{bind} --clusterrole=view": "",
        f"kubectl create role a --verb=get,delete --resource=pods && {bind} --role=a": '"default/bot" can delete pods',
        f"{bind} --clusterrole=view --user=joe": 'User "joe" can ',
        f"{bind} --clusterrole=view --group=system:serviceaccounts": 'Group "system:serviceaccounts" can',
        f"{bind} --clusterrole=view -n kube-system": " in kube-system",
        "kubectl create clusterrolebinding a --clusterrole=view --serviceaccount=default:bot": " cluster-wide",
    }
    clean = "kubectl delete rolebinding,clusterrolebinding a --ignore-not-found"
    async with attempt_at(exercise_with(tmp_path, goal + "}", goal + ", exactly: true}"), None, {}) as attempt:
        at_most, exactly = await attempt.progress.results()
        assert at_most.holds
        assert exactly.seen.startswith("system:serviceaccount:default:bot cannot ")
        for script, message in rows.items():
            for result in await after(attempt, f"{clean}; {clean} -n kube-system; {script}"):
                assert (result.holds, message in result.seen) == (not message, True), script
        patch = '{"rules": [{"apiGroups": ["", "extensions", "apps"], "resources": ["pods"], "verbs": ["get"]}]}'
        at_most, _ = await after(attempt, f"{clean}; kubectl patch role a -p '{patch}' && {bind} --role=a")
        assert at_most.holds


async def test_messages_report_only_actual_exit_codes(tmp_path: Path) -> None:
    goal = "now: {get: pod/db, where: {'status.containerStatuses[0].state.terminated.exitCode': 0}}"
    async with attempt_at(exercise_with(tmp_path, goal), None, {}) as attempt:
        [result] = await attempt.progress.results()
        assert result.seen.endswith("exitCode: nothing")
        assert await attempt.type(["test -f a"]) == ['"test -f a" failed: exit code 1']
        assert await attempt.type(["true\nfalse"]) == ['the block that begins with "true" failed: exit code 1']


@pytest.mark.parametrize(
    ("goal", "message"),
    [
        ("unchanged: {get: deployment/web, except: spec.replicaz}", r"unchanged\.0\.except: spec.replicaz"),
        ("file: {path: a.txt, unchanged: true}", "`gives` does not provide it"),
        ("unchanged: {get: pods, only: 'spec.containers[*].image'}", "`only` does not accept"),
        ("isolated: {except: [{selector: 'a in'}]}", "selector"),
        ("permissions: {as: jane}", "must be set together"),
    ],
)
def test_an_invalid_goal_is_reported_with_its_line(tmp_path: Path, goal: str, message: str) -> None:
    with pytest.raises(ScenarioError, match=rf"line \d+.*{message}"):
        exercise_with(tmp_path, goal)


async def test_a_goal_holds_only_if_it_was_checked_and_is_met(tmp_path: Path) -> None:
    goals = {
        "access: {as: jane, verb: list, resource: pods}": True,
        "access: {as: jane, verb: get, resource: namespaces}": True,
        "access: {as: jane, verb: list, resource: namespaces}": False,
        "access: {as: jane, verb: list, resource: nodes}": False,
        "request: {from: api, to: 'pod/db:80', answered: false}": True,
        "request: {from: api, to: 'tcp://web:80', answered: false}": False,
        'command: {run: echo a, prints: "a\\n"}': True,
        "command: {run: 'kubesim ssh node-1 exit 3; echo $?', prints: '3'}": True,
        "command: {run: kubesim ssh node-1 -- true}": True,
        "command: {run: echo bot, prints: {get: serviceaccount/bot, field: metadata.name}}": True,
        "command: {run: kubectl get pod db -o yaml, where: {metadata.creationTimestamp: {newerThan: 1h}}}": True,
        "file: {path: a, contains: {get: pod/db, field: spec.enableServiceLinks}}": True,
        "file: {path: a, where: {type: {get: secret/key, field: type}}}": True,
        "isolated: {pod: db}": True,
        "isolated: {pod: side}": False,
    }
    sidecar = "{name: s, image: nginx, restartPolicy: Always, ports: [{name: admin, containerPort: 90}]}"
    script = (
        "kubectl create rolebinding a --clusterrole=cluster-admin --user=jane",
        "echo '{apiVersion: v1, kind: Pod, metadata: {name: side, labels: {app: db}}, spec: "
        f"{{initContainers: [{sidecar}], containers: [{{name: a, image: redis}}]}}}}' | kubectl apply -f -",
        policy("ingress: [{ports: [{port: admin}]}]"),
    )
    async with attempt_at(exercise_with(tmp_path, *goals), None, {"a": "{a: true, type: Opaque}"}) as attempt:
        assert await attempt.type([" && ".join(script)]) == []
        await attempt.cluster.run_for(2)
        results = await attempt.progress.results()
    assert [goal for goal, result in zip(goals, results, strict=True) if result.holds != goals[goal]] == []


@pytest.mark.parametrize(
    ("kind", "field", "old", "new", "differs"),
    [
        ("Service", "clusterIP", "10.96.0.2", "10.96.0.3", False),
        ("Service", "clusterIP", "10.96.0.2", "None", True),
        ("Pod", "containers", [{"name": "a"}, {"name": "b"}], [{"name": "b"}, {"name": "a"}], False),
        ("Pod", "initContainers", [{"name": "a"}, {"name": "b"}], [{"name": "b"}, {"name": "a"}], True),
    ],
)
def test_unchanged_ignores_only_differences_without_an_effect(kind, field, old, new, differs) -> None:
    objects = ({"metadata": {}, "spec": {field: value}} for value in (old, new))
    assert (first_difference(kind, *objects) is not None) == differs
