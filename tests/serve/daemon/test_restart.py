"""What a profile's cluster still has after `kubesim stop` and `start`."""

import asyncio
import io
import shutil
from datetime import timedelta

import msgspec
import pytest

from kubesim.api.errors import ConflictError, ServiceUnavailableError
from kubesim.cli.cluster.start import with_new_defaults
from kubesim.cli.in_tab import attempt
from kubesim.defaults import STORAGE_ADDONS
from kubesim.lessons.course import file_of
from kubesim.lessons.exercise import exercises, load_exercise
from kubesim.lessons.exercise.files import resolve_values, write_given_files
from kubesim.lessons.exercise.goal_shell import run_within
from kubesim.lessons.exercise.trial import COMMAND_SECONDS, PATIENCE_SECONDS, solve
from kubesim.serve.checkpoint.faults import active_faults
from kubesim.serve.courses.course import settings_for
from kubesim.serve.courses.exercise_cluster import settings_of
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Settings
from kubesim.sim import Mode, run
from kubesim.sim.clock import wall_now
from kubesim.site.browser.terminal import Workspace
from kubesim.system.processes import Signal
from tests.serve.daemon.service import Running, serve
from tests.stored import unpack_state

STEPS = [
    *(f"exercise/{name}" for name in exercises()),
    *(f"practice/{path.stem}" for path in sorted(file_of("practice/pod").parent.glob("*.yaml"))),
]
PLAIN = with_new_defaults(Settings(nodes=("node-1", "node-2")))
MINIKUBE = with_new_defaults(Settings(nodes=("minikube", "minikube-m02"), minikube_node="minikube"))
VOLUMES = """kubectl apply -f - <<END
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
 spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: app}, spec: {
  containers: [{name: app, image: nginx, volumeMounts: [
    {name: a, mountPath: /claim}, {name: b, mountPath: /host}, {name: c, mountPath: /empty}]}],
  volumes: [{name: a, persistentVolumeClaim: {claimName: data}}, {name: b, hostPath: {path: /data}},
    {name: c, emptyDir: {}}]}}
END
sleep 60
kubectl exec app -- sh -c 'for name in claim host empty; do echo $name > /$name/note; done'
"""
SLOW_START = """
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: slow}
spec:
  title: A slow start
  question: Create the ConfigMap done.
  because: It exists.
  solution: [create configmap done]
  hints: [Use kubectl.]
  until: 120s
  steps:
    - registry: {down: example.com}
    - kubectl: >-
        run web --image=nginx --override-type=strategic --overrides='{"spec": {"containers": [
        {"name": "web", "readinessProbe": {"tcpSocket": {"port": 80}, "initialDelaySeconds": 80}}]}}'
  expect:
    - {say: ready, always: {get: pod/web, where: {"status.conditions[Ready].status": "True"}}}
    - {say: created, eventually: {get: configmap/done}}
    - {say: no secret, never: {get: secret/forbidden}}
"""


def begin(profile, path):
    exercise = load_exercise(path)
    profile.save_exercise(settings_of(exercise, profile.folder))
    profile.begin_exercise()
    write_given_files(exercise.spec.gives, profile.folder)
    return exercise


def try_lesson(profile, name, seconds):
    settings = settings_for(f"lesson/{name}", Settings())
    profile.save_exercise(msgspec.structs.replace(settings, scenario_seconds=seconds))
    profile.begin_exercise()


def output_of(profile, script):
    return serve(profile, lambda running: running.type(script))


async def stopped_components(running):
    return [each["name"] for each in (await running.ask("GET status"))["components"] if each["state"] != "running"]


async def apply_solution(running, exercise):
    cluster = running.cluster
    home = await running.shell()
    loop = cluster.sim.loop

    async def ask(method, path, body):
        answer = await running.ask(f"{method} {path}", **body)
        if loop.mode is not Mode.PAUSED:
            loop.virtual()
        return answer

    workspace = Workspace(cluster, ask, lambda _: None, [], exercise.spec.gives)
    workspace.command_line = attempt  # It runs `kubesim` without a process.
    shell = workspace.shell
    assert await solve(cluster, exercise) == []
    for name, parts in exercise.spec.files.items():
        shell.write(name, "\n".join(resolve_values(parts, cluster.observer.latest)))
    for script in exercise.spec.scripts:
        await run_within(shell, script, 900)
        if loop.mode is not Mode.PAUSED:
            await cluster.run_for(COMMAND_SECONDS)
    home.restore(shell.save())
    await cluster.run_for(PATIENCE_SECONDS)


