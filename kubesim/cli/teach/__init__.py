"""The commands under Teach."""
