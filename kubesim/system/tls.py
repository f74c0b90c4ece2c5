"""The TLS context for a certificate authority that the user provides."""

import ssl


def client_context(*, cafile: str | None = None, cadata: str | None = None) -> ssl.SSLContext:
    """A context that accepts the same CAs as Go's clients do. The default is the system's CAs.

    The CA need not be a root CA, and needs neither a key usage nor a key identifier.
    """
    if cadata is not None:
        cadata = cadata.encode("ascii", "replace").decode()  # `ssl` accepts only ASCII, even in comments.
    context = ssl.create_default_context(cafile=cafile, cadata=cadata)
    context.verify_flags = ssl.VERIFY_X509_TRUSTED_FIRST | ssl.VERIFY_X509_PARTIAL_CHAIN
    return context
