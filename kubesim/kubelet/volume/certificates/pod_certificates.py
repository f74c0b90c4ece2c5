"""Obtains and renews the certificates of `podCertificate` sources.

For each source, the kubelet generates a key, creates a PodCertificateRequest, and waits for a signer. Kubernetes has no
built-in signer for these requests. At `status.beginRefreshAt`, the kubelet starts again with a new key. A denied or
failed request is final for the Pod. A restarted kubelet requests all certificates again.

Upstream: pkg/kubelet/podcertificate, which has a state machine and checks it every one to two minutes. Here each source
has a task. Left out: certificates for volumes that no container mounts.
"""

import asyncio
from base64 import b64encode
from collections.abc import Callable
from functools import cached_property, partial

import msgspec

from kubesim.api.certificates import has_cryptography
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.go_text import go_quote
from kubesim.api.pem import pem_blocks, pem_encode
from kubesim.api.resources import NODES, POD_CERTIFICATE_REQUESTS, SERVICE_ACCOUNTS
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.informer import Informer, Informers
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.volume.errors import MountError
from kubesim.sim import Effect, Rule, Simulation, Tasks

JITTER_SECONDS = 300.0
ASSUME_DELETED_SECONDS = 600.0  # Until then, a request that is not in the cache may only be late.
OVERDUE_SECONDS = 600.0
FIRST_RETRY_SECONDS = 0.005
RETRY_SECONDS_MAX = 60.0
NOT_ISSUED = "credential bundle is not issued yet"
NO_CRYPTOGRAPHY = "kubesim: Pod certificates are not simulated in the browser version"
SourceName = tuple[str, int]  # The name of a volume, and the index of a source in it.


class Projection(msgspec.Struct):
    """The state of one `podCertificate` source."""

    pod: PodState
    source: Object
    changed: asyncio.Event  # Set when a request of the Pod has changed.
    request: str = ""  # The name of the latest request.
    create_error: str = ""  # Why the last attempt to create a request has failed.
    credentials: tuple[bytes, bytes] | None = None  # The key and the certificate chain, as PEM.
    refusal: str = ""  # The error, once a request is denied or has failed.
    tasks: list[asyncio.Task[None]] = []


