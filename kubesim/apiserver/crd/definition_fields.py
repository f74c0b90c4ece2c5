"""Validation of a CRD's subresources, printer columns, selectable fields and conversion. Pure.

Upstream: pkg/apis/apiextensions/validation in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Sequence

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_1035_label
from kubesim.apiserver.crd.cel_rules import valid_field_path
from kubesim.apiserver.crd.structural import too_many
from kubesim.apiserver.kinds.admissionregistration.webhook_configuration import validate_client_config

COLUMN_TYPES = ("boolean", "date", "integer", "number", "string")
COLUMN_FORMATS = ("byte", "date", "date-time", "double", "float", "int32", "int64", "password")
SELECTABLE_TYPES = ("string", "boolean", "integer")
SELECTABLE_FIELDS_MAX = 8
WARNING_LENGTH_MAX = 256
STRATEGIES = ("None", "Webhook")
REVIEW_VERSIONS = ("v1", "v1beta1")
SIMPLE_PATH = "must be a simple json path starting with ."


def validate_deprecation_warning(version: Object, path: str) -> list[FieldError]:
    """Validates the warning for a deprecated version."""
    message = version.get("deprecationWarning")
    if message is None:
        return []
    if not version.get("deprecated"):
        return [invalid(path, message, "can only be set for deprecated versions")]
    problems = []
    if len(message.encode()) > WARNING_LENGTH_MAX:
        problems.append(invalid(path, message, f"must be <= {WARNING_LENGTH_MAX} characters long"))
    if not message:
        problems.append(invalid(path, message, "must not be an empty string"))
    for index, letter in enumerate(message):
        if not letter.isprintable():
            text = f"must only contain printable UTF-8 characters; non-printable character found at index {index}"
            problems.append(invalid(path, message, text))
            break
    return problems


def validate_subresources(subresources: Object | None, path: str) -> list[FieldError]:
    """Validates subresources, such as the paths of `scale`."""
    scale = (subresources or {}).get("scale")
    if scale is None:
        return []
    problems = []
    for name, root in (("specReplicasPath", ".spec."), ("statusReplicasPath", ".status.")):
        where = scale.get(name) or ""
        field = f"{path}.scale.{name}"
        if not where:
            problems.append(required(field))
        elif not where.startswith("."):
            problems.append(invalid(field, where, SIMPLE_PATH))
        elif not where.startswith(root):
            problems.append(invalid(field, where, f"should be a json path under {root[:-1]}"))
    if selector := scale.get("labelSelectorPath"):
        field = f"{path}.scale.labelSelectorPath"
        if not selector.startswith("."):
            problems.append(invalid(field, selector, SIMPLE_PATH))
        elif not selector.startswith((".spec.", ".status.")):
            problems.append(invalid(field, selector, "should be a json path under either .spec or .status"))
    return problems


def validate_columns(columns: Sequence[Object], path: str) -> list[FieldError]:
    """Validates the columns for `kubectl get`."""
    problems = []
    types, formats = (f"must be one of {','.join(message)}" for message in (COLUMN_TYPES, COLUMN_FORMATS))
    for index, column in enumerate(columns):
        field = f"{path}[{index}]"
        if not column.get("name"):
            problems.append(required(f"{field}.name"))
        if not column.get("type"):
            problems.append(required(f"{field}.type", types))
        elif column["type"] not in COLUMN_TYPES:
            problems.append(invalid(f"{field}.type", column["type"], types))
        if column.get("format") and column["format"] not in COLUMN_FORMATS:
            problems.append(invalid(f"{field}.format", column["format"], formats))
        where = column.get("jsonPath")
        if not where:
            problems.append(required(f"{field}.JSONPath"))
        elif not where.startswith("."):
            problems.append(invalid(f"{field}.JSONPath", where, SIMPLE_PATH))
    return problems


def validate_selectable_fields(fields: Sequence[Object], schema: Object, path: str) -> list[FieldError]:
    """Validates selectable fields, which must be simple paths to scalars."""
    problems: list[FieldError] = []
    seen: set[str] = set()
    for index, entry in enumerate(fields):
        where = entry.get("jsonPath") or ""
        field = f"{path}[{index}].jsonPath"
        if not where:
            problems.append(required(field))
            continue
        try:
            _, found = valid_field_path(where, schema, allows_brackets=False)
        except ValueError as error:
            problems.append(invalid(field, where, f"is an invalid path: {error}"))
            continue
        if where.split(".")[1] == "metadata":
            problems.append(invalid(field, where, "must not point to fields in metadata"))
        if found.get("type") not in SELECTABLE_TYPES:
            message = (
                "must point to a field of type string, boolean or integer. Enum string fields and strings with formats "
                "are allowed."
            )
            problems.append(invalid(field, where, message))
        if where in seen:
            problems.append(duplicate(field, where))
        seen.add(where)
    if len(seen) > SELECTABLE_FIELDS_MAX:
        problems.append(too_many(path, len(seen), SELECTABLE_FIELDS_MAX))
    return problems


def validate_conversion(conversion: Object | None, path: str) -> list[FieldError]:
    """Validates the conversion between versions."""
    if conversion is None:
        return []
    strategy = conversion.get("strategy") or ""
    webhook = conversion.get("webhook") or {}
    problems = []
    if not strategy:
        problems.append(required(f"{path}.strategy"))
    elif strategy not in STRATEGIES:
        problems.append(not_supported(f"{path}.strategy", strategy, STRATEGIES))
    config = webhook.get("clientConfig")
    versions = webhook.get("conversionReviewVersions") or []
    client = f"{path}.webhookClientConfig"
    if strategy != "Webhook":
        message = "should not be set when strategy is not set to Webhook"
        problems += [forbidden(client, message)] if config is not None else []
        problems += [forbidden(f"{path}.conversionReviewVersions", message)] if versions else []
        return problems
    if config is None:
        problems.append(required(client, "required when strategy is set to Webhook"))
    else:
        problems += validate_client_config(config, client)
    return problems + _validate_review_versions(versions, f"{path}.conversionReviewVersions")


def _validate_review_versions(versions: Sequence[str], path: str) -> list[FieldError]:
    if not versions:
        return [required(path)]
    problems = []
    for index, version in enumerate(versions):
        if version in versions[:index]:
            problems.append(invalid(f"{path}[{index}]", version, "duplicate version"))
        else:
            problems += [invalid(f"{path}[{index}]", version, message) for message in dns_1035_label(version)]
    if not any(version in REVIEW_VERSIONS for version in versions):
        problems.append(invalid(path, list(versions), f"must include at least one of {', '.join(REVIEW_VERSIONS)}"))
    return problems
