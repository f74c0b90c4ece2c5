"""The simulation: virtual time, seeded randomness, network, hosts, faults and the trace. Imports no other package."""

from kubesim.sim.chance import Chance
from kubesim.sim.clock import Clock, parse_timestamp
from kubesim.sim.errors import DeadlockError, LivelockError, PollingError, SimulationError, StalledError
from kubesim.sim.faults import Faults, UnknownTargetError
from kubesim.sim.host import Host, Process, State
from kubesim.sim.loop import NANOSECONDS_PER_SECOND, Mode, SimLoop
from kubesim.sim.network import Network, NetworkError
from kubesim.sim.simulation import Simulation, collecting_rarely, resume, run, virtual_loop
from kubesim.sim.tasks import Handover, Tasks, next_turn
from kubesim.sim.trace import CAUSES, Cause, Origin, Record, Trace, because, merge_causes

__all__ = [
    "CAUSES",
    "Cause",
    "Chance",
    "Clock",
    "DeadlockError",
    "Faults",
    "Handover",
    "Host",
    "LivelockError",
    "Mode",
    "NANOSECONDS_PER_SECOND",
    "Network",
    "NetworkError",
    "Origin",
    "PollingError",
    "Process",
    "Record",
    "SimLoop",
    "Simulation",
    "SimulationError",
    "StalledError",
    "State",
    "Tasks",
    "Trace",
    "UnknownTargetError",
    "because",
    "collecting_rarely",
    "merge_causes",
    "next_turn",
    "parse_timestamp",
    "resume",
    "run",
    "virtual_loop",
]