class PodCertificateManager:
    """The certificates of one node's Pods. It calls `on_change` with a Pod's UID after a signer has responded."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        informers: Informers,
        tasks: Tasks,
        events: PodEvents,
        on_change: Callable[[str], None],
    ) -> None:
        self._clock = sim.clock
        self._random = sim.chance.stream(f"pod-certificates/{client.name}")
        self._client = client
        self._informers = informers
        self._tasks = tasks
        self._events = events
        self._on_change = on_change
        self._projections: dict[str, dict[SourceName, Projection]] = {}  # By Pod UID.
        self._node = ""

    @cached_property
    def _requests(self) -> Informer:
        informer = self._informers.of(POD_CERTIFICATE_REQUESTS, field_selector=f"spec.nodeName={self._node}")
        informer.add_handler(on_add=self._changed, on_update=lambda _, new: self._changed(new), on_delete=self._changed)
        return informer

    def get_credential_bundle(self, pod: PodState, name: SourceName, source: Object) -> tuple[bytes, bytes]:
        """The source's key and certificate chain. The first call requests them. Raises MountError if there are none."""
        if not has_cryptography():
            raise MountError(NO_CRYPTOGRAPHY)
        self._node = pod.spec.node_name
        projections = self._projections.setdefault(pod.uid, {})
        projection = projections.get(name)
        if projection is None:
            projection = projections[name] = Projection(pod, source, asyncio.Event())
            projection.tasks.append(self._tasks.spawn(self._run(projection), f"pod-certificate/{pod.stored.key}"))
        signer = source["signerName"]
        if projection.refusal:
            raise MountError(projection.refusal, explain=partial(CERTIFICATE_REFUSED, signer=signer))
        if projection.credentials is not None:
            return projection.credentials
        if projection.create_error:
            raise MountError(NOT_ISSUED, explain=partial(CERTIFICATE_NOT_REQUESTED, cause=projection.create_error))
        requests = [f"PodCertificateRequest {pod.stored.namespace}/{projection.request}"] if projection.request else []
        raise MountError(NOT_ISSUED, requests, explain=partial(CERTIFICATE_PENDING, signer=signer))

    def forget_pod(self, pod_uid: str) -> None:
        """Stops renewing a Pod's certificates."""
        for projection in self._projections.pop(pod_uid, {}).values():
            for task in projection.tasks:
                task.cancel()

    async def _run(self, projection: Projection) -> None:
        """Requests one certificate after another, until a signer refuses."""
        while True:
            key, status = await self._request_certificate(projection)
            for task in projection.tasks[1:]:  # The warnings about the previous certificate.
                task.cancel()
            self._on_change(projection.pod.uid)
            if status["conditions"][0]["type"] != "Issued":
                self._record_refusal(projection, status["conditions"][0])
                return
            projection.credentials = (key, clean_certificate_chain(status["certificateChain"]))
            refresh_seconds = self._jitter_seconds() - self._clock.since(status["beginRefreshAt"])
            warnings = self._warn_unless_renewed(projection.pod, refresh_seconds, status["notAfter"])
            projection.tasks[1:] = [self._tasks.spawn(warnings, f"pod-certificate-expiry/{projection.pod.stored.key}")]
            await asyncio.sleep(max(refresh_seconds, FIRST_RETRY_SECONDS))

    async def _request_certificate(self, projection: Projection) -> tuple[bytes, Object]:
        """Returns a new key, and the final status of its request. A request that is deleted is created again."""
        from kubesim.kubelet.volume.certificates.keys import generate_key_and_proof

        while True:
            seed = f"{projection.pod.uid}/{self._random.getrandbits(128)}"
            key, proof = await generate_key_and_proof(projection.source["keyType"], seed)
            request = await self._create_request(projection, proof)
            projection.request = request.name
            projection.create_error = ""
            if status := await self._wait_for_signer(projection, request.key):
                return key, status

    async def _create_request(self, projection: Projection, proof: bytes) -> Stored:
        pod = projection.pod
        retry_seconds = FIRST_RETRY_SECONDS
        while True:
            try:
                account = await self._client.get(SERVICE_ACCOUNTS, pod.spec.service_account_name, pod.stored.namespace)
                node = await self._client.get(NODES, self._node)
                request = pod_certificate_request(pod.stored, account, node, projection.source, proof)
                return await self._client.create(POD_CERTIFICATE_REQUESTS, request)
            except (ApiError, TransportError) as error:
                projection.create_error = str(error)
            await asyncio.sleep(retry_seconds)
            retry_seconds = min(retry_seconds * 2, RETRY_SECONDS_MAX)

    async def _wait_for_signer(self, projection: Projection, key: str) -> Object | None:
        """Returns the request's status once it has a condition, or None if the request was deleted."""
        abandon_at = self._clock.now() + ASSUME_DELETED_SECONDS + self._jitter_seconds()
        while True:
            projection.changed.clear()
            request = self._requests.get(key)
            if request is None:
                try:
                    async with asyncio.timeout(abandon_at - self._clock.now()):
                        await projection.changed.wait()
                except TimeoutError:
                    return None
            elif request.object["status"].get("conditions"):
                status: Object = request.object["status"]
                return status
            else:
                await projection.changed.wait()

    def _changed(self, request: Stored) -> None:
        for projection in self._projections.get(request.object["spec"]["podUID"], {}).values():
            projection.changed.set()

    def _record_refusal(self, projection: Projection, condition: Object) -> None:
        outcome = condition["type"]
        reason = f"reason={go_quote(condition['reason'])}"
        message = f"message={go_quote(condition.get('message', ''))}"
        projection.refusal = f"PodCertificateRequest was permanently {outcome.lower()}: {reason} {message}"
        verb = "was denied" if outcome == "Denied" else "failed"
        text = (
            f"PodCertificateRequest {projection.pod.stored.namespace}/{projection.request} {verb}, {reason}, {message}"
        )
        # Upstream uses the reason as a format string, so Go prints the text as an extra argument.
        self._events.warning(projection.pod, "", outcome, f"{condition['reason']}%!(EXTRA string={text})")

    async def _warn_unless_renewed(self, pod: PodState, refresh_seconds: float, not_after: str) -> None:
        await asyncio.sleep(refresh_seconds + OVERDUE_SECONDS)
        self._events.warning(pod, "", "CertificateOverdueForRefresh", "PodCertificate refresh overdue")
        await asyncio.sleep(-self._clock.since(not_after))
        self._events.warning(pod, "", "CertificateExpired", "PodCertificate expired")

    def _jitter_seconds(self) -> float:
        return self._random.uniform(0, JITTER_SECONDS)


