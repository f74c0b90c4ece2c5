"""Signs approved CertificateSigningRequests (CSRs), and deletes old ones.

It handles the signers kube-apiserver-client, kube-apiserver-client-kubelet, kubelet-serving and legacy-unknown, and
ignores CSRs for other signers. Only a served cluster has a CA key to sign with.

Left out: automatic approval of kubelet CSRs, and deleting a CSR early because its certificate has expired.
Upstream: pkg/controller/certificates/{signer,cleaner}.
"""

from base64 import b64decode, b64encode

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import CERTIFICATE_SIGNING_REQUESTS as REQUESTS
from kubesim.api.stored import Stored
from kubesim.api.views import CertificateSigningRequest
from kubesim.controllers.certificates.validation import SIGNERS, parse_subject, validate_request
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Decision, Effect, Rule, Tasks, parse_timestamp

SIGNING_DURATION_SECONDS = 365 * 24 * 3600  # --cluster-signing-duration; also the maximum.
DURATION_SECONDS_MIN = 600
CLEAN_SECONDS = 3600.0
DECIDED_SECONDS = 3600
PENDING_SECONDS = 24 * 3600


class CertificateSigningController(Controller):
    """Reconciles CSRs. The queue holds their names."""

    name = "certificatesigningrequest-signing-controller"
    kind = "CertificateSigningRequest"
    service_account = "certificate-controller"
    retry_seconds = (0.2, 1000.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._requests = self.informers.of(REQUESTS)
        self._requests.add_handler(on_add=self.enqueue, on_update=lambda _old, new: self.enqueue(new))

    async def reconcile(self, key: str) -> None:
        """Signs a CSR if it is approved and has no certificate yet."""
        stored = self._requests.get(key)
        sign = self.trust.sign_request
        if stored is None:
            return
        if reason := reason_not_to_sign(stored.view(CertificateSigningRequest)):
            self.decide(stored, reason)
            return
        if sign is None:
            self.decide(stored, NO_SIGNING_KEY())
            return
        spec = stored.view(CertificateSigningRequest).spec
        request = b64decode(spec.request)
        try:
            if problem := validate_request(spec.signer_name, parse_subject(request), spec.usages):
                raise ValueError(problem)
            text = sign(request.decode(), duration_seconds(spec.expiration_seconds), spec.usages)
        except ValueError as error:
            with self.decide(stored, FAILED(error=str(error))):
                await self._mark_failed(stored, str(error))
            return
        certificate = b64encode(text.encode()).decode()
        with self.decide(stored, ISSUED(signer=spec.signer_name)):
            await self.client.update_status(
                REQUESTS, with_fields(stored.object, {"certificate": certificate}, "status")
            )

    def background(self, tasks: Tasks) -> None:
        """Starts the loop that deletes old CSRs."""
        tasks.spawn(self._run_cleaner(), "cleaner")

    async def _mark_failed(self, stored: Stored, message: str) -> None:
        now = self.sim.clock.timestamp()
        failed = {
            "type": "Failed",
            "status": "True",
            "reason": "SignerValidationFailure",
            "message": message,
            "lastUpdateTime": now,
            "lastTransitionTime": now,
        }
        conditions = [*(stored.object["status"].get("conditions") or ()), failed]
        await self.client.update_status(REQUESTS, with_fields(stored.object, {"conditions": conditions}, "status"))

    async def _run_cleaner(self) -> None:
        while True:
            for stored in self._requests.list():
                if is_past_deadline(stored.view(CertificateSigningRequest), self.sim.clock.unix_seconds()):
                    try:
                        with self.decide(stored, EXPIRED()):
                            await self.client.delete(REQUESTS, stored.name)
                    except (ApiError, TransportError) as error:
                        self.sim.trace.emit("reconcile_failed", controller=self.name, key=stored.key, error=str(error))
            await self.sim.loop.sleep_period(CLEAN_SECONDS, lambda: len(self._requests) == 0)


def is_past_deadline(request: CertificateSigningRequest, now: float) -> bool:
    """Whether a CSR is due for deletion: an hour after it was settled, or after a day of waiting."""
    if not request.status.conditions:
        return now - parse_timestamp(request.metadata.creation_timestamp) > PENDING_SECONDS
    approved_seconds = DECIDED_SECONDS if request.status.certificate else PENDING_SECONDS
    limits = {"Approved": approved_seconds, "Denied": DECIDED_SECONDS, "Failed": DECIDED_SECONDS}
    return any(
        now - parse_timestamp(condition.last_update_time) > limits[condition.type]
        for condition in request.status.conditions
        if condition.type in limits and condition.last_update_time
    )


def duration_seconds(requested: int | None) -> int:
    """Returns the validity period of a certificate: the requested one, clamped to the allowed range."""
    if requested is None:
        return SIGNING_DURATION_SECONDS
    return min(max(requested, DURATION_SECONDS_MIN), SIGNING_DURATION_SECONDS)


def reason_not_to_sign(request: CertificateSigningRequest) -> Decision | None:
    """Returns None for an approved CSR for one of SIGNERS that has no certificate yet."""
    conditions = {condition.type: condition for condition in request.status.conditions}
    if request.status.certificate:
        return ISSUED(signer=request.spec.signer_name)
    if "Denied" in conditions:
        return DENIED()
    if "Failed" in conditions:
        return FAILED(error=conditions["Failed"].message)
    if "Approved" not in conditions:
        return NOT_APPROVED()
    if request.spec.signer_name not in SIGNERS:
        return OTHER_SIGNER(signer=request.spec.signer_name)
    return None


NOT_APPROVED = Rule(
    "csr.not-approved",
    Effect.WAITS,
    brief="waiting for approval",
    text="CertificateSigningRequest {name} is Pending, because a request is signed only after it has been approved.",
    remedy="Run `kubectl certificate approve {name}`.",
)
DENIED = Rule(
    "csr.denied",
    Effect.REFUSES,
    brief="the request was denied, so it is not signed",
    text="CertificateSigningRequest {name} is not signed, because it was denied.",
    remedy="Create a new request. A denial is final.",
)
FAILED = Rule(
    "csr.failed",
    Effect.REFUSES,
    brief="signing failed",
    text="CertificateSigningRequest {name} could not be signed: {error}",
    remedy="Create a new, corrected request.",
    controlled_by="spec.request, spec.usages",
)
OTHER_SIGNER = Rule(
    "csr.other-signer",
    Effect.WAITS,
    brief="waiting for the signer {signer}",
    text="CertificateSigningRequest {name} is approved but has no certificate, because kube-controller-manager "
    "does not sign for {signer}.",
    remedy="Run that signer, or create a request for a built-in one, such as kubernetes.io/kube-apiserver-client.",
    controlled_by="spec.signerName",
)
NO_SIGNING_KEY = Rule(
    "csr.no-signing-key",
    Effect.REFUSES,
    brief="this cluster cannot sign certificates",
    text="CertificateSigningRequest {name} is approved but has no certificate, because this simulated cluster has "
    "no signing key.",
    remedy="Use a cluster that was started with `kubesim start`.",
)
ISSUED = Rule(
    "csr.issued",
    Effect.SETTLED,
    brief="certificate issued",
    text="CertificateSigningRequest {name} has a certificate from the signer {signer}.",
)
EXPIRED = Rule(
    "csr.expired",
    Effect.ACTS,
    brief="the request is old, so it is deleted",
    text="The CSR cleaner deleted CertificateSigningRequest {name}, because it had been issued, denied or failed for "
    "1 hour, or had been waiting for 24 hours.",
)
