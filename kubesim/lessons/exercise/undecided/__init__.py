"""Undecided goals: those that depend on the result of a program that kubesim has not run (ADR 82).

`tracking` finds such containers, and `goals` decides which goals they concern.
"""
