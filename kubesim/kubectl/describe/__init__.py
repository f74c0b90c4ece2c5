"""`kubectl describe`: `verb.py` fetches an object and related objects, and the other modules format them."""
