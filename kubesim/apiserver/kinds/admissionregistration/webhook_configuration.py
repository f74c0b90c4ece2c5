"""ValidatingWebhookConfigurations and MutatingWebhookConfigurations: which webhook is called for which requests.

Upstream: pkg/apis/admissionregistration/{v1/defaults.go,validation}, k8s.io/apiserver/pkg/util/webhook/validation.go.
"""

import re
from collections.abc import Sequence
from typing import Any
from urllib.parse import urlsplit

from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_1035_label, dns_subdomain
from kubesim.apiserver.defaulting import add_missing_fields, fill_unset, map_field, map_field_items
from kubesim.apiserver.kinds.admissionregistration.rules import (
    ANY,
    FAILURE_POLICIES,
    MATCH_POLICIES,
    Problems,
    RegistrationStrategy,
    default_rule,
    validate_match_conditions,
    validate_rule,
)
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.validation.selectors import validate_label_selector

TIMEOUT_SECONDS = 10
HTTPS = 443
SIDE_EFFECTS = ("None", "NoneOnDryRun")
REINVOCATIONS = ("IfNeeded", "Never")
VERSIONS = ("v1", "v1beta1")
SEGMENTS_MIN = 3
TIMEOUT_MIN = 1
TIMEOUT_MAX = 30
PORT_MAX = 65535
EXCLUDED = "is excluded from admission webhooks; this rule will have no effect"
EXCLUDED_RESOURCES = (
    "selfsubjectreviews.authentication.k8s.io",
    "tokenreviews.authentication.k8s.io",
    "localsubjectaccessreviews.authorization.k8s.io",
    "selfsubjectaccessreviews.authorization.k8s.io",
    "selfsubjectrulesreviews.authorization.k8s.io",
    "subjectaccessreviews.authorization.k8s.io",
)
FORM = "; desired format: https://host[/path]"


def default_webhook_configuration(obj: Object) -> Object:
    """Sets the defaults of a ValidatingWebhookConfiguration or MutatingWebhookConfiguration."""
    more = {"reinvocationPolicy": "Never"} if obj.get("kind") == "MutatingWebhookConfiguration" else {}
    defaults = {
        "failurePolicy": "Fail",
        "matchPolicy": "Equivalent",
        "namespaceSelector": {},
        "objectSelector": {},
        "timeoutSeconds": TIMEOUT_SECONDS,
        **more,
    }

    def webhook(part: Object) -> Object:
        part = map_field_items(fill_unset(part, defaults), "rules", default_rule)
        return map_field(part, "clientConfig", lambda config: map_field(config, "service", _default_service))

    return map_field_items(obj, "webhooks", webhook)


def _default_service(service: Object) -> Object:
    return add_missing_fields(service, {"port": HTTPS})


class WebhookConfigurationStrategy(RegistrationStrategy):
    """The strategy for both kinds of webhook configuration."""

    def validate(self, obj: Object) -> Problems:
        """Validates each webhook. Names must be unique."""
        problems: Problems = []
        seen: set[str] = set()
        for index, hook in enumerate(obj.get("webhooks") or ()):
            path = f"webhooks[{index}]"
            problems += self._validate_webhook(hook, path)
            problems += _validate_admission_review_versions(
                hook.get("admissionReviewVersions") or [], f"{path}.admissionReviewVersions"
            )
            name = hook.get("name") or ""
            if name and name in seen:
                problems.append(duplicate(f"{path}.name", name))
            seen.add(name)
        return problems

    def validate_update(self, obj: Object, old: Object) -> Problems:
        """Validates the webhooks only if they changed."""
        return [] if obj.get("webhooks") == old.get("webhooks") else self.validate(obj)

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about the rules that name a review API, for which no webhook is called."""
        return [
            f"webhooks[{index}].rules[{number}]: {resource} {EXCLUDED}"
            for index, hook in enumerate(obj.get("webhooks") or ())
            for number, rule in enumerate(hook.get("rules") or ())
            for resource in _excluded_resources_named_by_rule(rule)
        ]

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Whether the webhooks changed. This kind has no spec."""
        return bool(obj.get("webhooks") != old.get("webhooks"))

    def _validate_webhook(self, hook: Object, path: str) -> Problems:
        problems = _validate_name(hook.get("name") or "", f"{path}.name")
        for index, rule in enumerate(hook.get("rules") or ()):
            problems += validate_rule(rule, f"{path}.rules[{index}]")
        problems += _validate_choice(hook, "failurePolicy", FAILURE_POLICIES, path)
        problems += _validate_choice(hook, "matchPolicy", MATCH_POLICIES, path)
        effects = hook.get("sideEffects")
        if effects is None:
            problems.append(required(f"{path}.sideEffects", f"must specify one of {', '.join(SIDE_EFFECTS)}"))
        elif effects not in SIDE_EFFECTS:
            problems.append(not_supported(f"{path}.sideEffects", effects, SIDE_EFFECTS))
        seconds = hook.get("timeoutSeconds")
        if seconds is not None and not TIMEOUT_MIN <= seconds <= TIMEOUT_MAX:
            message = "the timeout value must be between 1 and 30 seconds"
            problems.append(invalid(f"{path}.timeoutSeconds", seconds, message))
        for name in ("namespaceSelector", "objectSelector"):
            problems += validate_label_selector(hook.get(name) or {}, f"{path}.{name}")
        problems += _validate_choice(hook, "reinvocationPolicy", REINVOCATIONS, path)
        problems += validate_client_config(hook.get("clientConfig") or {}, f"{path}.clientConfig")
        conditions = hook.get("matchConditions")
        return problems + validate_match_conditions(conditions, f"{path}.matchConditions", has_params=False)


