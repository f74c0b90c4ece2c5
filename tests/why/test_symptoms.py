"""`why` for failed requests and lookups: asked with the URL, or with an object that the attempt involved."""

from pathlib import Path

import pytest
import yaml

from kubesim.addons import Addons
from kubesim.api.errors import BadRequestError
from kubesim.api.resources import PODS, SERVICES
from kubesim.kubectl.errors import PlainError
from kubesim.proxy.attempt_log import RECORDS_MAX
from kubesim.serve.control.why import explain_object
from kubesim.why.conclusion.summary import PATH
from kubesim.why.network.packet import trace_packet
from tests.explained import ask, stated
from tests.why.test_references import answer_after

CASES = yaml.safe_load(Path(__file__).with_name("symptoms.yaml").read_text(encoding="utf-8"))
CONTROLLER = "http://ingress-nginx-controller.ingress-nginx"

pytestmark = pytest.mark.cluster(nodes=2)


async def prepare(cluster, *steps, addons=("dns",)):
    for addon in addons:
        await Addons(cluster).enable(addon)
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run("expose deployment web --port=80")
    await cluster.kubectl.run("run client --image=curlimages/curl --command -- sleep 36000")
    await cluster.kubectl.run("run bystander --image=nginx")
    await cluster.run_for(20)
    for step in steps:
        if isinstance(step, str):
            await cluster.kubectl.run(step)
        else:
            ((name, spec),) = step.items()
            kind, _, name = name.partition("/")
            await cluster.apply(
                {"apiVersion": "networking.k8s.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}
            )
    await cluster.run_for(45)


async def try_symptom(cluster, target, source="client"):
    return await explain_object(cluster, {"object": target, "from": source})


async def succeeds(cluster, command, source="client"):
    try:
        await cluster.kubectl.run(f"exec {source} -- {command}")
    except PlainError:
        return False
    return True


def headline(cluster, wanted):
    return ask(cluster, wanted)["summary"]["headline"]


@pytest.mark.parametrize("name", CASES)
async def test_the_headline_has_the_cause_of_a_request_that_curl_cannot_make(cluster, name):
    case = CASES[name]
    source = case.get("source", "client")
    await prepare(cluster, *case.get("steps", ()), addons=("dns", "ingress") if CONTROLLER in case["url"] else ("dns",))

    answer = await try_symptom(cluster, case["url"], source)
    assert cluster.sim.trace.attempts == []
    assert not await succeeds(cluster, f"curl -sSf -m 3 {case['url']}", source)

    assert answer["failed"]
    for summary in [answer["summary"], *(ask(cluster, each)["summary"] for each in case["about"])]:
        text = " ".join([summary["headline"], *(each for each in summary["reasons"] if each.startswith(PATH))])
        assert [each for each in case["cause"] if each not in text] == []
        assert case["cause"][-1] in summary["headline"]
    assert f"Pod {source}" not in " ".join(ask(cluster, "pod/bystander")["said"])


async def test_a_symptom_that_works_says_so_and_leaves_no_trace(cluster):
    await prepare(cluster)
    log = await cluster.kubectl.run("logs deploy/web")
    before = cluster.sim.clock.now_ns(), cluster.etcd.store.revision

    answers = [await try_symptom(cluster, each) for each in ("http://web/", "web:80", "web.default")]
    answers.append(await try_symptom(cluster, "http://localhost/", "deploy/web"))

    assert (cluster.sim.clock.now_ns(), cluster.etcd.store.revision) == before
    assert await cluster.kubectl.run("logs deploy/web") == log
    assert [each["failed"] for each in answers] == [False] * 4
    assert "HTTP 200" in answers[0]["now"]
    assert await succeeds(cluster, "curl -sSf http://web/")


async def test_a_symptom_fails_if_only_one_endpoint_does(cluster):
    await prepare(cluster, "run mute --image=busybox --labels=app=web --command -- sleep 3600")
    answer = await try_symptom(cluster, "http://web/")
    assert "Pod mute" in answer["summary"]["headline"]
    assert "of 24 attempts failed" in answer["notes"][0]


async def request_until(cluster, outcome):
    for _ in range(30):
        if await succeeds(cluster, "curl -sS http://web/") == outcome:
            return
    pytest.fail("the Service never chose that endpoint")


@pytest.mark.parametrize("fix", ["label pod mute app-", "delete pod mute --wait=false"])
async def test_a_success_at_another_endpoint_does_not_end_a_failure(cluster, fix):
    await prepare(cluster, "run mute --image=busybox --labels=app=web --command -- sleep 3600")
    await request_until(cluster, False)
    await request_until(cluster, True)
    (problem,) = (await explain_object(cluster, {}))["problems"]
    for text in (problem["cause"], headline(cluster, "service/web")):
        assert "In Pod mute, no process listens on port 80" in text
        assert "succeeded" not in text

    await cluster.kubectl.run(fix)
    await cluster.run_for(5)
    await request_until(cluster, True)
    assert (await explain_object(cluster, {}))["problems"] == []


async def test_a_success_at_the_pod_that_failed_shows_that_it_was_still_starting(cluster):
    server = "sh -c 'sleep 60; exec nginx -g \"daemon off;\"'"
    await prepare(cluster, f"run slow --image=nginx --labels=app=web --command -- {server}")
    await request_until(cluster, False)
    await cluster.run_for(30)
    for _ in range(12):
        assert await succeeds(cluster, "curl -sS http://web/")
    assert "no readiness probe" in headline(cluster, "service/web")
    assert (await explain_object(cluster, {}))["problems"] == []


async def test_the_host_of_an_ingress_is_requested_from_outside_by_default(cluster):
    await prepare(cluster, "create ingress shop --rule=shop.test/*=cart:80", addons=("ingress",))
    answer = await explain_object(cluster, {"object": "http://shop.test/", "from": ""})
    assert "outside the cluster to http://shop.test/ got HTTP 503" in answer["now"]
    assert "no Service cart" in answer["summary"]["headline"]


async def test_an_invalid_symptom_is_rejected_with_advice(cluster):
    await prepare(cluster)
    for target, source, advice in [
        ("http://web/", "", "--from POD"),
        ("ftp://web/", "client", "not an HTTP URL"),
        ("http://web:99999/", "client", "not an HTTP URL"),
        ("web:0", "client", "not an HTTP URL"),
        ("svc/web", "client", "is an object"),
        ("http://web/", "missing", "there is no Pod"),
        ("http://web/", "deploy/none", "there is no Deployment"),
    ]:
        with pytest.raises(BadRequestError, match=advice):
            await try_symptom(cluster, target, source)


async def test_a_failure_that_has_been_fixed_no_longer_leads(cluster):
    await prepare(cluster)
    assert not await succeeds(cluster, "curl -sS http://cart/")
    assert "no Service cart" in headline(cluster, "pod/client")
    await cluster.kubectl.run("expose deployment web --name=cart --port=80")
    await cluster.run_for(5)
    assert "no Service cart" not in " ".join(ask(cluster, "pod/client")["said"])
    await cluster.run_for(600)
    assert "cart" not in " ".join(ask(cluster, "pod/client")["said"])


async def test_the_other_domains_of_a_successful_nslookup_are_no_failure(cluster):
    await prepare(cluster, "run tools --image=busybox --command -- sleep 3600")
    await succeeds(cluster, "nslookup web", "tools")
    assert "lookup" not in " ".join(ask(cluster, "pod/tools")["said"])


async def test_an_init_container_that_waits_for_a_name_is_explained_by_its_lookups(cluster):
    await prepare(cluster)
    wait = {"name": "wait", "image": "busybox:1.28", "command": ["sh", "-c", "until nslookup mydb; do sleep 2; done"]}
    spec = {"initContainers": [wait], "containers": [{"name": "main", "image": "nginx"}]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "app"}, "spec": spec})
    await cluster.run_for(30)
    text = headline(cluster, "pod/app")
    assert "Init:0/1" in text
    assert "no Service mydb" in text


