"""Creates a scenario from a real cluster: its nodes, workloads and Pod placement, but no Secret data."""

from kubesim.interop.importing.errors import ImportingError
from kubesim.interop.importing.objects import fetch, read_objects
from kubesim.interop.importing.scenario_folder import write_scenario
from kubesim.interop.importing.world import World, assemble

__all__ = ["ImportingError", "World", "assemble", "fetch", "read_objects", "write_scenario"]
