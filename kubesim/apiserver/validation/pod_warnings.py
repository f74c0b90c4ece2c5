"""Warnings about Pods and templates that are valid but probably do not work as intended.

Left out: the warning about fractional bytes that an overflow causes upstream, for a size such as 7Ei.
Upstream: pkg/api/pod/warnings.go, pkg/api/node/util.go.
"""

from collections.abc import Iterator

from kubesim.api.quantity import canonical, parse
from kubesim.api.stored import Object
from kubesim.api.validation.field import show
from kubesim.api.validation.metadata import dns_label, label_value
from kubesim.apiserver.validation.addresses import get_warnings_for_ip
from kubesim.apiserver.validation.common import visit_containers
from kubesim.apiserver.validation.pod_annotations import annotation_warnings
from kubesim.apiserver.validation.projections import TOKEN_PROJECTION
from kubesim.apiserver.validation.scheduling import PREFERRED, REQUIRED

NODE_LABELS = {
    "beta.kubernetes.io/arch": 'deprecated since v1.14; use "kubernetes.io/arch" instead',
    "beta.kubernetes.io/os": 'deprecated since v1.14; use "kubernetes.io/os" instead',
    "failure-domain.beta.kubernetes.io/region": 'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
    "failure-domain.beta.kubernetes.io/zone": 'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
    "beta.kubernetes.io/instance-type": 'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
    "app.kubernetes.io/created-by": "deprecated since v1.9",
    "scheduler.alpha.kubernetes.io/preferAvoidPods": "deprecated since v1.22; use Taints and Tolerations instead",
    "node-role.kubernetes.io/master": 'use "node-role.kubernetes.io/control-plane" instead',
}
VOLUMES = {
    "photonPersistentDisk": "deprecated in v1.11, non-functional in v1.16+",
    "gitRepo": "deprecated in v1.11, and disabled by default in v1.33+",
    "scaleIO": "deprecated in v1.16, non-functional in v1.22+",
    "flocker": "deprecated in v1.22, non-functional in v1.25+",
    "storageos": "deprecated in v1.22, non-functional in v1.25+",
    "quobyte": "deprecated in v1.22, non-functional in v1.25+",
    "glusterfs": "deprecated in v1.25, non-functional in v1.26+",
    "cephfs": "deprecated in v1.28, non-functional in v1.31+",
    "rbd": "deprecated in v1.28, non-functional in v1.31+",
}
VOLUME_NAMES = {"storageos": "storageOS"}
BYTES = ("memory", "ephemeral-storage")
MATCHES_NONE = "a null labelSelector results in matching no pod"
GRACE = "must be >= 0; negative values are invalid and will be treated as 1"


def name_warnings(name: str, used_in: str) -> list[str]:
    """Warns about a name that is not a DNS label, because it becomes part of a hostname."""
    errors = dns_label(name)
    if not errors:
        return []
    return [
        f"metadata.name: this is used in {used_in}, which can result in surprising behavior; a DNS label is "
        f"recommended: [{' '.join(errors)}]"
    ]


def pod_warnings(spec: Object, metadata: Object, path: str = "") -> list[str]:
    """Returns the warnings about a Pod, or about the template at `path`."""
    prefix = f"{path}." if path else ""
    at = f"{prefix}spec"
    found = _node_label_warnings(spec, at)
    if metadata.get("annotations"):
        found += annotation_warnings(metadata["annotations"], spec, f"{prefix}metadata.annotations")
    found += _volume_warnings(spec, at) + _duplicate_warnings(spec, at)
    found += _fractional_byte_warnings(spec.get("overhead") or {}, f"{at}.overhead")
    for container, where in visit_containers(spec, at):
        resources = container.get("resources") or {}
        for kind in ("limits", "requests"):
            if resources.get(kind):
                found += _fractional_byte_warnings(resources[kind], f"{where}.resources.{kind}")
        found += _env_warnings(container.get("env") or [], f"{where}.env")
    found += _port_warnings(spec, at)
    if (spec.get("terminationGracePeriodSeconds") or 0) < 0:
        found.append(f"{at}.terminationGracePeriodSeconds: {GRACE}")
    return found + _pod_affinity_warnings(spec.get("affinity") or {}, f"{at}.affinity") + _ip_warnings(spec, at)


def template_warnings(template: Object, path: str) -> list[str]:
    """Returns warnings about a template."""
    return pod_warnings(template.get("spec") or {}, template.get("metadata") or {}, path)


def storage_warnings(resources: Object, path: str) -> list[str]:
    """Returns warnings about fractions of bytes."""
    found = []
    for kind in ("requests", "limits"):
        found += _fractional_byte_warnings(resources.get(kind) or {}, f"{path}.resources.{kind}", "storage")
    return found


