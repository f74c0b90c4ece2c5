// @ts-check
// The state of the figure `request-path`. kubesim/presentation/figures/request_path/views.py describes its fields.

/** @import { Pod } from "../types.js" */

/** @typedef {{text: string, matches?: boolean}} Tag */
/** @typedef {"dns" | "egress" | "network" | "node" | "ingress" | "service" | "policy" | "pod"} End */
/** @typedef {{usesDns?: boolean, usesBalancer?: boolean, node?: string, rule?: string, service?: string, pod?: string}} Hops */
/** @typedef {Hops & {end: End, label: string, response: string, reason?: string, isLost?: boolean, isRelayed?: boolean, isConsequence?: boolean}} Trail */
/** @typedef {{letter?: string, colour?: number, failure?: string}} Result */
/** @typedef {{client: string, title: string, results: Result[], trail?: Trail, isSending?: boolean, isEarlier?: boolean, isSample?: boolean}} Flow */
/** @typedef {{key: string, name: string, pod?: Pod, tags?: Tag[], isIsolated?: boolean, unused?: string[]}} Client */
/** @typedef {{name: string, address: string, service?: string, workload?: string, pods?: Pod[]}} Dns */
/** @typedef {{key: string, object: string, title: string, text: string, service?: string}} Entrance */
/** @typedef {{kind: "ingress" | "nodes", entrances: Entrance[], hidden?: number, controller?: Pod, balancer?: string}} Entry */
/** @typedef {{endpoints?: string[], unready?: string[], hasNoEndpoints?: boolean}} Endpoints */
/** @typedef {Endpoints & {key: string, name: string, address?: string, ports?: Tag, selector?: Tag[], isMissing?: boolean}} Service */
/** @typedef {{key: string, name: string, selects: Tag, verb: string, allows: Tag[], isolates: string[]}} Policy */
/** @typedef {{pod: Pod, port?: number, isClosed?: boolean, openPort?: string, hasFailed?: boolean}} Backend */
/** @typedef {{key: string, workload: string, note: string, tags: Tag[], backends: Backend[], hidden?: number, listens?: string, isIsolated?: boolean}} Group */
/** @typedef {{key: string, pods?: number, tags?: number}} Slot */
/** @typedef {{hasEntry?: boolean, hasBalancer?: boolean, hasDns?: boolean, hasPolicies?: boolean, hasFootnote?: boolean}} Parts */
/** @typedef {Parts & {clients: Slot[], services: Slot[], groups: Slot[], flows?: number}} Room */

/**
 * @typedef {object} State
 * @property {Client[]} clients
 * @property {Flow[]} flows
 * @property {Service[]} services
 * @property {Group[]} groups
 * @property {Policy[]} policies
 * @property {Room} room
 * @property {Dns} [dns]
 * @property {Entry} [entry]
 * @property {boolean} [isOutside]
 * @property {boolean} [isAsking]
 * @property {boolean} [hidesEndpoints]
 * @property {string} [omitted]
 */

/** @typedef {{x: number, y: number, width: number, height: number}} Area */

export {};
