"""Measures kubesim's speed and memory: `python -m benchmarks --help`."""
