"""Validates object metadata and updates to it, including names, label keys and label values.

Each rule returns the problems with a value, in upstream's wording.

Left out: a ReplicationController's generateName is validated like any other, although upstream exempts it.
Rare prefixes and keys, such as "." and those outside ASCII, can get other results. The manager names in `managedFields`
and the `generation` of a new object are not checked.
Upstream: ValidateObjectMeta and ValidateObjectMetaUpdate in k8s.io/apimachinery/pkg/api/validation, and
k8s.io/apimachinery/pkg/util/validation.
"""

import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.go_text import go_quote
from kubesim.api.validation.field import IMMUTABLE, Problems, Struct, each, forbidden, invalid, required, too_long

ANNOTATIONS_BYTES_MAX = 256 * 1024
FOREGROUND = "foregroundDeletion"
ORPHAN = "orphan"
STANDARD_FINALIZERS = (FOREGROUND, ORPHAN, "kubernetes")
ONE_CONTROLLER = "Only one reference can have Controller set to true."
OWNER_FIELDS = ("apiVersion", "kind", "name", "uid", "controller", "blockOwnerDeletion")
IMMUTABLE_FIELDS = ("name", "namespace", "uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds")

LABEL_LENGTH_MAX = 63
SUBDOMAIN_LENGTH_MAX = 253

_LABEL = "[a-z0-9]([-a-z0-9]*[a-z0-9])?"
_LABEL_1035 = "[a-z]([-a-z0-9]*[a-z0-9])?"
_SUBDOMAIN = rf"{_LABEL}(\.{_LABEL})*"
_QUALIFIED = "([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]"
_VALUE = f"({_QUALIFIED})?"

LABEL_RULE = (
    "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end "
    f"with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is '{_LABEL}')"
)
SUBDOMAIN_RULE = (
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start "
    "and end with an alphanumeric character "
    f"(e.g. 'example.com', regex used for validation is '{_SUBDOMAIN}')"
)
QUALIFIED_RULE = (
    "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character "
    f"(e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '{_QUALIFIED}')"
)
VALUE_RULE = (
    "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and "
    "end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is "
    f"'{_VALUE}')"
)

LABEL_1035_RULE = (
    "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, "
    "and end with an alphanumeric character "
    f"(e.g. 'my-name',  or 'abc-123', regex used for validation is '{_LABEL_1035}')"
)

_LABEL_UNDERSCORE = "_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?"
_SUBDOMAIN_UNDERSCORE = rf"{_LABEL_UNDERSCORE}(\.{_LABEL_UNDERSCORE})*"
_WILDCARD = rf"\*\.{_SUBDOMAIN}"

UNDERSCORE_RULE = (
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must "
    "start and end with an alphanumeric character "
    f"(e.g. 'example.com', regex used for validation is '{_SUBDOMAIN_UNDERSCORE}')"
)
WILDCARD_RULE = (
    "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of "
    "lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character "
    f"(e.g. '*.example.com', regex used for validation is '{_WILDCARD}')"
)

_underscore_match = re.compile(_SUBDOMAIN_UNDERSCORE).fullmatch
_wildcard_match = re.compile(_WILDCARD).fullmatch
_label_1035_match = re.compile(_LABEL_1035).fullmatch
_label_match = re.compile(_LABEL).fullmatch
_subdomain_match = re.compile(_SUBDOMAIN).fullmatch
_qualified_match = re.compile(_QUALIFIED).fullmatch
_value_match = re.compile(_VALUE).fullmatch

NameRule = Callable[[str], Problems]
Metadata = Mapping[str, Any]


def validate_metadata(
    metadata: Metadata, name_rule: NameRule, *, namespaced: bool, strict_finalizers: bool = True
) -> list[FieldError]:
    """Validates the metadata of a new object. With `strict_finalizers`, a custom finalizer needs a domain prefix."""
    problems = _validate_generate_name(metadata, name_rule)
    name = metadata.get("name")
    if not name:
        problems.append(required("metadata.name", "name or generateName is required"))
    else:
        problems += [invalid("metadata.name", name, problem) for problem in name_rule(name)]
    if namespaced and not metadata.get("namespace"):
        problems.append(required("metadata.namespace"))
    elif not namespaced and metadata.get("namespace"):
        problems.append(forbidden("metadata.namespace", "not allowed on this type"))
    return problems + _validate_collections(metadata, {}, strict_finalizers)


def validate_metadata_update(
    metadata: Metadata, old: Metadata, name_rule: NameRule | None = None, *, strict_finalizers: bool = True
) -> list[FieldError]:
    """Validates an update of metadata. Unchanged fields are not checked again. `name_rule` applies to generateName."""
    if metadata is old:
        return []
    problems = []
    if metadata.get("generateName") != old.get("generateName"):
        problems += _validate_generate_name(metadata, path_segment)
        problems += _validate_generate_name(metadata, name_rule) if name_rule else ()
    if old.get("deletionTimestamp"):
        problems += _no_new_finalizers(metadata.get("finalizers") or [], old.get("finalizers") or [])
    for name in IMMUTABLE_FIELDS:
        if metadata.get(name) != old.get(name):
            problems.append(invalid(f"metadata.{name}", metadata.get(name), IMMUTABLE))
    return problems + _validate_collections(metadata, old, strict_finalizers)


