"""ClusterTrustBundles and PodCertificateRequests: validation and permissions."""

import asyncio
from base64 import b64encode

import pytest

from kubesim.api.errors import ApiError, ForbiddenError, InvalidError
from kubesim.api.resources import (
    CLUSTER_ROLE_BINDINGS,
    CLUSTER_ROLES,
    CLUSTER_TRUST_BUNDLES,
    POD_CERTIFICATE_REQUESTS,
    SERVICE_ACCOUNTS,
)
from kubesim.api.wire import ClientCertificate
from kubesim.apiserver.kinds.certificates.cluster_trust_bundle import validate_trust_bundle
from kubesim.kubelet.volume.certificates.keys import generate_key_and_proof
from kubesim.kubelet.volume.certificates.pod_certificates import pod_certificate_request
from tests.pod_signer import SIGNER, authority, bundle, issued, outcome

CA = authority().certificate
ZERO_CA = """
-----BEGIN CERTIFICATE-----
MIHjMIGWoAMCAQICAQAwBQYDK2VwMA8xDTALBgNVBAMTBHJvb3QwIhgPMDAwMTAx
MDEwMDAwMDBaGA8wMDAxMDEwMTAwMDAwMFowDzENMAsGA1UEAxMEcm9vdDAqMAUG
AytlcAMhAKtKox7VCrM3gkQO7sSJUYcJuUYSvqV3src8DF6IVQLvoxMwETAPBgNV
HRMBAf8EBTADAQH/MAUGAytlcANBANBW3R99dtizK6Zjvw92/N1CWtFDvhU7l6ij
aHIf8VIxqcT2qdgnGvRK2GtemwmH3dzKav5e/qeaHbxqstYzIwg=
-----END CERTIFICATE-----
"""
ZERO_ISSUER_CA = """
-----BEGIN CERTIFICATE-----
MIIBBTCBuKADAgECAgEBMAUGAytlcDAPMQ0wCwYDVQQDDARyb290MB4XDTIwMDEw
MTAwMDAwMFoXDTQwMDEwMTAwMDAwMFowDzENMAsGA1UEAwwEcm9vdDAqMAUGAytl
cAMhAPcGsF/AlGl88qqCNh3FtylmJH2TaiV1Qb0czpdOjqpbozkwNzAPBgNVHRMB
Af8EBTADAQH/MCQGA1UdIwQdMBuAAWuhE6QRMA8xDTALBgNVBAMMBHJvb3SCAQAw
BQYDK2VwA0EACEkelHplTQrwyz93+CJ5mZcIzvxAwZT4Verb8VumiktRr2vk/h8i
TtFcQS0vVp0pO5Nzkmy2JMXozl7Hs5VaCQ==
-----END CERTIFICATE-----
"""
JOE = ClientCertificate("joe")
KUBELET = ClientCertificate("system:node:n1", ("system:nodes",))
SOURCE = {"signerName": SIGNER, "keyType": "ED25519", "keyPath": "key"}


async def allow(api, name, verb, resource, *names):
    rule = {
        "verbs": [verb],
        "apiGroups": ["certificates.k8s.io"],
        "resources": [resource],
        "resourceNames": list(names),
    }
    await api.create(CLUSTER_ROLES, {"metadata": {"name": name}, "rules": [rule]})
    binding = {"roleRef": {"kind": "ClusterRole", "name": name}, "subjects": [{"kind": "User", "name": "joe"}]}
    await api.create(CLUSTER_ROLE_BINDINGS, {"metadata": {"name": name}, **binding})
    await asyncio.sleep(0.001)


async def new_request(api):
    """The request that the kubelet of n1 would create."""
    node = await api.node("n1")
    await api.account()
    account = await api.get(SERVICE_ACCOUNTS, "default")
    pod = await api.pod(nodeName="n1", volumes=[{"name": "v", "projected": {"sources": [{"podCertificate": SOURCE}]}}])
    _, proof = await generate_key_and_proof("ED25519", "seed")
    await asyncio.sleep(0.001)
    return pod_certificate_request(pod, account, node, SOURCE, proof)


