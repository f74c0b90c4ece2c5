// @ts-check
// One request on its way through the five gates of the API server. See kubesim/presentation/figures/request.py.

/** @import { Message, Pod, Point, Scene } from "./types.js" */

import { admissionCheck } from "./request_check.js";
import {
  box,
  card,
  END,
  group,
  label,
  MIDDLE,
  NARROW_WIDTH,
  OFF,
  path,
  region,
  text,
  title,
  WIDE,
  widthOf,
} from "./shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, pod, token } from "./symbols.js";

/**
 * @typedef {object} State
 * @property {("closed" | "passed" | "skipped" | "refused")[]} gates
 * @property {number} [number]
 * @property {string} [client]
 * @property {string} [verb]
 * @property {string} [kind]
 * @property {number} [position]
 * @property {string[]} [sent]
 * @property {string[]} [added]
 * @property {boolean} [isDryRun]
 * @property {boolean} [isDeleted]
 * @property {string} [heading]
 * @property {string[]} [details]
 * @property {"refused" | "answered" | "stored"} [outcome]
 * @property {Pod} [pod]
 * @property {Message} [reply]
 * @property {import("./request_check.js").Check} [check]
 */

const GATES = [
  { part: "authentication", name: "Authentication", question: "Who is it?" },
  { part: "authorization", name: "Authorization", question: "Is it allowed?" },
  { part: "mutating", name: "Mutating admission", question: "Add fields" },
  { part: "validation", name: "Validation", question: "Well formed?" },
  { part: "validating", name: "Validating admission", question: "Within policy?" },
];
const DOOR_COLOURS = { closed: "wire", passed: "running", skipped: "line", refused: "failed" };
const TRACK = { stroke: "line", weight: 6 };
const MONO_WIDTH = 0.61; // Of a character, in font sizes.
const LINES_MAX = 5;
const HEADING_MAX = 36; // Characters in the larger font.

/** @param {State} state @param {Scene} scene */
export function drawRequest(state, scene) {
  const draw = scene.isNarrow ? drawNarrow : drawWide;
  if (state.reply) return draw(state, { ...scene, messages: [{ ...state.reply, progress: 1 }] });
  // Before a request has an outcome, a response that has arrived belongs to the previous one.
  return draw(state, { ...scene, messages: scene.messages.filter(({ progress }) => state.outcome || progress < 1) });
}

/** The request travels from left to right. @param {State} state @param {Scene} scene */
function drawWide(state, scene) {
  const y = 240;
  const gateX = (/** @type {number} */ index) => 204 + index * 144;
  const position = state.position ?? 0;
  const x = state.outcome === "stored" ? 912 : Math.min(gateX(position) - 72, 800);
  const replyX = Math.min(x, state.check && state.outcome === "stored" ? 708 : 830);
  const client = toLines((state.client ?? "client").split(/(?<=[-/ ])/), 2);
  /** @type {Point[]} */
  const points = [
    [replyX, state.outcome === "stored" ? 326 : y + 18],
    [replyX, 368],
    [36, 368],
    [36, y + 48],
  ];
  const shapes = [
    box("api", 124, 0, 734, 326),
    title(144, 28, "API server"),
    card("client", 0, y - 84, 112, 132, { part: "client" }),
    client.map((word, line) => title(56, y - 60 + line * 21, word, { size: client[1] ? 16 : 20, fit: 106, ...MIDDLE })),
    box("etcd", 866, y - 84, 94, 132, { part: "etcd" }),
    title(913, y - 60, "etcd", MIDDLE),
    path("track", `M114 ${y}H${state.outcome === "answered" ? x : 863}`, TRACK),
    GATES.map(({ part, name, question }, index) =>
      group(part, gateX(index), y, [
        region("outline", -73, -186, 146, 262, { part }),
        name
          .split(" ")
          .reverse()
          .map((word, line) => title(0, -146 - line * 21, word, { size: 16, ...MIDDLE })),
        label(0, -121, question, { size: 16, ...MIDDLE }),
        verdict(state.gates[index], 0, -90, 16),
        doors(state.gates[index], 40, false),
      ]),
    ),
    request(state, x, y, 1),
    state.outcome === "stored" && stored(state, 913, y, 52, 16),
    hasFailedInStorage(state) && badge("not stored", 913, y, "cross", 1.6),
    state.check && path("detail", `M${gateX(GATES.length - 1)} 316V416`, { weight: 3 }),
    wideCards(state),
    messages(scene.messages, () => ({ points, rest: [(replyX + 36) / 2, 368] }), WIDE.width),
  ];
  return { ...WIDE, shapes };
}

