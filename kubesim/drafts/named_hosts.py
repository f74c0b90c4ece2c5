"""Finds the Services that are hosts in the variables and arguments of a workload. Mounted files are not read."""

import base64
import re
from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.drafts.application import CLUSTER_DOMAIN, Application, namespace_of
from kubesim.testing.applications.model.workloads import Workload

HOST = r"([a-z][a-z0-9.-]*)"
ADDRESSES = (
    re.compile(rf"://(?:[^/\s]*@)?{HOST}(?::(\d+))?(?![\w.@:-])"),  # postgres://user:password@db:5432
    re.compile(rf"(?<![\w./:-]){HOST}:(\d+)(?![\w.@-])"),  # db:5432
    re.compile(rf"(?i:\b(?:host|server|data source))\s*=\s*(?:tcp:)?{HOST}(?:,(\d+))?(?![\w.:-])"),  # Server=db;
)
OF_HOST = re.compile(
    r"(HOSTS?|HOST_?NAME|SERVERS?|SERVICE(_NAME)?|ADDR|ADDRESS|URL|URI|ENDPOINT|BROKERS?)$", re.IGNORECASE
)
# These settings hold the address of a client, of a link in a page or of the program itself.
NO_CALL = re.compile(
    r"ORIGIN|CORS|ALLOWED|TRUSTED|NO_PROXY|FRONTEND|CLIENT_URL|REDIRECT|CALLBACK|ADVERTISE|OTEL_SERVICE", re.IGNORECASE
)


class Setting(NamedTuple):
    """A variable or an argument. Its value may be a credential, so only its label is printed."""

    name: str
    value: str
    label: str
    source: str = ""  # The ConfigMap or Secret of `envFrom`.


class NamedHost(NamedTuple):
    """A setting has a Service as its host."""

    label: str
    host: str
    port: int | None
    service: Object
    is_listed: bool  # The value has several Services, which may be alternatives.
    is_shared: bool  # It comes from a source that also names the workload itself, so it may be meant for another one.


def named_hosts(application: Application, workload: Workload, containers: list[Object]) -> list[NamedHost]:
    """The Services of other workloads that these containers name."""
    settings = [each for container in containers for each in _settings_of(application, workload.namespace, container)]
    found = [(each, _hosts_in(each, application, workload.namespace)) for each in settings]
    own = application.services_of(workload)
    shared = {each.source for each, hosts in found if any(service in own for _, service in hosts.values())} - {""}
    return [
        NamedHost(setting.label, host, port, service, len(hosts) > 1, setting.source in shared)
        for setting, hosts in found
        for host, (port, service) in hosts.items()
        if service not in own
    ]


def _hosts_in(setting: Setting, application: Application, namespace: str) -> dict[str, tuple[int | None, Object]]:
    if NO_CALL.search(setting.name):
        return {}
    addresses = [each for pattern in ADDRESSES for each in pattern.findall(setting.value)]
    if OF_HOST.search(setting.name) or CLUSTER_DOMAIN.search(setting.value):
        addresses += [(each.strip(), "") for each in setting.value.split(",")]
    found: dict[str, tuple[int | None, Object]] = {}
    for host, port in addresses:
        if re.fullmatch(HOST, host) and (service := application.service_at(host, namespace)) is not None:
            found.setdefault(host, (int(port) if port else None, service))
    services = [service for _, service in found.values()]
    if len(services) > 1 and all(each is services[0] for each in services):  # The members of one set.
        name = f"{services[0]['metadata']['name']}.{namespace_of(services[0])}".removesuffix(f".{namespace}")
        return {name: next(iter(found.values()))}
    return found


def _settings_of(application: Application, namespace: str, container: Object) -> Iterator[Setting]:
    variables: dict[str, Setting] = {}
    for source in container.get("envFrom") or ():
        for kind, key in (("ConfigMap", "configMapRef"), ("Secret", "secretRef")):
            owner = (source.get(key) or {}).get("name")
            for entry, value in _data_of(application.get(kind, namespace, owner)).items():
                name = source.get("prefix", "") + entry
                variables[name] = Setting(name, value, name, f"{kind}/{owner}")
    for variable in container.get("env") or ():
        value = str(variable.get("value") or "")
        for kind, key in (("ConfigMap", "configMapKeyRef"), ("Secret", "secretKeyRef")):
            if reference := (variable.get("valueFrom") or {}).get(key):
                value = _data_of(application.get(kind, namespace, reference.get("name"))).get(reference["key"], "")
        variables[variable["name"]] = Setting(variable["name"], value, variable["name"])
    yield from variables.values()
    option = ""
    for word in " ".join(map(str, (*(container.get("command") or ()), *(container.get("args") or ())))).split():
        name, equals, value = word.partition("=")
        has_name = equals and re.fullmatch(r"[\w.-]+", name)
        yield Setting(name, value, "an argument") if has_name else Setting(option, word, "an argument")
        option = word if word.startswith("-") and not equals else ""


def _data_of(obj: Object | None) -> dict[str, str]:
    if obj is None:
        return {}
    values = {key: str(value) for key, value in (obj.get("data") or {}).items()}
    if obj["kind"] == "Secret":
        values = {key: _decoded(value) for key, value in values.items()}
    return values | {key: str(value) for key, value in (obj.get("stringData") or {}).items()}


def _decoded(value: str) -> str:
    """The API server later rejects a value that is not base64, with an exact message."""
    try:
        return base64.b64decode(value).decode(errors="replace").strip()
    except ValueError:
        return ""
