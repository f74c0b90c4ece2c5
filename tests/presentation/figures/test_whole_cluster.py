"""The whole-cluster figure: its layout, cards, links and messages."""

import json
from itertools import pairwise

import pytest

from kubesim.addons.catalogue import SYSTEM_NAMESPACES
from kubesim.presentation.figures import object_facts
from kubesim.presentation.figures.control_plane import ControlPlane, Link, Server
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.targets import find_target
from kubesim.presentation.figures.timers import timer_of
from kubesim.presentation.picture.entries import ADD_ON_NAMESPACES
from kubesim.presentation.picture.pods import NAMED_COLOURS
from kubesim.scenario import library
from kubesim.sim.outages import OutageChange
from tests.presentation.figures.scripted import Script
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops

CREATE = "create deployment web --image=nginx"


def state_at(lesson, title):
    return final_state(lesson_stops(lesson, seed=1)[0][title])


def facts_of(card):
    return {fact.label: fact.value for fact in card.facts}


def letters_of(card):
    return "".join(pod.letter if pod else "-" for pod in card.replicas.slots)


def assert_nothing_jumps(stops):
    def places(state):
        pods = {(node.key, pod.letter): index for node in state.nodes for index, pod in enumerate(node.pods) if pod}
        return pods | {(type(each), each.key): each.place for each in (*state.nodes, *state.objects)}

    states = [frame.state for stop in stops if stop.figure == "cluster" for frame in stop.frames]
    for before, after in pairwise(states):
        assert before.plan == after.plan
        assert places(before) | places(after) == places(after) | places(before)


@pytest.mark.parametrize("lesson", library())
def test_pods_nodes_and_cards_keep_their_places_in_a_lesson(lesson):
    assert_nothing_jumps(lesson_stops(lesson, seed=1)[0].values())


def test_the_first_stop_has_room_for_later_pods_cards_and_panels(stops):
    found = stops(
        (CREATE, {"show": ["deployment/web"]}),
        ("scale deployment web --replicas=4", {"show": ["configmap/a", "deployment/web", "requests"]}),
        ("create configmap a", {"show": ["configmap/a"], "mark": "scheduler"}),
    )
    assert_nothing_jumps(found)
    plan = final_state(found[0]).plan
    assert (plan.pods, plan.card_lines, plan.clients, plan.components) == (4, [2, 1], 1, ["clients", "scheduler"])
    config_maps = [final_state(stop).objects[0] for stop in found[1:]]
    assert [(card.is_missing, card.place) for card in config_maps] == [(True, 1), (False, 1)]


def test_a_stop_shows_only_the_requests_of_the_user_and_of_its_component(stops):
    first, second = stops((CREATE, {"mark": "scheduler"}), ("drain node-1", {}))
    assert labels_of(first) == ["create Deployment", "bind A to node-1"]
    assert labels_of(second) == ["cordon node-1", "evict Pod A"]


def test_a_card_highlights_the_fact_that_has_changed_or_failed(stops):
    shown = {"show": ["configmap/a", "quota/q"]}
    _, stop = stops(
        (["create configmap a --from-literal=x=1 --from-literal=y=1", "create quota q --hard=pods=1"], shown),
        (["""patch configmap a -p '{"data": {"y": "2"}}'""", CREATE], {}),
    )
    facts = [card.facts[card.main_fact] for card in final_state(stop).objects]
    assert [(fact.label, fact.value) for fact in facts] == [("y", "2"), ("pods", "1 of 1")]


def test_an_owner_leads_to_what_it_owns_and_has_an_empty_slot_for_a_missing_pod(stops):
    *_, stop = stops(
        (CREATE, {"show": ["deployment/web", "replicaset/*"]}),
        ({"stop": "controller-manager"}, {}),
        ("scale deployment web --replicas=3", {}),
    )
    deployment, replica_set = final_state(stop).objects
    assert (letters_of(deployment), letters_of(replica_set), deployment.leads_to) == ("A--", "A", [replica_set.key])


def test_a_pod_that_has_left_its_replica_set_keeps_its_name(stops):
    _, stop = stops((CREATE, {}), ("label pods -l app=web app=other --overwrite", {}))
    (node,) = final_state(stop).nodes
    orphan, replacement = node.pods
    assert [each.name for each in node.details.values()] == [orphan.key.split("/")[1], f"web-…{replacement.suffix}"]


def test_a_request_of_a_pod_and_its_refusal_belong_to_that_pod(stops):
    token = "$(cat /var/run/secrets/kubernetes.io/serviceaccount/token)"
    curl = f'curl -sk -H "Authorization: Bearer {token}" https://kubernetes.default.svc/api/v1/pods'
    _, stop = stops(([CREATE, "run a --image=nginx"], {}), (f"exec a -- sh -c '{curl}'", {}))
    calls = [(each.label, each.target) for frame in stop.frames for each in frame.messages]
    assert calls == [("list pods", "Pod default/a"), ("403 Forbidden", "Pod default/a")]


