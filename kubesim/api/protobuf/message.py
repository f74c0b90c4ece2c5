"""Protobuf messages for Go structs, compiled on first use from the table in `kubesim.api.types`.

Encoding matches Go's generated code: a non-pointer field is always written, even if it is zero. Decoding yields the
struct's JSON form: empty fields with omitempty are omitted, and an empty list without it is null. So later code treats
objects from protobuf and from JSON alike. Unknown fields are dropped.

Upstream: generated.pb.go of each group in k8s.io/api.
"""

from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator
from functools import cache, cached_property
from struct import pack, unpack
from typing import Any, NamedTuple

from kubesim.api import json_codec
from kubesim.api.durations import go_duration, parse_go_duration
from kubesim.api.types import Field, is_struct, struct, underlying
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.clock import format_seconds, parse_timestamp_ns

# -- wire ----------------------------------------------------------------------------------------------
# The protobuf wire format: a message is a sequence of fields, each with a key (field number and wire type) and a value.
#
# Upstream: protobuf.dev, "Encoding".

VARINT = 0
FIXED64 = 1
BYTES = 2
FIXED32 = 5
MASK = (1 << 64) - 1
VARINT_BITS_MAX = 70

Value = int | bytes


def fields(data: bytes) -> Iterator[tuple[int, Value]]:
    """The field numbers and undecoded values of a message. Raises ValueError if it is truncated."""
    index = 0
    end = len(data)
    while index < end:
        key, index = read_varint(data, index)
        wire = key & 7
        if wire == VARINT:
            number, index = read_varint(data, index)
            yield key >> 3, number
            continue
        if wire == BYTES:
            length, index = read_varint(data, index)
        elif wire in (FIXED64, FIXED32):
            length = 8 if wire == FIXED64 else 4
        else:
            raise ValueError(f"illegal wire type {wire}")
        if index + length > end:
            raise ValueError("unexpected EOF")
        yield key >> 3, data[index : index + length]
        index += length


def read_varint(data: bytes, index: int) -> tuple[int, int]:
    """Reads an unsigned varint (seven bits per byte), and returns it with its end position."""
    result = shift = 0
    while shift < VARINT_BITS_MAX:
        if index >= len(data):
            raise ValueError("unexpected EOF")
        byte = data[index]
        index += 1
        result |= (byte & 0x7F) << shift
        if byte < 0x80:
            return result & MASK, index
        shift += 7
    raise ValueError("integer overflow")


def varint(value: int) -> bytes:
    """Encodes a varint. A negative number takes ten bytes."""
    if 0 <= value < 0x80:
        return _SMALL[value]
    value &= MASK
    out = bytearray()
    while value > 0x7F:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


def signed(value: Value) -> int:
    """Decodes a signed integer. Raises ValueError if the field has a different wire type."""
    if not isinstance(value, int):
        raise ValueError("wrong wireType for an integer")
    return value - (1 << 64) if value >> 63 else value


def octets(value: Value) -> bytes:
    """Returns the bytes of a field. Raises ValueError if the field has a different wire type."""
    if isinstance(value, int):
        raise ValueError("wrong wireType for bytes")
    return value


def key(number: int, wire: int = BYTES) -> bytes:
    """The tag that precedes a value: its field number and wire type."""
    return varint(number << 3 | wire)


def block(number: int, data: bytes) -> bytes:
    """Encodes a length-delimited field: a string or a message."""
    return key(number) + varint(len(data)) + data


_SMALL = tuple(bytes((value,)) for value in range(0x80))


# -- message -------------------------------------------------------------------------------------------

# Types with custom marshalling in Go: times, quantities, IntOrString, and JSON embedded in protobuf.
#
# Upstream: time_proto.go and micro_time_proto.go in k8s.io/apimachinery/pkg/apis/meta/v1, quantity_proto.go in
# pkg/api/resource, generated.proto in pkg/util/intstr and pkg/runtime.


