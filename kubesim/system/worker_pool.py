"""Long-lived worker processes that call one function with one task after another.

A worker is a new Python process on every system. It is never forked, and unlike a worker of `multiprocessing` it does
not import the main script again. It does not receive the terminal's Ctrl-C: it exits when its pool is closed, or when
this process dies.
"""

import io
import pickle
import subprocess
import sys
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from queue import Empty, SimpleQueue
from threading import Thread
from types import FunctionType
from typing import Any, NamedTuple, Self

from kubesim.system.processes import detached, kill_group
from kubesim.system.worker_main import RECIPE, Location, read_all, send

BOOTSTRAP = "import sys; sys.path[:] = sys.argv[1:]; from kubesim.system.worker_main import main; main()"
EXIT_SECONDS = 2.0
WAKE_UP_SECONDS = 0.2  # On Windows, Ctrl-C does not interrupt a wait for a queue.


class WorkerDiedError(RuntimeError):
    """A worker exited before it had answered a task."""


class Reply(NamedTuple):
    """A worker's answer to a task. `error` is what the task raised, or a WorkerDiedError."""

    worker: Worker
    task: Any
    result: Any
    error: Exception | None


class Pickled(NamedTuple):
    """A value for a worker, and the locations of the modules that it needs."""

    data: bytes
    locations: dict[str, Location]


class WorkerPool:
    """Starts workers that call `work`, and collects their replies. Each worker answers its tasks in order."""

    def __init__(self, work: Pickled) -> None:
        self.workers: list[Worker] = []  # Those that have not died.
        self._work = work
        self._started: list[Worker] = []
        self._messages: SimpleQueue[tuple[Worker, bytes | None]] = SimpleQueue()  # None: the worker has exited.
        self._unanswered: deque[Reply] = deque()  # For the tasks of dead workers.

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def start_worker(self) -> Worker:
        """Starts one more worker. Raises OSError if the system cannot start a process."""
        worker = Worker(self._messages.put)
        self._started.append(worker)
        self.workers.append(worker)
        worker.send(pickle.dumps(self._work.locations))
        worker.send(self._work.data)
        return worker

    def receive(self, *, wait: bool = True) -> Reply | None:
        """The next reply of any worker. None if no task is open or, without `wait`, if no reply has arrived."""
        while not self._unanswered:
            wait = wait and any(worker.tasks for worker in self.workers)
            try:
                worker, message = self._messages.get(wait, WAKE_UP_SECONDS)
            except Empty:
                if not wait:
                    return None
                continue
            if message is not None:
                return Reply(worker, worker.tasks.popleft(), *pickle.loads(message))
            self.workers.remove(worker)
            self._unanswered += (Reply(worker, task, None, WorkerDiedError()) for task in worker.tasks)
        return self._unanswered.popleft()

    def close(self) -> None:
        """Ends all workers, and drops their open tasks."""
        self.workers.clear()
        for worker in self._started:
            worker.close_input()
        while self._started:
            self._started.pop().wait_or_kill()


class Worker:
    """One worker process. `on_message` is called in another thread, with None at the end."""

    def __init__(self, on_message: Callable[[tuple[Worker, bytes | None]], None]) -> None:
        self.tasks: deque[Any] = deque()  # Those that it has not answered yet.
        command = [sys.executable, "-c", BOOTSTRAP, *map(str, sys.path)]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **detached())
        assert self._process.stdin is not None
        self._input = self._process.stdin
        self._reader = Thread(target=self._read, args=(on_message,), daemon=True)
        self._reader.start()

    @property
    def pid(self) -> int:
        """The process ID."""
        return self._process.pid

    def submit(self, task: object, data: object) -> None:
        """Has the worker call its function with `data`. The reply refers to `task`."""
        message = pickled(data).data
        self.tasks.append(task)
        self.send(message)

    def send(self, message: bytes) -> None:
        """Sends a message. If the worker has died, the pool reports that."""
        with suppress(OSError):
            send(self._input, message)

    def close_input(self) -> None:
        """Makes the worker exit."""
        with suppress(OSError):
            self._input.close()

    def wait_or_kill(self) -> None:
        """Waits briefly for the worker to exit, and kills whatever is left of it and its child processes."""
        self._reader.join(EXIT_SECONDS)
        kill_group(self.pid)
        self._process.wait()

    def _read(self, on_message: Callable[[tuple[Worker, bytes | None]], None]) -> None:
        assert self._process.stdout is not None
        with self._process.stdout as output:
            read_all(output, lambda message: on_message((self, message)))
        on_message((self, None))


def pickled(value: object) -> Pickled:
    """Pickles a value for a worker. Raises PicklingError if a worker could not rebuild it."""
    data = io.BytesIO()
    pickler = WorkerPickler(data)
    try:
        pickler.dump(value)
    except (AttributeError, TypeError, ValueError, RuntimeError) as error:
        raise pickle.PicklingError(str(error)) from error
    packages = pickler.packages - {"kubesim", *sys.stdlib_module_names}
    modules = dict(sys.modules) if packages else {}
    locations = {name: location_of(each) for name, each in modules.items() if name.partition(".")[0] in packages}
    return Pickled(data.getvalue(), locations)


def location_of(module: object) -> Location:
    """Where a module was loaded from."""
    names = getattr(module, "__dict__", {})
    return names.get("__file__"), list(names["__path__"]) if "__path__" in names else None


class WorkerPickler(pickle.Pickler):
    """Notes the packages of the functions and classes that it meets, and follows `RECIPE`."""

    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        self.packages: set[str] = set()

    def reducer_override(self, obj: object) -> Any:
        """Returns how to rebuild an object, or NotImplemented for the default."""
        if isinstance(obj, FunctionType) and RECIPE in vars(obj):
            return vars(obj)[RECIPE], ()
        if isinstance(obj, FunctionType | type):
            if obj.__module__ == "__main__":
                raise pickle.PicklingError(f"{obj.__name__} is defined in a script or a notebook")
            self.packages.add(obj.__module__.partition(".")[0])
        return NotImplemented
