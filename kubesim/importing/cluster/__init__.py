"""Creates a scenario from a real cluster: its nodes, workloads and Pod placement, but no Secret data."""

from kubesim.importing.cluster.errors import ImportingError
from kubesim.importing.cluster.objects import fetch, read_objects
from kubesim.importing.cluster.scenario_folder import write_scenario
from kubesim.importing.cluster.world import World, assemble

__all__ = ["ImportingError", "World", "assemble", "fetch", "read_objects", "write_scenario"]
