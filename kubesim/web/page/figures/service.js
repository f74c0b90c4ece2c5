// @ts-check
// A packet passes the rules of the client's node, and touches neither the Service object nor kube-proxy.
// See kubesim/presentation/figures/service.py.

/** @import { Pod, Point, Scene, SentMessage } from "./types.js" */
/** @import { Route } from "./symbols.js" */

import { distinctName } from "./nodes.js";
import { box, card, END, group, label, MIDDLE, NARROW_WIDTH, OFF, path, region, text, title, WIDE } from "./shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, pod } from "./symbols.js";

/** @typedef {{ip: string, pod: Pod | null, isStale?: boolean}} Endpoint */
/** @typedef {{ip: string, pod: Pod, result: string, isFailed: boolean, isUnselected?: boolean}} Backend */
/** @typedef {{key: string, name: string, pods: (Backend | null)[]}} Host */
/**
 * @typedef {object} State
 * @property {string} service
 * @property {string} name
 * @property {string} address
 * @property {(Endpoint | null)[]} endpoints
 * @property {number | null} endpointCount
 * @property {Host} home
 * @property {Pod | null} client
 * @property {string} clientName
 * @property {string} proxy
 * @property {string} ruleAddress
 * @property {(Endpoint | null)[]} rules
 * @property {number} ruleCount
 * @property {boolean} isEven
 * @property {boolean} isStale
 * @property {Host[]} hosts
 * @property {number} hiddenPods
 * @property {string[]} results
 */
/** @typedef {{backend: Backend, x: number, y: number, isLocal: boolean}} Placed */

const WIDE_LAYOUT = {
  ...WIDE,
  isNarrow: false,
  font: 16,
  heading: 20,
  padding: 16,
  api: { height: 104 },
  service: { x: 146, y: 12, width: 178, height: 80 },
  slice: { x: 334, y: 12, width: 614, height: 80 },
  home: { y: 166, width: 596, height: 454 },
  proxy: { x: 288, y: 184, width: 292, height: 48 },
  rules: { x: 288, y: 310, width: 292, height: 296, match: 372, top: 394, pod: 38 },
  client: { x: 70, y: 372, size: 56, bottom: 200 },
  podSize: 44,
};
const NARROW_LAYOUT = {
  width: NARROW_WIDTH,
  height: 0,
  isNarrow: true,
  font: 13.4,
  heading: 15,
  padding: 8,
  api: { height: 86 },
  service: { x: 6, y: 26, width: 128, height: 54 },
  slice: { x: 140, y: 26, width: 228, height: 54 },
  home: { y: 128, width: 360, height: 0 },
  proxy: { x: 136, y: 136, width: 216, height: 26 },
  rules: { x: 136, y: 204, width: 216, height: 0, match: 240, top: 254, pod: 29 },
  client: { x: 58, y: 200, size: 32, bottom: 0 },
  podSize: 29,
};
/** @typedef {typeof WIDE_LAYOUT} Layout */

const NARROW_STEP = 40;
const NARROW_ROWS = 7; // Rules and Pods together.
const HOSTS = { x: 764, width: 196, gap: 8, header: 30 };

