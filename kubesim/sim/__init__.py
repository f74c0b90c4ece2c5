"""The simulation kernel: virtual time, seeded randomness, the network, hosts, faults and the trace.

Components are ordinary asyncio code. They run on an event loop whose clock jumps to the next timer, and take all
randomness from one seed, so a run is fast and reproducible. This package imports only `kubesim.system`.

Read simulation.py first, then `SimLoop._run_once` in loop.py, then host.py, network.py and faults.py. Skip the other
files at first: they support operator tests (threads.py, orders.py), the browser version (turns.py) and served clusters
(wall_timers.py), or are optimizations (idle.py, handles.py, handover.py).
"""

from kubesim.sim.causes import CAUSES, Cause, because, merge_causes
from kubesim.sim.chance import Chance
from kubesim.sim.clock import Clock, parse_timestamp
from kubesim.sim.decision_log import DecisionLog, DecisionRecord, DecisionScope, subject_name
from kubesim.sim.errors import DeadlockError, LivelockError, PollingError, SimulationError, StalledError
from kubesim.sim.fault_targets import UnknownTargetError
from kubesim.sim.faults import Faults
from kubesim.sim.handover import Handover
from kubesim.sim.host import Host, Process, State
from kubesim.sim.idle import as_heartbeat
from kubesim.sim.loop import NANOSECONDS_PER_SECOND, Mode, SimLoop
from kubesim.sim.network import Network, NetworkError
from kubesim.sim.rules import Decision, Effect, Rule
from kubesim.sim.simulation import Simulation, collecting_rarely, many_runs, resume, run, virtual_loop
from kubesim.sim.tasks import Tasks, next_turn
from kubesim.sim.trace import Origin, Record, Trace

__all__ = [
    "CAUSES",
    "Cause",
    "Chance",
    "Clock",
    "DeadlockError",
    "Decision",
    "DecisionLog",
    "DecisionRecord",
    "DecisionScope",
    "Effect",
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
    "Rule",
    "SimLoop",
    "Simulation",
    "SimulationError",
    "StalledError",
    "State",
    "Tasks",
    "Trace",
    "UnknownTargetError",
    "as_heartbeat",
    "because",
    "collecting_rarely",
    "many_runs",
    "merge_causes",
    "next_turn",
    "parse_timestamp",
    "resume",
    "run",
    "subject_name",
    "virtual_loop",
]
