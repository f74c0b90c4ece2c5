"""The figure of a Service, the records that it needs, and the lessons that show it."""

import json
import shutil
from itertools import pairwise

import pytest

from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.service import ServiceFigure
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.proxy.reporter import CLIENT_PACKETS_MAX
from kubesim.scenario import find_scenario
from kubesim.sim.outages import OutageChange
from tests.presentation.figures.scripted import Script
from tests.presentation.stops.lessons import final_state, labels_of, lesson_rows, lesson_stops, rows_of

LESSON = "path-of-a-packet"


def rules_of(state):
    return [(rule.pod.letter, rule.is_stale) for rule in state.rules if rule]


def backends_of(state):
    return [each for host in (state.home, *state.hosts) for each in host.pods if each]


def changed_lesson(tmp_path, old, new):
    lesson = shutil.copytree(find_scenario(LESSON).parent, tmp_path / LESSON)
    manifest = lesson / "manifests" / "pods.yaml"
    manifest.write_text(manifest.read_text().replace(old, new))
    return lesson / "scenario.yaml"


def by_title(rows):
    return {stop.words.title: stop for stop in stops_of(rows)[0]}


def test_the_rules_appear_after_kube_proxy_has_written_them():
    stops, warnings = lesson_stops(LESSON)
    assert warnings == []
    assert final_state(stops["A virtual IP address"]).endpoint_count is None
    assert labels_of(stops["Forwarding rules"]) == ["endpoints B, C", "write rules"]
    assert [len(frame.state.rules) for frame in stops["Forwarding rules"].frames] == [0, 2]


def test_a_packet_goes_from_the_client_through_a_rule_of_its_node_to_a_pod():
    stops, _ = lesson_stops(LESSON)
    state = final_state(stops["DNAT"])
    sent, forwarded = stops["DNAT"].frames[-1].messages
    [target] = [each for each in backends_of(state) if each.ip == forwarded.target]
    assert (state.home.name, state.client_name) == ("node-1", "client")
    assert labels_of(stops["A packet"]) == [sent.label] == [f"to {state.address}"]
    assert target.ip in [rule.ip for rule in state.rules]
    assert f"Pod {target.pod.letter}'s address" in stops["DNAT"].words.say


def test_only_the_rule_for_the_deleted_pod_is_stale_until_kube_proxy_reconnects():
    stops, _ = lesson_stops(LESSON)
    stale = final_state(stops["A lost packet"])
    [lost] = [each for each in backends_of(stale) if each.is_failed]
    assert lost.pod.caption == "deleted"
    assert [letter for letter, is_stale in rules_of(stale) if is_stale] == [lost.pod.letter]
    assert not final_state(stops["The rules remain"]).is_stale
    current = final_state(stops["Up to date"])
    assert (current.is_stale, current.proxy) == (False, "connected")
    assert {rule.ip for rule in current.rules} == {each.ip for each in current.endpoints if each}


def test_a_packet_from_another_node_travels_after_that_node_is_shown():
    stops, warnings = lesson_stops("stale-proxy")
    assert warnings == []
    for title, node in (("Another node", "node-2"), ("Connections time out", "node-1")):
        frames = stops[title].frames
        assert {frames[index - 1].state.home.name for index, frame in enumerate(frames) if frame.messages} == {node}
    assert "because of its stale rules" in stops["Recovery"].words.say


def test_the_figure_and_the_sentences_follow_the_replicas(tmp_path):
    stops = by_title(rows_of(changed_lesson(tmp_path, "replicas: 2", "replicas: 3")))
    assert "B, C and D" in stops["The endpoints"].words.say
    assert final_state(stops["Forwarding rules"]).rule_count == 3


def test_with_many_endpoints_the_chosen_rule_and_its_pod_are_shown(tmp_path):
    stops = by_title(rows_of(changed_lesson(tmp_path, "replicas: 2", "replicas: 30"), "cluster.nodes=12"))
    frames = stops["More connections"].frames
    state = frames[-1].state
    assert (state.endpoint_count, state.rule_count, len(state.rules), state.hidden_pods) == (30, 30, 4, 25)
    for before, frame in pairwise(frames):
        for forwarded in frame.messages[1:]:
            assert forwarded.target in [rule.ip for rule in before.state.rules]
            assert forwarded.target in [each.ip for each in backends_of(before.state)]


def test_a_service_without_endpoints_refuses_the_packet():
    steps = [
        {"at": "0s", "kubectl": "create service clusterip web --tcp=80"},
        {
            "at": "5s",
            "packet": {"from": "node-2", "to": "web"},
            "stops": [{"see": "packet", "figure": "service", "title": "Refused", "say": "{failure}"}],
        },
    ]
    stop = by_title(rows_of(find_scenario(LESSON), f"steps={json.dumps(steps)}", "until=6s", "expect=[]"))["Refused"]
    assert (labels_of(stop)[-1], final_state(stop).results) == ("refused", ["1 refused"])


def test_the_requests_of_a_program_are_recorded_up_to_a_limit(tmp_path):
    command = '[sh, -c, "sleep 25; while true; do wget -q -T 1 -O /dev/null web; sleep 1; done"]'
    rows = rows_of(changed_lesson(tmp_path, "[sleep, infinity]", command))
    packets = [row for row in rows if row.get("record") == "packet" and row["t"] < 50 and row["t"] % 5]
    assert len(packets) == CLIENT_PACKETS_MAX
    assert {row["fields"]["node"] for row in packets} == {"node-1"}


def test_a_rule_that_leads_to_a_removed_pod_is_stale_until_the_next_sync():
    recording = json.dumps(lesson_rows("recreate-or-roll")).replace('"figure": "kubelet"', '"figure": "service"')
    stops = {stop.words.title: stop for stop in stops_of(json.loads(recording))[0]}
    late, synced = (final_state(stops[title]) for title in ("Late rules", "A preStop hook"))
    assert (late.is_stale, synced.is_stale) == (True, False)


@pytest.mark.parametrize(
    ("spec", "words", "backends"),
    [
        ({"clusterIP": "10.96.0.2"}, "has the address 10.96.0.2 and", 1),
        ({"clusterIP": "None"}, "has no cluster IP and", 1),
        ({"type": "ExternalName"}, "has no cluster IP and", 0),
    ],
)
def test_only_some_services_have_an_address_and_select_pods(spec, words, backends):
    script = Script(ServiceFigure)
    script.write("Pod default/a", labels={"app": "a"}, spec={"nodeName": "n"})
    script.write("Service default/a", spec={"selector": {"app": "a"}, **spec})
    assert words in script.description()
    assert len(backends_of(script.state())) == backends


def test_a_sentence_names_an_endpoint_without_a_pod_by_its_address():
    script = Script(ServiceFigure)
    script.write("Service default/a")
    endpoints = [{"addresses": ["10.0.0.1"]}]
    script.write("EndpointSlice default/a", labels={"kubernetes.io/service-name": "a"}, endpoints=endpoints)
    assert script.figure.values(Focus())["ready_pods"] == ["10.0.0.1"]


@pytest.mark.parametrize(("host", "proxy"), [("stopping", "connected"), ("stopped", "stopped")])
def test_kube_proxy_runs_until_its_node_has_shut_down(host, proxy):
    script = Script(ServiceFigure)
    script.write("Node n")
    script.observe(OutageChange(states={"n": host}))
    assert script.state().proxy == proxy
