"""Generates the key of a Pod certificate, and the PKCS#10 request that proves its possession.

Keys and signatures are derived from a seed, so that runs are reproducible. They are therefore not secret.
This module imports `cryptography`, which is slow to load and missing in the browser version. Import it on first use.

Upstream: generateKeyAndProof in pkg/kubelet/podcertificate.
"""

import asyncio
from functools import cache
from hashlib import shake_256
from math import factorial, gcd

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

PrivateKey = ed25519.Ed25519PrivateKey | ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey
CURVES = {"ECDSAP256": ec.SECP256R1(), "ECDSAP384": ec.SECP384R1(), "ECDSAP521": ec.SECP521R1()}
RSA_BITS = {"RSA3072": 3072, "RSA4096": 4096}
RSA_EXPONENT = 65537
SMALL_FACTOR_MAX = 5000
PRIME_TEST_SECONDS = 0.02  # About the real time that one test takes, so that a served cluster keeps up.
# The signature algorithms in DER: Ed25519, ECDSA with SHA-256, and RSA with SHA-256.
ED25519 = bytes.fromhex("300506032b6570")
ECDSA_SHA256 = bytes.fromhex("300a06082a8648ce3d040302")
RSA_SHA256 = bytes.fromhex("300d06092a864886f70d01010b0500")
INTEGER = 0x02
BIT_STRING = 0x03
SEQUENCE = 0x30
ATTRIBUTES = 0xA0
SHORT_LENGTH_MAX = 127


async def generate_key_and_proof(key_type: str, seed: str) -> tuple[bytes, bytes]:
    """Returns a private key as PEM, and a PKCS#10 request for it as DER."""
    key = await _generate_key(key_type, seed)
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()), _stub_request(key)


async def _generate_key(key_type: str, seed: str) -> PrivateKey:
    if curve := CURVES.get(key_type):
        return ec.derive_private_key(_number(seed, curve.key_size - 1) + 1, curve)
    if bits := RSA_BITS.get(key_type):
        p = await _prime(f"{seed}/p", bits // 2)
        q = await _prime(f"{seed}/q", bits // 2)
        d = pow(RSA_EXPONENT, -1, (p - 1) * (q - 1))
        public = rsa.RSAPublicNumbers(RSA_EXPONENT, p * q)
        numbers = rsa.RSAPrivateNumbers(p, q, d, d % (p - 1), d % (q - 1), rsa.rsa_crt_iqmp(p, q), public)
        return numbers.private_key(unsafe_skip_rsa_key_validation=True)  # It would test the primes again, at once.
    return ed25519.Ed25519PrivateKey.from_private_bytes(shake_256(seed.encode()).digest(32))


async def _prime(seed: str, bits: int) -> int:
    """Searches for a prime. It sleeps after each test, because a whole search would block the loop for seconds."""
    candidate = _number(seed, bits) | 0b11 << (bits - 2) | 1  # With two leading ones, a product has twice the bits.
    while True:
        candidate += 2
        if gcd(candidate, _small_factors()) == 1 and candidate % RSA_EXPONENT != 1:
            await asyncio.sleep(PRIME_TEST_SECONDS)
            if pow(2, candidate - 1, candidate) == 1:  # Fermat's test is enough for a random number of this size.
                return candidate


@cache
def _small_factors() -> int:
    return factorial(SMALL_FACTOR_MAX)


def _number(seed: str, bits: int) -> int:
    return int.from_bytes(shake_256(seed.encode()).digest(bits // 8 + 1)) % (1 << bits)


def _stub_request(key: PrivateKey) -> bytes:
    """A request without a subject. The builder of `cryptography` 44 would sign it with a random ECDSA nonce."""
    public_key = key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    content = _der(SEQUENCE, _der(INTEGER, b"\0") + _der(SEQUENCE, b"") + public_key + _der(ATTRIBUTES, b""))
    if isinstance(key, ec.EllipticCurvePrivateKey):
        algorithm = ECDSA_SHA256
        signature = key.sign(content, ec.ECDSA(hashes.SHA256(), deterministic_signing=True))
    elif isinstance(key, rsa.RSAPrivateKey):
        algorithm = RSA_SHA256
        signature = key.sign(content, padding.PKCS1v15(), hashes.SHA256())
    else:
        algorithm = ED25519
        signature = key.sign(content)
    return _der(SEQUENCE, content + algorithm + _der(BIT_STRING, b"\0" + signature))


def _der(tag: int, content: bytes) -> bytes:
    if len(content) <= SHORT_LENGTH_MAX:
        return bytes((tag, len(content))) + content
    length = len(content).to_bytes(2).lstrip(b"\0")
    return bytes((tag, 0x80 | len(length))) + length + content
