"""Custom output: -o jsonpath, -o go-template and --sort-by.

Upstream: k8s.io/cli-runtime/pkg/printers/{jsonpath,template}.go, k8s.io/kubectl/pkg/cmd/get/sorter.go.
"""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from kubesim.api import jsonpath, quantity
from kubesim.api.go_text import GO_TYPES, go_text
from kubesim.api.jsonpath import JsonPathError
from kubesim.api.stored import Object
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.session import Session

DEBUGGING = (
    "Error executing template: {}. Printing more information for debugging the template:\n\ttemplate was:\n\t\t{}\n"
)


def json_path_printer(session: Session, text: str, *, as_json: bool) -> Callable[[Object], None]:
    """Prints objects through a JSONPath template."""
    try:
        actions = jsonpath.parse(text)
    except JsonPathError as error:
        raise KubectlError(f"error parsing jsonpath {text}, {error}") from None
    is_strict = not session.command.switch("allow-missing-template-keys")

    def words(values: list[Any]) -> str:
        if as_json:
            return to_json(values, indent=4) + "\n"
        return " ".join(value if isinstance(value, str) else to_json(value) for value in values)

    def print_object(obj: Object) -> None:
        try:
            session.out("".join(map(words, jsonpath.results(actions, obj, is_strict=is_strict))))
        except JsonPathError as error:
            given = f"\tobject given to jsonpath engine was:\n\t\t{_go_source(obj)}\n\n\n"
            raise KubectlError(
                f"error executing jsonpath {quoted(text)}: {DEBUGGING.format(error, text)}{given}"
            ) from None

    return print_object


def _go_source(value: Any) -> str:
    """Formats a value like Go's `%#v`."""
    if isinstance(value, dict):
        return f"{GO_TYPES[dict]}{{{', '.join(f'{quoted(key)}:{_go_source(value[key])}' for key in sorted(value))}}}"
    if isinstance(value, list):
        return f"{GO_TYPES[list]}{{{', '.join(map(_go_source, value))}}}"
    return "interface {}(nil)" if value is None else quoted(value)


def go_template_printer(session: Session, text: str) -> Callable[[Object], None]:
    """Prints objects through a Go template."""
    from kubesim.kubectl.go_template import Template, TemplateError

    try:
        template = Template(text, is_strict=not session.command.switch("allow-missing-template-keys"))
    except TemplateError as error:
        raise KubectlError(f"error parsing template {text}, {error}") from None

    def print_object(obj: Object) -> None:
        try:
            template.execute(obj, session.out)
        except TemplateError as error:
            session.out(f"{DEBUGGING.format(error, text)}\traw data was:\n\t\t{to_json(obj)}\n")
            session.out(f"\tobject given to template engine was:\n\t\t{go_text(obj)}\n\n")
            raise KubectlError(f"error executing template {quoted(text)}: {error}") from None

    return print_object


def relaxed(path: str) -> str:
    """`{.metadata.name}`, from a path that may lack its braces and its first dot."""
    found = re.fullmatch(r"\{\.?([^{}]+)\}|\.?([^{}]+)", path)
    if found is None:
        raise KubectlError(
            "unexpected path string, expected a 'name1.name2' or '.name1.name2' or '{name1.name2}' or '{.name1.name2}'"
        )
    return f"{{.{found[1] or found[2]}}}"


def values_at(obj: Object, path: str) -> list[Any]:
    """The values that a JSONPath from the command line selects."""
    try:
        return jsonpath.find(obj, path)
    except JsonPathError as error:
        raise KubectlError(str(error)) from None


def sort_order(objects: Sequence[Object], path: str) -> list[int]:
    """The indexes of the objects, sorted by a field. Objects without the field come first."""
    path = relaxed(path)
    found = [values_at(obj, path)[:1] for obj in objects]
    if objects and not any(found):
        raise KubectlError(f"couldn't find any field with path {quoted(path)} in the list of objects")
    if len(objects) == 1:  # Nothing is compared, so the field may have any type.
        return [0]
    return sorted(range(len(objects)), key=lambda at: [_rank(value) for value in found[at] if value is not None])


def _rank(value: Any) -> tuple[int, Any]:
    """Numbers and quantities sort by size, and before other texts."""
    if isinstance(value, bool | dict | list):
        raise KubectlError(f"unsortable type: {GO_TYPES[type(value)]}")
    with suppress(ValueError):
        if str(value).lstrip("+-.")[:1].isdecimal():
            return 0, quantity.milli(value)
    return 1, str(value)
