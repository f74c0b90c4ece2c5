// @ts-check
// The panel `requests` of the whole-cluster figure: each client with its latest results, below the nodes that answer.

/** @import { Client, Layout, State } from "./types.js" */

import { bottomOf, middleOf } from "./layout.js";
import { arrow, box, card, END, group, label, MIDDLE, ROUTE, text } from "../shapes.js";
import { badge } from "../symbols.js";

const RESULTS_MAX = 10;

/** @param {State} state @param {Layout} layout */
export function clientRows({ clients, nodes }, layout) {
  if (!clients) return [];
  const { x, y, width, height } = layout.clients;
  const letters = clients.flatMap(({ results }) => results.flatMap(({ letter, failure }) => (failure ? [] : letter)));
  const answering = nodes.filter(
    ({ pods, machine }) => machine !== "powered off" && pods.some((view) => view && letters.includes(view.letter)),
  );
  const isOneRow = layout.nodes.every((area) => area.y === layout.nodes[0].y);
  const arrows = answering.map(({ key, place = 0 }) => {
    const area = layout.nodes[place];
    const top = Math.max(...[area, ...layout.zones].map(bottomOf));
    return arrow(
      `requests ${key}`,
      [
        [middleOf(area), y],
        [middleOf(area), top],
      ],
      { stroke: "running", weight: 3 },
    );
  });
  return [
    isOneRow && arrows,
    card("requests", x, y, width, height, { part: "requests" }),
    clients.map((each, index) => clientRow(each, index, layout)),
    !clients.length && label(width / 2, y + height / 2, "No requests yet", { size: layout.font, ...MIDDLE }),
  ];
}

/** @param {Client} client @param {number} index @param {Layout} layout */
function clientRow({ route, results, failure }, index, { clients: area, client: height, font, padding, isNarrow }) {
  const step = font * 2.5;
  const size = font * 1.9;
  const left = (area.width - RESULTS_MAX * step) / 2;
  const top = area.y + index * height;
  const [wordsY, resultsY] = isNarrow ? [top + 12, top + 36] : [top + height / 2, top + height / 2];
  const fit = (isNarrow ? area.width / 2 : left) - 1.5 * padding;
  const name = route.startsWith("client → ") ? route : `Client: ${route}`;
  const failed = results.filter((each) => each.failure);
  const separator = failed.every((each) => each.failure === failure) ? "×" : "failed, last:";
  const verdict = failure ? `${failed.length} ${separator} ${failure}` : `${results.length} answered`;
  const squares = results.map(({ letter = "", colour = 0, failure: reason }, place) => {
    const [fill, ink] = reason ? ["ground", `pod-${colour}`] : [`pod-${colour}`, "ground"];
    const sign = reason ? "cross" : "tick";
    const square = [
      box("body", -size / 2, -size / 2, size, size, { fill, stroke: `pod-${colour}`, radius: 6 }),
      text(0, 0, letter, { size: font, bold: true, colour: ink, ...MIDDLE }),
      badge("sign", size / 2 - 1, size / 2 - 3, sign, 0.6),
    ];
    return group(
      `result ${index} ${place}`,
      left + (place + 0.5) * step,
      resultsY,
      letter ? square : badge("sign", 0, 0, sign),
    );
  });
  return [
    text(padding, wordsY, name, { size: font, bold: true, fit, ...ROUTE }),
    squares,
    text(area.width - padding, wordsY, verdict, { size: font, colour: failure ? "failed" : "quiet", fit, ...END }),
  ];
}
