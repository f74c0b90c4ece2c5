"""Python programs in containers: their output, exit codes and environment."""

from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.containers.python.source import instrument

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
TRACEBACK = """Traceback (most recent call last):
  File "<string>", line 4, in <module>
    f(0)
  File "<string>", line 2, in f
    return 1 / x
ZeroDivisionError: division by zero
"""
NO_FLASK = """Traceback (most recent call last):
  File "<string>", line 1, in <module>
    import flask
ModuleNotFoundError: No module named 'flask'
"""
SERVER = """
from http.server import BaseHTTPRequestHandler, HTTPServer
count = 0
class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        global count
        count += 1
        self.send_response(200)
        self.end_headers()
        self.wfile.write(("%s %d" % (self.path, count)).encode())
HTTPServer(("", 8000), Handler).serve_forever()
"""


async def start(cluster: SimCluster, name: str, code: str, seconds: float = 15, **container: Any) -> Object:
    """Runs a program in a Pod; returns the status of its container after a while."""
    fields = {"name": "c", "image": "python:3.14", "command": ["python", "-c", code], **container}
    spec = {"containers": [fields], "restartPolicy": "Never"}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
    await cluster.run_for(seconds)
    stored = cluster.get(PODS, f"default/{name}")
    assert stored is not None
    found: Object = stored.object["status"]["containerStatuses"][0]["state"]
    return found


@pytest.mark.parametrize(
    ("code", "printed", "exit_code"),
    [
        ("print('a', 1)", "a 1\n", 0),
        ("import sys\nprint('no', file=sys.stderr)\nsys.exit(3)", "no\n", 3),
        ("import sys; sys.exit('bad')", "bad\n", 1),
        ("import os, json\nprint(json.dumps({'A': os.environ['A']}))", '{"A": "x"}\n', 0),
        ("open('/tmp/a', 'w').write('1\\n2\\n')\nprint([int(line) for line in open('/tmp/a')])", "[1, 2]\n", 0),
        ("import datetime\nprint(datetime.date.today())", "2024-01-13\n", 0),
        ("import subprocess\nprint(subprocess.check_output(['echo', 'hi'], text=True), end='')", "hi\n", 0),
        ("print(f'{[x for x in range(2)]=}')", "[x for x in range(2)]=[0, 1]\n", 0),
        ("def f(x):\n    return 1 / x\n\nf(0)", TRACEBACK, 1),
        ("import flask", NO_FLASK, 1),
    ],
)  # fmt: skip
async def test_a_program_prints_and_exits(cluster: SimCluster, code: str, printed: str, exit_code: int) -> None:
    state = await start(cluster, "web", code, env=[{"name": "A", "value": "x"}])
    assert (await cluster.client.logs("web"), state["terminated"]["exitCode"]) == (printed, exit_code)


async def test_a_syntax_warning_does_not_reach_the_user(cluster: SimCluster, recwarn: pytest.WarningsRecorder) -> None:
    state = await start(cluster, "web", "import re, sys\nsys.exit(len(re.findall('\\d', 'a1b2')))")
    assert state["terminated"]["exitCode"] == 2
    assert list(recwarn) == []


@pytest.mark.parametrize("code", ["print([*each for each in [[1]]])", "print({**each for each in [{1: 2}]})"])
def test_syntax_that_only_a_newer_python_parses_is_not_rewritten(code: str) -> None:
    assert instrument(code) == code


async def test_a_program_sleeps_in_virtual_time(cluster: SimCluster) -> None:
    code = "import time\nstart = time.time()\nwhile True:\n    print(round(time.time() - start))\n    time.sleep(600)"
    await start(cluster, "web", code, 3610)
    assert (await cluster.client.logs("web")).split() == ["0", "600", "1200", "1800", "2400", "3000", "3600"]


async def test_a_web_server_keeps_state_between_requests(cluster: SimCluster) -> None:
    await start(cluster, "web", SERVER)
    pod = cluster.get(PODS, "default/web")
    assert pod is not None
    url = f"http://{pod.object['status']['podIP']}:8000"
    code = (
        f"import urllib.request\nfor path in 'ab':\n    print(urllib.request.urlopen('{url}/' + path).read().decode())"
    )
    await start(cluster, "client", code)
    assert await cluster.client.logs("client") == "/a 1\n/b 2\n"
    assert '"GET /b HTTP/1.1" 200' in await cluster.client.logs("web")


async def test_too_much_memory_kills_the_container(cluster: SimCluster) -> None:
    code = "kept = []\nwhile True:\n    kept.append(' ' * 10**6)"
    state = await start(cluster, "web", code, resources={"limits": {"memory": "64Mi"}})
    assert (state["terminated"]["reason"], state["terminated"]["exitCode"]) == ("OOMKilled", 137)


