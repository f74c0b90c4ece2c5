"""Runs tutorials and tasks from kubernetes.io and minikube with the real kubectl against a served cluster.

`tutorials.txt` has a section for each page, with manifests written for this test and the results that the page states:

    # NAME      starts the section of a page, which runs in a separate namespace
    $ COMMAND   runs once, in bash; indented lines continue it
    ? COMMAND   is retried until its output matches
    > PATTERN   must occur in the command's output; without a pattern, the command must succeed
"""

import re
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]

SECTIONS = re.split(r"(?m)^# ", Path(__file__).with_name("tutorials.txt").read_text())[1:]
PAGES = dict(section.split("\n", 1) for section in SECTIONS)
STEP = re.compile(r"(?m)^([$?]) (.*\n(?: .*\n)*)((?:> .*\n)*)")
TRIES_MAX, PAUSE_SECONDS = 150, 0.2
HELPERS = f"""
kubesim() {{ {sys.executable} -m kubesim.cli.main "$@"; }}
make() {{ printf '%s\\n' --- "{{apiVersion: $1, kind: $2, metadata: {{name: $3, labels: {{app: $3}}}}, $4}}" |
  kubectl apply -f -; }}
pod() {{ make v1 Pod "$1" "spec: {{$2}}"; }}
ready() {{ kubectl wait --for=condition=Ready --timeout=55s pod "$@"; }}
field() {{ kubectl get "$1" -o jsonpath="{{$2}}"; }}
later() {{ kubesim pause; kubesim step "$1"; shift; "$@"; echo; kubesim resume; }}
outside() {{ kubectl exec -n default outside -- "$@"; }}
through() {{ # Asks for a path at the local port that a command opens.
  path=$1; shift; : > said; "$@" > said & until port=$(grep -oPm1 '127.0.0.1:\\K\\d+' said); do
  kill -0 $! || return; sleep 0.1; done; curl -s --noproxy '*' "127.0.0.1:$port$path"; kill $!; }}
"""


@pytest.fixture(scope="module")
def classroom(tmp_path_factory: pytest.TempPathFactory, programs_of) -> Iterator[Served]:
    """A fast cluster, with a Pod on a node's network that stands for the reader's machine."""
    served = Served(tmp_path_factory.mktemp("tutorials"))
    # At this speed an older kubectl can miss the end of a Pod that it has deleted, and waits for ever.
    served.environment["PATH"] = f"{programs_of('1.37')}:{served.environment['PATH']}"
    served.kubesim("start", "--nodes=3", "--speed=40", "--addons=dns,metrics-server,ingress,metallb")
    try:
        on_node = '--overrides={"spec": {"hostNetwork": true}}'
        served.kubectl("run", "outside", "--image=nicolaka/netshoot", on_node, "--", "sleep", "infinity")
        served.kubectl("wait", "--for=condition=Ready", "pod/outside", "--timeout=55s")
        yield served
    finally:
        served.kubesim("delete", "--all")


@pytest.mark.parametrize("page", PAGES)
def test_the_commands_of_a_tutorial_give_the_documented_output(classroom: Served, page: str, tmp_path: Path) -> None:
    namespace = f"page-{list(PAGES).index(page)}"
    classroom.kubectl("create", "namespace", namespace)
    classroom.kubectl("config", "set-context", "--current", "--namespace", namespace)
    assert not STEP.sub("", PAGES[page]).strip(), "every line is a part of a step"
    try:
        for sign, command, promised in STEP.findall(PAGES[page]):
            patterns = [line[2:] for line in promised.splitlines()]
            for _ in range(TRIES_MAX if sign == "?" else 1):
                done = classroom.try_("bash", "-c", f"cd {tmp_path}; NS={namespace}{HELPERS}{command}")
                lacking = [pattern for pattern in patterns if not re.search(pattern, done.output, re.MULTILINE)]
                if not lacking and (patterns or done.code == 0):
                    break
                time.sleep(PAUSE_SECONDS)
            else:
                pytest.fail(f"{command}did not print {lacking} but:\n{done.output}", pytrace=False)
    finally:
        classroom.kubectl("delete", "namespace", namespace, "--wait=false")