def _validate_generate_name(metadata: Metadata, name_rule: NameRule) -> list[FieldError]:
    prefix = metadata.get("generateName")
    return each("metadata.generateName", prefix, name_prefix(prefix, name_rule)) if prefix else []


def name_prefix(prefix: str, name_rule: NameRule) -> Problems:
    """Validates the prefix of a name, which may end in a dash."""
    # Upstream then also skips the character before the dash, which only has to be valid in a URL path.
    as_name = prefix[:-2] + "a" if len(prefix) > 1 and prefix.endswith("-") else prefix
    return name_rule(as_name) or path_segment(prefix)


def validate_labels(labels: Mapping[str, Any], field: str) -> list[FieldError]:
    """Validates a map of labels at `field`."""
    problems = []
    for key, value in labels.items():
        problems += [invalid(field, key, problem) for problem in qualified_name(key)]
        problems += [invalid(field, value, problem) for problem in label_value(value)]
    return problems


def _validate_collections(metadata: Metadata, old: Metadata, strict_finalizers: bool) -> list[FieldError]:
    problems: list[FieldError] = []
    if (labels := metadata.get("labels")) and labels != old.get("labels"):
        problems += validate_labels(labels, "metadata.labels")
    if (annotations := metadata.get("annotations")) and annotations != old.get("annotations"):
        problems += validate_annotations(annotations, "metadata.annotations")
    if (owners := metadata.get("ownerReferences")) and owners != old.get("ownerReferences"):
        problems += _validate_owners(owners)
    if (finalizers := metadata.get("finalizers")) and finalizers != old.get("finalizers"):
        problems += _validate_finalizers(finalizers, strict=strict_finalizers)
    return problems


def validate_annotations(annotations: Mapping[str, str], field: str) -> list[FieldError]:
    """Validates a map of annotations at `field`."""
    problems = []
    for key in annotations:
        problems += each(field, key, qualified_name(key.lower()))
    if sum(len(key.encode()) + len(value.encode()) for key, value in annotations.items()) > ANNOTATIONS_BYTES_MAX:
        problems.append(too_long(field, ANNOTATIONS_BYTES_MAX))
    return problems


def _validate_owners(owners: list[dict[str, Any]]) -> list[FieldError]:
    field = "metadata.ownerReferences"
    problems = []
    controller = ""
    for index, owner in enumerate(owners):
        problems += _validate_owner(owner, f"{field}[{index}]")
        if owner.get("controller"):
            this = f"{owner.get('kind', '')}/{owner.get('name', '')}"
            if controller:
                words = f'{ONE_CONTROLLER} Found "true" in references for {controller} and {this}'
                problems.append(invalid(field, [_owner_in_go(each) for each in owners], words))
            controller = controller or this
    return problems


def _validate_owner(owner: dict[str, Any], field: str) -> list[FieldError]:
    problems = []
    api_version = owner.get("apiVersion") or ""
    if api_version.count("/") > 1 or api_version.endswith("/"):
        problems.append(invalid(f"{field}.apiVersion", api_version, "must be <group>/<version> or <version>"))
    problems += [required(f"{field}.{name}", "must not be empty") for name in OWNER_FIELDS[:4] if not owner.get(name)]
    if api_version in ("v1", "/v1") and owner.get("kind") == "Event":
        problems.append(invalid(field, _owner_in_go(owner), "/v1, Kind=Event is disallowed from being an owner"))
    return problems


def _owner_in_go(owner: dict[str, Any]) -> Struct:
    """An owner reference with its fields in Go's order, including the four that are never omitted."""
    always = {name: owner.get(name, "") for name in OWNER_FIELDS[:4]}
    return Struct(always | {name: owner[name] for name in OWNER_FIELDS[4:] if owner.get(name) is not None})


def _validate_finalizers(finalizers: list[str], *, strict: bool) -> list[FieldError]:
    problems = []
    for finalizer in finalizers:
        problems += each("metadata.finalizers", finalizer, qualified_name(finalizer))
    if FOREGROUND in finalizers and ORPHAN in finalizers:
        words = f"finalizer {ORPHAN} and {FOREGROUND} cannot be both set"
        problems.append(invalid("metadata.finalizers", finalizers, words))
    for index, finalizer in enumerate(finalizers):
        if strict and _lacks_domain(finalizer):
            words = "name is neither a standard finalizer name nor is it fully qualified"
            problems.append(invalid(f"metadata.finalizers[{index}]", finalizer, words))
    return problems


