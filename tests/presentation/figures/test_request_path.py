"""The figure `request-path`, and the records from which it takes the hops."""

import json

import pytest

from kubesim.api.traffic import PROGRAM_REQUEST
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.request_path.builder import RequestPathFigure
from kubesim.presentation.figures.request_path.views import Tag
from kubesim.presentation.figures.whole_cluster import ClusterFigure
from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.figures.scripted import READY, Script
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of

SETUP = (
    "create deployment site --image=nginx:1.27 --replicas=8",
    "expose deployment site --port=80 --target-port=8080",
    "create secret generic login --from-literal=TOKEN=hunter22",
    "create deployment shell --image=busybox --replicas=0 -- sleep 3600",
    "set env deployment/shell --from=secret/login",
    "scale deployment/shell --replicas=1",
)


def in_shell(script):
    return {"kubectl": f"exec deploy/shell -- sh -c '{script}; true'"}


STEPS = {
    "idle": {"kubectl": "get services"},
    "wrong targetPort": in_shell("wget -qO- site"),
    "fixed": {"kubectl": """patch service site -p '{"spec":{"ports":[{"port":80,"targetPort":80}]}}'"""},
    "success": in_shell("wget -qO- site"),
    "wrong port": in_shell("wget -T 1 -qO- site:81"),
    "lookup": in_shell("nslookup site"),
    "unknown name": in_shell("nslookup nope"),
    "other namespace": in_shell("nslookup nope; sleep 1; wget -qO- nope.shop"),
    "secret": in_shell("wget -qO- site/$TOKEN"),
    "loop": in_shell("for i in $(seq 15); do wget -qO- site/loop; done"),
    "packet": {"packet": {"from": "node-1", "to": "site", "times": 3}},
    "typo": {"kubectl": """patch service site -p '{"spec":{"selector":{"app":"sight"}}}'"""},
    "no replicas": {"kubectl": "create deployment sight --image=nginx:1.27 --replicas=0"},
    "policies": {"kubectl": ["set selector service site app=site", "apply -f policies.json"]},
    "dropped": in_shell("wget -T 1 -qO- site"),
    "new label": {"kubectl": "label pods -l app=shell role=friend"},
    "alias": {"kubectl": """patch service site -p '{"spec":{"type":"ExternalName","externalName":"a.example"}}'"""},
}


def policy(name, **spec):
    header = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
    return header | {"metadata": {"name": name}, "spec": {"podSelector": {}, **spec}}


def scenario_of(steps, commands=SETUP, **cluster):
    written = [
        {
            "at": f"{20 + 10 * index}s",
            **{name: value for name, value in step.items() if name != "show"},
            "stops": [
                {"after": "3s", "figure": "request-path", "title": title, "say": "{failed_requests} of {requests}."}
                | {name: value for name, value in step.items() if name == "show"}
            ],
        }
        for index, (title, step) in enumerate(steps.items())
    ]
    setup = [{"at": "0s", "kubectl": each, "stops": []} for each in commands]
    spec = {
        "title": "Paths",
        "cluster": {"nodes": 1, **cluster},
        "until": f"{20 + 10 * len(steps)}s",
        "steps": setup + written,
    }
    return {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "paths"}, "spec": spec}


@pytest.fixture(scope="module")
def rows(tmp_path_factory):
    path = tmp_path_factory.mktemp("paths") / "scenario.yaml"
    path.write_text(json.dumps(scenario_of(STEPS)))
    friends = {"from": [{"podSelector": {"matchLabels": {"role": "friend"}}}]}
    policies = [policy("deny"), policy("deny-again"), policy("friends", ingress=[friends])]
    path.with_name("policies.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": policies}))
    return rows_of(path, seed=1)


@pytest.fixture(scope="module")
def stops(rows):
    return {stop.words.title: stop for stop in stops_of(rows)[0]}


def outcome_of(stop):
    trail = final_state(stop).flows[-1].trail
    return trail.end, trail.reason, trail.response


def test_before_any_request_a_service_leads_to_six_pods_and_counts_the_rest(stops):
    state = final_state(stops["idle"])
    (service,), (group,) = state.services, state.groups
    assert service.selector == group.tags == [Tag("app=site", matches=True)]
    assert (len(service.endpoints), group.hidden, state.flows) == (6, 2, [])


def test_a_request_to_a_wrong_target_port_travels_and_fails_beside_the_open_port(stops):
    stop = stops["wrong targetPort"]
    state = final_state(stop)
    assert labels_of(stop) == ["DNS", "site", "refused"]
    assert outcome_of(stop) == ("pod", "port closed", "refused")
    assert [(each.port, each.open_port) for each in state.groups[0].backends if each.is_closed] == [(8080, "80")]
    assert state.services[0].ports == Tag("80 → 8080", matches=False)