async def test_a_request_to_a_pod_on_a_crashed_node_names_the_node(cluster):
    await prepare(cluster, "scale deployment web --replicas=0", "cordon node-1", "scale deployment web --replicas=1")
    await cluster.kubectl.run("uncordon node-1")
    await cluster.kubectl.run("cordon node-2")
    await cluster.kubectl.run("run near --image=curlimages/curl --command -- sleep 3600")
    await cluster.run_for(10)
    address = cluster.get(SERVICES, "default/web").object["spec"]["clusterIP"]
    cluster.faults.crash("node-2")
    assert not await succeeds(cluster, f"curl -sS -m 3 http://{address}/", "near")
    text = headline(cluster, "pod/near")
    assert "timed out" in text
    assert "node-2 crashed" in text


async def test_the_log_of_failures_is_bounded_and_keeps_a_rare_one(cluster):
    await prepare(cluster)
    assert not await succeeds(cluster, "curl -sS http://cart/")
    flood = "while true; do for i in 1 2 3 4 5 6 7 8 9; do wget -qO- http://web/$i; done; sleep 10; done"
    await cluster.kubectl.run(f"run flood --image=busybox --command -- sh -c '{flood}'")
    await cluster.run_for(600)
    assert RECORDS_MAX // 4 < len(cluster.sim.trace.attempts) <= RECORDS_MAX
    assert "no Service cart" in headline(cluster, "pod/client")


