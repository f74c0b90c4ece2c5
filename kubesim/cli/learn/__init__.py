"""The commands under Learn."""