def test_a_timer_is_hidden_at_a_question_and_ends_with_its_component(stops):
    found = stops(
        ("create cronjob a --image=busybox --schedule='30 * * * *'", {"show": ["cronjob/a"]}),
        ("get cronjobs", {"ask": {"question": "When?", "answer": "Later."}}),
        ({"stop": "controller-manager"}, {}),
    )
    first, *later = (final_state(stop).objects[0].timer for stop in found)
    assert (first.label, later) == ("next run", [None, None])


@pytest.mark.parametrize("target", ["scheduler", "control-plane"])
def test_a_restarted_scheduler_waits_for_its_lease(stops, target):
    found = stops(({"crash": target}, {}), ({"restart": target}, {}))
    crashed, restarted = (final_state(stop).components["scheduler"] for stop in found)
    assert (crashed.link.state, restarted.link.state, restarted.timer.due) == ("broken", "open", 20)


def test_only_the_node_with_a_no_execute_taint_has_an_eviction_timer():
    state = state_at("zone-outage", "One node at a time")
    timers = {node.taint_effect: pod.timer for node in state.nodes if node.barrier for pod in node.details.values()}
    assert timers["NoSchedule"] is None
    assert timers["NoExecute"].due - timers["NoExecute"].began == pytest.approx(300)
    assert state.plan.zones == list("aabbcc")


@pytest.fixture
def create_website(tmp_path):
    """Returns the commands that create a CRD, and a Website with two of at most five replicas."""
    spec = {"type": "object", "properties": {"replicas": {"type": "integer", "maximum": 5}}}
    schema = {"type": "object", "properties": {"spec": spec, "status": spec}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"kind": "Website", "plural": "websites"}
    definition = {"group": "a.io", "scope": "Namespaced", "names": names, "versions": [version]}
    objects = [
        ("apiextensions.k8s.io/v1", "CustomResourceDefinition", "websites.a.io", definition),
        ("a.io/v1", "Website", "a", {"replicas": 2}),
    ]
    for api, kind, name, content in objects:
        manifest = {"apiVersion": api, "kind": kind, "metadata": {"name": name}, "spec": content}
        (tmp_path / f"{kind}.yaml").write_text(json.dumps(manifest), encoding="utf-8")
    return [f"apply -f {kind}.yaml" for _, kind, _, _ in objects]


def test_a_custom_resource_has_no_controller_after_a_delay_and_until_its_status_is_written(stops, create_website):
    commands = [*create_website, "get websites", """patch website a --type=merge -p '{"status": {"replicas": 0}}'"""]
    _, *found = stops(*((command, {"show": ["website/a"]}) for command in commands))
    cards = [final_state(stop).objects[0] for stop in found]
    assert [card.has_no_controller for card in cards] == [False, True, False]
    assert [card.replicas.ready for card in cards] == [None] * 3


def test_a_crd_shows_a_rejected_value_only_with_the_error():
    states = [state_at("custom-resource", title) for title in ("Validation still works", "Only the kind returns")]
    facts = [state.objects[1].facts[-1] for state in states]
    assert [(fact.maximum, fact.rejected) for fact in facts] == [(5, 9), (5, None)]


def test_a_node_is_shutting_down_until_its_kubelet_has_terminated_the_pods(stops):
    found = stops(
        ("run a --image=busybox -- sleep 1000", {}),
        ({"stop": "node-1"}, {"show": ["node/node-1"]}),
        ("get nodes", {}),
        kubelet={"shutdownGracePeriod": "5s"},
    )
    assert [final_state(stop).nodes[0].machine for stop in found] == ["running", "shutting down", "powered off"]
    assert facts_of(final_state(found[1]).objects[0]) == {"Ready": "False", "": "node is shutting down"}


def test_a_pod_card_has_only_what_the_api_stores_and_names_its_sidecar(stops):
    sidecar = {"name": "proxy", "image": "nginx", "restartPolicy": "Always"}
    overrides = json.dumps({"spec": {"initContainers": [sidecar]}})
    _, stop = stops(
        (f"run a --image=busybox --overrides='{overrides}' -- sleep 1000", {"show": ["pod/a"]}),
        ("delete pod a --wait=false", {}),
    )
    assert list(facts_of(final_state(stop).objects[0])) == ["status", "phase", "proxy (sidecar)", "a", "grace period"]


