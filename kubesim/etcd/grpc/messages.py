"""Generates etcd's protobuf message classes and service methods from the tables in `schema.py`.

All messages share one protobuf package here, because only the packages of services appear on the wire.
"""

from typing import Any, NamedTuple

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from kubesim.etcd.grpc.schema import ENUMS, MESSAGES, SERVICES

_Field = descriptor_pb2.FieldDescriptorProto
PACKAGE = "etcd"
SCALARS = {
    "bytes": _Field.TYPE_BYTES,
    "string": _Field.TYPE_STRING,
    "bool": _Field.TYPE_BOOL,
    "int64": _Field.TYPE_INT64,
    "uint32": _Field.TYPE_UINT32,
    "uint64": _Field.TYPE_UINT64,
}


class Method(NamedTuple):
    """A method of a service. `path` is its path in the JSON gateway, or "" if it has none."""

    service: str
    name: str
    request: Any
    response: Any
    client_streams: bool
    server_streams: bool
    path: str

    @property
    def route(self) -> str:
        """The method's gRPC path."""
        return f"/{self.service}/{self.name}"


class Messages:
    """The message classes by name: `pb.PutRequest`."""

    def __init__(self) -> None:
        file = file_descriptor()
        pool = descriptor_pool.DescriptorPool()
        pool.Add(file)
        self._classes: dict[str, Any] = {
            message.name: message_factory.GetMessageClass(pool.FindMessageTypeByName(f"{PACKAGE}.{message.name}"))
            for message in file.message_type
        }

    def __getattr__(self, name: str) -> Any:
        try:
            return self._classes[name]
        except KeyError:
            raise AttributeError(name) from None


def file_descriptor() -> descriptor_pb2.FileDescriptorProto:
    """Builds a protobuf file descriptor from the schema tables."""
    file = descriptor_pb2.FileDescriptorProto(name="etcd.proto", package=PACKAGE, syntax="proto3")
    enums = {line.split()[0] for line in ENUMS.strip().splitlines()}
    lines = MESSAGES.replace("\n ", " ").split("\n")  # An indented line continues the previous one.
    for line in filter(str.strip, lines):
        name, _, fields = line.partition(" ")
        message = file.message_type.add(name=name)
        for text in filter(str.strip, fields.split(",")):
            add_field(message, text.split(), enums)
    messages = {message.name: message for message in file.message_type}
    for line in ENUMS.strip().splitlines():
        path, *values = line.split()
        owner, _, name = path.rpartition(".")
        enum = messages[owner].enum_type.add(name=name) if owner else file.enum_type.add(name=name)
        for number, value in enumerate(values):
            enum.value.add(name=value, number=number)
    return file


def add_field(message: descriptor_pb2.DescriptorProto, words: list[str], enums: set[str]) -> None:
    """Adds a field that is written as `type name` or `type name=NUMBER`."""
    kind = words[0].rstrip("*?")
    name, _, number = words[1].partition("=")
    field = message.field.add(name=name, number=int(number or len(message.field) + 1))
    field.label = _Field.LABEL_REPEATED if words[0].endswith("*") else _Field.LABEL_OPTIONAL
    if kind in SCALARS:
        field.type = SCALARS[kind]
    else:
        field.type = _Field.TYPE_ENUM if kind in enums else _Field.TYPE_MESSAGE
        field.type_name = f".{PACKAGE}.{kind}"
    if words[0].endswith("?"):
        if not message.oneof_decl:
            message.oneof_decl.add(name="union")
        field.oneof_index = 0


def methods() -> list[Method]:
    """Every method of every service."""
    found = []
    service = ""
    for line in SERVICES.strip().splitlines():
        name, request, *rest = line.split()
        if name == "service":
            service = request
            continue
        response, path = rest
        classes = getattr(pb, request.rstrip("*")), getattr(pb, response.rstrip("*"))
        streams = request.endswith("*"), response.endswith("*")
        found.append(Method(service, name, *classes, *streams, path.strip("-")))
    return found


pb = Messages()
METHODS = methods()
