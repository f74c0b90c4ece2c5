"""The rules of the EndpointSlice and mirroring controllers, which explain the endpoints of a Service."""

from kubesim.sim import Effect, Rule

EXTERNAL_NAME = Rule(
    "endpoints.external-name",
    Effect.SETTLED,
    brief="an ExternalName Service has no endpoints",
    text="Service {name} has the type ExternalName, so it is only a DNS alias for {target} and gets no endpoints.",
    controlled_by="spec.type",
)
NO_SELECTOR = Rule(
    "endpoints.no-selector",
    Effect.SETTLED,
    brief="without a selector, no endpoints are created",
    text="Service {name} has no selector, so the EndpointSlice controller creates no endpoints for it. It has only "
    "those that a user or another program creates, or that remain from an earlier selector.",
    remedy="Add `spec.selector`, or create an EndpointSlice with the label kubernetes.io/service-name={name}.",
    controlled_by="spec.selector",
)
NO_PODS = Rule(
    "endpoints.no-pods",
    Effect.WAITS,
    brief="no Pod matches {selector}",
    text="Service {name} has no endpoints, because no Pod in the namespace {namespace} matches its selector "
    "{selector}. A Pod needs all of these labels.",
    remedy="Compare `spec.selector` with `kubectl get pods -n {namespace} --show-labels`. A Service selects the "
    "labels of Pods, not those of their Deployment.",
    controlled_by="spec.selector",
)
SIMILAR_PODS = Rule(
    "endpoints.similar-labels",
    Effect.WAITS,
    brief="no Pod matches {selector}",
    text="Service {name} has no endpoints, because no Pod in the namespace {namespace} matches its selector "
    "{selector}. The closest labels seen on a Pod there were {closest}.",
    remedy="Make `spec.selector` and the labels in the Pod template agree, or create the missing Pods. A Pod needs "
    "all labels of the selector.",
    controlled_by="spec.selector",
)
NONE_READY = Rule(
    "endpoints.none-ready",
    Effect.WAITS,
    brief="it selects {pods:#Pod}, but none is ready",
    text="Service {name} has no ready endpoints: it selects {pods:#Pod}, but only a Pod that is Ready, has an IP "
    "address and is not terminating becomes one.",
    remedy="Fix what keeps the Pods from being Ready, for example a failing readiness probe.",
    controlled_by="spec.publishNotReadyAddresses, the Pods' readinessProbe",
)
SOME_READY = Rule(
    "endpoints.some-ready",
    Effect.WAITS,
    brief="{ready} of {pods:#Pod} ready",
    text="Service {name} has {ready:#ready endpoint} for the {pods} Pods that it selects. The others are not Ready "
    "or are terminating: {waits_for}.",
    remedy="Each Pod becomes a ready endpoint when it is Ready and has an IP address.",
    controlled_by="spec.publishNotReadyAddresses, the Pods' readinessProbe",
)
ALL_READY = Rule(
    "endpoints.all-ready",
    Effect.SETTLED,
    brief="{ready:#ready endpoint}",
    text="Service {name} has {ready:#ready endpoint}, one for each active Pod that matches its selector {selector}.",
    controlled_by="spec.selector",
)
PORT_MISSING = Rule(
    "endpoints.named-port-missing",
    Effect.REFUSES,
    brief="no container port is named {port}",
    text="Service {name} sends no traffic for its targetPort {port} to {pods:#selected Pod}, because no container "
    "there declares a port with that name and protocol.",
    remedy="Name the container port {port} in the Pod template, or set `targetPort` to a number.",
    controlled_by="spec.ports[].targetPort",
)
MIRROR = Rule(
    "endpoints.mirroring.mirror",
    Effect.SETTLED,
    brief="the Service has no selector, so its Endpoints are copied",
    text="The mirroring controller copies the Endpoints {name} to EndpointSlices, because Service {name} has no "
    "selector.",
    controlled_by="spec.selector",
)
DO_NOT_MIRROR = Rule(
    "endpoints.mirroring.stop",
    Effect.ACTS,
    brief="no Endpoints to copy, so the EndpointSlices are deleted",
    text="The mirroring controller deleted the mirrored EndpointSlices of {name}. It mirrors only Endpoints that "
    "have a Service without a selector and do not opt out.",
    controlled_by="spec.selector",
)
