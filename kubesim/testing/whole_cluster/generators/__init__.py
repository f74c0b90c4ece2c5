"""Hypothesis strategies for clusters, workloads, commands and faults. The first choice is always the simplest."""