@pytest.mark.parametrize("step", STEPS)
def test_a_restart_keeps_the_verdicts_before_and_after_the_solution(profile, step):
    exercise = begin(profile, file_of(step))

    async def assert_same(running, before):
        assert await running.verdicts() == before
        await running.cluster.run_for(60)
        assert await running.verdicts() == before

    async def wait(running):
        await running.cluster.run_for(60)
        return await running.verdicts()

    async def check_and_solve(running):
        await assert_same(running, untouched)
        if not exercise.spec.needs:
            await apply_solution(running, exercise)
        return await running.verdicts()

    untouched = serve(profile, wait)
    assert not all(holds for holds, _, _ in untouched.values())
    solved = serve(profile, check_and_solve)
    assert exercise.spec.needs or all(holds for holds, _, _ in solved.values()), solved
    serve(profile, lambda running: assert_same(running, solved))


def test_a_restart_neither_decides_nor_forgets_a_goal_about_the_history(profile, tmp_path):
    (path := tmp_path / "exercise.yaml").write_text(SLOW_START)
    begin(profile, path)
    output_of(
        profile, "kubectl create cm done; kubectl create secret generic forbidden; kubectl delete cm,secret --all"
    )
    expected = {"ready": (True, False, True), "created": (True, False, False), "no secret": (False, True, True)}
    assert serve(profile, Running.verdicts) == expected
    assert profile.settings().registry_changes == ({"down": "example.com"},)


def test_the_containers_of_a_course_continue_and_its_clock_does_not_advance_overnight(profile, monkeypatch):
    begin(profile, file_of("exercise/file-that-stays-as-it-was"))
    start = """kubectl create job slow --image=busybox -- sleep 200
        kubectl run client --restart=Never --image=busybox -- sh -c 'until wget -qO- later; do sleep 20; done'
        kubectl exec reader -- sh -c 'curl -s board/earlier; echo mine > /tmp/note'; sleep 100"""
    output_of(profile, start)
    tomorrow = wall_now() + timedelta(days=1)
    monkeypatch.setattr("kubesim.serve.daemon.serve.wall_now", lambda: tomorrow)
    script = """phases() { kubectl get pods -o 'jsonpath={.items[*].status.phase} '; }
        kubectl exec reader -- sh -c 'cat /tmp/note; curl -s board; echo'
        kubectl logs deploy/board | grep -c 'GET /earlier.* 404 '
        phases; kubectl run later --image=nginx --port=80 --expose > /dev/null; sleep 90; phases
        kubectl get pods -o 'jsonpath={..restartCount} '
        kubectl get pods -o 'jsonpath={..podIP}' | xargs -n 1 | sort -u | wc -l"""
    assert " ".join(output_of(profile, script).split()) == (
        "mine The lift is broken 1 Running Running Running Running Running Succeeded Running Running Succeeded "
        "0 0 0 0 0 5"
    )


def test_a_script_that_starts_again_neither_fails_on_its_own_files_nor_overwrites_them(profile):
    profile.save_exercise(Settings(nodes=("node-1",)))
    profile.begin_exercise()
    start = """script='echo begin && mkdir /www && echo first > /www/page && echo done'
        kubectl run live --restart=Never --image=busybox -- sh -c "$script && httpd -f -h /www"
        kubectl run lazy --restart=Never --image=busybox -- sh -c "$script && sleep 999"; sleep 10
        for pod in live lazy; do kubectl exec $pod -- sh -c 'echo edited > /www/page'; done
        ! kubectl exec lazy -- chown 99999999999999999999 /www  # A checkpoint could not store this ID."""
    output_of(profile, start)
    script = "kubectl exec live -- wget -qO- localhost/page; kubectl exec lazy -- cat /www/page; kubectl logs lazy"
    assert output_of(profile, script).split() == ["edited", "edited", "begin", "done"]


def test_the_addons_of_a_lesson_run_after_a_restart_unless_they_were_disabled(profile):
    try_lesson(profile, "load-balancer", 1)

    async def disable(running):
        enabled = list(running.cluster.enabled_addons)
        await running.ask("POST addons/metallb/disable")
        return enabled

    output_of(profile, "true")
    assert serve(profile, disable) == [*STORAGE_ADDONS, "metallb"]
    assert serve(profile, disable) == list(STORAGE_ADDONS)


def test_the_port_is_closed_if_a_lesson_is_taken_over_while_its_api_server_is_stopped(profile):
    try_lesson(profile, "apiserver-down", 31)

    async def connect(running):
        running.cluster.sim.loop.pace(1)
        await running.cluster.run_for(0.01)
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection("127.0.0.1", profile.settings().port)

    serve(profile, connect)


