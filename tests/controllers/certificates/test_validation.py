"""What the built-in signers accept, and when a CertificateSigningRequest is deleted."""

import asyncio
from base64 import b64decode, b64encode
from datetime import UTC, datetime

import msgspec
import pytest

from kubesim.api.certificates import make_certificate, make_request
from kubesim.api.resources import CERTIFICATE_SIGNING_REQUESTS as CSRS
from kubesim.api.tokens import KeyedSigner, Trust
from kubesim.api.views import CertificateSigningRequest
from kubesim.controllers.certificates import CertificateSigningController
from kubesim.controllers.certificates.signer import is_past_deadline
from kubesim.controllers.certificates.validation import (
    CLIENT,
    KUBELET_CLIENT,
    KUBELET_SERVING,
    LEGACY_UNKNOWN,
    NOT_A_NODE,
    Subject,
    parse_subject,
    validate_request,
)
from kubesim.sim import Tasks
from tests.controllers.harness import Harness, make
from tests.controllers.requests import create

NODE = Subject("system:node:a", ["system:nodes"], [])
SERVER = NODE._replace(alternative_types=["IP"])
CLIENT_USAGES = ["digital signature", "client auth"]
SERVER_USAGES = ["digital signature", "server auth"]
HOUR = 3600


@pytest.mark.parametrize(
    ("signer", "subject", "usages", "problem"),
    [
        (LEGACY_UNKNOWN, NODE, ["any"], ""),
        (CLIENT, SERVER, ["client auth", "key encipherment"], ""),
        (CLIENT, NODE, SERVER_USAGES, "invalid usage for client certificate: server auth"),
        (CLIENT, NODE, ["digital signature"], "missing required usage for client certificate: client auth"),
        (KUBELET_CLIENT, NODE, CLIENT_USAGES, ""),
        (KUBELET_CLIENT, NODE._replace(organizations=[]), CLIENT_USAGES, "subject organization is not system:nodes"),
        (KUBELET_CLIENT, NODE._replace(common_name="a"), CLIENT_USAGES, NOT_A_NODE),
        (KUBELET_CLIENT, SERVER, CLIENT_USAGES, "IP subjectAltNames are not allowed"),
        (
            KUBELET_CLIENT,
            NODE,
            ["client auth"],
            "usages did not match [client auth digital signature key encipherment]",
        ),
        (KUBELET_SERVING, SERVER, [*SERVER_USAGES, "key encipherment"], ""),
        (KUBELET_SERVING, NODE, SERVER_USAGES, "DNS or IP subjectAltName is required"),
        (
            KUBELET_SERVING,
            NODE._replace(alternative_types=["DNS", "URI"]),
            SERVER_USAGES,
            "URI subjectAltNames are not allowed",
        ),
        (KUBELET_SERVING, SERVER._replace(common_name="a"), SERVER_USAGES, NOT_A_NODE),
        (
            KUBELET_SERVING,
            SERVER,
            CLIENT_USAGES,
            "usages did not match [digital signature key encipherment server auth]",
        ),
    ],
)
def test_each_signer_restricts_subjects_and_usages(signer, subject, usages, problem):
    assert validate_request(signer, subject, usages) == problem


def test_the_subject_is_read_from_the_request():
    assert parse_subject(make_request("jane", ["a.example", "10.0.0.1"]).encode()) == ("jane", [], ["DNS", "IP"])


@pytest.mark.parametrize(
    ("condition", "certificate", "deadline"),
    [
        ("", "", 24 * HOUR),
        ("Approved", "eA==", 3 * HOUR),
        ("Approved", "", 26 * HOUR),
        ("Denied", "", 3 * HOUR),
        ("Failed", "", 3 * HOUR),
    ],
)
def test_the_deadline_counts_from_the_condition(condition, certificate, deadline):
    conditions = [{"type": "Other"}, {"type": condition, "lastUpdateTime": "1970-01-01T02:00:00Z"}] if condition else []
    status = {"certificate": certificate, "conditions": conditions}
    fields = {"metadata": {"creationTimestamp": "1970-01-01T00:00:00Z"}, "status": status}
    request = msgspec.convert(fields, CertificateSigningRequest)
    assert [is_past_deadline(request, now) for now in (deadline, deadline + 1)] == [False, True]


async def test_an_approved_request_is_signed_or_marked_as_failed(sim, plane):
    certificate = make_certificate("seed", "jane", now=datetime(2024, 1, 1, tzinfo=UTC)).certificate
    trust = Trust(KeyedSigner(b"key"), sign_request=lambda *_: certificate)
    request = b64encode(make_request("jane", ["a.example"]).encode()).decode()
    async with plane(sim, [CertificateSigningController], trust=trust) as cluster:
        for name, usages in (("good", CLIENT_USAGES), ("bad", SERVER_USAGES)):
            csr = await create(cluster, CSRS, name, spec={"signerName": CLIENT, "request": request, "usages": usages})
            approved = {"conditions": [{"type": "Approved", "status": "True"}]}
            await cluster.client.update(CSRS, csr | {"status": approved}, subresource="approval")
        await cluster.at(1)
        assert b64decode((await cluster.get(CSRS, "good"))["status"]["certificate"]).decode() == certificate
        failed = (await cluster.get(CSRS, "bad"))["status"]["conditions"][-1]
        assert (failed["type"], failed["reason"]) == ("Failed", "SignerValidationFailure")


def test_a_request_of_an_unknown_version_is_invalid():
    begin, *lines, end = make_request("jane", ["a.example"]).encode().splitlines()
    version_3 = b64decode(b"".join(lines)).replace(b"\x02\x01\x00", b"\x02\x01\x02", 1)
    with pytest.raises(ValueError, match="version"):
        parse_subject(b"\n".join([begin, b64encode(version_3), end]))


async def test_old_requests_are_deleted_when_the_controller_starts(sim):
    test = Harness(sim, CertificateSigningController, make("CertificateSigningRequest", "jane", age=25 * HOUR))
    async with Tasks("test") as tasks:
        test.controller.background(tasks)
        await asyncio.sleep(1)
    assert test.writes == ["delete CertificateSigningRequest jane"]
