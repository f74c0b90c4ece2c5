// @ts-check
// The barriers that NetworkPolicies put around Pods, and the lines from each policy to its barriers.

/** @import { Layout } from "./layout.js" */
/** @import { Area, Group, Policy, State } from "./types.js" */

import { boxAt } from "./cards.js";
import { wallOf } from "./layout.js";
import { gateOf, isOpen } from "./routes.js";
import { path } from "../shapes.js";
import { badge } from "../symbols.js";

const GATE_RADIUS = 22;

/** The wall around isolated Pods, with its opening. @param {Group} group @param {State} state @param {Layout} layout */
export function barrier(group, state, layout) {
  const { key } = group;
  const { moved } = layout;
  const gate = gateOf(key, layout);
  const posts = [-GATE_RADIUS, GATE_RADIUS].map((side) => `M${moved(gate, -11, side)}L${moved(gate, 11, side)}`);
  return [
    boxAt(`wall ${key}`, wallOf(key, layout), { fill: "none", stroke: "waiting", weight: 7, radius: 16 }),
    isOpen(group, state) && [
      path(`gap ${key}`, `M${moved(gate, 0, -18)}L${moved(gate, 0, 18)}`, { stroke: "ground", weight: 10 }),
      path(`gate ${key}`, posts.join(""), { stroke: "running", weight: 7 }),
      state.isAsking && badge(`question ${key}`, ...gate, "unknown", 1.3),
    ],
  ];
}

/** @param {Policy} policy @param {Area} card @param {Layout} layout */
export function policyLines({ key, verb, isolates, allows }, card, layout) {
  const hasRules = allows.length > 0;
  const look = { stroke: hasRules ? "running" : "waiting", weight: 3, dash: "1 7" };
  return isolates.map((part) => {
    const client = layout.clients[part];
    const line = client ? toClient(card, client, layout) : toWall(card, part, hasRules, layout);
    return path(`${key} ${verb} ${part}`, line, look);
  });
}

/** Down from the nearest point of a card to the horizontal position `x`. @param {Area} card @param {number} x */
const leave = (card, x) =>
  `M${Math.min(card.x + card.width - 20, Math.max(card.x + 20, x))} ${card.y + card.height}v10H${x}`;

/** @param {Area} card @param {Area} client @param {Layout} layout */
function toClient(card, { x, y, width, height }, { isNarrow }) {
  return isNarrow ? `M${card.x + 20} ${card.y}v-5H0V${y + height + 6}H${x}` : `${leave(card, x + width + 6)}V${y}`;
}

/** A policy that has rules leads to the opening. @param {Area} card @param {string} key @param {boolean} hasRules @param {Layout} layout */
function toWall(card, key, hasRules, layout) {
  const { x, y, width, height } = wallOf(key, layout);
  const middle = card.x + card.width / 2;
  const nearest = Math.min(x + width - 20, Math.max(x + 20, middle));
  if (layout.isNarrow) return `M${middle} ${card.y}L${nearest} ${y + height}`;
  const [gateX, gateY] = gateOf(key, layout);
  return hasRules ? `${leave(card, gateX - 40)}V${gateY - GATE_RADIUS}H${gateX}` : `${leave(card, nearest)}V${y}`;
}
