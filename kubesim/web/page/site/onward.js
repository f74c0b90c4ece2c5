// @ts-check
// Where the last stop of a lesson leads outside a course.

/** @typedef {{id: string, title: string}} Step */

/**
 * Returns the button's label, and the query of the next step in the lesson's topic, or else of the library.
 * @param {{items: Step[]}[]} topics
 * @param {string} lesson such as "lesson/drain"
 */
export function onwardInTopic(topics, lesson) {
  const steps = topics.find(({ items }) => items.some(({ id }) => id === lesson))?.items ?? [];
  const next = steps[steps.findIndex(({ id }) => id === lesson) + 1];
  if (!next) return { label: "Library", query: "course" };
  const [kind, name] = next.id.split("/");
  return { label: `Next ${kind}`, query: `${kind}=${name}` };
}
