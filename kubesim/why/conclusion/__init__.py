"""Turns the reasons into a conclusion: selects the root cause, orders the reasons, and chooses the remedy."""
