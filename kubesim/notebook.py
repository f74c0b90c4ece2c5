"""A synchronous cluster API for Jupyter, marimo and plain scripts. Virtual time is paused between calls.

A notebook's thread already runs an event loop, so the cluster's loop runs on a separate thread. That thread only works
while a call is waiting for it, so the same cells always give the same run.
"""

import asyncio
import inspect
import threading
import warnings
import weakref
from collections.abc import Awaitable, Callable, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from functools import wraps
from html import escape
from queue import Empty, SimpleQueue
from textwrap import TextWrapper, wrap
from typing import Any, Self

import msgspec

from kubesim.addons.catalogue import Addons
from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.extras import install_instruction
from kubesim.history.appendix import appendix_of
from kubesim.history.narration.events import Line
from kubesim.history.narration.formats import clock
from kubesim.history.recording import Change, RecordingWriter
from kubesim.history.recording.moments import FAULT
from kubesim.history.recording.scope import APPENDIX
from kubesim.history.recording.writer import decode_lines
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.kubectl import Output, Text
from kubesim.kubectl.shell import StudentShell
from kubesim.kubelet import NodeConfig
from kubesim.phrases import pluralize
from kubesim.scheduler.config.file import API_VERSION, KIND, parse_configuration
from kubesim.scheduler.framework.interface import Plugin
from kubesim.serve.control.why import explain_object
from kubesim.sim import Record, SimLoop
from kubesim.sim.simulation import resume, virtual_loop
from kubesim.testing.test_run.failure_timeline import Story
from kubesim.web import report_of
from kubesim.why.questions.answer_text import lines_of, sections_of

__all__ = ["Cluster"]

TIMEOUT_SECONDS = 3600  # Virtual time, for a command that might never end.
SIGNAL_POLL_SECONDS = 0.05  # Real time.
FRAME_PIXELS = 720
COLUMNS = 100