/** @param {State} whole @param {Scene} scene */
export function drawService(whole, scene) {
  const base = scene.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT;
  const sent = current(scene.messages, whole);
  const chosen = sent.find(({ route }) => route === "forward")?.target;
  const slots = Math.max(2, whole.rules.length);
  const state = base.isNarrow ? withFewerPods(whole, NARROW_ROWS - slots, chosen) : whole;
  const step = base.isNarrow ? NARROW_STEP : Math.min(72, 204 / slots);
  const ruleY = (/** @type {number} */ index) => base.rules.top + (index + 0.5) * step;
  const { layout, hosts, placed, height } = base.isNarrow ? arrangeNarrow(state, slots) : arrangeWide(state);
  const { width, home, padding, heading, font, isNarrow } = layout;
  const shapes = [
    apiServer(state, layout),
    hostBox("home", state.home, [0, home.y, home.width, home.height], state, layout),
    proxy(state, sent, layout),
    ruleCard(state, layout),
    state.rules.map((rule, index) => rule && ruleRow(rule, ruleY(index), step, rule.ip === chosen, state, layout)),
    client(state, layout),
    state.hosts.map((host, index) => hostBox(host.key, host, hosts[index], state, layout)),
    placed.map((each) => backend(each, layout)),
    state.hiddenPods > 0 &&
      label(isNarrow ? padding : width, isNarrow ? height - heading / 2 : home.y - 16, `+${state.hiddenPods} more`, {
        size: font,
        ...(!isNarrow && END),
      }),
    messages(sent, routesOf(state, placed, ruleY, layout), width, isNarrow ? NARROW_TOKEN_SCALE : 1),
  ];
  return { width, height, shapes };
}

/** The two messages of the latest packet or update, while they still apply. @param {SentMessage[]} sent @param {State} state */
function current(sent, { proxy: status }) {
  const route = sent.at(-1)?.route ?? "";
  const isUpdate = route === "watch" || route === "write";
  if (isUpdate && status !== "connected" && sent.at(-1)?.progress === 1 && route === "write") return [];
  return sent.slice(route === "write" || route === "forward" ? -2 : -1);
}

/** Keeps the packet's target, and then selected Pods that exist. @param {State} state @param {number} rows @param {string} [chosen] */
function withFewerPods(state, rows, chosen) {
  const places = [state.home, ...state.hosts].flatMap(({ pods }) => pods);
  if (places.length <= rows) return state;
  const rank = (/** @type {Backend} */ each) => {
    if (each.ip === chosen) return 0;
    if (each.isUnselected) return 3;
    return each.pod.state === "stopped" ? 2 : 1;
  };
  const all = places.filter((each) => each !== null).sort((one, other) => rank(one) - rank(other));
  const kept = all.slice(0, rows);
  const [home, ...hosts] = [state.home, ...state.hosts].map((host) => ({
    ...host,
    pods: host.pods.filter((each) => each && kept.includes(each)),
  }));
  const hiddenPods = state.hiddenPods + all.length - kept.length;
  return { ...state, home, hosts: hosts.filter(({ pods }) => pods.length), hiddenPods };
}

/** Other nodes are stacked on the right. @param {State} state */
function arrangeWide({ home, hosts }) {
  const layout = WIDE_LAYOUT;
  const spare = hosts.reduce((sum, { pods }) => sum + Math.max(2, pods.length), 0) <= 6 ? 2 : 1;
  const counts = hosts.map(({ pods }) => Math.max(spare, pods.length));
  const room = layout.home.height - hosts.length * (HOSTS.header + HOSTS.gap) + HOSTS.gap;
  const step = room / counts.reduce((sum, count) => sum + count, 0);
  /** @type {Placed[]} */
  const placed = home.pods.flatMap((each, index) =>
    each ? { backend: each, x: 152, y: 466 + index * 56, isLocal: true } : [],
  );
  let y = layout.home.y;
  const areas = hosts.map(({ pods }, index) => {
    const top = y;
    y += HOSTS.header + counts[index] * step + HOSTS.gap;
    pods.forEach((each, place) => {
      const middle = top + HOSTS.header + (place + 0.5) * Math.min(step, 90);
      if (each) placed.push({ backend: each, x: HOSTS.x + 36, y: middle, isLocal: false });
    });
    return [HOSTS.x, top, HOSTS.width, y - top - HOSTS.gap];
  });
  return { layout, hosts: areas, placed, height: layout.height };
}

