// @ts-check
// The state of the figure `chart`. kubesim/presentation/figures/chart/views.py describes the fields.

/** @import { Pod, Point } from "../types.js" */

/** @typedef {"line" | "thin" | "dashed" | "limit" | "reserved" | "area" | "stacked"} Style */
/** @typedef {{label: string, points: Point[], style: Style, colour: string, part?: string, slope?: number, end?: number, letter?: string}} Series */
/** @typedef {{label: string, begin?: number, end?: number, seconds?: number, peakOf?: string}} Band */
/** @typedef {{label: string, point: Point}} Cross */
/** @typedef {{label: string, amount: number, colour?: number, key?: string, verdict?: "granted" | "refused", isUnready?: boolean}} Block */
/** @typedef {{caption: string, blocks: Block[], seconds?: number}} Column */
/** @typedef {{title: string, top: number, unit?: string, isMinor?: boolean, series?: Series[], bands?: Band[], crosses?: Cross[], columns?: Column[], limit?: number, limitLabel?: string, roomLabel?: string}} Plot */
/** @typedef {{key: string, title: string, pods?: (Pod | null)[], hiddenPods?: number, missingPods?: number, remark?: string, state?: "cordoned" | "tainted" | "failed" | "absent", timer?: {label: string, began: number, due: number}}} Card */
/** @typedef {{title: string, layout?: "time" | "quota" | "budget", key?: string, plots?: Plot[], cards?: Card[], places?: number, client?: string, refusal?: {label: string, card: string, plot?: number}}} Chart */

/** @typedef {{x: number, y: number, width: number, height: number}} Area */
/** @typedef {Area & {right: number, bottom: number, top: number, size: number, yOf: (value: number) => number}} Axes `top` is a value, and `size` that of the texts. */

export {};
