"""Signs approved certificate requests, and deletes old ones.

It signs for kube-apiserver-client, kube-apiserver-client-kubelet, kubelet-serving and legacy-unknown; requests to other
signers are left to them. Only a served cluster has an authority to sign with.
Upstream: pkg/controller/certificates/{signer,cleaner}. Left out: the approver of kubelets' own requests.
"""

from __future__ import annotations

import asyncio
from base64 import b64decode, b64encode

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import CERTIFICATE_SIGNING_REQUESTS as REQUESTS
from kubesim.api.stored import Stored
from kubesim.api.views import CertificateSigningRequest
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Tasks

PREFIX = "kubernetes.io/"
CLIENT_USAGES = ("key encipherment", "digital signature", "client auth")
SERVER_USAGES = ("key encipherment", "digital signature", "server auth")
# signer → which usages it may certify (None: any), and which it must.
SIGNERS: dict[str, tuple[tuple[str, ...] | None, str]] = {
    f"{PREFIX}kube-apiserver-client": (CLIENT_USAGES, "client auth"),
    f"{PREFIX}kube-apiserver-client-kubelet": (CLIENT_USAGES, "client auth"),
    f"{PREFIX}kubelet-serving": (SERVER_USAGES, "server auth"),
    f"{PREFIX}legacy-unknown": (None, ""),
}
SIGNING_DURATION_SECONDS = 365 * 24 * 3600  # --cluster-signing-duration; also the maximum.
DURATION_SECONDS_MIN = 600
CLEAN_SECONDS = 3600.0
DECIDED_SECONDS = 3600
PENDING_SECONDS = 24 * 3600


class CertificateSigningController(Controller):
    """The queue holds names of requests."""

    name = "certificatesigningrequest-signing-controller"
    service_account = "certificate-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._requests = self.informers.of(REQUESTS)
        self._requests.add_handler(on_add=self.enqueue, on_update=lambda _old, new: self.enqueue(new))

    async def reconcile(self, key: str) -> None:
        """Signs an approved request."""
        stored = self._requests.get(key)
        sign = self.trust.sign_request
        if stored is None or sign is None or not waits_for_signature(stored.view(CertificateSigningRequest)):
            return
        spec = stored.view(CertificateSigningRequest).spec
        allowed, needed = SIGNERS[spec.signer_name]
        try:
            if allowed is not None and (needed not in spec.usages or not set(spec.usages) <= set(allowed)):
                raise ValueError(f"usages did not match {sorted(allowed)}")
            text = sign(b64decode(spec.request).decode(), duration_seconds(spec.expiration_seconds), spec.usages)
        except ValueError as error:
            await self._fail(stored, str(error))
            return
        certificate = b64encode(text.encode()).decode()
        await self.client.update_status(REQUESTS, with_fields(stored.object, {"certificate": certificate}, "status"))

    def background(self, tasks: Tasks) -> None:
        """Starts the loop that deletes old requests."""
        tasks.spawn(self._clean(), "cleaner")

    async def _fail(self, stored: Stored, why: str) -> None:
        now = self.sim.clock.timestamp()
        failed = {"type": "Failed", "status": "True", "reason": "SignerValidationFailure", "message": why,
                  "lastUpdateTime": now, "lastTransitionTime": now}  # fmt: skip
        conditions = [*(stored.object["status"].get("conditions") or ()), failed]
        await self.client.update_status(REQUESTS, with_fields(stored.object, {"conditions": conditions}, "status"))

    async def _clean(self) -> None:
        while True:
            await asyncio.sleep(CLEAN_SECONDS)
            for stored in self._requests.list():
                if self._is_over(stored.view(CertificateSigningRequest)):
                    try:
                        await self.client.delete(REQUESTS, stored.name)
                    except (ApiError, TransportError) as error:
                        self._handle_error(stored.key, error)

    def _is_over(self, request: CertificateSigningRequest) -> bool:
        age = self.sim.clock.since(request.metadata.creation_timestamp)
        return age > (DECIDED_SECONDS if request.status.conditions else PENDING_SECONDS)


def duration_seconds(requested: int | None) -> int:
    """How long a certificate is valid."""
    if requested is None:
        return SIGNING_DURATION_SECONDS
    return min(max(requested, DURATION_SECONDS_MIN), SIGNING_DURATION_SECONDS)


def waits_for_signature(request: CertificateSigningRequest) -> bool:
    """Whether a request to one of SIGNERS is approved and not signed yet."""
    types = {condition.type for condition in request.status.conditions}
    is_approved = "Approved" in types and not types & {"Denied", "Failed"}
    return is_approved and not request.status.certificate and request.spec.signer_name in SIGNERS
