"""Profiles that earlier releases have stored. Never regenerate them."""

import shutil
import subprocess

import pytest

from kubesim.api.resources import EVENTS, PODS
from kubesim.serve.checkpoint.local_volumes import create_local_directories
from kubesim.serve.courses.course import is_unfinished, settings_for
from kubesim.serve.courses.progress import current_catalog, load_progress, load_stop, loaded_step
from kubesim.serve.profiles.profile import Profile
from tests.serve.daemon.service import serve
from tests.stored import STORED, unpack_state


@pytest.fixture
def course_profile(home):
    """The second exercise of a teacher's course, after the student has solved the first."""
    shutil.copytree(STORED / "0.8.0/class-11", home / "class-11")
    unpack_state("0.8.0/course-state.tar.gz", home / "state", home)
    return Profile(home / "state", "exercise")


def test_a_profile_keeps_its_default_flags_and_its_edited_metrics_server(home):
    """The user has set 20 s in the Deployment. A start reverts that if the flag differs from the checkpoint's value."""
    profile = Profile(home / "state", "minikube")
    unpack_state("0.8.0/minikube-state.tar.gz", profile.home, home)
    window = "sleep 61; kubectl get nodes.metrics.k8s.io -o jsonpath={.items[0].window}"

    async def check(running):
        assert await running.type(window) == "20s"
        await running.ask("POST addons/metrics-server/disable")
        await running.type("sleep 60")
        await running.ask("POST addons/metrics-server/enable")
        assert await running.type(window) == "1m0s"

    serve(profile, check)


def test_an_exercise_whose_directory_is_gone_starts_again_from_its_copy(home):
    """Its setup applies a manifest of the parent directory."""
    profile = Profile(home / "state", "report")
    unpack_state("0.8.0/exercise-state.tar.gz", profile.home, home)
    profile.begin_exercise()

    async def check(running):
        assert list(await running.verdicts()) == ["The Job has succeeded"]
        assert await running.type("kubectl get configmap settings -o jsonpath={.data.format}") == "csv"

    serve(profile, check)


def test_an_exercise_keeps_its_undecided_goal_and_the_code_that_was_not_run(course_profile):
    """The Pod of the Job report has been deleted. That of the Job running has skipped its code, and exits later."""

    async def check(running):
        doubts = running.cluster.sim.trace.doubts
        [goal] = (await running.ask("GET exercise"))["goals"]
        assert (goal["holds"], goal["undecided"]) == (False, True)
        assert {doubt.container for doubt in doubts} == {"report", "finished"}
        await running.cluster.run_for(300)
        assert "did not run the code in container running of Job default/running" in list(doubts)[-1].reason

    serve(course_profile, check)


def test_a_course_keeps_the_files_of_each_step(course_profile, home):
    """The student has edited notes.txt in both steps, but not task.txt, which the teacher changes here."""
    file = home / "class-11/report/exercise.yaml"
    file.write_text(file.read_text("utf-8").replace("Create a Job.", "Create two Jobs."), "utf-8")

    def files_in(step, names):
        course_profile.save_exercise(settings_for(step, course_profile.settings(), catalog))
        course_profile.begin_exercise()
        return serve(course_profile, lambda running: running.type(f"cat {names}")).splitlines()

    catalog = current_catalog(course_profile.home)
    assert files_in("exercise/node-name", "answer.txt notes.txt") == ["node-1", "Your notes", "One node"]
    assert files_in("exercise/report", "task.txt notes.txt") == ["Create two Jobs.", "Your notes", "Use node"]


def test_a_course_keeps_the_stop_at_which_the_student_has_left_a_lesson(course_profile):
    catalog = current_catalog(course_profile.home)
    progress = load_progress(course_profile.home, catalog)
    assert (progress.course, progress.at, load_stop(course_profile.home, catalog)) == ("class-11", "lesson/drain", 3)


def test_a_profile_keeps_its_rate_limits_its_chosen_durability_and_the_tag_that_a_pod_has_used(home):
    """shop:2 was loaded while a Pod ran shop:1 on the second node, so no other tag of that repository exists."""
    profile = Profile(home / "state", "minikube")
    unpack_state("0.7.0/minikube-state.tar.gz", profile.home, home)
    settings = profile.settings()
    assert (settings.rate_limits, settings.strict_images, settings.syncs_user_writes()) == (True, True, False)
    script = """kubectl cordon minikube-m02 > /dev/null
        for tag in 1 2 3; do kubectl run shop-$tag --image=shop:$tag; done > /dev/null
        sleep 60; kubectl get pods shop-1 shop-2 shop-3 -o jsonpath={..phase}"""
    assert serve(profile, lambda running: running.type(script)) == "Running Running Pending"


