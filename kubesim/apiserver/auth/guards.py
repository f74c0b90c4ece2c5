"""Admission checks that need the authorizer: RBAC escalation prevention, and approving and signing certificates.

A user can grant only permissions that they already have, unless they have the verb `escalate` (roles) or `bind`
(bindings). A CertificateSigningRequest records its requesting user; approving or signing it needs permission for its
signer. So do attesting a ClusterTrustBundle and signing a PodCertificateRequest.
Left out: the check of a PUT that only omits fields which the server sets, such as the UID.
Upstream: policybased storage in pkg/registry/rbac, ConfirmNoEscalation in pkg/registry/rbac/validation,
plugin/pkg/admission/certificates, the strategy in pkg/registry/certificates.
"""

import re
from base64 import b64decode

from kubesim.api.errors import ApiError, forbidden, invalid, not_found
from kubesim.api.meta import with_fields
from kubesim.api.pem import pem_blocks
from kubesim.api.policy_rule import PolicyRule, compact_rules, quote_slice, rules_of, uncovered_rules
from kubesim.api.resources import (
    CERTIFICATE_SIGNING_REQUESTS,
    CLUSTER_ROLES,
    CLUSTER_TRUST_BUNDLES,
    POD_CERTIFICATE_REQUESTS,
    ROLES,
)
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden as forbidden_field
from kubesim.apiserver.access import Authorizer
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Authorize, PluginContext, Target
from kubesim.apiserver.admission.plugin import Attributes as Admitted
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.rbac import GROUP_SUFFIX, RBAC_KINDS, join_errors
from kubesim.apiserver.auth.users import MASTERS, User, user_info

FULL_AUTHORITY = (PolicyRule(("*",), ("*",), ("*",)), PolicyRule(("*",), urls=("*",)))
GC_FIELDS = ("ownerReferences", "finalizers", "managedFields")
USER_FIELDS = ("username", "uid", "groups", "extra")
# In DER: the OID of an organization, a string type, the length and the name.
MASTERS_ORGANIZATION = re.compile(rb"\x06\x03\x55\x04\x0a.\x0esystem:masters")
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
        if MASTERS not in user.groups and not is_only_mutating_gc_fields(attributes.obj, attributes.old):
            if attributes.context.request.resource in (ROLES, CLUSTER_ROLES):
                self._check_role(attributes, user)
            else:
                self._check_binding(attributes, user)
        return attributes.obj

    def _check_role(self, attributes: Admitted, user: User) -> None:
        obj = attributes.obj
        old = attributes.old or {}
        request = attributes.context.request
        # A POST has no name in its URL, so `escalate` with resourceNames does not apply to it.
        permission = Attributes("escalate", request.namespace, GROUP_SUFFIX, request.resource.plural, "", request.name)
        if self._authorizer.decide(user, permission).allowed:
            return
        self._confirm_no_escalation(attributes, user, rules_of(obj))
        is_aggregated = obj.get("aggregationRule") or old.get("aggregationRule")
        if is_aggregated and uncovered_rules(self._authorizer.grants(user).rules(""), FULL_AUTHORITY):
            raise attributes.refuse("must have cluster-admin privileges to use the aggregationRule")

    def _check_binding(self, attributes: Admitted, user: User) -> None:
        request = attributes.context.request
        reference: Object = attributes.obj.get("roleRef") or {}
        kind = reference.get("kind", "")
        if kind not in (ROLES.kind, CLUSTER_ROLES.kind):
            raise ApiError(f'unsupported role reference kind: "{kind}"')
        plural = ROLES.plural if kind == ROLES.kind else CLUSTER_ROLES.plural
        role = reference.get("name", "")
        permission = Attributes("bind", request.namespace, GROUP_SUFFIX, plural, "", role)
        if self._authorizer.decide(user, permission).allowed:
            return
        rules = self._authorizer.index.role_rules(reference, request.namespace)
        if rules is None:
            raise not_found(request.resource, role)  # As upstream: the binding's resource, but the role's name.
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
            # Upstream reads these roles from storage, whose errors have the plural.
            message += f"; resolution errors: [{join_errors(errors).replace('role.rbac.', 'roles.rbac.')}]"
        raise forbidden(request.resource, attributes.obj["metadata"].get("name", ""), message)


def is_only_mutating_gc_fields(obj: Object, old: Object | None) -> bool:
    """Whether an update changes only fields that the garbage collector must be able to write."""
    ignored = dict.fromkeys(GC_FIELDS)
    return old is not None and with_fields(obj, ignored, "metadata") == with_fields(old, ignored, "metadata")


