"""The fast path's cache for one Pod shape: the Filter result and raw scores of each node, and the search over them.

Entries are computed lazily by the `node_local` plugins, and invalidated when their node changes.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import numpy as np
import numpy.typing as npt

from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import (
    NODE_SCORE_MAX,
    Diagnosis,
    Plugin,
    PluginError,
    Scale,
    check_score,
)
from kubesim.scheduler.framework.runtime import Framework, normalized_scores
from kubesim.scheduler.framework.status import SUCCESS, Status
from kubesim.scheduler.node_table import Integers, Mask, Places
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot
from kubesim.scheduler.wide_columns import Layer

STALE_MAX = 32  # Up to this many stale nodes are tracked individually.
# A verdict is a node's cached Filter result. Values from 2 are indices into `_statuses`.
UNKNOWN = 0
FEASIBLE = 1


class WideView:
    """The Filter results and scores of the wide plugins for one Pod."""

    def __init__(self, layers: Sequence[Layer], scores: Callable[[Places], dict[str, Integers]] | None) -> None:
        self.layers = layers
        self.scores = scores
        self.rejected: Mask | None = None
        for mask, _ in layers:
            self.rejected = mask if self.rejected is None else self.rejected | mask


NOTHING_WIDE = WideView((), None)


class ShapeColumns:
    """The verdicts and raw scores of the `node_local` plugins for one Pod shape, computed on demand."""

    def __init__(self, framework: Framework, snapshot: Snapshot, pod: PodInfo) -> None:
        self._framework = framework
        self._snapshot = snapshot
        self.layout = snapshot.layout
        self._state = CycleState()
        narrowed = framework.run_pre_filter_plugins(self._state, pod, snapshot)
        self.usable = narrowed.status is SUCCESS and narrowed.node_names is None
        framework.run_pre_score_plugins(self._state, pod, ())
        self._names = [node.name for node in snapshot.nodes]
        self._scorers = list(framework.active_scores(self._state))
        self._scaled = [(plugin, weight) for plugin, weight in self._scorers if plugin.scale is not Scale.AS_IS]
        self._dependent = [one for one in framework.plugins if type(one).depends_on is not Plugin.depends_on]
        count = len(snapshot)
        self._verdicts: npt.NDArray[np.int16] = np.zeros(count, np.int16)
        self._possible: Places | None = None  # Nodes not known to be infeasible. None: must be recomputed.
        self._stale: dict[int, None] | None = None  # Nodes without a verdict. None: too many to track.
        self._as_is: Integers = np.zeros(count, np.int64)  # Weighted sum of the plugins that need no scaling.
        self._unscaled = [(plugin, weight) for plugin, weight in self._scorers if plugin.scale is Scale.AS_IS]
        self._as_is_terms = {plugin.name: bytearray(count) for plugin, _ in self._unscaled}  # Without the weights.
        self._raw: dict[str, Integers] = {plugin.name: np.zeros(count, np.int64) for plugin, _ in self._scaled}
        self._has_scores: set[str] = set()  # Plugins that ever gave a raw score other than 0.
        self._statuses: list[Status] = [SUCCESS, SUCCESS]
        self._numbers: dict[Status, int] = {}
        self._position = snapshot.changes.position
        self._tokens = self._read_tokens()
        self._rejected_by_nomination: dict[int, None] = {}  # By node index.
        self._nominations_position = -1  # The position in the nominator's log that is applied.
        self._own_nomination = ""  # The previous Pod's own nominated node, which was excluded.

    def evaluate(self, pod: PodInfo, start: int, wanted: int, wide: WideView) -> Evaluation:
        """Finds the first `wanted` feasible nodes from index `start`, with their total scores."""
        changed = self._invalidate_changed()
        if len(self._framework.nominator) or self._rejected_by_nomination:
            self._apply_nominations(pod, changed)
        feasible, reached = self._search(pod, start, wanted, wide.rejected)
        totals: Integers | list[int] = []
        scaled: dict[str, Integers | int] = {}
        if len(feasible) > 1:
            totals = self._as_is[feasible]  # Indexing with an array makes a copy, so `+=` does not modify the column.
            scaled = self._scaled_scores(pod, feasible)
            if wide.scores is not None:
                scaled |= wide.scores(feasible)
            for column in scaled.values():
                totals += column

        # Reasons are needed only when no node fits or an attempt is recorded, so they are worked out on demand.
        def window() -> npt.NDArray[np.int16]:
            return np.roll(self._with_layers(pod, wide, start, reached), -start)[:reached]

        def diagnose() -> Diagnosis:
            return self._diagnose(window(), start)

        def rejections() -> Mapping[Status, int]:
            counts = np.bincount(window(), minlength=2)[2:].tolist()
            return {self._statuses[n]: times for n, times in enumerate(counts, start=2) if times}

        def plugin_scores(index: int) -> Mapping[str, int]:
            place = (feasible == index).argmax()
            scores = {each.name: weight * self._as_is_terms[each.name][index] for each, weight in self._unscaled}
            return scores | {name: each if isinstance(each, int) else int(each[place]) for name, each in scaled.items()}

        return ColumnEvaluation(feasible, totals, reached, diagnose, rejections, plugin_scores)  # type: ignore[arg-type]

    def _with_layers(self, pod: PodInfo, wide: WideView, start: int, reached: int) -> npt.NDArray[np.int16]:
        """The verdicts of all plugins. A node that a wide plugin rejected may have an earlier local rejection."""
        if wide.rejected is None:
            return self._verdicts
        count = len(self._verdicts)
        for index in np.flatnonzero((self._verdicts == UNKNOWN) & wide.rejected).tolist():
            if (index - start) % count < reached:
                self._evaluate_node(pod, index)
        verdicts = self._verdicts.copy()
        for mask, status in wide.layers:
            verdicts[(verdicts == FEASIBLE) & mask] = self._status_index(status)
        return verdicts

    def _invalidate_changed(self) -> Iterable[int] | None:
        """Resets the verdicts of the nodes that changed. Returns their indices, or None if all were reset."""
        snapshot = self._snapshot
        changed = snapshot.changes.since(self._position)
        self._position = snapshot.changes.position
        tokens = self._read_tokens()
        # Either the change log was truncated, or a change affects all nodes.
        if changed is None or tokens != self._tokens:
            self._tokens = tokens
            self._verdicts[:] = UNKNOWN
            self._possible = self._stale = None
            return None
        for index in changed:
            self._set_verdict(index, UNKNOWN)
        return changed

    def _set_verdict(self, index: int, verdict: int) -> None:
        """Sets one verdict, and keeps `_possible` and `_stale` consistent."""
        # The usual step, FEASIBLE → UNKNOWN → FEASIBLE after a placement, leaves `_possible` as it is.
        if bool(self._verdicts[index] > FEASIBLE) != (verdict > FEASIBLE):
            self._possible = None
        self._verdicts[index] = verdict
        if self._stale is not None:
            if verdict != UNKNOWN:
                self._stale.pop(index, None)
            elif len(self._stale) < STALE_MAX:
                self._stale[index] = None
            else:
                self._stale = None

    def _apply_nominations(self, pod: PodInfo, changed: Iterable[int] | None) -> None:
        """Updates the verdicts of nodes with competing nominated Pods, as far as they changed since the last Pod."""
        nominator = self._framework.nominator
        snapshot = self._snapshot
        names = nominator.changes.since(self._nominations_position) if self._nominations_position >= 0 else None
        own = nominator.node_of(pod.uid)
        before = self._own_nomination
        self._own_nomination = own
        if names is None or changed is None:
            wanted = {**self._rejected_by_nomination, **self._indices(nominator.by_node)}
        else:
            wanted = self._indices(name for name in (*names, before, own) if name)
            for index in changed:
                if index in self._rejected_by_nomination or snapshot.nodes[index].name in nominator.by_node:
                    wanted[index] = None
        for index in wanted:
            self._apply_nominations_on(pod, index)
        self._nominations_position = nominator.changes.position

    def _indices(self, names: Iterable[str]) -> dict[int, None]:
        index = self._snapshot.index
        return {index[name]: None for name in names if name in index}

    def _apply_nominations_on(self, pod: PodInfo, index: int) -> None:
        if index in self._rejected_by_nomination:
            del self._rejected_by_nomination[index]
            self._set_verdict(index, UNKNOWN)
        node = self._snapshot.nodes[index]
        if not self._framework.nominator.competing_pods(pod, node.name):
            return
        status = self._framework.run_filter_plugins_with_nominated_pods(self._state, pod, node)
        if status is not SUCCESS:
            self._set_verdict(index, self._status_index(status))
            self._rejected_by_nomination[index] = None

    def _read_tokens(self) -> list[Any]:
        tokens = []
        for plugin in self._dependent:
            try:
                tokens.append(plugin.depends_on(self._snapshot))
            except Exception as error:
                raise PluginError(plugin.name, "Filter", error) from error
        return tokens

    def _search(self, pod: PodInfo, start: int, wanted: int, rejected: Mask | None) -> tuple[Places, int]:
        """Returns the feasible nodes in search order, and the number of nodes that the search covered."""
        count = len(self._verdicts)
        # Optimistically treat nodes without a verdict as feasible, and evaluate only those among the first `wanted`.
        # Each rejection extends the next iteration. This evaluates no node that upstream's search would not reach.
        while True:
            possible = self._possible
            if possible is None:
                possible = self._possible = (self._verdicts <= FEASIBLE).nonzero()[0]
            if rejected is not None:
                possible = possible[~rejected[possible]]
            first = int(possible.searchsorted(start))
            found = possible[first : first + wanted]
            if len(found) < wanted and first:  # The search wraps around.
                found = np.concatenate((found, possible[: min(first, wanted - len(found))]))
            reached = (int(found[-1]) - start) % count + 1 if len(found) == wanted else count
            unknown = self._unknown_among(found, start, reached, rejected)
            if not unknown:
                return found, reached
            for index in unknown:
                self._evaluate_node(pod, index)

    def _unknown_among(self, found: Places, start: int, reached: int, rejected: Mask | None) -> Sequence[int]:
        """The nodes in `found` without a verdict, in search order."""
        count = len(self._verdicts)
        if self._stale is None:
            unknown: list[int] = found[self._verdicts[found] == UNKNOWN].tolist()
            # UNKNOWN is 0. Once few are left, a short list of them is cheaper than a pass over the array for each Pod.
            if not unknown and np.count_nonzero(self._verdicts) >= count - STALE_MAX:
                self._stale = dict.fromkeys((self._verdicts == UNKNOWN).nonzero()[0].tolist())
            return unknown
        places = [(index - start) % count for index in self._stale]
        unknown = [(place + start) % count for place in sorted(places) if place < reached]
        return unknown if rejected is None else [index for index in unknown if not rejected[index]]

    def _evaluate_node(self, pod: PodInfo, index: int) -> None:
        """Computes the verdict and raw scores of one node."""
        node = self._snapshot.nodes[index]
        state = self._state
        status = self._framework.run_filter_plugins(state, pod, node)
        if status is not SUCCESS:
            self._set_verdict(index, self._status_index(status))
            return
        self._set_verdict(index, FEASIBLE)
        as_is = 0
        for plugin, weight in self._scorers:
            try:
                raw: Any = plugin.score(state, pod, node)  # A custom plugin may return anything.
            except Exception as error:
                raise PluginError(plugin.name, "Score", error) from error
            if plugin.scale is Scale.AS_IS:
                check_score(plugin.name, raw)
                as_is += raw * weight
                self._as_is_terms[plugin.name][index] = raw
            elif not isinstance(raw, int) or (raw < 0 and plugin.scale is not Scale.OWN):
                raise PluginError(plugin.name, "Weights", str(raw))
            elif raw or plugin.name in self._has_scores:
                self._has_scores.add(plugin.name)
                self._raw[plugin.name][index] = raw
        self._as_is[index] = as_is

    def _status_index(self, status: Status) -> int:
        number = self._numbers.get(status)
        if number is None:
            number = self._numbers[status] = len(self._statuses)
            self._statuses.append(status)
        return number

    def _scaled_scores(self, pod: PodInfo, feasible: npt.NDArray[np.intp]) -> dict[str, Integers | int]:
        """The weighted scores of the plugins that normalize. A number applies to every node."""
        # Normalization depends on this Pod's feasible nodes, so only raw scores can be cached.
        scaled: dict[str, Integers | int] = {}
        for plugin, weight in self._scaled:
            if plugin.scale is Scale.OWN:
                scores = self._raw[plugin.name][feasible].tolist()
                scaled[plugin.name] = weight * np.array(normalized_scores(plugin, self._state, pod, scores), np.int64)
            elif plugin.name in self._has_scores:
                scaled[plugin.name] = weight * _by_maximum(self._raw[plugin.name][feasible], plugin.scale)
            elif plugin.scale is Scale.BY_MAXIMUM_REVERSED:  # All raw scores are 0, so every node gets 100.
                scaled[plugin.name] = weight * NODE_SCORE_MAX
        return scaled

    def _diagnose(self, window: npt.NDArray[np.int16], start: int) -> Diagnosis:
        statuses = self._statuses
        verdicts = window.tolist()
        names = self._names
        in_order = names[start:] + names[:start]
        diagnosis = Diagnosis()
        if min(verdicts, default=0) > FEASIBLE:
            diagnosis.node_to_status = dict(zip(in_order, map(statuses.__getitem__, verdicts), strict=False))
        else:
            named = zip(in_order, verdicts, strict=False)
            diagnosis.node_to_status = {name: statuses[verdict] for name, verdict in named if verdict > FEASIBLE}
        for verdict in dict.fromkeys(verdicts):
            if verdict > FEASIBLE:
                diagnosis.add_plugin_status(statuses[verdict])
        return diagnosis


def _by_maximum(raw: Integers, scale: Scale) -> Integers | int:
    """The numpy version of `normalize_by_maximum`."""
    highest = int(raw.max())
    if highest == 0:
        return NODE_SCORE_MAX if scale is Scale.BY_MAXIMUM_REVERSED else 0
    scaled: Integers = NODE_SCORE_MAX * raw // highest
    return NODE_SCORE_MAX - scaled if scale is Scale.BY_MAXIMUM_REVERSED else scaled


class ColumnEvaluation(Evaluation):
    """An evaluation whose totals are an array."""

    ties: Sequence[int] | None = None  # The cached result of `best`.

    def ranking(self, limit: int) -> Sequence[tuple[int, int]]:
        """Like `Evaluation.ranking`, but avoids a full sort."""
        feasible: Any = self.feasible
        totals: Any = self.totals
        count = len(totals)
        if not count:
            return []  # One feasible node is not scored.
        places: Any = self.best()
        if len(places) >= limit:  # The usual case: many nodes tie.
            places = places[:limit]
        else:
            ranks = totals * count
            ranks -= np.arange(count)  # Makes the ranks unique: among ties, the earlier node ranks higher.
            if count > limit:
                ranks.partition(count - limit)
                ranks = ranks[count - limit :]
            ranks.sort()
            places = -ranks[::-1] % count  # A rank is total * count - place.
        return list(zip(feasible[places].tolist(), totals[places].tolist(), strict=True))

    def best(self) -> Sequence[int]:
        """Like `Evaluation.best`, with array operations."""
        if self.ties is None:
            totals: Any = self.totals
            ties: list[int] = (totals == totals[totals.argmax()]).nonzero()[0].tolist()
            self.ties = ties
        return self.ties
