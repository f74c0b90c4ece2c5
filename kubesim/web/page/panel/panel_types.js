// @ts-check
// The types that the panel and its tabs share.

/** @import { Run } from "../details/run.js" */
/** @import { Moment, Picture } from "../details/types.js" */

/** @typedef {(path: string, body?: any) => Promise<any>} Ask */

/**
 * The page around the panel. A recording has `details`, and a running cluster has `ask` and `showFigure`.
 * @typedef {object} Host
 * @property {(moment: Moment) => void} seek
 * @property {() => void} onChoice Called when the panel opens, closes or changes its tab.
 * @property {any} [details] See kubesim/web/run_data.py.
 * @property {Ask} [ask]
 * @property {(name: string, subject: string) => void} [showFigure]
 */

/**
 * What a tab needs to draw itself.
 * @typedef {object} Context
 * @property {string} key
 * @property {Run} run
 * @property {Moment} moment
 * @property {Picture} picture
 * @property {boolean} isPresent Whether the cluster is running and not rewound.
 * @property {string} state It changes whenever answers about the subject become outdated.
 * @property {number} [stop] The index of the lesson's stop at this moment.
 * @property {Host} host
 * @property {(key: string) => void} choose Opens another object.
 * @property {(line: number) => void} seekLine Goes to the moment of a narration line.
 */

/** @typedef {{element: HTMLElement, show: (context: Context) => void}} Tab */

export {};
