"""The text of a lesson on node failure. It has three endings, of which the observed outage selects one."""

import json
import math
import re
from string import Template
from typing import NamedTuple

from kubesim.drafts.gaps import explain_gaps
from kubesim.drafts.setup import MANIFEST, format_time
from kubesim.drafts.storage import Storage
from kubesim.drafts.tiers import STEP_SECONDS, Tiers
from kubesim.drafts.trial import REQUESTS_PER_SECOND
from kubesim.history.scenario_writer import READY
from kubesim.history.user_objects import label
from kubesim.phrases import NAMES_MAX, join_names, pluralize
from kubesim.presentation.stops.sentences import escape_markdown
from kubesim.testing.applications.model.workloads import Workload

RESTART_SECONDS = 420
DETECTION_SECONDS = 40  # The earliest time at which a failure is detected.
CARDS_MAX = 3
# `$name` is filled in here, and `{name}` by the run.
INTRODUCTION = """\
  title: A node that runs $target fails
  about: $sender requests to $entry. Then the node that runs a Pod of $target is powered off.
"""
BEGINNING = """\
  until: $until  # The length of the run, in virtual time.
  traffic:  # Requests in the background; `rate` is their number per second.
    - name: users
      to: $url
      at: $ready
      rate: $rate
      failed: {min: 1}  # An expectation, like those at the end.
  steps:  # A step does something to the cluster. Its stops explain the result, one for each press of Next.
    - kubectl: apply -f $manifest
      stops:
        - see: client_request  # The moment to stop at. `kubesim narrate DIRECTORY --moments` lists them all.
          after: 15s
          figure: cluster
          show: [$cards, requests]
          mark: requests
          title: Before the failure
          say: $path$remarks
    - at: $at
      fault: {crash: node of $reference}
      stops:
        - see: fault
          figure: node-failure
          show: [$subject_card]
          mark: machine
          title: The node fails
          say: >-
            A Pod of $target runs on {failed_node}, and that node is now powered off. The API still shows it as Ready.
          ask:
            question: When do all requests succeed again?
            choices:
              - {text: Within a few seconds, say: A node without power cannot report its failure.}
$choices
        - after: 20s
          figure: request-path
          show: [$failing_services]
          mark: failure
          title: Requests fail
          say: >-
            $cause
            Of the last {requests} requests, {failed_requests} {failed_requests:?has|have} failed.
        - see: condition_changed node
          where: {status: Unknown}
          figure: node-failure
          show: [$subject_card]
          mark: node
          title: The failure is detected
          say: After {grace:duration} without a heartbeat, the node controller marks {name} as **Ready=Unknown**.
          note: The last heartbeat came a little before the failure.
"""
WITH_OTHER_PODS = """\
        - after: $settled
          figure: request-path
          show: [$services]
          mark: requests
          title: Recovery
          say: >-
            The Pods on that node are no longer ready **endpoints**,
            so only the other Pods get connections.$replication
"""
EVICTION = """\
        - see: deleted pod
          where: {owner: $owner}
          mark: replicas
          title: Eviction
          say: The node has been unreachable for longer than Pod {pod} **tolerates**, so that Pod is **evicted**.
"""
WITH_REPLACEMENT = """\
        - see: client_request
          where: {failure: ""}
          after: 12s
          figure: request-path
          show: [$services]
          mark: requests
          title: Recovery
          say: >-
            A new Pod of $subject runs on another node.
            Requests succeed again. It is now **{elapsed:duration}** after the failure.$moved_data
"""
WITH_RESTART = """\
        - after: 30s
          mark: replicas
          title: No replacement
          say: $obstacle
    - at: $restart
      fault: {restart: node of $reference}  # The same node.
      stops:
        - see: client_request
          where: {failure: ""}
          after: 12s
          figure: request-path
          show: [$services]
          mark: requests
          title: The node returns
          say: >-
            The node is powered on, and $subject runs again, so requests succeed.$returned_data
"""
EXPECTATIONS = """\
  expect:  # `kubesim run` fails if the cluster does not behave as the lesson says.
    - say: $subject has $during after the failure is detected
      eventually: {$check: $count}}
      from: $detected
"""
AT_THE_END = """\
    - say: $subject has a ready Pod at the end
      inTheEnd: {$check: {atLeast: 1}}}
"""
GONE = "The **data is gone**: $subject "
DATA = {
    Storage.CONTAINER: GONE + "has no volume for it, and a container's files do not move to a new Pod.",
    Storage.EMPTY_DIR: GONE + "keeps it in an emptyDir volume, which belongs to the old Pod.",
    Storage.HOST_PATH: "The new Pod starts **without the data**, which is in a hostPath volume on the failed node.",
    Storage.CLAIM: "The new Pod mounts the same PersistentVolumeClaim (PVC).",
}
SHARED_STORAGE = "In this simulation, every node can mount that volume. A volume on one node's disk would not move."
REPLICATION = "In this simulation, any Pod of $subject can answer. kubesim does not simulate replication or failover."
OBSTACLES = {
    "StatefulSet": "A **StatefulSet** replaces a Pod only when it is gone, and the node cannot confirm that.",
    "DaemonSet": "A **DaemonSet** does not move its Pods to other nodes, so requests still fail.",
    "Deployment": "No new Pod of $subject becomes ready on another node, so requests still fail.",
}


