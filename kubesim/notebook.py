"""A cluster for Jupyter, marimo and plain scripts: no `async`, and its time stands still between two calls.

A notebook's thread runs an event loop of its own, and a thread has only one. So the cluster's loop lives on another
thread, which works only while a call waits for it: the same cells give the same run.
"""

from __future__ import annotations

import asyncio
import inspect
import threading
import weakref
from collections.abc import Awaitable, Callable, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from functools import wraps
from html import escape
from io import BytesIO
from queue import Empty, SimpleQueue
from textwrap import fill, wrap
from typing import Any, Self, TypeVar

import msgspec

from kubesim.addons.catalogue import Addons
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.narration.events import Line
from kubesim.history.narration.words import clock
from kubesim.history.recording import Change, RecordingWriter
from kubesim.history.recording.writer import decode_lines
from kubesim.history.web import report_of
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.kubectl import Output, Text
from kubesim.kubectl.shell import StudentShell
from kubesim.kubelet import NodeConfig
from kubesim.scheduler.config.file import API_VERSION, KIND, parse_configuration
from kubesim.scheduler.framework.interface import Plugin
from kubesim.serve.service.control.why import explain_object
from kubesim.sim import SimLoop
from kubesim.sim.simulation import resume, virtual_loop
from kubesim.testing.story import Story

__all__ = ["Cluster"]

Result = TypeVar("Result")
PATIENCE_SECONDS = 3600  # Virtual ones, for a command that might never end.
SECONDS_BETWEEN_LOOKS_FOR_SIGNALS = 0.05  # Real ones.
FRAME_PIXELS, COLUMNS = 720, 100