def node_term_warnings(term: Object, path: str, *, check_values: bool) -> list[str]:
    """Returns warnings about deprecated node labels."""
    found = []
    for index, requirement in enumerate(term.get("matchExpressions") or ()):
        key = requirement.get("key", "")
        if key in NODE_LABELS:
            found.append(f"{path}.matchExpressions[{index}].key: {key} is {NODE_LABELS[key]}")
        for number, value in enumerate(requirement.get("values") or () if check_values else ()):
            at = f"{path}.matchExpressions[{index}].values[{number}]"
            found += [f"{at}: {value} is invalid, {message}" for message in label_value(value)]
    return found


def _node_label_warnings(spec: Object, path: str) -> list[str]:
    found = [
        f"{path}.nodeSelector[{key}]: {NODE_LABELS[key]}"
        for key in spec.get("nodeSelector") or ()
        if key in NODE_LABELS
    ]
    nodes = (spec.get("affinity") or {}).get("nodeAffinity") or {}
    at = f"{path}.affinity.nodeAffinity"
    for index, term in enumerate((nodes.get(REQUIRED) or {}).get("nodeSelectorTerms") or ()):
        found += node_term_warnings(term, f"{at}.{REQUIRED}.nodeSelectorTerms[{index}]", check_values=False)
    for index, term in enumerate(nodes.get(PREFERRED) or ()):
        preference = term.get("preference") or {}
        found += node_term_warnings(preference, f"{at}.{PREFERRED}[{index}].preference", check_values=True)
    for index, constraint in enumerate(spec.get("topologySpreadConstraints") or ()):
        where = f"{path}.topologySpreadConstraints[{index}]"
        key = constraint.get("topologyKey")
        if key in NODE_LABELS:
            found.append(f"{where}.topologyKey: {key} is {NODE_LABELS[key]}")
        if constraint.get("labelSelector") is None:
            found.append(f"{where}.labelSelector: {MATCHES_NONE}")
    return found


def _volume_warnings(spec: Object, path: str) -> list[str]:
    found = []
    for index, volume in enumerate(spec.get("volumes") or ()):
        at = f"{path}.volumes[{index}]"
        for name, message in VOLUMES.items():
            if volume.get(name) is not None:
                found.append(f"{at}.{VOLUME_NAMES.get(name, name)}: {message}")
        claim = (volume.get("ephemeral") or {}).get("volumeClaimTemplate")
        if claim:
            resources = (claim.get("spec") or {}).get("resources") or {}
            found += storage_warnings(resources, f"{at}.ephemeral.volumeClaimTemplate.spec")
        found += _overlapping_path_warnings(volume)
    return found


def _overlapping_path_warnings(volume: Object) -> list[str]:
    """Warns about two files of a volume of which one would be the other, or its directory."""
    prefix = f'volume "{volume.get("name")}"'
    found = []
    for kind in ("configMap", "secret", "downwardAPI"):
        if (volume.get(kind) or {}).get("items"):
            paths = [(item.get("path") or "", "") for item in volume[kind]["items"]]
            described = _describe_source(kind, volume[kind])
            found += [f"{prefix} ({described}): overlapping paths: {pair}" for pair in _overlaps(paths)]
    if volume.get("projected") in (None, TOKEN_PROJECTION):
        return found
    paths = []
    for source in volume["projected"].get("sources") or ():
        if not source:
            found.append(f"{prefix} (Projected) has no sources provided")
        for kind, part in source.items():
            paths += _projected_paths(kind, part or {})
    return found + [f"{prefix} (Projected): overlapping paths: {pair}" for pair in _overlaps(paths)]


def _projected_paths(kind: str, source: Object) -> list[tuple[str, str]]:
    """The files of one source of a projected volume, each with a description of its source."""
    if kind == "podCertificate":
        files = {"certificateChainPath": "chain", "keyPath": "key", "credentialBundlePath": "credential bundle"}
        return [(source[name], f"PodCertificate {file}") for name, file in files.items() if source.get(name)]
    items = [source] if kind in ("serviceAccountToken", "clusterTrustBundle") else source.get("items")
    return [(item.get("path") or "", _describe_source(kind, source)) for item in items or ()]


def _describe_source(kind: str, source: Object) -> str:
    title = kind[0].upper() + kind[1:]
    name = source.get("name") or source.get("secretName") or source.get("signerName")
    return f"{title} {show(name)}" if name else title


def _overlaps(paths: list[tuple[str, str]]) -> Iterator[str]:
    """Yields a description of each overlapping pair. Each path comes with its source, or with ""."""
    earlier: list[tuple[str, str]] = []
    for path, source in paths:
        directory = path.rstrip("/") + "/"
        described = show(directory[:-1]) + (f" ({source})" if source else "")
        for other, other_described in earlier:
            if other.startswith(directory) or directory.startswith(other):
                yield f"{described} with {other_described}"
        earlier.append((directory, described))