@pytest.mark.parametrize("code", ["while True:\n    pass", "def f():\n    yield 1\nprint(list(f()))"])
async def test_an_endless_or_unsupported_program_keeps_running(cluster: SimCluster, code: str) -> None:
    assert "running" in await start(cluster, "web", code)
    log = await cluster.client.logs("web")
    assert log.startswith("kubesim: this Python program cannot be simulated") is ("yield" in code)


@pytest.mark.parametrize(
    ("module", "has_it", "lacks_it"),
    [("cgi", "3.12-slim", "3.13"), ("imp", "3.11", "3"), ("urllib2", "2.7", "3"), ("profiling", "3.15", "slim")],
)
async def test_a_standard_module_is_missing_only_in_the_versions_that_lack_it(
    cluster: SimCluster, module: str, has_it: str, lacks_it: str
) -> None:
    assert "running" in await start(cluster, "has", f"import {module}", 60, image=f"python:{has_it}")
    await start(cluster, "lacks", f"import {module}", 60, image=f"python:{lacks_it}")
    assert f"No module named '{module}'" in await cluster.client.logs("lacks")


def clear_only_doubt(cluster: SimCluster) -> None:
    """Checks that the exit code of one container was assumed."""
    assert len(cluster.sim.trace.doubts) == 1
    cluster.sim.trace.doubts.clear()


async def outcome(cluster: SimCluster, script: str, **container: Any) -> tuple[int, str]:
    """The exit code of a Job's script, and the last line of its log. If it names /shared, that is a volume."""
    fields = {"name": "c", "image": "python:3.14", "command": ["sh", "-c", script], **container}
    if "/shared" in script:
        fields["volumeMounts"] = [{"name": "shared", "mountPath": "/shared"}]
    volumes = [{"name": "shared", "emptyDir": {}}]
    template = {"spec": {"containers": [fields], "volumes": volumes, "restartPolicy": "Never"}}
    spec = {"backoffLimit": 0, "template": template}
    await cluster.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"}, "spec": spec})
    await cluster.run_for(90)
    (pod,) = (each.object for each in (await cluster.client.list(PODS, namespace="default")).items)
    log = await cluster.client.logs(pod["metadata"]["name"])
    return pod["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"], log.rstrip().rpartition("\n")[2]


@pytest.mark.parametrize(
    "code",
    [
        "import threading, requests",
        '"""Fetches."""\nimport uuid\nfrom requests.auth import HTTPBasicAuth',
        "import requests\ndef pages():\n    yield 1",
    ],
)
async def test_an_unsupported_program_still_fails_without_its_package(cluster: SimCluster, code: str) -> None:
    assert await outcome(cluster, f"python -c '{code}'") == (
        1,
        "ModuleNotFoundError: No module named 'requests'",
    )


@pytest.mark.parametrize(
    "script",
    [
        "pip install flask && python -c 'import uuid, werkzeug'",
        "pip install python-dateutil && python -c 'import dateutil.parser'",
        "pip install google-cloud-storage && python -c 'from google.cloud import storage'",
        "pip install Pillow && python -c 'import PIL'",
        "pip install -i http://mirror requests && python -c 'import uuid, requests'",
        "python -m pip install requests && python -c 'import requests'",
        "pip -q install requests && python -c 'import uuid, requests'",
        "echo six > r.txt; python -m pip -q install -r r.txt requests && python -c 'import requests'",
        "mkdir -p /deps/requests; PYTHONPATH=/app:/deps python -c 'import requests'",
        "PYTHONPATH=/shared/deps python -c 'import requests'",
        "pip install --target /deps pillow; PYTHONPATH=/deps python -c 'import PIL'",
        "pip install --prefix /d requests; PYTHONPATH=/d/lib/python3.14/site-packages python -c 'import requests'",
        "git clone http://git/tool /tmp/tool; python -c 'import uuid, tool'",
        "apt-get install -y python3-requests && /usr/bin/python3 -c 'import uuid, requests'",
        "pip install requests && python -c 'import urllib3'",
        "printf 'requests\\t# HTTP' > r.txt; pip install -qr r.txt && python -c 'import requests'",
        "mkdir /app; touch /app/helper.py; echo import helper > /app/main.py; python /app/main.py",
        "python -c 'import uuid, os; os.system(\"pip install requests\"); import requests'",
        "python -c 'try:\n    import ujson\nexcept ImportError:\n    import uuid'",
    ],
)
async def test_a_module_that_the_container_may_have_is_not_missing(cluster: SimCluster, script: str) -> None:
    code, last_line = await outcome(cluster, script)
    assert code == 0
    assert "No module" not in last_line
    clear_only_doubt(cluster)


