"""Admission checks that need the authorizer: RBAC escalation prevention, and approving and signing certificates.

A user can grant only permissions that they already have, unless they have the verb `escalate` (roles) or `bind`
(bindings). A CertificateSigningRequest records its requesting user; approving or signing it needs permission for its
signer.
Upstream: policybased storage in pkg/registry/rbac, ConfirmNoEscalation in pkg/registry/rbac/validation,
plugin/pkg/admission/certificates, the strategy in pkg/registry/certificates.
"""

from __future__ import annotations

from base64 import b64decode

from kubesim.api.errors import NotFoundError, forbidden
from kubesim.api.resources import CERTIFICATE_SIGNING_REQUESTS, CLUSTER_ROLES, ROLES
from kubesim.api.stored import Object
from kubesim.apiserver.access import Authorizer
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, PluginContext, Target
from kubesim.apiserver.admission.plugin import Attributes as Admitted
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.policy_rule import PolicyRule, compact_rules, quote_slice, rules_of, uncovered_rules
from kubesim.apiserver.auth.rbac import GROUP_SUFFIX, RBAC_KINDS
from kubesim.apiserver.auth.users import MASTERS, User

FULL_AUTHORITY = (PolicyRule(("*",), ("*",), ("*",)), PolicyRule(("*",), urls=("*",)))
CLIENT_SIGNER = "kubernetes.io/kube-apiserver-client"
CERTIFICATES = "certificates.k8s.io"


class EscalationGuard(AdmissionPlugin):
    """Rejects roles and bindings that grant permissions which the user does not have."""

    name = ""  # Upstream has this check in the storage of the RBAC kinds, not in a plugin.

    def __init__(self, context: PluginContext, authorizer: Authorizer) -> None:
        super().__init__(context)
        self._authorizer = authorizer

    def handles(self, target: Target) -> bool:
        """Roles, ClusterRoles and their bindings."""
        return target.resource in RBAC_KINDS

    def mutate(self, attributes: Admitted) -> Object:
        """Only checks. It is a mutating step because upstream runs this check before validation."""
        user = attributes.context.user
        if MASTERS not in user.groups:
            if attributes.context.request.resource in (ROLES, CLUSTER_ROLES):
                self._check_role(attributes, user)
            else:
                self._check_binding(attributes, user)
        return attributes.obj

    def _check_role(self, attributes: Admitted, user: User) -> None:
        obj = attributes.obj
        old = attributes.old or {}
        request = attributes.context.request
        same = attributes.old is not None and obj.get("rules") == old.get("rules")
        if same and obj.get("aggregationRule") == old.get("aggregationRule"):
            return
        name = obj["metadata"].get("name", "")
        permission = Attributes("escalate", request.namespace, GROUP_SUFFIX, request.resource.plural, "", name)
        if self._authorizer.decide(user, permission).allowed:
            return
        wanted = FULL_AUTHORITY if obj.get("aggregationRule") or old.get("aggregationRule") else rules_of(obj)
        self._confirm_no_escalation(attributes, user, wanted)

    def _check_binding(self, attributes: Admitted, user: User) -> None:
        obj = attributes.obj
        old = attributes.old or {}
        request = attributes.context.request
        reference: Object = obj.get("roleRef") or {}
        if reference == old.get("roleRef") and obj.get("subjects") == old.get("subjects"):
            return
        plural = "clusterroles" if reference.get("kind") == "ClusterRole" else "roles"
        role = reference.get("name", "")
        permission = Attributes("bind", request.namespace, GROUP_SUFFIX, plural, "", role)
        if self._authorizer.decide(user, permission).allowed:
            return
        rules = self._authorizer.index.role_rules(reference, request.namespace)
        if rules is None:
            raise NotFoundError(
                f'{plural}.{GROUP_SUFFIX} "{role}" not found', {"name": role, "group": GROUP_SUFFIX, "kind": plural}
            )
        self._confirm_no_escalation(attributes, user, rules)

    def _confirm_no_escalation(self, attributes: Admitted, user: User, wanted: tuple[PolicyRule, ...]) -> None:
        request = attributes.context.request
        held, errors = self._authorizer.rules(user, request.namespace)
        missing = uncovered_rules(held, wanted)
        if not missing:
            return
        permissions = "\n".join(sorted({str(rule) for rule in compact_rules(missing)}))
        message = f'user "{user.name}" (groups={quote_slice(user.groups)}) is attempting to grant RBAC permissions not '
        message += f"currently held:\n{permissions}"
        if errors:
            aggregate = errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]"
            message += f"; resolution errors: [{aggregate}]"
        raise forbidden(request.resource, attributes.obj["metadata"].get("name", ""), message)


