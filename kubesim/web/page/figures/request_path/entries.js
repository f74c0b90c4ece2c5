// @ts-check
// The hops before a Service: the DNS, the edge of the cluster, a load balancer, node ports and an ingress controller.

/** @import { Layout } from "./layout.js" */
/** @import { Dns, Entry, State } from "./types.js" */

import { boxAt, heading, selectable } from "./cards.js";
import { centre, dnsPlaces } from "./layout.js";
import { arrow, card, END, label, MIDDLE, OFF, text, title } from "../shapes.js";
import { pod } from "../symbols.js";

/** What lies below the lines: the cluster's edge, CoreDNS and the ingress controller. @param {State} state @param {Layout} layout */
export function backdrop(state, layout) {
  const { isOutside, entry, dns } = state;
  const drop = layout.isNarrow ? layout.entry.y + layout.entry.height - layout.cluster.y : 0;
  const { cluster, font, line, padding } = layout;
  return [
    isOutside && boxAt("cluster", cluster, { fill: "none", stroke: "wire", weight: 3, radius: 16 }),
    isOutside && label(cluster.x + padding, cluster.y + drop + line * 0.65, "cluster", { size: font, bold: true }),
    dns && coreDns(dns, state, layout),
    entry?.kind === "ingress" && controllerPanel(entry, layout),
  ];
}

/** @param {Entry} entry @param {Layout} layout */
function controllerPanel({ controller }, { entry, font, isNarrow }) {
  const { y } = entry;
  const x = entry.x + (isNarrow ? 108 : 0);
  const size = isNarrow ? 30 : 42;
  const lines = [controller ? "Ingress" : "no ingress", "controller"];
  const colour = controller ? "text" : "failed";
  return [
    boxAt("controller", entry, controller ? {} : OFF),
    controller &&
      pod(`controller ${controller.key}`, x + 10 + size / 2, y + font * 1.8 - 2, controller, {
        size,
        part: controller.key,
      }),
    lines.map((each, index) => title(x + size + 20, y + font * (1.1 + index * 1.2), each, { size: font, colour })),
  ];
}

/** @param {Entry} entry @param {Layout} layout */
export function entryCards({ kind, entrances, hidden, balancer }, layout) {
  const { entry, font, line, padding, isNarrow } = layout;
  const parts = kind === "nodes" ? ["node-ports", "addresses"] : [];
  const cards = entrances.map(({ key, object, title: name, text: words }) => {
    const place = layout.entrances[key];
    const fit = place.width - padding * 1.5;
    const fill = kind === "nodes" ? "panel" : "ground";
    return [
      boxAt(`entrance ${key}`, place, { ...selectable(object), part: [object, ...parts], fill, stroke: "wire" }),
      label(place.x + padding, place.y + line * 0.75, name, { size: font, fit }),
      title(place.x + padding, place.y + line * 1.7, words, { size: font * 1.18, fit }),
    ];
  });
  const remark = hidden && `+${hidden} more`;
  const remarkY = isNarrow ? entry.y + 12 : entry.y + entry.height - 14;
  return [
    cards,
    remark && label(entry.x + entry.width - padding, remarkY, remark, { size: font, ...END }),
    balancer && balancerCard(balancer, layout),
  ];
}

/** @param {string} address @param {Layout} layout */
function balancerCard(address, { balancer, font, line, isNarrow }) {
  const distance = isNarrow ? line / 2 : line;
  const [x, y] = centre(balancer);
  return [
    boxAt("balancer", balancer, { part: ["external-ip", "addresses"], ...(address.startsWith("<") && OFF) }),
    title(x, y - distance, "Load balancer", { size: font, ...MIDDLE }),
    !isNarrow && label(x, y, "external IP", { size: font, ...MIDDLE }),
    title(x, y + distance, address, { size: font, fit: balancer.width - 8, ...MIDDLE }),
  ];
}

/** The namespace and the Pods of CoreDNS. They lie below the lines. @param {Dns} dns @param {State} state @param {Layout} layout */
function coreDns(dns, state, layout) {
  const { server, pods: place } = dnsPlaces(state, layout);
  if (!place) return [];
  const { workload = "", pods = [] } = dns;
  const { font, line, isNarrow } = layout;
  const size = isNarrow ? 26 : 42;
  const left = place.x + size * 1.7;
  // Without a ready endpoint, kube-proxy uses terminating ones.
  const serving = pods.some((view) => view.state === "ready") ? "ready" : "terminating";
  const shapes = pods.map((view, index) => {
    const x = place.x + size * 0.85;
    const y = place.y + place.height * (0.27 + 0.46 * index);
    return [
      view.state === serving &&
        arrow(`to ${view.key}`, [
          [server.x + server.width, centre(server)[1]],
          [x - size / 2 - 2, y],
        ]),
      pod(`dns ${view.key}`, x, y, view, { size, part: view.key, hasLetter: false }),
    ];
  });
  return [
    boxAt("namespace", layout.dns, { ...OFF, fill: "none" }),
    label(server.x, line * 0.65, "namespace kube-system", { size: font }),
    boxAt("coredns", place, selectable(workload)),
    heading(workload, left, place.y + (isNarrow ? 0 : line * 0.7), 130, layout),
    !pods.length && label(left, place.y + line * 3.2, "no Pods", { size: font }),
    pods.length &&
      dns.address &&
      (isNarrow
        ? answer(dns, left, place.y + 2.7 * line, 130, layout)
        : translation(dns, left + 140, centre(place)[1])),
    shapes,
  ];
}

/** A name, with an arrow to its address. @param {Dns} dns @param {number} x @param {number} y */
const translation = ({ name, address }, x, y) => [
  label(x + 65, y - 30, "name", MIDDLE),
  card("name", x, y - 14, 130, 42, { stroke: "wire" }),
  title(x + 65, y + 7, name, { size: 17, fit: 122, ...MIDDLE }),
  arrow(
    "translation",
    [
      [x + 134, y + 7],
      [x + 200, y + 7],
    ],
    { stroke: "text", weight: 3 },
  ),
  label(x + 288, y - 30, "address", MIDDLE),
  card("address", x + 204, y - 14, 168, 42, { stroke: "wire" }),
  title(x + 288, y + 7, address, { size: 17, fit: 160, ...MIDDLE }),
];

/** The same in two lines of text. @param {Dns} dns @param {number} x @param {number} y @param {number} fit @param {Layout} layout */
const answer = ({ name, address }, x, y, fit, { font, line }) => [
  text(x, y, name, { size: font, fit }),
  text(x, y + line, `→ ${address || "?"}`, { size: font, fit, colour: address ? "text" : "failed" }),
];

/** @param {Dns} dns @param {State} state @param {Layout} layout */
export function dnsCard(dns, state, layout) {
  const { font, line, padding } = layout;
  const { server, pods } = dnsPlaces(state, layout);
  const { service = "" } = dns;
  const x = server.x + padding;
  const y = centre(server)[1];
  const fit = server.width - 2 * padding;
  return [
    boxAt("dns", server, { ...(service && selectable(service)), part: ["dns", service] }),
    pods ? heading(service, x, y - 1.2 * line, fit, layout) : title(x, y - line, "DNS", { size: font }),
    !pods && dns.name && answer(dns, x, y, fit, layout),
  ];
}