def _validate_choice(hook: Object, name: str, choices: Sequence[str], path: str) -> Problems:
    value = hook.get(name)
    return [] if value is None or value in choices else [not_supported(f"{path}.{name}", value, choices)]


def _excluded_resources_named_by_rule(rule: Object) -> list[str]:
    if ANY in rule["resources"]:
        return []
    named = dict.fromkeys(f"{resource}.{group}" for group in rule["apiGroups"] for resource in rule["resources"])
    return [resource for resource in named if resource in EXCLUDED_RESOURCES]


def _validate_name(name: str, path: str) -> Problems:
    if not name:
        return [required(path)]
    problems = dns_subdomain(name)
    if problems:
        return [invalid(path, name, ",".join(problems))]
    if len(name.split(".")) < SEGMENTS_MIN:
        return [invalid(path, name, "should be a domain with at least three segments separated by dots")]
    return []


def _validate_admission_review_versions(versions: Sequence[str], path: str) -> Problems:
    if not versions:
        return [required(path, f"must specify one of {', '.join(VERSIONS)}")]
    problems = []
    for index, version in enumerate(versions):
        here = f"{path}[{index}]"
        if version in versions[:index]:
            problems.append(invalid(here, version, "duplicate version"))
        else:
            problems += [invalid(here, version, message) for message in dns_1035_label(version)]
    if not any(version in VERSIONS for version in versions):
        problems.append(invalid(path, versions, f"must include at least one of {', '.join(VERSIONS)}"))
    return problems


def validate_client_config(config: Object, path: str) -> Problems:
    """Validates the URL or the Service of a webhook."""
    url = config.get("url")
    service = config.get("service")
    if (url is None) == (service is None):
        return [required(path, "exactly one of url or service is required")]
    return _validate_url(url, f"{path}.url") if url is not None else _validate_service(service or {}, f"{path}.service")


def _validate_url(url: str, path: str) -> Problems:
    try:
        parts = urlsplit(url)
        _check_host(parts.netloc.rpartition("@")[2])
    except ValueError as error:
        return [required(path, f'url must be a valid URL: parse "{url}": {error}{FORM}')]
    problems = []
    if parts.scheme != "https":
        problems.append(invalid(path, parts.scheme, f"'https' is the only allowed URL scheme{FORM}"))
    if not parts.netloc:
        problems.append(invalid(path, "", f"host must be specified{FORM}"))
    if "@" in parts.netloc:
        user = parts.netloc.rpartition("@")[0]
        problems.append(invalid(path, user, "user information is not permitted in the URL"))
    if parts.fragment:
        problems.append(invalid(path, parts.fragment, "fragments are not permitted in the URL"))
    if parts.query:
        problems.append(invalid(path, parts.query, "query parameters are not permitted in the URL"))
    return problems


def _check_host(host: str) -> None:
    """Raises ValueError for a host or port that Python's URL parser accepts and Go's does not."""
    _, colon, port = host.rpartition("]")[2].rpartition(":")
    if colon and port and not port.isdigit():
        raise ValueError(f'invalid port ":{port}" after host')
    if found := re.search("[ {}|^`]", host):
        raise ValueError(f'invalid character "{found[0]}" in host name')


def _validate_service(service: Object, path: str) -> Problems:
    problems = []
    # Upstream swaps the two fields, so each error names the other one.
    if not service.get("namespace"):
        problems.append(required(f"{path}.name"))
    if not service.get("name"):
        problems.append(required(f"{path}.namespace"))
    port = service.get("port", 443)
    if not 1 <= port <= PORT_MAX:
        message = f"port is not valid: must be between 1 and {PORT_MAX}, inclusive"
        problems.append(invalid(f"{path}.port", port, message))
    return problems + _validate_path(service.get("path"), f"{path}.path")


def _validate_path(path: str | None, field: str) -> Problems:
    if path is None or path in ("/", ""):
        return []
    if path == "//":
        return [invalid(field, path, "segment[0] may not be empty")]
    problems = [] if path.startswith("/") else [invalid(field, path, "must start with a '/'")]
    steps = path[1:].removesuffix("/").split("/")
    for index, step in enumerate(steps):
        if not step:
            problems.append(invalid(field, path, f"segment[{index}] may not be empty"))
        else:
            problems += [invalid(field, path, f"segment[{index}]: {message}") for message in dns_subdomain(step)]
    return problems


def _cells(configuration: Object, _now: Moment) -> list[Any]:
    return [len(configuration.get("webhooks") or ())]


WEBHOOK_CONFIGURATION = Kind(
    default_webhook_configuration,
    WebhookConfigurationStrategy,
    Printer((NAME, Column("Webhooks", "integer"), AGE), _cells),
)
