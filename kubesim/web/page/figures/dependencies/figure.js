// @ts-check
// Pods on their nodes, with a line to each image, ConfigMap, Secret, disk or Role that they need.

/** @import { Drawing, Point, Scene, SentMessage, Shapes } from "../types.js" */
/** @import { Dependencies, Placed, Sheet } from "./layout.js" */

import { drawDependencyFooter } from "./footer.js";
import { drawDependencyItem } from "./items.js";
import { CHIP_HEIGHT, HELD_TOP, POD_HEIGHT, POD_TOP, placeItems, sheetOf } from "./layout.js";
import { drawLink, drawRateLimit, drawReasons, routeLink } from "./links.js";
import { arrow, box, group, label, MIDDLE, OFF, path, pointAlong, region } from "../shapes.js";
import { countdown, messages, NARROW_TOKEN_SCALE, token } from "../symbols.js";

const UPDATE_SECONDS = 6; // An update of a mounted file travels during the end of its timer.

/** @param {Dependencies} recorded @param {Scene} scene @returns {Drawing} */
export function drawDependencies(recorded, scene) {
  const state = withSyncedFiles(recorded, scene.now);
  const sheet = sheetOf(state, scene.isNarrow, scene.now);
  const items = placeItems(state, sheet);
  const placed = new Map(items.map((item) => [item.key, item]));
  const lines = state.links.flatMap((link) => routeLink(link, placed, sheet));
  const travelling = [...scene.messages.filter(({ progress }) => progress < 1), ...fileUpdates(state, scene.now)];
  /** @param {Placed} item */
  const isPanel = ({ shape }) => shape === "node" || shape === "registry";
  const shapes = [
    items.filter(isPanel).map((item) => drawDependencyItem(item, sheet)),
    state.topic === "images" && !items.some((item) => item.pod) && drawEmptyNodes(items, sheet),
    lines.map(drawLink),
    items.filter((item) => !isPanel(item)).map((item) => drawDependencyItem(item, sheet)),
    items.map((item) => item.limit && drawRateLimit(item, item.limit, sheet)),
    drawReasons(lines, sheet),
    drawDependencyFooter(state, sheet),
    state.topic === "permissions"
      ? drawApiRequest(items, travelling[0], sheet)
      : travelling.map((message) => drawTransfer(message, placed, sheet)),
  ];
  return { width: sheet.width, height: sheet.height, shapes };
}

/** The kubelet's sync is not a moment of the run, so its timer triggers it. @param {Dependencies} state @param {number} now @returns {Dependencies} */
function withSyncedFiles(state, now) {
  const dues = new Map(state.items.map((item) => [item.key, item.shape === "file" ? item.timer?.due : undefined]));
  return {
    ...state,
    items: state.items.map((item) =>
      now >= (dues.get(item.key) ?? Infinity) ? { ...item, name: item.nextName ?? "" } : item,
    ),
    links: state.links.map((link) => {
      const due = dues.get(link.start);
      if (due === undefined) return link;
      if (now >= due) return { ...link, state: "works", reason: "" };
      return { ...link, reason: `${link.reason} in ${countdown(due - now)}` };
    }),
  };
}

/** @param {Dependencies} state @param {number} now @returns {SentMessage[]} */
function fileUpdates({ items, links }, now) {
  return items.flatMap(({ key, timer, nextName }) => {
    if (!timer || !nextName || now >= timer.due || now < timer.due - UPDATE_SECONDS) return [];
    const target = links.find((link) => link.start === key)?.end;
    return [
      { route: key, target, kind: "response", label: nextName, progress: 1 - (timer.due - now) / UPDATE_SECONDS },
    ];
  });
}

/** A request travels down a line, and an image or a value returns. On a phone, it may pass the figure's edge. @param {SentMessage} message @param {Map<string, Placed>} placed @param {Sheet} sheet */
function drawTransfer({ route, target = "", kind, label: words, progress }, placed, sheet) {
  const [line] = routeLink({ start: route, end: target, state: "works" }, placed, sheet);
  const source = placed.get(target);
  if (!line || !source) return [];
  const eased = progress * progress * (3 - 2 * progress);
  const share = kind === "request" ? eased : 1 - eased;
  const [x, y] = pointAlong(line.points, share);
  const key = `${kind} ${route}`;
  if (kind === "response" && source.shape === "image")
    return drawDependencyItem({ ...source, key, x, y: y - CHIP_HEIGHT * eased }, sheet, "");
  return token(key, x, y, kind, words, sheet.isNarrow ? NARROW_TOKEN_SCALE : 1);
}

/** The Pod's latest request and its response. @param {Placed[]} items @param {SentMessage | undefined} travelling @param {Sheet} sheet @returns {Shapes} */
function drawApiRequest(items, travelling, sheet) {
  const sender = items.find((item) => item.pod);
  const server = items.find((item) => item.shape === "api");
  if (!sender || !server) return [];
  /** @type {SentMessage[]} */
  const arrived = (server.entries ?? []).map(({ text: words }, index) => {
    const response = words.startsWith("2") ? "response" : "error";
    return { route: "", kind: index ? response : "request", label: words, progress: 1 };
  });
  const sent = (travelling ? [travelling] : arrived).map((message) => ({ ...message, route: message.kind }));
  /** @param {SentMessage} message */
  const routeOf = ({ kind }) => {
    const y = kind === "request" ? 74 : 122;
    /** @type {Point[]} */
    const points = [
      [sender.x + sender.width / 2, y],
      [server.x - server.width / 2 + 14, y],
    ];
    return { points: kind === "request" ? points : points.reverse() };
  };
  const role = items.find((item) => item.shape === "role" && !item.place);
  return [
    role &&
      !sheet.isNarrow && [
        path("checks", `M${server.x} ${server.height}V${role.y}`, { dash: "3 7" }),
        label(server.x + 12, server.height + 34, "checks"),
      ],
    region("request", sheet.width / 2 - 70, 50, 140, 48, { part: "request" }),
    messages(sent, routeOf, sheet.width, sheet.isNarrow ? NARROW_TOKEN_SCALE : 1),
  ];
}

/** Before the first Pod, each node has outlines where an image and its container will be. @param {Placed[]} items @param {Sheet} sheet @returns {Shapes} */
function drawEmptyNodes(items, { size }) {
  const registry = items.find((item) => item.shape === "registry");
  if (!registry) return [];
  const imageBottom = HELD_TOP + CHIP_HEIGHT;
  const containerBottom = POD_TOP + POD_HEIGHT - 24;
  const nodes = items.filter(({ shape, key }) => shape === "node" && !items.some(({ row }) => row === `in ${key}`));
  return nodes.map((node) => {
    const width = Math.min(200, node.width - 8);
    return group(`empty ${node.key}`, node.x, 0, [
      box("container", -width / 2, containerBottom - 60, width, 60, OFF),
      label(0, containerBottom - 30, "no container yet", { size, ...MIDDLE }),
      arrow(
        "run",
        [
          [0, HELD_TOP],
          [0, containerBottom + 3],
        ],
        { dash: "3 7" },
      ),
      label(12, (HELD_TOP + containerBottom) / 2, "run", { size }),
      box("image", -width / 2, HELD_TOP, width, CHIP_HEIGHT, { ...OFF, radius: 6 }),
      label(0, HELD_TOP + CHIP_HEIGHT / 2, "image", { size, ...MIDDLE }),
      arrow(
        "pull",
        [
          [0, registry.y],
          [0, imageBottom + 3],
        ],
        { dash: "3 7" },
      ),
      label(12, (registry.y + imageBottom) / 2, "pull", { size }),
    ]);
  });
}
