// @ts-check
// The types that figures share. The data comes from kubesim/presentation/figures and web/lesson_data.py.

/** @typedef {[number, number]} Point */
/** @typedef {"request" | "response" | "error" | "watch" | "packet" | "lost" | "routine"} MessageKind */
/** @typedef {"ready" | "starting" | "notReady" | "terminating" | "stopped" | "completed"} PodState */
/** @typedef {{key: string, letter: string, suffix: string, state: PodState, caption: string, colour: number, app?: string}} Pod */
/** @typedef {{route: string, kind: MessageKind, label: string, target?: string}} Message */
/** @typedef {Message & {progress: number}} SentMessage `progress` runs from 0 to 1. */
/**
 * @typedef {object} Frame
 * @property {number} now
 * @property {any} state
 * @property {Message[]} [messages]
 * @property {boolean} [isRoutine]
 * @property {boolean} [isJump]
 * @property {number} [revision] In a live or rewound figure: the latest write that it includes.
 */

/**
 * An SVG element. Elements with the same key under the same parent are the same thing in the next frame.
 * @typedef {object} Shape
 * @property {string} tag
 * @property {string} key
 * @property {Record<string, string | number>} attributes
 * @property {Shapes | string} children
 * @property {string} [style]
 * @property {string | string[]} [part] It is outlined while a stop highlights this part.
 * @property {string} [choice] The mark of the choice that it selects, if that is not its part.
 * @property {string} [object] The key of the object that a click selects; "" opens the details of all objects.
 * @property {string} [name] The accessible name of that object.
 * @property {boolean} [isCopy] The keyboard skips it, because another shape selects the same object.
 * @property {string} [legend] The entry of the legend that explains it.
 * @property {Pod} [pod]
 * @property {number} [podColour] For the legend. A Pod without a letter has it too.
 * @property {string} [app] For the legend: the name of the workload that has that colour.
 * @property {number} [fit] The maximum width of a text, beyond which it ends in an ellipsis.
 * @property {string} [brief] It replaces a text that does not fit.
 * @property {string} [separator] It joins the names in a text. They are shortened separately, so that it stays.
 */
/** @typedef {Shape | false | "" | 0 | null | undefined | ShapeList} Shapes Nested lists, in which falsy items are skipped. */
/** @typedef {{[index: number]: Shapes, length: number}} ShapeList */

/**
 * What a figure is drawn from, besides its state.
 * @typedef {object} Scene
 * @property {number} now Seconds since the start of the run. It advances between frames, which drains timers.
 * @property {SentMessage[]} messages The latest message on each route.
 * @property {boolean} isNarrow
 * @property {Room} [room] For a figure that fills its SVG.
 */
/**
 * @typedef {object} Room
 * @property {number} width
 * @property {number} height It is 0 on a phone, where the page scrolls.
 * @property {number} [corner] The width at the top right that the page's menu covers.
 */
/** @typedef {{width: number, height: number, shapes: Shapes, isGrid?: boolean}} Drawing A grid names its workloads, and needs the page's whole width. */
/** @typedef {(state: any, scene: Scene) => Drawing} Figure */

/**
 * A figure with its movements.
 * @typedef {object} Sequence
 * @property {string} figure
 * @property {boolean} namesPods The reader also sees kubectl's output, so the legend lists the Pods' names.
 * @property {string[]} highlighted
 * @property {string} description
 * @property {Record<string, string>} [choices] The parts that answer an open question, with the text of each answer.
 * @property {Frame[]} frames The first is the state from which the stop starts.
 */
/** @typedef {Sequence & {seconds: number, revision: number, title: string, say: any[], note: any[], ask: any, turns?: any[], tables?: any[], command: string, output: string[]}} Stop */

export {};
