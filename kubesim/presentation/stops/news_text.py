"""The titles and sentences of automatic stops. The sentences are Markdown, in which Pods still have their names."""

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import takewhile
from typing import Any

from kubesim.history.decision_text import format_blockers, short_name
from kubesim.history.narration.events import REFUSED, Fact, Line, What, values
from kubesim.history.narration.traffic_outages import CLIENT
from kubesim.history.narration.words import describe_reasons, headline, plural_of, text_of
from kubesim.history.outcomes import describe_attempt
from kubesim.phrases import format_duration, join_names
from kubesim.presentation.picture.actors import CONTROLLER_MANAGER, component_of
from kubesim.presentation.stops.news import News
from kubesim.presentation.stops.selection import StopSpec
from kubesim.presentation.stops.sentences import SentenceError, code_span, escape_markdown, fill_markdown
from kubesim.sim import DecisionRecord, Effect
from kubesim.sim.latencies import WRITES

SAY_WORDS = 15  # The sentences after this many words become the note.
FAULTS_MAX = 3
SENTENCE_END = re.compile(r"(?<=[\w)`]\.) (?=[A-Z])")
NAMES_ACTOR = re.compile(r"controller|kubelet|scheduler|API\b|autoscaler|provisioner|collector|dmission", re.IGNORECASE)
LEADING_FLAGS = re.compile(r"^(\w+)(?: +(?:(?:-n|--(?:namespace|as|as-group|context|user|token)) +\S+|-\S+))+")
COMMAND_WORD = re.compile(r"[a-z][-a-z]*")
COMMON_WORD = re.compile(r"(The|An?|All|No|In|Unless|Container|Sidecar|Volume|Preemption)\b")

