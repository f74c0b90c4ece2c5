"""Describes a traced request (`api_request`) as the stages of the API server, with the outcome of each."""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, Literal

import msgspec

from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX
from kubesim.apiserver.request_progress import Stage
from kubesim.phrases import join_names, pluralize

Fields = Mapping[str, Any]

CREDENTIALS = {
    "certificate": "by client certificate",
    "token": "by bearer token",
    "impersonation": "by impersonation",
}
AUTHORIZERS = {
    "system:masters": "The group system:masters may do everything, without RBAC",
    "Node": "The Node authorizer allows a kubelet to access its own Node and Pods",
}
READS = ("get", "list")


class StageView(msgspec.Struct, frozen=True, omit_defaults=True):
    """One stage of one request. A stage that did not run has none."""

    state: Literal["passed", "changed", "refused"] = "passed"
    brief: str = ""  # The plugin that refused the request.
    text: str = ""
    plugins: list[list[str]] = []  # Each plugin that did something: its name, and then what it did.


def stages_of(fields: Fields) -> dict[str, StageView]:
    """Returns the stages that a request has reached, by name."""
    stages = {
        Stage.AUTHENTICATION: _authentication(fields),
        Stage.AUTHORIZATION: _authorization(fields),
        Stage.MUTATING: _admission(fields, Stage.MUTATING),
        Stage.VALIDATION: StageView(text="The object is valid") if fields.get("validated") else None,
        Stage.VALIDATING: _admission(fields, Stage.VALIDATING),
        Stage.STORAGE: _storage(fields),
    }
    if "refused_at" in fields:
        stage = Stage(fields["refused_at"])
        before = stages.get(stage) or StageView()
        stages[stage] = StageView("refused", fields.get("plugin", ""), fields["message"], before.plugins)
    return {stage.value: view for stage, view in stages.items() if view is not None}


def status_of(fields: Fields) -> str:
    """Returns the status line, such as `403 Forbidden`."""
    code = fields["code"]
    phrase = next((status.phrase for status in HTTPStatus if status == code), "")
    return f"{code} {fields.get('reason') or phrase}".strip()


def _authentication(fields: Fields) -> StageView | None:
    if "user" not in fields:
        return None
    user: str = fields["user"]
    credential = fields.get("credential", "")
    how = CREDENTIALS.get(credential, "without credentials")
    if not user.startswith(SERVICE_ACCOUNT_PREFIX):
        groups = f", in {join_names(fields['groups'])}" if "groups" in fields else ""
        return StageView(text=f"{user}, {how}{groups}")
    account = f"ServiceAccount {user.removeprefix(SERVICE_ACCOUNT_PREFIX).replace(':', '/')}"
    # The built-in controllers use a certificate where real ones use a token, so their credential is not shown.
    return StageView(text=account if credential == "certificate" else f"{account}, {how}")


def _authorization(fields: Fields) -> StageView | None:
    if "allowed_by" not in fields:
        return None
    allowed_by: str = fields["allowed_by"]
    if allowed_by in AUTHORIZERS:
        return StageView(text=AUTHORIZERS[allowed_by])
    binding, _, role = allowed_by.replace('"', "").partition(" of ")
    if binding.startswith("RoleBinding"):
        binding = binding.rpartition("/")[0]  # Without its namespace, which is that of the request.
    has_same_name = binding.replace("Binding ", " ", 1) == role and "system:" in role
    return StageView(text=f"RBAC: {binding}" if has_same_name else f"RBAC: {binding} grants {role}")


def _admission(fields: Fields, stage: Stage) -> StageView | None:
    results: Mapping[str, list[str]] = fields.get(stage.value, {})
    if not results:
        return StageView(text="No plugin applies") if fields.get("validated") else None
    active = [[plugin, *done] for plugin, done in results.items() if done]
    idle = [plugin for plugin, done in results.items() if not done]
    if stage is Stage.MUTATING and fields.get("changed_by"):
        return StageView("changed", plugins=active)
    verdict = "No changes" if stage is Stage.MUTATING else "Allowed"
    return StageView(text=f"{verdict}: {', '.join(idle)}" if idle else "", plugins=active)


def _storage(fields: Fields) -> StageView | None:
    writes = [[f"revision {revision}", f"{operation} {key}"] for revision, operation, key in fields.get("writes", ())]
    if writes:
        return StageView(plugins=writes)
    if "refused_at" in fields:
        return None
    if fields["verb"] == "list":
        count = fields.get("items", 0)
        return StageView(text=f"Reads {pluralize(count, 'object')}")
    if fields["verb"] in READS:
        return StageView(text="Reads the object")
    return StageView(text="Dry run: nothing is stored" if fields.get("dry_run") else "Nothing has to be written")
