"""One iptables rule: its matches, its target and its line in `iptables-save`.

Options are printed in the order of xtables-save: addresses and protocol first, then the match extensions.
"""

from functools import cache
from typing import NamedTuple

MARK = "0x4000/0x4000"
PROBABILITY_SCALE = 1 << 31  # iptables stores a probability in 31 bits, which is why 1/3 is printed as 0.33333333349.
NEW = "NEW"
AFTER_DNAT = "RELATED,ESTABLISHED,DNAT"


class Rule(NamedTuple):
    """An iptables rule. An empty field matches every packet. A rule with an empty `target` only counts packets."""

    target: str
    comment: str = ""
    protocol: str = ""
    source: str = ""  # An address or a network.
    not_source: str = ""
    destination: str = ""
    port: int = 0
    to_local: bool = False  # The destination is an address of this node.
    from_local: bool = False
    one_in: int = 0  # Matches at random with probability 1/one_in.
    recent: str = ""  # The name of a `recent` list of clients, for session affinity.
    recent_seconds: int = 0  # Matches clients seen within this time. 0 adds the client to the list and matches.
    mark: str = ""  # "marked" or "unmarked".
    state: str = ""  # The conntrack state.
    to: str = ""  # The DNAT destination.

    def text(self, chain: str, *, commented: bool = True) -> str:
        """The rule's line in `iptables-save`."""
        # Unpacking once is faster than reading each attribute, and a listing can have many thousands of rules.
        (
            target,
            comment,
            protocol,
            source,
            not_source,
            destination,
            port,
            to_local,
            from_local,
            one_in,
            recent,
            seconds,
            mark,
            state,
            to,
        ) = self
        line = f"-A {chain}"
        if source:
            line += f" -s {source}" if "/" in source else f" -s {source}/32"
        if not_source:
            line += f" ! -s {network(not_source)}"
        if destination:
            line += f" -d {destination}" if "/" in destination else f" -d {destination}/32"
        if protocol:
            line += f" -p {protocol}"
        if state == NEW:
            line += f" -m conntrack --ctstate {state}"
        if comment and (commented or not_source):
            line += f' -m comment --comment "{comment}"'
        if to_local or from_local or mark or (state and state != NEW):
            line += self._uncommon_matches()
        if one_in:
            line += f" -m statistic --mode random --probability {probability(one_in)}"
        if recent:
            how = f"--rcheck --seconds {seconds} --reap" if seconds else "--set"
            line += f" -m recent {how} --name {recent} --mask 255.255.255.255 --rsource"
        if port:
            line += f" -m {protocol} --dport {port}"
        elif to:
            line += f" -m {protocol}"
        if to:
            return f"{line} -j DNAT --to-destination {to}"
        return f"{line} -j {TARGETS.get(target, target)}" if target else line

    def _uncommon_matches(self) -> str:
        """The matches that few rules have."""
        line = ""
        if self.state and self.state != NEW:
            line += f" -m conntrack {'! ' if self.state == AFTER_DNAT else ''}--ctstate {self.state}"
        if self.to_local:
            line += " -m addrtype --dst-type LOCAL"
        if self.from_local:
            line += " -m addrtype --src-type LOCAL"
        if self.mark:
            line += f" -m mark {'! ' if self.mark == 'unmarked' else ''}--mark {MARK}"
        return line


TARGETS = {
    "REJECT": "REJECT --reject-with icmp-port-unreachable",
    "MARK": f"MARK --set-xmark {MARK}",
    "UNMARK": "MARK --set-xmark 0x4000/0x0",
    "MASQUERADE": "MASQUERADE --random-fully",
}


@cache
def probability(one_in: int) -> str:
    """Formats 1/n as iptables-save does: kube-proxy writes ten digits, and the kernel rounds them to 31 bits."""
    written = float(f"{1 / one_in:.10f}")
    return f"{threshold(written):.11f}"


def threshold(written: float) -> float:
    """Rounds a probability to the kernel's precision."""
    return round(written * PROBABILITY_SCALE) / PROBABILITY_SCALE


def network(address: str) -> str:
    """Adds /32 to a plain address."""
    return address if "/" in address else f"{address}/32"