def test_a_result_appears_only_after_its_request_has_travelled(stops):
    flows = [flow for frame in stops["wrong targetPort"].frames for flow in frame.state.flows]
    assert [(each.is_sending, len(each.results)) for each in flows[:2]] == [(True, 0), (False, 1)]


def test_a_change_of_the_service_removes_the_trail_and_keeps_the_results(stops):
    assert final_state(stops["fixed"]).flows[0].trail is None
    assert outcome_of(stops["success"]) == ("pod", "", "HTTP 200")
    assert stops["success"].words.say == "1 of 2."


def test_a_request_to_a_port_that_the_service_lacks_gets_no_response(stops):
    assert outcome_of(stops["wrong port"]) == ("service", "no rule for port 81", "timed out")
    assert labels_of(stops["wrong port"]) == ["DNS", "site:81"]


def test_the_queries_of_nslookup_are_one_lookup_that_ends_at_the_dns(stops):
    assert outcome_of(stops["lookup"]) == ("dns", "", final_state(stops["lookup"]).services[0].address)
    assert outcome_of(stops["unknown name"]) == ("dns", "unknown name", "NXDOMAIN")
    flow = final_state(stops["unknown name"]).flows[-1]
    assert (flow.title, len(flow.results)) == ("shell → nope", 1)


def test_the_records_of_programs_are_limited_and_contain_no_secret(rows):
    hops = [row["fields"]["hops"] for row in rows if row.get("record") == "program_request"]
    assert [each["path"] for each in hops if each["status"] == "HTTP 404"] == ["***", *["/loop"] * 10]
    assert "hunter22" not in json.dumps(hops)


def test_a_selector_that_matches_nothing_is_compared_with_the_closest_labels(stops):
    state = final_state(stops["typo"])
    assert state.services[0].selector == [Tag("app=sight", matches=False)]
    assert [each.tags for each in state.groups] == [[Tag("app=site", matches=False)]]


def test_a_correct_selector_without_pods_is_not_compared_with_other_pods(stops):
    groups = final_state(stops["no replicas"]).groups
    assert [(each.workload, each.note) for each in groups] == [("Deployment default/sight", "no Pods")]


def test_policies_that_no_stop_names_are_drawn_and_one_with_rules_is_preferred(stops):
    state = final_state(stops["policies"])
    assert ([each.name for each in state.policies], state.omitted) == (["deny", "friends"], "+1 NetworkPolicy object")
    assert state.room.has_footnote


def test_a_new_label_on_the_client_removes_the_trail_of_its_dropped_request(stops):
    assert final_state(stops["dropped"]).flows[0].trail.end == "policy"
    assert final_state(stops["new label"]).flows[0].trail is None


def test_an_external_name_service_selects_no_pods(stops):
    (service,) = final_state(stops["alias"]).services
    assert (service.address, service.selector) == ("a.example", [])


def test_a_recording_without_hops_has_results_but_no_trail(rows):
    old = [row | {"fields": row["fields"] | {"hops": {}}} if "record" in row else row for row in rows]
    (flow,) = final_state(stops_of(old)[0][list(STEPS).index("packet")]).flows
    assert (flow.client, len(flow.results), flow.trail) == ("Node node-1", 3, None)


@pytest.mark.parametrize(
    ("lesson", "title", "outcome"),
    [
        ("ingress", "No rule matches", ("ingress", "no rule matches", "HTTP 404")),
        ("ingress", "A rule without endpoints", ("service", "no endpoints", "HTTP 503")),
        ("network-policy", "One client connects", ("policy", "dropped", "timed out")),
        ("load-balancer", "Only inside the cluster", ("network", "no route", "timed out")),
        ("dns-down", "Only names fail", ("dns", "no endpoints", "no DNS server")),
        ("canary", "Version 2 has a bug", ("pod", "HTTP 500", "HTTP 500")),
        ("service-without-endpoints", "Connection refused", ("service", "refused", "refused")),
    ],
)
def test_a_request_of_a_lesson_fails_at_its_hop_in_a_layout_that_never_changes(lesson, title, outcome):
    stops, _ = lesson_stops(lesson, seed=1)
    assert outcome_of(stops[title]) == outcome
    room = final_state(stops[title]).room
    assert all(frame.state.room == room for stop in stops.values() for frame in stop.frames)