def test_a_signal_is_shown_on_the_node_and_several_changed_facts_are_not_highlighted(stops):
    _, stop = stops(
        ("run a --image=busybox -- sleep 1000", {"show": ["pod/a"]}), ("delete pod a --wait=false", {"mark": "pod/a"})
    )
    assert (final_state(stop).nodes[0].problem, final_state(stop).objects[0].main_fact) == ("A: SIGTERM", None)


def egress(**rule):
    return {"spec": {"policyTypes": ["Egress"], "egress": [rule]}}


def autoscaler(target, *current):
    return {"spec": {"metrics": [{"resource": {"target": target}}]}, "status": {"currentMetrics": list(current)}}


TEAM = {"matchLabels": {"team": "a"}}
TIERS = {"matchExpressions": [{"key": "tier", "operator": "In", "values": ["a", "b"]}]}
LOAD = {"resource": {"current": {"averageUtilization": 7}}}
MEMORY = {"resource": {"name": "memory", "current": {"averageValue": "3145728500m"}}}
BUCKET = {"backend": {"resource": {"kind": "Bucket", "name": "b"}}}


@pytest.mark.parametrize(
    ("kind", "fields", "fact"),
    [
        ("NetworkPolicy", egress(to=[{"podSelector": TEAM}]), "allows to: team=a"),
        ("NetworkPolicy", egress(to=[{"podSelector": TIERS}]), "allows to: tier in (a,b)"),
        ("NetworkPolicy", egress(to=[{"namespaceSelector": TEAM}]), "allows to: Pods in team=a"),
        ("NetworkPolicy", egress(to=[{"podSelector": TEAM}, {"podSelector": TIERS}]), "team=a or tier in (a,b)"),
        ("NetworkPolicy", egress(to=[{"namespaceSelector": {}, "podSelector": TEAM}]), "team=a in any namespace"),
        ("NetworkPolicy", egress(to=[{"ipBlock": {"cidr": "::/0", "except": ["::/8"]}}]), "::/0 except ::/8"),
        ("NetworkPolicy", egress(ports=[{"port": 53, "protocol": "UDP"}]), "allows to: anywhere on 53/UDP"),
        ("Service", {"spec": {"type": "ExternalName", "externalName": "a.io"}}, "external name: a.io"),
        ("Service", {}, "endpoints: 1"),
        ("Ingress", {"spec": {"defaultBackend": {"service": {"name": "b"}}}}, "default: → b (missing)"),
        ("Ingress", {"spec": {"rules": [{"http": {"paths": [BUCKET]}}]}}, "/: → Bucket b"),
        ("HorizontalPodAutoscaler", autoscaler({}, LOAD), "current value: 7%"),
        ("HorizontalPodAutoscaler", autoscaler({}, {"type": ""}, LOAD), "current value: unknown"),
        ("HorizontalPodAutoscaler", autoscaler({}, MEMORY), "current value: 3 MiB"),
        ("HorizontalPodAutoscaler", autoscaler({"value": "2M"}), "target: 2000000"),
        ("Job", {"spec": {"parallelism": 3}, "status": {"succeeded": 3}}, "completed: 3"),
        ("Role", {"rules": [{"resources": ["pods"], "resourceNames": ["b"], "verbs": ["get"]}]}, "only: b"),
    ],
)
def test_a_card_describes_each_form_of_an_object(kind, fields, fact):
    script = Script()
    endpoints = [{"addresses": ["10.0.0.1"]}]
    script.write("EndpointSlice default/a", labels={"kubernetes.io/service-name": "a"}, endpoints=endpoints)
    facts = object_facts.facts_of(script.cluster, f"{kind} default/a", {"metadata": {}, **fields})
    assert any(f"{each.label}: {each.value}".endswith(fact) for each in facts), facts


@pytest.mark.parametrize(("cuts", "problem"), [(("bc", "a", "a"), ""), (("bc", "ac", "ab"), "no quorum")])
def test_partitions_can_leave_etcd_without_a_quorum(cuts, problem):
    script = Script(ControlPlane)
    members = [{"name": name, "role": "follower", "cut": list(cut)} for name, cut in zip("abc", cuts, strict=True)]
    script.record("etcd_members", members=members)
    assert script.figure.components(Focus())["etcd"].problem == problem


@pytest.mark.parametrize(("recommended", "label"), [(1, "scale-down"), (3, "scale-up")])
def test_a_stabilization_window_has_its_direction_and_ends_with_its_object(recommended, label):
    script = Script()
    key = "HorizontalPodAutoscaler default/a"
    script.write(key)
    script.decide("controller-manager", key, "hpa.stabilized", current=2, recommended=recommended)
    assert timer_of(script.cluster, key).label == label
    for verb in ("DELETED", "ADDED"):
        script.write(key, verb)
        assert timer_of(script.cluster, key) is None


