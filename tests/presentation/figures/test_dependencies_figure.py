"""The figure `dependencies`."""

import json

import pytest

from kubesim.api.dependency_records import REFERENCED_OBJECTS
from kubesim.presentation.figures.dependencies import DependenciesFigure
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.runtime.registry import DOWN_KINDS
from kubesim.scenario import find_scenario
from kubesim.serve.dashboard.live_figures import FigureReader, LiveFigures
from tests.presentation.stops.lessons import final_state, labels_of, lesson_rows, lesson_stops, rows_of

WEB = "create deployment web --image=nginx:1.27"


def stop_of(lesson, title):
    return lesson_stops(lesson, seed=1)[0][title]


def items_of(state, *shapes):
    return [(each.name, each.presence) for each in state.items if each.shape in shapes]


def problems_of(state):
    return [(each.state, each.reason) for each in state.links if each.state not in ("works", "idle")]


def run_pod(name, volumes=(), **container):
    containers = [{"name": name, "image": "nginx:1.27", **container}]
    spec = {"nodeName": "node-1", "containers": containers, "volumes": volumes}
    return f"run {name} --image=nginx:1.27 --overrides='{json.dumps({'spec': spec})}'"


def run_with(source):
    return run_pod("web", envFrom=[source])


@pytest.fixture
async def figures(cluster):
    live = LiveFigures(cluster, lambda: None)
    yield live
    live.stop()


def describe(figures, subject=""):
    reader = FigureReader(figures, "dependencies", subject)
    description = reader.read()["description"]
    reader.close()
    return description


def test_only_a_mounted_file_follows_its_config_map():
    stop = stop_of("changed-configuration", "Only the file changes")
    assert [name for name, _ in items_of(final_state(stop), "variable", "file")] == ["red", "blue", "red"]
    assert stop.output == ["variable red, file blue, subPath red"]
    assert problems_of(final_state(stop)) == [("stale", "until restart"), ("stale", "until restart")]
    assert [each.timer.due for each in stop.frames[0].state.items if each.timer] == [60]


def test_a_question_hides_which_copy_will_be_updated():
    state = final_state(stop_of("changed-configuration", "The ConfigMap changes"))
    assert problems_of(state) == [("stale", "")] * 3
    assert not any(each.timer for each in state.items)


def test_a_403_returns_to_the_pod_until_a_binding_connects_its_account_to_the_role():
    refused = stop_of("forbidden", "Still forbidden")
    [pod] = [each.key for each in final_state(refused).items if each.pod]
    sent = [(each.route, each.label) for frame in refused.frames for each in frame.messages]
    assert sent == [(pod, "list pods"), (pod, "403 Forbidden")]
    assert items_of(final_state(refused), "binding", "role") == [("look-at-pods", "present"), ("", "missing")]
    assert "403" not in stop_of("forbidden", "A RoleBinding").description
    allowed = stop_of("forbidden", "Allowed")
    assert labels_of(allowed) == ["list pods", "200 OK"]
    assert [each.state for each in final_state(allowed).links] == ["works"] * 3


def test_an_unrecorded_object_is_not_drawn_as_missing():
    rows = [row for row in lesson_rows("forbidden", 1) if row.get("record") != REFERENCED_OBJECTS]
    state = final_state(stops_of(row for row in rows if not row.get("for_stops"))[0][2])
    assert [presence for _, presence in items_of(state, "account", "role")] == ["unrecorded"] * 2
    assert problems_of(state) == []


def test_a_retained_disk_outlives_its_claim_with_its_file_and_its_place():
    state = final_state(stop_of("reclaim-policy", "Delete or Retain"))
    disks = [(each.place, each.presence, len(each.entries)) for each in state.items if each.shape == "disk"]
    assert disks == [(1, "present", 1), (0, "deleted", 0)]
    assert problems_of(state) == [("broken", "Released")]


def test_a_disk_is_attached_to_one_node_at_a_time():
    states = [
        final_state(stop_of("one-disk-two-nodes", each)) for each in ("The other node must wait", "The disk moves")
    ]
    plugs = [each.row for state in states for each in state.items if each.shape == "plug"]
    assert plugs == ["in Node node-1", "in Node node-2"]
    assert list(map(problems_of, states)) == [[("broken", "attached to node-1")], []]