def test_a_policy_is_compared_with_the_labels_of_clients_only_after_the_question():
    stops, _ = lesson_stops("network-policy", seed=1)
    asked, answered = (final_state(stops[title]).clients for title in ("An allow rule", "One client connects"))
    assert [each.tags for each in asked] == [[Tag("role=friend")], [Tag("role=stranger")]]
    assert [each.tags[0].matches for each in answered] == [True, False]


INGRESS_SETUP = (
    "create deployment web --image=nginx:1.27",
    "create deployment shell --image=busybox -- sleep 3600",
    "create service nodeport web --tcp=80:80 --tcp=81:8081",
    """patch service web -p '{"spec":{"ports":[{"port":81,"nodePort":31000}]}}'""",
    "create ingress web --rule=/=web:99 --rule=/second=web:81",
)
CONTROLLER = "ingress-nginx-controller.ingress-nginx"
INGRESS_STEPS = {
    "unused": {"kubectl": "create service clusterip unused --clusterip=None", "show": ["service/unused", "dns"]},
    "no Pod name": in_shell("wget -qO- web-0.db") | {"show": []},
    "headless": {"kubectl": "expose deployment web --name=db --cluster-ip=None --port=80"},
    "node port": in_shell("wget -qO- 192.168.49.2:31000"),
    "wrong port": in_shell(f"wget -qO- {CONTROLLER}"),
    "second port": in_shell(f"wget -qO- {CONTROLLER}/second"),
    "annotation": {"kubectl": "annotate ingress web nginx.ingress.kubernetes.io/rewrite-target=/"},
    "policy": {"kubectl": "apply -f policy.json"},
    "dropped": in_shell("wget -T 1 -qO- web"),
    "new label": {"kubectl": "label namespace default team=a"},
    "ReplicaSet": {"kubectl": "get services", "show": ["service/web", "replicaset/web-*"]},
}


@pytest.fixture(scope="module")
def states(tmp_path_factory):
    path = tmp_path_factory.mktemp("ingress") / "scenario.yaml"
    path.write_text(json.dumps(scenario_of(INGRESS_STEPS, INGRESS_SETUP, addons=["ingress"])))
    rule = {"from": [{"namespaceSelector": {"matchLabels": {"team": "a"}}}], "ports": [{"port": 80, "protocol": "UDP"}]}
    path.with_name("policy.json").write_text(json.dumps(policy("team", ingress=[rule])))
    return {stop.words.title: final_state(stop) for stop in stops_of(rows_of(path, seed=1))[0]}


@pytest.mark.parametrize("title", ["node port", "second port"])
def test_a_service_shows_the_port_that_a_request_has_used(states, title):
    assert states[title].services[0].ports == Tag("81 → 8081", matches=False)


def test_an_ingress_rule_with_a_wrong_port_does_not_blame_the_endpoints(states):
    assert states["wrong port"].flows[-1].trail.reason == "no port 99"


@pytest.mark.parametrize(
    ("before", "after"), [("no Pod name", "headless"), ("dropped", "new label"), ("second port", "annotation")]
)
def test_a_headless_service_namespace_labels_and_ingress_annotations_are_on_the_path(states, before, after):
    assert states[before].flows[-1].trail.reason
    assert states[after].flows[-1].trail is None


def test_a_policy_is_compared_with_a_client_that_bypasses_the_ingress_controller(states):
    assert [states[title].policies[0].allows[0].matches for title in ("dropped", "new label")] == [False, True]


def test_a_policy_names_any_protocol_but_tcp(states):
    assert states["policy"].policies[0].allows[1] == Tag("on port 80/UDP")


def test_the_replica_set_of_a_deployment_has_its_pods(states):
    assert [len(each.backends) for each in states["ReplicaSet"].groups] == [1]


def test_a_headless_service_without_endpoints_has_no_address(states):
    assert (states["unused"].dns.name, states["unused"].dns.address) == ("unused", "")


def with_named_ports(figure=RequestPathFigure, **hops):
    """Sends a request to a Service whose Pod has the port `http`, but not `metrics`."""
    script = Script(figure)
    ports = [
        {"name": "first", "port": 90, "targetPort": "metrics", "nodePort": 30090},
        {"name": "second", "port": 80, "targetPort": "http", "nodePort": 30080},
    ]
    script.write("Node n", status=READY)
    script.write("Pod default/a", labels={"app": "web"}, status=READY | {"podIP": "10.0.0.1"})
    script.write("Service default/web", spec={"selector": {"app": "web"}, "ports": ports})
    script.write(
        "EndpointSlice default/web-1",
        labels={"kubernetes.io/service-name": "web"},
        endpoints=[{"targetRef": {"name": "a"}}],
        ports=[{"name": "second", "port": 8080}],
    )
    path = {"node": "n", "source": "10.0.0.1", "host": "web", "port": 80, "service": "default/web", "hop": "pod"}
    script.record(PROGRAM_REQUEST, hops=path | hops)
    return script


