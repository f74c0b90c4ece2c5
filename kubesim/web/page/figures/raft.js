// @ts-check
// Raft. etcd's members form a triangle or a pentagon, and their logs are aligned by index, so a difference between the
// logs is a difference in length. See kubesim/presentation/figures/raft.py.

/** @import { Point, Scene, SentMessage } from "./types.js" */

import {
  box,
  circle,
  END,
  group,
  label,
  MIDDLE,
  NARROW_WIDTH,
  OFF,
  path,
  pointAlong,
  region,
  text,
  title,
  WIDE,
} from "./shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, ring } from "./symbols.js";

/**
 * @typedef {object} Member
 * @property {string} name
 * @property {string} role
 * @property {number} term
 * @property {number[]} entries
 * @property {number} commit
 * @property {number} [behind]
 * @property {number} [timeout]
 * @property {number} [due]
 * @property {number} [votes]
 * @property {string[]} [cut]
 * @property {number[]} [uncommitted]
 */
/**
 * @typedef {object} State
 * @property {Member[]} members
 * @property {number} first
 * @property {number} last
 * @property {string} [newest]
 * @property {number} [quorum]
 * @property {boolean} [hasQuorum]
 * @property {string[]} [notice]
 */

const CLIENT = "apiserver";
const COMMITTED = { fill: "running", stroke: "running", radius: 2 };
const UNCOMMITTED = { fill: "ground", stroke: "waiting", dash: "5 4", weight: 2, radius: 2 };
const WIDE_LAYOUT = {
  ...WIDE,
  font: 16,
  scale: 1,
  client: { width: 160, height: 56 },
  triangle: { radius: 66, places: [340, 160, 96, 490, 540, 490] },
  pentagon: { radius: 54, places: [330, 140, 96, 296, 180, 516, 480, 516, 564, 296] },
  quorum: { x: 650, y: 0, width: 310, height: 84 },
  logs: { x: 650, y: 100, width: 310, height: 516 },
};
const NARROW_LAYOUT = {
  width: NARROW_WIDTH,
  height: 584,
  font: 13,
  scale: NARROW_TOKEN_SCALE,
  client: { width: 96, height: 34 },
  triangle: { radius: 43, places: [187, 100, 56, 262, 318, 262] },
  pentagon: { radius: 38, places: [187, 82, 50, 157, 96, 272, 278, 272, 324, 157] },
  quorum: { x: 0, y: 344, width: NARROW_WIDTH, height: 32 },
  logs: { x: 0, y: 381, width: NARROW_WIDTH, height: 202 },
};
/** @typedef {typeof WIDE_LAYOUT} Layout */

/** Time passes in slow motion while an election timer runs, and is skipped otherwise. @param {State} state */
export const raftSlowdown = ({ members }) => (members.some(({ due }) => due) ? 10 : 0);

/** @param {State} state @param {Scene} scene */
export function drawRaft(state, scene) {
  const layout = scene.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT;
  const { width, height, client, font, scale } = layout;
  const { members, notice = [] } = state;
  if (!members.length) {
    const size = scene.isNarrow ? 14 : 22;
    const shapes = notice.map((words, index) =>
      text(width / 2, height / 3 + index * size * 1.6, words, { size, ...MIDDLE }),
    );
    return { width, height, shapes };
  }
  const { radius, places } = members.length > 3 ? layout.pentagon : layout.triangle;
  /** @type {Map<string, Point>} */
  const centres = new Map(members.map(({ name }, index) => [name, [places[2 * index], places[2 * index + 1]]]));
  const centreOf = (/** @type {string} */ name) => centres.get(name) ?? [0, 0];
  const isAtSide = (/** @type {number} */ index) => members.length > 3 && index % 3 === 1;
  const shapes = [
    box("client", 0, 0, client.width, client.height, { part: "client" }),
    title(client.width / 2, client.height / 2, "API server", { size: font * 1.15, ...MIDDLE }),
    members.map(({ name, cut = [] }) =>
      cut.map((other) => brokenLink([name, other], line(centreOf(name), centreOf(other), radius + 18), members)),
    ),
    members.map((each, index) =>
      group(each.name, ...centreOf(each.name), member(each, index, isAtSide(index), radius, scene, font)),
    ),
    quorum(state, layout, scene.isNarrow),
    group("logs", layout.logs.x, layout.logs.y, logs(state, layout, scene.isNarrow)),
    messages(latestOf(scene, members.length), routesOf(centres, radius, layout), width, scale),
  ];
  return { width, height, shapes };
}

/** The line between two centres, without a margin at each end. @param {Point} from @param {Point} to @param {number} margin */
function line(from, to, margin) {
  const share = margin / Math.hypot(to[0] - from[0], to[1] - from[1]);
  return [pointAlong([from, to], share), pointAlong([from, to], 1 - share)];
}

