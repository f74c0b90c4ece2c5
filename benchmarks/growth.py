"""Ten times the size: how many times the CPU time does a command take? And does a long list hold others up?"""

import asyncio
import json
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from pathlib import Path

import aiohttp
import yaml

from benchmarks.measure import Figure
from benchmarks.user import CONFIG_MAPS, DEPLOYMENTS, PODS, User, credentials, deployment, new_user

GROWTH_MAX = 12
OBJECTS, CLIENTS = 20_000, 100
LISTS = {
    "JSON": ("", "application/json"),
    "a table": ("", "application/json;as=Table;v=v1;g=meta.k8s.io"),
    "protobuf": ("", "application/vnd.kubernetes.protobuf"),
    "a selection": ("?labelSelector=app%3Dnone", "application/json"),
}

Rows = Iterator[tuple[str, float]]


def growth() -> list[Figure]:
    """A row for each command."""
    return [
        Figure(f"tenfold: {what}", large / small, "times", at_most=GROWTH_MAX, note=f"{small:.2f} s, {large:.2f} s")
        for what, (small, large) in measured().items()
    ]


def measured() -> dict[str, list[float]]:
    """Seconds at the usual size, which a row names, and at ten times that."""
    found: dict[str, list[float]] = {}
    for times in (1, 10):
        with new_user() as user:
            for what, seconds in (*of_files(user, times), *of_a_cluster(user, times)):
                found.setdefault(what, []).append(seconds)
    return found


def of_files(user: User, times: int) -> Rows:
    services = {f"s{n}": {"image": "nginx", "ports": [f"{8000 + n}:80"]} for n in range(30 * times)}
    (user.home / "compose.yaml").write_text(yaml.dump({"services": services}))
    yield "compose convert, 30 services", user.seconds("compose", "convert", "compose.yaml")
    steps = [
        {"at": f"{n}s", "kubectl": f"create deployment d{n} --image=nginx --replicas=2"} for n in range(50 * times)
    ]
    spec = {"title": "Many", "cluster": {"nodes": 10}, "steps": steps, "until": f"{50 * times + 10}s"}
    write_scenario(user, "many", spec)
    yield "run, 50 steps", user.seconds("run", "many.yaml", "--trace", "many.jsonl")
    yield "narrate its recording", user.seconds("narrate", "many.jsonl")
    yield "report of it", user.seconds("report", "many.jsonl", "many.html")
    yield "why in it", user.seconds("why", "deployment/d7", "--trace", "many.jsonl")
    yield "compare it with itself", user.seconds("compare", "many.jsonl", "many.jsonl")
    yield "run --report, 10 workloads", time_report(user, 10 * times)


def time_report(user: User, workloads: int) -> float:
    """A report explains each object at each stop. Draining a node gives it stops at which many objects change."""
    (user.home / "app.yaml").write_text(yaml.dump_all(deployment(f"w{number}", 2) for number in range(workloads)))
    steps = [{"kubectl": "apply -f app.yaml"}, {"at": "20s", "kubectl": "drain node-2 --ignore-daemonsets"}]
    write_scenario(user, "drained", {"title": "Drained", "cluster": {"nodes": 4}, "steps": steps, "until": "90s"})
    return user.seconds("run", "drained.yaml", "--quiet", "--report", "drained.html")


def write_scenario(user: User, name: str, spec: dict[str, object]) -> None:
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": name}, "spec": spec}
    (user.home / f"{name}.yaml").write_text(yaml.dump(scenario))


def of_a_cluster(user: User, times: int) -> Rows:
    yield "start, 50 nodes", user.seconds("start", "--nodes", 50 * times, "--behavior", "hollow", "--no-rate-limits")
    user.run("pause")  # Stepped, so that a busy machine does not count more heartbeats.
    before = user.service_seconds()
    for number in range(times):
        user.ask("POST", DEPLOYMENTS, deployment(f"d{number}", 1000))
    while any(each["status"].get("readyReplicas") != 1000 for each in user.ask("GET", DEPLOYMENTS)["items"]):
        user.ask("POST", "step", {"seconds": 5})
    yield "1,000 Pods become ready", user.service_seconds() - before
    pod = user.ask("GET", f"{PODS}?limit=1")["items"][0]["metadata"]["name"]
    yield "why of one", user.seconds("why", f"pod/{pod}")
    yield "explain-schedule of one", user.seconds("explain-schedule", pod)
    yield "import of the cluster", user.seconds("import", "--context", "kubesim", "-o", "imported")
    user.run("stop")
    yield "start with these Pods", user.seconds("start")


def long_lists() -> list[Figure]:
    """The longest wait of a small request while a hundred clients list 28 MB, in each form."""
    figures = []
    with new_user() as user, ProcessPoolExecutor(1) as others:
        user.run("start", "--nodes", 0)
        with closing(user.connect()) as connection:
            for number in range(OBJECTS):
                body = json.dumps({"metadata": {"name": f"c-{number}"}, "data": {"a": "x" * 1000}})
                connection.request("POST", CONFIG_MAPS, body, {"Content-Type": "application/json"})
                connection.getresponse().read()
            for form in LISTS:
                crowd, longest, worked = others.submit(list_at_once, user.home, form), 0.0, 0.0
                while not crowd.done():
                    began, before = time.perf_counter(), user.service_seconds()
                    connection.request("GET", f"{CONFIG_MAPS}/c-7")
                    connection.getresponse().read()
                    longest = max(longest, time.perf_counter() - began)
                    worked = max(worked, user.service_seconds() - before)
                    time.sleep(0.02)
                crowd.result()
                note = f"{worked * 1000:.0f} ms of the server's CPU time"
                what = f"a GET while {CLIENTS} clients list {form}"
                figures.append(Figure(what, longest * 1000, "ms", note=note))
    return figures


def list_at_once(home: Path, form: str) -> None:
    (url, context), (query, accept) = credentials(home), LISTS[form]

    async def read(client: aiohttp.ClientSession, path: str) -> None:
        async with client.get(path, headers={"Accept": accept, "Accept-Encoding": "identity"}) as answer:
            assert answer.status == 200
            while await answer.content.readany():
                pass

    async def crowd() -> None:
        async with aiohttp.ClientSession(url, connector=aiohttp.TCPConnector(ssl=context, limit=0)) as client:
            for path in (f"{CONFIG_MAPS}/c-7", CONFIG_MAPS + query):  # First all connect, so that all ask at once.
                await asyncio.gather(*(read(client, path) for _ in range(CLIENTS)))

    asyncio.run(crowd())
