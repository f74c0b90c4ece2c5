"""`kubesim schema`: JSON schemas of the files that users write, for completion and validation in an editor.

They are generated from the models that load the files. The models only know parsed values, such as seconds, so this
module adds the accepted input formats and the short forms that are expanded before validation.
"""

import json
import re
from typing import Any

import click

Schema = dict[str, Any]
KINDS = ("scenario", "exercise", "course", "behavior")
DRAFT = "http://json-schema.org/draft-07/schema#"  # The draft that all editors support.
PARAMETER = {"type": "string", "pattern": r"\$\{\w+\}"}
MANUAL_LINK = re.compile(r"\[([^][]+)\]\((?:\.\./)?([\w-]+)\.md(#[\w-]+)?\)")  # In a description.
OR_ITS_TEXT = {"type": ["object", "string", "number", "boolean"]}  # A question or a choice.


@click.command(short_help="Print a JSON schema for your editor.")
@click.argument("kind", type=click.Choice(KINDS))
def schema(kind: str) -> None:
    """Print the JSON schema of scenario.yaml, exercise.yaml, course.yaml, or of the annotation kubesim.dev/behavior.

    An editor with the YAML language server uses it for a file whose first line is
    `# yaml-language-server: $schema=FILE`. `kubesim new` writes both.

    \b
    Example:
      kubesim schema scenario > .scenario.schema.json
    """
    click.echo(schema_text(kind), nl=False)


def with_schema(kind: str, text: str) -> dict[str, str]:
    """The new YAML file, with a schema comment for editors, and the schema file that it refers to, by name."""
    name = f".{kind}.schema.json"
    return {f"{kind}.yaml": f"# yaml-language-server: $schema=./{name}\n{text}", name: schema_text(kind)}


def schema_text(kind: str) -> str:
    """The schema of one of KINDS."""
    import msgspec

    from kubesim.containers.behaviour import Behaviour
    from kubesim.lessons.course import Course
    from kubesim.lessons.exercise.schema import ExerciseFile
    from kubesim.scenario.experiment.settings import Setting
    from kubesim.scenario.spec.containers import ContainerBehavior

    if kind == "course":
        found = _as_written(Course)
    elif kind == "behavior":  # One for all containers, or one for each.
        forms, parts = msgspec.json.schema_components((Behaviour, dict[str, Behaviour]))
        documented = _as_written(ContainerBehavior)
        parts |= documented.pop("$defs") | {"ContainerBehavior": documented}
        one = {"$ref": "#/$defs/ContainerBehavior"}
        found = {"anyOf": [*forms, one, {"type": "object", "additionalProperties": one}], "$defs": parts}
    else:
        found = _with_short_forms(_scenario_as_written() if kind == "scenario" else _as_written(ExerciseFile))
    if kind == "scenario":  # The short form allows any value.
        parameters = found["$defs"]["Spec"]["properties"]["parameters"]["anyOf"][0]
        parameters["additionalProperties"] = {"anyOf": [_as_written(Setting), {}]}
    text = json.dumps({"$schema": DRAFT, **found}, indent=1)
    return MANUAL_LINK.sub(r"\1 (`kubesim manual \2\3`)", text) + "\n"


def _scenario_as_written() -> Schema:
    """Includes `spec.experiment`, which the loader validates separately."""
    from kubesim.scenario.experiment.schema import Experiment
    from kubesim.scenario.spec.schema import Scenario

    whole = _as_written(Scenario)
    experiment = _as_written(Experiment)
    whole["$defs"] |= experiment.pop("$defs") | {"Experiment": experiment}
    whole["$defs"]["Spec"]["properties"]["experiment"] = {"$ref": "#/$defs/Experiment"}
    return whole


def _as_written(model: Any) -> Schema:
    from pydantic.json_schema import GenerateJsonSchema

    from kubesim.api.durations import DURATION, parse_duration
    from kubesim.scenario.spec.schema import SHARE, parse_share
    from kubesim.scenario.spec.values import as_list

    class AsWritten(GenerateJsonSchema):
        def str_schema(self, schema: Any) -> Schema:
            also = {"type": ["string", "number"]} if self._config.coerce_numbers_to_str else {}
            return super().str_schema(schema) | also

        def function_before_schema(self, schema: Any) -> Schema:
            read = schema["function"]["function"]
            inner = super().function_before_schema(schema)
            if read is as_list:
                return {"anyOf": [inner, inner["items"]]}
            if read is parse_duration:
                return {"type": ["string", "number"], "pattern": f"^{DURATION.pattern}$", "minimum": 0}
            if read is parse_share:
                return {"type": "string", "pattern": f"^{SHARE}$"}
            return inner | OR_ITS_TEXT if "properties" in inner else inner

    found: Schema = model.model_json_schema(schema_generator=AsWritten)
    return found


def _with_short_forms(whole: Schema) -> Schema:
    """Adds the short forms: several faults in a step, loops, and `${NAME}` in place of any value."""
    parts = whole["$defs"]
    step = parts["Step"]["properties"]
    spec_schema = parts[whole["properties"]["spec"]["$ref"].rpartition("/")[2]]
    spec = spec_schema["properties"]
    if "levels" in spec:  # A drill whose levels are functions needs neither `until` nor `steps`.
        spec_schema["if"] = {"required": ["levels"], "properties": {"levels": {"items": {"required": ["function"]}}}}
        spec_schema["else"] = {"required": spec_schema["required"]}
        spec_schema["required"] = ["title"]
    step["fault"]["anyOf"].append({"type": "array", "items": step["fault"]["anyOf"][0]})
    step["forEach"] = {"type": "object", "description": "NAME: nodes, or NAME: a list. Repeats `steps` for each."}
    step["steps"] = {
        "type": "array",
        "items": {"$ref": "#/$defs/Step"},
        "description": "The steps that forEach repeats.",
    }
    spec["parameters"] = {"type": "object", "description": "Values for ${NAME}; --set NAME=… changes one."}
    for fields in (part.get("properties", {}) for part in parts.values()):
        for name, field in fields.items():
            told = {key: field.pop(key) for key in ("description", "default", "title") if key in field}
            fields[name] = {**told, "anyOf": [*(field["anyOf"] if list(field) == ["anyOf"] else [field]), PARAMETER]}
    return whole
