"""Authentication and authorization."""

import asyncio
import gzip
import json
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest
from multidict import CIMultiDict, CIMultiDictProxy

from kubesim.api.errors import BadRequestError, ForbiddenError, UnauthorizedError
from kubesim.api.resources import (
    ACCESS_REVIEWS,
    BY_PLURAL,
    CLUSTER_ROLES,
    CONFIG_MAPS,
    DEPLOYMENTS,
    LEASES,
    NODES,
    PODS,
    ROLE_BINDINGS,
    SECRETS,
    SELF_RULES_REVIEWS,
    SERVICE_ACCOUNTS,
    Resource,
)
from kubesim.api.stored import Stored
from kubesim.api.wire import BearerToken, ClientCertificate, Options, Request
from kubesim.apiserver import AllowAll
from kubesim.apiserver.access import Authenticator, Authorizer
from kubesim.apiserver.auth.attributes import Attributes, name_of
from kubesim.apiserver.auth.users import ANONYMOUS, AUTHENTICATED, User, node_name, service_account_user
from kubesim.apiserver.http.api import to_storage_version
from kubesim.apiserver.http.credentials import impersonation_of, impersonations
from kubesim.sim import Simulation

JOE = User("joe", (AUTHENTICATED,))
NODE = User("system:node:n1", ("system:nodes", AUTHENTICATED))
SCHEDULER = User("system:kube-scheduler", (AUTHENTICATED,))


def test_a_certificate_names_a_user_and_its_groups() -> None:
    user = Authenticator().authenticate(ClientCertificate("ann", ("devs", "ops")))
    assert user == User("ann", ("devs", "ops", "system:authenticated"))


def test_a_request_without_credentials_is_anonymous() -> None:
    assert Authenticator().authenticate(None) == User("system:anonymous", ("system:unauthenticated",))


def test_an_unknown_token_is_rejected_with_401() -> None:
    with pytest.raises(UnauthorizedError, match=r"^Unauthorized$") as refusal:
        Authenticator().authenticate(BearerToken("guess"))
    assert refusal.value.code == 401


def test_a_known_token_authenticates_its_user() -> None:
    authenticator = Authenticator({"s3cret": User("joe", ("devs",))})
    assert authenticator.authenticate(BearerToken("s3cret")) == User("joe", ("devs", "system:authenticated"))


def test_a_service_account_belongs_to_the_groups_of_its_namespace() -> None:
    user = service_account_user("kube-system", "deployment-controller")
    assert user.name == "system:serviceaccount:kube-system:deployment-controller"
    assert user.groups == ("system:serviceaccounts", "system:serviceaccounts:kube-system", "system:authenticated")
    by_certificate = Authenticator().authenticate(ClientCertificate(user.name))
    assert by_certificate == user


def test_a_node_is_identified_by_user_name_and_group_together() -> None:
    assert node_name(User("system:node:n1", ("system:nodes",))) == "n1"
    assert node_name(User("system:node:n1", ("devs",))) == ""
    assert node_name(User("ann", ("system:nodes",))) == ""


def refusal(user: User, verb: str, resource: Resource, namespace: str = "", name: str = "", **more: Any) -> str:
    """What the authorizer says; "" if it lets the request pass."""
    try:
        Authorizer().authorize(user, Request(verb, resource, namespace, name, **more))
    except ForbiddenError as error:
        return error.message
    return ""


@pytest.mark.parametrize(
    ("verb", "resource", "namespace", "name", "message"),
    [
        ("list", PODS, "default", "",
         'pods is forbidden: User "joe" cannot list resource "pods" in API group "" in the namespace "default"'),
        ("get", PODS, "default", "x",
         'pods "x" is forbidden: User "joe" cannot get resource "pods" in API group "" in the namespace "default"'),
        ("create", CONFIG_MAPS, "a", "",
         'configmaps is forbidden: User "joe" cannot create resource "configmaps" in API group "" '
         'in the namespace "a"'),
        ("list", NODES, "", "",
         'nodes is forbidden: User "joe" cannot list resource "nodes" in API group "" at the cluster scope'),
        ("list", DEPLOYMENTS, "", "",
         'deployments.apps is forbidden: User "joe" cannot list resource "deployments" in API group "apps" '
         "at the cluster scope"),
    ],
)  # fmt: skip
def test_a_forbidden_error_names_user_verb_resource_group_and_scope(
    verb: str, resource: Resource, namespace: str, name: str, message: str
) -> None:
    assert refusal(JOE, verb, resource, namespace, name) == message


