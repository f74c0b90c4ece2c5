"""Runs disruptions and upgrades, and turns what they show into findings."""