class Cluster:
    """A booted cluster. As the last expression of a cell it draws itself, with all that has happened in it.

    `plugins` are scheduler plugins of your own with their weights, `addons` those of `kubesim addons list`; other
    options are those of `SimCluster`, which is `simulated`.
    """

    def __init__(
        self, nodes: int | Sequence[NodeConfig] = 3, *, addons: Sequence[str] = (),
        plugins: Mapping[type[Plugin], int] | None = None, **options: Any,
    ) -> None:  # fmt: skip
        if plugins:
            enabled = [{"name": plugin.name, "weight": weight} for plugin, weight in plugins.items()]
            file = {
                "apiVersion": API_VERSION,
                "kind": KIND,
                "profiles": [{"plugins": {"multiPoint": {"enabled": enabled}}}],
            }
            options["scheduler"] = parse_configuration(file, classes=list(plugins))
        self._home = Home()
        self._close = weakref.finalize(self, self._home.close)  # A cell that runs again leaves no thread behind.
        try:
            self.simulated: SimCluster = self._home.call(lambda: SimCluster(nodes, **{"writes_policy": True} | options))
            self._story = Story(self.simulated)
            self.run(self.simulated.start)
            self._home.last_words = self.simulated.stop
            switch = self._home.call(lambda: Addons(self.simulated))
            for name in addons:
                self.run(switch.enable, name)
        except BaseException:
            self.close()
            raise
        self.faults: Any = OnThread(self.simulated.faults, self._home)
        self._changes: list[Change] = list(self.simulated.observer.initial())
        self.simulated.observer.listen(self._changes.append)
        self._shell = StudentShell(self.simulated.kubectl, clock=self.simulated.sim.clock.unix_ns)

    # -- doing ----------------------------------------------------------------------------------------

    def kubectl(self, line: str, *, stdin: str = "", check: bool = True, timeout: float = PATIENCE_SECONDS) -> Output:
        """What a command prints, with its `.objects`. `wait` and `rollout status` let time pass; others take none."""
        return self.run(lambda: _patiently(self.simulated.kubectl(line, stdin=stdin, check=check), line, timeout))

    def apply(self, manifest: str | Object) -> Output:
        """`kubectl apply` of YAML, or of an object."""
        return self.kubectl("apply -f -", stdin=manifest if isinstance(manifest, str) else to_json(manifest))

    def shell(self, script: str, *, timeout: float = PATIENCE_SECONDS) -> Text:
        """What commands print in a simulated bash with kubectl and files of its own; errors come last."""
        ended = self.run(lambda: _patiently(self._shell.run(script), script, timeout))
        return Text(ended.stdout + ended.stderr)

    def run_for(self, seconds: float) -> None:
        """Lets virtual time pass."""
        self.run(self.simulated.run_for, seconds)

    def settle(self, quiet_seconds: float = 30) -> None:
        """Lets time pass until nothing but heartbeats was written for so long."""
        self.run(self.simulated.settle, quiet_seconds)

    def run(self, function: Callable[..., Awaitable[Result]], *arguments: Any) -> Result:
        """Calls any `async def` where the cluster lives: `c.run(c.simulated.remove_node, "node-3")`."""
        result: Result = self._home.call(lambda: function(*arguments))
        return result

    def close(self) -> None:
        """Ends the cluster and its thread. A cluster that nothing refers to does that by itself."""
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # -- looking --------------------------------------------------------------------------------------

    @property
    def now(self) -> float:
        """Virtual seconds since it was booted."""
        return (self.simulated.sim.clock.now_ns() - self.simulated.booted_ns) / 1e9

    def story(self, since: float = 0) -> Text:
        """What has happened from that second on, in the words of `kubesim run`."""
        return Text("\n".join(_told(line) for line in self._lines() if line.seconds >= since))

    def why(self, what: str, namespace: str = "default") -> Text:
        """Why `pod/web` is as it is, what it waits for, and what led to it."""
        self.run(self._story.catch_up)
        answer = self.run(explain_object, self.simulated, {"object": what, "namespace": namespace})
        due = [f"In {each['seconds'] - answer['seconds']:.0f} s {each['text']}." for each in answer["awaited"]]
        booted = self.simulated.booted_ns / 1e9
        lines = [Line(max(each["seconds"] - booted, 0), each["actor"], each["text"]) for each in answer["lines"]]
        sentences = [fill(each, COLUMNS) for each in (answer["now"], *answer["said"], *due)]
        return Text("\n".join([*sentences, "", *map(_told, lines)]))

    def frame(self, what: str) -> Any:
        """A pandas table of `pods`, `nodes`, `pods -A -l app=web`: a row an object, columns like `status.phase`."""
        try:
            import pandas
        except ImportError:
            raise ImportError("frame needs pandas: pip install pandas") from None
        objects = self.kubectl(f"get {what} -o name").objects
        table = pandas.json_normalize(objects).drop(columns="metadata.managedFields", errors="ignore")
        return table.set_axis(pandas.Index([each["metadata"]["name"] for each in objects], name="name"))

    def page(self) -> str:
        """The run so far as one HTML page that needs no network, as `kubesim report` makes it."""
        lines, sim, began_ns, recording = self._lines(), self.simulated.sim, self.simulated.booted_ns, BytesIO()
        about = {"name": "notebook", "about": f"A cluster, {clock(self.now).strip()} after its start"}
        writer = RecordingWriter(recording, sim.trace, {"scenario": about, "seed": sim.chance.seed})
        for change in self._changes:
            writer.change(msgspec.structs.replace(change, time_ns=max(change.time_ns - began_ns, 0)))
        for line in [Line(0, "", "The cluster is ready.", style="step"), *lines]:
            writer.narrated(round(line.seconds * 1e9), line.as_row())
        writer.line(round(self.now * 1e9), {"end": True})
        return report_of(decode_lines(recording.getvalue().splitlines()))

    def _lines(self) -> list[Line]:
        self.run(self._story.catch_up)
        return self._story.lines()

    def _repr_html_(self) -> str:
        """In a frame of its own the page can neither style the notebook nor reach its kernel."""
        style = f"width: 100%; height: {FRAME_PIXELS}px; border: 0"
        return (
            f'<iframe title="kubesim" sandbox="allow-scripts" style="{style}" srcdoc="{escape(self.page())}"></iframe>'
        )

    def __repr__(self) -> str:
        return f"<kubesim cluster of {len(self.simulated.nodes)} nodes, {self.now:g} s after its start>"