/** All Pods are rows below the rules. @param {State} state @param {number} slots */
function arrangeNarrow({ home, hosts, hiddenPods }, slots) {
  const base = NARROW_LAYOUT;
  const rules = { ...base.rules, height: base.rules.top - base.rules.y + slots * NARROW_STEP + 2 };
  /** @type {Placed[]} */
  const placed = [];
  let y = rules.y + rules.height + 2;
  const areas = [home, ...hosts].map(({ pods }, index) => {
    const top = y;
    pods.forEach((each, place) => {
      if (each) placed.push({ backend: each, x: 330, y: top + (place + 0.5) * NARROW_STEP + 3, isLocal: false });
    });
    y += pods.length * NARROW_STEP + 6 + (index ? 6 : 40);
    return [0, top, base.home.width, pods.length * NARROW_STEP + 6];
  });
  const layout = { ...base, rules, home: { ...base.home, height: areas[0][1] + areas[0][3] - base.home.y } };
  return { layout, hosts: areas.slice(1), placed, height: Math.max(548, y + (hiddenPods ? 14 : 0)) };
}

/** @param {State} state @param {Layout} layout */
function apiServer(state, { width, api, service, slice, padding, font, heading, isNarrow }) {
  const lines = [service.y + service.height * 0.28, service.y + service.height * 0.7];
  const inner = service.width - 2 * padding + 6;
  const meaning = state.service ? { object: state.service, name: `Service ${state.name}` } : OFF;
  const isGrid = state.endpoints.length > 3;
  const endpoints = state.endpoints.map((each, index) => {
    const [column, row] = isGrid ? [index % 2, Math.floor(index / 2) - 0.5] : [index, 0];
    const [x, y] = isNarrow
      ? [slice.x + (isGrid ? 121 + index * 30 : 134 + index * 35), slice.y + 27]
      : [slice.x + 162 + column * 154, slice.y + 40 + row * 38];
    return (
      each &&
      group(`endpoint ${each.ip}`, x, y, [
        each.pod && pod("pod", 0, 0, each.pod, { size: isNarrow ? 29 : 35 }),
        !isNarrow && text(25, 0, each.ip, { size: font, bold: true, fit: 108 }),
      ])
    );
  });
  return [
    box("api", 0, 0, width, api.height),
    title(padding, isNarrow ? 14 : api.height / 2, "API server", { size: heading }),
    card("service", service.x, service.y, service.width, service.height, { part: "service", ...meaning }),
    label(service.x + padding, lines[0], state.service ? `Service ${state.name}` : "No Service", {
      size: font,
      fit: inner,
    }),
    state.address && title(service.x + padding, lines[1], state.address, { size: isNarrow ? font : 17, fit: inner }),
    state.endpointCount !== null && [
      card("slice", slice.x, slice.y, slice.width, slice.height, { part: "endpoints" }),
      label(slice.x + padding, lines[0], "EndpointSlice", { size: font }),
      text(slice.x + padding, lines[1], `${state.endpointCount} ready`, { size: font }),
      endpoints,
    ],
  ];
}

/** @param {string} place @param {Host} host @param {number[]} area @param {State} state @param {Layout} layout */
function hostBox(place, { key, name, pods }, [x, y, width, height], { home, hosts }, { padding, heading, isNarrow }) {
  const fit = isNarrow ? 110 : 170;
  const meaning = { part: pods.length ? [key, "pods"] : key, object: key, name: `Node ${name}` };
  return group(place, x, y, [
    box("node", 0, 0, width, height, meaning),
    title(padding, isNarrow ? 21 : 18 + Math.min(6, height / 40), distinctName(name, [home, ...hosts], fit, heading), {
      size: heading,
      fit,
      key: "name",
    }),
  ]);
}

/** @param {State} state @param {SentMessage[]} sent @param {Layout} layout */
function proxy({ proxy: status }, sent, { api, home, proxy: area, font, heading, isNarrow }) {
  const x = area.x + area.width / 2;
  const y = (api.height + home.y) / 2;
  const isUp = status === "connected";
  const outline = { part: "proxy", ...(status === "stopped" && OFF) };
  return [
    !sent.some(({ route }) => route === "watch") && [
      path("watch", `M${x} ${api.height}V${area.y}`, { dash: "2 7", weight: 3 }),
      !isUp && badge("cut", x, y, "cross", isNarrow ? 0.9 : 1.3),
      text(x + (isNarrow ? 16 : 24), y, isUp ? "watch" : status, {
        size: font,
        bold: !isUp,
        colour: isUp ? "quiet" : "failed",
      }),
    ],
    card("proxy", area.x, area.y, area.width, area.height, outline),
    title(x, area.y + area.height / 2, "kube-proxy", { size: heading, ...MIDDLE }),
  ];
}