class Codec(NamedTuple):
    """Encodes and decodes values of one type. `zero` is the JSON form of Go's zero value."""

    wire: int
    encode: Callable[[Any], bytes]  # Includes the length prefix if the wire type needs one.
    decode: Callable[[Value], Any]
    zero: Callable[[], Any] = lambda: None
    empty: bool = False  # Whether omitempty leaves the zero out.
    may_be_nil: bool = False  # Whether Go distinguishes nil from an empty value; nil is not written.


def sized(data: bytes) -> bytes:
    """Prefixes bytes with their length."""
    return varint(len(data)) + data


def _string(value: Any) -> bytes:
    return sized(str(value).encode())


def _time(value: Any) -> bytes:
    seconds = parse_timestamp_ns(value) // NANOSECONDS_PER_SECOND if value else None
    return b"\0" if seconds is None else sized(_ONE + varint(seconds) + _TWO + b"\0")


def _micro_time(value: Any) -> bytes:
    if not value:
        return b"\0"
    seconds, rest = divmod(parse_timestamp_ns(value), NANOSECONDS_PER_SECOND)
    return sized(_ONE + varint(seconds) + _TWO + varint(rest // 1000 * 1000))


def _read_time(value: Value) -> str | None:
    parts = dict(fields(octets(value)))
    return format_seconds(signed(parts.get(1, 0))) if parts else None


def _read_micro_time(value: Value) -> str | None:
    parts = dict(fields(octets(value)))
    if not parts:
        return None
    return f"{format_seconds(signed(parts.get(1, 0)))[:-1]}.{signed(parts.get(2, 0)) // 1000:06d}Z"


def _duration(value: Any) -> bytes:
    return sized(_ONE + varint(round(parse_go_duration(value or "0") * NANOSECONDS_PER_SECOND)))


def _read_duration(value: Value) -> str:
    return go_duration(signed(dict(fields(octets(value))).get(1, 0)) / NANOSECONDS_PER_SECOND)


def _read_quantity(value: Value) -> str:
    return octets(dict(fields(octets(value))).get(1, b"0")).decode() or "0"


def _int_or_string(value: Any) -> bytes:
    number, text = (0, value) if isinstance(value, str) else (value or 0, "")
    return sized(_ONE + varint(int(isinstance(value, str))) + _TWO + varint(number) + block(3, text.encode()))


def _read_int_or_string(value: Value) -> int | str:
    parts = dict(fields(octets(value)))
    return octets(parts.get(3, b"")).decode() if parts.get(1) else signed(parts.get(2, 0))


def _raw(value: Any) -> bytes:
    return b"\0" if value is None else sized(block(1, json_codec.dumps(value)))


def _read_raw(value: Value) -> Any:
    raw = octets(dict(fields(octets(value))).get(1, b""))
    return json_codec.loads(raw) if raw else None


_ONE = key(1, VARINT)
_TWO = key(2, VARINT)
_NUMBER = Codec(VARINT, varint, signed, int, empty=True)
_RAW = Codec(BYTES, _raw, _read_raw)

SCALARS: dict[str, Codec] = {
    "string": Codec(BYTES, _string, lambda value: octets(value).decode(errors="replace"), str, empty=True),
    "bool": Codec(VARINT, lambda value: b"\1" if value else b"\0", lambda value: bool(signed(value)), bool, empty=True),
    "int32": _NUMBER,
    "int64": _NUMBER,
    "float64": Codec(
        FIXED64, lambda value: pack("<d", value), lambda value: unpack("<d", octets(value))[0], float, empty=True
    ),
    "[]byte": Codec(
        BYTES,
        lambda value: sized(b64decode(value)),
        lambda value: b64encode(octets(value)).decode(),
        empty=True,
        may_be_nil=True,
    ),
}
MARSHALLERS: dict[str, Codec] = {
    "meta.v1.Time": Codec(BYTES, _time, _read_time),
    "meta.v1.MicroTime": Codec(BYTES, _micro_time, _read_micro_time),
    "meta.v1.Duration": Codec(BYTES, _duration, _read_duration, lambda: "0s"),
    "resource.Quantity": Codec(BYTES, lambda value: sized(block(1, str(value).encode())), _read_quantity, lambda: "0"),
    "intstr.IntOrString": Codec(BYTES, _int_or_string, _read_int_or_string, int),
    "meta.v1.FieldsV1": _RAW,
    "runtime.RawExtension": _RAW,
    "apiextensions.v1.JSON": _RAW,
}


Object = dict[str, Any]
SCHEMA = "apiextensions.v1.JSONSchemaProps"
ONE = "one"
LIST = "list"
MAP = "map"


class Slot(NamedTuple):
    """One field of a message."""

    json: str  # "" for a struct that is inlined in JSON.
    number: int
    absent: bytes  # The bytes to write if the field is missing from the JSON.
    write: Callable[[Any], bytes]
    read: Callable[[Value], Any]
    holds: str  # ONE for a single value; for LIST or MAP, each occurrence on the wire adds an item.
    zero: Callable[[], Any]
    hides_null: bool
    hides_zero: bool


class Message:
    """The protobuf message of one Go struct."""

    def __init__(self, name: str) -> None:
        self._fields = struct(name)

    def encode(self, obj: Object) -> bytes:
        """Encodes an object from its JSON form."""
        parts = []
        for json, absent, write in self._writers:
            value = obj.get(json) if json else obj
            parts.append(absent if value is None else write(value))
        return b"".join(parts)

    def decode(self, data: bytes) -> Object:
        """Decodes a message to the JSON form that Go's encoder produces."""
        found: dict[int, Any] = {}
        slots = self._by_number
        for number, value in fields(data):
            slot = slots.get(number)
            if slot is None:
                continue
            if slot.holds == ONE:
                found[number] = slot.read(value)
            elif slot.holds == LIST:
                found.setdefault(number, []).extend(slot.read(value))
            else:
                found.setdefault(number, {}).update(slot.read(value))
        return self._shown(found)

    def _shown(self, found: dict[int, Any]) -> Object:
        shown: Object = {}
        for slot in self._slots:
            value = found[slot.number] if slot.number in found else slot.zero()
            if not slot.json:
                shown.update(value)
            elif value is None and slot.hides_null:
                continue
            elif value or not slot.hides_zero:
                shown[slot.json] = value
        return shown

    @cached_property
    def _slots(self) -> tuple[Slot, ...]:
        return tuple(slot_of(field) for field in self._fields if field.number)

    @cached_property
    def _by_number(self) -> dict[int, Slot]:
        return {slot.number: slot for slot in self._slots}

    @cached_property
    def _writers(self) -> tuple[tuple[str, bytes, Callable[[Any], bytes]], ...]:
        return tuple((slot.json, slot.absent, slot.write) for _, slot in sorted(self._by_number.items()))


@cache
def message(name: str) -> Message:
    """The message of a struct; KeyError if there is no such struct."""
    return Message(name)


def slot_of(field: Field) -> Slot:
    """How a field is written and read."""
    type_ = field.type.removeprefix("*")
    simple = underlying(type_)
    read: Callable[[Value], Any]
    if simple.startswith("map["):
        codec = codec_of(simple.partition("]")[2])
        write = _map_writer(field.number, codec)
        read = _map_reader(codec)
        holds = MAP
    elif simple.startswith("[]") and simple != "[]byte" and (simple == type_ or simple != "[]string"):
        codec = codec_of(simple[2:])
        write = _list_writer(field.number, codec)
        read = _list_reader(codec)
        holds = LIST
    else:
        codec = codec_of(type_)
        write = _writer(field.number, codec)
        read = codec.decode
        holds = ONE
    by_value = holds == ONE and type_ == field.type
    return Slot(
        field.json,
        field.number,
        absent=write(codec.zero()) if by_value and not codec.may_be_nil else b"",
        write=write,
        read=read,
        holds=holds,
        zero=codec.zero if by_value else lambda: None,
        hides_null="omitzero" in field.options or (field.omitempty and not by_value),
        hides_zero=field.omitempty and by_value and codec.empty,
    )


@cache
def codec_of(type_: str) -> Codec:
    """The codec for a single value of a type."""
    known = MARSHALLERS.get(type_) or SCALARS.get(type_)
    if known is not None:
        return known
    if type_.startswith(f"{SCHEMA}Or"):
        return _schema_or_other(type_)
    if is_struct(type_):
        inner = message(type_)
        return Codec(
            BYTES,
            lambda value: sized(inner.encode(value)),
            lambda value: inner.decode(octets(value)),
            lambda: inner.decode(b""),
        )
    simple = underlying(type_)
    if simple == "[]string":
        return _STRINGS
    return SCALARS[type_] if simple == type_ else codec_of(simple)


def _writer(number: int, codec: Codec) -> Callable[[Any], bytes]:
    before = key(number, codec.wire)
    encode = codec.encode
    return lambda value: before + encode(value)


def _list_writer(number: int, codec: Codec) -> Callable[[Any], bytes]:
    before = key(number, codec.wire)
    encode = codec.encode
    return lambda items: b"".join([before + encode(item) for item in items])


def _list_reader(codec: Codec) -> Callable[[Value], Iterator[Any]]:
    def read(value: Value) -> Iterator[Any]:
        if codec.wire != VARINT or isinstance(value, int):
            yield codec.decode(value)
            return
        index = 0  # Repeated numbers may also be packed into one field.
        while index < len(value):
            number, index = read_varint(value, index)
            yield codec.decode(number)

    return read


def _map_writer(number: int, codec: Codec) -> Callable[[Any], bytes]:
    """The writer for a map: each entry is a message with a key and a value, sorted by key."""
    before = key(number)
    write = _writer(2, codec)

    def entry(name: str, value: Any) -> bytes:
        if value is None:
            value = codec.zero()
        return sized(block(1, name.encode()) + (b"" if value is None and codec.may_be_nil else write(value)))

    def encode(entries: dict[str, Any]) -> bytes:
        return b"".join([before + entry(name, value) for name, value in sorted(entries.items())])

    return encode


def _map_reader(codec: Codec) -> Callable[[Value], dict[str, Any]]:
    def read(value: Value) -> dict[str, Any]:
        entry = dict(fields(octets(value)))
        return {octets(entry.get(1, b"")).decode(): codec.decode(entry[2]) if 2 in entry else codec.zero()}

    return read


def _read_strings(value: Value) -> list[str]:
    return [octets(item).decode() for _, item in fields(octets(value))]


# A named list of strings (ExtraValue, Verbs) is a separate message.
_STRINGS = Codec(
    BYTES, lambda items: sized(b"".join(block(1, item.encode()) for item in items)), _read_strings, empty=True,
    may_be_nil=True,
)  # fmt: skip


def _schema_or_other(type_: str) -> Codec:
    """The codec for a field that holds a schema, or else a boolean, a list of schemas or a list of names."""
    schema = message(SCHEMA)
    plain = codec_of("string") if type_.endswith("StringArray") else codec_of(SCHEMA)

    def encode(value: Any) -> bytes:
        if type_.endswith("Bool"):
            allows = key(1, VARINT) + varint(int(value is not False))
            return sized(allows + (block(2, schema.encode(value)) if isinstance(value, dict) else b""))
        if isinstance(value, dict):
            return sized(block(1, schema.encode(value)))
        return sized(b"".join(key(2) + plain.encode(item) for item in value or ()))

    def decode(value: Value) -> Any:
        parts = list(fields(octets(value)))
        schemas = [octets(item) for number, item in parts if number == (2 if type_.endswith("Bool") else 1)]
        if type_.endswith("Bool"):
            return schema.decode(schemas[-1]) if schemas else bool(signed(dict(parts).get(1, 0)))
        items = [plain.decode(item) for number, item in parts if number == 2]
        return items or (schema.decode(schemas[-1]) if schemas else None)

    return Codec(BYTES, encode, decode)
