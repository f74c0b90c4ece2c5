"""Populates Secrets of type kubernetes.io/service-account-token, and deletes them with their ServiceAccount.

Since Kubernetes 1.24, such Secrets are only created by users who want a token that does not expire. The controller adds
the token, the cluster's CA certificate and the namespace. It deletes a Secret whose ServiceAccount does not exist or
has been recreated with a different UID, and removes a deleted Secret from `ServiceAccount.secrets`.

Left out: the last-used label, and the cleaner of unused legacy tokens.
Upstream: TokensController in pkg/controller/serviceaccount.
"""

from base64 import b64encode
from contextlib import suppress

from kubesim.api.errors import ConflictError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import SECRETS, SERVICE_ACCOUNTS
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import legacy_claims, make_token
from kubesim.api.views import Secret
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule

TYPE = "kubernetes.io/service-account-token"
ACCOUNT_NAME = "kubernetes.io/service-account.name"
ACCOUNT_UID = "kubernetes.io/service-account.uid"
BY_ACCOUNT = "token-account"


class TokensController(Controller):
    """Reconciles token Secrets. The queue holds their keys."""

    name = "serviceaccount-token-controller"
    kind = "Secret"
    service_account = "tokens-controller"
    retries_max = 10

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._accounts = self.informers.of(SERVICE_ACCOUNTS)
        self._secrets = self.informers.of(SECRETS)
        self._secrets.add_index(BY_ACCOUNT, account_of)
        self._deleted: dict[str, Stored] = {}  # Deleted Secrets that their ServiceAccount may still list, by key.
        self._secrets.add_handler(
            on_add=self._secret_changed,
            on_update=lambda _old, new: self._secret_changed(new),
            on_delete=self._secret_deleted,
        )
        self._accounts.add_handler(on_add=self._account_changed, on_delete=self._account_changed)

    async def reconcile(self, key: str) -> None:
        """Populates a token Secret, or deletes it if its ServiceAccount does not exist."""
        if deleted := self._deleted.get(key):
            await self._remove_secret_reference(deleted)
            del self._deleted[key]
        secret = self._secrets.get(key)
        if secret is None or not account_of(secret):
            return
        name = secret.metadata.annotations[ACCOUNT_NAME]
        # The cache may not show a ServiceAccount that was created together with its Secret.
        account = self._get_cached_account(secret) or await self._get_live_account(secret)
        with suppress(NotFoundError, ConflictError):  # The Secret has changed, which causes another sync.
            if account is None:
                with self.decide(secret, ACCOUNT_MISSING(account=name)):
                    await self.client.delete(SECRETS, secret.name, secret.namespace, uid=secret.uid)
            elif (desired := self._generate_token_if_needed(secret, account)) is not secret.object:
                with self.decide(secret, POPULATE(account=name)):
                    await self.client.update(SECRETS, desired)

    def _get_cached_account(self, secret: Stored) -> Stored | None:
        account = self._accounts.get(account_of(secret)[0])
        return account if account is not None and is_token_of(secret, account) else None

    async def _get_live_account(self, secret: Stored) -> Stored | None:
        try:
            account = await self.client.get(
                SERVICE_ACCOUNTS, secret.metadata.annotations[ACCOUNT_NAME], secret.namespace
            )
        except NotFoundError:
            return None
        return account if is_token_of(secret, account) else None

    async def _remove_secret_reference(self, secret: Stored) -> None:
        account = await self._get_live_account(secret) if self._get_cached_account(secret) else None
        if account is None:
            return
        references = account.object.get("secrets") or []
        kept = [reference for reference in references if reference.get("name") != secret.name]
        if kept != references:
            await self.client.update(SERVICE_ACCOUNTS, with_fields(account.object, {"secrets": kept or None}))

    def _generate_token_if_needed(self, secret: Stored, account: Stored) -> Object:
        data = secret.view(Secret).data
        desired = {
            "ca.crt": base64(self.trust.authority),
            "namespace": data.get("namespace") or base64(secret.namespace),
        }
        if not data.get("token"):
            claims = legacy_claims(secret.namespace, secret.name, account.name, account.uid)
            desired["token"] = base64(make_token(self.trust.signer, claims))
        if desired.items() <= data.items():
            return secret.object
        obj = with_fields(secret.object, {ACCOUNT_UID: account.uid}, "metadata", "annotations")
        return obj | {"data": {**data, **desired}}

    def _secret_changed(self, secret: Stored) -> None:
        if account_of(secret):
            self.queue.add(secret.key)

    def _secret_deleted(self, secret: Stored) -> None:
        if account_of(secret):
            self._deleted[secret.key] = secret
            self.queue.add(secret.key)

    def _account_changed(self, account: Stored) -> None:
        for secret in self._secrets.by_index(BY_ACCOUNT, account.key):
            self.queue.add(secret.key)


def account_of(secret: Stored) -> tuple[str, ...]:
    """An index function: the key of a token Secret's ServiceAccount, and nothing for other Secrets."""
    if secret.view(Secret).type != TYPE:
        return ()
    name = secret.metadata.annotations.get(ACCOUNT_NAME)
    return (f"{secret.namespace}/{name}",) if name else ()


def is_token_of(secret: Stored, account: Stored) -> bool:
    """Whether a Secret was not issued for an earlier ServiceAccount with the same name."""
    return secret.metadata.annotations.get(ACCOUNT_UID, "") in ("", account.uid)


def base64(text: str) -> str:
    """Encodes text as base64, as in the data of a Secret."""
    return b64encode(text.encode()).decode()


POPULATE = Rule(
    "token.populate",
    Effect.ACTS,
    brief="the Secret gets a token for ServiceAccount {account}",
    text="The tokens controller filled in Secret {name}, because it is a token Secret for ServiceAccount {account}.",
    controlled_by="the annotation kubernetes.io/service-account.name",
)
ACCOUNT_MISSING = Rule(
    "token.account-missing",
    Effect.ACTS,
    brief="its ServiceAccount {account} is gone",
    text="The tokens controller deleted the token Secret {name}, because ServiceAccount {account} did not exist or "
    "had a different UID. The ServiceAccount has to be created before the Secret.",
    controlled_by="the annotation kubernetes.io/service-account.name",
)
