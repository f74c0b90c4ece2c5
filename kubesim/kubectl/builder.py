"""Resolves the objects of a command line: `deploy web`, `pod/a svc/b`, `pods -l app=web`, `-f web.yaml`.

Built-in kinds are resolved locally; any other name is looked up in the server's discovery API. Unlike in the real
kubectl, short names ignore case, and invalid object names are rejected by the server.

Upstream: k8s.io/cli-runtime/pkg/resource/builder.go and visitor.go, k8s.io/client-go/restmapper.
"""

import asyncio
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import NamedTuple

from kubesim.api.custom_resources import rows_of
from kubesim.api.errors import ApiError, BadRequestError, ForbiddenError, NotFoundError
from kubesim.api.meta import field, with_fields
from kubesim.api.resources import BY_KIND, CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES, SERVED, Resource
from kubesim.api.selectors import Selector, parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.kubectl.command import matching as matching
from kubesim.kubectl.command import resource_named
from kubesim.kubectl.documents import Document, documents
from kubesim.kubectl.earlier_rules import EarlierRule
from kubesim.kubectl.errors import FAILURES, KubectlError, RefusedError, namespace_mismatch, quoted, with_source
from kubesim.kubectl.manifests import Manifest
from kubesim.kubectl.session import Session
from kubesim.kubectl.verbs import function_of

AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
YIELDS_FOR_NEW_CRDS = 200  # Establishing a CRD takes no virtual time, but a few iterations of the event loop.
# If the API server cannot decode an object, it names the invalid field only in the message text.
FIELD_IN_MESSAGE = re.compile(r'(?:(?:unknown|duplicate) field "|Go struct field \w+\.)([\w.\[\]]+)')
EXAMPLES = "Example resource specifications include:\n   '-f rsrc.yaml'\n   '--filename=rsrc.json'"
NOTHING_NAMED = (
    f"You must provide one or more resources by argument or filename.\n{EXAMPLES}\n"
    "   '<resource> <name>'\n   '<resource>'"
)
MIXED_FORMS = (
    "there is no need to specify a resource type as a separate argument when passing arguments in resource/name form "
    "(e.g. 'kubectl get resource/<resource_name>' instead of 'kubectl get resource resource/<resource_name>'"
)


class Info(NamedTuple):
    """One object that a command operates on. `object` is empty until it is read; `source` is its file."""

    resource: Resource
    namespace: str
    name: str
    object: Object = {}  # noqa: RUF012 (objects are never changed in place)
    source: str = ""
    place: int = 0  # The index among all objects that the command names.
    manifest: Manifest | None = None  # For a step: the locations of its fields in the file.

    @property
    def is_collection(self) -> bool:
        """Whether this refers to all objects of its resource that match the selectors."""
        return not self.name and not self.source

    @property
    def kind(self) -> str:
        """`deployment.apps`, or `pod`."""
        return f"{self.resource.kind.lower()}.{self.resource.group}".removesuffix(".")

    @property
    def text(self) -> str:
        """`deployment.apps/web`."""
        return f"{self.kind}/{self.name}"

    def __str__(self) -> str:
        row = self.resource
        version = f"{row.group}/{row.version}"
        return (
            f'Resource: "{version}, Resource={row.plural}", GroupVersionKind: "{version}, Kind={row.kind}"\n'
            f'Name: "{self.name}", Namespace: "{self.namespace}"'
        )


async def select(
    session: Session, words: Sequence[str], *, all_by_default: bool = False, reads: bool = True, latest: bool = True
) -> list[Info]:
    """The objects selected by `words`, the selectors and -f. Read errors are recorded with `session.fail`.

    With `all_by_default`, a kind without names selects all its objects. Without `reads`, named objects are not fetched.
    Without `latest`, an object from a file is not replaced by its live version.
    """
    found: list[Info] = []
    latest = latest and not session.command.switch("local")
    for info in await named(session, words, all_by_default=all_by_default):
        with continue_on_error(session, info):
            if info.is_collection:
                found += await list_objects(session, info)
            else:
                found.append(await read(session, info) if reads and (latest or not info.source) else info)
    return found


