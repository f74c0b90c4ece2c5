// @ts-check
// The types of the view model. kubesim/presentation/picture/view_model.py builds it.

/**
 * A change, a narration line or a detail. `turn` is its position in the history.
 * @typedef {object} Row
 * @property {number} turn
 * @property {number} t Seconds.
 * @property {Record<string, any>} [shows] The entries of the overview that it replaces.
 * @property {Record<string, Record<string, any>>} [views] The entries that it replaces, by component.
 * @property {Step[]} [steps]
 */

/**
 * @typedef {object} ChangeFields
 * @property {string} key `Pod default/web-1`
 * @property {string} kind
 * @property {string} name
 * @property {string} verb ADDED, MODIFIED or DELETED.
 * @property {number} rev
 * @property {boolean} [initial]
 * @property {string} [by] The writer.
 * @property {string} [component] The component in which the writer runs.
 * @property {string} [request] `POST pods`
 * @property {number} [decided] The number of the decision that it carries out.
 * @property {DisruptionMark[]} [disruptions]
 * @property {any} [object] The object after the change.
 * @property {any} [old]
 * @typedef {Row & ChangeFields} Change
 */

/**
 * Says that the line about a change to a Pod belongs to the history of a workload.
 * @typedef {object} DisruptionMark
 * @property {string} workload `Deployment default/web`
 * @property {string} type The type of the line. A change can have several lines.
 * @property {number} number
 * @property {number} replaces The number of an earlier mark that no longer applies, or 0.
 * @property {boolean} isStart A history that is too long omits these lines first.
 */

/**
 * A moment inside a component, such as one reconcile. See `Step` in kubesim/presentation/picture/component.py.
 * @typedef {object} Step
 * @property {string} component
 * @property {string} what
 * @property {string} [why]
 * @property {any} [data]
 * @property {number} [decision]
 * @property {number[]} [revisions]
 * @property {string} [group]
 * @property {number} [rank]
 * @property {Step[]} [related] The other steps of its group.
 * @property {number} t
 * @property {number} turn The turn that is shown for it.
 * @property {Change[]} writes
 */

/**
 * One narration line, or several similar ones, with everything that happened until the next beat.
 * @typedef {object} Beat
 * @property {number} number
 * @property {any} line
 * @property {any[]} lines
 * @property {number} t
 * @property {number} first Its first turn.
 * @property {number} last Its last turn.
 * @property {Change[]} changes All changes from its first turn to its last.
 * @property {Change[]} writes The changes that its lines describe.
 * @property {number} from The playhead at its start.
 * @property {number} to
 */

/**
 * The state of the cluster after a turn.
 * @typedef {object} Picture
 * @property {number} turn
 * @property {number} revision
 * @property {Map<string, Change>} objects The last change of each existing object.
 * @property {Map<string, any>} entries The entries of the overview, from which the following fields are collected.
 * @property {Map<string, Map<string, any>>} views The entries of each component.
 * @property {Set<string>} off
 * @property {Map<string, any>} nodes
 * @property {Map<string, any>} allPods
 * @property {Map<string, any>} pods Without system Pods.
 * @property {Map<string, string[]>} services
 * @property {number} ready
 * @property {number} wanted
 * @property {boolean} hasRows The figure has a row for each workload, and a colour means only a revision.
 */

/**
 * @typedef {object} Moment
 * @property {number} t
 * @property {Beat} beat
 * @property {boolean} isSilent
 * @property {boolean} isOver
 * @property {Picture} picture
 * @property {Step} [step] Set if the user has stepped to it.
 * @property {number} stop Its position among the places at which stepping stops.
 */

/**
 * What a view needs to draw itself.
 * @typedef {object} Scene
 * @property {Map<string, any>} entries The entries of this component's builder.
 * @property {Picture} picture
 * @property {Moment} moment
 * @property {Step | undefined} step The component's current step, or else its latest one.
 * @property {boolean} isActive Whether `step` is happening now.
 * @property {Change[]} writes The writes that are happening now.
 * @property {import("./run.js").Run} run
 * @property {(key: string) => void} choose Shows an object's details.
 * @property {(key: string) => boolean} isShown Whether an object is outside the system namespaces.
 */

export {};