def test_files_images_logs_and_changes_to_addons_are_kept(profile):
    profile.save(PLAIN)

    async def change(running):
        await running.ask("POST images", name="shop:dev")
        await running.ask("POST addons/ingress/enable")
        await running.type(f"""set -e
            kubectl scale -n ingress-nginx deployment/ingress-nginx-controller --replicas=2
            kubectl create job computed --image=busybox -- echo computed
            kubectl create job recorded --image=busybox -- sh -c 'nslookup nowhere > /dev/null; echo recorded'
            kubesim ssh node-2 'echo node > /opt/note; rm /etc/hostname; dd if=/dev/zero of=/opt/big bs=1M count=100'
            echo home > note; touch "$(printf '\\377')"
            {VOLUMES}
            kubectl delete storageclass standard""")
        await running.ask("POST components/scheduler/stop")

    serve(profile, change)
    settings = profile.settings()
    profile.save(msgspec.structs.replace(settings, addons=(*settings.addons, "metrics-server")))
    script = """
        kubectl exec app -- cat /claim/note /host/note /empty/note; cat note
        kubesim ssh node-2 'cat /opt/note /etc/hostname; stat -c %s /opt/big'
        kubectl logs job/computed; kubectl logs job/recorded
        kubectl get -n ingress-nginx deployment -o 'jsonpath={..spec.replicas} '
        kubectl get storageclass -o name; kubectl get -n kube-system service/metrics-server -o name
        kubectl run shop --image=shop:dev --image-pull-policy=Never > /dev/null; sleep 10
        kubectl get pod shop -o jsonpath={.status.phase}"""
    assert " ".join(output_of(profile, script).split()) == (
        "claim host empty home node 104857600 computed recorded 2 service/metrics-server Running"
    )


def test_a_practice_keeps_its_part_and_its_faults_even_without_a_quorum(profile):
    begin(profile, file_of("practice/quorum"))
    position = {"current": 1, "reached": 2, "answers": {"1": 0}, "ran": [0, 1], "outline": ["Stop one member"]}
    faults = [
        {"stop": "etcd/etcd-0"},
        {"crash": "etcd-1"},
        {"crash": "scheduler"},
        {"skew": "node-1", "seconds": 5},
        {"fill": "etcd-2"},
        {"lateEvents": "scheduler", "seconds": 0.5, "only": "pods"},
        {"lateEvents": "network-policy/node-1", "seconds": 1, "only": "networkpolicies"},
        {"partition": ["node-1", "control-plane"]},
        {"slow": ["apiserver", "scheduler"], "oneWay": True, "latency": 2},
        {"pause": "controller-manager"},
    ]

    async def change(running):
        await running.ask("POST exercise/position", **position)
        for fault in faults:
            await running.ask("POST fault", **fault)

    async def check(running):
        assert (await running.ask("POST exercise"))["position"] == position
        assert active_faults(running.cluster) == faults

    serve(profile, change)
    serve(profile, check)


def test_a_component_stays_stopped_until_its_manifest_is_moved_back(profile):
    profile.save(PLAIN)
    output_of(profile, "kubesim ssh node-1 'cd /etc/kubernetes/manifests; mv *scheduler.yaml *apiserver.yaml /opt'")

    async def check(running):
        assert running.notes == ["As before the restart, these components are not running: apiserver, scheduler."]
        await running.type("kubesim ssh node-1 'mv /opt/*.yaml /etc/kubernetes/manifests'; sleep 60")
        assert await stopped_components(running) == []

    serve(profile, check)


def test_after_a_crash_the_last_checkpoint_is_restored_with_a_message(profile, tmp_path, monkeypatch):
    monkeypatch.setattr("kubesim.serve.daemon.checkpoint_file.PERIOD_SECONDS_MIN", 0.01)
    profile.save(PLAIN)

    async def write_and_copy(running):
        await running.type("kubesim ssh node-1 'echo before the crash > /opt/note'")
        running.cluster.sim.loop.pace(1)
        while b"before the crash" not in profile.checkpoint_file.read_bytes():
            await running.cluster.run_for(0.02)
        shutil.copytree(profile.folder, tmp_path / "crashed", ignore=shutil.ignore_patterns(".*"))

    async def check(running):
        assert running.notes[-1].endswith("their latest changes may be missing.")
        assert await running.type("kubesim ssh node-1 cat /opt/note") == "before the crash"

    serve(profile, write_and_copy)
    profile.remove()
    shutil.move(tmp_path / "crashed", profile.folder)
    serve(profile, check)
    profile.checkpoint_file.write_bytes(b"damaged")
    with pytest.raises(ServiceError, match="remove it to start with empty volumes"):
        serve(profile, check)