/** A check takes the place of the result, and a refusal that of the request. @param {State} state */
function wideCards(state) {
  const first = state.check && hasEndedUnstored(state) ? result : sent;
  return [
    group("sent", 0, 416, first(state, 470, 16, 26)),
    group("result", 490, 416, checkCard(state, false) ?? result(state, 470, 16, 26)),
  ];
}

/** @param {State} state @param {boolean} isNarrow */
function checkCard({ check, gates }, isNarrow) {
  if (!check) return undefined;
  if (gates.at(-1) === "refused" && check.hasRefused) return admissionCheck(check, "refused", isNarrow);
  return admissionCheck(check, isOpenGate(gates.at(-1)) ? "passed" : "approaching", isNarrow);
}

/** The request travels downwards. @param {State} state @param {Scene} scene */
function drawNarrow(state, scene) {
  const x = 270;
  const gateY = (/** @type {number} */ index) => 104 + index * 46;
  const y = state.outcome === "stored" ? 356 : gateY(state.position ?? 0) - 23;
  // There is room for one card. Mutating admission's result is the changed request.
  const showsResult = state.heading && (state.outcome || GATES[(state.position ?? 0) - 1]?.part !== "mutating");
  const check = !hasEndedUnstored(state) && checkCard(state, true);
  const replyY = Math.min(y, 311);
  /** @type {Point[]} */
  const points = [
    [x + 50, replyY],
    [362, replyY],
    [362, 14],
    [170, 14],
  ];
  const shapes = [
    card("client", 0, 0, 170, 48, { part: "client" }),
    title(85, 24, state.client ?? "client", { size: 14, fit: 164, ...MIDDLE }),
    box("api", 0, 56, NARROW_WIDTH, 272),
    title(10, 70, "API server", { size: 15 }),
    box("etcd", 0, 334, NARROW_WIDTH, 44, { part: "etcd" }),
    title(10, 356, "etcd", { size: 15 }),
    path("track", `M173 38H${x}V${state.outcome === "answered" ? y : 331}`, TRACK),
    GATES.map(({ part, name, question }, index) =>
      group(part, x, gateY(index), [
        region("outline", 4 - x, -21, 344, 42, { part }),
        title(10 - x, -8, name, { size: 13 }),
        label(10 - x, 9, question, { size: 13 }),
        verdict(state.gates[index], -84, 0, 13),
        doors(state.gates[index], 32, true),
      ]),
    ),
    request(state, x, y, NARROW_TOKEN_SCALE),
    state.outcome === "stored" && stored(state, x, 356, 29, 13),
    hasFailedInStorage(state) && badge("not stored", x, 356, "cross"),
    group("card", 0, 386, check || (showsResult ? result : sent)(state, NARROW_WIDTH, 13, 16)),
    messages(scene.messages, () => ({ points, rest: [x, 14] }), NARROW_WIDTH, NARROW_TOKEN_SCALE),
  ];
  return { width: NARROW_WIDTH, height: state.check ? 518 : 506, shapes };
}

/** @param {State} state */
const hasFailedInStorage = ({ outcome, position }) => outcome === "refused" && position === GATES.length;

/** @param {State} state */
const hasEndedUnstored = ({ outcome }) => outcome === "refused" || outcome === "answered";

/** @param {string} [gate] */
const isOpenGate = (gate) => gate === "passed" || gate === "skipped";

/** One word on each line, and all remaining words on the last one. @param {string[]} words @param {number} count */
const toLines = (words, count) => [...words.slice(0, count - 1), words.slice(count - 1).join("")].filter(Boolean);

/** Two doors that slide apart. @param {State["gates"][0]} gate @param {number} length @param {boolean} isFlat */
function doors(gate, length, isFlat) {
  const offset = length / 2 + (isOpenGate(gate) ? length * 0.6 : 1);
  const [width, height] = isFlat ? [length, 9] : [14, length];
  const door = box("door", -width / 2, -height / 2, width, height, {
    fill: DOOR_COLOURS[gate],
    stroke: "none",
    radius: 4,
  });
  return [-offset, offset].map((shift, side) => group(`door ${side}`, isFlat ? shift : 0, isFlat ? 0 : shift, door));
}

