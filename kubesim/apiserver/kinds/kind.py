"""The description of a built-in kind: its defaults, strategy, printer and decoder.

Fields and their types come from the schema. Names and subresources come from `kubesim.api.resources`.
"""

import msgspec

from kubesim.api.stored import Object
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.defaulting import Default
from kubesim.apiserver.kinds.columns import DEFAULT, Printer
from kubesim.apiserver.registry.strategy import Strategy


class Kind(msgspec.Struct, frozen=True):
    """The kind-specific behavior of the API server. Every part is optional."""

    default: Default | None = None  # Sets the defaults of a decoded object.
    strategy: type[Strategy] = Strategy  # Prepares and validates creates, updates and deletes.
    printer: Printer = DEFAULT  # The columns of `kubectl get`.
    decoder: type[Decoder] = Decoder  # Decodes a request body and applies the defaults.

    def with_defaults(self, obj: Object) -> Object:
        """Returns the object with defaults, or the same object if none were missing."""
        return obj if self.default is None else self.default(obj)
