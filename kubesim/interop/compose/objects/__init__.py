"""A Compose project as Kubernetes objects, each kind in a module of its own."""

from kubesim.interop.compose.objects.conversion import Conversion, convert

__all__ = ["Conversion", "convert"]