def test_the_control_plane_stops_with_minikubes_first_node_and_other_pods_keep_serving(profile):
    profile.save(MINIKUBE)

    async def stop_and_start(running):
        await running.type("""kubectl run web --image=nginx --overrides='{"spec": {"nodeName": "minikube-m02"}}'
            kubectl expose pod web --port=80 --cluster-ip=10.96.0.80; sleep 30""")
        assert "kubectl cannot connect" in (await running.ask("POST nodes/minikube/stop"))["note"]
        assert await stopped_components(running) == ["etcd-0", "apiserver", "controller-manager", "scheduler"]
        script = "sleep 400; ! kubectl get pods && kubesim ssh minikube-m02 curl -s 10.96.0.80"
        assert "Welcome to nginx" in await running.type(script)
        for command in ("POST components/apiserver/start", "DELETE nodes/minikube"):
            with pytest.raises(ConflictError):
                await running.ask(command)
        for command in ("POST addons/ingress/enable", "DELETE nodes/minikube-m02"):
            with pytest.raises(ServiceUnavailableError, match="needs the API server"):
                await running.ask(command)
        assert len(running.cluster.nodes) == 2
        await running.ask("POST nodes/minikube/start")
        await running.type("sleep 5; kubectl create deployment new --image=nginx; kubectl rollout status deploy/new")
        assert await running.type("kubectl get pod web -o jsonpath={..restartCount}") == "0"
        await running.ask("POST fault", crash="minikube")
        assert "apiserver" in await stopped_components(running)

    serve(profile, stop_and_start)
    assert serve(profile, stopped_components) == []
    assert profile.settings().off == ()


def test_stopping_the_first_node_of_another_cluster_says_that_the_control_plane_is_separate(profile):
    profile.save(PLAIN)

    async def stop(running):
        assert "runs separately" in (await running.ask("POST nodes/node-1/stop"))["note"]
        assert await stopped_components(running) == []
        await running.ask("DELETE nodes/node-1")
        assert "note" not in await running.ask("POST nodes/node-2/stop")  # It has no Pods of the control plane.

    serve(profile, stop)


def test_why_does_not_date_an_earlier_fault_at_the_restart(profile):
    begin(profile, file_of("exercise/node-that-fell-silent"))

    async def cause(running):
        return (await running.ask("POST why"))["problems"][0]["cause"]

    assert "before the cluster" not in serve(profile, cause)
    fault, heartbeat = serve(profile, cause).split(". ")
    assert fault == "The kubelet of node-2 was stopped before the cluster was restarted"
    assert " min" in heartbeat


def test_why_and_a_saved_scenario_name_a_node_that_has_stayed_off(profile):
    async def power_off(running):
        await running.type("kubectl create deployment web --image=nginx --replicas=2; sleep 20")
        await running.ask("POST nodes/node-2/stop")

    async def check(running):
        [problem] = (await running.ask("POST why"))["problems"]
        assert problem["cause"].startswith("Node node-2 was stopped before the cluster was restarted.")
        assert "stop: node-2" in (await running.ask("POST scenario"))["files"]["scenario.yaml"]

    profile.save(PLAIN)
    serve(profile, power_off)
    serve(profile, check)


def test_an_interrupted_first_start_stores_no_cluster(profile):
    """The next start would restore it without the exercise's fault."""
    begin(profile, file_of("exercise/node-that-fell-silent"))
    running = Running(profile, profile.settings(), lambda _: running._end(Signal.SIGTERM), io.StringIO())
    assert run(running.run) == Signal.SIGTERM
    assert not profile.has_state()


def test_a_failed_start_discards_only_a_new_cluster(profile, tmp_path):
    profile.save(Settings(nodes=(), audit_log=str(tmp_path)))
    with pytest.raises(ServiceError, match="audit log"):
        serve(profile, stopped_components)
    assert not profile.has_state()
    unpack_state("0.4.0/profile.tar.gz", profile.folder, tmp_path)
    profile.save(msgspec.structs.replace(profile.settings(), audit_log=str(tmp_path)))
    with pytest.raises(ServiceError, match="audit log"):
        serve(profile, stopped_components)
    assert profile.has_state()


def test_a_cluster_starts_although_it_denies_a_new_addon_and_anonymous_requests(profile):
    async def deny(running):
        await running.type("""set -e; kubectl create quota none -n kube-system --hard=services=0
            kubectl patch clusterrolebinding system:public-info-viewer -p '{"subjects": [],
              "metadata": {"annotations": {"rbac.authorization.kubernetes.io/autoupdate": "false"}}}'""")
        profile.save(msgspec.structs.replace(profile.settings(), kubeconfig="of a second start"))
        await running.ask("POST registry", down="example.com")

    async def notes(running):
        return running.notes

    profile.save(Settings(nodes=()))
    serve(profile, deny)
    assert profile.settings().kubeconfig == "of a second start"
    profile.save(msgspec.structs.replace(profile.settings(), addons=("metrics-server",)))
    [note] = serve(profile, notes)
    assert note.startswith("The addon metrics-server is incomplete")