class Outage(NamedTuple):
    """What the failure of a node has done in a trial."""

    target: Workload  # Its node fails.
    lost: list[Workload]  # The tiers that have Pods only on that node.
    keeps_pod: bool  # The target has a Pod on another node.
    stores: dict[Workload, Storage | None]  # Where each tier keeps its data, if it has any.
    at_seconds: float
    seconds: float | None  # For how long requests fail; None if they do until the node returns.

    @property
    def subject(self) -> Workload:
        """The workload that the stops follow."""
        return self.target if self.target in self.lost or not self.lost else self.lost[-1]


def introduction_of(tiers: Tiers, outage: Outage) -> str:
    """The title and the paragraph before the run."""
    return Template(INTRODUCTION).substitute(_values(tiers, outage))


def body_of(tiers: Tiers, outage: Outage) -> str:
    """The traffic, the steps and the expectations."""
    if outage.seconds is None:
        ending = WITH_RESTART if outage.subject.kind == "DaemonSet" else EVICTION + WITH_RESTART
    else:
        ending = EVICTION + WITH_REPLACEMENT if outage.lost else WITH_OTHER_PODS
    is_replaced = outage.lost or outage.keeps_pod  # Otherwise the run ends while another workload serves.
    return Template(BEGINNING + ending + EXPECTATIONS + (AT_THE_END if is_replaced else "")).substitute(
        _values(tiers, outage)
    )


def _values(tiers: Tiers, outage: Outage) -> dict[str, object]:
    target = outage.target
    subject = outage.subject
    keeps_pod = outage.keeps_pod and subject == target
    end_seconds = RESTART_SECONDS + 60 if outage.seconds is None else outage.seconds
    namespace = "" if subject.namespace == "default" else f'namespace: "{subject.namespace}", '
    shown = (
        [*tiers.workloads[: CARDS_MAX - 1], target] if target not in tiers.workloads[:CARDS_MAX] else tiers.workloads
    )
    return {
        "sender": "Users send" if tiers.front == tiers.workloads[0] else "A client sends",
        "owner": label(*subject),
        **_data_sentences(outage),
        "entry": tiers.workloads[0].name,
        "target": target.name,
        "subject": subject.name,
        "reference": f"{target.kind.lower()}/{target.key.removeprefix('default/')}",
        "cards": ", ".join(map(_card, shown[:CARDS_MAX])),
        "subject_card": _card(subject),
        "services": _shown_services(tiers, subject),
        "failing_services": _shown_services(tiers, next(iter(outage.lost), subject)),  # No call gets beyond it.
        "url": tiers.url,
        "rate": REQUESTS_PER_SECOND,
        "manifest": MANIFEST,
        "ready": format_time(tiers.ready_seconds),
        "at": format_time(outage.at_seconds),
        "detected": format_time(outage.at_seconds + 60),
        "settled": format_time(max(20, math.ceil((end_seconds - DETECTION_SECONDS) / 10) * 10)),
        "restart": format_time(outage.at_seconds + RESTART_SECONDS),
        "until": format_time(math.ceil((outage.at_seconds + end_seconds + STEP_SECONDS) / 60) * 60),
        "path": _path(tiers, target),
        "remarks": _note(" ".join(filter(None, (explain_gaps(tiers.gaps), _problems(tiers))))),
        "cause": _cause(outage),
        "choices": "\n".join(f"              - {{{choice}}}" for choice in _choices(outage)),
        "obstacle": Template(OBSTACLES[subject.kind]).substitute(subject=subject.name),
        "check": f"get: {_card(subject)}, {namespace}where: {{status.{READY[subject.kind]}",
        "during": "a ready Pod" if keeps_pod else "no ready Pod",
        "count": "{atLeast: 1}" if keeps_pod else 0,
    }


