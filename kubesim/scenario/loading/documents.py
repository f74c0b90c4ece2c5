"""Reads the YAML document of a scenario, an exercise or a course, without importing the simulator."""

from collections.abc import Callable
from pathlib import Path

import yaml

from kubesim.kubectl.manifests import Manifest, ManifestError, compose, read_text
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.quoting import explain_syntax_error, truncated_sentences

KIND_FIELDS = {"experiment": "experiment", "drill": "levels"}  # The field of `spec` that makes a scenario one.


def read_document(
    path: Path, what: str, fields: str = "apiVersion and kind", *, warn: Callable[[str], None] | None = None
) -> Manifest:
    """Reads a file's single YAML document with its line numbers. `what` and `fields` describe it in errors.

    `warn` is called for each sentence whose end YAML reads as a comment.
    """
    text = ""
    try:
        text = read_text(path)
        nodes, contents = compose(text, str(path))
    except ManifestError as error:
        raise ScenarioError(explain_syntax_error(text, str(path), str(error))) from None
    if len(contents) != 1 or not isinstance(contents[0], dict) or not isinstance(nodes[0], yaml.MappingNode):
        one = f"an {what}" if what[0] in "aeiou" else f"a {what}"
        raise ScenarioError(f"{path}: {one} file must contain one YAML document, a mapping with {fields}")
    document = Manifest(contents[0], str(path), nodes[0])
    if warn is not None:
        for warning in truncated_sentences(text, document):
            warn(warning)
    return document


def kind_of_file(path: Path) -> str:
    """Whether a scenario file is a `lesson`, an `experiment` or a `drill`. Raises ScenarioError if it is not YAML."""
    spec = read_document(path, "scenario").object.get("spec")
    fields = spec if isinstance(spec, dict) else {}
    return next((kind for kind, field in KIND_FIELDS.items() if field in fields), "lesson")
