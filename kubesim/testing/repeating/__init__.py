"""`pytest --kubesim-context`: repeats one example of each test with other seeds, and on a real cluster (ADR 66)."""
