"""Reads an application's manifests, fits a cluster to them, and lists what is assumed."""