def _duplicate_warnings(spec: Object, path: str) -> list[str]:
    found = []
    for field, key in (("hostAliases", "ip"), ("imagePullSecrets", "name")):
        seen = set()
        for index, item in enumerate(spec.get(field) or ()):
            value = item.get(key) or ""
            if value in seen:
                found.append(f"{path}.{field}[{index}].{key}: duplicate {key} {show(value)}")
            seen.add(value)
    for index, item in enumerate(spec.get("imagePullSecrets") or ()):
        if not item.get("name"):
            found.append(f'{path}.imagePullSecrets[{index}].name: invalid empty name ""')
    return found


def _fractional_byte_warnings(amounts: Object, path: str, *names: str) -> list[str]:
    return [
        f'{path}[{name}]: fractional byte value "{canonical(amounts[name])}" is invalid, must be an integer'
        for name in names or BYTES
        if name in amounts and parse(amounts[name]).nano % 1_000_000_000
    ]


def _env_warnings(variables: list[Object], path: str) -> list[str]:
    """Warns about a variable that hides an earlier one of the same name without referring to it."""
    found = []
    seen = set()
    for index, variable in enumerate(variables):
        name = variable.get("name") or ""
        value = variable.get("value") or ""
        reference = f"$({name})"
        if name in seen and (variable.get("valueFrom") is not None or value == reference or reference not in value):
            message = f"hides previous definition of {show(name)}, which may be dropped when using apply"
            found.append(f"{path}[{index}]: {message}")
        seen.add(name)
    return found


def _port_warnings(spec: Object, path: str) -> list[str]:
    found: list[str] = []
    named: dict[str, str] = {}
    known: dict[str, list[tuple[Object, str]]] = {}
    for container, at in visit_containers(spec, path):
        for index, port in enumerate(container.get("ports") or ()):
            where = f"{at}.ports[{index}]"
            if port.get("hostIP") and not port.get("hostPort"):
                found.append(f"{where}: hostIP set without hostPort: {_format_port(port)}")
            first = named.setdefault(port["name"], where) if port.get("name") else where
            if first != where:
                consequence = f"services and probes that select ports by name will use {first}"
                found.append(f'{where}: duplicate port name "{port["name"]}" with {first}, {consequence}')
            others = known.setdefault(f"{port.get('containerPort', 0)}/{port.get('protocol', 'TCP')}", [])
            found += [
                f"{where}: {message} port definition with {place}"
                for other, place in others
                if (message := _port_conflict(port, other))
            ]
            others.append((port, where))
    return found


def _format_port(port: Object) -> str:
    """Formats a container port like Go's %+v."""
    numbers = f"HostPort:0 ContainerPort:{port.get('containerPort', 0)}"
    return f"{{Name:{port.get('name', '')} {numbers} Protocol:{port.get('protocol', '')} HostIP:{port['hostIP']}}}"


def _port_conflict(port: Object, other: Object) -> str:
    addresses = [each.get("hostIP") or "" for each in (port, other)]
    numbers = [each.get("hostPort") or 0 for each in (port, other)]
    if addresses[0] == addresses[1] and numbers[0] == numbers[1]:
        return "duplicate"
    if 0 in numbers:
        return "overlapping"
    return "dangerously ambiguous" if numbers[0] == numbers[1] and addresses.count("") == 1 else ""


def _pod_affinity_warnings(affinity: Object, path: str) -> list[str]:
    found = []
    for name in ("podAffinity", "podAntiAffinity"):
        terms: Object = affinity.get(name) or {}
        for index, term in enumerate(terms.get(REQUIRED) or ()):
            if term.get("labelSelector") is None:
                found.append(f"{path}.{name}.{REQUIRED}[{index}].labelSelector: {MATCHES_NONE}")
        for index, term in enumerate(terms.get(PREFERRED) or ()):
            if (term.get("podAffinityTerm") or {}).get("labelSelector") is None:
                found.append(f"{path}.{name}.{PREFERRED}[{index}].podAffinityTerm.labelSelector: {MATCHES_NONE}")
    return found


def _ip_warnings(spec: Object, path: str) -> list[str]:
    found = []
    for index, server in enumerate((spec.get("dnsConfig") or {}).get("nameservers") or ()):
        found += get_warnings_for_ip(server, f"{path}.dnsConfig.nameservers[{index}]")
    for index, alias in enumerate(spec.get("hostAliases") or ()):
        found += get_warnings_for_ip(alias.get("ip") or "", f"{path}.hostAliases[{index}].ip")
    return found