def test_a_request_through_an_ingress_has_used_a_named_target_port():
    assert with_named_ports(ingress="default/web", target_port=8080).state().services[0].ports == Tag("80 → http")


def test_a_request_to_a_load_balancer_shows_the_node_port_of_its_port():
    assert with_named_ports(node="outside", entry="n").state().entry.entrances[0].text == ":30080"


@pytest.mark.parametrize(("port", "matches", "until"), [(90, False, None), (80, None, 20)])
def test_a_target_port_name_that_no_pod_has_is_a_lasting_failure(port, matches, until):
    hops = {"port": port, "hop": "service", "status": "refused", "has_failed": True}
    assert with_named_ports(**hops).state().services[0].ports.matches is matches
    assert with_named_ports(ClusterFigure, **hops).figure.state(Focus(is_live=True)).request.until == until


@pytest.mark.parametrize(("status", "outcome"), [("HTTP 404", "no rule matches"), ("untrusted", "TLS error")])
def test_a_request_that_ends_at_the_ingress_controller_blames_no_service(status, outcome):
    script = with_named_ports(ClusterFigure, hop="ingress", status=status, has_failed=True)
    request = script.figure.state(Focus(is_live=True)).request
    assert (request.outcome, request.service) == (outcome, "")


def test_a_selector_is_not_compared_with_the_pods_of_another_service_or_namespace():
    script = with_named_ports()
    script.write("Deployment default/api", spec={"template": {"metadata": {"labels": {"app": "api"}}}})
    script.write("Service default/api", spec={"selector": {"app": "api"}})
    script.write("Service other/web", spec={"selector": {"app": "web"}})
    for key in ("Service default/api", "Service other/web"):
        services = script.figure.state(Focus(objects=("Service default/web", key))).services
        assert [each.selector[0].matches for each in services] == [True, None]


def test_a_policy_with_many_peers_shows_the_one_that_allows_the_client():
    script = with_named_ports()
    peers = [{"podSelector": {"matchLabels": {"app": name}}} for name in ("monitor", "web", "backup")]
    script.write(
        "NetworkPolicy default/p", spec={"podSelector": {}, "policyTypes": ["Ingress"], "ingress": [{"from": peers}]}
    )
    assert script.state().policies[0].allows == [Tag("app=web", matches=True), Tag("+2 more")]


@pytest.mark.parametrize(("namespace", "has_trail"), [("default", False), ("other", True)])
def test_a_service_with_the_same_name_in_another_namespace_is_not_on_the_path(namespace, has_trail):
    script = with_named_ports(uses_dns=True)
    script.write(f"Service {namespace}/web")
    assert bool(script.state().flows[0].trail) is has_trail


@pytest.mark.parametrize("host", ["db", "db-0.db", "db-0.db.default.svc.cluster.local"])
def test_the_lookup_of_a_pod_shows_its_headless_service(host):
    script = Script(RequestPathFigure)
    for name in ("db", "newer"):
        script.write(f"Service default/{name}", spec={"clusterIP": "None"})
    script.record(PROGRAM_REQUEST, hops={"node": "n", "host": host, "hop": "dns"})
    assert [each.name for each in script.state().services] == ["db"]


def test_lookups_of_different_names_have_separate_results(stops):
    flows = final_state(stops["other namespace"]).flows
    assert [(each.title, len(each.results)) for each in flows] == [("shell → nope", 2), ("shell → nope.shop", 1)]


def test_clients_with_the_same_name_in_two_namespaces_have_separate_results(tmp_path):
    namespaces = ("default", "shop")
    commands = ["create namespace shop", *(f"run c -n {each} --image=nginx:1.27" for each in namespaces)]
    scenario = scenario_of({"idle": STEPS["idle"]}, commands)
    scenario["spec"]["traffic"] = [
        {"name": each, "from": f"pod/{each}/c", "to": "site", "at": "20s", "rate": 1} for each in namespaces
    ]
    path = tmp_path / "scenario.yaml"
    path.write_text(json.dumps(scenario))
    flows = final_state(stops_of(rows_of(path, seed=1))[0][-1]).flows
    assert sorted(each.client for each in flows) == ["Pod default/c", "Pod shop/c"]


