"""Converts a Compose project to Kubernetes objects."""

from kubesim.interop.compose.objects.conversion import Conversion, convert

__all__ = ["Conversion", "convert"]