def pod_certificate_request(pod: Stored, account: Stored, node: Stored, source: Object, proof: bytes) -> Object:
    """A request for a source's certificate. The Pod owns it, so the garbage collector deletes it with the Pod."""
    spec: Object = {"signerName": source["signerName"], "stubPKCS10Request": b64encode(proof).decode()}
    for subject, stored in (("pod", pod), ("serviceAccount", account), ("node", node)):
        spec |= {f"{subject}Name": stored.name, f"{subject}UID": stored.uid}
    if seconds := source.get("maxExpirationSeconds"):
        spec["maxExpirationSeconds"] = seconds
    if annotations := source.get("userAnnotations"):
        spec["unverifiedUserAnnotations"] = annotations
    owner = {"apiVersion": "v1", "kind": "Pod", "name": pod.name, "uid": pod.uid}
    return {"metadata": {"namespace": pod.namespace, "generateName": "req-", "ownerReferences": [owner]}, "spec": spec}


def clean_certificate_chain(chain: str) -> bytes:
    """The certificates without PEM headers, and without any text between them."""
    return b"".join(pem_encode("CERTIFICATE", block.content) for block in pem_blocks(chain.encode(errors="replace")))


CERTIFICATE_NOT_REQUESTED = Rule(
    "kubelet.volume.certificate-not-requested",
    Effect.WAITS,
    brief="cannot request the certificate for volume {part}: retry in {wait}",
    text="No container of Pod {name} can start, because the kubelet failed to create a PodCertificateRequest for "
    "volume {part}: {cause}. It tries to mount the volume again in {wait}.",
    remedy="Fix what the error names. A request needs the Pod's ServiceAccount, and must pass admission.",
    controlled_by="spec.volumes[].projected.sources[].podCertificate",
)
CERTIFICATE_PENDING = Rule(
    "kubelet.volume.certificate-pending",
    Effect.WAITS,
    brief="volume {part} needs a certificate from {signer}: retry in {wait}",
    text="No container of Pod {name} can start, because signer {signer} has not issued the certificate for volume "
    "{part}. The kubelet tries to mount the volume again in {wait}.",
    remedy="Run a controller that signs the PodCertificateRequests of {signer}; Kubernetes has no built-in one. "
    "`kubectl get podcertificaterequests -n {namespace}` lists the requests.",
    controlled_by="spec.volumes[].projected.sources[].podCertificate",
)
CERTIFICATE_REFUSED = Rule(
    "kubelet.volume.certificate-refused",
    Effect.REFUSES,
    brief="{signer} refused the certificate for volume {part}",
    text="No container of Pod {name} can start, because signer {signer} did not issue the certificate for volume "
    "{part}: {error}. The kubelet does not request it again.",
    remedy="Fix what the signer reports, and then replace the Pod.",
    controlled_by="spec.volumes[].projected.sources[].podCertificate",
)