@pytest.mark.parametrize(("path_type", "is_reachable"), [("Prefix", False), ("Exact", True)])
def test_a_rule_for_all_paths_overrides_the_default_backend(path_type, is_reachable):
    script = with_named_ports(ingress="default/web")
    web, fallback = ({"service": {"name": name, "port": {"number": 80}}} for name in ("web", "fallback"))
    rule = {"host": "a.example", "http": {"paths": [{"path": "/", "pathType": path_type, "backend": web}]}}
    script.write("Ingress default/web", spec={"rules": [rule], "defaultBackend": fallback})
    assert [bool(each.service) for each in script.state().entry.entrances] == [True, is_reachable]


def test_a_service_without_pods_leads_to_the_cron_job_whose_pod_template_it_selects():
    script = Script(RequestPathFigure)
    labels = {"app": "web"}
    for name, own, of_pods in (("own", labels, None), ("template", None, labels)):
        template = {"metadata": {"labels": of_pods}, "spec": {"containers": [{}]}}
        script.write(f"CronJob default/{name}", labels=own, spec={"jobTemplate": {"spec": {"template": template}}})
    script.write("Service default/web", spec={"selector": labels})
    assert [each.workload for each in script.state().groups] == ["CronJob default/template"]


def test_a_policy_card_shortens_the_prefixes_of_labels():
    script = Script(RequestPathFigure)
    labels = {"app.kubernetes.io/name": "web"}
    script.write("Pod default/web", labels=labels, spec={"containers": []}, status=READY)
    script.write("Service default/web", spec={"selector": labels})
    script.write("NetworkPolicy default/web", spec={"podSelector": {"matchLabels": labels}, "policyTypes": ["Ingress"]})
    assert [each.selects for each in script.state().policies] == [Tag("…/name=web")]


def test_a_failure_in_a_later_tier_is_drawn_with_its_last_hop(tmp_path):
    tiers = ("front", "back", "db")
    commands = [f"create deployment {name} --image={name}:1 --port=80" for name in tiers]
    commands += [f"expose deployment {name}" for name in tiers]
    request = {"packet": {"from": "node-1", "to": "front"}}
    steps = {"stopped": {"kubectl": "scale deployment db --replicas=0"}, "request": request}
    images = {"front:1": {"calls": ["back:80"]}, "back:1": {"calls": ["db:80"]}}
    path = tmp_path / "scenario.yaml"
    path.write_text(json.dumps(scenario_of(steps, commands, images=images)))
    state = final_state(stops_of(rows_of(path, seed=1))[0][-1])
    assert [each.title for each in state.flows] == ["node-1 → front", "back → db"]
    assert [each.trail.reason for each in state.flows] == ["call to back fails", "no endpoints"]
    assert [each.trail.is_relayed for each in state.flows] == [True, False]
    assert not any(each.has_failed for group in state.groups for each in group.backends)
    assert [each.unused for each in state.clients] == [("Service default/db",), ("Service default/front",)]


def test_between_two_tiers_the_call_is_drawn_and_not_an_earlier_wait(tmp_path):
    commands = [f"create deployment {name} --image={name}:1 --port=80" for name in ("front", "db")]
    commands += ["expose deployment front", "expose deployment db", "run waiter --image=busybox -- sleep 3600"]
    steps = {"wait": {"kubectl": "exec waiter -- nc -z db 80", "show": ["service/front", "service/db"]}}
    scenario = scenario_of(steps, commands, images={"front:1": {"calls": ["db:80"]}})
    scenario["spec"]["traffic"] = [{"name": "users", "to": "http://front", "at": "15s", "rate": 1}]
    path = tmp_path / "scenario.yaml"
    path.write_text(json.dumps(scenario))
    state = final_state(stops_of(rows_of(path, seed=1))[0][-1])
    assert [each.title for each in state.flows] == ["node-1 → front", "front → db"]


def test_a_reply_in_another_protocol_has_no_http_status(tmp_path):
    commands = ["create deployment cache --image=redis:7 --port=6379", "expose deployment cache"]
    path = tmp_path / "scenario.yaml"
    steps = {"ping": {"kubectl": "exec deploy/cache -- redis-cli -h cache ping"}}
    path.write_text(json.dumps(scenario_of(steps, commands)))
    state = final_state(stops_of(rows_of(path, seed=1))[0][-1])
    assert [each.trail.response for each in state.flows] == ["answered"]


def test_a_row_is_a_sample_if_the_network_has_omitted_requests_of_a_program(stops):
    flows = [final_state(stops[title]).flows[-1] for title in ("success", "loop")]
    assert [(len(each.results), each.is_sample) for each in flows] == [(2, False), (10, True)]
