"""The PodCertificateRequest cleaner: deletes each request after 15 minutes, whether or not it was answered.

A kubelet keeps an issued certificate in memory, and replaces a request that is deleted while it is pending.

Upstream: pkg/controller/certificates/cleaner/pcrcleaner.go. Left out: upstream checks only every five minutes.
"""

from contextlib import suppress

from kubesim.api.errors import NotFoundError
from kubesim.api.resources import POD_CERTIFICATE_REQUESTS
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule

LIFETIME_SECONDS = 15 * 60


class PodCertificateRequestCleaner(Controller):
    """Deletes old PodCertificateRequests."""

    name = "podcertificaterequest-cleaner-controller"
    service_account = "podcertificaterequestcleaner"
    kind = "PodCertificateRequest"
    workers = 1

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._requests = self.informers.of(POD_CERTIFICATE_REQUESTS)
        self._requests.add_handler(on_add=self.enqueue)

    async def reconcile(self, key: str) -> None:
        """Deletes the request if it is old enough, or else checks it again when it is."""
        request = self._requests.get(key)
        if request is None:
            return
        seconds_left = LIFETIME_SECONDS - self.sim.clock.since(request.object["metadata"]["creationTimestamp"])
        if seconds_left > 0:
            self.queue.add_after(key, seconds_left)
            return
        with suppress(NotFoundError), self.decide(request, EXPIRED()):
            await self.client.delete(POD_CERTIFICATE_REQUESTS, request.name, request.namespace, uid=request.uid)


EXPIRED = Rule(
    "pod-certificate-cleaner.expired",
    Effect.ACTS,
    brief="the request is 15 minutes old",
    text="PodCertificateRequest {name} was selected for deletion, because it was 15 minutes old.",
)
