"""Warns about HTTP probes that always pass, because kubesim does not run the program. Upstream has no counterpart."""

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.views import Container
from kubesim.api.views.base import read
from kubesim.apiserver.access import IsUnknownServer, RequestContext
from kubesim.apiserver.omissions.finding import BUILT_IN, POD_PATHS, is_from_component
from kubesim.apiserver.rejection_log import is_dry_run
from kubesim.containers.listening import passes_http_probes
from kubesim.containers.unknown_program import PROBE_WARNING_PREFIX, probe_warning

PROBES = ("startupProbe", "readinessProbe", "livenessProbe")
BUILT_IN_KUBECTL = "kubectl"  # Its whole User-Agent header. A real kubectl adds its version.


def probe_warnings(context: RequestContext, obj: Object, old: Object | None) -> list[str]:
    """Returns a warning for each such image that a create or an update adds. A dry run starts no program."""
    is_unknown = context.is_unknown_server
    if is_unknown is None or context.request.subresource or is_from_component(context) or is_dry_run(context.request):
        return []
    images = probed_unknown_images(obj, is_unknown)
    earlier = probed_unknown_images(old, is_unknown) if images and old is not None else []
    return [probe_warning(image) for image in images if image not in earlier]


def warnings_for(user_agent: str, warnings: tuple[str, ...]) -> tuple[str, ...]:
    """Removes these warnings for every client but the built-in kubectl, because others may treat them as errors."""
    if user_agent == BUILT_IN_KUBECTL:
        return warnings
    return tuple(each for each in warnings if not each.startswith(PROBE_WARNING_PREFIX))


def probed_unknown_images(obj: Object, is_unknown: IsUnknownServer) -> list[str]:
    """The images in a Pod or a workload whose HTTP probes always pass."""
    if (obj.get("apiVersion"), obj.get("kind")) not in BUILT_IN or (prefix := POD_PATHS.get(obj["kind"])) is None:
        return []
    spec = field(obj, f"{prefix}spec") or {}
    annotations = field(obj, f"{prefix}metadata.annotations") or {}
    containers = (*(spec.get("initContainers") or ()), *(spec.get("containers") or ()))
    probed = (read(each, Container) for each in containers if any(field(each, f"{name}.httpGet") for name in PROBES))
    return list(
        dict.fromkeys(each.image for each in probed if is_unknown(each, annotations) and passes_http_probes(each))
    )
