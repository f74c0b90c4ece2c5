"""The example values. They are numbered in the order of their use, so they reveal nothing about the real ones."""

import json
import re
from base64 import b64encode
from collections.abc import Sequence

from kubesim.api.certificates import Pair, make_certificate
from kubesim.api.stored import Object
from kubesim.drafts.credentials.connections import SCHEME
from kubesim.drafts.credentials.places import mappings_in
from kubesim.sim.clock import VIRTUAL_EPOCH

EXAMPLE = "example"
REGISTRIES = {"registry.example.com": {"username": EXAMPLE, "password": EXAMPLE}}
SHORT_NUMBER = re.compile(r"\d{1,5}")  # It may be a delay or a count.
CERTIFICATE_DAYS = 36_500


class Examples:
    """Gives the same value the same example."""

    def __init__(self) -> None:
        self._words: dict[str, str] = {}

    def of(self, value: str, *, is_whole: bool) -> str:
        """A word that needs no quotes or escapes in a shell, a URL or SQL. A key, a URL or a number keeps its form."""
        unescaped = re.sub(r"\$+", "$", value)
        number = len(self._words) + 1
        word = self._words.setdefault(unescaped, str(number) if SHORT_NUMBER.fullmatch(value) else f"{EXAMPLE}{number}")
        if is_whole and value.startswith("-----BEGIN"):
            pair = _pair(word, ())
            return (pair.key if "PRIVATE KEY" in value else pair.certificate).strip()
        if is_whole and "\n" in value:
            return f"# {word}"  # Most configuration files and scripts accept a comment.
        if scheme := re.match(SCHEME, value):
            return f"{scheme[0]}{word}.invalid"
        return word


def with_required_form(secret: Object, objects: Sequence[Object]) -> Object:
    """Gives a Secret the values that its type requires. A certificate is valid for the hosts of its Ingresses."""
    match secret.get("type"):
        case "kubernetes.io/tls":
            name = secret["metadata"].get("name")
            uses = [each for each in mappings_in(objects) if each.get("secretName") == name]
            hosts = [str(host) for each in uses if isinstance(each.get("hosts"), list) for host in each["hosts"]]
            pair = _pair(EXAMPLE, [host for host in hosts if host.isascii()])
            values = {"tls.crt": pair.certificate, "tls.key": pair.key, "ca.crt": pair.certificate}
        case "kubernetes.io/ssh-auth":
            values = {"ssh-privatekey": _pair(EXAMPLE, ()).key}
        case "kubernetes.io/dockerconfigjson":
            values = {".dockerconfigjson": json.dumps({"auths": REGISTRIES})}
        case "kubernetes.io/dockercfg":
            values = {".dockercfg": json.dumps(REGISTRIES)}
        case _:
            return secret
    encoded = {key: b64encode(value.encode()).decode() for key, value in values.items()}
    return secret | {
        field: {key: new.get(key, old) for key, old in secret[field].items()}
        for field, new in (("data", encoded), ("stringData", values))
        if field in secret
    }


def _pair(seed: str, hosts: Sequence[str]) -> Pair:
    return make_certificate(seed, EXAMPLE, hosts, now=VIRTUAL_EPOCH, days=CERTIFICATE_DAYS)
