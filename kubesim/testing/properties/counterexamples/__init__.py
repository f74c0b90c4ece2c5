"""Saves the shrunk failure of a Hypothesis test as a scenario, or else as a recording (ADR 56)."""