def finalizer_warnings(metadata: Metadata, old: Metadata) -> list[str]:
    """The warnings about a custom resource's new finalizers that have no domain prefix."""
    added = set(metadata.get("finalizers") or ()).difference(old.get("finalizers") or ())
    warnings = []
    for finalizer in sorted(filter(_lacks_domain, added)):
        hint = " including a path (/)" if "." in finalizer else ""
        warnings.append(
            f"metadata.finalizers: {go_quote(finalizer)}: prefer a domain-qualified finalizer name{hint} "
            "to avoid accidental conflicts with other finalizer writers"
        )
    return warnings


def _lacks_domain(finalizer: str) -> bool:
    return "/" not in finalizer and finalizer not in STANDARD_FINALIZERS


def _no_new_finalizers(finalizers: list[str], old: list[str]) -> list[FieldError]:
    new = sorted(set(finalizers) - set(old))
    if not new:
        return []
    listed = ", ".join(f'"{finalizer}"' for finalizer in new)
    words = f"no new finalizers can be added if the object is being deleted, found new finalizers []string{{{listed}}}"
    return [forbidden("metadata.finalizers", words)]


@lru_cache(maxsize=2048)
def dns_label(name: str) -> Problems:
    """Validates a DNS label, as used for the names of namespaces and containers."""
    problems: Problems = ()
    if len(name.encode(errors="replace")) > LABEL_LENGTH_MAX:
        problems = (f"must be no more than {LABEL_LENGTH_MAX} characters",)
    if _label_match(name):
        return problems
    return (*problems, "must not contain dots" if _subdomain_match(name) else LABEL_RULE)


@lru_cache(maxsize=1024)
def dns_1035_label(name: str) -> Problems:
    """Validates a DNS label that must start with a letter, as used for the names of kinds and versions."""
    problems: Problems = ()
    if len(name.encode(errors="replace")) > LABEL_LENGTH_MAX:
        problems = (f"must be no more than {LABEL_LENGTH_MAX} characters",)
    return problems if _label_1035_match(name) else (*problems, LABEL_1035_RULE)


@lru_cache(maxsize=2048)
def dns_subdomain(name: str) -> Problems:
    """Validates a DNS subdomain, as used for the names of most objects."""
    return _subdomain_like(name, bool(_subdomain_match(name)), SUBDOMAIN_RULE)


@lru_cache(maxsize=1024)
def path_segment(name: str) -> Problems:
    """Validates a name that only has to be a valid URL path segment, such as that of a Role."""
    if name in (".", ".."):
        return (f"may not be '{name}'",)
    return tuple(f"may not contain '{character}'" for character in "/%" if character in name)


@lru_cache(maxsize=2048)
def qualified_name(name: str) -> Problems:
    """Validates a label or annotation key: `example.com/name` or `name`."""
    prefix, slash, rest = name.rpartition("/")
    if prefix.count("/"):
        suffix = "with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')"
        return (f"a valid label key {QUALIFIED_RULE} {suffix}",)
    problems: list[str] = []
    if slash and not prefix:
        problems.append("prefix part must be non-empty")
    elif slash:
        if len(prefix.encode()) > SUBDOMAIN_LENGTH_MAX:
            problems.append(f"prefix part must be no more than {SUBDOMAIN_LENGTH_MAX} bytes")
        if not _subdomain_match(prefix):
            problems.append(f"prefix part {SUBDOMAIN_RULE}")
    if not rest:
        problems.append("name part must be non-empty")
    elif len(rest.encode()) > LABEL_LENGTH_MAX:
        problems.append(f"name part must be no more than {LABEL_LENGTH_MAX} bytes")
    if not _qualified_match(rest):
        problems.append(f"name part {QUALIFIED_RULE}")
    return tuple(problems)


@lru_cache(maxsize=2048)
def label_value(value: str) -> Problems:
    """Validates a label value."""
    problems: Problems = ()
    if len(value.encode()) > LABEL_LENGTH_MAX:
        problems = (f"must be no more than {LABEL_LENGTH_MAX} bytes",)
    return problems if _value_match(value) else (*problems, VALUE_RULE)


def _subdomain_like(name: str, matches: bool, rule: str) -> Problems:
    problems: Problems = ()
    if len(name.encode(errors="replace")) > SUBDOMAIN_LENGTH_MAX:
        problems = (f"must be no more than {SUBDOMAIN_LENGTH_MAX} characters",)
    return problems if matches else (*problems, rule)


@lru_cache(maxsize=1024)
def dns_subdomain_with_underscore(name: str) -> Problems:
    """Validates a domain in a Pod's DNS search list."""
    return _subdomain_like(name, bool(_underscore_match(name)), UNDERSCORE_RULE)


@lru_cache(maxsize=1024)
def wildcard_subdomain(name: str) -> Problems:
    """Validates a wildcard host such as `*.example.com`."""
    return _subdomain_like(name, bool(_wildcard_match(name)), WILDCARD_RULE)