@pytest.mark.parametrize("state", ["stopping", "stopped"])
def test_the_timers_of_a_kubelet_run_until_its_node_has_shut_down(state):
    script = Script()
    script.write("Node n")
    script.decide("kubelet/n", "Node n", "kubelet.node.shutting-down")
    script.observe(OutageChange(states={"n": state}))
    assert bool(timer_of(script.cluster, "Node n")) == (state == "stopping")


def test_a_pod_card_names_a_missing_key(stops):
    commands = ["create configmap a --from-literal=x=1", f"{CREATE} --replicas=0", "set env deploy/web --from=cm/a"]
    commands += ["delete configmap a", "create configmap a", "scale deploy/web --replicas=1"]
    (stop,) = stops((commands, {"show": ["pod/*"]}))
    assert facts_of(final_state(stop).objects[0])[""] == "couldn't find key x"


def test_the_binding_of_an_add_on_is_not_counted_as_a_users_object(stops):
    create = "create clusterrolebinding of-{0} --clusterrole=view --serviceaccount={0}:a"
    (stop,) = stops((list(map(create.format, ("default", "kube-system"))), {}))
    assert final_state(stop).other_objects == "1 ClusterRoleBinding"


def test_a_workload_without_pods_has_none_ready_although_its_status_is_stale(stops):
    *_, stop = stops((CREATE, {}), ({"stop": "controller-manager"}, {}), ("delete pods --all", {}))
    assert final_state(stop).objects[0].replicas.ready == 0


@pytest.mark.parametrize(
    ("target", "found"),
    [
        ("pod/*", ["Pod default/web-1"]),
        ("pod/coredns-*", ["Pod kube-system/coredns-1"]),
        ("pvc/data", ["PersistentVolumeClaim data"]),
        ("backup/nightly", ["Backup default/nightly"]),
    ],
)
def test_a_target_prefers_the_users_objects(target, found):
    assert find_target(target, ["Pod kube-system/coredns-1", "Pod default/web-1", "Backup default/nightly"]) == found


def test_the_clients_of_a_crashed_api_server_move_to_the_other_one():
    states = [state_at("apiserver-dies", title) for title in ("A process crashes", "Failover", "A machine fails")]
    links = [Link("broken", "apiserver-0"), Link("open", "apiserver-1"), Link("waiting", "apiserver-1")]
    assert states[0].servers == [Server("apiserver-0", "stopped"), Server("apiserver-1")]
    assert [state.components["controller-manager"].link for state in states] == links
    assert [state.nodes[1].link for state in states] == links
    assert [state.components["clients"].link.server for state in states[1:]] == ["apiserver-1", "apiserver-0"]


def test_etcd_is_full_until_its_alarm_is_disarmed():
    titles = ("The database", "The NOSPACE alarm", "A delete still works", "Freeing space")
    assert [state_at("etcd-full", title).components["etcd"].problem for title in titles] == ["", "full", "full", ""]


def test_a_workload_that_is_named_after_a_colour_is_drawn_in_it(stops):
    (stop,) = stops(([f"create deployment {name} --image=nginx" for name in ("blue", "green")], {}))
    assert {card.name: card.replicas.slots[0].colour for card in final_state(stop).objects} == NAMED_COLOURS


@pytest.mark.parametrize(
    ("cluster", "also_stopped"),
    [({}, ["apiserver", "etcd"]), ({"etcdMembers": 3}, ["apiserver"]), ({"etcdMembers": 3, "apiservers": 2}, [])],
)
def test_components_on_other_hosts_do_not_stop_with_the_control_plane_host(stops, cluster, also_stopped):
    (stop,) = stops(({"crash": "control-plane"}, {}), **cluster)
    stopped = [name for name, each in final_state(stop).components.items() if each.problem == "stopped"]
    assert stopped == ["scheduler", "controller-manager", *also_stopped]


def test_the_objects_of_an_add_on_take_no_cards(stops):
    (stop,) = stops((CREATE, {}), addons=["ingress"])
    assert ([card.name for card in final_state(stop).objects], final_state(stop).other_objects) == (["web"], "")
    assert {"kube-system", *ADD_ON_NAMESPACES} == SYSTEM_NAMESPACES


def test_the_components_that_choices_mark_are_drawn(stops):
    choices = [{"text": "a", "mark": "scheduler", "right": True}, {"text": "b", "mark": "etcd"}, {"text": "c"}]
    [stop] = stops(("create configmap a", {"ask": {"question": "Which?", "choices": choices}}))
    assert final_state(stop).plan.components == ["clients", "scheduler", "etcd"]