def test_system_masters_may_do_everything() -> None:
    assert refusal(User("root", ("system:masters",)), "delete", SECRETS, "kube-system", "x") == ""


def test_anonymous_may_do_nothing_with_objects() -> None:
    assert refusal(ANONYMOUS, "list", PODS, "default").startswith('pods is forbidden: User "system:anonymous" cannot')


def test_the_scheduler_binds_pods_but_does_not_create_them() -> None:
    assert refusal(SCHEDULER, "create", PODS, "default", "p", subresource="binding") == ""
    assert refusal(SCHEDULER, "watch", PODS) == ""
    assert refusal(SCHEDULER, "update", LEASES, "kube-system", "kube-scheduler") == ""
    assert 'cannot create resource "pods" in' in refusal(SCHEDULER, "create", PODS, "default")
    assert 'cannot update resource "leases"' in refusal(SCHEDULER, "update", LEASES, "default", "x")


def test_a_subresource_needs_a_separate_permission() -> None:
    assert refusal(NODE, "patch", PODS, "default", "p", subresource="status") == ""
    assert refusal(NODE, "patch", PODS, "default", "p").endswith(
        'User "system:node:n1" cannot patch resource "pods" in API group "" in the namespace "default"'
    )


def test_a_node_writes_only_its_own_lease_and_reads_only_itself() -> None:
    assert refusal(NODE, "update", LEASES, "kube-node-lease", "n1") == ""
    assert refusal(NODE, "update", LEASES, "kube-node-lease", "n2") == (
        'leases.coordination.k8s.io "n2" is forbidden: User "system:node:n1" cannot update resource "leases" in API '
        'group "coordination.k8s.io" in the namespace "kube-node-lease": '
        "node: can only access node lease with the same name as the requesting node"
    )
    assert refusal(NODE, "update", LEASES, "default", "n1").endswith(
        'can only access leases in the "kube-node-lease" system namespace'
    )
    assert refusal(NODE, "patch", NODES, "", "n1", subresource="status") == ""
    assert refusal(NODE, "get", NODES, "", "n1") == ""
    assert refusal(NODE, "get", NODES, "", "n2").endswith("node 'n1' cannot read 'n2', only its own Node object")
    assert refusal(NODE, "list", NODES).endswith("node 'n1' cannot read all nodes, only its own Node object")
    assert refusal(NODE, "list", PODS).endswith("can only list/watch pods with spec.nodeName field selector")
    assert refusal(NODE, "list", PODS, options=Options(field_selector="spec.nodeName=n1")) == ""


def test_a_node_reads_only_what_its_pods_refer_to() -> None:
    pod = {"metadata": {"name": "p", "namespace": "a"}, "spec": {"nodeName": "n1", "volumes": [
        {"name": "v", "secret": {"secretName": "s"}}]}}  # fmt: skip
    authorizer = Authorizer()
    authorizer.node_pods.set("a/p", Stored(1, pod))
    authorizer.authorize(NODE, Request("get", SECRETS, "a", "s"))
    for namespace, name in (("a", "other"), ("b", "s")):
        with pytest.raises(ForbiddenError, match=r"no relationship found between node 'n1' and this object$"):
            authorizer.authorize(NODE, Request("get", SECRETS, namespace, name))


def test_every_controller_has_a_separate_role() -> None:
    replicas = service_account_user("kube-system", "replicaset-controller")
    assert refusal(replicas, "create", PODS, "default") == ""
    assert refusal(replicas, "create", CONFIG_MAPS, "default") != ""
    assert refusal(service_account_user("default", "replicaset-controller"), "create", PODS, "default") != ""


def test_cached_decisions_depend_on_the_groups_of_the_user() -> None:
    authorizer = Authorizer()
    request = Request("list", PODS, "default")
    with pytest.raises(ForbiddenError):
        authorizer.authorize(JOE, request)
    authorizer.authorize(User("joe", ("system:masters",)), request)
    with pytest.raises(ForbiddenError):
        authorizer.authorize(JOE, request)


