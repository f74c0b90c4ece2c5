"""The main program of a worker process of `kubesim.system.worker_pool`.

It reads messages from standard input: the locations of modules, the function to call, and then one task after another.
It answers each task on standard output. It exits as soon as the parent closes the input or dies.
"""

import atexit
import os
import pickle
import sys
import traceback
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cache
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_file_location
from queue import SimpleQueue
from threading import Thread
from typing import IO, Any

RECIPE = "kubesim_recipe"  # An attribute of a local function: a picklable function that creates it again.

Location = tuple[str | None, list[str] | None]  # A module's file, and the directories of a package.


def main() -> None:
    """Answers tasks until the input ends."""
    requests = os.fdopen(os.dup(0), "rb")
    replies = os.fdopen(os.dup(1), "wb")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)  # What a task prints must not get between the replies.
    sys.stdout = sys.stderr  # It writes each line at once, and `os._exit` flushes no buffers.
    del sys.argv[1:]  # The parent's `sys.path`.
    messages: SimpleQueue[bytes] = SimpleQueue()
    reader = Thread(target=read_until_the_end, args=(requests, messages), daemon=True)
    reader.start()
    sys.meta_path.append(ParentModules(pickle.loads(messages.get())))
    pickled_work = messages.get()
    load_work = cache(lambda: pickle.loads(pickled_work))
    with suppress(OSError):  # The parent has closed the pipe.
        while True:
            send(replies, answer(load_work, messages.get()))
    reader.join()


def answer(load_work: Callable[[], Callable[[Any], Any]], task: bytes) -> bytes:
    """Executes a task, and returns the pickled pair of its result and its error."""
    try:
        return pickle.dumps((load_work()(pickle.loads(task)), None))
    except Exception as error:
        try:
            reply = pickle.dumps((None, error))
            pickle.loads(reply)
        except Exception:  # Not every exception can be pickled and restored.
            reply = pickle.dumps((None, RuntimeError("".join(traceback.format_exception(error)))))
        return reply


def send(stream: IO[bytes], message: bytes) -> None:
    """Writes one message."""
    stream.write(pickle.dumps(message))
    stream.flush()


def read_all(stream: IO[bytes], on_message: Callable[[bytes], object]) -> None:
    """Reads messages until the stream ends."""
    with suppress(EOFError, OSError, pickle.UnpicklingError):
        while True:
            on_message(pickle.load(stream))


def read_until_the_end(stream: IO[bytes], messages: SimpleQueue[bytes]) -> None:
    """Queues the parent's messages, and then ends the process, even in the middle of a task."""
    try:
        read_all(stream, messages.put)
        atexit._run_exitfuncs()  # They remove temporary directories.
    finally:
        os._exit(0)


class ParentModules:
    """Finds the modules that the parent has loaded from outside `sys.path`, as pytest does with test files."""

    def __init__(self, locations: Mapping[str, Location]) -> None:
        self._locations = locations

    def find_spec(self, name: str, _path: Sequence[str] | None, _target: object = None) -> ModuleSpec | None:
        """The module's spec, or None if the parent has no such module."""
        if name not in self._locations:
            return None
        file, directories = self._locations[name]
        if file is None:
            return ModuleSpec(name, None, is_package=True)
        return spec_from_file_location(name, file, submodule_search_locations=directories)