async def named(session: Session, words: Sequence[str], *, all_by_default: bool = False) -> list[Info]:
    """The objects or collections that a command line names, without fetching them."""
    command = session.command
    has_selector = bool(selectors(session) != Options())
    if command.switch("local") and (words or not has_files(session)):
        raise KubectlError(f"you must specify resources by --filename when --local is set.\n{EXAMPLES}")
    if has_files(session):
        if words:
            raise KubectlError(
                "when paths, URLs, or stdin is provided as input, you may not specify resource arguments as well"
            )
        return await from_files(session)
    if not words:
        selects = has_selector or command.switch("all")
        raise KubectlError("at least one resource must be specified to use a selector" if selects else NOTHING_NAMED)
    pairs = _kinds_and_names(words)
    if has_selector or command.switch("all"):
        if "/" in words[0]:
            raise KubectlError("selectors and the all flag cannot be used when passing resource/name arguments")
        if pairs[0][1]:
            raise KubectlError("name cannot be provided when a selector is specified")
    found: list[Info] = []
    for kind, name in pairs:
        resources = await resources_for(session, kind)
        if name and len(resources) > 1:  # A category, such as `all`.
            unknown = f"the server doesn't have a resource type {quoted(kind)}"
            raise KubectlError(unknown if "/" in words[0] else "you must specify only one resource")
        for resource in resources:
            everywhere = command.switch("all-namespaces")
            if name and everywhere and resource.namespaced:
                raise KubectlError("a resource cannot be retrieved by name across all namespaces")
            namespace = session.namespace if resource.namespaced and not everywhere else ""
            if name or not any(each.resource == resource for each in found):
                found.append(Info(resource, namespace, name, place=len(found)))
    if not (pairs[0][1] or has_selector or all_by_default or command.switch("all")):
        raise KubectlError("resource(s) were provided, but no name was specified")
    return found


def _kinds_and_names(words: Sequence[str]) -> list[tuple[str, str]]:
    slashes = ["/" in word for word in words]
    if not any(slashes):
        kinds = words[0]
        names = list(words[1:])
        while kinds.endswith(",") and names:
            kinds += names.pop(0)
        if "" in names or not kinds.strip(","):
            raise KubectlError("resource name may not be empty")
        return [(kind, name) for kind in dict.fromkeys(kinds.split(",")) if kind for name in names or [""]]
    if not all(slashes):
        raise KubectlError(MIXED_FORMS)
    if any(word.count("/") > 1 for word in words):
        raise KubectlError("arguments in resource/name form may not have more than one slash")
    pairs = [word.partition("/")[::2] for word in words]
    if not all(kind and name and "," not in kind for kind, name in pairs):
        raise KubectlError("arguments in resource/name form must have a single resource and name")
    return pairs


def selectors(session: Session) -> Options:
    """The list options for -l and --field-selector. A --selector without -l belongs to the object being created."""
    command = session.command
    flag = command.verb.flags.get("selector")
    labels = command.flag("selector") if flag is None or flag.short else ""
    return Options(label_selector=labels, field_selector=command.flag("field-selector"))


async def list_objects(session: Session, info: Info) -> list[Info]:
    """The objects of a collection."""
    with list_error_context(session, info):
        items = (await session.client.list(info.resource, info.namespace, selectors(session))).items
    return [Info(info.resource, item.namespace, item.name, item.object, place=info.place) for item in items]


@contextmanager
def list_error_context(session: Session, info: Info) -> Iterator[None]:
    """Adds the requested resource and selectors to the error of a failed list."""
    try:
        yield
    except (BadRequestError, NotFoundError) as error:
        row, options = info.resource, selectors(session)
        what = f'"{row.group}/{row.version}, Resource={row.plural}"'
        match = f"label selector {quoted(options.label_selector)}, field selector {quoted(options.field_selector)}"
        words = f"Unable to list {what}" if options == Options() else f"Unable to find {what} that match {match}"
        raise type(error)(f"{words}: {error}", error.details) from None


async def read(session: Session, info: Info) -> Info:
    """Returns the `Info` with the live object from the server."""
    if not info.name:
        raise KubectlError("resource name may not be empty")
    part = session.command.flag("subresource")
    try:
        return info._replace(object=await session.send("get", *info[:3], subresource=part))
    except NotFoundError:
        await check_namespace(session, info)
        raise