def test_always_allow_authorizes_every_request() -> None:
    AllowAll().authorize(ANONYMOUS, Request("delete", NODES, "", "n1"))  # A refusal would be raised.
    assert AllowAll().decide(ANONYMOUS, Attributes("delete", resource="nodes", name="n1")).allowed


async def test_the_node_authorizer_decides_as_a_real_one(sim: Simulation, boot: Any) -> None:
    """The node, its Pod and all objects that the Pod references are named x."""
    rows = json.loads(gzip.decompress((Path(__file__).parents[1] / "golden/node_authorizer.json.gz").read_bytes()))
    volumes = [
        {"name": "a", "secret": {"secretName": "x"}},
        {"name": "b", "configMap": {"name": "x"}},
        {"name": "c", "persistentVolumeClaim": {"claimName": "x"}},
    ]
    async with boot(sim) as api:
        await api.create(SERVICE_ACCOUNTS, {"metadata": {"name": "x"}})
        await api.pod("x", "x", serviceAccountName="x", volumes=volumes)
        await asyncio.sleep(0.001)
        for verb, what, name, status in rows:
            qualified, _, subresource = what.partition("/")
            plural, _, group = qualified.partition(".")
            attributes = {"verb": verb, "group": group, "resource": plural, "subresource": subresource, "name": name}
            attributes["namespace"] = "" if group or plural in ("nodes", "persistentvolumes") else "default"
            spec = {"user": "system:node:x", "groups": ["system:nodes"], "resourceAttributes": attributes}
            assert (await api.call("create", ACCESS_REVIEWS, "", {"spec": spec})).status["status"] == status, attributes


async def test_a_review_reports_a_missing_role_once(sim: Simulation, boot: Any) -> None:
    missing = 'role.rbac.authorization.k8s.io "ghost" not found'
    binding = {"roleRef": {"kind": "Role", "name": "ghost"}, "subjects": [{"kind": "User", "name": "joe"}]}
    scope = {"namespace": "default"}
    async with boot(sim) as api:
        await api.update(ROLE_BINDINGS, {"metadata": {"name": "b"}, **binding})  # A PUT creates an RBAC object.
        await asyncio.sleep(0.001)
        review = {"metadata": scope, "spec": {"user": "joe", "resourceAttributes": scope}}
        access = await api.call("create", ACCESS_REVIEWS, "", review)
        assert access.status["status"] == {"allowed": False, "reason": f"rbac: RBAC: {missing}"}
        rules = await api.call("create", SELF_RULES_REVIEWS, "", {"spec": scope}, credential=ClientCertificate("joe"))
        assert (rules.status["status"]["incomplete"], rules.status["status"]["evaluationError"]) == (False, missing)


def test_a_field_selector_does_not_name_the_object_of_a_deletecollection() -> None:
    options = Options(field_selector="metadata.name=a")
    assert [name_of(Request(verb, PODS, options=options)) for verb in ("list", "deletecollection")] == ["a", ""]


def test_an_invalid_service_account_name_is_impersonated_as_a_user() -> None:
    identity, checks = impersonation_of("system:serviceaccount::robot", (), "", ())
    assert (identity.groups, checks[0].resource) == ((AUTHENTICATED,), "users")


def test_impersonating_a_group_without_a_user_is_a_bad_request() -> None:
    with pytest.raises(BadRequestError, match="without impersonating a user name"):
        impersonations(CIMultiDictProxy(CIMultiDict({"Impersonate-Group": "devs"})))


def test_an_event_is_authorized_for_the_group_in_the_url() -> None:
    request = to_storage_version(Request("list", BY_PLURAL["events.k8s.io/v1", "events"], "a"))
    for group in ("", "events.k8s.io"):
        role = {
            "metadata": {"name": "system:basic-user"},
            "rules": [{"verbs": ["list"], "apiGroups": [group], "resources": ["events"]}],
        }
        authorizer = Authorizer()
        authorizer.index.set(CLUSTER_ROLES, "system:basic-user", role)
        with nullcontext() if group else pytest.raises(ForbiddenError, match=r'in API group "events.k8s.io"'):
            authorizer.authorize(JOE, request)
