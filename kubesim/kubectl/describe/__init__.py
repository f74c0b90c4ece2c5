"""`kubectl describe`: `verb.py` reads an object and what belongs to it; the other files make lines of that."""