async def test_the_ingress_controller_records_why_it_ignores_an_ingress(cluster):
    undefault = "annotate ingressclass nginx ingressclass.kubernetes.io/is-default-class-"
    steps = ["create ingress other --class=public --rule=/*=web:80", "create ingress plain --rule=/*=web:80"]
    await prepare(cluster, undefault, *steps, addons=("ingress",))
    stated(ask(cluster, "ingress/other"), "ingress.other-class", wanted="public", served="nginx")
    stated(ask(cluster, "ingress/plain"), "ingress.no-class")

    await cluster.kubectl.run("annotate ingressclass nginx ingressclass.kubernetes.io/is-default-class=true")
    await cluster.run_for(5)
    answer = ask(cluster, "ingress/plain")
    stated(answer, "ingress.served")
    assert "has the address" in answer["now"]


async def test_a_request_that_a_policy_should_block_is_explained_by_the_policy_that_allows_it(cluster):
    deny = {"NetworkPolicy/deny": {"podSelector": {}}}
    allow = {"NetworkPolicy/open": {"podSelector": {}, "ingress": [{}]}}
    await prepare(cluster, deny, allow)
    assert "NetworkPolicy open allows" in (await try_symptom(cluster, "http://web/"))["summary"]["headline"]


async def test_an_ingress_without_a_controller_or_without_endpoints_says_so_before_any_request(cluster):
    await prepare(cluster, "create service clusterip cart --tcp=80", "create ingress shop --rule=/*=cart:80", addons=())
    assert "No Ingress controller" in headline(cluster, "ingress/shop")
    await Addons(cluster).enable("ingress")
    await cluster.run_for(30)
    assert "app=cart" in headline(cluster, "ingress/shop")


async def test_a_node_does_not_resolve_services_and_a_stopped_one_sends_nothing(cluster):
    await prepare(cluster)
    assert "node's DNS server" in (await try_symptom(cluster, "http://web/", "node-2"))["summary"]["headline"]
    await cluster.faults.stop("node-2")
    with pytest.raises(BadRequestError, match="node-2 is down"):
        await try_symptom(cluster, "http://web/", "node-2")


