"""What a repeated test may not do. Each function returns the reason, or "".

A test is a program, and can act differently in every run. So each action is checked when it happens, on both sides.
"""

import re
from collections.abc import Sequence

import pytest

from kubesim.api.http_requests import HttpRequest
from kubesim.api.resources import LEASES, NAMESPACES, Resource
from kubesim.api.wire import Request
from kubesim.compare.real_cluster.drivers import Driver, Operation, undo_of
from kubesim.compare.real_cluster.drivers.driver import UNDOES
from kubesim.compare.real_cluster.errors import THE_SCENARIO, THIS_SCENARIO
from kubesim.compare.real_cluster.journal import name_of
from kubesim.compare.real_cluster.plan import unplanned_word
from kubesim.compare.real_cluster.renaming import DEFAULT, NODE_LEASES, WRITES, is_cluster_wide
from kubesim.compare.real_cluster.stage import OF_THE_API_SERVICE
from kubesim.kubectl import Kubectl, KubectlError
from kubesim.kubectl.command import Command
from kubesim.testing.repeating.visibility import API_SERVICE, API_SERVICE_LISTS, watched_namespace

NEEDS_PERMISSION = "affects the whole cluster, so it needs --kubesim-allow-disruption"
OWN_NAMESPACE = "a real run has only the namespace default"
OTHER_NAMESPACES = f"it reads other namespaces, and {OWN_NAMESPACE}"
NO_API_SERVICE = "the Service kubernetes is not in the namespace of a real run"
NAMESPACE_IN_PATH = re.compile(r"/apis?/(?:[^/]+/)?v[^/]+/namespaces(?:/([^/]+)|$)")
REPLAY_OPTION = re.compile(r"--(?=(?:allow-context|allow-disruption|any-version|context|driver)\b)")


class NotPortable(pytest.skip.Exception):  # type: ignore[misc,name-defined]
    """The test cannot run on the real cluster. Like a skip, it passes through `except Exception` and Hypothesis."""


def only_simulated(name: str) -> str:
    """The reason for an attribute that a real cluster lacks."""
    return f"it uses {name}, which only a simulated cluster has"


def why_no_command(command: Command) -> str:
    """Commands whose effects the guard of the requests cannot see."""
    if command.verb.function:
        try:
            Kubectl.check(command)
        except KubectlError:
            return f"kubectl {' '.join(command.words)} needs a kubeconfig, an editor, a port or local files"
    if word := unplanned_word(command):
        return f"the effects of kubectl's {word} cannot be checked in advance"
    if command.switch("all-namespaces"):
        return f"it uses --all-namespaces, and {OWN_NAMESPACE}"
    return ""


def why_no_request(request: Request, *, may_disrupt: bool) -> str:
    """Requests outside the run's namespace."""
    resource = request.resource
    is_heartbeat = (resource, request.namespace) == (LEASES, NODE_LEASES) and request.verb not in WRITES
    if resource.namespaced and request.namespace not in ("", DEFAULT) and not is_heartbeat:
        return f"it uses the namespace {request.namespace}, and {OWN_NAMESPACE}"
    if resource == NAMESPACES and request.verb in WRITES:
        is_own = request.verb == "patch" and name_of(request) == DEFAULT
        return "" if is_own else f"it creates, replaces or deletes a namespace, and {OWN_NAMESPACE}"
    if resource == NAMESPACES and request.name != DEFAULT:
        return OTHER_NAMESPACES
    if resource in OF_THE_API_SERVICE and f"{request.namespace}/{request.name}" == API_SERVICE:
        return NO_API_SERVICE
    if is_cluster_wide(request) and not may_disrupt:
        return f"a change of {resource.qualified} {NEEDS_PERMISSION}"
    return ""


def why_no_path(http: HttpRequest) -> str:
    """kubectl reads tables and the documents of the API by their paths."""
    if http.method != "GET" or "watch" in dict(http.query):
        return "a real run cannot use kubectl to watch objects, or to write to a raw path"
    if http.path.endswith(tuple(f"{path}/kubernetes" for path in API_SERVICE_LISTS)):
        return NO_API_SERVICE
    found = NAMESPACE_IN_PATH.match(http.path)
    return OTHER_NAMESPACES if found and found[1] not in (DEFAULT, NODE_LEASES) else ""


def why_no_read(resource: Resource, key: str = "") -> str:
    """Objects that the watches of a real run do not cover."""
    namespace = key.rpartition("/")[0]
    if resource.custom:
        return f"it reads the custom kind {resource.kind} from a cache; use `await cluster.client.list` or `get`"
    if resource == LEASES and namespace == DEFAULT:
        return "only the Leases of nodes are cached; use `await cluster.client.get`"
    if namespace not in ("", watched_namespace(resource)) or (resource == NAMESPACES and key not in ("", DEFAULT)):
        return OTHER_NAMESPACES
    return ""


def why_no_fault(operation: Operation, earlier: Sequence[Operation], driver: Driver, *, may_disrupt: bool) -> str:
    """Faults that the driver cannot inject, or may not."""
    if driver.commands(operation, operation.node) is None:
        cause = f"since {driver.limit}" if driver.limit else "so choose another with --kubesim-driver"
        return f"the driver {driver.name} cannot {operation.text}, {cause}"
    if not may_disrupt:
        return f"the fault {operation.text} {NEEDS_PERMISSION}"
    others = [each for each in undo_of(earlier) if each.node == operation.node and each.what != operation.what]
    if operation.verb in UNDOES.values() and operation not in undo_of(earlier) and others:
        return f"a driver undoes only the fault of the same target, so {operation.text} must be {others[0].text}"
    return ""


def with_pytest_options(message: str) -> str:
    """A message of a replay, with the names that its options have in pytest."""
    message = message.replace("with --kubeconfig", "with KUBECONFIG=FILE")
    return REPLAY_OPTION.sub("--kubesim-", message).replace(THIS_SCENARIO, "it").replace(THE_SCENARIO, "the test")