class Cluster:
    """A running cluster. As the last expression of a notebook cell, it displays itself and its history.

    Args:
        nodes: The number of nodes, or a `NodeConfig` for each.
        addons: The addons to enable, named as in `kubesim addons list`.
        plugins: Custom scheduler plugin classes, each with its weight.
        **options: Other arguments of `SimCluster`.

    Attributes:
        simulated: The underlying `SimCluster`. Call its async methods through `run`.
        faults: Injects faults, like `SimCluster.faults`.
    """

    def __init__(
        self, nodes: int | Sequence[NodeConfig] = 3, *, addons: Sequence[str] = (),
        plugins: Mapping[type[Plugin], int] | None = None, **options: Any,
    ) -> None:  # fmt: skip
        if plugins:
            if options.get("scheduler") is not None:
                warnings.warn("`scheduler` is ignored, because `plugins` configures the scheduler", stacklevel=2)
            enabled = [{"name": plugin.name, "weight": weight} for plugin, weight in plugins.items()]
            file = {
                "apiVersion": API_VERSION,
                "kind": KIND,
                "profiles": [{"plugins": {"multiPoint": {"enabled": enabled}}}],
            }
            options["scheduler"] = parse_configuration(file, classes=list(plugins))
        self._loop_thread = LoopThread()
        self._close = weakref.finalize(self, self._loop_thread.close)  # A cell that runs again leaves no thread behind.
        try:
            self.simulated: SimCluster = self._loop_thread.call(lambda: SimCluster(nodes, **options))
            self._story = Story(self.simulated)
            self.run(self.simulated.start)
            self._loop_thread.on_close = self.simulated.stop
            switch = self._loop_thread.call(lambda: Addons(self.simulated))
            for name in addons:
                self.run(switch.enable, name)
        except BaseException:
            self.close()
            raise
        self.faults: Any = ThreadProxy(self.simulated.faults, self._loop_thread)
        self._recording = Recording(self.simulated)
        self._shell = StudentShell(self.simulated.kubectl, clock=self.simulated.sim.clock.unix_ns)

    # -- actions --------------------------------------------------------------------------------------

    def kubectl(self, line: str, *, stdin: str = "", check: bool = True, timeout: float = TIMEOUT_SECONDS) -> Output:
        """Runs a kubectl command and returns its output; `.objects` has the objects that it printed.

        Commands that wait, such as `wait` and `rollout status`, advance virtual time.

        Args:
            line: The command line, such as "get pods".
            stdin: The standard input, for `-f -`.
            check: Whether a failed command raises an exception.
            timeout: The maximum virtual time in seconds before TimeoutError is raised.
        """
        return self.run(lambda: _with_timeout(self.simulated.kubectl(line, stdin=stdin, check=check), line, timeout))

    def apply(self, manifest: str | Object) -> Output:
        """Applies `manifest`, a YAML string or an object, like `kubectl apply`."""
        return self.kubectl("apply -f -", stdin=manifest if isinstance(manifest, str) else to_json(manifest))

    def shell(self, script: str, *, timeout: float = TIMEOUT_SECONDS) -> Text:
        """Runs commands in a simulated bash. Returns their standard output, followed by their standard error.

        Args:
            script: The commands. They can use kubectl and the shell's simulated file system.
            timeout: The maximum virtual time in seconds before TimeoutError is raised.
        """
        ended = self.run(lambda: _with_timeout(self._shell.run(script), script, timeout))
        return Text(ended.stdout + ended.stderr)

    def run_for(self, seconds: float) -> None:
        """Runs the cluster for `seconds` of virtual time."""
        self.run(self.simulated.run_for, seconds)

    def settle(self, quiet_seconds: float = 30) -> None:
        """Runs the cluster until there has been no write other than heartbeats for `quiet_seconds`."""
        self.run(self.simulated.settle, quiet_seconds)

    def run[Result](self, function: Callable[..., Awaitable[Result]], *arguments: Any) -> Result:
        """Calls an async `function` with `arguments` on the cluster's event loop, and returns its result.

        For example: `cluster.run(cluster.simulated.remove_node, "node-3")`.
        """
        result: Result = self._loop_thread.call(lambda: function(*arguments))
        return result

    def close(self) -> None:
        """Stops the cluster and its thread. This also happens when the cluster is garbage collected."""
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # -- inspection------------------------------------------------------------------------------------

    @property
    def now(self) -> float:
        """The virtual seconds since the cluster became ready."""
        return (self.simulated.sim.clock.now_ns() - self.simulated.booted_ns) / 1e9

    def story(self, since: float = 0) -> Text:
        """The narration from virtual second `since` onwards, as `kubesim run` prints it."""
        return Text("\n".join(_format_line(line) for line in self._lines() if line.seconds >= since))

    def why(self, what: str, namespace: str = "default") -> Text:
        """Explains the state of an object, what it is waiting for, and the causes, like `kubesim why`.

        Args:
            what: The object, such as "pod/web".
            namespace: Its namespace.
        """
        if not what:
            raise ValueError('specify an object, for instance "pod/web"')
        self.run(self._story.catch_up)
        answer = self.run(explain_object, self.simulated, {"object": what, "namespace": namespace})
        booted = self.simulated.booted_ns / 1e9
        lines = [Line(max(each["seconds"] - booted, 0), each["actor"], each["text"]) for each in answer["lines"]]
        wrapper = TextWrapper(COLUMNS, break_on_hyphens=False)
        sections = [
            "\n".join(line for each in (heading, *paragraphs) for line in lines_of(each, wrapper.wrap))
            for heading, paragraphs in sections_of(answer)
        ]
        return Text("\n\n".join([*sections, "\n".join(map(_format_line, lines))]))

    def frame(self, what: str) -> Any:
        """Returns a pandas DataFrame with one row per object and columns such as `status.phase`.

        Args:
            what: The arguments of `kubectl get`, such as "nodes" or "pods -A -l app=web".
        """
        try:
            import pandas
        except ImportError:
            raise ImportError(f"frame needs pandas; {install_instruction(['pandas'])}") from None
        objects = self.kubectl(f"get {what} -o name").objects
        table = pandas.json_normalize(objects).drop(columns="metadata.managedFields", errors="ignore")
        return table.set_axis(pandas.Index([each["metadata"]["name"] for each in objects], name="name"))

    def page(self) -> str:
        """The run so far as a self-contained HTML page, like that of `kubesim report`."""
        lines = self._lines() or [Line(0, "", "The cluster is ready.", style="say")]
        rows = self._recording.rows_with(lines)
        about = f"A cluster, {clock(self.now).strip()} after its start"
        rows[0]["meta"]["scenario"] = {"name": "notebook", "about": about}
        return report_of(rows)

    def _lines(self) -> list[Line]:
        self.run(self._story.catch_up)
        return self._story.lines()

    def _repr_html_(self) -> str:
        """A sandboxed iframe keeps the page from styling the notebook or reaching its kernel."""
        style = f"width: 100%; height: {FRAME_PIXELS}px; border: 0"
        return (
            f'<iframe title="kubesim" sandbox="allow-scripts" style="{style}" srcdoc="{escape(self.page())}"></iframe>'
        )

    def __repr__(self) -> str:
        return f"<kubesim cluster of {pluralize(len(self.simulated.nodes), 'node')}, {self.now:g} s after its start>"