async def test_a_lookup_without_the_search_path_is_explained_by_the_full_name(cluster):
    await prepare(cluster, "run tools --image=busybox --command -- sleep 3600")
    assert not await succeeds(cluster, "nslookup web.default", "tools")
    await cluster.run_for(1)
    await succeeds(cluster, "nslookup web", "tools")
    assert headline(cluster, "pod/tools").endswith("The full name is web.default.svc.cluster.local.")


async def test_an_alias_for_a_missing_name_is_reported(cluster):
    await prepare(cluster, "create service externalname ext --external-name=wb.default.svc.cluster.local")
    assert (await explain_object(cluster, {"object": "svc/ext"}))["remedies"] == []
    assert not await succeeds(cluster, "curl -sS http://ext/")
    assert "wb.default.svc.cluster.local, which does not resolve" in headline(cluster, "svc/ext")


async def test_a_server_that_rejects_a_request_after_the_connection_is_no_success(cluster):
    await prepare(cluster, "run kv --image=redis --port=6379 --expose")
    for url in ("http://kv:6379/", "https://kubernetes/api"):
        answer = await try_symptom(cluster, url)
        assert answer["failed"]
        assert "succeeds" not in answer["now"]


async def test_a_later_outage_leads_before_an_earlier_mistake(cluster):
    await prepare(cluster, "scale deployment web --replicas=4")
    assert not await succeeds(cluster, "curl -sS -m 1 http://web:8080/")
    cluster.faults.crash("node-2")
    await cluster.run_for(70)
    assert "node-2 crashed" in headline(cluster, "svc/web")


async def test_a_request_for_another_host_does_not_hide_the_failure_of_an_ingress(cluster):
    await prepare(cluster, "create ingress shop --rule=shop.test/*=cart:80", addons=("ingress",))
    for host in ("shop.test", "other.test"):
        assert not await succeeds(cluster, f"curl -sSf -H Host:{host} {CONTROLLER}/?token=secret")
    assert "http://shop.test/ got HTTP 503" in headline(cluster, "ingress/shop")


@pytest.mark.parametrize(("ending", "cause"), [("", "no Service optional"), ("echo config missing;", "config missing")])
async def test_a_failed_lookup_explains_a_crash_only_if_the_program_ended_with_it(cluster, ending, cause):
    script = f"wget -qO- http://optional; {ending} exit 2"
    await prepare(cluster, f"run app --image=busybox --command -- sh -c '{script}'")
    assert cause in headline(cluster, "pod/app")


async def test_an_error_response_of_the_program_is_quoted(cluster):
    await prepare(cluster)
    assert '"404 Not Found"' in (await try_symptom(cluster, "http://web/missing"))["summary"]["headline"]


async def test_an_ingress_that_uses_the_wrong_protocol_for_its_backend_names_the_annotation(cluster):
    protocol = "nginx.ingress.kubernetes.io/backend-protocol"
    await prepare(cluster, f"create ingress shop --rule=/*=web:80 --annotation={protocol}=HTTPS", addons=("ingress",))
    summary = (await try_symptom(cluster, f"{CONTROLLER}/"))["summary"]
    assert "connects to its backend with HTTPS" in summary["headline"]
    assert protocol in summary["remedies"][0]


async def test_the_host_of_an_ingress_without_an_address_leads_to_that_ingress(cluster):
    await prepare(cluster, "create ingress shop --class=public --rule=shop.test/*=web:80", addons=("ingress",))
    assert (
        "no IngressClass public" in (await try_symptom(cluster, "http://shop.test/", "outside"))["summary"]["headline"]
    )


async def test_a_closed_port_of_a_node_does_not_involve_every_service_with_that_port(cluster):
    await prepare(cluster, "expose deployment web --name=front --port=80 --type=NodePort")
    assert not await succeeds(cluster, "curl -sS http://192.168.49.2/")
    assert "nodePort" in headline(cluster, "svc/front")
    assert "refused" not in " ".join(ask(cluster, "svc/web")["said"])