# By the longest prefix of a rule's identifier or of an event type.
TITLES = {
    "admission": "Request rejected", "admission.mutation": "Mutating admission",
    "admission.mutation.webhook-skipped": "Webhook skipped", "attach-detach": "Volume attachment",
    "attach-detach.attach-failed": "Attachment failed", "attach-detach.detach": "Volume detached",
    "attach-detach.force": "Forced detach", "attach-detach.multi": "Attached to another node",
    "attach-detach.out-of-service": "Forced detach", "attach-detach.still-mounted": "Waiting to detach",
    "attach-detach.unmount": "Waiting to detach", "client_moved": "Failover", "cluster-autoscaler.drain": "Eviction",
    "cluster-autoscaler.scale-down": "Node not removed", "cluster-autoscaler.scale-down.remove": "Cluster scale-down",
    "cluster-autoscaler.scale-down.unneeded": "Unneeded node", "cluster-autoscaler.scale-up": "No node added",
    "cluster-autoscaler.scale-up.add": "Cluster scale-up",
    "cluster-autoscaler.scale-up.node-booting": "Waiting for a node", "clusterrole": "ClusterRole aggregation",
    "cronjob": "CronJob", "cronjob.create": "Scheduled run", "cronjob.job": "Job deleted", "csr": "Certificate request",
    "daemonset": "DaemonSet", "daemonset.in-sync": "DaemonSet ready", "daemonset.pod": "Pod deleted",
    "daemonset.rolling-update": "Surge Pod", "daemonset.rolling-update-waits": "The rollout waits",
    "daemonset.sync": "DaemonSet Pods", "deletion": "Finalizers", "deployment": "Rollout",
    "deployment.complete": "All replicas available", "deployment.paused": "Rollout paused",
    "deployment.progress": "Progress deadline", "deployment.recreate": "Recreate strategy",
    "deployment.revision.new": "New revision", "deployment.revision.rollback": "Rollback",
    "deployment.rolling-update-waits": "The rollout waits", "deployment.scale-down": "Old ReplicaSet scaled down",
    "deployment.scale-up": "New ReplicaSet scaled up", "endpoints": "No endpoints",
    "endpoints.mirroring": "Mirroring ends", "endpoints.named-port": "Named port missing",
    "endpoints.none-ready": "No ready endpoints", "endpoints.some": "Service endpoints", "etcd": "etcd",
    "etcd_disarmed": "Alarm disarmed", "etcd_elected": "New leader", "etcd_full": "NOSPACE alarm",
    "etcd_restored": "Snapshot restored", "etcd_saved": "Snapshot saved", "etcd_without_leader": "No leader",
    "etcd_without_majority": "No quorum", "eviction": "Eviction", "eviction.refused": "Eviction refused",
    "eviction_due": "Toleration", "gc": "Garbage collection", "gc.orphaned": "Dependent kept",
    "gc.other-owner": "Dependent kept", "heartbeat_missed": "No heartbeat", "heartbeat_resumed": "Heartbeats resume",
    "hpa": "No scaling", "hpa.out-of-range": "Autoscaling", "hpa.scale": "Autoscaling",
    "hpa.scale-failed": "Scaling failed", "hpa.scale-limited": "Autoscaling", "hpa.stabilized": "Stabilization window",
    "job": "Job", "job.back-off": "Job backoff", "job.create": "Pod creation", "job.outcome": "Job failed",
    "job.outcome.completions": "Job complete", "job.outcome.success": "Job complete",
    "kubelet.admission": "Pod rejected", "kubelet.container": "Container not ready",
    "kubelet.container.crash-loop": "CrashLoopBackOff", "kubelet.container.image-pull": "ImagePullBackOff",
    "kubelet.container.missing": "Missing configuration", "kubelet.container.pre-stop": "preStop hook",
    "kubelet.container.probe-error": "Probe error", "kubelet.container.pull-secret": "ImagePullBackOff",
    "kubelet.container.pulling": "Image pull", "kubelet.container.sidecar-stops": "Sidecar stops last",
    "kubelet.container.startup": "Startup probe", "kubelet.container.still-ready": "Probe failure",
    "kubelet.container.stopping": "Grace period", "kubelet.node": "Node not ready", "kubelet.node.ready": "Node ready",
    "kubelet.pod": "The Pod waits", "kubelet.pod.containers-remain": "Some containers exited",
    "kubelet.post-start": "postStart hook", "kubelet.pressure": "Node pressure",
    "kubelet.pressure.cleared": "Pressure cleared", "kubelet.pressure.transition": "Transition period",
    "kubelet.probe": "Probe failure", "kubelet.probe.liveness-error": "Probe error",
    "kubelet.readiness-gate": "Readiness gate", "kubelet.resize": "The resize waits",
    "kubelet.resize.accepted": "Pod resize", "kubelet.restart": "Container restart", "kubelet.static": "Static Pod",
    "kubelet.stop": "Container killed", "kubelet.termination": "Pod terminated",
    "kubelet.termination.evicted": "Node-pressure eviction", "kubelet.termination.failed": "Pod failed",
    "kubelet.termination.evicted-storage-limit": "Storage limit exceeded",
    "kubelet.volume": "Volume not mounted", "leader-election.renewal": "Leadership lost",
    "leader-election.acquired": "Leadership acquired",
    "namespace": "Namespace deletion", "node-ipam": "No Pod CIDR", "node.heartbeat": "Ready=Unknown",
    "node.heartbeat.lease-": "Lease check",
    "node.no-execute": "Eviction delayed", "node.no-execute.add": "NoExecute taint",
    "node.no-execute.rate-zero": "No eviction", "node.pod-readiness": "Pods not ready",
    "node_cordoned": "Node cordoned", "node_tainted": "NoExecute taint", "node_uncordoned": "Node uncordoned",
    "pod-certificate-cleaner": "Request deleted",
    "pdb": "PodDisruptionBudget", "pod-gc": "Pod garbage collection", "pod-gc.kubelet": "Still Terminating",
    "pod-ranking": "Pod deletion", "pod_bound": "Scheduling", "pod_ended": "Pod terminated", "pod_ready": "Ready",
    "pod_restarted": "Container restart", "pod_unready": "Not ready", "pod_waits": "The Pod waits",
    "preemption": "No preemption", "preemption.victim": "Preemption", "provisioner": "Dynamic provisioning",
    "provisioner.delete": "Volume deleted", "provisioner.selector": "No provisioning", "pv": "PersistentVolume",
    "pv.release": "Volume released", "pv.retain": "Volume retained", "pvc": "PersistentVolumeClaim",
    "pvc-protection": "PVC protection", "raft": "Leader election", "raft.damaged": "Damaged log",
    "raft.deposed": "Leader steps down", "raft.elected": "New leader", "raft.lost": "Leader steps down",
    "raft.pre-vote": "Election timeout", "raft.vote": "Vote refused", "raft.vote.granted": "Vote",
    "raft.stopped": "Member down",
    "rate-limit": "Rate limit",
    "replicaset": "ReplicaSet", "replicaset.request": "Request failed", "replicaset.scale-up": "Pod creation",
    "request_failed": "The request fails", "request_refused": "Request denied", "resourcequota": "Quota used up",
    "runtime.load": "Container overloaded",
    "runtime.load.recovered": "Container recovered", "scheduler": "Pod stays Pending",
    "scheduler.preempting": "Node nominated", "servicecidr": "ServiceCIDR deletion",
    "statefulset": "The StatefulSet waits", "statefulset.create": "Pod creation",
    "statefulset.in-sync": "StatefulSet ready", "statefulset.pvc": "PVC for a Pod",
    "statefulset.replace": "Pod deletion", "statefulset.scale": "Pod deletion",
    "statefulset.update-unavailable-pod": "Rolling update",
    "statefulset.update-pod": "Rolling update", "taint-eviction": "Eviction", "taint-eviction.countdown": "Toleration",
    "taint-eviction.delete-failed": "Eviction failed", "taint-eviction.taint-removed": "Eviction cancelled",
    "taint-eviction.tolerates": "No eviction", "template_changed": "New Pod template",
    "ttl-after-finished": "TTL after finished", "vac-protection": "VolumeAttributesClass protection",
    "volume-expansion": "Volume not expanded", "workqueue": "No more retries",
}  # fmt: skip

