"""The part of NodeRestriction that limits a kubelet to certificates for its own Pods.

Signers rely on this check: they trust the Pod, ServiceAccount and node that a PodCertificateRequest names.
Upstream: admitPodCertificateRequest in plugin/pkg/admission/noderestriction.
"""

from kubesim.api.errors import ApiError
from kubesim.api.resources import NODES, PODS, SERVICE_ACCOUNTS, Resource
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.plugin import CREATE, Attributes, Authorize, Lookup
from kubesim.apiserver.auth import attributes as authorization

REQUEST_SIGNER = "request-serviceaccounts-podcertificate-signer"


def admit_pod_certificate_request(attributes: Attributes, node: str, lookup: Lookup, authorize: Authorize) -> None:
    """Raises an ApiError unless the request describes a Pod on the node that mounts a certificate of that signer."""
    if attributes.operation != CREATE:
        raise attributes.refuse(f"unexpected operation {attributes.operation}")
    spec = attributes.obj["spec"]
    if spec["nodeName"] != node:
        given = f'PodCertificateRequest.Spec.NodeName="{spec["nodeName"]}"'
        raise attributes.refuse(f'{given}, which is not the requesting node "{node}"')

    # The errors about UIDs are not Forbidden, because the server's caches may be behind.
    key = f"{attributes.namespace}/{spec['podName']}"
    subject = f'PodCertificateRequest for pod "{key}"'
    uid = _find(lookup, NODES, "node", node, "").uid
    if uid != spec["nodeUID"]:
        raise ApiError(f'{subject} names node UID "{spec["nodeUID"]}", inconsistent with the running node ("{uid}")')
    pod = _find(lookup, PODS, "pod", spec["podName"], attributes.namespace)
    if pod.uid != spec["podUID"]:
        raise ApiError(f'{subject} contains pod UID ("{spec["podUID"]}") which differs from running pod "{pod.uid}"')
    if pod.object["spec"].get("nodeName") != node:
        raise attributes.refuse(f'pod "{key}" is not running on node "{node}" named in the PodCertificateRequest')
    if MIRROR_POD in pod.metadata.annotations:
        raise attributes.refuse(f'pod "{key}" is a mirror pod')

    account = pod.object["spec"].get("serviceAccountName", "")
    if account != spec["serviceAccountName"]:
        given = f'serviceAccountName ("{spec["serviceAccountName"]}")'
        raise attributes.refuse(f'{subject} contains {given} that differs from running pod ("{account}")')
    uid = _find(lookup, SERVICE_ACCOUNTS, "service account", account, attributes.namespace).uid
    if uid != spec["serviceAccountUID"]:
        given = f'service account UID "{spec["serviceAccountUID"]}"'
        raise ApiError(f'{subject} names {given}, which differs from the running service account ("{uid}")')

    signer = spec["signerName"]
    group = attributes.context.request.resource.group
    permission = authorization.Attributes(
        REQUEST_SIGNER, attributes.namespace, group, signer.replace("/", ":"), "", account
    )
    if signer not in _mounted_signers(pod.object) and not authorize(attributes.context.user, permission).allowed:
        raise attributes.refuse(f'pod "{key}" does not mount a podCertificate projected volume for signer "{signer}"')


def _find(lookup: Lookup, resource: Resource, what: str, name: str, namespace: str) -> Stored:
    stored = lookup(resource, name, namespace)
    if stored is None:
        key = f"{namespace}/{name}".lstrip("/")
        why = f'{resource.singular} "{name}" not found'
        raise ApiError(f'while retrieving {what} "{key}" named in the PodCertificateRequest: {why}')
    return stored


def _mounted_signers(pod: Object) -> list[str]:
    volumes = pod["spec"].get("volumes") or ()
    sources = (source for volume in volumes for source in (volume.get("projected") or {}).get("sources") or ())
    return [source["podCertificate"]["signerName"] for source in sources if source.get("podCertificate")]