def test_a_profile_gets_the_bootstrap_objects_and_rules_that_its_release_lacked(home):
    profile = Profile(home / "state", "minikube")
    unpack_state("0.7.0/minikube-state.tar.gz", profile.home, home)
    script = """kubectl get apiservice v1.storagemigration.k8s.io -o name
        kubectl auth can-i list clustertrustbundles -A --as system:serviceaccount:default:default
        kubectl auth can-i get leases -n kube-node-lease --as system:serviceaccount:kube-system:node-controller"""
    output = serve(profile, lambda running: running.type(script))
    assert output.split() == ["apiservice.apiregistration.k8s.io/v1.storagemigration.k8s.io", "yes", "yes"]


def test_a_stopped_exercise_stays_solved_and_keeps_its_late_watch_and_the_calls_of_its_container(home):
    shutil.copytree(STORED / "0.7.0/class-10", home / "class-10")
    profile = Profile(home / "state", "exercise")
    unpack_state("0.7.0/exercise-state.tar.gz", profile.home, home)
    assert not is_unfinished(profile)
    assert not profile.settings().exercise_may_run_python
    request = "kubectl exec client -- wget -qO- http://api"

    async def check(running):
        assert running.cluster.sim.network.latencies.seconds == {("scheduler", "pods"): 5}
        assert await running.type(request) == "api"
        await running.type("kubectl scale deployment/db --replicas=0; sleep 30")
        assert "502 Bad Gateway" in await running.type(f"! {request} 2>&1")

    serve(profile, check)


def test_a_profile_of_the_minikube_environment_keeps_its_node_its_pod_and_its_node_port(home):
    profile = Profile(home / "state", "minikube")
    unpack_state("0.6.0/minikube-state.tar.gz", profile.home, home)

    async def check(running):
        await running.cluster.run_for(60)
        assert await running.type("kubectl get node minikube -o jsonpath={.status.capacity.cpu}") == "4"
        pods = await running.type("kubectl get pods -n default --no-headers")
        assert pods.split()[:3] == ["web-7887448d46-5lks9", "1/1", "Running"]
        [port] = (await running.ask("GET node-ports"))["ports"]
        assert port["nodePort"] == 32547

    serve(profile, check)


def test_an_open_terminal_of_the_minikube_environment_keeps_working(home):
    """terminal.sh is the output of `kubesim minikube-env`. Its PATH has only the stored scripts."""
    unpack_state("0.6.0/minikube-state.tar.gz", home / "state", home)
    script = """. state/terminal.sh
        kubectl config view --minify -o 'jsonpath={..namespace}{"\\n"}'
        minikube status > /dev/null; echo "$?"
        minikube delete > /dev/null; kubectl config get-contexts -o name
        eval "$(kubesim minikube-env --unset --shell sh)"; echo "$KUBECONFIG $PATH"
    """
    command = ["/bin/sh", "-c", script]
    done = subprocess.run(command, cwd=home, env={"HOME": str(home)}, capture_output=True, text=True, check=False)
    assert done.stdout.splitlines() == ["kube-system", "7", f"{home}/.kube/config {home}/bin"], done.stderr
    assert not (home / "state/minikube").exists()


def test_a_profile_keeps_the_pods_of_kube_proxy_and_the_complete_manifests_of_its_control_plane(profile, home):
    unpack_state("0.5.0/profile.tar.gz", profile.folder, home)

    async def check(running):
        await running.cluster.run_for(60)
        pods = await running.type("kubectl get pods -n kube-system -l k8s-app=kube-proxy --no-headers")
        assert [line.split()[:3] for line in pods.splitlines()] == [
            ["kube-proxy-jxmq8", "1/1", "Running"],
            ["kube-proxy-qq9lx", "1/1", "Running"],
        ]
        manifest = await running.type("kubesim ssh node-1 cat /etc/kubernetes/manifests/kube-scheduler.yaml")
        assert "--kubeconfig=/etc/kubernetes/scheduler.conf" in manifest
        assert "livenessProbe:" in manifest
        await running.ask("POST components/kube-proxy/stop", node="node-2")
        assert not running.cluster.pod_network.proxy_process("node-2").is_running
        await running.type("kubectl delete pods -n kube-system -l k8s-app=kube-proxy; sleep 30")
        assert running.cluster.pod_network.proxy_process("node-2").is_running
        assert await running.type("kubectl get nodes -l kubesim.dev/kube-proxy -o name") == "node/node-1\nnode/node-2"

    serve(profile, check)


def test_a_profile_that_was_stopped_on_a_full_disk_still_warns_about_its_files(profile, home):
    """Its checkpoint is from an earlier clean stop, so only the file `unsaved` shows that it is outdated."""
    unpack_state("0.5.0/profile.tar.gz", profile.folder, home)

    async def check(running):
        [note] = running.notes
        assert "their latest changes may be missing" in note

    serve(profile, check)


