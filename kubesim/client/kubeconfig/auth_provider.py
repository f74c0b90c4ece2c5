"""The `auth-provider` section of a kubeconfig user. Only oidc remains; gcp and azure became exec plugins.

Left out: refreshing the id-token, which kubectl does.
Upstream: k8s.io/client-go/plugin/pkg/client/auth/oidc.
"""

import base64
import binascii
from pathlib import Path

from kubesim.api import json_codec
from kubesim.client.kubeconfig.loading import KubeconfigError, text
from kubesim.sim.clock import wall_now

REMOVED = ("azure", "gcp")
EXPIRY_MARGIN_SECONDS = 10


def token_of(provider: object, what: str, file: Path) -> str:
    """Returns the bearer token of an auth provider."""
    name = text(provider, "name", file) if isinstance(provider, dict) else ""
    if name in REMOVED:
        raise KubeconfigError(
            f"{what} in {file}: the {name} auth-provider was removed in Kubernetes 1.26; use an exec plugin"
        )
    if not isinstance(provider, dict) or name != "oidc":
        raise KubeconfigError(f'{what} in {file}: no auth-provider found for name "{name}"')
    config = provider.get("config")
    fields = config if isinstance(config, dict) else {}
    token = text(fields, "id-token", file)
    if token and expiry_of(token) > wall_now().timestamp() + EXPIRY_MARGIN_SECONDS:
        return token
    if text(fields, "refresh-token", file):
        raise KubeconfigError(f"{what} in {file}: the id-token of oidc has expired; any kubectl command renews it")
    raise KubeconfigError(f"{what} in {file}: no valid id-token, and cannot refresh without refresh-token")


def expiry_of(token: str) -> float:
    """The expiry of a JSON Web Token as a Unix time; 0 if the token is invalid or has no expiry."""
    parts = token.split(".")
    try:
        claims = json_codec.loads(base64.urlsafe_b64decode(parts[1] + "==")) if len(parts) == 3 else {}
        return float(claims["exp"])
    except binascii.Error, json_codec.JSONDecodeError, KeyError, TypeError, ValueError:
        return 0.0
