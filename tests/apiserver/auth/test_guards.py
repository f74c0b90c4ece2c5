"""RBAC privilege escalation prevention, and permissions for approving certificates."""

import asyncio
from base64 import b64encode
from typing import Any

import pytest

from kubesim.api.errors import ForbiddenError, InvalidError, NotFoundError
from kubesim.api.resources import (
    CERTIFICATE_SIGNING_REQUESTS,
    CLUSTER_ROLE_BINDINGS,
    CLUSTER_ROLES,
    ROLE_BINDINGS,
    ROLES,
)
from kubesim.api.stored import Object
from kubesim.api.wire import MERGE_PATCH, ClientCertificate
from kubesim.apiserver.auth.guards import requests_masters_group
from kubesim.apiserver.request_progress import REQUEST
from kubesim.sim import Simulation
from tests.apiserver.test_request_tracer import traced
from tests.decided import decided

JOE = ClientCertificate("joe")
RULES = {"verbs": ["get", "list"], "apiGroups": [""], "resources": ["secrets"]}


def role(*rules: Object) -> Object:
    return {"metadata": {"name": "r", "namespace": "default"}, "rules": list(rules)}


def binding(kind: str, name: str, user: str = "joe", own: str = "b") -> Object:
    ref = {"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": name}
    subject = {"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": user}
    return {"metadata": {"name": own, "namespace": "default"}, "roleRef": ref, "subjects": [subject]}


async def editor_of_roles(api: Any) -> None:
    """Joe may write roles and bindings of the namespace and, as a viewer, read everything but Secrets."""
    rule = {"verbs": ["*"], "apiGroups": ["rbac.authorization.k8s.io"], "resources": ["roles", "rolebindings"]}
    names = ["create", "update", "get", "patch"]
    await api.create(
        ROLES, {"metadata": {"name": "keeper", "namespace": "default"}, "rules": [{**rule, "verbs": names}]}
    )
    await api.create(ROLE_BINDINGS, binding("Role", "keeper", own="keeper"))
    await api.create(ROLE_BINDINGS, binding("ClusterRole", "view", own="view"))
    await asyncio.sleep(0.001)