class Recording:
    """Records a cluster from now on. Unlike `ClusterRecorder`, it needs no details, and encodes rows only on demand."""

    def __init__(self, cluster: SimCluster) -> None:
        sim = cluster.sim
        self._cluster = cluster
        self._rows: list[Object] = []
        meta = {"seed": sim.chance.seed, "start": sim.clock.timestamp()}
        self._writer = RecordingWriter(None, sim.trace, meta, self._rows.append)
        self._writer.has_appendix = True
        for change in cluster.observer.initial():
            self._write_change(change)
        cluster.observer.listen(self._write_change, needs_heartbeats=False)
        sim.trace.subscribe(self._write_fault)
        self._writer.follow_decisions(cluster.booted_ns, cluster.booted_ns)
        self._writer.follow_outages(sim.outages, cluster.booted_ns)

    def rows_with(self, lines: Sequence[Line]) -> list[Object]:
        """A copy of the recording so far, with this narration and an end."""
        origin_ns = self._cluster.booted_ns
        now = round((self._cluster.sim.clock.now_ns() - origin_ns) / 1e9, 6)
        faults = {row["t"]: row.get("after", 0) for row in self._rows if row.get("record") == FAULT}
        narration: list[Object] = [{"t": round(line.seconds, 6), "line": line.as_row()} for line in lines]
        for row in narration:
            if row["t"] in faults:  # Otherwise the stop of a fault could precede its outage.
                row["after"] = faults[row["t"]]
        rows = [
            *self._rows,
            *narration,
            {"t": now, APPENDIX: appendix_of(self._cluster, origin_ns, self._writer)},
            {"t": now, "end": True},
        ]
        return list(decode_lines(map(json_codec.dumps, rows)))

    def _write_change(self, change: Change) -> None:
        self._writer.change(msgspec.structs.replace(change, time_ns=max(change.time_ns - self._cluster.booted_ns, 0)))

    def _write_fault(self, record: Record) -> None:
        if record.event == FAULT:
            self._writer.record(record.time_ns - self._cluster.booted_ns, record)


def _format_line(line: Line) -> str:
    """Formats time, actor and text as columns, with the cause below."""
    head = f"{clock(line.seconds)}  {line.actor:<25} "
    texts = [line.text, f"← {line.because}"] if line.because else [line.text]
    rows = [row for text in texts for row in wrap(text, max(COLUMNS - len(head), 40), break_on_hyphens=False)]
    return head + f"\n{' ' * len(head)}".join(rows)