/** @param {State} state @param {Layout} layout */
function ruleCard({ service, ruleAddress, ruleCount, rules, isStale }, { rules: area, padding, font, heading }) {
  const x = area.x + padding;
  const options = { size: font, fit: area.width - padding - 4 };
  const hidden = ruleCount - rules.filter(Boolean).length;
  const action = ruleCount ? `pick${hidden > 0 ? ` 1 of ${ruleCount}` : ""}:` : "reject";
  return [
    card("rules", area.x, area.y, area.width, area.height, { part: "rules" }),
    title(x, area.y + (area.match - area.y) * 0.42, "Rules in the kernel", { size: heading }),
    isStale && badge("stale rules", area.x + area.width - 4, area.y + 4, "stale", font / 14),
    region("match", area.x + 4, area.match - font + 2, area.width - 8, 2 * font - 4, { part: "match", radius: 6 }),
    ruleAddress
      ? text(x, area.match, `${hidden > 0 ? "To" : "If sent to"} ${ruleAddress}, ${action}`, options)
      : label(x, area.match, service ? "none for this Service" : "none", options),
  ];
}

/** @param {Endpoint} rule @param {number} y @param {number} step @param {boolean} isChosen @param {State} state @param {Layout} layout */
function ruleRow(
  { ip, pod: view, isStale },
  y,
  step,
  isChosen,
  { isEven, ruleCount },
  { rules, padding, font, isNarrow },
) {
  const height = Math.min(60, step - 4);
  const width = rules.width - 2 * padding;
  const podX = isNarrow ? 60 : 82;
  const outline = { radius: 8, part: ["dnat", `dnat ${ip}`], ...(isChosen && { stroke: "text", weight: 2.5 }) };
  const share = ruleCount > 100 ? "<1%" : `${Math.round(100 / ruleCount)}%`;
  return group(`rule ${ip}`, rules.x + padding, y, [
    box("row", 0, -height / 2, width, height, outline),
    isEven && label(padding / 2, 0, share, { size: font }),
    view && pod("pod", podX, 0, view, { size: rules.pod }),
    title(podX + rules.pod / 2 + padding * 0.8, 0, ip, { size: isNarrow ? font : 17, fit: width - podX - rules.pod }),
    isStale && badge("stale", podX + rules.pod / 2, -rules.pod / 2 + 4, "stale", isNarrow ? 0.7 : 0.9),
  ]);
}

/** @param {State} state @param {Layout} layout */
function client({ client: view, clientName, results }, { client: { x, y, size }, padding, font, isNarrow }) {
  const top = isNarrow ? 292 : 262;
  const lines = results.slice(0, 3);
  return [
    view && pod(`client ${view.key}`, x, y, view, { size }),
    !view &&
      clientName && [
        card("client", x - size / 2, y - size / 2, size, size, { stroke: "wire", weight: 2.5 }),
        text(x, y, ">_", { size: font + 2, bold: true, mono: true, ...MIDDLE }),
      ],
    label(x, isNarrow ? y - size / 2 - 14 : y + size / 2 + 18, clientName, { size: font, fit: 2 * x - 4, ...MIDDLE }),
    lines.length > 0 &&
      region("results", padding / 2, top - font - 2, isNarrow ? 126 : 190, lines.length * font * 1.5 + font, {
        part: "results",
      }),
    lines.map((words, index) => {
      const colour = words.endsWith("answered") ? "running" : "failed";
      return text(padding * 1.3, top + index * font * 1.5, words, {
        size: isNarrow ? font : 18,
        bold: true,
        colour,
        fit: isNarrow ? 116 : 172,
      });
    }),
  ];
}

