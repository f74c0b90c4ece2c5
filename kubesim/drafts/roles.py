"""Classifies a workload by its program, to choose the entry of a lesson and the node that fails."""

import re
from enum import Enum, auto

from kubesim.api.stored import Object
from kubesim.containers.known_images import group_of, known_image, row, stores_data

# A request often succeeds without these stores. Their ports also identify compatible and custom images.
SECONDARY_STORES = (
    "azurite", "elasticsearch", "etcd", "influxdb", "kafka", "localstack", "meilisearch", "memcached", "minio/minio",
    "rabbitmq", "redis", "solr", "zookeeper",
)  # fmt: skip
# The known images that administer or imitate another service, apart from those for monitoring and for queues.
CONSOLES = (
    "adminer", "chronograf", "cloudbeaver", "maildev", "mailhog", "mailpit", "mongo-express", "pgadmin4", "phpmyadmin",
    "portainer", "portainer-ce", "redis-commander", "redisinsight",
)  # fmt: skip
AUXILIARY_NAME = re.compile(
    r"(^|-|pg|my)admin|exporter|monitor|swagger|flower$"
    r"|(^|-)(cypress|docs|e2e|locust|metrics|playwright|tests?|worker)($|-)"
)


class Role(Enum):
    """What a workload is to the application."""

    SERVER = auto()
    DATABASE = auto()
    SECONDARY_STORE = auto()  # A cache, a broker, a search index or an object store.
    TOOL = auto()  # It monitors or administers the others.

    @property
    def stores_data(self) -> bool:
        """Whether it is one of the two kinds of store."""
        return self in (Role.DATABASE, Role.SECONDARY_STORE)


def role_of(template: Object) -> Role:
    """The role of a Pod template. A sidecar, such as an exporter, does not make it a tool."""
    containers = template["spec"]["containers"]
    if (store := store_in(template)) is not None:
        return Role.SECONDARY_STORE if _is_secondary(store) else Role.DATABASE
    return Role.TOOL if all(_is_tool(each["image"]) for each in containers) else Role.SERVER


def store_in(template: Object) -> Object | None:
    """The container that stores data. Only its first port counts: some web servers also declare their database's."""
    containers: list[Object] = template["spec"]["containers"]
    return next((each for each in containers if stores_data({**each, "ports": (each.get("ports") or [])[:1]})), None)


def is_auxiliary(name: str) -> bool:
    """Whether the name of a workload suggests that it is not for the application's users."""
    return AUXILIARY_NAME.search(name) is not None


def _is_secondary(container: Object) -> bool:
    known = known_image(container["image"])
    ports = known.ports if known is not None else [each["containerPort"] for each in container["ports"]]
    return group_of(container["image"]) == "queues" or any(row(key).ports[0] in ports[:1] for key in SECONDARY_STORES)


def _is_tool(image: str) -> bool:
    known = known_image(image)
    return known is not None and (known.name in CONSOLES or group_of(image) in ("monitoring", "queues"))
