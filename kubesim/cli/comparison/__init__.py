"""The commands that import, record and compare real clusters."""
