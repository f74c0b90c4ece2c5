"""The signing keys of a served cluster: the ServiceAccount key for tokens, and the CA for certificates.

The key is stored as sa.key in the profile's directory, so tokens survive a restart. It is generated when the first
token is requested, because generating an RSA key would delay every start by a tenth of a second. For the same reason,
`cryptography` is imported lazily.

Left out: key usages other than `digital signature`, and the extended ones that are not in `PURPOSES`.

Upstream: --service-account-signing-key-file, --cluster-signing-{cert,key}-file; pkg/controller/certificates/authority.
"""

import hashlib
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from kubesim.api.stored import Object
from kubesim.api.tokens import Trust, encoded
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import write_atomically
from kubesim.serve.profiles.tls import files_of
from kubesim.sim.clock import wall_now

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric import rsa

KEY_BITS = 2048
EXPONENT = 65537
BACKDATED = timedelta(minutes=5)
SHORT_LIVED_SECONDS = 8 * 3600  # Backdating does not count against a lifetime shorter than this.
PURPOSES = {  # By their names in `ExtendedKeyUsageOID`.
    "server auth": "SERVER_AUTH",
    "client auth": "CLIENT_AUTH",
    "code signing": "CODE_SIGNING",
    "email protection": "EMAIL_PROTECTION",
    "timestamping": "TIME_STAMPING",
    "ocsp signing": "OCSP_SIGNING",
}


class RsaSigner:
    """Signs tokens with RS256, using the key in a profile's directory."""

    algorithm = "RS256"

    def __init__(self, file: Path) -> None:
        self._file = file
        self._loaded: rsa.RSAPrivateKey | None = None
        self._unsaved_pem = b""

    def key_id(self) -> str:
        """The hash of the public key."""
        from cryptography.hazmat.primitives import serialization

        encoding = serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
        return encoded(hashlib.sha256(self._key().public_key().public_bytes(*encoding)).digest())

    def sign(self, message: bytes) -> bytes:
        """Returns the signature of a message."""
        from cryptography.hazmat.primitives import hashes
        from cryptography.hazmat.primitives.asymmetric import padding

        return self._key().sign(message, padding.PKCS1v15(), hashes.SHA256())

    def verify(self, message: bytes, signature: bytes) -> bool:
        """Whether the signature was created with this key."""
        from cryptography.exceptions import InvalidSignature
        from cryptography.hazmat.primitives import hashes
        from cryptography.hazmat.primitives.asymmetric import padding

        try:
            self._key().public_key().verify(signature, message, padding.PKCS1v15(), hashes.SHA256())
        except InvalidSignature:
            return False
        return True

    def public_keys(self) -> list[Object]:
        """The public key, as /openid/v1/jwks shows it."""
        numbers = self._key().public_key().public_numbers()
        parts = {"n": numbers.n, "e": numbers.e}
        shown = {name: encoded(value.to_bytes((value.bit_length() + 7) // 8, "big")) for name, value in parts.items()}
        return [{"use": "sig", "kty": "RSA", "kid": self.key_id(), "alg": self.algorithm, **shown}]

    def _key(self) -> rsa.RSAPrivateKey:
        if self._loaded is None:
            self._loaded = self.load() or self._make()
        if self._unsaved_pem:
            with suppress(OSError):  # On a full disk, Pods still need tokens. The next use tries again.
                write_atomically(self._file, self._unsaved_pem, syncs=True)
                self._unsaved_pem = b""
        return self._loaded

    def load(self) -> rsa.RSAPrivateKey | None:
        """The key in the file; None if there is none."""
        from cryptography.hazmat.primitives import serialization
        from cryptography.hazmat.primitives.asymmetric import rsa

        try:
            key = serialization.load_pem_private_key(self._file.read_bytes(), None)
        except OSError, ValueError, TypeError:  # TypeError: it is encrypted.
            return None
        return key if isinstance(key, rsa.RSAPrivateKey) else None

    def _make(self) -> rsa.RSAPrivateKey:
        from cryptography.hazmat.primitives import serialization
        from cryptography.hazmat.primitives.asymmetric import rsa

        key = rsa.generate_private_key(EXPONENT, KEY_BITS)
        form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        self._unsaved_pem = key.private_bytes(*form)
        return key


class Authority:
    """Signs certificate requests with the cluster's CA."""

    def __init__(self, folder: Path) -> None:
        self._files = files_of(folder)

    def sign(self, request_pem: str, seconds: int, usages: tuple[str, ...]) -> str:
        """Issues a certificate as PEM. Raises ValueError if the request or its signature is invalid."""
        from cryptography import x509
        from cryptography.hazmat.primitives import hashes, serialization
        from cryptography.x509.oid import ExtendedKeyUsageOID

        from kubesim.serve.profiles import certificates

        pair = certificates.load(self._files.authority, self._files.authority_key)
        request = x509.load_pem_x509_csr(request_pem.encode())
        if pair is None:
            raise ValueError("the cluster has no certificate authority")
        if not request.is_signature_valid:
            raise ValueError("the signature of the request is not valid")
        now = wall_now()
        counted_from = now if seconds < SHORT_LIVED_SECONDS else now - BACKDATED
        ends = min(counted_from + timedelta(seconds=seconds), pair.certificate.not_valid_after_utc)
        identifier = pair.certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
        builder = (
            x509.CertificateBuilder()
            .subject_name(request.subject)
            .issuer_name(pair.certificate.subject)
            .public_key(request.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - BACKDATED)
            .not_valid_after(ends)
            .add_extension(certificates.usage(signs_certificates=False), critical=True)
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identifier), critical=False)
        )
        if purposes := [getattr(ExtendedKeyUsageOID, PURPOSES[usage]) for usage in usages if usage in PURPOSES]:
            builder = builder.add_extension(x509.ExtendedKeyUsage(purposes), critical=False)
        try:
            names = request.extensions.get_extension_for_class(x509.SubjectAlternativeName)
            builder = builder.add_extension(names.value, critical=names.critical)
        except x509.ExtensionNotFound:
            pass  # Most client requests have only a subject.
        return builder.sign(pair.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()


def served_trust(folder: Path) -> Trust:
    """The signing keys of a profile's cluster."""
    try:
        authority = files_of(folder).authority.read_text(encoding="utf-8")
    except OSError:
        authority = ""
    return Trust(RsaSigner(folder / "sa.key"), authority, Authority(folder).sign)


def key_pair_trust(key_file: Path, authority: str) -> Trust:
    """The signing keys of a controller manager with a ServiceAccount key. It cannot sign certificates."""
    signer = RsaSigner(key_file)
    if signer.load() is None:
        raise ServiceError(f"{key_file} does not contain a PEM-encoded RSA private key without a passphrase")
    return Trust(signer, authority)
