"""`kubectl explain`: the fields of a kind, from the OpenAPI document that the server publishes, custom kinds too.

Unlike upstream, a category such as `all` means its first kind, and malformed paths have other error messages.

Upstream: k8s.io/kubectl/pkg/explain/v2.
"""

import re
from collections.abc import Iterator, Sequence

from kubesim.api.go_text import go_text
from kubesim.api.stored import Object
from kubesim.kubectl.builder import discover, resource_for
from kubesim.kubectl.errors import KubectlError, PlainError, quoted
from kubesim.kubectl.session import Session

WIDTH = 76
ENUM_SHOWN = 4


async def explain(session: Session) -> None:
    """Explains `deployment` or `deployment.spec.replicas`."""
    command = session.command
    if not command.arguments:
        raise KubectlError(
            "You must specify the type of resource to explain. "
            'Use "kubectl api-resources" for a complete list of supported resources.'
        )
    if command.arguments[1:]:
        raise KubectlError("We accept only this format: explain RESOURCE")
    max_depth = int(command.flag("max-depth"))
    if max_depth > 0 and not command.switch("recursive"):
        raise KubectlError("--max-depth requires --recursive")
    if max_depth < 0:
        raise KubectlError("--max-depth must be non-negative")
    if (output := command.flag("output")) != "plaintext":
        left_out = "the built-in kubectl does not support -o plaintext-openapiv2; the real one does"
        raise KubectlError(left_out if output == "plaintext-openapiv2" else f"unrecognized format: {output}")
    word = command.arguments[0].removesuffix(".")
    rows = (row for row in await discover(session) if row.group and f"{word}.".startswith(f"{row.qualified}."))
    row = next(rows, None)
    path = word.removeprefix(row.qualified if row else "").split(".")[1:]
    try:
        row = row or await resource_for(session, word.partition(".")[0])
    except KubectlError as error:
        raise PlainError(str(error)) from None
    group, _, version = (command.flag("api-version") or row.api_version).rpartition("/")
    asked = f"{group}/{version}, Resource={row.plural}"
    place = (await session.page("/openapi/v3"))["paths"].get(f"apis/{group}/{version}" if group else f"api/{version}")
    if place is None:
        raise KubectlError(f"couldn't find resource for {quoted(asked)}")
    document = await session.page(place["serverRelativeURL"])
    schemas = document["components"]["schemas"]
    gvk = {"group": group, "kind": row.kind, "version": version}
    schema = next((each for each in schemas.values() if gvk in each.get("x-kubernetes-group-version-kind", ())), None)
    if schema is None:
        raise KubectlError(f"GVR ({asked}) not found in OpenAPI schema")
    session.say((f"GROUP:      {group}\n" if group else "") + f"KIND:       {row.kind}\nVERSION:    {version}\n")
    session.say(Explainer(schemas, is_recursive=command.switch("recursive"), max_depth=max_depth).text(schema, path))


class Explainer:
    """Formats the schemas of one OpenAPI document, which refer to each other by name."""

    def __init__(self, schemas: Object, *, is_recursive: bool, max_depth: int = 0) -> None:
        self._schemas = schemas
        self._is_recursive = is_recursive
        self._max_depth = max_depth  # 0: no limit.

    def text(self, schema: Object, path: Sequence[str]) -> str:
        """The documentation of the field at `path` and of its subfields."""
        for name in path:
            inside = self._holder(schema).get("properties", {})
            if name not in inside:
                raise KubectlError(f"field {quoted(path[-1])} does not exist")
            schema = inside[name]
        head = ""
        if path:
            words = "".join(f"\n    {word}" for word in _enum(schema))
            head = f"FIELD: {path[-1]} <{self._type(schema)}>\n{words and 'ENUM:'}{words}\n\n"
        about = "".join(f"{part['description']}\n" for part in self._parts(schema) if part.get("description"))
        fields = "".join(self._fields(schema, ()))
        return f"{head}DESCRIPTION:\n{_block(about or '<empty>')}\n" + (f"FIELDS:\n{fields}" if fields else "")

    def _parts(self, schema: Object) -> Iterator[Object]:
        """A schema, and the schemas that it references or has as list items or map values."""
        schema = self._schemas[schema["$ref"].rpartition("/")[2]] if "$ref" in schema else schema
        yield schema
        for inner in (*schema.get("allOf", ()), schema.get("items"), schema.get("additionalProperties")):
            if isinstance(inner, dict):
                yield from self._parts(inner)

    def _holder(self, schema: Object) -> Object:
        return next((part for part in self._parts(schema) if "properties" in part), {})

    def _fields(self, schema: Object, above: tuple[Object, ...]) -> Iterator[str]:
        holder = self._holder(schema)
        indent = "  " * (len(above) + 1)
        if any(holder is each for each in above):  # JSONSchemaProps is recursive.
            return
        if self._max_depth and len(above) >= self._max_depth:
            return
        for name, field in sorted(holder.get("properties", {}).items()):
            yield f"{indent}{name}\t<{self._type(field)}>{' -required-' * (name in holder.get('required', ()))}\n"
            if words := _enum(field):
                yield f"{indent}enum: {', '.join(words[:ENUM_SHOWN])}{', ....' * (len(words) > ENUM_SHOWN)}\n"
            if self._is_recursive:
                yield from self._fields(field, (*above, holder))
            else:
                yield f"{_block(field.get('description') or '<no description>')}\n\n"

    def _type(self, schema: Object) -> str:
        for key, before in (("items", "[]"), ("additionalProperties", "map[string]")):
            if schema.get(key) and isinstance(schema[key], dict):
                return before + self._type(schema[key])
        if len(schema.get("allOf", ())) == 1 and "properties" not in schema:
            return self._type(schema["allOf"][0])
        kind: str = next(self._parts(schema)).get("type", "object")
        return kind if kind != "object" else schema.get("$ref", "Object").rpartition(".")[2]


def _enum(schema: Object) -> list[str]:
    return [go_text(word) or '""' for word in schema.get("enum", ())]


def _block(text: str) -> str:
    return "\n".join(f"    {line}" for paragraph in text.split("\n") for line in _wrapped(paragraph))


def _wrapped(paragraph: str) -> Iterator[str]:
    """Wraps a text at spaces and otherwise preserves them. Only trailing spaces may overflow, and are dropped."""
    line = ""
    for blanks, word in re.findall(r"(\s*)(\S*)", paragraph, re.ASCII):
        # Only the first WIDTH - 1 characters of a very long word count when deciding whether to start a new line.
        if word and len(line + blanks + word[: WIDTH - 1]) > WIDTH:
            yield line
            line = word
        elif word or len(line + blanks) <= WIDTH:
            line += blanks + word
    yield line
