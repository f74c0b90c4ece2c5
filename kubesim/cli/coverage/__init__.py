"""Generates the page of supported kinds and plugins; see `kubesim.cli.coverage.reference`."""
