"""The models of a scenario file. `schema.py` has the scenario and its steps; the other files have its sections."""
