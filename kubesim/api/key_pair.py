"""Checks that a TLS certificate and a private key belong together, for kubectl and the API server.

Upstream: X509KeyPair in crypto/tls of Go.
"""

from kubesim.api.pem import pem_blocks

CERTIFICATE = "CERTIFICATE"
PRIVATE_KEY = "PRIVATE KEY"
SKIPPED = "after skipping PEM blocks of the following types"
SWITCHED = (
    "tls: failed to find certificate PEM data in certificate input, but did find a private key; "
    "PEM inputs may have been switched"
)


def key_pair_error(certificate: bytes, key: bytes) -> str:
    """Returns Go's error for two PEM files, or "" if they are a valid pair."""
    return (
        _certificate_file_error(_block_types(certificate))
        or _key_file_error(_block_types(key))
        or _content_error(certificate, key)
    )


def _block_types(pem: bytes) -> list[str]:
    return [block.type for block in pem_blocks(pem)]


def _certificate_file_error(types: list[str]) -> str:
    if CERTIFICATE in types:
        return ""
    if not types:
        return "tls: failed to find any PEM data in certificate input"
    if len(types) == 1 and types[0].endswith(PRIVATE_KEY):
        return SWITCHED
    return f'tls: failed to find "{CERTIFICATE}" PEM block in certificate input {SKIPPED}: [{" ".join(types)}]'


def _key_file_error(types: list[str]) -> str:
    if any(name.endswith(PRIVATE_KEY) for name in types):
        return ""
    if not types:
        return "tls: failed to find any PEM data in key input"
    if types == [CERTIFICATE]:
        return "tls: found a certificate rather than a key in the PEM for the private key"
    block = f'PEM block with type ending in "{PRIVATE_KEY}"'
    return f"tls: failed to find {block} in key input {SKIPPED}: [{' '.join(types)}]"


def _content_error(certificate: bytes, key: bytes) -> str:
    try:
        from cryptography import x509
        from cryptography.exceptions import UnsupportedAlgorithm
        from cryptography.hazmat.primitives.serialization import load_pem_private_key
    except ImportError:  # The browser version lacks the package, and checks only the PEM structure.
        return ""
    try:
        expected = x509.load_pem_x509_certificate(certificate).public_key()
    except ValueError, UnsupportedAlgorithm, x509.InvalidVersion:
        return "x509: malformed certificate"
    try:
        actual = load_pem_private_key(key, None).public_key()
    except ValueError, TypeError, UnsupportedAlgorithm:
        return "tls: failed to parse private key"
    if type(actual) is not type(expected):
        return "tls: private key type does not match public key type"
    return "" if actual == expected else "tls: private key does not match public key"
