"""Programs that use their ServiceAccount token to create Secrets for other Pods.

ingress-nginx's `kube-webhook-certgen` creates a certificate and injects its CA into webhook configurations. `argocd
admin redis-initial-password` creates a password. Operators create the certificates of their own webhooks. The
generated keys are placeholders.
"""

import base64
import json
import re
from collections.abc import Generator, Sequence
from hashlib import sha256
from itertools import chain, repeat
from typing import Any

from kubesim.api.traffic import ANSWERED, HttpCall
from kubesim.api.wire import ASSUMED_OPERATOR
from kubesim.containers.program import ERR, Effect, Program, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.net_tools import dial
from kubesim.containers.shell.shell import Shell

TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount/token"
SERVER = "10.96.0.1"
PORT = 443
WEBHOOKS = {"patch-mutating": "mutatingwebhookconfigurations", "patch-validating": "validatingwebhookconfigurations"}
Answer = tuple[int, Any]
TRUSTING = (  # Groups and resources that have a caBundle.
    *(("admissionregistration.k8s.io", plural) for plural in WEBHOOKS.values()),
    ("apiregistration.k8s.io", "apiservices"),
    ("apiextensions.k8s.io", "customresourcedefinitions"),
)
PATHS = [f"/apis/{group}/v1/{plural}" for group, plural in TRUSTING]
OF_CERTIFICATE = re.compile(r"cert|tls|webhook")  # Matches the names of certificate Secrets.
# The polling intervals of a simulated operator. They also retry what `inject_authority` could not write.
FIRST_PAUSES = (1.0, 4.0, 10.0, 15.0)
LATER_PAUSE = 60.0


def call_api_server(
    shell: Shell, method: str, path: str, body: Any = None, user_agent: str = ""
) -> Generator[Effect, bytes | None, Answer]:
    """Sends a request to the API server; returns the status code (0 without a response) and the body."""
    token = (shell.files.read(TOKEN) or b"").decode()
    headers = {"authorization": f"Bearer {token}", "content-type": "application/json", "user-agent": user_agent}
    if method == "PATCH":
        headers["content-type"] = "application/merge-patch+json"
    call = HttpCall(method, path, headers, json.dumps(body).encode() if body is not None else b"", tls=True)
    reply = yield from dial(shell, SERVER, PORT, data=call)
    return (
        (reply.code, json.loads(reply.body or b"{}")) if reply.outcome == ANSWERED else (0, {"message": reply.reason})
    )


def fake_key(kind: str, *seeds: str) -> str:
    """A text that looks like a key or a certificate."""
    digest = b"".join(sha256(f"{kind}{index}{seeds}".encode()).digest() for index in range(12))
    text = base64.b64encode(digest).decode()
    lines = "\n".join(text[place : place + 64] for place in range(0, len(text), 64))
    return f"-----BEGIN {kind}-----\n{lines}\n-----END {kind}-----\n"


def _options(words: Sequence[str]) -> dict[str, str]:
    pairs = (word.lstrip("-").partition("=") for word in words if word.startswith("--"))
    return {name: value or "true" for name, _, value in pairs}


def _write_secret(shell: Shell, namespace: str, name: str, data: dict[str, str]) -> Program:
    """Creates a Secret unless it exists; returns 1 if the request is rejected."""
    path = f"/api/v1/namespaces/{namespace}/secrets"
    code, said = yield from call_api_server(shell, "GET", f"{path}/{name}")
    if code == 404:
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": namespace},
                  "data": {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}}  # fmt: skip
        code, said = yield from call_api_server(shell, "POST", path, secret)
    if code in (200, 201):
        return 0
    yield Write(ERR, f"error writing secret {namespace}/{name}: {said.get('message', '')}\n".encode())
    return 1


def certgen(shell: Shell, words: Sequence[str]) -> Program:
    """`create` creates the Secret, and `patch` injects its CA into webhook configurations."""
    options = _options(words)
    namespace = options.get("namespace", shell.environment.namespace or "default")
    name = options.get("secret-name", "")
    if not words or words[0] not in ("create", "patch"):
        raise NotSimulatedError("this command", "It supports `create` and `patch`.")
    if words[0] == "create":
        host = options.get("host", "")
        data = {
            "ca": fake_key("CERTIFICATE", "ca", host),
            options.get("cert-name", "cert"): fake_key("CERTIFICATE", host),
            options.get("key-name", "key"): fake_key("EC PRIVATE KEY", host),
        }
        return (yield from _write_secret(shell, namespace, name, data))
    code, secret = yield from call_api_server(shell, "GET", f"/api/v1/namespaces/{namespace}/secrets/{name}")
    if code != 200:
        yield Write(ERR, f"no secret with '{name}' in '{namespace}'\n".encode())
        return 1
    for option, plural in WEBHOOKS.items():
        if options.get(option, "true") != "true":
            continue
        path = f"/apis/admissionregistration.k8s.io/v1/{plural}/{options.get('webhook-name', '')}"
        code, found = yield from call_api_server(shell, "GET", path)
        if code == 200:
            for webhook in found.get("webhooks") or ():
                webhook["clientConfig"]["caBundle"] = secret["data"]["ca"]
                webhook["failurePolicy"] = options.get("patch-failure-policy") or webhook["failurePolicy"]
            code, found = yield from call_api_server(shell, "PUT", path, found)
        if code != 200:
            yield Write(ERR, f"failed patching webhook: {found.get('message', '')}\n".encode())
            return 1
    return 0


