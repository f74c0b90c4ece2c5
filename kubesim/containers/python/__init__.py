"""Runs Python programs in containers with Monty, a sandboxed interpreter (ADR 16)."""
