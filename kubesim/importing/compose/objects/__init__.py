"""Converts a Compose project to Kubernetes objects."""

from kubesim.importing.compose.objects.conversion import Conversion, convert

__all__ = ["Conversion", "convert"]