class CertificateRequester(AdmissionPlugin):
    """Sets the fields of a CertificateSigningRequest that depend on the request's user and time."""

    name = ""  # Upstream does this in the kind's strategy, not in a plugin.

    def handles(self, target: Target) -> bool:
        """CertificateSigningRequests."""
        return target.resource == CERTIFICATE_SIGNING_REQUESTS

    def mutate(self, attributes: Admitted) -> Object:
        """Records the requesting user on create, and sets the timestamps of conditions on update."""
        if attributes.old is not None:
            return with_condition_timestamps(attributes)
        user = attributes.context.user
        spec = {key: value for key, value in (attributes.obj.get("spec") or {}).items() if key not in USER_FIELDS}
        spec["username"] = user.name
        if user.uid:
            spec["uid"] = user.uid
        if user.groups:
            spec["groups"] = list(user.groups)
        if user.extra:
            spec["extra"] = {key: list(values) for key, values in user.extra}
        return {**attributes.obj, "spec": spec}


class CertificateSubjectRestriction(AdmissionPlugin):
    """Rejects a request for a client certificate of the group system:masters."""

    name = "CertificateSubjectRestriction"

    def handles(self, target: Target) -> bool:
        """The creation of a CertificateSigningRequest."""
        return target == Target(CREATE, CERTIFICATE_SIGNING_REQUESTS, "")

    def validate(self, attributes: Admitted) -> None:
        """Checks the signer and the subject."""
        spec: Object = attributes.obj.get("spec") or {}
        if spec.get("signerName") == CLIENT_SIGNER and requests_masters_group(spec.get("request", "")):
            raise attributes.refuse(f"use of {CLIENT_SIGNER} signer with {MASTERS} group is not allowed")


class CertificateApproval(AdmissionPlugin):
    """Rejects the approval of a CertificateSigningRequest by a user without that permission for its signer."""

    name = "CertificateApproval"
    subresource = "approval"
    verb = "approve"

    def __init__(self, context: PluginContext, authorizer: Authorizer) -> None:
        super().__init__(context)
        self._authorizer = authorizer

    def handles(self, target: Target) -> bool:
        """Updates of one subresource."""
        return target == Target(UPDATE, CERTIFICATE_SIGNING_REQUESTS, self.subresource)

    def validate(self, attributes: Admitted) -> None:
        """Requires the verb for the signer, or for all signers of its domain."""
        signer = (attributes.obj.get("spec") or {}).get("signerName", "")
        for name in (signer, f"{signer.partition('/')[0]}/*"):
            permission = Attributes(self.verb, "", CERTIFICATES, "signers", "", name)
            if self._authorizer.decide(attributes.context.user, permission).allowed:
                return
        raise attributes.refuse(f'user not permitted to {self.verb} requests with signerName "{signer}"')


class CertificateSigning(CertificateApproval):
    """The same check for a user who writes the certificate."""

    name = "CertificateSigning"
    subresource = "status"
    verb = "sign"


def with_condition_timestamps(attributes: Admitted) -> Object:
    """Returns the CertificateSigningRequest with timestamps on its new or changed conditions."""
    obj = attributes.obj
    now = attributes.context.sim.clock.timestamp()
    status = obj.get("status") or {}
    before = (attributes.old or {}).get("status") or {}
    conditions = status.get("conditions") or ()
    if conditions == before.get("conditions") or not attributes.context.request.subresource:
        return obj
    known = {(entry["type"], entry.get("status")): entry for entry in before.get("conditions") or ()}
    updated = []
    for entry in conditions:
        old = known.get((entry.get("type"), entry.get("status")), {})
        since = entry.get("lastTransitionTime") or old.get("lastTransitionTime") or now
        updated.append({**entry, "lastUpdateTime": entry.get("lastUpdateTime") or now, "lastTransitionTime": since})
    return {**obj, "status": {**status, "conditions": updated}}


USER_FIELDS = ("username", "uid", "groups", "extra")


def requests_masters_group(request: str) -> bool:
    """Whether a PKCS#10 request contains system:masters. DER stores strings verbatim, so a byte search finds it."""
    try:
        body = "".join(line for line in b64decode(request).decode().splitlines() if not line.startswith("-----"))
        return MASTERS.encode() in b64decode(body)
    except ValueError:
        return False


def authorizing_plugins(context: PluginContext, authorizer: Authorizer) -> list[AdmissionPlugin]:
    """Creates the admission plugins that use the authorizer."""
    return [
        EscalationGuard(context, authorizer),
        CertificateRequester(context),
        CertificateApproval(context, authorizer),
        CertificateSigning(context, authorizer),
        CertificateSubjectRestriction(context),
    ]
