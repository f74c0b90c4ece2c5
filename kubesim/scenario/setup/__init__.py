"""Applies a scenario's sections to a simulated cluster: its nodes, its addons and its faults."""