def _card(workload: Workload) -> str:
    return f"{workload.kind.lower()}/{workload.name}"


def _shown_services(tiers: Tiers, subject: Workload) -> str:
    """Otherwise the figure shows the latest requests, which may be those of an init container or a health check."""
    return ", ".join(f"service/{tiers.services[each]}" for each in dict.fromkeys((tiers.workloads[0], subject)))


def _path(tiers: Tiers, target: Workload) -> str:
    entry, *behind = tiers.workloads
    front = tiers.front
    sentences = [
        f"Users send requests to **{front.name}**." if front else f"A client sends requests to **{entry.name}**."
    ]
    if front not in (None, entry):
        sentences.append(f"In this lesson, a client sends requests directly to **{entry.name}**.")
    needed = [each for each in behind if len(tiers.alternatives[each]) == 1]
    if len(needed) > NAMES_MAX + 1 and target in needed:
        sentences.append(f"In this simulation, each request needs {target.name} and {len(needed) - 1} other tiers.")
    elif needed:
        sentences.append(f"In this simulation, each request needs {join_names([each.name for each in needed])}.")
    groups = ([each.name for each in tiers.alternatives[tier]] for tier in behind)
    sentences += [f"A request needs only one of {join_names(names)}." for names in groups if len(names) > 1]
    return " ".join(sentences)


def _problems(tiers: Tiers) -> str:
    """The figure also draws the Pods that never become ready. Their names differ from those in the trial."""
    if not tiers.problems:
        return ""
    names = join_names([f"**{each.name}**" for each in tiers.problems])
    reason = escape_markdown(re.sub(r" of Pod [\w-]+", "", next(iter(tiers.problems.values()))))
    return f"Even without the failure, Pods of {names} do not become ready. A trial run reported: {reason}"


def _note(text: str) -> str:
    """The field `note` of a stop, to follow its `say`; "" without a text."""
    quoted = json.dumps(text.replace("{", "{{").replace("}", "}}"), ensure_ascii=False)
    return f"\n          note: {quoted}" if text else ""


def _data_sentences(outage: Outage) -> dict[str, str]:
    """What each ending says about the data. A Pod that returns with its node may be on that node again."""
    subject = outage.subject
    storage = outage.stores[subject]
    data = Template(DATA.get(storage, "") if storage else "").substitute(subject=subject.name)
    moved = f"\n            {data}" if data else ""
    is_gone = storage in (Storage.CONTAINER, Storage.EMPTY_DIR) and subject.kind != "DaemonSet"
    return {
        "moved_data": moved + _note(SHARED_STORAGE if storage is Storage.CLAIM else ""),
        "returned_data": moved if is_gone and subject in outage.lost else "",
        "replication": _note(Template(REPLICATION).substitute(subject=subject.name) if storage else ""),
    }


def _cause(outage: Outage) -> str:
    if not outage.lost:
        return f"The failed Pod of **{outage.target.name}** is still shown as Ready, so it still gets connections."
    names = join_names([f"**{each.name}**" for each in outage.lost])
    return f"Each simulated request needs {names}, which ran only on the failed node."


def _choices(outage: Outage) -> list[str]:
    soon = "text: After about 1 minute, say: By then the failure is only detected."
    never = "text: Only when the node returns"
    if outage.seconds is None:
        late = "text: After about 6 minutes, say: That needs a new Pod on another node."
        return [soon, late, f"{never}, right: true"]
    minutes = max(1, round(outage.seconds / 60))
    right = f"text: After about {pluralize(minutes, 'minute')}, right: true"
    if not outage.lost:
        return [right, f"{never}, say: Other Pods of its Service run on other nodes."]
    return [*([soon] if minutes > 2 else []), right, f"{never}, say: Kubernetes replaces the Pods of a failed node."]