def argocd(shell: Shell, words: Sequence[str]) -> Program:
    """`argocd admin redis-initial-password`."""
    if list(words[:2]) != ["admin", "redis-initial-password"]:
        raise NotSimulatedError("this command", "It supports only `admin redis-initial-password`.")
    namespace = shell.environment.namespace or "default"
    password = sha256(f"argocd{namespace}".encode()).hexdigest()[:16]
    return (yield from _write_secret(shell, namespace, "argocd-redis", {"auth": password}))


def operator(shell: Shell) -> Program:
    """What Gatekeeper, KEDA and similar operators do at startup, if their ServiceAccount is allowed to.

    They write a certificate to the Secrets that their Pods wait for, and its CA to every empty caBundle that refers
    to a Service in their namespace. Upstream: github.com/open-policy-agent/cert-controller.
    """
    namespace = shell.environment.namespace
    authority = _authority_of(namespace)
    for number, pause in enumerate(chain(FIRST_PAUSES, repeat(LATER_PAUSE))):
        yield Sleep(pause)
        may = number < len(FIRST_PAUSES) and (yield from _write_certificates(shell, namespace, authority))
        for path in PATHS if number < len(FIRST_PAUSES) else PATHS[: len(WEBHOOKS)]:
            may |= yield from _write_authority(shell, path, namespace, authority)
        if number and not may:  # On the first attempt, its RBAC roles may not exist yet.
            break
    return 0


def inject_authority(shell: Shell) -> Program:
    """What such an operator does when a watch reports an empty caBundle."""
    namespace = shell.environment.namespace
    for path in PATHS:
        yield from _write_authority(shell, path, namespace, _authority_of(namespace))
    return 0


def _authority_of(namespace: str) -> str:
    return base64.b64encode(fake_key("CERTIFICATE", "ca", namespace).encode()).decode()


def _assumed_call(shell: Shell, method: str, path: str, body: Any = None) -> Generator[Effect, bytes | None, Answer]:
    """A request that the real program may never send, so its denial is not reported as the user's problem."""
    return call_api_server(shell, method, path, body, user_agent=ASSUMED_OPERATOR)


def _write_certificates(shell: Shell, namespace: str, authority: str) -> Generator[Effect, bytes | None, bool]:
    """Fills empty certificate Secrets, and creates the missing ones that Pods mount.

    Returns whether the operator has permission to read Secrets.
    """
    path = f"/api/v1/namespaces/{namespace}"
    data = {"ca.crt": authority} | {
        name: base64.b64encode(fake_key(kind, namespace).encode()).decode()
        for name, kind in (("tls.crt", "CERTIFICATE"), ("tls.key", "EC PRIVATE KEY"))
    }
    code, listed = yield from _assumed_call(shell, "GET", f"{path}/secrets")
    secrets = {each["metadata"]["name"]: each for each in listed.get("items", ())}
    pods = (yield from _assumed_call(shell, "GET", f"{path}/pods"))[1].get("items", ())
    mounted = [
        each["secret"]["secretName"] for pod in pods for each in pod["spec"].get("volumes", ()) if "secret" in each
    ]
    for name in filter(OF_CERTIFICATE.search, dict.fromkeys((*secrets, *mounted))):
        if name not in secrets:
            secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": data}
            yield from _assumed_call(shell, "POST", f"{path}/secrets", secret)
        elif not any((secrets[name].get("data") or {}).values()):
            secret = {"apiVersion": "v1", "kind": "Secret", **secrets[name], "data": data}
            yield from _assumed_call(shell, "PUT", f"{path}/secrets/{name}", secret)
    return code != 403


def _write_authority(shell: Shell, path: str, namespace: str, authority: str) -> Generator[Effect, bytes | None, bool]:
    """Fills the empty caBundles of the objects at `path`; returns whether it has permission to read them."""
    code, listed = yield from _assumed_call(shell, "GET", path)
    kind = {"apiVersion": listed.get("apiVersion"), "kind": listed.get("kind", "").removesuffix("List")}
    objects = [kind | each for each in listed.get("items", ())]
    for name in _usual_names(shell, path.rpartition("/")[2]) if code == 403 else ():
        answer = yield from _assumed_call(shell, "GET", f"{path}/{name}")
        objects += [answer[1]] if answer[0] == 200 else []
    for found in objects:
        waiting = without_authority(found, namespace)
        for config in waiting:
            config["caBundle"] = authority
        own = f"{path}/{found['metadata']['name']}"
        if waiting and (yield from _assumed_call(shell, "PUT", own, found))[0] == 403:
            yield from _assumed_call(shell, "PATCH", own, found)
    return code != 403 or bool(objects)


def without_authority(found: Any, namespace: str) -> list[Any]:
    """The parts of an object that refer to a Service in `namespace` and have no caBundle."""
    spec = found.get("spec") or {}
    callers = (*(found.get("webhooks") or ()), (spec.get("conversion") or {}).get("webhook") or {})
    return [
        config
        for config in (spec, *(each.get("clientConfig") or {} for each in callers))
        if (config.get("service") or {}).get("namespace") == namespace
        and config.get("caBundle", "") in ("", "Cg==")  # A newline, the placeholder in Helm charts.
        and not config.get("insecureSkipTLSVerify")
    ]


def _usual_names(shell: Shell, plural: str) -> list[str]:
    """The likely webhook names of an operator that may not list them: its Service's name, or kubebuilder's."""
    hosts = [name.lower().replace("_", "-") for name in shell.environment.variables if "WEBHOOK" in name]
    services = [name.removesuffix("-service-host") for name in hosts if name.endswith("-service-host")]
    ending = plural.replace("webhookconfigurations", "-webhook-configuration")
    return [name for each in services if ending != plural for name in (each, f"{each.partition('webhook')[0]}{ending}")]


INSTALLERS = {"argocd": argocd, "kube-webhook-certgen": certgen}