def test_a_practice_keeps_its_answers_its_outline_and_the_blocks_that_have_run(home):
    shutil.copytree(STORED / "0.5.0/class-9", home / "class-9")
    profile = Profile(home / "state", "exercise")
    unpack_state("0.5.0/course-state.tar.gz", profile.home, home)
    assert serve(profile, lambda running: running.ask("POST exercise"))["position"] == {
        "current": 1,
        "reached": 1,
        "answers": {"1": 1},
        "ran": [0, 1],
        "outline": ["List the Pods", "Scale up\nDoes the first Pod keep running?", "Scale down"],
    }


def test_a_profile_keeps_its_flags_files_images_logs_and_changed_addon(profile, home):
    unpack_state("0.4.0/profile.tar.gz", profile.folder, home)
    script = """kubectl exec app -- cat /claim/note /host/note /empty/note; kubesim ssh node-1 cat /opt/note
        kubectl logs job/once; kubectl get storageclass -o yaml | grep -o 'class: .*'
        kubectl run shop --image=shop:dev --image-pull-policy=Never > /dev/null; sleep 5
        kubectl get pod shop -o jsonpath={.status.phase}"""

    async def check(running):
        assert running.notes == []
        assert running.cluster.extra_config.flags == {"controller-manager.node-monitor-grace-period": "20s"}
        assert " ".join((await running.type(script)).split()) == 'claim host empty node finished class: "false" Running'

    serve(profile, check)


def test_a_course_keeps_its_progress_and_the_containers_faults_and_goals_of_its_exercise(home):
    shutil.copytree(STORED / "0.4.0/class-8", home / "class-8")
    profile = Profile(home / "state", "exercise")
    unpack_state("0.4.0/course-state.tar.gz", profile.home, home)
    progress = load_progress(profile.home, current_catalog(profile.home))
    assert (progress.course, progress.done) == ("class-8", ("experiment/drain-budget",))
    assert progress.at == loaded_step(profile) == "exercise/too-few-replicas"

    async def solve(running):
        assert await running.type("kubectl exec deploy/web -- cat /tmp/note") == "mine"
        await running.type("kubectl scale deployment/web --replicas=4; sleep 30")
        assert list((await running.verdicts()).values()) == [(False, False, False), (True, False, True)]
        await running.ask("POST components/scheduler/start")
        await running.cluster.run_for(60)
        assert [holds for holds, _, _ in (await running.verdicts()).values()] == [True, True]

    serve(profile, solve)


def test_a_profile_without_a_checkpoint_keeps_its_shared_volume_and_its_changed_addon(profile, home):
    unpack_state("0.3.0/profile.tar.gz", profile.folder, home)
    script = "kubectl exec app -- cat /claim/note; kubectl get storageclass -o yaml | grep -o 'class: .*'"
    assert serve(profile, lambda running: running.type(script)) == 'claim\nclass: "false"'
    assert not profile.volumes_file.exists()


def test_a_profile_without_a_checkpoint_gets_the_directories_of_its_local_volumes(profile, home):
    unpack_state("0.3.0/local-volume.tar.gz", profile.folder, home)

    async def check(running):
        await running.type("kubectl exec keeper -- sh -c 'echo kept > /data/note'")
        assert await running.type("kubesim ssh node-1 'cd /mnt/disks && cat ssd1/note'") == "kept"
        await running.type("! kubesim ssh node-2 ls /mnt/disks/ssd1")
        assert "FailedMount" not in {event.object["reason"] for event in running.cluster.all(EVENTS)}

    serve(profile, check)


def test_a_later_start_does_not_create_the_directory_of_a_local_volume_again(profile, home):
    unpack_state("0.3.0/local-volume.tar.gz", profile.folder, home)
    serve(profile, lambda running: running.type("kubectl delete pod keeper --now; kubesim ssh node-1 rm -r /mnt/disks"))
    serve(profile, lambda running: running.type("! kubesim ssh node-1 ls /mnt/disks/ssd1"))


@pytest.mark.cluster(nodes=1)
async def test_a_host_path_volume_that_needs_its_directory_also_gets_it(cluster):
    def named(kind, **spec):
        return {"apiVersion": "v1", "kind": kind, "metadata": {"name": "data"}, "spec": spec}

    size = {"storage": "1Gi"}
    shared = {"accessModes": ["ReadWriteOnce"], "storageClassName": "manual"}
    source = {"path": "/mnt/data", "type": "Directory"}
    await cluster.apply(named("PersistentVolume", capacity=size, hostPath=source, **shared))
    await cluster.apply(named("PersistentVolumeClaim", resources={"requests": size}, **shared))
    create_local_directories(cluster)
    container = {"name": "web", "image": "nginx", "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
    await cluster.apply(named("Pod", containers=[container], volumes=[volume]))
    await cluster.run_for(30)
    assert cluster.all_ready(PODS)