# They replace the text of frequent rules, by prefix. The first whose values are all known is used.
SENTENCES = {
    "replicaset.scale-up": (
        "{kind} {name} has {actual} of {desired:#desired Pod}, so its controller creates {created}.",
        "{kind} {name} has too few Pods, so its controller creates {created}.",
    ),
    "pod-ranking.all": ("{owner} needs {desired:#Pod}, so its controller deletes {subjects}.",),
    "daemonset.sync-nodes": (
        "The DaemonSet controller creates {created}, because {name} needs one Pod on each eligible node.",
    ),
    "daemonset.rolling-update": (
        "The DaemonSet controller creates {created} from the new template of {name}. With maxSurge, a node gets its "
        "new Pod before the old one is deleted.",
    ),
    "raft.elected": (
        "{name} has voted for itself, and becomes the leader of term {term}, because it has the votes of a quorum: at "
        "least {quorum} of {voters:#member}.",
    ),
    "leader-election.renewal.failed": (
        "{actor} stops leading, because it could not renew Lease {name} within {seconds:duration}. It does no work "
        "until it is the leader again. The last error: {error}",
        "{actor} stops leading, because it could not renew Lease {name} within {seconds:duration}. It does no work "
        "until it is the leader again.",
    ),
    "leader-election.acquired": ("{actor} acquires Lease {name}, so it is the leader and starts to work.",),
    "job.create-pods": ("The Job controller creates {created} for Job {name}.",),
    "statefulset.create-pod": ("The StatefulSet controller creates {created} with the stable name `{pod}`.",),
    "deployment.complete": (
        "The Deployment controller reports that {name} has {replicas} of {replicas:#replica} up to date and available.",
    ),
    "daemonset.in-sync": ("The DaemonSet controller reports that {name} has an available Pod on each eligible node.",),
    "statefulset.in-sync": ("The StatefulSet controller reports that {name} has {replicas:#available Pod}.",),
    "deployment.revision.new": (
        "{name} has a new Pod template, so the Deployment controller creates a ReplicaSet for revision {revision}.",
    ),
    "deployment.scale-up-new": (
        "The Deployment controller scales the new ReplicaSet of {name} from {before} to {after}, because maxSurge "
        "allows {total_max:#Pod} in total.",
    ),
    "deployment.scale-down-old": (
        "The Deployment controller scales the old ReplicaSet of {name} from {before} to {after}, because only "
        "{available_min} of {available:#available Pod} must stay available.",
    ),
    "deployment.scale-down-unavailable": (
        "The Deployment controller scales the old ReplicaSet of {name} from {before} to {after}, because it has "
        "unavailable Pods.",
    ),
    "kubelet.container.image-pull-back-off": (
        "The kubelet cannot pull the image {image} for {subjects}, so it backs off for {delay:duration} before it "
        "tries again. The error is: {error}",
    ),
    "kubelet.container.crash-loop": (
        "The kubelet backs off for {delay:duration} before it restarts container {part} of Pod {name}, which {cause}. "
        "The backoff doubles with each restart, up to 5 min.",
    ),
    "preemption.victim.lower-priority": (
        "`{preemptor_app}` has a higher priority ({preemptor_priority}) than `{app}` ({priority}), so the scheduler "
        "preempts {subjects} to make room on {node} for Pod {preemptor}.",
    ),
    "taint-eviction.countdown": (
        "The taint eviction controller starts a timer for {subjects}, which {count:?tolerates|tolerate} the taint for "
        "{seconds:duration}.",
    ),
    "taint-eviction.toleration-expired": (
        "The toleration of {seconds:duration} expires, so the taint eviction controller evicts {subjects}.",
    ),
    "node.pod-readiness.mark-not-ready": (
        "The node controller marks {subjects} as not ready, so Services normally stop sending traffic to "
        "{count:?it|them}.",
    ),
}

