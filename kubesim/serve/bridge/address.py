"""Parses a broker URL: `mqtt://[USER[:PASSWORD]@]HOST[:PORT][/PREFIX][?cafile=…]`.

`mqtts` is MQTT over TLS. The prefix is prepended to every topic, so that several classrooms can share a broker. The
password can also be set in KUBESIM_MQTT_PASSWORD, which keeps it out of the process list.

`http://HOST[:PORT]/ROOM` addresses a teacher's `kubesim classroom` instead of a broker (posting.py).
"""

import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import parse_qsl, unquote, urlsplit

from kubesim.system.tls import client_context

PASSWORD_VARIABLE = "KUBESIM_MQTT_PASSWORD"
PORTS = {"mqtt": 1883, "mqtts": 8883, "http": 8089}
TLS_OPTIONS = ("cafile", "certfile", "keyfile")
PREFIX_BYTES_MAX = 1024


class AddressError(ValueError):
    """The broker URL is invalid; the message says why."""


@dataclass(frozen=True)
class BrokerAddress:
    """The address of a broker, and the prefix of all topics that are published there."""

    host: str
    port: int = 1883
    prefix: str = ""  # "" or "classroom/": ends with the separator.
    username: str | None = None
    password: str | None = field(default=None, repr=False)
    tls: bool = False
    cafile: str | None = None
    certfile: str | None = None
    keyfile: str | None = None
    is_teacher: bool = False

    def __str__(self) -> str:
        scheme = "http" if self.is_teacher else "mqtts" if self.tls else "mqtt"
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{scheme}://{host}:{self.port}/{self.prefix}".rstrip("/")

    def tls_context(self) -> ssl.SSLContext | None:
        """The TLS context, or None without TLS. Raises AddressError for an invalid certificate file."""
        if not self.tls:
            return None
        try:
            context = client_context(cafile=self.cafile)
            if self.certfile:
                context.load_cert_chain(self.certfile, self.keyfile)
        except (OSError, ssl.SSLError) as error:
            files = " or ".join(file for file in (self.cafile, self.certfile, self.keyfile) if file)
            raise AddressError(f"the certificates of {self} ({files}) cannot be read: {error}") from None
        return context


def parse_address(url: str, environment: Mapping[str, str]) -> BrokerAddress:
    """Parses a broker URL. Raises AddressError if it is invalid."""
    try:
        parts = urlsplit(url)
        (parts.hostname or "").encode("idna")
    except ValueError:
        raise AddressError(f'"{redact_password(url)}" is not a valid URL; use mqtt://HOST:1883/classroom') from None
    if parts.scheme == "http" and not parts.path.strip("/"):
        advice = "use mqtt://HOST:1883/classroom, or mqtts:// for TLS; without a broker, http://TEACHER:8089/ROOM"
        raise AddressError(f'"{redact_password(url)}" is not a broker URL; {advice}')
    if parts.scheme not in PORTS:
        raise AddressError(
            f'"{redact_password(url)}" is not a broker URL; use mqtt://HOST:1883/classroom, or mqtts:// for TLS'
        )
    try:
        port = parts.port
        if port == 0:
            raise ValueError
    except ValueError:
        if "@" in url and "@" not in parts.netloc:  # The start of the password was parsed as the port.
            raise AddressError('in a password, write "/" as %2F, "?" as %3F and "#" as %23') from None
        raise AddressError(f"the port in {redact_password(url)} must be a number from 1 to 65535") from None
    if not parts.hostname:
        raise AddressError(f"{redact_password(url)} has no host; use mqtt://HOST:1883/classroom")
    prefix = unquote(parts.path).strip("/")
    if "+" in prefix or "#" in prefix or "\0" in prefix or len(prefix.encode()) > PREFIX_BYTES_MAX:
        raise AddressError(f'"{prefix}" is not a valid topic prefix: use at most 1024 bytes, without "+" or "#"')
    options = tls_options(url, parts.query, parts.scheme)
    password = unquote(parts.password) if parts.password is not None else environment.get(PASSWORD_VARIABLE)
    username = unquote(parts.username) if parts.username else None
    if password is not None and username is None and parts.password is not None:
        raise AddressError(f"{redact_password(url)} has a password but no user; use mqtt://USER:PASSWORD@HOST")
    return BrokerAddress(
        host=parts.hostname,
        port=port or PORTS[parts.scheme],
        prefix=f"{prefix}/" if prefix else "",
        username=username,
        password=password if username is not None else None,
        tls=parts.scheme == "mqtts",
        is_teacher=parts.scheme == "http",
        **options,
    )


def tls_options(url: str, query: str, scheme: str) -> dict[str, str]:
    """The TLS files in the URL's query string."""
    options = dict(parse_qsl(query, keep_blank_values=True))
    for name in options:
        if name not in TLS_OPTIONS:
            raise AddressError(
                f'"{name}" is not an option of {redact_password(url)}; available: {", ".join(TLS_OPTIONS)}'
            )
    if options and scheme != "mqtts":
        raise AddressError(
            f"{redact_password(url)} does not use TLS, so it takes no {next(iter(options))}; use mqtts://"
        )
    if "keyfile" in options and "certfile" not in options:
        raise AddressError(f"{redact_password(url)} has a keyfile but no certfile")
    return options


def redact_password(url: str) -> str:
    """The URL without its password."""
    before, at, after = url.rpartition("@")
    scheme, slashes, who = before.partition("://") if "://" in before else ("", "", before)
    return f"{scheme}{slashes}{who.partition(':')[0]}@{after}" if at else url