async def test_a_packet_trace_resolves_names_as_its_pod_does(cluster):
    await prepare(cluster)
    address = cluster.get(SERVICES, "default/web").object["spec"]["clusterIP"]
    spec = {"hostNetwork": True, "hostAliases": [{"ip": address, "hostnames": ["alias"]}]}
    spec["containers"] = [{"name": "main", "image": "busybox", "command": ["sleep", "3600"]}]
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "host"}, "spec": spec})
    await cluster.run_for(10)
    assert (await trace_packet(cluster, "host", "web")).outcome == "unresolved"
    assert (await trace_packet(cluster, "host", "alias")).code == 200


async def test_a_packet_trace_does_not_change_which_pod_an_ingress_chooses(cluster):
    await prepare(
        cluster, "scale deployment web --replicas=2", "create ingress shop --rule=/*=web:80", addons=("ingress",)
    )
    for _ in range(2):
        assert await succeeds(cluster, f"curl -sSf {CONTROLLER}/")
        assert (await trace_packet(cluster, "client", CONTROLLER)).code == 200
    pods = [pod.name for pod in cluster.all(PODS) if pod.name.startswith("web-")]
    logs = ["".join(await cluster.kubectl.run(f"logs {pod}")) for pod in pods]
    assert [log.count("GET / ") for log in logs] == [1, 1]


async def test_a_workload_sends_from_a_pod_whose_node_is_up(cluster):
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    await cluster.run_for(20)
    lost, alive = cluster.all(PODS)
    cluster.faults.crash(lost.object["spec"]["nodeName"])
    url = f"http://{alive.object['status']['podIP']}"
    assert f"from Pod {alive.name}" in (await explain_object(cluster, {"object": url, "from": "deploy/web"}))["now"]


async def test_the_requests_that_are_assumed_for_an_unknown_program_are_no_permission_problem(cluster):
    await cluster.kubectl.run("create serviceaccount shop")
    spec = {"serviceAccountName": "shop", "containers": [{"name": "shop", "image": "example.com/shop:1"}]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "shop"}, "spec": spec})
    await cluster.run_for(30)
    assert (await explain_object(cluster, {}))["problems"] == []


async def test_a_wrong_target_port_is_a_problem_until_it_is_fixed_although_its_client_is_gone(cluster):
    await prepare(
        cluster,
        "expose deployment web --name=shop --port=8080",
        "run once --image=busybox --restart=Never -- sh -c 'sleep 30; wget shop:8080'",
    )
    await cluster.kubectl.run("delete pod once")
    assert [each["objects"] for each in (await explain_object(cluster, {}))["problems"]] == [["service/shop"]]
    await cluster.kubectl.run("""patch service shop -p '{"spec": {"ports": [{"port": 8080, "targetPort": 80}]}}'""")
    await cluster.run_for(5)
    assert (await explain_object(cluster, {}))["problems"] == []


async def test_a_memory_limit_in_thousandths_is_blamed_instead_of_the_node(cluster):
    await prepare(cluster, "set resources deployment web --limits=memory=200m")
    answer = await explain_object(cluster, {"object": "web"})
    stated(answer, "kubelet.pod.sandbox-oom-killed")
    assert answer["summary"]["remedies"][0].startswith("Raise resources.limits.memory")


@pytest.mark.cluster(nodes=1)
async def test_a_request_to_a_node_port_or_to_localhost_is_not_explained_as_traffic_from_the_node(cluster):
    spec = {"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": "203.0.113.0/24"}}]}]}
    expose = "create service nodeport web --tcp=80 --node-port=30080"
    await prepare(cluster, {"NetworkPolicy/open": spec}, "delete service web", expose, addons=())
    assert "NetworkPolicy open allows" in str(await try_symptom(cluster, "http://192.168.49.2:30080/", "outside"))
    assert "to itself" in str(await try_symptom(cluster, "http://localhost/", "bystander"))


