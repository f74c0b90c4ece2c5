"""Parses query strings into `Options`, DeleteOptions, PodLogOptions and PodExecOptions.

Invalid values are rejected with the real server's messages. Unlike upstream, this happens before authorization and
also for an integer that the verb does not use. An empty integer counts as absent.

Upstream: k8s.io/apimachinery/pkg/apis/meta/v1 and its validation, and the url.Values conversions in pkg/apis/core/v1.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.api.errors import BadRequestError, FieldError, invalid
from kubesim.api.resources import Resource
from kubesim.api.validation.field import forbidden, not_supported, required
from kubesim.api.wire import APPLY_PATCH, Options
from kubesim.apiserver.http.paths import flag
from kubesim.apiserver.managed_fields.entries import validate_field_manager
from kubesim.sim.clock import parse_timestamp_ns

ALL = "All"
FIELD_VALIDATIONS = ("", "Ignore", "Strict", "Warn")
INTEGER = re.compile(r"[+-]?[0-9]+")
DIGITS_MAX = 20
OPTIONS_KINDS = {"create": "CreateOptions", "update": "UpdateOptions", "patch": "PatchOptions"}

Query = Mapping[str, Sequence[str]]


def parse_options(verb: str, query: Query, patch_type: str = "") -> Options:
    """The options of a request."""
    dry_run = query.get("dryRun") or ()
    if verb in OPTIONS_KINDS:
        problems = _patch_problems(query, patch_type) if verb == "patch" else []
        problems += validate_field_manager(_first_value(query, "fieldManager"))
        _validate_options(verb, problems, dry_run, _first_value(query, "fieldValidation"))
    elif verb in ("delete", "deletecollection"):
        _validate_options(verb, [], dry_run, "")
    elif verb == "get" and is_set(query, "export"):
        raise BadRequestError("the export parameter, deprecated since v1.14, is no longer supported")
    return Options(
        label_selector=_first_value(query, "labelSelector"),
        metric_label_selector=_first_value(query, "metricLabelSelector"),
        field_selector=_first_value(query, "fieldSelector"),
        limit=max(parse_integer(query, "limit") or 0, 0),
        continue_=_first_value(query, "continue"),
        resource_version=_first_value(query, "resourceVersion"),
        resource_version_match=_first_value(query, "resourceVersionMatch"),
        timeout_seconds=parse_integer(query, "timeoutSeconds"),
        allow_watch_bookmarks=is_set(query, "allowWatchBookmarks"),
        send_initial_events=is_set(query, "sendInitialEvents") if "sendInitialEvents" in query else None,
        dry_run=ALL in dry_run,
        field_manager=_first_value(query, "fieldManager"),
        field_validation=_first_value(query, "fieldValidation"),
        force=is_set(query, "force"),
        over_http=True,
    )


def delete_options(query: Query) -> dict[str, Any]:
    """Parses DeleteOptions from the query, for a delete without a body."""
    options: dict[str, Any] = {}
    if (grace := parse_integer(query, "gracePeriodSeconds")) is not None:
        options["gracePeriodSeconds"] = grace
    if policy := _first_value(query, "propagationPolicy"):
        options["propagationPolicy"] = policy
    if "orphanDependents" in query:
        options["orphanDependents"] = is_set(query, "orphanDependents")
    if dry_run := query.get("dryRun"):
        options["dryRun"] = list(dry_run)
    if preconditions := {name: _first_value(query, name) for name in ("uid", "resourceVersion") if name in query}:
        options["preconditions"] = preconditions
    return options


def include_object(query: Query) -> str:
    """What each row of a Table contains besides its cells."""
    value = _first_value(query, "includeObject") or "Metadata"
    if value not in ("Metadata", "Object", "None"):
        raise BadRequestError(
            f'Unable to convert to Table as requested: includeObject: Invalid value: "{value}": '
            "must be 'Metadata', 'Object', 'None', or empty"
        )
    return value


def _patch_problems(query: Query, patch_type: str) -> list[FieldError]:
    """`force` is allowed only for apply, and apply requires `fieldManager`."""
    if patch_type != APPLY_PATCH:
        message = "may not be specified for non-apply patch"
        return [forbidden("force", message)] if "force" in query else []
    return [] if _first_value(query, "fieldManager") else [required("fieldManager", "is required for apply patch")]


def _validate_options(verb: str, problems: list[FieldError], dry_run: Sequence[str], field_validation: str) -> None:
    kind = OPTIONS_KINDS.get(verb, "DeleteOptions")
    if any(value != ALL for value in dry_run):
        problems.append(not_supported("dryRun", list(dry_run), (ALL,)))
    if field_validation not in FIELD_VALIDATIONS:
        problems.append(not_supported("fieldValidation", field_validation, FIELD_VALIDATIONS))
    if problems:
        raise invalid(Resource("meta.k8s.io", "v1", kind, ""), "", problems)


def _first_value(query: Query, name: str) -> str:
    values = query.get(name)
    return values[0] if values else ""


def parse_integer(query: Query, name: str) -> int | None:
    """Parses a 64-bit integer parameter. Returns None if it is absent."""
    text = _first_value(query, name)
    if not text:
        return None
    if INTEGER.fullmatch(text) is None:
        raise BadRequestError(f'strconv.ParseInt: parsing "{text}": invalid syntax')
    if len(text) > DIGITS_MAX or abs(int(text)) >= 1 << 63:
        raise BadRequestError(f'strconv.ParseInt: parsing "{text}": value out of range')
    return int(text)


def is_set(query: Query, name: str) -> bool:
    """A boolean parameter is true if it is present, unless its value is 0 or false."""
    return name in query and flag(_first_value(query, name))


LOG_FLAGS = ("follow", "previous", "timestamps", "insecureSkipTLSVerifyBackend")
LOG_NUMBERS = ("sinceSeconds", "tailLines", "limitBytes")
EXEC_FLAGS = ("stdin", "stdout", "stderr", "tty")


def log_options(query: Query) -> dict[str, Any]:
    """PodLogOptions."""
    options: dict[str, Any] = {name: True for name in LOG_FLAGS if is_set(query, name)}
    for name in LOG_NUMBERS:
        if (value := parse_integer(query, name)) is not None:
            options[name] = value
    for name in ("container", "stream"):
        if text := _first_value(query, name):
            options[name] = text
    if text := _first_value(query, "sinceTime"):
        try:
            parse_timestamp_ns(text)
        except ValueError:
            message = f'parsing time "{text}" as "2006-01-02T15:04:05Z07:00": cannot parse "{text}" as "2006"'
            raise BadRequestError(message) from None
        options["sinceTime"] = text
    return options


def exec_options(query: Query) -> dict[str, Any]:
    """PodExecOptions, and PodAttachOptions, which have no command."""
    options: dict[str, Any] = {name: True for name in EXEC_FLAGS if is_set(query, name)}
    if text := _first_value(query, "container"):
        options["container"] = text
    if command := query.get("command"):
        options["command"] = list(command)
    return options
