"""Evaluates a scenario's expectations, on a simulated or a real cluster."""
