"""Tests of a user's operator: its custom kinds, its process, and the search for faults that it does not survive."""
