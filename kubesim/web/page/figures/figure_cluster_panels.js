// @ts-check
// The panel beside the nodes of the whole-cluster figure: the latest requests of clients.

/** @import { Area, Client, Layout, State } from "./figure_cluster_layout.js" */

import { box, card, group, label, MIDDLE, text, title } from "./figure_shapes.js";
import { badge } from "./figure_symbols.js";

const RESULTS_MAX = 10;

/** @param {State} state @param {Layout} layout */
export function panel({ panel: name, clients = [] }, layout) {
  if (!name) return [];
  const { x, y, width, height } = layout.panel;
  const { padding, heading } = layout;
  const top = heading * 2.1;
  const inner = { x: x + padding, y: y + top, width: width - 2 * padding, height: height - top - padding / 2 };
  return [
    card("panel", x, y, width, height, { part: name, radius: 12 }),
    title(inner.x, y + heading, "Latest requests", { size: heading, fit: inner.width }),
    clients.map((each, index) => client(each, index, inner, layout)),
    !clients.length && label(inner.x, inner.y + heading, "none yet", { size: layout.font }),
  ];
}

/** @param {Client} client @param {number} index @param {Area} area @param {Layout} layout */
function client({ route, results, failure }, index, { x, y, width }, { font, isNarrow }) {
  const top = y + index * (isNarrow ? 66 : 104);
  const step = Math.min(font * 2.1, width / RESULTS_MAX);
  const size = step - 4;
  const middle = top + font * 1.5 + size / 2;
  const failed = results.filter((each) => each.failure).length;
  const verdict = failure ? `${failed === results.length ? "" : `${failed} × `}${failure}` : "answered";
  const squares = results.map(({ letter = "", colour = 0, failure: reason }, place) => {
    const fill = reason ? "ground" : `pod-${colour}`;
    const sign = reason ? "cross" : "tick";
    return group(`result ${index} ${place}`, x + place * step + size / 2, middle, [
      letter && box("body", -size / 2, -size / 2, size, size, { fill, stroke: `pod-${colour}`, radius: 6 }),
      letter && text(0, 0, letter, { size: font, bold: true, colour: reason ? `pod-${colour}` : "ground", ...MIDDLE }),
      letter ? reason && badge("sign", size / 2 - 3, size / 2 - 1, sign, 0.6) : badge("sign", 0, 0, sign),
    ]);
  });
  return [
    text(x, top + font * 0.5, route, { size: font, bold: true, fit: width }),
    squares,
    text(x, middle + size / 2 + font * 0.95, verdict, { size: font, colour: failure ? "failed" : "quiet", fit: width }),
  ];
}