def test_the_attempts_to_mount_have_doubling_delays():
    attempts = final_state(stop_of("missing-volume", "The delay doubles")).attempts
    assert (attempts.failed, attempts.due) == ([0, 0.5, 1.5, 3.5, 7.5, 15.5, 31.5], 63.5)


@pytest.mark.parametrize("runtime", ["containerd", "docker", "cri-o"])
@pytest.mark.parametrize(
    ("lesson", "number", "reason"),
    [
        ("image-pull-failure", 3, "not found"),
        ("private-registry", 7, "access denied"),
        ("registry-rate-limit", 3, "toomanyrequests"),
    ],
)
def test_every_runtime_gives_the_same_reason_for_a_failed_pull(runtime, lesson, number, reason):
    stops, _ = stops_of(rows_of(find_scenario(lesson), f"runtime={runtime}"))
    assert problems_of(final_state(stops[number - 1]))[-1] == ("broken", reason)


@pytest.mark.parametrize("lesson", ["image-pull-failure", "private-registry", "registry-rate-limit"])
def test_a_recording_without_refusals_has_the_same_figures(lesson):
    rows = lesson_rows(lesson, seed=1)
    earlier = json.loads(json.dumps(rows).replace('"refusal":', '"unknown":'))
    assert earlier != rows
    expected, found = ([stop.frames for stop in stops_of(each)[0]] for each in (rows, earlier))
    assert found == expected


async def test_a_misspelt_config_map_is_a_broken_line_beside_the_one_that_exists(cluster):
    await cluster.kubectl.run("create configmap site-config --from-literal=a=b")
    await cluster.kubectl.run(run_with({"configMapRef": {"name": "siteconfig"}}))
    await cluster.run_for(5)
    figures = LiveFigures(cluster, lambda: None)
    assert "ConfigMap site-config: a: b. ConfigMap siteconfig: missing." in describe(figures)
    assert "to ConfigMap siteconfig: broken (not found)." in describe(figures)
    figures.stop()


async def test_a_changed_secret_is_stale_and_its_values_are_in_no_record(cluster):
    records = []
    cluster.sim.trace.subscribe(records.append)
    figures = LiveFigures(cluster, lambda: None)
    await cluster.kubectl.run("create secret generic login --from-literal=word=wombat")
    await cluster.kubectl.run(run_with({"secretRef": {"name": "login"}}))
    await cluster.run_for(5)
    await cluster.kubectl.run("label secret login a=b")
    await cluster.run_for(1)
    assert "to Secret login: works." in describe(figures)
    await cluster.kubectl.run("""patch secret login -p '{"stringData":{"word":"wombat2"}}'""")
    await cluster.run_for(1)
    assert "to Secret login: stale (until restart)." in describe(figures)
    shown = describe(figures) + str([each for each in records if each.event in DependenciesFigure.events])
    assert "wombat" not in shown
    assert "d29tYmF0" not in shown
    figures.stop()


async def test_a_pod_that_cannot_pull_is_drawn_and_healthy_ones_are_counted(cluster):
    figures = LiveFigures(cluster, lambda: None)
    assert "Registry Docker Hub." in describe(figures)
    cluster.registries.delete("shop:2")
    await cluster.kubectl.run("run shop --image=shop:2")
    await cluster.kubectl.run(f"{WEB} --replicas=7")
    await cluster.run_for(5)
    assert "to image shop:2: broken (not found)." in describe(figures)
    assert describe(figures).endswith("Not shown: +3 Pods.")
    figures.stop()


async def test_a_failed_pull_is_over_when_another_pod_has_pulled_the_image(cluster, figures):
    cluster.registries.delete("shop:2")
    await cluster.kubectl.run(run_pod("first", image="shop:2"))
    await cluster.run_for(2)
    cluster.registries.publish("shop:2")
    await cluster.kubectl.run(run_pod("second", image="shop:2"))
    await cluster.run_for(20)
    assert "From Pod A on node-1 to image shop:2 on node-1: works." in describe(figures)
    assert "to image shop:2: works." in describe(figures)


