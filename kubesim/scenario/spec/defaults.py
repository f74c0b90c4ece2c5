"""The values of the cluster's fields that a scenario omits."""

from kubesim.defaults import DEFAULTS, EARLIER_DEFAULTS, Defaults
from kubesim.origin import unstated_origin
from kubesim.scenario.spec.origin import IMPORT, TEST_APP
from kubesim.scenario.spec.schema import Spec


def has_earlier_defaults(spec: Spec) -> bool:
    """Whether it is a counterexample or a finding that was saved with `EARLIER_DEFAULTS`."""
    if spec.counterexample is not None:
        return spec.counterexample.format == 1
    is_early_finding = spec.origin is not None and spec.origin.as_origin() == unstated_origin(TEST_APP)
    return is_early_finding and "default_storage" not in spec.cluster.model_fields_set


def settings_of(spec: Spec, defaults: Defaults = DEFAULTS) -> Defaults:
    """The values that apply to the scenario's cluster."""
    if has_earlier_defaults(spec):
        defaults = EARLIER_DEFAULTS
    elif spec.command == IMPORT:
        defaults = defaults._replace(default_storage=False)  # It has the StorageClasses of the real cluster.
    written = spec.cluster.model_fields_set.intersection(Defaults._fields)
    return defaults._replace(**{name: getattr(spec.cluster, name) for name in written})