/** @param {string[]} ends @param {Point[]} points @param {Member[]} members */
function brokenLink([name, other], points, members) {
  if (name > other && members.find((each) => each.name === other)?.cut?.includes(name)) return [];
  return [
    path(`cut ${name} ${other}`, `M${points.join("L")}`, { stroke: "failed", dash: "2 8" }),
    badge(`cut ${name} ${other}`, ...pointAlong(points, 0.2), "cross"),
  ];
}

/**
 * A link has room for its latest request and its latest response; in a small figure, only for one of them.
 * The links of a pentagon cross, so it shows only those of the member that sent the latest request.
 * @param {Scene} scene @param {number} size
 */
function latestOf({ messages: sent, isNarrow }, size) {
  if (size > 3 && isNarrow) return sent.slice(-1);
  const laneOf = (/** @type {SentMessage} */ { route, kind }) =>
    route.includes(CLIENT) ? CLIENT : `${route.split(">").sort()} ${!isNarrow && size <= 3 && kind === "response"}`;
  const latest = sent.filter(
    (message, index) => !sent.slice(index + 1).some((later) => laneOf(later) === laneOf(message)),
  );
  const last = latest.findLast(({ route }) => !route.includes(CLIENT));
  if (size <= 3 || !last) return latest;
  const sender = last.route.split(">")[last.kind === "response" ? 1 : 0];
  return latest.filter(({ route }) => route.split(">").some((end) => end === sender || end === CLIENT));
}

/** Requests run outside the triangle, and responses inside it. @param {Map<string, Point>} centres @param {number} radius @param {Layout} layout */
function routesOf(centres, radius, { client, scale }) {
  const all = [...centres.values()];
  const middle = [0, 1].map((axis) => all.reduce((sum, point) => sum + point[axis], 0) / all.length);
  const hasLanes = scale === 1 && centres.size <= 3;
  return (/** @type {SentMessage} */ { route, kind }) => {
    const [from, to] = route.split(">").map((name) => centres.get(name));
    if (!from || !to) {
      const [x, y] = from ?? to ?? [0, 0];
      /** @type {Point[]} */
      const start =
        x < client.width
          ? [[x, client.height]]
          : [
              [client.width, client.height / 2],
              [x, client.height / 2],
            ];
      /** @type {Point[]} */
      const points = [...start, [x, y - radius - 16]];
      const rest = pointAlong(points.slice(0, 2), start.length > 1 ? 0.55 : 0.3);
      return { points: from ? points.reverse() : points, rest };
    }
    const points = line(from, to, radius * 1.27);
    if (!hasLanes) return { points };
    const centre = pointAlong(points, 0.5);
    const length = Math.hypot(middle[0] - centre[0], middle[1] - centre[1]) * (kind === "response" ? 1 : -1);
    /** @type {(point: Point, distance: number) => Point} */
    const shift = ([x, y], distance) => [
      x + ((middle[0] - centre[0]) * distance) / length,
      y + ((middle[1] - centre[1]) * distance) / length,
    ];
    return { points: points.map((point) => shift(point, 20)), rest: shift(centre, from[1] === to[1] ? 20 : 48) };
  };
}

/** @param {Member} view @param {number} index @param {boolean} isAtSide @param {number} radius @param {Scene} scene @param {number} font */
function member({ name, role, term, timeout, due, votes }, index, isAtSide, radius, { now }, font) {
  const isStopped = role === "stopped";
  const colour = role === "leader" ? "ground" : isStopped ? "quiet" : "text";
  const fill = role === "leader" ? "text" : role === "follower" ? "panel" : "tint";
  const lines = role === "pre-candidate" && radius < 60 ? ["pre-", "candidate"] : [role];
  const isWrapped = lines.length > 1;
  const step = isWrapped ? font * 1.8 : radius * 0.4;
  const left = due ? Math.max(0, due - now) : (timeout ?? 0);
  const caption = votes ? `${votes} ${votes === 1 ? "vote" : "votes"}` : due ? `election in ${left.toFixed(1)} s` : "";
  const captionOptions = { size: font, bold: true, colour: votes ? "text" : "waiting", key: "caption" };
  const part = ["members", `Member ${name}`, ...(timeout ? ["timers"] : [])];
  if (role === "leader") part.push("leader");
  const halo = radius * 1.14 + 8;
  const roleOptions = { size: font, bold: role !== "follower", colour: isStopped ? "failed" : colour, ...MIDDLE };
  const captionY = (halo + font * 0.8) * (isAtSide && font < 16 ? -1 : 1);
  const captionX = isAtSide ? (index === 1 ? -0.55 : 0.55) * radius : 0; // Away from the link to the member below.
  return [
    region("halo", -halo, -halo, 2 * halo, 2 * halo, { radius: halo, part }),
    circle("body", 0, 0, radius, isStopped ? OFF : { fill, stroke: "line", weight: 1.5 }),
    title(0, -step, name, { size: isWrapped ? font : font * 1.2, colour, ...MIDDLE }),
    lines.map((words, row) => text(0, isWrapped ? (row - 0.5) * font * 1.2 : 0, words, roleOptions)),
    text(0, step, `term ${term}`, { size: font, colour, ...MIDDLE }),
    timeout && ring("timer", radius * 1.14, left / timeout, due ? "waiting" : "wire", radius / 10),
    caption &&
      (index
        ? text(captionX, captionY, font < 16 || isAtSide ? caption.replace("election ", "") : caption, {
            ...captionOptions,
            ...MIDDLE,
          })
        : text(halo + 6, -step, caption, captionOptions)),
    isStopped && badge("off", radius * 0.84, -radius * 0.72, "cross", radius / 55),
  ];
}