AGENTS = {
    "kubelet": "the kubelet", "kube-proxy": "kube-proxy", "runtime": "the container runtime",
    "network-policy": "the NetworkPolicy agent",
}  # fmt: skip
ACTORS = {
    "apiserver": "the API server", "kubectl": "a user", "you": "a user", "scheduler": "the scheduler",
    "controller-manager": "the controller manager", "cluster-autoscaler": "the cluster-autoscaler",
    "horizontal-pod-autoscaler": "the HPA controller", "generic-garbage-collector": "the garbage collector",
    "pod-garbage-collector": "the Pod garbage collector", "persistent-volume-binder": "the PersistentVolume controller",
}  # fmt: skip
SPELLINGS = (
    "ReplicaSet", "Deployment", "DaemonSet", "StatefulSet", "Job", "CronJob", "EndpointSlice", "ResourceQuota",
    "TTL-after-finished", "PVC protection", "PV protection", "attach/detach",
)  # fmt: skip
USER_VERBS = {
    What.CREATED: "creates {who}", What.DELETED: "deletes {who}", What.GONE: "deletes {who}",
    What.SCALED: "scales {who} from {old} to {new}", What.TEMPLATE_CHANGED: "changes the Pod template of {who}",
    What.NODE_CORDONED: "cordons {who}", What.NODE_UNCORDONED: "uncordons {who}",
    What.NODE_TAINTED: "adds the taint {key}:{effect} to {who}", What.POD_BOUND: "binds {who} to {nodes}",
}  # fmt: skip
FAULT_TITLES = {
    "hold": "Messages delayed", "release": "Messages delivered",
    "crash": "Crash", "stop": "Shutdown", "restart": "Restart", "partition": "Network partition",
    "repair": "Network repaired", "pause": "Pause", "resume": "Resume", "lag": "Late watch events",
}  # fmt: skip


def spec_of(news: News, now: float) -> StopSpec:
    """Returns the words of a stop at the time `now`."""
    first = news.sources[0]
    if isinstance(first, DecisionRecord) and not news.succeeded:
        others = f" The same applies to {_named(news.objects[1:])}." if news.objects[1:] else ""
        return StopSpec(f"{_title(first.rule.id)} (attempt)", escape_markdown(describe_attempt(first) + others))
    if isinstance(first, DecisionRecord):
        title, text = _title(first.rule.id), _of_decisions(news, now)
    elif isinstance(first, Fact):
        title, text = _of_facts(news)
    else:
        title, text = _of_line(first, news)
    text = " ".join(text.split())
    sentences = SENTENCE_END.split(text if text.endswith(".") else f"{text}.")
    said = next((n for n in range(1, len(sentences)) if len(" ".join(sentences[:n]).split()) >= SAY_WORDS), None)
    say, note = (" ".join(each) for each in (sentences[:said], sentences[said:] if said else ()))
    return StopSpec(title, " ".join(filter(None, (say, _others(news, text)))), note)


