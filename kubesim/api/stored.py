"""One revision of one object, as passed from the store through the watch cache and transport to informers.

It is immutable and passed by reference. The object is a plain dict that must not be modified (change a copy, see
`kubesim.api.meta`). Its JSON and its typed views are computed once and cached.

Components read an object through views, such as `stored.metadata.labels` and `stored.view(Job).spec.completions`, so
that mypy catches misspelled fields. `stored.object` is for building the object to write.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from kubesim.api import json_codec
from kubesim.api.views.base import read
from kubesim.api.views.meta import ObjectMeta

Object = dict[str, Any]


class NotADictError(TypeError):
    """A `Stored` was used in place of its `object`. That is always a mistake of the caller."""


class Stored:
    """An object as it was at `revision`.

    `revision` is the etcd revision that wrote it (or deleted it, for a DELETED event) and equals
    `metadata.resourceVersion`. `key` is "namespace/name", or "name" for a cluster-scoped object.
    """

    __slots__ = ("_derived", "_encoded", "_metadata", "_views", "key", "name", "namespace", "object", "revision", "uid")

    def __init__(self, revision: int, object: Object, encoded: bytes | None = None) -> None:  # noqa: A002
        metadata = object["metadata"]
        self.revision = revision
        self.object = object
        self.name: str = metadata["name"]
        self.namespace: str = metadata.get("namespace", "")
        self.uid: str = metadata.get("uid", "")
        self.key = f"{self.namespace}/{self.name}" if self.namespace else self.name
        self._encoded = encoded
        self._metadata: ObjectMeta | None = None
        self._views: dict[type, Any] | None = None
        self._derived: dict[Callable[[Stored], Any], Any] | None = None

    @property
    def encoded(self) -> bytes:
        """The object's JSON, resourceVersion included."""
        if self._encoded is None:
            self._encoded = json_codec.dumps(self.object)
        return self._encoded

    @property
    def metadata(self) -> ObjectMeta:
        """The metadata of an object of any kind as a view, created on first use."""
        metadata = self._metadata
        if metadata is None:
            metadata = self._metadata = read(self.object["metadata"], ObjectMeta)
        return metadata

    def view[View](self, type_: type[View]) -> View:
        """The object as a frozen typed struct of `kubesim.api.views`, created on first use."""
        views = self._views
        if views is None:
            views = self._views = {}
        view = views.get(type_)
        if view is None:
            view = views[type_] = read(self.object, type_)
        typed: View = view
        return typed

    def derived[View](self, make: Callable[[Stored], View]) -> View:
        """The result of a function that depends only on this revision, computed once and cached."""
        derived = self._derived
        if derived is None:
            derived = self._derived = {}
        found = derived.get(make)
        if found is None:
            found = derived[make] = make(self)
        typed: View = found
        return typed

    if not TYPE_CHECKING:  # A type checker must still reject a subscript.

        def __getitem__(self, key):
            raise NotADictError(f"a Stored is not a dict; its fields are in .object, as in stored.object[{key!r}]")

    def __repr__(self) -> str:
        return f"<Stored {self.object.get('kind', '')} {self.key} @{self.revision}>"