/** @param {State} state @param {Layout} layout @param {boolean} isNarrow */
function quorum({ members, quorum: size, hasQuorum = true }, { quorum: { x, y, width, height }, font }, isNarrow) {
  const running = `${members.filter(({ role }) => role !== "stopped").length} of ${members.length} members are running`;
  const words = hasQuorum ? `A quorum is ${size}` : isNarrow ? "No quorum" : "No quorum: writes fail";
  const options = { size: font, bold: !hasQuorum, colour: hasQuorum ? "quiet" : "failed" };
  return [
    box("quorum", x, y, width, height, { part: "quorum" }),
    title(x + font, y + (isNarrow ? 16 : 28), running, { size: isNarrow ? font : 17 }),
    size &&
      (isNarrow ? text(width - font, y + 16, words, { ...options, ...END }) : text(x + font, y + 57, words, options)),
    size && hasQuorum && !isNarrow && group("seats", x + width / 2, y + 57, seats(members, size)),
  ];
}

/** A disc for each member, with the running ones first, and a frame around a quorum. @param {Member[]} members @param {number} size */
function seats(members, size) {
  const step = 29;
  const running = members.filter(({ role }) => role !== "stopped").length;
  return [
    box("needed", 0, -15, size * step, 30, { fill: "ground", stroke: "text", weight: 2, radius: 15 }),
    members.map((_, index) =>
      circle(`seat ${index}`, (index + 0.5) * step, 0, 9, index < running ? COMMITTED : { dash: "3 3" }),
    ),
  ];
}

/** @param {State} state @param {Layout} layout @param {boolean} isNarrow */
function logs({ members, first, last, newest = "" }, { logs: { width, height }, font }, isNarrow) {
  const [top, bottom] = isNarrow ? [30, height - 60] : [54, height - 112];
  const step = (bottom - top) / members.length;
  const cellHeight = Math.min(56, step - (isNarrow ? 5 : 36));
  const [cellX, cellY, cellStep] = isNarrow ? [70, 0, 48] : [0, 26, 47];
  const rows = members.map(({ name, role, entries, commit, behind, uncommitted = [] }, row) =>
    group(name, font, top + row * step, [
      text(0, isNarrow ? cellHeight / 2 : 10, name, { size: font, colour: role === "stopped" ? "quiet" : "text" }),
      [...entries, ...uncommitted].map((term, place) => {
        const isCommitted = first + place <= commit;
        return group(`entry ${first + place}`, cellX + place * cellStep, cellY, [
          box("cell", 0, 0, cellStep - 4, cellHeight, isCommitted ? COMMITTED : UNCOMMITTED),
          title(cellStep / 2 - 2, cellHeight / 2, term || "", {
            size: font * 1.2,
            colour: isCommitted ? "ground" : "waiting",
            ...MIDDLE,
          }),
        ]);
      }),
      !entries.length &&
        behind &&
        label(
          cellX + uncommitted.length * (cellStep + 3),
          cellY + cellHeight / 2,
          `${behind} ${behind === 1 ? "entry" : "entries"} behind`,
          {
            size: font,
          },
        ),
    ]),
  );
  const lineHeight = font * 1.4;
  const legendY = height - lineHeight + (isNarrow ? 4 : 0);
  const options = { size: font, fit: width - 2 * font };
  return [
    box("panel", 0, 0, width, height, { part: "logs" }),
    title(font, top / 2, "Logs", { size: font * 1.2 }),
    label(width - font, top / 2, "with each entry's term", { size: font, ...END }),
    rows,
    label(font, bottom + font * 0.8, `Newest entry: ${last}`, options),
    text(font, bottom + font * 0.8 + lineHeight, newest, options),
    box("committed", font, legendY - 8, 12, 16, COMMITTED),
    label(font + 17, legendY, "committed", { size: font }),
    box("uncommitted", font * 8.5, legendY - 8, 12, 16, UNCOMMITTED),
    label(font * 8.5 + 18, legendY, "not committed", { size: font }),
  ];
}
