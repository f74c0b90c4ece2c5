"""ServiceAccount tokens: their claims, their expiry, and what invalidates them."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import (
    ApiError,
    BadRequestError,
    ConflictError,
    ForbiddenError,
    InvalidError,
    NotFoundError,
    UnauthorizedError,
)
from kubesim.api.resources import BY_PLURAL, NAMESPACES, PODS, SECRETS, SERVICE_ACCOUNTS
from kubesim.api.stored import Object
from kubesim.api.tokens import KeyedSigner, legacy_claims, make_token, parse_token
from kubesim.api.wire import BearerToken, ClientCertificate
from kubesim.apiserver.auth.service_account_tokens import ISSUER
from kubesim.apiserver.auth.users import User
from kubesim.sim import Simulation
from tests.apiserver.conftest import pod_object


async def token(api: Any, account: str = "default", **spec: Any) -> Object:
    body = {"kind": "TokenRequest", "apiVersion": "authentication.k8s.io/v1", "spec": spec}
    response = await api.call("create", SERVICE_ACCOUNTS, account, body, subresource="token")
    answer: Object = response.status
    return answer


def who(api: Any, answer: Object) -> User:
    user: User = api.server.authenticate(BearerToken(answer["status"]["token"]))
    return user


async def test_a_token_has_claims_for_its_subject_and_expiry(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        answer = await token(api, expirationSeconds=600)
        parsed = parse_token(answer["status"]["token"])
        assert parsed is not None
        claims = parsed.claims
        assert (claims["iss"], claims["aud"], claims["exp"] - claims["iat"]) == (ISSUER, [ISSUER], 600)
        assert claims["sub"] == "system:serviceaccount:default:default"
        assert claims["kubernetes.io"]["serviceaccount"]["name"] == "default"
        user = who(api, answer)
        assert user.groups == ("system:serviceaccounts", "system:serviceaccounts:default", "system:authenticated")
        assert user.extra == (("authentication.kubernetes.io/credential-id", (f"JTI={claims['jti']}",)),)


async def test_a_token_expires_by_the_cluster_clock(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        answer = await token(api, expirationSeconds=600)
        await asyncio.sleep(659)  # The server allows one minute of clock skew.
        who(api, answer)
        await asyncio.sleep(1)
        with pytest.raises(UnauthorizedError, match=r"^Unauthorized$"):
            who(api, answer)


async def test_a_token_is_invalid_once_its_service_account_or_pod_is_deleted(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        await api.pod("web")
        reference = {"kind": "Pod", "apiVersion": "v1", "name": "web"}
        bound, free = await token(api, boundObjectRef=reference), await token(api)
        assert ("authentication.kubernetes.io/pod-name", ("web",)) in who(api, bound).extra
        await api.call("delete", PODS, "web", {"gracePeriodSeconds": 0})
        with pytest.raises(UnauthorizedError):
            who(api, bound)
        who(api, free)
        await api.call("delete", SERVICE_ACCOUNTS, "default")
        await api.account()  # Of the same name, but another one.
        with pytest.raises(UnauthorizedError):
            who(api, free)


async def test_a_token_of_another_audience_or_key_is_refused(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        answer = await token(api, audiences=["vault"])
        with pytest.raises(UnauthorizedError):
            who(api, answer)
        text = answer["status"]["token"]
        assert api.server.review_token(BearerToken(text), ("vault", "other"))[1] == ("vault",)
        assert api.server.review_token(BearerToken(f"{text}\n"), ("vault",))[1] == ("vault",)
        parsed = parse_token(text)
        assert parsed is not None
        forged = make_token(KeyedSigner(b"guess"), {**parsed.claims, "aud": [ISSUER]})
        with pytest.raises(UnauthorizedError):
            api.server.authenticate(BearerToken(forged))


async def test_a_token_of_one_namespace_does_not_read_another(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        credential = BearerToken((await token(api))["status"]["token"])
        with pytest.raises(ForbiddenError, match=r"system:serviceaccount:default:default"):
            await api.call("list", SECRETS, namespace="kube-system", credential=credential)


@pytest.mark.parametrize(
    ("account", "spec", "kind", "message"),
    [
        ("ghost", {}, NotFoundError, 'serviceaccounts "ghost" not found'),
        ("default", {"expirationSeconds": 60}, InvalidError, 'TokenRequest.authentication.k8s.io "" is invalid: '
         "spec.expirationSeconds: Invalid value: 60: may not specify a duration less than 10 minutes"),
        ("default", {"boundObjectRef": {"kind": "Pod", "apiVersion": "v1", "name": "x"}}, NotFoundError,
         'pods "x" not found'),
        ("default", {"boundObjectRef": {"kind": "ConfigMap", "apiVersion": "v1", "name": "x"}}, BadRequestError,
         "cannot bind token to object of type /v1, Kind=ConfigMap"),
    ],
)  # fmt: skip
async def test_an_invalid_token_request_is_rejected(
    sim: Simulation, boot: Any, account: str, spec: Object, kind: type[ApiError], message: str
) -> None:
    async with boot(sim) as api:
        await api.account()
        with pytest.raises(kind) as refusal:
            await token(api, account, **spec)
        assert refusal.value.message == message


async def test_a_token_request_with_another_service_account_uid_is_a_conflict(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        body = {"metadata": {"uid": "old"}, "spec": {}}
        with pytest.raises(ConflictError, match=r"the UID in the token request \(old\) does not match the UID of the"):
            await api.call("create", SERVICE_ACCOUNTS, "default", body, subresource="token")
        uid = (await api.get(SERVICE_ACCOUNTS, "default")).uid
        assert (await token(api))["metadata"]["uid"] == uid


@pytest.mark.cluster(nodes=1)
async def test_a_token_secret_is_populated_and_deleted_with_its_service_account(cluster: Any) -> None:
    await cluster.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "bot", "namespace": "default"}})
    annotations = {"kubernetes.io/service-account.name": "bot"}
    secret = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token"}
    for name, account in (("tok", "bot"), ("lost", "nobody")):
        metadata = {"name": name, "namespace": "default", "annotations": {**annotations}}
        metadata["annotations"]["kubernetes.io/service-account.name"] = account
        await cluster.client.create(SECRETS, {**secret, "metadata": metadata})
    await cluster.settle(5)
    found = {stored.name: stored.object for stored in (await cluster.client.list(SECRETS, "default")).items}
    assert sorted(found["tok"]["data"]) == ["ca.crt", "namespace", "token"]
    assert "lost" not in found
    await cluster.client.delete(SERVICE_ACCOUNTS, "bot", "default")
    await cluster.settle(5)
    assert not (await cluster.client.list(SECRETS, "default")).items


def test_a_legacy_token_has_no_expiry() -> None:
    claims = legacy_claims("a", "tok", "bot", "uid-1")
    assert claims["sub"] == "system:serviceaccount:a:bot"
    assert "exp" not in claims


async def test_a_finalizer_keeps_a_token_valid_for_only_one_minute(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        for resource in (SERVICE_ACCOUNTS, SECRETS):
            await api.create(resource, {"metadata": {"name": "held", "finalizers": ["example.com/a"]}})
            await api.delete(resource, "held")
        answers = [await token(api, "held"), await token(api, boundObjectRef={"kind": "Secret", "name": "held"})]
        await asyncio.sleep(60)
        assert all(who(api, answer) for answer in answers)
        await asyncio.sleep(1)
        for answer in answers:
            with pytest.raises(UnauthorizedError):
                who(api, answer)


async def test_a_legacy_token_is_valid_only_for_the_api_server(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        account = await api.create(SERVICE_ACCOUNTS, {"metadata": {"name": "bot"}})
        text = make_token(api.server.tokens.signer, legacy_claims("default", "tok", "bot", account.uid))
        await api.create(SECRETS, {"metadata": {"name": "tok"}, "stringData": {"token": text}})
        with pytest.raises(UnauthorizedError):
            api.server.review_token(BearerToken(text), ("vault",))
        assert api.server.review_token(BearerToken(text), ())[1] == (ISSUER,)


async def test_an_admission_policy_can_limit_the_lifetime_of_tokens(sim: Simulation, boot: Any) -> None:
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["serviceaccounts/token"]}
    limit = {"expression": "object.spec.expirationSeconds <= 3600"}
    specs = {
        "validatingadmissionpolicies": {"matchConstraints": {"resourceRules": [rule]}, "validations": [limit]},
        "validatingadmissionpolicybindings": {"policyName": "p", "validationActions": ["Deny"]},
    }
    async with boot(sim) as api:
        await api.account()
        for plural, spec in specs.items():
            await api.create(
                BY_PLURAL["admissionregistration.k8s.io/v1", plural], {"metadata": {"name": "p"}, "spec": spec}
            )
        await token(api)
        with pytest.raises(ApiError, match="denied request"):
            await token(api, expirationSeconds=7200)


async def test_only_a_kubelet_gets_a_token_in_a_terminating_namespace(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(NAMESPACES, {"metadata": {"name": "a"}})
        await api.account("a")
        pod = await api.create(PODS, pod_object("web", nodeName="n1"), namespace="a")
        await api.delete(NAMESPACES, "a")
        await asyncio.sleep(0.001)
        body = {"spec": {"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "web", "uid": pod.uid}}}
        with pytest.raises(ForbiddenError, match="being terminated"):
            await api.call("create", SERVICE_ACCOUNTS, "default", body, namespace="a", subresource="token")
        api.credential = ClientCertificate("system:node:n1", ("system:nodes",))
        await api.call("create", SERVICE_ACCOUNTS, "default", body, namespace="a", subresource="token")


async def test_a_token_cannot_have_attestations_or_be_bound_to_a_webhook(sim: Simulation, boot: Any) -> None:
    attestations = {"admissionReviewAPIGroups": ["apps"]}
    webhook = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration", "name": "a"}
    async with boot(sim) as api:
        await api.account()
        with pytest.raises(InvalidError, match="attestations may only be specified with a webhook bound object"):
            await token(api, attestations=attestations)
        with pytest.raises(BadRequestError, match="feature gate APIServerWebhookAuthenticationToken is disabled"):
            await token(api, attestations=attestations, boundObjectRef=webhook)
