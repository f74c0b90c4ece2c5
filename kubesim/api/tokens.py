"""Signed tokens (JWT): anyone can read their claims, but only the holder of the key can issue them.

A token is three unpadded base64 parts joined by dots: header, claims and signature. A `TokenSigner` signs it. A served
cluster uses an RSA key (kubesim.serve.daemon). A simulation uses an HMAC, which needs no external program and gives
the same token for the same seed.

Upstream: pkg/serviceaccount/jwt.go, with go-jose.
"""

import hashlib
import hmac
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable
from typing import NamedTuple, Protocol

import msgspec

from kubesim.api import json_codec
from kubesim.api.stored import Object

ISSUER = "https://kubernetes.default.svc.cluster.local"
DISCOVERY = "/.well-known/openid-configuration"
KEYS = "/openid/v1/jwks"
# The claims of legacy tokens, which are stored in Secrets.
LEGACY_ISSUER = "kubernetes/serviceaccount"
LEGACY = "kubernetes.io/serviceaccount/"
SHA256_PREFIX = bytes.fromhex("3031300d060960864801650304020105000420")  # Identifies the hash that follows as SHA-256.


class TokenSigner(Protocol):
    """Signs messages, and verifies its signatures."""

    algorithm: str

    def key_id(self) -> str:
        """The key ID for the token's header; "" if there is none."""
        ...

    def sign(self, message: bytes) -> bytes:
        """The signature of a message."""
        ...

    def verify(self, message: bytes, signature: bytes) -> bool:
        """Whether this signer produced the signature for this message."""
        ...

    def public_keys(self) -> list[Object]:
        """The public keys for verifying signatures, as JWKs."""
        ...


class KeyedSigner:
    """Signs with HS256, an HMAC. It has no public key to publish."""

    algorithm = "HS256"

    def __init__(self, secret: bytes) -> None:
        self._secret = secret

    def key_id(self) -> str:
        """No key ID is needed, because there is only one key."""
        return ""

    def sign(self, message: bytes) -> bytes:
        """The HMAC of a message."""
        return hmac.new(self._secret, message, hashlib.sha256).digest()

    def verify(self, message: bytes, signature: bytes) -> bool:
        """Recomputes the HMAC and compares it with the signature."""
        return hmac.compare_digest(self.sign(message), signature)

    def public_keys(self) -> list[Object]:
        """No keys: the key is a shared secret and must not be published."""
        return []


# (request as PEM, seconds, usages) → certificate as PEM. Raises ValueError if the request cannot be signed.
SignRequest = Callable[[str, int, tuple[str, ...]], str]


class Trust(msgspec.Struct, frozen=True):
    """The keys of a cluster: its service account key, and its certificate authority as PEM ("" if it has none)."""

    signer: TokenSigner
    authority: str = ""
    sign_request: SignRequest | None = None  # None: certificate requests are not signed.


def virtual_trust(seed: int) -> Trust:
    """The keys of a cluster that runs in virtual time."""
    return Trust(KeyedSigner(hashlib.sha256(f"{seed}/service-account-key".encode()).digest()))


class Token(NamedTuple):
    """The parts of a token, not verified."""

    algorithm: str
    claims: Object
    message: bytes
    signature: bytes


def encoded(data: bytes) -> str:
    """Base64 for URLs, without padding."""
    return urlsafe_b64encode(data).decode().rstrip("=")


def decoded(text: str) -> bytes:
    """The decoded bytes; ValueError if it is not base64."""
    return urlsafe_b64decode(text + "=" * (-len(text) % 4))


def make_token(signer: TokenSigner, claims: Object) -> str:
    """A signed token with these claims."""
    header = {"alg": signer.algorithm, "kid": signer.key_id()}
    parts = [encoded(json_codec.dumps(part, sort_keys=True)) for part in (header, claims)]
    message = ".".join(parts)
    return f"{message}.{encoded(signer.sign(message.encode()))}"


def parse_token(text: str) -> Token | None:
    """The parts of a token; None if it is not one."""
    parts = text.split(".")
    if len(parts) != 3:
        return None
    try:
        header, claims = json_codec.loads(decoded(parts[0])), json_codec.loads(decoded(parts[1]))
        signature = decoded(parts[2])
    except ValueError:
        return None
    if not isinstance(header, dict) or not isinstance(claims, dict):
        return None
    return Token(str(header.get("alg", "")), claims, f"{parts[0]}.{parts[1]}".encode(), signature)


def is_signed_with(token: Token, key: Object) -> bool:
    """Whether a published RSA key verifies the signature of a token (RS256; RFC 8017, 8.2.2)."""
    modulus, exponent = (int.from_bytes(decoded(key.get(part, "")), "big") for part in ("n", "e"))
    if token.algorithm != "RS256" or not modulus:
        return False
    size = (modulus.bit_length() + 7) // 8
    digest = SHA256_PREFIX + hashlib.sha256(token.message).digest()
    padded = b"\0\1" + b"\xff" * (size - len(digest) - 3) + b"\0" + digest
    return pow(int.from_bytes(token.signature, "big"), exponent, modulus).to_bytes(size, "big") == padded


def legacy_claims(namespace: str, secret: str, account: str, uid: str) -> Object:
    """The claims of a token in a Secret, which does not expire."""
    return {
        "iss": LEGACY_ISSUER,
        f"{LEGACY}namespace": namespace,
        f"{LEGACY}secret.name": secret,
        f"{LEGACY}service-account.name": account,
        f"{LEGACY}service-account.uid": uid,
        "sub": f"system:serviceaccount:{namespace}:{account}",
    }


def issuer_page(path: str, signer: TokenSigner, address: str) -> Object | None:
    """An OpenID Connect discovery page: the issuer's configuration or its keys; None for any other path."""
    if path == KEYS:
        return {"keys": signer.public_keys()}
    if path != DISCOVERY:
        return None
    return {
        "issuer": ISSUER,
        "jwks_uri": f"https://{address}{KEYS}",
        "response_types_supported": ["id_token"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": [signer.algorithm],
    }
