"""The commands that test applications and operators."""
