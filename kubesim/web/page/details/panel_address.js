// @ts-check
// Converts between what the panel shows and the parameters of a URL (docs/reference/dashboard.md).

/** @typedef {{key: string, tab?: string}} PanelChoice */

const COMPONENTS = ["apiserver", "clients", "controller-manager", "etcd", "scheduler"];
/** @type {PanelChoice} */
export const LOG = { key: "cluster", tab: "log" };

/** The panel for a selection in a figure, where "" is a count of objects. @param {string} key @returns {PanelChoice} */
export const panelOfShape = (key) => (key ? { key } : { key: "cluster", tab: "objects" });

/** The panel for a value of `open`, in a URL or a scenario. @param {string} open @returns {PanelChoice} */
export function panelOfComponent(open = "") {
  if (open.startsWith("node/")) return { key: open.replace("node/", "Node "), tab: "kubelet" };
  return COMPONENTS.includes(open) ? { key: `component ${open}`, tab: "tables" } : LOG;
}

/** @param {URLSearchParams} parameters @returns {PanelChoice | undefined} */
export function panelOfAddress(parameters) {
  const key = parameters.get("show") ?? "";
  if (/^(cluster|\S+ .+)$/.test(key)) return { key, tab: parameters.get("tab") ?? undefined };
  if (parameters.has("open")) return panelOfComponent(parameters.get("open") ?? "");
  return ["details", "hide", "at"].some((name) => parameters.has(name)) ? LOG : undefined;
}

/** @param {{key: string, tab: string, component: string}} panel @returns {Record<string, string>} */
export function addressOfPanel({ key, tab, component }) {
  if (!key) return {};
  return component === "none" ? { show: key, tab } : { open: component };
}