/** @param {State["gates"][0]} gate @param {number} x @param {number} y @param {number} size */
function verdict(gate, x, y, size) {
  if (gate === "skipped") return label(x, y, "skipped", { size, ...MIDDLE });
  return gate !== "closed" && badge(gate, x, y, gate === "passed" ? "tick" : "cross", size / 13);
}

/** @param {State} state @param {number} x @param {number} y @param {number} scale */
function request({ number, verb = "", kind, outcome }, x, y, scale) {
  if (!number || outcome === "stored") return [];
  const named = `${verb} ${kind}${verb === "list" && kind === "Pod" ? "s" : ""}`;
  const words = widthOf(named) < 105 ? named : verb.replace("collection", "");
  return group(`request ${number}`, x, y, token("token", 0, 0, "request", words, scale));
}

/** @param {State} state @param {number} x @param {number} y @param {number} size @param {number} font */
function stored(state, x, y, size, font) {
  if (state.pod) return pod(`stored ${state.pod.key}`, x, y, state.pod, { size });
  const words = toLines((state.kind ?? "").split(/(?<=[a-z])(?=[A-Z])/), size < 40 ? 1 : 3);
  const width = size < 40 ? 150 : 84;
  const height = Math.max(size, words.length * 24);
  const isDeleted = state.isDeleted ?? state.heading === "Deleted from etcd"; // Older shared links lack the field.
  const outline = isDeleted ? OFF : { stroke: "running", weight: 2, radius: 4 };
  return group(`stored ${state.number}`, x, y, [
    card("object", -width / 2, -height / 2, width, height, outline),
    words.map((word, line) =>
      text(0, (line * 2 + 1 - words.length) * 10, word, { size: font, fit: width - 6, ...MIDDLE }),
    ),
  ]);
}

/** @param {number} step */
const cardHeight = (step) => step * 7.4 + (step > 20 ? 8 : 0);

/**
 * A card with a heading and lines of text.
 * @param {string} heading @param {string} colour @param {string[]} lines
 * @param {(index: number) => import("./shapes.js").TextOptions} optionsOf
 * @param {number} width @param {number} size @param {number} step
 */
function textCard(heading, colour, lines, optionsOf, width, size, step) {
  const margin = step * 0.7;
  const fit = width - 2 * margin;
  return [
    card("card", 0, 0, width, cardHeight(step)),
    title(margin, step * 1.1, heading, { size: heading.length > HEADING_MAX ? size : size + step / 7, colour, fit }),
    lines.map((line, index) => text(margin, step * (2.5 + index), line, { size, fit, ...optionsOf(index) })),
  ];
}

/** @param {State} state @param {number} width @param {number} size @param {number} step */
function sent({ sent: whole = [], added = [], isDryRun, number }, width, size, step) {
  const columns = Math.floor((width - step * 1.4) / (size * MONO_WIDTH));
  // A long path is broken before a slash, because its end names the object and the subresource.
  const broken = whole.flatMap((line) => line.match(new RegExp(`.{1,${columns}}(?=/|$)|.+`, "g")) ?? []);
  const lines = broken.length + added.length > LINES_MAX ? whole : broken;
  const optionsOf = (/** @type {number} */ index) =>
    index < lines.length ? { mono: true } : { mono: true, bold: true, colour: "running" };
  const all = [...lines, ...added.map((line) => `+ ${line}`)];
  return [
    textCard(number ? "The request" : "No request was recorded", "text", all, optionsOf, width, size, step),
    isDryRun && label(width - step * 0.7, step * 1.1, "dry run", { size, ...END }),
  ];
}

/** @param {State} state @param {number} width @param {number} size @param {number} step */
function result({ heading, details = [], outcome }, width, size, step) {
  if (!heading) return [];
  const columns = Math.floor((width - step * 1.4) / (size * MONO_WIDTH));
  const lines = details.flatMap((detail) => wrap(detail, columns));
  const shown = lines.length > LINES_MAX ? [...lines.slice(0, LINES_MAX - 1), `${lines[LINES_MAX - 1]} …`] : lines;
  const mono = outcome === "refused" || outcome === "stored";
  return [
    textCard(heading, outcome === "refused" ? "failed" : "text", shown, () => ({ mono }), width, size, step),
    region("outline", 0, 0, width, cardHeight(step), { part: "result" }),
  ];
}

/** Breaks a text into lines at its spaces, and inside any word that is longer than a line. @param {string} words @param {number} columns */
const wrap = (words, columns) =>
  words.match(new RegExp(`\\S.{0,${columns - 1}}(?=\\s|$)|\\S{1,${columns}}`, "g")) ?? [];
