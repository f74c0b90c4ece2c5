"""The attributes of a request that authorization uses, and the error message when it is denied.

Upstream: k8s.io/apiserver/pkg/authorization/authorizer, RequestInfo in k8s.io/apiserver/pkg/endpoints/request.
"""

from html import escape
from typing import NamedTuple

from kubesim.api.errors import ForbiddenError, forbidden
from kubesim.api.go_text import go_quote
from kubesim.api.resources import Resource
from kubesim.api.wire import Request
from kubesim.apiserver.auth.users import User

WITH_SELECTOR = ("list", "watch")
NAME_SELECTOR = "metadata.name="


class Attributes(NamedTuple):
    """One action to authorize. A non-resource URL has only `verb` and `path`."""

    verb: str
    namespace: str = ""
    group: str = ""
    resource: str = ""
    subresource: str = ""
    name: str = ""
    path: str = ""

    @property
    def what(self) -> str:
        """The resource as RBAC rules name it, such as `pods/log`."""
        return f"{self.resource}/{self.subresource}" if self.subresource else self.resource


class Decision(NamedTuple):
    """An authorization decision and its reason."""

    allowed: bool
    reason: str = ""


def attributes_of(request: Request) -> Attributes:
    """Returns the authorization attributes of a request."""
    resource = request.requested_resource or request.resource
    return Attributes(
        request.verb, namespace_of(request), resource.group, resource.plural, request.subresource, name_of(request)
    )


def namespace_of(request: Request) -> str:
    """Returns the namespace whose RoleBindings apply. For a Namespace object, that is the namespace itself."""
    if request.resource.plural == "namespaces" and not request.resource.group:
        return request.name
    return request.namespace


def name_of(request: Request) -> str:
    """The name of the object, from the path or from a field selector."""
    selector = request.options.field_selector
    if not request.name and selector and request.verb in WITH_SELECTOR:
        for part in selector.split(","):
            if part.startswith(NAME_SELECTOR):
                return part.removeprefix(NAME_SELECTOR).removeprefix("=")
    return request.name


def forbidden_message(user: User, attributes: Attributes) -> str:
    """`User "x" cannot list resource "pods" in API group "" in the namespace "default"`."""
    if attributes.path:
        return f'User {go_quote(user.name)} cannot {attributes.verb} path "{attributes.path}"'
    scope = f'in the namespace "{attributes.namespace}"' if attributes.namespace else "at the cluster scope"
    what = f'resource "{attributes.what}" in API group "{attributes.group}"'
    return f"User {go_quote(user.name)} cannot {attributes.verb} {what} {scope}"


def forbidden_error(user: User, attributes: Attributes, reason: str) -> ForbiddenError:
    """The 403 error for a denied request."""
    message = escape(forbidden_message(user, attributes), quote=False) + (f": {reason}" if reason else "")
    if attributes.path:
        return ForbiddenError(f"forbidden: {message}", {})
    return forbidden(Resource(attributes.group, "", "", attributes.resource), attributes.name, message)