async def test_an_unannounced_load_balancer_address_is_explained_by_its_traffic_policy(cluster):
    await cluster.kubectl.run("create service loadbalancer web --tcp=80")
    await cluster.kubectl.run("""patch service web -p '{"spec":{"externalTrafficPolicy":"Local"}}'""")
    status = '{"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.7"}]}}}'
    await cluster.kubectl.run(f"patch service web --subresource=status -p '{status}'")
    await cluster.run_for(3)
    answer = await try_symptom(cluster, "http://192.0.2.7/", "outside")
    assert "had no rule" not in str(answer)
    assert "externalTrafficPolicy Local" in str(answer)


@pytest.mark.cluster(nodes=1)
async def test_unusual_names_ports_and_ingresses_have_a_cause(cluster):
    ports = [{"port": 80, "protocol": "UDP", "nodePort": 30053}]
    sidecar = {"name": "side", "image": "redis", "restartPolicy": "Always", "startupProbe": {"tcpSocket": {"port": 1}}}
    resolver = {"dnsPolicy": "None", "dnsConfig": {"nameservers": ["10.96.0.10"]}}
    steps = [
        {"addon": "ingress"},
        {"Pod/client": {"pod": {"initContainers": [sidecar]}}},
        {"Pod/bare": {"pod": resolver}},
        {"Pod/host": {"container": {"image": "redis"}, "pod": {"hostNetwork": True}}},
        {"Service/web": {"type": "NodePort", "externalIPs": ["192.0.2.9"], "ports": ports}},
        "create ingress all --class=other --default-backend=web:80",
        "create ingress wild --class=other --rule=*.shop.test/*=web:80",
    ]
    await answer_after(cluster, steps, "svc/web")
    for target, source, cause in [
        ("web.svc.cluster.local", "client", "lacks the namespace"),
        ("web", "bare", "search path of that Pod lacks"),
        ("192.168.49.2:30053", "client", "is for UDP"),
        ("192.0.2.9:81", "client", "has no TCP port 81"),
        (CONTROLLER, "client", "no IngressClass other"),
        ("a.shop.test", "client", "Ingress wild has that host"),
    ]:
        answer = await try_symptom(cluster, target, source)
        assert cause in answer["summary"]["headline"]
        assert answer["notes"] == []


@pytest.mark.cluster(nodes=1)
async def test_the_failure_of_an_alias_ends_with_its_target_and_stays_in_its_namespace(cluster):
    alias = "create service externalname ext --external-name=cart.default.svc.cluster.local"
    await prepare(cluster, alias, "create service clusterip ext --tcp=80 -n kube-public", addons=())
    assert not await succeeds(cluster, "curl -sS http://ext/")
    assert "lookup" in headline(cluster, "svc/ext")
    assert "lookup" not in str(ask(cluster, "svc/ext", "kube-public"))
    await cluster.kubectl.run("expose deployment web --name=cart --port=80")
    await cluster.run_for(2)
    answer = await explain_object(cluster, {})
    assert answer["problems"] == []
    assert "service/ext" in answer["limits"][0]


async def test_a_timeout_names_the_partition_and_ends_with_it(cluster):
    pods = [{f"Pod/{name}": {"pod": {"nodeName": node}}} for name, node in (("client", "node-1"), ("web", "node-2"))]
    await answer_after(cluster, [*pods, "expose pod web --port=80"], "svc/web")
    cluster.faults.partition("node-1", "node-2")
    assert not await succeeds(cluster, "curl -sS -m 1 http://web/")
    assert "A network partition" in headline(cluster, "svc/web")
    cluster.faults.repair("node-1", "node-2")
    assert ask(cluster, "")["problems"] == []


async def test_a_response_of_a_program_that_is_not_run_has_a_note(cluster):
    await cluster.kubectl.run("run web --image=example.com/web --port=80 --expose")
    await cluster.run_for(30)
    answer = await try_symptom(cluster, "http://web/", "web")
    assert "example.com/web is not simulated" in answer["notes"][0]