def spec_of_script(lines: Sequence[Line]) -> StopSpec:
    """Returns the words of a stop for a step's `say`, its question or its actions."""
    say = next((line.text for line in lines if line.style == "say"), "")
    ask = next((line.ask for line in lines if line.ask), None)
    steps = [line for line in lines if line.style == "step"]
    commands = [line.text for line in steps if line.text.startswith("kubectl ")]
    faults = [line for line in lines if line.style == "fault"]
    packet = next((_of_packet(line) for line in lines if line.actor == "packet"), [])
    errors = [line.text.removeprefix(REFUSED) for line in lines if line.text.startswith(REFUSED)]
    if faults:
        title = FAULT_TITLES.get(faults[-1].verb, "Fault" if faults[-1].verb else faults[-1].actor.capitalize())
        if faults[-1].only == WRITES:
            title = "Slow writes"
        if len({line.verb for line in faults}) > 1:
            title = "Faults"
        told = [describe_fault(line) for line in faults[:FAULTS_MAX]]
        told += [f"kubesim injects {len(faults) - FAULTS_MAX} more."] if len(faults) > FAULTS_MAX else []
    elif commands:
        words = list(takewhile(COMMAND_WORD.fullmatch, LEADING_FLAGS.sub(r"\1", commands[0]).split()[:3]))
        title = " ".join(word for n, word in enumerate(words) if n < 2 or words[1] in ("rollout", "set"))
        failure = ", which fails" if len(commands) == 1 else ", and kubectl reports an error"
        told = [f"You run {join_names([code_span(each) for each in commands])}{failure if errors else ''}."]
    elif steps:  # Of a lab's script.
        title = "Step"
        told = [escape_markdown(f"A step of the {steps[0].actor}: {join_names([line.text for line in steps])}.")]
    elif packet:
        first, *rest = [say, *packet] if say else packet
        return StopSpec("Requests", first, " ".join(rest), figure="request-path")
    elif errors:
        title, told = "Command failed", [f"kubectl reports an error: {escape_markdown(errors[0].rstrip('.'))}."]
    else:
        title, told = "Question" if ask else "Explanation", []
    return StopSpec(title, say or " ".join(told), " ".join(packet), ask=ask)


def _of_packet(line: Line) -> list[str]:
    route, _, result = escape_markdown(line.text).partition(": ")
    sender, _, receiver = route.partition(" → ")
    if result.startswith("skipped "):
        return [f"The requests from {sender} to {receiver} are {result}."]
    return [f"A client sends requests from {sender} to {receiver}.", f"The result: {result}."]


def describe_actor(actor: str) -> str:
    """`the ReplicaSet controller`, `the kubelet on node-1`. A program that kubesim does not know keeps its name."""
    program, _, host = actor.partition("/")
    if program in AGENTS:
        return f"{AGENTS[program]} on {host}" if host else AGENTS[program]
    if program in ("apiserver", "etcd") and host:
        return host
    if program in ACTORS:
        return ACTORS[program]
    if program == "traffic":
        return f'the client "{host}"'
    if not program.endswith("-controller") and component_of(actor) != CONTROLLER_MANAGER:
        return host or program
    name = program.removesuffix("-controller")
    letters = name.replace("-", "")
    spelled = (each for each in SPELLINGS if re.sub(r"\W", "", each).lower() == letters)
    return f"the {next(spelled, name.replace('-', ' '))} controller"


def _title(type_: str) -> str:
    prefix = max((each for each in TITLES if type_.startswith(each)), key=len, default="")
    return TITLES.get(prefix) or type_.partition(".")[0].replace("-", " ").replace("_", " ").capitalize()


def _named(keys: Iterable[str]) -> str:
    """`Pod a`, `Pods a and b`, `Nodes a, b, c and 4 more`. The objects have the same kind."""
    names = [short_name(key).partition(" ") for key in dict.fromkeys(keys)]
    kind = names[0][0] if len(names) == 1 else plural_of(names[0][0])
    return f"{kind} {join_names([name for _, _, name in names])}"


def app_of(pod: str) -> str:
    """`web` for `web-7887448d46-krrfl`."""
    return re.sub(r"(-[bcdfghjklmnpqrstvwxz2456789]{5,10}){1,2}$", "", pod)


def _capitalized(text: str) -> str:
    return text[0].upper() + text[1:] if text.startswith(("the ", "a ", "each ")) else text