async def check_namespace(session: Session, info: Info) -> None:
    """For an object that was not found: raises NotFoundError if its whole namespace is missing."""
    if info.namespace not in ("", "default"):
        try:
            await session.client.get(NAMESPACES, info.namespace)
        except NotFoundError:
            raise
        except ApiError:
            return


@contextmanager
def continue_on_error(session: Session, info: Info | Document, doing: str = "") -> Iterator[None]:
    """Records an error for one object and continues with the others. A step fails instead, with file and line."""
    try:
        yield
    except FAILURES as error:
        if isinstance(error, NotFoundError) and session.command.switch("ignore-not-found"):
            return
        if not session.is_step:
            session.fail(with_source(error, doing, info.source) if doing else error, info.place)
        elif info.manifest is None or "validate" not in session.command.verb.flags:
            raise
        elif isinstance(error, ApiError):
            causes = (error.details or {}).get("causes") or [{}]
            path = causes[0].get("field") or "".join(FIELD_IN_MESSAGE.findall(error.message)[:1])
            raise RefusedError(f"{info.manifest.locate(path)}: {error.message}") from error
        elif isinstance(error, KubectlError):
            raise KubectlError(f"{info.manifest.locate('')}: {error}") from None
        else:
            raise


# -- files --------------------------------------------------------------------------------------------


def has_files(session: Session) -> bool:
    """Whether -f or -k is given."""
    return bool(session.command.values("filename") or session.command.flag("kustomize"))


async def from_files(session: Session) -> list[Info]:
    """The objects of -f and -k that match -l."""
    command = session.command
    selector = parsed_selector(selectors(session).label_selector)
    infos: list[Info] = []
    for document in _kustomized(session) if command.flag("kustomize") else await documents(session):
        with continue_on_error(session, document):
            if selector.matches(document.object["metadata"].get("labels")):
                infos.append(await info_of(session, document, infos))
    return infos


def _kustomized(session: Session) -> list[Document]:
    """Builds -k with the `kustomize` verb, which is imported by name like every verb."""
    command = session.command
    folder = session.command.flag("kustomize")
    if command.values("filename"):
        raise KubectlError("only one of -f or -k can be specified")
    if command.switch("recursive"):
        raise KubectlError("the -k flag can't be used with -f or -R")
    return [Document(obj, folder, place) for place, obj in enumerate(function_of("kustomize:build")(session, folder))]


def parsed_selector(text: str) -> Selector:
    """A label selector that kubectl applies itself."""
    try:
        return parse_label_selector(text, validates_labels=True)
    except ValueError as error:
        raise KubectlError(f"the provided selector {quoted(text)} is not valid: {error}") from None


async def info_of(session: Session, document: Document, earlier: Sequence[Info] = ()) -> Info:
    """A document with its resource and namespace. `earlier` are the documents before it in the same command."""
    obj, source, place, manifest = document
    name = obj["metadata"].get("name") or ""
    namespace = obj["metadata"].get("namespace") or ""
    resource = await resource_of(session, obj)
    if resource is None and session.follows(EarlierRule.DEFINITION_IN_SAME_FILE):
        resource = _about_to_be_defined(obj, earlier)
    if resource is None:
        words = f'no matches for kind "{obj["kind"]}" in version "{obj.get("apiVersion", "")}"'
        if session.is_step and _about_to_be_defined(obj, earlier):
            raise KubectlError(f"{words}; ensure CRDs are installed first, with a separate file and command")
        if session.is_step:
            raise KubectlError(f"{words}; check apiVersion and kind")
        which = f'name: "{name}" namespace: "{namespace}" from "{source}"'
        raise KubectlError(f"resource mapping not found for {which}: {words}\nensure CRDs are installed first")
    given = session.command.flag("namespace")
    if not resource.namespaced:
        namespace = ""
    elif namespace and given and namespace != given:
        raise namespace_mismatch(namespace, given)
    elif not session.command.switch("local"):
        namespace = namespace or session.namespace
    obj = with_fields(obj, {"namespace": namespace or None}, "metadata")
    return Info(resource, namespace, name, obj, source, place, manifest)