def with_spec(request, **fields):
    return {**request, "spec": {**request["spec"], **fields}}


async def set_status(api, request, status, **more):
    return await api.patch(POD_CERTIFICATE_REQUESTS, request.name, {"status": status}, subresource="status", **more)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (CA + CA, "duplicate trust anchor (indices [0 1])"),
        (CA + authority().key, "entry 1 has bad block type: PRIVATE KEY"),
        (CA.replace("-----\n", "-----\nName: ca\n\n", 1), "entry 0 has PEM block headers"),
        (CA.replace("MI", "AA", 1), "entry 0 does not parse as X.509"),
        (authority(is_authority=False).certificate, "entry 0 does not have the CA bit set"),
    ],
    ids=["duplicate", "key", "headers", "damaged", "leaf"],
)
def test_a_bundle_has_only_distinct_ca_certificates(text, problem):
    assert [str(each) for each in validate_trust_bundle(text)] == [
        f'spec.trustBundle: Invalid value: "<value omitted>": {problem}'
    ]


@pytest.mark.filterwarnings("error")
def test_a_ca_may_have_the_serial_number_0_and_dates_in_the_year_1():
    """The conformance suite creates such certificates."""
    assert validate_trust_bundle(ZERO_CA) == []


@pytest.mark.filterwarnings("error")
def test_a_ca_may_name_an_issuer_with_the_serial_number_0():
    """Some public CAs do so in their authority key identifier."""
    assert validate_trust_bundle(ZERO_ISSUER_CA) == []


async def test_only_a_bundle_with_a_signer_needs_the_permission_to_attest(sim, boot):
    async with boot(sim) as api:
        await allow(api, "writer", "create", "clustertrustbundles")
        await api.create(CLUSTER_TRUST_BUNDLES, bundle("a", CA), credential=JOE)
        with pytest.raises(ForbiddenError, match=f'user not permitted to attest for signerName "{SIGNER}"'):
            await api.create(CLUSTER_TRUST_BUNDLES, bundle("a", CA, signer=SIGNER), credential=JOE)
        await allow(api, "attester", "attest", "signers", "example.com/*")
        await api.create(CLUSTER_TRUST_BUNDLES, bundle("a", CA, signer=SIGNER), credential=JOE)
        selected = await api.list(CLUSTER_TRUST_BUNDLES, field_selector=f"spec.signerName={SIGNER}")
        assert [each.name for each in selected.items] == ["example.com:pods:a"]


async def test_a_request_must_be_signed_with_its_key(sim, boot):
    async with boot(sim) as api:
        _, proof = await generate_key_and_proof("ED25519", "seed")
        forged = b64encode(proof[:-8] + bytes(8)).decode()
        with pytest.raises(InvalidError, match="stubPKCS10Request: Invalid value: invalid signature"):
            await api.create(POD_CERTIFICATE_REQUESTS, with_spec(await new_request(api), stubPKCS10Request=forged))


async def test_a_kubelet_can_request_only_what_its_pod_mounts(sim, boot):
    async with boot(sim) as api:
        request = await new_request(api)
        for change, error in (
            ({"nodeName": "n2"}, 'which is not the requesting node "n1"'),
            ({"nodeUID": "other"}, "inconsistent with the running node"),
            ({"podName": "other"}, 'while retrieving pod "default/other"'),
            ({"podUID": "other"}, "which differs from running pod"),
            ({"serviceAccountName": "other"}, "that differs from running pod"),
            ({"serviceAccountUID": "other"}, "which differs from the running service account"),
            ({"signerName": "example.com/other"}, "does not mount a podCertificate projected volume for signer"),
        ):
            with pytest.raises(ApiError, match=error):
                await api.create(POD_CERTIFICATE_REQUESTS, with_spec(request, **change), credential=KUBELET)
        await api.create(POD_CERTIFICATE_REQUESTS, request, credential=KUBELET)


