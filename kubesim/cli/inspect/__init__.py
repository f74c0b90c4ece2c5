"""The commands under Inspect."""
