"""Explains the injected faults that are in effect, and what they break."""