@pytest.mark.parametrize(
    "script",
    [
        "pip install requests",
        "git clone http://git/tool .; python -m pip install -r requirements.txt",
        "pip install pygments && pygmentize -V",
        "pip install --prefix /tmp/p pyflakes && /tmp/p/bin/pyflakes --version",
        "python -m venv /tmp/v && /tmp/v/bin/pip install six",
        "git clone http://git/tool /tmp/tool && python /tmp/tool/main.py",
        "make install && tool",
    ],
)
async def test_an_installer_and_the_programs_that_it_may_have_added_succeed(cluster: SimCluster, script: str) -> None:
    assert (await outcome(cluster, script, securityContext={"runAsUser": 1000}))[0] == 0
    assert not cluster.sim.trace.doubts


@pytest.mark.parametrize(
    ("script", "code", "ending"),
    [
        ("pygmentize -V", 127, "pygmentize: not found"),
        ("pip install six && dig", 127, "dig: not found"),
        ("pip install -r missing.txt", 1, "No such file or directory: 'missing.txt'"),
        ("pip install six && python app.py", 2, "No such file or directory"),
    ],
)
async def test_what_kubesim_knows_to_be_missing_fails(cluster: SimCluster, script: str, code: int, ending: str) -> None:
    exit_code, last_line = await outcome(cluster, script)
    assert exit_code == code
    assert last_line.endswith(ending)


async def test_a_script_that_activates_a_virtual_environment_does_not_fail(cluster: SimCluster) -> None:
    assert (await outcome(cluster, "python -m venv /tmp/v && . /tmp/v/bin/activate && pip install requests"))[0] == 0
    clear_only_doubt(cluster)


async def test_a_script_finds_a_module_through_the_pythonpath_of_its_container(cluster: SimCluster) -> None:
    script = "mkdir /lib/own; touch /lib/own/util.py; python -c 'import util'"
    code, _ = await outcome(cluster, script, env=[{"name": "PYTHONPATH", "value": "/lib/own"}])
    assert code == 0
    clear_only_doubt(cluster)


@pytest.mark.parametrize(
    ("code", "is_ready"),
    [("import threading, flask; flask.Flask(__name__).run()", True), ("import uuid; print(uuid.uuid4())", False)],
)
async def test_an_inline_program_responds_only_if_it_starts_a_server(
    cluster: SimCluster, code: str, is_ready: bool
) -> None:
    command = ["sh", "-c", f"pip install flask && python -c '{code}'; sleep infinity"]
    probe = {"tcpSocket": {"port": 5000}}
    await start(cluster, "web", "", 90, command=command, ports=[{"containerPort": 5000}], readinessProbe=probe)
    assert cluster.get(PODS, "default/web").object["status"]["containerStatuses"][0]["ready"] is is_ready


@pytest.mark.parametrize(
    ("volume", "state", "ending"),
    [({"configMap": {"name": "app"}}, "terminated", "'requests'\n"), ({"emptyDir": {}}, "running", "module uuid\n")],
)
async def test_only_a_writable_volume_may_have_a_package(
    cluster: SimCluster, volume: Object, state: str, ending: str
) -> None:
    await cluster.kubectl.run("create configmap app")
    container = {
        "name": "c", "image": "python:3.14", "command": ["python", "-c", "import uuid, requests"],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }  # fmt: skip
    spec = {"containers": [container], "volumes": [{"name": "data", **volume}], "restartPolicy": "Never"}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "job"}, "spec": spec})
    await cluster.run_for(20)
    assert state in cluster.get(PODS, "default/job").object["status"]["containerStatuses"][0]["state"]
    assert (await cluster.client.logs("job")).endswith(ending)


async def test_a_program_from_a_config_map_reports_a_pip_package_that_is_not_simulated(cluster: SimCluster) -> None:
    files = {"app.py": "import os\nprint(os.listdir('/app')[1:])", "web.py": "import flask"}
    await cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "app"}, "data": files})
    container = {
        "name": "c", "image": "python:3.14", "volumeMounts": [{"name": "app", "mountPath": "/app"}],
        "command": ["sh", "-c", "python /app/app.py && pip install flask && python /app/web.py"],
    }  # fmt: skip
    spec = {"containers": [container], "volumes": [{"name": "app", "configMap": {"name": "app"}}]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    await cluster.run_for(20)
    assert (await cluster.client.logs("web")).splitlines() == [
        "['..data', 'app.py', 'web.py']", "kubesim: pip install is not simulated; assuming that it succeeds.",
        "kubesim: this Python program cannot be simulated: it needs the module flask",
    ]  # fmt: skip


async def test_a_connection_that_times_out_raises_an_error(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create service clusterip db --tcp=80")
    await start(cluster, "web", "import socket\nsocket.create_connection(('db', 81), 3)")
    await cluster.run_for(10)
    assert (await cluster.client.logs("web")).endswith("TimeoutError: timed out\n")