async def _with_timeout[Result](work: Awaitable[Result], line: str, seconds: float) -> Result:
    try:
        async with asyncio.timeout(seconds):
            return await work
    except TimeoutError:
        hint = 'pass timeout=, or for a watch try shell("timeout 60 kubectl get pods -w")'
        raise TimeoutError(f'"{line}" has not ended in {seconds:g} virtual seconds; {hint}') from None


@dataclass(frozen=True, slots=True)
class Call:
    """A function call that the caller's thread hands to the loop's thread."""

    function: Callable[[], Any]
    # A result or an error. Unlike a future, this queue has no lock that an interrupt could leave taken.
    outcome: SimpleQueue[tuple[Any, BaseException | None]] = field(default_factory=SimpleQueue)
    cancelled: Future[None] = field(default_factory=Future)

    async def execute(self) -> Any:
        """Calls the function and awaits its result if needed. Setting `cancelled` cancels it."""
        task = asyncio.current_task()
        assert task is not None, "`resume` makes one"
        self.cancelled.add_done_callback(lambda _: task.get_loop().call_soon_threadsafe(task.cancel))
        result = self.function()
        return await result if inspect.isawaitable(result) else result

    def wait(self) -> Any:
        """Returns or raises the outcome. A signal that comes just before this thread sleeps does not wake it."""
        while True:
            try:
                result, error = self.outcome.get(timeout=SIGNAL_POLL_SECONDS)
            except Empty:
                continue
            if error is not None:
                raise error
            return result


class LoopThread:
    """The thread that runs the virtual-time event loop, one call at a time."""

    def __init__(self) -> None:
        self.on_close: Callable[[], Any] = lambda: None
        self._calls: SimpleQueue[Call | None] = SimpleQueue()
        self._is_closed = False
        self._thread = threading.Thread(target=self._run_loop, name="kubesim-notebook", daemon=True)
        self._thread.start()

    def call(self, function: Callable[[], Any]) -> Any:
        """Calls a function on the loop and returns its result. Ctrl-C cancels the call but not the cluster."""
        if self._is_closed:
            raise RuntimeError("this cluster is closed; create a new one")
        if threading.current_thread() is self._thread:
            raise RuntimeError("inside of `run`, await the methods of `cluster.simulated` instead")
        call = Call(function)
        try:
            self._calls.put(call)
            return call.wait()
        except BaseException:  # Ctrl-C, or another signal handler's exception. A finished call is not affected.
            call.cancelled.set_result(None)
            raise

    def close(self) -> None:
        """Ends the loop and the thread."""
        self._is_closed = True
        self._calls.put(None)
        if threading.current_thread() is not self._thread:  # The garbage collector may call this anywhere.
            self._thread.join()

    def _run_loop(self) -> None:
        loop = virtual_loop()
        with asyncio.Runner(loop_factory=lambda: loop):
            while self._serve_one(loop):
                pass
            resume(loop, Call(self.on_close).execute())

    def _serve_one(self, loop: SimLoop) -> bool:
        """A separate function, so that the thread holds no reference to a call while it waits for the next."""
        call = self._calls.get()
        if call is not None and not call.cancelled.done():
            try:
                call.outcome.put((resume(loop, call.execute()), None))
            except BaseException as error:
                call.outcome.put((None, error))
        return call is not None


class ThreadProxy:
    """Forwards an object's method calls to the loop's thread."""

    def __init__(self, target: object, loop_thread: LoopThread) -> None:
        self._target = target
        self._loop_thread = loop_thread

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._target, name)
        if not callable(found):
            return found
        return wraps(found)(lambda *arguments, **options: self._loop_thread.call(lambda: found(*arguments, **options)))

    def __dir__(self) -> list[str]:
        return dir(self._target)
