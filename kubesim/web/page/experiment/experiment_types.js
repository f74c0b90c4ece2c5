// @ts-check
// The data of an experiment's page, as kubesim/scenario/experiment computes it.

/** @import { Prose } from "../shared/prose.js" */

/**
 * @typedef {object} Experiment
 * @property {string} name
 * @property {string} title
 * @property {Prose} about
 * @property {Prose} hint
 * @property {Prose} conclusion
 * @property {number} from
 * @property {number} until
 * @property {number} barSeconds
 * @property {Setting[]} settings
 * @property {{name: string, title: string}[]} cases
 * @property {Measurement[]} measurements
 * @property {Chart[]} charts
 */

/**
 * @typedef {object} Setting
 * @property {string} name
 * @property {string} title
 * @property {string} field
 * @property {string} initial
 * @property {boolean} [isHidden] The page shows it only if a link has changed it.
 * @property {string | null} kubernetesDefault
 * @property {{value: string, label: string}[]} choices
 */

/** @typedef {{title: string, case: string, goal: string, hint?: Prose}} Measurement Older links have no hint. */
/** @typedef {{label: string, color: string, shape: "bars" | "area" | "line" | "state"}} Layer */
/** @typedef {{title: string, layers: Layer[], max: number | null}} Chart */
/** @typedef {{from: number, until: number}} Period */

/** @typedef {number[][]} Steps Pairs of a time and a value, which holds until the next time. */
/** @typedef {Record<string, Steps[]>} Rows The steps of each layer, by the name of the row. */
/** @typedef {{label: string, times: number[], until?: number}} Mark */
/** @typedef {{value: number | null, text: string, isMet: boolean}} Result A null value was never reached. */
/** @typedef {{results?: Result[], cases?: {marks: Mark[], charts: Rows[]}[], rejection?: string}} Outcome */
/** @typedef {{experiment: Experiment, outcomes: Record<string, Outcome>}} PageData */

export {};