/** The address is on the side from which no packet arrives. @param {Placed} placed @param {Layout} layout */
function backend(
  { backend: { ip, pod: view, result, isFailed, isUnselected }, x, y, isLocal },
  { podSize, font, isNarrow },
) {
  const side = isLocal || isNarrow ? -1 : 1;
  const options = { size: font, fit: isNarrow ? 190 : 122, ...(side < 0 && END) };
  const left = side < 0 ? -podSize / 2 - 8 : podSize / 2 + 11; // A badge is on the right.
  const caption = view.state === "ready" || !ip ? "" : view.caption;
  const address = result && caption === "deleted" ? "" : ip; // Of two lines, the result takes one.
  const first = isUnselected ? view.suffix : address || view.caption;
  const second = isUnselected ? "not selected" : result || caption;
  const colour = result ? (isFailed ? "failed" : "running") : "quiet";
  return [
    pod(view.key, x, y, view, { size: podSize, part: [view.key, "target", `target ${ip}`] }),
    group(`address ${view.key}`, x, y, [
      label(left, second ? -font * 0.62 : 0, first, { ...options, key: "ip" }),
      second && text(left, font * 0.62, second, { ...options, bold: Boolean(result), colour }),
    ]),
  ];
}

/** @param {State} state @param {Placed[]} placed @param {(index: number) => number} ruleY @param {Layout} layout */
function routesOf(state, placed, ruleY, { api, home, proxy: area, rules, client: sender, padding, podSize, isNarrow }) {
  const middle = area.x + area.width / 2;
  const [left, right] = [rules.x + padding, rules.x + rules.width - padding];
  const clientEdge = sender.x + sender.size / 2 + 2;
  /** @type {Record<string, Route>} */
  const fixed = {
    watch: {
      points: [
        [middle, api.height],
        [middle, area.y],
      ],
      rest: [middle, (api.height + home.y) / 2],
    },
    write: {
      points: [
        [middle, area.y + area.height],
        [middle, rules.y],
      ],
    },
    send: isNarrow
      ? {
          points: [
            [sender.x, sender.y + sender.size / 2],
            [sender.x, rules.match],
            [rules.x, rules.match],
          ],
          rest: [68, rules.match + 20],
        }
      : {
          points: [
            [clientEdge, sender.y],
            [rules.x, sender.y],
          ],
          rest: [(clientEdge + rules.x) / 2 - 4, sender.y],
        },
  };
  /** @type {(message: SentMessage) => Route} */
  return ({ route, target }) => {
    if (route in fixed) return fixed[route];
    const y = ruleY(
      Math.max(
        0,
        state.rules.findIndex((rule) => rule?.ip === target),
      ),
    );
    if (!target)
      return {
        points: [
          [rules.x + rules.width / 2, rules.match + 12],
          [rules.x + rules.width / 2, y],
        ],
        rest: [middle, y + 16],
      };
    const end = placed.find((each) => each.backend.ip === target) ?? { x: HOSTS.x, y, isLocal: false };
    if (isNarrow) {
      const gap = home.y + home.height + 20;
      const bottom = end.y === y ? gap : end.y;
      return {
        points: [
          [right, y],
          [369, y],
          [369, bottom],
          [347, bottom],
        ],
        rest: [296, gap],
      };
    }
    const [from, bend, to] = end.isLocal ? [left, 236, end.x + podSize / 2 + 2] : [right, 680, end.x - podSize / 2 - 2];
    const start = Math.abs(end.y - y) < 22 ? end.y : y; // A small step would look like a mistake.
    /** @type {Point[]} */
    const points = [
      [from, start],
      [bend, start],
      [bend, end.y],
      [to, end.y],
    ];
    return { points, rest: end.isLocal ? [204, rules.match + 50] : [bend, (start + end.y) / 2] };
  };
}