class CertificateRequester(AdmissionPlugin):
    """Sets the fields of a CertificateSigningRequest that depend on the request's user."""

    name = ""  # Upstream does this in the kind's strategy, not in a plugin.

    def handles(self, target: Target) -> bool:
        """The creation of a CertificateSigningRequest."""
        return target == Target(CREATE, CERTIFICATE_SIGNING_REQUESTS, "")

    def mutate(self, attributes: Admitted) -> Object:
        """Records the requesting user."""
        user = attributes.context.user
        spec = {key: value for key, value in (attributes.obj.get("spec") or {}).items() if key not in USER_FIELDS}
        return {**attributes.obj, "spec": {**spec, **user_info(user)}}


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
        """Requires the verb for the signer."""
        if not is_authorized_for_signer_name(self._authorizer.decide, attributes, self.verb):
            signer = _signer_name(attributes)
            raise attributes.refuse(f'user not permitted to {self.verb} requests with signerName "{signer}"')


class CertificateSigning(CertificateApproval):
    """The same check for a user who writes the certificate."""

    name = "CertificateSigning"
    subresource = "status"
    verb = "sign"

    def validate(self, attributes: Admitted) -> None:
        """An update that leaves the status unchanged needs no permission."""
        if attributes.obj.get("status") != (attributes.old or {}).get("status"):
            super().validate(attributes)


class ClusterTrustBundleAttest(AdmissionPlugin):
    """Rejects a write of a ClusterTrustBundle by a user without the permission `attest` for its signer."""

    name = "ClusterTrustBundleAttest"

    def handles(self, target: Target) -> bool:
        """Creates and updates of ClusterTrustBundles."""
        return target.resource == CLUSTER_TRUST_BUNDLES and target.operation in (CREATE, UPDATE)

    def validate(self, attributes: Admitted) -> None:
        """A bundle without a signer needs no permission."""
        signer = _signer_name(attributes)
        if not signer or is_only_mutating_gc_fields(attributes.obj, attributes.old):
            return
        if not is_authorized_for_signer_name(self.authorize, attributes, "attest"):
            raise attributes.refuse(f'user not permitted to attest for signerName "{signer}"')


class PodCertificateSigning(AdmissionPlugin):
    """Rejects a change of a PodCertificateRequest's status by a user without the permission `sign` for its signer."""

    name = ""  # Upstream does this in the kind's strategy, so the error is a validation error.

    def handles(self, target: Target) -> bool:
        """Updates of the status."""
        return target == Target(UPDATE, POD_CERTIFICATE_REQUESTS, "status")

    def validate(self, attributes: Admitted) -> None:
        """An update that leaves the status unchanged needs no permission."""
        if attributes.obj.get("status") == (attributes.old or {}).get("status"):
            return
        if not is_authorized_for_signer_name(self.authorize, attributes, "sign"):
            user = attributes.context.user.name
            why = f'User "{user}" is not permitted to "sign" for signer "{_signer_name(attributes)}"'
            raise invalid(POD_CERTIFICATE_REQUESTS, attributes.name, [forbidden_field("spec.signerName", why)])


def is_authorized_for_signer_name(authorize: Authorize, attributes: Admitted, verb: str) -> bool:
    """Whether the user has the verb for the object's signer, or for all signers of its domain."""
    signer = _signer_name(attributes)
    return any(
        authorize(attributes.context.user, Attributes(verb, "", CERTIFICATES, "signers", "", name)).allowed
        for name in (signer, f"{signer.partition('/')[0]}/*")
    )


def _signer_name(attributes: Admitted) -> str:
    return (attributes.obj.get("spec") or {}).get("signerName") or ""


def requests_masters_group(request: str) -> bool:
    """Whether a validated PKCS#10 request has the organization system:masters."""
    return any(MASTERS_ORGANIZATION.search(block.content) for block in pem_blocks(b64decode(request)))


def authorizing_plugins(context: PluginContext, authorizer: Authorizer) -> list[AdmissionPlugin]:
    """Creates the admission plugins that use the authorizer."""
    return [
        EscalationGuard(context, authorizer),
        CertificateRequester(context),
        CertificateApproval(context, authorizer),
        CertificateSigning(context, authorizer),
        ClusterTrustBundleAttest(context),
        PodCertificateSigning(context),
        CertificateSubjectRestriction(context),
    ]
