// @ts-check
// The types with which a page rewinds its figure.

/** @import { Frame } from "../figures/types.js" */

/** @typedef {{seconds: number, revision?: number}} Position Without a revision, it is the end of that instant. */
/** @typedef {Position & {kind: "fault" | "repair" | "command", text: string}} Mark */
/** @typedef {Position & {figure: string, description: string, frame: Frame}} Past A drawing, and when it is true. */

export {};