async def test_the_name_of_an_image_is_not_the_reason_for_a_failed_pull(cluster, figures):
    cluster.registries.down("example.com")
    await cluster.kubectl.run(run_pod("login", image="example.com/authentication:1"))
    await cluster.run_for(2)
    assert "to image authentication:1: broken (unreachable)." in describe(figures)


@pytest.mark.parametrize(
    ("is_optional", "line"),
    [(True, "volume /site to ConfigMap site: idle (optional)."), (False, "file b to ConfigMap site: stale.")],
)
async def test_only_the_files_of_a_required_config_map_outlast_it(cluster, figures, is_optional, line):
    volume = {"name": "site", "configMap": {"name": "site", "optional": is_optional}}
    await cluster.kubectl.run("create configmap site --from-literal=a=b")
    await cluster.kubectl.run(run_pod("web", [volume], volumeMounts=[{"name": "site", "mountPath": "/site"}]))
    await cluster.run_for(5)
    await cluster.kubectl.run("delete configmap site")
    await cluster.run_for(60)
    assert line in describe(figures)


async def test_a_config_map_in_another_namespace_is_named_with_it(cluster, figures):
    await cluster.kubectl.run("create namespace other")
    await cluster.kubectl.run("create configmap site -n other")
    await cluster.kubectl.run(run_with({"configMapRef": {"name": "site"}}))
    await cluster.run_for(5)
    assert "ConfigMap site: missing. ConfigMap other/site." in describe(figures)


def test_an_automatic_stop_shows_the_status_that_its_sentence_names(tmp_path):
    step = {"at": "0s", "kubectl": run_with({"configMapRef": {"name": "site"}})}
    spec = {"title": "Site", "cluster": {"nodes": 1}, "until": "15s", "steps": [step]}
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "site"}, "spec": spec}
    path = tmp_path / "site.yaml"
    path.write_text(json.dumps(scenario))
    [stop] = [each for each in stops_of(rows_of(path))[0] if each.figure == "dependencies"]
    assert "Pod A on node-1: CreateContainerConfigError." in stop.description


async def test_every_missing_key_is_broken_although_the_kubelet_reports_only_the_first(cluster, figures):
    env = [{"name": key, "valueFrom": {"configMapKeyRef": {"name": "site", "key": key}}} for key in ("HOST", "PORT")]
    await cluster.kubectl.run("create configmap site")
    await cluster.kubectl.run(run_pod("web", env=env))
    await cluster.run_for(5)
    assert "From variable PORT to ConfigMap site: broken (no key PORT)." in describe(figures)


async def test_a_security_context_does_not_break_the_configuration(cluster, figures):
    source = {"configMapRef": {"name": "site", "optional": True}}
    await cluster.kubectl.run(run_pod("web", envFrom=[source], securityContext={"runAsNonRoot": True}))
    await cluster.run_for(5)
    tabs = FigureReader(figures, "dependencies").read()["frames"][-1]["state"]["tabs"]
    assert [each["isBroken"] for each in tabs] == [False, False]


async def test_a_sub_path_can_be_a_directory_and_a_finished_pod_gets_no_sync(cluster, figures):
    volume = {"name": "site", "configMap": {"name": "site", "items": [{"key": "a", "path": "conf/a"}]}}
    mounts = [{"name": "site", "mountPath": "/all"}, {"name": "site", "mountPath": "/conf", "subPath": "conf"}]
    await cluster.kubectl.run("create configmap site --from-literal=a=old")
    await cluster.kubectl.run(run_pod("web", [volume], command=["true"], volumeMounts=mounts) + " --restart=Never")
    await cluster.run_for(10)
    assert "From subPath old to ConfigMap site: works." in describe(figures)
    assert "From volume /all to ConfigMap site: idle." in describe(figures)