def _told(line: Line) -> str:
    """Time, actor and text in columns, and below them the reason."""
    head = f"{clock(line.seconds)}  {line.actor:<25} "
    texts = [line.text, *[f"← {line.because}"] * bool(line.because)]
    rows = [row for text in texts for row in wrap(text, max(COLUMNS - len(head), 40), break_on_hyphens=False)]
    return head + f"\n{' ' * len(head)}".join(rows)


async def _patiently(work: Awaitable[Result], line: str, seconds: float) -> Result:
    try:
        async with asyncio.timeout(seconds):
            return await work
    except TimeoutError:
        hint = 'pass timeout=, or for a watch try shell("timeout 60 kubectl get pods -w")'
        raise TimeoutError(f'"{line}" has not ended in {seconds:g} virtual seconds; {hint}') from None


@dataclass(frozen=True, slots=True)
class Call:
    """What one thread asks of the other."""

    function: Callable[[], Any]
    # A result or an error. Unlike a future, this queue has no lock that an interrupt could leave taken.
    outcome: SimpleQueue[tuple[Any, BaseException | None]] = field(default_factory=SimpleQueue)
    given_up: Future[None] = field(default_factory=Future)

    async def play(self) -> Any:
        """What the function returns, awaited if it must be; cancelled when the caller gives up."""
        task = asyncio.current_task()
        assert task is not None, "`resume` makes one"
        self.given_up.add_done_callback(lambda _: task.get_loop().call_soon_threadsafe(task.cancel))
        result = self.function()
        return await result if inspect.isawaitable(result) else result

    def wait(self) -> Any:
        """Returns or raises the outcome. A signal that comes just before this thread sleeps does not wake it."""
        while True:
            try:
                result, error = self.outcome.get(timeout=SECONDS_BETWEEN_LOOKS_FOR_SIGNALS)
            except Empty:
                continue
            if error is not None:
                raise error
            return result


class Home:
    """The thread on which a virtual loop runs, for one call after the other."""

    def __init__(self) -> None:
        self.last_words: Callable[[], Any] = lambda: None
        self._calls: SimpleQueue[Call | None] = SimpleQueue()
        self._is_closed = False
        self._thread = threading.Thread(target=self._live, name="kubesim-notebook", daemon=True)
        self._thread.start()

    def call(self, function: Callable[[], Any]) -> Any:
        """What a function returns there, awaited if it must be. Ctrl-C cancels it, and the cluster lives on."""
        if self._is_closed:
            raise RuntimeError("this cluster is closed; make a new one")
        if threading.current_thread() is self._thread:
            raise RuntimeError("inside of `run`, await the methods of `cluster.simulated` instead")
        call = Call(function)
        try:
            self._calls.put(call)
            return call.wait()
        except BaseException:  # Ctrl-C, or whatever else a signal's handler raises. What has ended stays as it is.
            call.given_up.set_result(None)
            raise

    def close(self) -> None:
        """Ends the loop and the thread."""
        self._is_closed = True
        self._calls.put(None)
        if threading.current_thread() is not self._thread:  # The garbage collector may call this anywhere.
            self._thread.join()

    def _live(self) -> None:
        loop = virtual_loop()
        with asyncio.Runner(loop_factory=lambda: loop):
            while self._serve_one(loop):
                pass
            resume(loop, Call(self.last_words).play())

    def _serve_one(self, loop: SimLoop) -> bool:
        """A function of its own, so that nothing of a call is referred to while the thread waits for the next."""
        call = self._calls.get()
        if call is not None and not call.given_up.done():
            try:
                call.outcome.put((resume(loop, call.play()), None))
            except BaseException as error:
                call.outcome.put((None, error))
        return call is not None


class OnThread:
    """An object whose methods are called where the cluster lives."""

    def __init__(self, target: object, home: Home) -> None:
        self._target = target
        self._home = home

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._target, name)
        if not callable(found):
            return found
        return wraps(found)(lambda *arguments, **options: self._home.call(lambda: found(*arguments, **options)))

    def __dir__(self) -> list[str]:
        return dir(self._target)
