"""Caches that avoid decoding and validating the same Pod spec repeatedly.

All Pods of one template have the same spec. The cache key is the encoded spec without the random suffix of the
ServiceAccount token volume, which affects none of the cached results. Only specs without errors count as validated.
Upstream validates every Pod.
"""

import re
from collections.abc import Callable

import msgspec

from kubesim.api.errors import FieldError
from kubesim.api.resources import Resource
from kubesim.api.schema import IGNORE, Schema
from kubesim.api.stored import Object
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.admission.service_account import VOLUME_PREFIX
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.defaulting import Default
from kubesim.apiserver.kinds.core.pod_defaults import default_pod_except_spec
from kubesim.apiserver.memo import Memo

TOKEN_VOLUME_NAME = re.compile(re.escape(VOLUME_PREFIX) + "[a-z0-9]{5}")
PLACEHOLDER = b"\0"  # JSON escapes this byte, so no encoded spec contains it.
EPHEMERAL_VOLUME = b'"ephemeral":'  # Its PVC is named after the Pod, so validation depends on the Pod's name.


class PodDecoder(Decoder):
    """Decodes each distinct spec once. Pods can share the result, because a spec is never modified in place."""

    def __init__(self, resource: Resource, schema: Schema, default: Default | None = None) -> None:
        super().__init__(resource, schema, default)
        self._specs: Memo[bytes, Object] = Memo()  # Decoded specs by their encoded form.

    def complete(self, body: Object, context: RequestContext, default: Default | None) -> Object:
        """Decodes a Pod and sets its defaults."""
        if type(body.get("spec")) is not dict:
            return super().complete(body, context, default)
        try:
            key = msgspec.json.encode(body["spec"])
        except TypeError, ValueError, OverflowError:
            return super().complete(body, context, default)
        spec = self._specs.get(key)
        if spec is not None:
            rest = {name: value for name, value in body.items() if name != "spec"}
            return super().complete(rest, context, lambda pod: default_pod_except_spec({**pod, "spec": spec}))
        warned = len(context.warnings)
        pod = super().complete(body, context, default)
        reports_unknown_fields = context.request.options.field_validation != IGNORE
        if reports_unknown_fields and len(context.warnings) == warned and not context.empty_fields:
            self._specs.put(key, pod["spec"])
        return pod


class KeyedSpec(msgspec.Struct, frozen=True):
    """A spec and its cache key."""

    spec: Object
    key: bytes


class PodSpecCache:
    """A cache of validated specs."""

    def __init__(self) -> None:
        self._valid: Memo[bytes, None] = Memo()
        self._without_warnings: Memo[bytes, None] = Memo()
        self._qos_classes: Memo[bytes, str] = Memo()
        self._has_disabled_fields: Memo[bytes, bool] = Memo()
        self._encode = msgspec.json.Encoder().encode
        self._last: KeyedSpec | None = None

    def validate(self, spec: Object, compute: Callable[[], list[FieldError]]) -> list[FieldError]:
        """Returns the errors from `compute`, unless the spec is known to be valid."""
        key = self._key(spec)
        if key in self._valid:
            return []
        problems = compute()
        if not problems and EPHEMERAL_VOLUME not in key:
            self._valid.put(key, None)
        return problems

    def warnings(self, spec: Object, compute: Callable[[], list[str]]) -> list[str]:
        """Returns the warnings from `compute`, unless the spec is known to have none."""
        key = self._key(spec)
        if key in self._without_warnings:
            return []
        warnings = compute()
        if not warnings:
            self._without_warnings.put(key, None)
        return warnings

    def qos_class(self, spec: Object, compute: Callable[[], str]) -> str:
        """Returns the QoS class, calling `compute` once per distinct spec."""
        return self._memoized(self._qos_classes, spec, compute)

    def has_disabled_fields(self, spec: Object, compute: Callable[[], bool]) -> bool:
        """Returns whether the spec sets a feature-gated field, calling `compute` once per distinct spec."""
        return self._memoized(self._has_disabled_fields, spec, compute)

    def _memoized[Result](self, memo: Memo[bytes, Result], spec: Object, compute: Callable[[], Result]) -> Result:
        key = self._key(spec)
        found = memo.get(key)
        if found is None:
            found = compute()
            memo.put(key, found)
        return found

    def _key(self, spec: Object) -> bytes:
        """Returns the cache key. The last one is kept, because one create looks up the same spec several times."""
        last = self._last
        if last is not None and last.spec is spec:
            return last.key
        key = self._encode(spec)
        volumes = spec.get("volumes")
        name = volumes[-1].get("name") if volumes else ""
        if name and TOKEN_VOLUME_NAME.fullmatch(name):
            key = key.replace(name.encode(), PLACEHOLDER)
        self._last = KeyedSpec(spec, key)
        return key
