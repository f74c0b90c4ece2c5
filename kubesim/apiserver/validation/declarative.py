"""The rules that upstream generates from tags on the API types, such as `+k8s:immutable`.

Their errors differ slightly from those of the handwritten rules in `common.py`. For example, a changed immutable field
is printed as `null`. A kind uses them for the fields whose tags upstream enforces.
Upstream: k8s.io/apimachinery/pkg/api/validate.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, Problems, Struct, duplicate, each, forbidden, invalid, required
from kubesim.api.validation.metadata import LABEL_LENGTH_MAX, SUBDOMAIN_RULE, dns_label, dns_subdomain, qualified_name

CASELESS_RULE = (
    SUBDOMAIN_RULE.replace("a lowercase RFC", "an RFC").replace("lower case ", "").replace("'example", "'Example")
)


def immutable(path: str, value: Any, old: Any) -> list[FieldError]:
    """Returns an error if a field has changed."""
    return [] if value == old else [invalid(path, None, IMMUTABLE)]


def short_name(name: str) -> Problems:
    """Validates a DNS label."""
    return _in_bytes(dns_label(name))


def long_name(name: str) -> Problems:
    """Validates a DNS subdomain."""
    return _in_bytes(dns_subdomain(name))


def extended_resource_name(name: str) -> Problems:
    """Validates a name such as `example.com/gpu`. It must remain valid with the prefix that a quota adds."""
    problems: list[str] = []
    if "/" not in name:
        problems.append("a name must be a domain-prefixed path, such as 'example.com/my-prop'")
    elif "kubernetes.io/" in name:
        problems.append('must not have "kubernetes.io/" domain')
    if name.startswith("requests."):
        problems.append('must not have "requests." prefix')
    return (*problems, *qualified_name(f"requests.{name}"))


def _in_bytes(problems: Problems) -> Problems:
    return tuple(text.replace("characters", "bytes") if text.endswith("characters") else text for text in problems)


def driver_name(path: str, name: str | None) -> list[FieldError]:
    """Validates the required name of a driver: a short DNS subdomain that may have uppercase letters."""
    if not name:
        return [required(path)]
    problems = each(path, name, (CASELESS_RULE if text == SUBDOMAIN_RULE else text for text in long_name(name.lower())))
    if len(name) > LABEL_LENGTH_MAX:
        message = f"Too long: may not be more than {LABEL_LENGTH_MAX} characters"
        problems.append(FieldError("FieldValueTooLong", path, message))
    return problems


def unique(path: str, items: Sequence[Object], key: str) -> list[FieldError]:
    """Returns an error for each item that has the same value of `key` as an earlier one. It prints the whole item."""
    keys = [item.get(key, "") for item in items]
    repeated = [index for index, value in enumerate(keys) if value in keys[:index]]
    return [duplicate(f"{path}[{index}]", Struct(items[index])) for index in repeated]


def discriminated(holder: Object, path: str, member: str, type_: str, *, is_required: bool) -> list[FieldError]:
    """Validates a member of a union, which can only be set if the union's field `type` is `type_`."""
    is_set = holder.get(member) is not None
    if holder.get("type") != type_:
        return [forbidden(f"{path}.{member}", "")] if is_set else []
    return [required(f"{path}.{member}")] if is_required and not is_set else []


def union_error(path: str, given: Sequence[str], members: Sequence[str], how_many: str) -> FieldError:
    """The error for a union with the wrong number of members. `how_many` is "exactly one", for example."""
    printed = f"{{{', '.join(given)}}}" if given else ""
    choices = ", ".join(f"`{member}`" for member in members)
    return invalid(path, printed, f"must specify {how_many} of: {choices}")