async def test_a_kubelet_can_read_only_its_own_requests_and_cannot_answer_them(sim, boot):
    async with boot(sim) as api:
        request = await new_request(api)
        own = await api.create(POD_CERTIFICATE_REQUESTS, request)
        other = await api.create(POD_CERTIFICATE_REQUESTS, with_spec(request, nodeName="n2"))
        await asyncio.sleep(0.001)
        await api.get(POD_CERTIFICATE_REQUESTS, own.name, credential=KUBELET)
        listed = await api.list(POD_CERTIFICATE_REQUESTS, field_selector="spec.nodeName=n1", credential=KUBELET)
        assert [each.name for each in listed.items] == [own.name]
        with pytest.raises(ForbiddenError, match="no relationship found"):
            await api.get(POD_CERTIFICATE_REQUESTS, other.name, credential=KUBELET)
        with pytest.raises(ForbiddenError, match="with nodeName field selector"):
            await api.list(POD_CERTIFICATE_REQUESTS, credential=KUBELET)
        with pytest.raises(ForbiddenError, match="nodes may not access the status subresource"):
            await set_status(api, own, outcome("Denied"), credential=KUBELET)


async def test_answering_a_request_needs_the_permission_to_sign_and_is_final(sim, boot):
    async with boot(sim) as api:
        request = await api.create(POD_CERTIFICATE_REQUESTS, await new_request(api))
        await allow(api, "writer", "patch", "podcertificaterequests/status")
        with pytest.raises(InvalidError, match=f'User "joe" is not permitted to "sign" for signer "{SIGNER}"'):
            await set_status(api, request, outcome("Denied"), credential=JOE)
        await allow(api, "signer", "sign", "signers", SIGNER)
        await set_status(api, request, outcome("Denied"), credential=JOE)
        with pytest.raises(InvalidError, match="immutable after PodCertificateRequest is issued, denied, or failed"):
            await set_status(api, request, outcome("Failed"))


async def test_an_issued_certificate_must_fit_the_request_and_the_status(sim, boot):
    async with boot(sim) as api:
        request = await api.create(POD_CERTIFICATE_REQUESTS, await new_request(api))
        spec = request.object["spec"]
        good = issued(spec, sim.clock)
        for status, error in (
            (outcome("Approved"), 'Unsupported value: "Approved"'),
            ({**good, "conditions": []}, "status is immutable unless transitioning"),
            ({**good, **outcome("Failed")}, "non-condition status fields must be empty"),
            (outcome("Issued"), "must contain at least one certificate"),
            ({**good, "certificateChain": CA}, "was not issued to the requested public key"),
            ({**good, "certificateChain": good["certificateChain"] + authority().key}, "must consist entirely of"),
            ({**good, "notAfter": None}, "status.notAfter: Required value"),
            ({**good, "notAfter": good["notBefore"]}, "must be set to the NotAfter time"),
            ({**good, "beginRefreshAt": good["notBefore"]}, "at least 10 minutes after status.notBefore"),
            ({**good, "beginRefreshAt": good["notAfter"]}, "at least 10 minutes before status.notAfter"),
            (issued(spec, sim.clock, minutes=59), "lifetime must be >= 1 hour"),
            (issued(spec, sim.clock, minutes=1441), "lifetime must be <= spec.maxExpirationSeconds"),
            (issued(spec, sim.clock, dns_name="a..b"), "DNSName should not contain"),
        ):
            with pytest.raises(InvalidError, match=error):
                await set_status(api, request, status)
        await asyncio.sleep(300)
        with pytest.raises(InvalidError, match="within 5 minutes of kube-apiserver's current time"):
            await set_status(api, request, good)
        await set_status(api, request, issued(spec, sim.clock))
