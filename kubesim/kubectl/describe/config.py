"""Describes Namespaces, quotas, LimitRanges, ConfigMaps, Secrets, PriorityClasses, and kinds without a describer."""

import re
from base64 import b64decode

from kubesim.api.patch import go_text
from kubesim.api.quantity import NANO, Amount, format_amount, parse, value
from kubesim.api.stored import Object
from kubesim.kubectl.describe.lines import (
    Context,
    Fields,
    Lines,
    dated_conditions,
    go_bool,
    head,
    heading,
    indented,
    labels_and_annotations,
    labels_in_line,
    names,
)

SCOPES = {
    "Terminating": "Matches all pods that have an active deadline. These pods have a limited lifespan on a node "
    "before being actively terminated by the system.",
    "NotTerminating": "Matches all pods that do not have an active deadline. These pods usually include long running "
    "pods whose container command is not expected to terminate.",
    "BestEffort": "Matches all pods that do not have resource requirements set. These pods have a best effort "
    "quality of service.",
    "NotBestEffort": "Matches all pods that have at least one resource requirement set. These pods have a burstable "
    "or guaranteed quality of service.",
}
SHOWN_ALREADY = ("name", "namespace", "labels", "annotations", "managedFields")
ACRONYMS = ("API", "URL", "UID", "GUID")
WORD = re.compile(r"[A-Z]{3,}[^A-Z-]+|[A-Z]+(?![^A-Z-])|[A-Z]?[^A-Z-]+|-+")  # "podCIDRs" is "Pod CIDRs".


def namespace(obj: Fields, context: Context) -> Lines:
    """A namespace, with its quotas and limits."""
    quotas = context.related["resourcequotas"]
    ranges = context.related["limitranges"]
    yield from head(obj)
    yield f"Status:\t{obj.status.phase}"
    yield from dated_conditions(obj, context)
    yield "\nResource Quotas" if quotas else "\nNo resource quota."
    for quota in quotas:
        yield f"  Name:\t{quota.metadata.name}"
        yield from indented(_scopes(quota, "*"))
        yield "  Resource\tUsed\tHard\n  --------\t---\t---"
        yield from (f"  {name}\t{quota.status.used.get(name, 0)}\t{hard}" for name, hard in quota.status.hard.pairs())
    yield from ["\nResource Limits", *indented(_limits(ranges), " ")] if ranges else ["\nNo LimitRange resource."]


def resource_quota(obj: Fields, _: Context) -> Lines:
    """A ResourceQuota. Usage is printed in the units of its limit."""
    yield from names(obj)
    yield from _scopes(obj, " *")
    yield from heading("Resource", "Used", "Hard")
    for name, hard in obj.status.hard.pairs():
        used = obj.status.used.get(name, 0)
        units = parse(hard).format
        if parse(used).format != units:
            used = format_amount(Amount(value(used) * NANO, units))
        yield f"{name}\t{used}\t{hard}"


def _scopes(quota: Fields, bullet: str) -> Lines:
    if scopes := sorted(quota.spec.scopes):
        yield f"Scopes:\t{', '.join(scopes)}"
        yield from (f"{bullet} {SCOPES[scope]}" for scope in scopes if scope in SCOPES)


def limit_range(obj: Fields, _: Context) -> Lines:
    """A LimitRange."""
    yield from names(obj)
    yield from _limits([obj])


def _limits(ranges: list[Fields]) -> Lines:
    yield from heading("Type", "Resource", "Min", "Max", "Default Request", "Default Limit", "Max Limit/Request Ratio")
    for limit in (limit for each in ranges for limit in each.spec.limits):
        bounds = (limit.min, limit.max, limit.defaultRequest, limit.default, limit.maxLimitRequestRatio)
        for resource in sorted({name for bound in bounds for name in bound}):  # Upstream's order is random.
            yield "\t".join((limit.type, resource, *(str(bound.get(resource, "-")) for bound in bounds)))


def config_map(obj: Fields, _: Context) -> Lines:
    """A ConfigMap."""
    yield from head(obj)
    yield "\nData\n===="
    yield from (f"{key}:\n----\n{text}\n" for key, text in obj.data.pairs())
    yield "\nBinaryData\n===="
    yield from (f"{key}: {len(b64decode(data or ''))} bytes" for key, data in obj.binaryData.pairs())
    yield ""


def secret(obj: Fields, _: Context) -> Lines:
    """A Secret: only the sizes of its values, except for a ServiceAccount token."""
    yield from head(obj)
    yield f"\nType:\t{obj.type}\n\nData\n===="
    for key, encoded in obj.data.pairs():
        data = b64decode(encoded or "")
        is_token = key == "token" and obj.type == "kubernetes.io/service-account-token"
        yield f"{key}:\t{data.decode(errors='replace')}" if is_token else f"{key}:\t{len(data)} bytes"


def priority_class(obj: Fields, _: Context) -> Lines:
    """A PriorityClass."""
    yield from names(obj)
    yield f"Value:\t{obj.value:d}"
    yield f"GlobalDefault:\t{go_bool(obj.globalDefault)}"
    yield f"PreemptionPolicy:\t{obj.preemptionPolicy}"
    yield f"Description:\t{obj.description}"
    yield f"Annotations:\t{labels_in_line(obj.metadata.annotations)}"


def any_kind(obj: Fields, _: Context) -> Lines:
    """The generic describer, which prints every field: for custom resources, Leases, webhooks and other kinds."""
    yield f"Name:\t{obj.metadata.name}\nNamespace:\t{obj.metadata.namespace}"
    yield from labels_and_annotations(obj)
    metadata = {name: each for name, each in obj.metadata.pairs() if name not in SHOWN_ALREADY}
    yield from _content(obj.plain | {"metadata": metadata})


def _content(fields: Object) -> Lines:
    for name, content in sorted(fields.items()):
        if not isinstance(content, dict | list):
            yield f"{_title(name)}:\t{go_text(content)}"
            continue
        yield f"{_title(name)}:"
        for item in content if isinstance(content, list) else [content]:
            yield from indented(_content(item) if isinstance(item, dict) else [go_text(item)])


def _title(name: str) -> str:
    """The title of a field: `apiVersion` becomes "API Version". A name with digits or symbols is unchanged.

    Unlike upstream, only an ASCII capital starts a word.
    """
    if not name.replace("-", "").isalpha():
        return name
    words = WORD.findall(name)
    return " ".join(word.upper() if word.upper() in ACRONYMS else word[0].upper() + word[1:] for word in words)
