"""Which webhooks the API server of a served cluster may call on the network of the host.

Only those that an operator wrote: a client that connects over HTTPS and is not a simulated shell. So a URL from
`kubesim shell`, MCP, the dashboard, a scenario or a Pod reaches nothing, whichever credentials it was written with. An
approval covers one webhook of one object exactly as the operator left it. It is kept beside the cluster's state, where
no API request can change it. See docs/adr/0024.
"""

import hashlib
import json
from collections.abc import Callable, Iterator
from threading import Lock

import msgspec

from kubesim.api import json_codec
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response
from kubesim.apiserver import ApiServer
from kubesim.apiserver.crd.conversion import conversion_hook
from kubesim.apiserver.http.api import SendRequest
from kubesim.cluster import SimCluster
from kubesim.serve.profiles.profile import Profile, write_atomically
from kubesim.sim.blocking_work import off_loop

RESOURCES = (MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS, CUSTOM_RESOURCE_DEFINITIONS)
PLURALS = frozenset(resource.plural for resource in RESOURCES)
IN_AN_EXERCISE = "an exercise never calls a URL; run the webhook in a Pod and use clientConfig.service"
STILL_STARTING = "the cluster is still starting"  # A boot runs in virtual time, so it cannot wait for a response.
NOT_APPROVED = (
    "the webhook was created or changed in a simulated shell, a scenario or a Pod; "
    "to allow the call, delete it and create it with kubectl in your own terminal"
)

Approvals = dict[str, dict[str, str]]  # The uid of an object → the digest of each approved webhook → its URL.


class HostWebhooks:
    """The approved webhooks of a profile's cluster. `log` writes to the service log."""

    def __init__(self, cluster: SimCluster, profile: Profile, log: Callable[..., None]) -> None:
        self._cluster = cluster
        self._file = profile.webhooks_file
        self._log = log
        self._approved: Approvals = {}
        self._has_booted = False
        self._saving = Lock()  # Concurrent requests save in different threads.

    def restore(self, *, is_new: bool) -> None:
        """Reads the approvals of the last run, once the cluster has booted."""
        self._has_booted = True
        if is_new:
            self._save()
        elif not self._file.exists():  # The state was written by a release without approvals.
            self._approved = {uid_of(stored): urls_of(stored) for stored in self._objects() if urls_of(stored)}
            self._save()
        else:
            try:
                self._approved = msgspec.json.decode(self._file.read_bytes(), type=Approvals)
            except (OSError, msgspec.MsgspecError) as error:
                self._log("webhook_approvals_not_read", error=str(error))

    def refusal(self, hook: Object) -> str:
        """Why the URL of a webhook may not be called; "" if it may."""
        if not self._has_booted:
            return STILL_STARTING
        digest = digest_of(hook)
        is_approved = any(digest in self._approved.get(uid_of(stored), ()) for stored in self._objects())
        return "" if is_approved else NOT_APPROVED

    async def ask_as_operator(self, server: ApiServer, ask: SendRequest, request: Request) -> Response:
        """Sends an operator's request to the server, and approves the webhooks that it writes."""
        is_write = request.verb in ("create", "update", "patch") and not request.options.dry_run
        if not is_write or request.resource.plural not in PLURALS or request.subresource:
            return await ask(request)
        before = server.latest(request.resource, request.name) if request.verb != "create" else None
        response = await ask(request)
        if response.stored is not None:
            await self._approve(request, before, response.stored)
        return response

    async def _approve(self, request: Request, before: Stored | None, after: Stored) -> None:
        """Updates the approvals.

        An existing unapproved URL stays unapproved, as controllers write back others' objects.
        """
        uid = uid_of(after)
        known = self._approved.get(uid, {})
        existing = urls_of(before).values() if before is not None else ()
        body = json.dumps(request.body, default=str)
        approved = {
            digest: url
            for digest, url in urls_of(after).items()
            if url in known.values() or (url not in existing and json.dumps(url) in body)
        }
        if approved != known:
            live = {uid_of(stored) for stored in self._objects()}
            kept = {other: urls for other, urls in self._approved.items() if other in live}
            self._approved = {**kept, uid: approved}
            await off_loop(self._save)

    def _objects(self) -> Iterator[Stored]:
        if (server := self._cluster.apiserver) is not None:
            for resource in RESOURCES:
                yield from server.all_latest(resource)

    def _save(self) -> None:
        try:
            with self._saving:
                write_atomically(self._file, json_codec.dumps(self._approved), syncs=True)
        except OSError as error:
            self._log("webhook_approvals_not_kept", error=str(error))


def urls_of(stored: Stored) -> dict[str, str]:
    """The URL of each webhook that has one, by the digest of the webhook."""
    hooks = list(stored.object.get("webhooks") or ())
    conversion = ((stored.object.get("spec") or {}).get("conversion") or {}).get("webhook") or {}
    if conversion.get("clientConfig"):
        hooks.append(conversion_hook(conversion))
    return {digest_of(hook): url for hook in hooks if (url := (hook.get("clientConfig") or {}).get("url"))}


def digest_of(hook: Object) -> str:
    """A hash of all fields of a webhook."""
    return hashlib.sha256(json_codec.dumps(hook, sort_keys=True)).hexdigest()


def uid_of(stored: Stored) -> str:
    """The uid of an object."""
    return str(stored.object["metadata"]["uid"])
