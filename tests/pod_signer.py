"""A CA, and a signer of PodCertificateRequests that uses it."""

from base64 import b64decode
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

from kubesim.api.certificates import loaded, make_certificate
from kubesim.api.resources import POD_CERTIFICATE_REQUESTS
from kubesim.sim.clock import date_of

SIGNER = "example.com/pods"


def authority(name="ca", *, is_authority=True):
    return make_certificate("test", name, now=datetime(2020, 1, 1, tzinfo=UTC), is_authority=is_authority, days=36500)


def bundle(name, *certificates, signer="", labels=None):
    """A ClusterTrustBundle. With a signer, its name gets the required prefix."""
    prefix = signer and signer.replace("/", ":") + ":"
    return {
        "apiVersion": "certificates.k8s.io/v1",
        "kind": "ClusterTrustBundle",
        "metadata": {"name": prefix + name, "labels": labels or {}},
        "spec": {"signerName": signer, "trustBundle": "".join(certificates)},
    }


def outcome(type_, **fields):
    """A status with one condition."""
    condition = {"type": type_, "status": "True", "reason": "Policy", "message": "as configured"}
    return {"conditions": [{**condition, "lastTransitionTime": "2020-01-01T00:00:00Z"}], **fields}


def issued(spec, clock, *, issuer=None, minutes=60, dns_name=""):
    """The status that issues a certificate with a SPIFFE identity. Its refresh begins after half of its lifetime."""
    issuer = issuer or authority()
    now = date_of(clock.unix_ns())
    times = {"notBefore": now, "beginRefreshAt": now + timedelta(minutes=minutes / 2)}
    times["notAfter"] = now + timedelta(minutes=minutes)
    names = [
        x509.UniformResourceIdentifier(f"spiffe://test/{spec['podName']}"),
        x509.DNSName(dns_name or spec["podName"]),
    ]
    key = x509.load_der_x509_csr(b64decode(spec["stubPKCS10Request"])).public_key()
    builder = x509.CertificateBuilder(loaded(issuer.certificate)[0].subject, x509.Name([]), key, 1)
    builder = builder.not_valid_before(now).not_valid_after(times["notAfter"])
    builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=True)
    certificate = builder.sign(load_pem_private_key(issuer.key.encode(), None), None)
    stamps = {name: f"{time:%Y-%m-%dT%H:%M:%SZ}" for name, time in times.items()}
    return outcome("Issued", certificateChain=certificate.public_bytes(Encoding.PEM).decode(), **stamps)


async def answer_requests(cluster, status=None, **options):
    """Writes `status`, or else issues a certificate, for every pending request. Returns those requests."""
    pending = [each.object for each in cluster.all(POD_CERTIFICATE_REQUESTS) if not each.object["status"]]
    for request in pending:
        answer = status or issued(request["spec"], cluster.sim.clock, **options)
        await cluster.client.update_status(POD_CERTIFICATE_REQUESTS, {**request, "status": answer})
    return pending
