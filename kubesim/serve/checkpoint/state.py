"""The content of a checkpoint. It is a stored format: a new field needs a default."""

from typing import Annotated, Literal

import msgspec

from kubesim.api.stored import Object
from kubesim.serve.checkpoint.files import SavedFolder
from kubesim.serve.checkpoint.nodes import SavedNode
from kubesim.sim.doubts import Doubt

Index = Annotated[int, msgspec.Meta(ge=0, le=1000)]


class Position(msgspec.Struct, frozen=True):
    """The part of a practice that is shown, the last part that was shown, and what the student has done in them."""

    current: Index = 0
    reached: Index = 0
    answers: dict[str, Index] = {}  # By the number of the part.
    ran: list[Index] = []  # The blocks of commands that have run, numbered through all parts.
    outline: list[str] = []  # The heading and the prediction of each part, to detect an edit of the text.


class SavedExercise(msgspec.Struct, frozen=True):
    """A student's progress in an exercise."""

    initial_state: bytes = b""  # An encoded `InitialState`.
    goals: dict[str, Object] = {}  # The fields of each `GoalHistory`.
    handed_in: dict[str, str] = {}  # The answer files that `kubesim shell` has sent.
    position: Position = Position()
    is_solved: bool = False  # No goal was missed at the last check.
    unknown_results: dict[str, list[Object]] = {}  # The fields of each `UnknownResult`, by the UID of an object.


class Checkpoint(msgspec.Struct, frozen=True):
    """The state of a cluster outside etcd. The defaults describe a cluster of a release that stored none of it."""

    format: Literal[1] = 1
    epoch_ns: int = 0  # The Unix time at virtual time 0.
    nodes: dict[str, SavedNode] = {}
    disks: dict[str, SavedFolder] = {}  # Network disks and shared file systems.
    local_images: tuple[str, ...] = ()  # Those that were loaded, and that no registry has.
    used_images: tuple[str, ...] = ()  # See `Registries.used_images`.
    addons: tuple[str, ...] = ()  # Those whose objects have been created. They belong to the user from then on.
    metric_resolution: float = 15  # The value of the flag when the cluster last ran.
    faults: tuple[Object, ...] = ()
    removed_manifests: tuple[str, ...] = ()  # The components that `kubesim component stop` has stopped.
    etcd_directory: str = ""  # The directory on the first node from which etcd has already been restored.
    exercise: SavedExercise = SavedExercise()
    shell: Object | None = None  # The home directory and the history of the dashboard's terminal.
    is_final: bool = False  # Whether it was taken during a clean shutdown.
    doubts: dict[str, tuple[Doubt, ...]] = {}  # Those about containers, by the UID of their Pod.


def encode(value: object) -> bytes:
    """Encodes a checkpoint, or a value that contains one, as MessagePack."""
    return msgspec.msgpack.encode(value, enc_hook=dict)  # Read-only mappings are not dicts.