async def test_permissions_are_drawn_for_the_named_pod_and_need_a_token(cluster, figures):
    spec = json.dumps({"spec": {"serviceAccountName": "app", "automountServiceAccountToken": False}})
    await cluster.kubectl.run(WEB)
    await cluster.kubectl.run("create serviceaccount app")
    await cluster.kubectl.run(f"run app --image=nginx:1.27 --overrides='{spec}'")
    await cluster.run_for(1)
    assert "to ServiceAccount app: idle (no token)." in describe(figures, "permissions")
    assert "to ServiceAccount default: works (token)." in describe(figures, "permissions,replicaset/web-*")


async def test_the_image_of_an_earlier_run_says_nothing_about_a_new_image(cluster, figures):
    cluster.registries.delete("shop:2")
    await cluster.kubectl.run(run_pod("web"))
    await cluster.run_for(5)
    await cluster.kubectl.run("set image pod/web web=shop:2")
    for _ in range(6):  # The kubelet alternates between the back-offs of the image and of the container.
        await cluster.run_for(5)
        assert "to image shop:2: broken (not found)." in describe(figures)


async def test_no_retry_or_restart_is_promised_that_would_not_help(cluster, figures):
    env = [{"name": key, "valueFrom": {"configMapKeyRef": {"name": "site", "key": key}}} for key in ("HOST", "PORT")]
    await cluster.kubectl.run("create configmap site --from-literal=HOST=old")
    await cluster.kubectl.run(run_pod("web", env=env))
    await cluster.kubectl.run(run_pod("done", env=env[:1], command=["true"]) + " --restart=Never")
    await cluster.run_for(8)
    await cluster.kubectl.run("""patch configmap site -p '{"data": {"HOST": "new"}}'""")
    await cluster.run_for(1)
    assert "From variable HOST to ConfigMap site: idle." in describe(figures)
    assert "From variable old to ConfigMap site: stale." in describe(figures)


async def test_a_missing_key_is_broken_in_a_second_object_and_in_a_sub_path(cluster, figures):
    env = [{"name": key, "valueFrom": {"configMapKeyRef": {"name": key, "key": key}}} for key in ("host", "port")]
    mounts = [{"name": "v", "mountPath": "/conf", "subPath": "./a"}]
    sources = [{"configMap": {"name": name}} for name in ("host", "port")]
    await cluster.kubectl.run("create configmap host --from-literal=a=b")
    await cluster.kubectl.run("create configmap port")
    await cluster.kubectl.run(
        run_pod("projected", [{"name": "v", "projected": {"sources": sources}}], volumeMounts=mounts)
    )
    await cluster.run_for(5)
    assert "broken" not in describe(figures)
    await cluster.kubectl.run(run_pod("file", [{"name": "v", **sources[1]}], volumeMounts=mounts))
    await cluster.kubectl.run(run_pod("variables", env=env))
    await cluster.run_for(3)
    assert "From variable port to ConfigMap port: broken (no key port)." in describe(figures)
    assert "From subPath /conf to ConfigMap port: broken (no key a)." in describe(figures)


async def test_a_pull_needs_an_image_that_exists_and_a_node_with_power(cluster, figures):
    spec = json.dumps({"spec": {"nodeName": "node-2", "imagePullSecrets": [{"name": "login"}]}})
    cluster.registries.delete("shop:2")
    await cluster.kubectl.run(f"run shop --image=shop:2 --overrides='{spec}'")
    await cluster.run_for(5)
    await cluster.kubectl.run("create secret docker-registry login --docker-username=a --docker-password=b")
    await cluster.kubectl.run(run_pod("web"))
    await cluster.run_for(0.5)
    assert "to image shop:2: broken (not found)." in describe(figures)
    assert "pulling" in describe(figures)
    cluster.sim.faults.crash("node-1")
    await cluster.run_for(1)
    assert "pulling" not in describe(figures)


@pytest.mark.parametrize("how", DOWN_KINDS)
async def test_a_figure_that_is_opened_after_a_failed_pull_has_its_reason(cluster, how):
    cluster.registries.down("docker.io", how)
    await cluster.kubectl.run("run web --image=nginx:1.27")
    await cluster.run_for(35)
    figures = LiveFigures(cluster, lambda: None)
    assert "broken (unreachable)" in describe(figures)
    figures.stop()