def _of_decisions(news: News, now: float) -> str:
    records = [each for each in news.sources if isinstance(each, DecisionRecord)]
    record = records[0]
    kind, _, key = record.subject.partition(" ")
    namespace, _, name = key.rpartition("/")
    fields: dict[str, Any] = {"kind": kind, "name": name, "namespace": namespace, "part": record.decision.part}
    fields["waits_for"] = format_blockers(record.decision.waits_for)
    if record.until_ns is not None:
        fields["wait"] = format_duration(max(0.0, record.until_ns / 1e9 - now))
    fields |= record.values
    known: dict[str, Any] = fields | {"subjects": _named(news.objects), "count": len(news.objects)}
    created = [each.object for each in news.written if each.what is What.CREATED and each.kind == "Pod"]
    if created and len(news.objects) == 1:  # The sentences name one owner.
        known["created"] = _named(created)
    known["actor"] = _capitalized(describe_actor(record.by))
    known["app"] = app_of(name)
    known["preemptor_app"] = app_of(str(fields.get("preemptor", "")))
    for field, value in record.values.items():  # A sentence must be true of all the decisions.
        if any(each.values.get(field) != value or each.rule != record.rule for each in records):
            known.pop(field, None)
    if record.rule.id == "replicaset.scale-up" and known.get("desired") != known.get("actual", 0) + len(created):
        known.pop("actual", None)  # It has changed between the decisions, or a Pod was refused.
    for template in next((each for start, each in SENTENCES.items() if record.rule.id.startswith(start)), ()):
        with suppress(SentenceError):
            return fill_markdown(template, known)
    try:
        text = fill_markdown(record.rule.text, fields, allows_empty=True)
    except SentenceError:  # Only in a damaged recording.
        return escape_markdown(_capitalized(f"{describe_actor(record.by)} applies the rule {record.rule.id}."))
    if record.rule.effect is Effect.ACTS or NAMES_ACTOR.search(text) or record.by.startswith(("etcd", "runtime/")):
        return text
    text = text[0].lower() + text[1:] if COMMON_WORD.match(text) else text
    return f"{escape_markdown(_capitalized(describe_actor(record.by)))} reports that {text}"


def _others(news: News, text: str) -> str:
    """Names the other objects of a decision whose text is about the first."""
    first, *others = news.objects or [""]
    pods = [
        each for each in news.written if each.kind == "Pod" and each.what in (What.CREATED, What.DELETED, What.GONE)
    ]
    if news.type.startswith("deployment.") and pods:
        return _of_rollout_pods(news, pods)
    if not others or not isinstance(news.sources[0], DecisionRecord) or _named([first, *others]) in text:
        return ""
    if news.type == "pod-ranking":
        verb = "It also deletes"
    elif all(each.values == news.sources[0].values for each in news.sources if isinstance(each, DecisionRecord)):
        verb = "This also affects"
    else:  # Their nodes or numbers are not those of the text.
        verb = "The situation is similar for"
    return "" if first.startswith("Member ") else f"{verb} {escape_markdown(_named(others))}."


def _of_rollout_pods(news: News, pods: Sequence[Fact]) -> str:
    """What the ReplicaSet controller does after a step of a rollout."""
    actions = []
    if created := [each.object for each in pods if each.what is What.CREATED]:
        steps = [each.values for each in news.sources if isinstance(each, DecisionRecord)]
        is_scale_down = all(each.get("after", 0) < each.get("before", 0) for each in steps)
        reason = " for the previous replica count" if is_scale_down else ""
        actions.append(f"creates {_named(created)}{reason}")
    if deleted := [each.object for each in pods if each.what is not What.CREATED]:
        actions.append(f"deletes {_named(deleted)}")
    return f"The ReplicaSet controller {', and '.join(actions)}."


