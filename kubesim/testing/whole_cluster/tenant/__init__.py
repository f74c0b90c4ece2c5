"""The part of the simulation test that runs in a second namespace, so that its policies do not stop the workloads.

Each module is one feature, and has its generators together with the properties that judge them. `objects.py` has what
they share, and `activity.py` lists them and runs their steps.
"""