async def test_a_user_cannot_grant_permissions_that_they_do_not_have(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await editor_of_roles(api)
        with pytest.raises(ForbiddenError) as refusal:
            await api.create(ROLES, role(RULES), credential=JOE)
        assert refusal.value.message == (
            'roles.rbac.authorization.k8s.io "r" is forbidden: user "joe" (groups=["system:authenticated"]) is '
            "attempting to grant RBAC permissions not currently held:\n"
            '{APIGroups:[""], Resources:["secrets"], Verbs:["get" "list"]}'
        )
        await api.create(ROLES, role({**RULES, "resources": ["pods"]}), credential=JOE)


async def test_the_trace_names_only_admission_plugins_that_kubernetes_has(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await editor_of_roles(api)
        sim.trace.details.add(REQUEST)
        await api.create(CERTIFICATE_SIGNING_REQUESTS, request())
        with pytest.raises(ForbiddenError):
            await api.create(ROLES, role(RULES), credential=JOE)
        await asyncio.sleep(0.001)
        csr, escalation = traced(sim)
        assert ("mutating" in csr, list(csr["validating"])) == (False, ["CertificateSubjectRestriction"])
        assert (escalation["refused_at"], escalation.get("plugin")) == ("validation", None)
        assert list(escalation["mutating"]) == ["NamespaceLifecycle"]
        decided(sim, "Role default/r", "admission.privilege-escalation")


async def test_a_user_cannot_bind_a_role_with_permissions_that_they_do_not_have(sim: Simulation, boot: Any) -> None:
    """The `bind` verb on the role allows it anyway."""
    async with boot(sim) as api:
        await editor_of_roles(api)
        with pytest.raises(ForbiddenError, match=r"is attempting to grant RBAC permissions not currently held"):
            await api.create(ROLE_BINDINGS, binding("ClusterRole", "edit", "ann"), credential=JOE)
        with pytest.raises(NotFoundError, match=r'^rolebindings.rbac.authorization.k8s.io "ghost" not found$'):
            await api.create(ROLE_BINDINGS, binding("Role", "ghost", "ann"), credential=JOE)
        may_bind = {"verbs": ["bind"], "apiGroups": ["rbac.authorization.k8s.io"], "resources": ["clusterroles"],
                    "resourceNames": ["edit"]}  # fmt: skip
        await api.create(CLUSTER_ROLES, {"metadata": {"name": "binder"}, "rules": [may_bind]})
        bound = binding("ClusterRole", "binder")
        await api.create(CLUSTER_ROLE_BINDINGS, {**bound, "metadata": {"name": "binder"}})
        await asyncio.sleep(0.001)
        await api.create(ROLE_BINDINGS, binding("ClusterRole", "edit", "ann"), credential=JOE)


def request(text: str = "CERTIFICATE REQUEST", body: str = "\nMIIB\n", preamble: str = "", **spec: Any) -> Object:
    pem = f"{preamble}-----BEGIN {text}-----{body}-----END {text}-----\n"
    wanted = {
        "request": b64encode(pem.encode()).decode(),
        "signerName": "kubernetes.io/kube-apiserver-client",
        "usages": ["client auth"],
    }
    return {"metadata": {"name": "joe"}, "spec": {**wanted, **spec}}


async def test_a_csr_records_the_authenticated_requester(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        stored = await api.create(CERTIFICATE_SIGNING_REQUESTS, request(username="root", groups=["x"]))
        assert stored.object["spec"]["username"] == "kubernetes-admin"
        assert stored.object["spec"]["groups"] == ["system:masters", "system:authenticated"]
        patched = await api.call(
            "patch", CERTIFICATE_SIGNING_REQUESTS, "joe", {"spec": {"usages": ["any"]}}, patch_type=MERGE_PATCH
        )
        assert patched.stored.object["spec"]["usages"] == ["client auth"]


@pytest.mark.parametrize(
    ("obj", "message"),
    [
        (request("CERTIFICATE"), "PEM block type must be CERTIFICATE REQUEST"),
        (request(body=" MIIB "), "PEM block type must be CERTIFICATE REQUEST"),
        (request(body="\nMIIBA\n"), "PEM block type must be CERTIFICATE REQUEST"),
        (request(usages=[]), "spec.usages: Required value"),
        (request(expirationSeconds=60), "may not specify a duration less than 600 seconds"),
        (request(usages=["any", "any"]), "spec.usages[1]: Duplicate value"),
        (request(signerName="example.com/My_Signer"), 'validating label "My_Signer"'),
        (request(signerName="joe"), "must be a fully qualified domain and path"),
    ],
)
async def test_an_invalid_csr_is_rejected(sim: Simulation, boot: Any, obj: Object, message: str) -> None:
    async with boot(sim) as api:
        with pytest.raises(InvalidError) as refusal:
            await api.create(CERTIFICATE_SIGNING_REQUESTS, obj)
        assert message in refusal.value.message


async def test_approving_a_csr_needs_the_approve_permission_on_the_signer(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CERTIFICATE_SIGNING_REQUESTS, request())
        rule = {
            "verbs": ["patch"],
            "apiGroups": ["certificates.k8s.io"],
            "resources": ["certificatesigningrequests/approval"],
        }
        await api.create(CLUSTER_ROLES, {"metadata": {"name": "approver"}, "rules": [rule]})
        await api.create(CLUSTER_ROLE_BINDINGS, {**binding("ClusterRole", "approver"), "metadata": {"name": "b"}})
        await asyncio.sleep(0.001)
        approved = {"status": {"conditions": [{"type": "Approved", "status": "True", "reason": "r", "message": "m"}]}}
        more = {"subresource": "approval", "patch_type": MERGE_PATCH}
        words = r'user not permitted to approve requests with signerName "kubernetes.io/kube-apiserver-client"$'
        with pytest.raises(ForbiddenError, match=words):
            await api.call("patch", CERTIFICATE_SIGNING_REQUESTS, "joe", approved, credential=JOE, **more)
        response = await api.call("patch", CERTIFICATE_SIGNING_REQUESTS, "joe", approved, **more)
        assert response.stored.object["status"]["conditions"][0]["type"] == "Approved"


async def test_only_garbage_collection_fields_are_exempt_from_the_escalation_check(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await editor_of_roles(api)
        await api.create(ROLES, role(RULES))
        await api.patch(ROLES, "r", {"metadata": {"finalizers": ["example.com/a"]}}, credential=JOE)
        with pytest.raises(ForbiddenError, match="not currently held"):
            await api.patch(ROLES, "r", {"metadata": {"labels": {"a": "b"}}}, credential=JOE)


async def test_approval_writes_the_decision_and_status_writes_the_certificate_once(sim: Simulation, boot: Any) -> None:
    async def write(subresource: str, **status: Any) -> list[str]:
        stored = await api.patch(CERTIFICATE_SIGNING_REQUESTS, "Joe@dev", {"status": status}, subresource=subresource)
        return sorted(stored.object["status"])

    approved = [{"type": "Approved", "status": "True"}]
    certificate = request("CERTIFICATE")["spec"]["request"]
    async with boot(sim) as api:
        await api.create(CERTIFICATE_SIGNING_REQUESTS, {**request(), "metadata": {"name": "Joe@dev"}})
        with pytest.raises(InvalidError, match='may not add a condition of type "Approved"'):
            await write("status", conditions=approved)
        with pytest.raises(InvalidError, match=r"type: Required value, .*status: Required value"):
            await write("approval", conditions=[{}])
        assert await write("approval", conditions=approved, certificate=certificate) == ["conditions"]
        with pytest.raises(InvalidError, match="at least one CERTIFICATE PEM block"):
            await write("status", certificate="YQ==")
        assert await write("status", certificate=certificate) == ["certificate", "conditions"]
        with pytest.raises(InvalidError, match="may not modify existing certificate"):
            await write("status", certificate=None)


@pytest.mark.parametrize("preamble", ["", "Certificate Request:\n"])
def test_system_masters_is_restricted_only_as_an_organization(preamble: str) -> None:
    """`openssl req -text` prints a description before the PEM block."""

    def encoded(der: bytes) -> Any:
        return request(body=f"\n{b64encode(der).decode()}\n", preamble=preamble)["spec"]["request"]

    organization = b"\x06\x03\x55\x04\x0a\x0c\x0esystem:masters"
    common_name = b"\x06\x03\x55\x04\x03\x0c\x0esystem:masters"
    assert requests_masters_group(encoded(organization))
    assert not requests_masters_group(encoded(common_name))


async def test_a_labeled_role_is_aggregated_into_default_roles_that_are_not_stored(sim: Simulation, boot: Any) -> None:
    labels = {"rbac.authorization.k8s.io/aggregate-to-view": "true"}
    rule = {"verbs": ["list"], "apiGroups": ["certificates.k8s.io"], "resources": ["*"]}
    async with boot(sim) as api:
        await api.create(CLUSTER_ROLE_BINDINGS, {**binding("ClusterRole", "admin"), "metadata": {"name": "b"}})
        await api.create(CLUSTER_ROLES, {"metadata": {"name": "reader", "labels": labels}, "rules": [rule]})
        await asyncio.sleep(0.001)
        await api.list(CERTIFICATE_SIGNING_REQUESTS, credential=JOE)
        await api.delete(CLUSTER_ROLES, "reader")
        await asyncio.sleep(0.001)
        await api.list(ROLES, credential=JOE)
        with pytest.raises(ForbiddenError):
            await api.list(CERTIFICATE_SIGNING_REQUESTS, credential=JOE)