def _of_facts(news: News) -> tuple[str, str]:
    facts = [each for each in news.sources if isinstance(each, Fact)]
    fact = facts[-1]
    what = What.POD_READY if news.type == What.POD_READY else fact.what
    who = _named(news.objects)
    is_many = len(news.objects) > 1
    title = _title(what) if what in TITLES else f"{fact.kind} {'deleted' if what is What.GONE else what}"
    actor = describe_actor(news.actor)
    if what is What.POD_READY:
        actor = "the kubelets report" if news.actor == "kubelet" and is_many else f"{actor or 'the kubelet'} reports"
        return title, escape_markdown(_capitalized(f"{actor} that {who} {'are' if is_many else 'is'} ready."))
    if what in USER_VERBS:
        actor = actor or ("the scheduler" if what is What.POD_BOUND else _unknown_writer(fact))
        if what in (What.SCALED, What.NODE_TAINTED):  # The sentence has the values of one fact.
            who = _named(each.object for each in facts if each.values == fact.values)
        done = USER_VERBS[what].format_map(dict(fact.values) | {"who": who, "nodes": _nodes_of(facts)})
        return title, escape_markdown(_capitalized(f"{actor} {done}."))
    if what is What.REPORTED:
        text = f"{actor or 'the control plane'} reports {fact.get('reason')} for {who}: {fact.get('message')}"
        return str(fact.get("reason")), escape_markdown(_capitalized(text))
    if what is What.CONDITION_CHANGED:
        title = f"{fact.get('type')}={fact.get('status')}"
        reason = f" ({fact.get('reason')})" if fact.get("reason") else ""
        text = f"{actor or 'the control plane'} sets {title}{reason} on {who}."
        if fact.get("type") == "DisruptionTarget" and fact.get("status") == "True":
            title = "Preemption" if fact.get("reason") == "PreemptionByScheduler" else "Eviction"
        return title, escape_markdown(_capitalized(text))
    why = f", because {describe_reasons(fact.why)}" if fact.why else ""
    actor = actor or ("the control plane" if what is What.POD_UNREADY else "the kubelet")
    text = f"{actor} reports that {short_name(fact.object)} {text_of(fact)}{why}."
    others = [key for key in news.objects if key != fact.object]
    return title, escape_markdown(
        _capitalized(text + (f" The situation is similar for {_named(others)}." if others else ""))
    )


def _nodes_of(facts: Sequence[Fact]) -> str:
    """The nodes in the order of their Pods, or `2 nodes (a and b)` if the two lists do not correspond."""
    by_pod = {each.object: each.get("node") or "" for each in facts}
    nodes = list(dict.fromkeys(by_pod.values()))
    return join_names(nodes) if len(nodes) in (1, len(by_pod)) else f"{len(nodes)} nodes ({join_names(sorted(nodes))})"


def _unknown_writer(fact: Fact) -> str:
    """A recording of a real cluster does not identify writers."""
    if fact.what is What.NODE_TAINTED and fact.get("key").startswith("node.kubernetes.io/"):
        return "the control plane"
    return "the Deployment controller" if fact.kind == "ReplicaSet" else "a request to the API server"


def _of_line(line: Line, news: News) -> tuple[str, str]:
    actor = describe_actor(line.actor)
    nodes = join_names(sorted((key.partition(" ")[2] for key in news.objects), key=lambda name: (len(name), name)))
    if line.type == What.HEARTBEAT_MISSED:
        text = f"The control plane no longer receives heartbeats from {nodes}"
    elif line.type == What.HEARTBEAT_RESUMED:
        text = f"The control plane receives heartbeats from {nodes} again"
    elif line.type == What.EVICTION_DUE:
        wait = format_duration(line.due - line.seconds)
        text = f"The taint eviction controller evicts Pods from {nodes} in {wait}, unless the taint is removed"
    elif re.match(r"(has|is|gets|was|sends) ", line.text):
        text = f"{actor} {line.text}"
    elif actor:
        text = f"{actor} reports that {line.text}"
    else:
        text = line.text
    title = _title(line.type) if line.type in TITLES else "Warning" if line.style == "warning" else "Output"
    if line.actor.startswith(CLIENT):
        text += f". The first one fails because {line.because}" if line.because else ""
        title = {"warning": "Requests fail", "change": "Requests succeed again"}.get(line.style, "Traffic summary")
    return title, escape_markdown(_capitalized(text))


def describe_fault(line: Line) -> str:
    """A sentence in Markdown."""
    if line.text.startswith("skipped "):
        return f"The {line.actor} action is {escape_markdown(line.text)}."
    if line.only:
        return _capitalized(escape_markdown(line.text.replace(line.target, describe_actor(line.target), 1) + "."))
    ends = values(verb=line.verb, target=describe_actor(line.target), peer=describe_actor(line.peer))
    text = headline(Fact(What.FAULT, ends)) or f"kubesim injects the fault {code_span(line.text)}."
    return _capitalized(text) if line.verb else f"The {line.actor} changes: {code_span(line.text)}."