# -- from words to resources --------------------------------------------------------------------------


async def resource_for(session: Session, word: str) -> Resource:
    """The resource for a name such as `deploy`, `Deployment`, `deployments.apps` or `deployments.v1.apps`."""
    return (await resources_for(session, word))[0]


async def resources_for(session: Session, word: str) -> list[Resource]:
    """Like `resource_for`, but also expands categories such as `all`."""
    row = matching(SERVED, word) or matching(await discover(session), word)
    if row is not None:
        return [row]
    members: dict[str, Resource] = {}
    for each in await discover(session):
        if word in each.categories:
            members.setdefault(each.qualified, each)
    if members:
        return list(members.values())
    if row := matching(await rediscover(session), word):
        return [row]
    if session.is_step:
        return [resource_named(word)]  # Raises an error that suggests the closest name.
    name, _, group = word.partition(".")
    in_group = f" in group {quoted(group)}" if group else ""
    raise KubectlError(f"the server doesn't have a resource type {quoted(name)}{in_group}")


async def resource_of(session: Session, obj: Object) -> Resource | None:
    """The resource of an object's apiVersion and kind; None if the server has none."""
    gvk = obj.get("apiVersion") or "", obj["kind"]
    if gvk in BY_KIND or "." not in gvk[0]:
        return BY_KIND.get(gvk)
    if session.is_step:  # A shortcut: tests apply many custom objects, and discovery is slow.
        with suppress(ForbiddenError):
            for row in await _defined(session):
                if row.gvk == gvk:
                    return row
    for source in (discover, rediscover):
        for row in await source(session):
            if row.gvk == gvk:
                return row
    return None


def _about_to_be_defined(obj: Object, earlier: Sequence[Info]) -> Resource | None:
    group, _, version = obj["apiVersion"].partition("/")
    for definition in (info.object for info in earlier if info.resource == CUSTOM_RESOURCE_DEFINITIONS):
        if (field(definition, "spec.group"), field(definition, "spec.names.kind")) == (group, obj["kind"]):
            plural = field(definition, "spec.names.plural")
            is_namespaced = field(definition, "spec.scope") != "Cluster"
            return Resource(group, version, obj["kind"], plural, is_namespaced, custom=True)
    return None


async def _defined(session: Session) -> list[Resource]:
    """The custom resources, read from their definitions instead of discovery."""
    definitions = (await session.client.list(CUSTOM_RESOURCE_DEFINITIONS)).items
    return [row for definition in definitions for row in rows_of(definition.object)]


async def discover(session: Session) -> list[Resource]:
    """Every resource of the server in every version, in the order of its preference."""
    if session.program.make_connection is None:
        return [*SERVED, *await _defined(session)]
    if session.discovered is None:
        groups = [group for path in ("/api", "/apis") for group in (await session.page(path, AGGREGATED))["items"]]
        session.discovered = [
            _row(group["metadata"].get("name", ""), version["version"], entry)
            for group in groups
            for version in group["versions"]
            for entry in version.get("resources") or ()
        ]
    return session.discovered


async def rediscover(session: Session) -> list[Resource]:
    """Repeats discovery once after a failed lookup, because the previous command may have just created the CRD."""
    if not session.has_rediscovered:
        session.has_rediscovered = True
        session.discovered = None
        for _ in range(YIELDS_FOR_NEW_CRDS):  # A timer would never fire in a paused cluster.
            await asyncio.sleep(0)
    return await discover(session)


def _row(group: str, version: str, entry: Object) -> Resource:
    kind = (entry.get("responseKind") or {}).get("kind", "")
    return BY_KIND.get((f"{group}/{version}".removeprefix("/"), kind)) or Resource(
        group, version, kind, entry["resource"], entry["scope"] == "Namespaced", tuple(entry.get("shortNames", ())),
        tuple(entry.get("categories", ())), tuple(part["subresource"] for part in entry.get("subresources", ())),
        verbs=tuple(entry["verbs"]), custom=True, singular_name=entry.get("singularResource", ""),
    )  # fmt: skip
