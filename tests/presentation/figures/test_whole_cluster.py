"""The whole-cluster figure: its cards, timers and panels, in the lessons that show them."""

import pytest

from kubesim.presentation.figures.cluster_state import NAMED_COLOURS
from kubesim.presentation.figures.targets import find_target
from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of


def state_at(lesson, title):
    return final_state(lesson_stops(lesson, seed=1)[0][title])


def card_of(state, kind):
    return next(card for card in state.objects if card and card.kind.startswith(kind))


def facts_of(card):
    return {fact.label: fact.value for fact in card.facts}


def test_a_card_shows_the_usage_of_a_quota():
    quota = card_of(state_at("quota", "The API server refuses"), "ResourceQuota")
    assert facts_of(quota) == {"pods": "3 of 3", "requests.cpu": "300m of 1"}


def test_an_eviction_is_not_labelled_as_a_deletion():
    assert labels_of(lesson_stops("drain", seed=1)[0]["The first eviction"])[-1].startswith("evict Pod ")


def test_an_object_that_does_not_exist_yet_has_a_card():
    cards = state_at("statefulset-identity", "The first Pod").objects
    assert [(card.name, card.is_missing) for card in cards] == [
        ("db", False),
        ("data-db-0", False),
        ("data-db-1", True),
    ]


def test_a_timer_ends_with_its_component():
    assert card_of(state_at("cronjob-catch-up", "The report is done"), "CronJob").timer.label == "next run"
    assert card_of(state_at("cronjob-catch-up", "The controller is down"), "CronJob").timer is None


def test_each_node_of_a_failed_zone_has_a_separate_eviction_timer():
    nodes = state_at("zone-outage", "One node at a time").nodes
    first, second = sorted(pod.timer.due for node in nodes for pod in node.details.values() if pod.timer)
    assert second - first == pytest.approx(10, abs=0.5)


def test_a_node_is_shutting_down_until_its_kubelet_has_terminated_the_pods():
    titles = ("The kubelet reports it", "A quick replacement")
    assert [state_at("node-shutdown", title).nodes[0].machine for title in titles] == ["shutting down", "powered off"]


def test_a_mirror_pod_changes_its_uid_and_keeps_its_container():
    titles = ("A Pod without a controller", "It is back at once")
    before, after = (facts_of(card_of(state_at("static-pod", title), "Pod")) for title in titles)
    assert before["owner"] == "Node node-1"
    assert before["UID"] != after["UID"]
    assert before["container ID"] == after["container ID"] != ""


def test_a_disk_is_drawn_on_the_node_that_it_is_attached_to():
    for title, disks in (("The other node must wait", ["data", ""]), ("The disk moves", ["", "data"])):
        assert [node.disks for node in state_at("one-disk-two-nodes", title).nodes] == disks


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
    crashed, _ = state_at("apiserver-dies", "A process crashes").servers
    assert (crashed.is_stopped, crashed.clients) == (True, ["controller-manager", "kubelet/node-2"])
    crashed, other = state_at("apiserver-dies", "Failover").servers
    assert crashed.clients == []
    assert {"controller-manager", "kubelet/node-2", "scheduler"} <= set(other.clients)


def test_etcd_is_full_until_its_alarm_is_disarmed():
    titles = ("The database", "The NOSPACE alarm", "A delete still works", "Freeing space")
    assert [state_at("etcd-full", title).is_etcd_full for title in titles] == [False, True, True, False]


def test_a_pod_card_names_its_sidecar():
    facts = facts_of(card_of(state_at("sidecar", "The sidecar starts first"), "Pod"))
    assert (facts["proxy (sidecar)"], facts["work"]) == ("running", "PodInitializing")


def test_a_node_card_shows_its_abnormal_conditions():
    down = card_of(state_at("container-runtime-crash", "Ready=False"), "Node")
    assert facts_of(down) == {"Ready": "False", "": "container runtime is down"}
    full = card_of(state_at("memory-pressure", "A waiting period"), "Node")
    assert (facts_of(full), full.timer) == ({"Ready": "True", "MemoryPressure": "True"}, None)


def test_a_workload_that_is_named_after_a_colour_is_drawn_in_it():
    cards = state_at("blue-green", "The switch").objects
    assert {card.name: card.colour for card in cards if card.kind == "Deployment"} == NAMED_COLOURS


@pytest.mark.parametrize(
    ("cluster", "also_stopped"),
    [("", ["apiserver", "etcd"]), ("etcdMembers: 3", ["apiserver"]), ("etcdMembers: 3, apiservers: 2", [])],
)
def test_components_on_other_hosts_do_not_stop_with_the_control_plane_host(tmp_path, cluster, also_stopped):
    stop = "{after: 1s, figure: cluster, title: Crash, say: Look.}"
    (path := tmp_path / "scenario.yaml").write_text(f"""
        apiVersion: kubesim.dev/v1alpha1
        kind: Scenario
        metadata: {{name: crash}}
        spec:
          title: A crash
          until: 5s
          cluster: {{nodes: 1, {cluster}}}
          steps: [{{at: 1s, fault: {{crash: control-plane}}, stops: [{stop}]}}]""")
    stops, _ = stops_of(rows_of(path))
    assert final_state(stops[0]).stopped == ["scheduler", "controller-manager", *also_stopped]
