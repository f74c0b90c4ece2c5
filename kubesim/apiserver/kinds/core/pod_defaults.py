"""Defaults of Pods and of Pod templates.

Templates get the defaults of the spec. Only Pods get requests from limits, service links and host ports.
The defaults of `spec.resources` are set later, in pod_level_resources.py.
Left out: dropping the init container annotations of v1.7, and `sources: null` in an empty projected volume.
Upstream: pkg/apis/core/v1/defaults.go.
"""

from kubesim.api.container_defaults import default_host_network_ports, default_requests_from_limits
from kubesim.api.image_names import default_pull_policy
from kubesim.api.stored import Object
from kubesim.apiserver.defaulting import (
    add_missing_fields,
    fill_defaults,
    fill_unset,
    map_field,
    map_field_items,
    map_field_or_empty,
)

_SPEC = {
    "dnsPolicy": "ClusterFirst",
    "restartPolicy": "Always",
    "securityContext": {},
    "terminationGracePeriodSeconds": 30,
    "schedulerName": "default-scheduler",
}
_CONTAINER = {"terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "resources": {}}
_PROBE = {"timeoutSeconds": 1, "periodSeconds": 10, "successThreshold": 1, "failureThreshold": 3}
_PORT = {"protocol": "TCP"}
_MODE = {"defaultMode": 420}
_STATES: Object = {"state": {}, "lastState": {}}
_CONDITION = {"lastProbeTime": None, "lastTransitionTime": None}
_CONTAINER_LISTS = ("containers", "initContainers", "ephemeralContainers")
_STATUS_LISTS = ("containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses")


def default_pod(obj: Object) -> Object:
    """Sets the defaults of a Pod."""
    return default_pod_except_spec(map_field_or_empty(obj, "spec", _default_spec_of_pod))


def default_pod_except_spec(obj: Object) -> Object:
    """Sets the remaining defaults of a Pod whose spec is already defaulted."""
    return map_field_or_empty(obj, "status", default_pod_status)


def default_template(obj: Object) -> Object:
    """Sets the defaults of a Pod template."""
    return map_field_or_empty(add_missing_fields(obj, {"metadata": {}}), "spec", default_pod_spec)


def default_pod_spec(spec: Object) -> Object:
    """Sets the defaults that Pods and templates share."""
    spec = fill_defaults(spec, _SPEC)
    if spec.get("serviceAccountName") and spec.get("serviceAccount") != spec["serviceAccountName"]:
        spec = {**spec, "serviceAccount": spec["serviceAccountName"]}  # The deprecated alias.
    elif spec.get("serviceAccount") and not spec.get("serviceAccountName"):
        spec = {**spec, "serviceAccountName": spec["serviceAccount"]}
    for name in _CONTAINER_LISTS:
        spec = map_field_items(spec, name, _default_container)
    return map_field_items(spec, "volumes", _default_volume)


def _default_spec_of_pod(spec: Object) -> Object:
    spec = fill_defaults(default_pod_spec(spec), {"enableServiceLinks": True})
    if spec["terminationGracePeriodSeconds"] < 0:
        spec = {**spec, "terminationGracePeriodSeconds": 1}
    host_network = bool(spec.get("hostNetwork"))
    for name in ("containers", "initContainers"):
        spec = map_field_items(spec, name, default_requests_from_limits)
        if host_network:
            spec = map_field_items(spec, name, default_host_network_ports)
    return spec


def default_pod_status(status: Object) -> Object:
    """Adds the status fields that Go serializes even when they are empty."""
    status = map_field_items(status, "conditions", _default_condition)
    for name in _STATUS_LISTS:
        status = map_field_items(status, name, _default_container_status)
    return status


def _default_condition(condition: Object) -> Object:
    if "lastProbeTime" in condition and "lastTransitionTime" in condition:
        return condition
    return add_missing_fields(condition, _CONDITION)


def _default_container_status(container: Object) -> Object:
    return container if "state" in container and "lastState" in container else add_missing_fields(container, _STATES)


def _default_container(container: Object) -> Object:
    container = fill_defaults(container, _CONTAINER)
    if not container.get("imagePullPolicy"):
        container = {**container, "imagePullPolicy": default_pull_policy(container.get("image", ""))}
    container = map_field_items(container, "ports", lambda port: fill_defaults(port, _PORT))
    container = map_field_items(container, "env", _default_env_var)
    for name in ("livenessProbe", "readinessProbe", "startupProbe"):
        container = map_field(container, name, _default_probe)
    return map_field(container, "lifecycle", _default_lifecycle)


def _default_probe(probe: Object) -> Object:
    if any(not probe.get(name) for name in _PROBE):
        probe = {**probe, **{name: value for name, value in _PROBE.items() if not probe.get(name)}}
    return _default_handler(map_field(probe, "grpc", lambda action: add_missing_fields(action, {"service": ""})))


def _default_lifecycle(lifecycle: Object) -> Object:
    return map_field(map_field(lifecycle, "postStart", _default_handler), "preStop", _default_handler)


def _default_handler(handler: Object) -> Object:
    return map_field(handler, "httpGet", lambda action: fill_defaults(action, {"path": "/", "scheme": "HTTP"}))


def _default_env_var(variable: Object) -> Object:
    return map_field(variable, "valueFrom", _default_references)


def _default_references(holder: Object) -> Object:
    holder = map_field(holder, "fieldRef", _default_field_reference)
    holder = map_field(holder, "fileKeyRef", lambda reference: fill_unset(reference, {"optional": False}))
    return map_field(holder, "resourceFieldRef", lambda reference: add_missing_fields(reference, {"divisor": "0"}))


def _default_field_reference(reference: Object) -> Object:
    return fill_defaults(reference, {"apiVersion": "v1"})


def _default_projected_source(source: Object) -> Object:
    source = map_field(source, "serviceAccountToken", lambda token: fill_defaults(token, {"expirationSeconds": 3600}))
    return map_field(
        source, "downwardAPI", lambda projection: map_field_items(projection, "items", _default_references)
    )


def _default_projected(source: Object) -> Object:
    return map_field_items(fill_defaults(source, _MODE), "sources", _default_projected_source)


def _default_downward(source: Object) -> Object:
    return map_field_items(fill_defaults(source, _MODE), "items", _default_references)


def _default_mode(source: Object) -> Object:
    return fill_defaults(source, _MODE)


def _default_image(source: Object) -> Object:
    return fill_defaults(source, {"pullPolicy": default_pull_policy(source.get("reference", ""))})


def _default_ephemeral(source: Object) -> Object:
    def spec(claim: Object) -> Object:
        return fill_unset(claim, {"volumeMode": "Filesystem"})

    def claim_template(part: Object) -> Object:
        return map_field_or_empty(add_missing_fields(part, {"metadata": {}}), "spec", spec)

    return map_field(source, "volumeClaimTemplate", claim_template)


_VOLUME_SOURCES = {
    "configMap": _default_mode,
    "secret": _default_mode,
    "projected": _default_projected,
    "downwardAPI": _default_downward,
    "hostPath": lambda source: fill_unset(source, {"type": ""}),
    "image": _default_image,
    "ephemeral": _default_ephemeral,
    "iscsi": lambda source: fill_defaults(source, {"iscsiInterface": "default"}),
    "azureDisk": lambda source: fill_unset(
        source, {"cachingMode": "ReadWrite", "fsType": "ext4", "readOnly": False, "kind": "Shared"}
    ),
    "scaleIO": lambda source: fill_defaults(source, {"storageMode": "ThinProvisioned", "fsType": "xfs"}),
    "rbd": lambda source: fill_defaults(source, {"pool": "rbd", "user": "admin", "keyring": "/etc/ceph/keyring"}),
}


def _default_volume(volume: Object) -> Object:
    if all(source is None for name, source in volume.items() if name != "name"):
        return {**volume, "emptyDir": {}}
    return default_volume_sources(volume)


def default_volume_sources(holder: Object) -> Object:
    """Sets the defaults of the sources in a Pod's volume or in the spec of a PersistentVolume."""
    result = holder
    for name in holder:
        function = _VOLUME_SOURCES.get(name)
        if function is not None:
            result = map_field(result, name, function)
    return result
