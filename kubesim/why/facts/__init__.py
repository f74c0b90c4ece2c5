"""Facts about an object that no decision states. `adding.py` adds them to the reasons for its state."""
