"""Explains what keeps a request from its target, and traces one connection hop by hop."""
