"""Validation messages for scenario files. They replace pydantic's, which change between its releases."""

import difflib
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, get_args

if TYPE_CHECKING:
    from pydantic import BaseModel, ValidationError
    from pydantic_core import ErrorDetails

    from kubesim.kubectl import Manifest

WORDS: Mapping[str, str] = {
    "bool_parsing": "expected true or false",
    "bool_type": "expected true or false",
    "dict_type": "expected a mapping",
    "extra_forbidden": "there is no such field",
    "finite_number": "expected a finite number",
    "float_parsing": "expected a number",
    "float_type": "expected a number",
    "greater_than": "expected more than {gt}",
    "greater_than_equal": "expected at least {ge}",
    "int_from_float": "expected a whole number",
    "int_parsing": "expected a whole number",
    "int_type": "expected a whole number",
    "less_than": "expected less than {lt}",
    "less_than_equal": "expected at most {le}",
    "list_type": "expected a list",
    "literal_error": "expected {expected}",
    "missing": "this field is required",
    "model_attributes_type": "expected a mapping",
    "model_type": "expected a mapping",
    "string_type": "expected text",
    "too_long": "expected at most {max_length}",
    "too_short": "expected at least {min_length}",
    "tuple_type": "expected a list",
}
ALIKE = 0.65  # Minimum similarity, from 0 to 1: `sya` is close to `say`, `colour` is not close to `cluster`.
LISTED_FIELDS_MAX = 15
WITHOUT_VALUE = ("extra_forbidden", "missing", "value_error")


def words_of(problem: ErrorDetails) -> str:
    """Describes one problem with the value that was found. A custom validator's message is kept."""
    kind = problem["type"]
    if kind in WORDS:
        words = WORDS[kind].format(**problem.get("ctx", {}))
    else:
        words = problem["msg"].removeprefix("Value error, ")
        words = words[:1].lower() + words[1:]
    found = problem.get("input")
    if isinstance(found, bool) and kind == "string_type":
        return f"{words}, but YAML reads yes, no, on, off, true and false as booleans; put the word in quotes"
    if isinstance(found, dict) and kind == "string_type":
        return f'{words}, found a mapping; put a text in quotes if it begins with {{ or contains ": "'
    if isinstance(found, list) and kind == "string_type":
        return f"{words}, found a list; put a text in quotes if it begins with ["
    if isinstance(found, str | int | float | bool) and kind not in WITHOUT_VALUE:
        words += f", found {found!r}"
    return words


def problems_of(error: ValidationError, document: Manifest, model: type[BaseModel], below: str = "") -> list[str]:
    """Lists all errors in a document in line order, each with its file, line and field.

    Of several errors for one value, only the deepest is kept: the others come from other branches of a union type.
    `below` is the path of the model in the document.
    """
    found = sorted(error.errors(), key=lambda each: each["type"] != "value_error")  # A validator knows the most.
    found.sort(key=lambda each: (document.line_of(field_of(each)), -len(each["loc"])))
    told: dict[str, str] = {}
    for problem in found:
        field = ".".join(filter(None, (below, field_of(problem))))
        if not any(known == field or known.startswith(f"{field}.") for known in told):
            near = ""
            if problem["type"] == "extra_forbidden":
                near = _split_sentence(problem) + _near(problem, model)
            where = document.locate(field)
            told[field] = f"{where}: {field or 'the document'}: {words_of(problem)}{near}"
    return list(told.values())


def field_of(problem: ErrorDetails) -> str:
    """The path of the invalid field, without the union branches that pydantic includes in its paths."""
    return ".".join(str(part) for part in problem["loc"] if not _is_branch(part))


def _is_branch(part: str | int) -> bool:
    return isinstance(part, str) and (part in ("int", "Check", "Count", "str", "float", "bool") or "[" in part)


def _near(problem: ErrorDetails, model: type[BaseModel]) -> str:
    """Suggests the known field that is most similar to an unknown one, or lists the fields if they are few."""
    *path, name = problem["loc"]
    models = [model]
    for part in path:
        fields = [field for each in models for key, field in _fields(each) if key == part]
        models = [inner for field in fields for inner in _models(field.annotation)] or models
    known = list(dict.fromkeys(key for each in models for key, _ in _fields(each)))
    if name == "ready" and {"get", "where"} <= set(known):  # Only an experiment's counts have this short form.
        return """; here, write where: {"status.conditions[Ready].status": "True"}"""
    if near := difflib.get_close_matches(str(name), known, 1, ALIKE):
        return f'; did you mean "{near[0]}"?'
    if 0 < len(known) <= LISTED_FIELDS_MAX and not _split_sentence(problem):
        return f"; valid fields: {', '.join(known)}"
    return ""


def _split_sentence(problem: ErrorDetails) -> str:
    """Suggests quotes if an unknown field looks like a part of a sentence."""
    name = str(problem["loc"][-1])
    if problem.get("input") is None:
        return "; inside { }, put a text in quotes if it has a comma"
    is_prose = " " in name or not name[:1].islower() or name in ("true", "false")
    return '; put a text in quotes if it contains ": "' if is_prose else ""


def _fields(model: type[BaseModel]) -> Iterator[tuple[str, Any]]:
    for name, field in model.model_fields.items():
        yield field.alias or name, field


def _models(annotation: Any) -> list[type[BaseModel]]:
    """The models inside a type such as `list[Step] | None`."""
    inner = [found for each in get_args(annotation) for found in _models(each)]
    return [annotation, *inner] if hasattr(annotation, "model_fields") else inner
