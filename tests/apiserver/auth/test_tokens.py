"""ServiceAccount tokens: their claims, their expiry, and what invalidates them."""

from __future__ import annotations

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
from kubesim.api.resources import PODS, SECRETS, SERVICE_ACCOUNTS
from kubesim.api.stored import Object
from kubesim.api.tokens import KeyedSigner, legacy_claims, make_token, parse_token
from kubesim.api.wire import BearerToken
from kubesim.apiserver.auth.service_account_tokens import ISSUER
from kubesim.apiserver.auth.users import User
from kubesim.sim import Simulation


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
        await asyncio.sleep(599)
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
