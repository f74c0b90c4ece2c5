"""Finds the object that a check was probably meant to select, if it selects none."""

import re
from contextlib import suppress

from msgspec.structs import replace

from kubesim.api.selectors import parse_label_selector
from kubesim.api.stored import Stored
from kubesim.scenario.judging.check import ParsedCheck, World
from kubesim.scenario.spec.schema import Check

PUNCTUATION = re.compile(r"[-_.]")


class LookAlikes:
    """Ignores case and punctuation in names, labels and namespaces. An omitted namespace resembles every other."""

    def __init__(self, written: Check, check: ParsedCheck) -> None:
        self._check = check
        self._may_mean_any_namespace = "namespace" not in written.model_fields_set
        self._loose = replace(check, name=_plain(check.name))
        with suppress(ValueError):  # Without its punctuation, a selector can be invalid.
            if written.selector:
                self._loose = replace(self._loose, selector=parse_label_selector(_plain(written.selector)))

    def advice(self, world: World) -> str:
        """What to write instead, for a check that selects no object; "" if there is no look-alike."""
        check = self._check
        for stored in world.get(check.resource.kind, {}).values():
            is_elsewhere = check.resource.namespaced and check.namespace not in ("*", stored.namespace)
            if not self._is_alike(stored):
                continue
            found = f"{check.resource.kind} {stored.name}"
            if not is_elsewhere:
                return f"did you mean {found}{_labels_of(stored) if check.selector else ''}?"
            if _plain(stored.namespace) == _plain(check.namespace):
                return f"did you mean the namespace {stored.namespace}?"
            if self._may_mean_any_namespace and not stored.namespace.startswith("kube-"):
                return f"{found} is in the namespace {stored.namespace}; set `namespace`, even if you mean default"
        return ""

    def _is_alike(self, stored: Stored) -> bool:
        loose = self._loose
        if loose.name and _plain(stored.name) != loose.name:
            return False
        labels = stored.object["metadata"].get("labels") or {}
        return loose.selector is None or loose.selector.matches({_plain(key): _plain(labels[key]) for key in labels})


def _plain(text: str) -> str:
    return PUNCTUATION.sub("", text.lower())


def _labels_of(stored: Stored) -> str:
    labels = stored.object["metadata"].get("labels") or {}
    return f", with the labels {','.join(f'{key}={value}' for key, value in labels.items())}"
