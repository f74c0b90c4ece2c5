"""Follows the components' recorded decisions from an object to the root cause of its state."""
