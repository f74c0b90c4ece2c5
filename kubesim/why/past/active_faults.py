"""Replays the injected faults of a history, to find those that are still in effect and what they break."""

import re
from collections.abc import Callable, Iterable, Sequence
from itertools import combinations, product

from kubesim.history.narration.narrator import RESTORED
from kubesim.sim import Record
from kubesim.sim.network import ANY

CONTROL_PLANE = "control-plane"
APISERVER = "apiserver"
ETCD = "etcd"
SINGLE_MEMBER = "etcd-0"
POWER_OFF = ("stop", "crash")
LINK_FAULTS = ("partition", "hold", "drop", "slow")
AMOUNTS = ("probability", "latency", "latency_seconds", "seconds")
NOTICEABLE_SECONDS = 0.1  # A shorter delay explains nothing.

LinkFaults = Callable[[str, str], list[Record]]


def host_of(process: str) -> str:
    """`node-1` for `kubelet/node-1`. A single etcd member is on no host."""
    return process if process == ETCD else process.partition("/")[2] or CONTROL_PLANE


def amount_of(fault: Record) -> float:
    """The probability or the seconds of a fault. With 0, it ends the previous one."""
    return next((float(fault.fields[name]) for name in AMOUNTS if name in fault.fields), 0.0)


class ActiveFaults:
    """The faults in effect after `faults`, which are in chronological order. The methods take names of processes."""

    def __init__(self, faults: Iterable[Record], hosts: Sequence[str]) -> None:
        self._hosts = hosts
        self.apiservers = [f"{APISERVER}/{host}" for host in hosts if re.fullmatch(r"apiserver-\d+", host)] or [
            APISERVER
        ]
        self.members = [f"{ETCD}/{host}" for host in hosts if re.fullmatch(r"etcd-\d+", host)] or [ETCD]
        self._stopped: dict[str, Record] = {}  # By host or process.
        self._states: dict[tuple[str, str], Record] = {}  # By verb, and host or process.
        self._links: dict[tuple[str, str, str], Record] = {}  # By verb, source and target.
        self._latencies: dict[tuple[str, str], Record] = {}  # By process, and the one watch or its writes.
        self._wiped: dict[str, Record] = {}  # By host. Its member needs a quorum of the others to rejoin.
        for fault in faults:
            if fault.event == RESTORED:
                self._restore_members()
            elif "target" in fault.fields:
                self._apply_to_link(fault, fault.fields["verb"])
            elif self.members == [ETCD] and fault.fields["name"] == SINGLE_MEMBER:
                self._apply(fault._replace(fields=fault.fields | {"name": ETCD}), fault.fields["verb"], ETCD)
            else:
                self._apply(fault, fault.fields["verb"], fault.fields["name"])
            if self._wiped and self.serving_members(self.cuts):
                self._wiped.clear()

    def _apply(self, fault: Record, verb: str, name: str) -> None:
        if verb in POWER_OFF:
            self._stopped[name] = fault
        elif verb in ("restart", "start"):
            self._stopped = {key: each for key, each in self._stopped.items() if not self._is_part(key, name)}
            if damage := self._states.get(("corrupt", name.rpartition("/")[2])):
                self._stopped[f"{ETCD}/{damage.fields['name']}"] = damage
        elif verb == "resume":
            self._states.pop(("pause", name), None)
            self._links.pop(("hold", name, ANY), None)
            self._links.pop(("hold", ANY, name), None)
        elif verb == "wipe":
            self._states.pop(("corrupt", name), None)
            self._wiped[name] = fault
        elif "only" in fault.fields:
            self._latencies[name, fault.fields["only"]] = fault
        elif verb in ("skew", "lag") and abs(amount_of(fault)) < NOTICEABLE_SECONDS:
            self._states.pop((verb, name), None)
        else:
            self._states[verb, name] = fault

    def _restore_members(self) -> None:
        """Restoring a snapshot gives every etcd member a new disk, and starts it."""
        self._wiped.clear()
        for member in self.members:
            self._stopped.pop(member, None)
            self._states.pop(("corrupt", host_of(member)), None)

    def _is_part(self, name: str, whole: str) -> bool:
        return name == whole or (name not in self._hosts and host_of(name) == whole)

    def _apply_to_link(self, fault: Record, verb: str) -> None:
        ends = (fault.fields["name"], fault.fields["target"])
        is_one_way = verb in LINK_FAULTS and fault.fields.get("one_way")
        replaced = {"repair": LINK_FAULTS, "release": ("hold",)}.get(verb, (verb,))
        has_effect = {"drop": amount_of(fault) > 0, "slow": amount_of(fault) >= NOTICEABLE_SECONDS}
        for source, target in [ends] if is_one_way else [ends, ends[::-1]]:
            if verb in ("repair", "release") and target == ANY:
                self._states.pop(("pause", source), None)  # A pause holds the messages of this link.
            for each in replaced:
                self._links.pop((each, source, target), None)
            if has_effect.get(verb, verb in LINK_FAULTS):
                self._links[verb, source, target] = fault

    def of(self, verb: str, process: str) -> list[Record]:
        """The faults with this verb of a process and of its host."""
        return [self._states[verb, name] for name in (host_of(process), process) if (verb, name) in self._states]

    def halts(self, process: str) -> list[Record]:
        """What has stopped or paused a process. Starting its host also starts the process."""
        stop = self._stopped.get(host_of(process)) or self._stopped.get(process)
        return [*filter(None, [stop]), *self.of("pause", process)]

    def between(self, one: str, other: str) -> list[Record]:
        """The faults of a connection. It needs both directions."""
        ways = list(product((ANY, host_of(one), one), (ANY, host_of(other), other)))
        return [fault for (_, a, b), fault in self._links.items() if (a, b) in ways or (b, a) in ways]

    def cuts(self, one: str, other: str) -> list[Record]:
        """The faults of a connection that let no message through."""
        return list(filter(_is_cut, self.between(one, other)))

    def _against_member(self, member: str, broken: LinkFaults) -> list[Record]:
        """The faults that halt an etcd member or its writes to its disk, which sends no responses."""
        if member == ETCD:
            return self.halts(member)
        disk = f"disk/{host_of(member)}"
        links = [
            each for each in broken(member, disk) if not (each.fields.get("one_way") and each.fields["name"] == disk)
        ]
        wipe = self._wiped.get(host_of(member))
        return [*self.halts(member), *self.halts(disk), *links, *filter(None, [wipe])]

    def serving_members(self, broken: LinkFaults) -> list[str]:
        """The etcd members that can lead a quorum or follow such a leader, without the links that are `broken`."""
        running = [each for each in self.members if not self._against_member(each, broken)]
        groups = [[each for each in running if each == leader or not broken(leader, each)] for leader in running]
        quorums = [group for group in groups if 2 * len(group) > len(self.members)]
        return [each for each in running if any(each in group for group in quorums)]

    def against_quorum(self, broken: LinkFaults) -> list[Record]:
        """The faults that leave etcd without a quorum; none if it has one."""
        if self.serving_members(broken):
            return []
        running = [each for each in self.members if not self._against_member(each, broken)]
        links = [fault for pair in combinations(running, 2) for fault in broken(*pair)]
        return [fault for each in self.members for fault in self._against_member(each, broken)] + links

    def against_storage(self, server: str) -> list[Record]:
        """The faults that keep an API server from every serving member of etcd."""
        return all_broken(self.cuts(server, member) for member in self.serving_members(self.cuts))

    def against_connection(self, client: str) -> list[Record]:
        """The faults that keep a client from every API server that works."""
        running = [each for each in self.apiservers if not self.halts(each)]
        working = [each for each in running if not self.against_storage(each)]
        return all_broken(self.cuts(client, server) for server in working or running)

    def disturbances(self, client: str) -> list[Record]:
        """The faults that can delay or fail a client's requests, although some may succeed."""
        found = [*self.of("lag", client), *self.against_quorum(self.between)]
        for server in (each for each in self.apiservers if not self.halts(each)):
            links = [fault for peer in (client, *self.members) for fault in self.between(server, peer)]
            found += [fault for fault in links if not _is_cut(fault)]
        return found

    def latencies(self, client: str) -> list[Record]:
        """The faults that delay one of a client's watches, or its writes. They never delay a heartbeat."""
        found = (fault for (name, _), fault in self._latencies.items() if name == client)
        return [fault for fault in found if amount_of(fault) >= NOTICEABLE_SECONDS]

    def failovers(self, client: str) -> list[Record]:
        """The faults of redundant parts, which delay a client only until it has switched to another one."""
        links = [*product([client, *self.members], self.apiservers), *combinations(self.members, 2)]
        halts = [fault for each in self.apiservers for fault in self.halts(each)]
        halts += [fault for each in self.members for fault in self._against_member(each, self.between)]
        return halts + [fault for link in links for fault in self.cuts(*link)]


def all_broken(alternatives: Iterable[list[Record]]) -> list[Record]:
    """The faults of some redundant parts, unless one of them has none."""
    found = list(alternatives)
    return [fault for faults in found for fault in faults] if all(found) else []


def _is_cut(fault: Record) -> bool:
    verb = fault.fields["verb"]
    return verb in ("partition", "hold") or (verb == "drop" and amount_of(fault) >= 1)
