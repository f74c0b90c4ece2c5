// @ts-check
// Plays the drill that is open, and reads its figure as a student would.

/** @param {string} selector */
const elements = (selector) => [...document.querySelectorAll(selector)];
/** @param {Element} element */
const click = (element) => element.dispatchEvent(new Event("click", { bubbles: true }));

/** The texts of each option's row, and those of the whole figure. A half-filled Pod is not ready. */
function drawnFacts() {
  const textsIn = (/** @type {Element | null} */ part) =>
    [...(part?.querySelectorAll("text") ?? [])].map((each) => each.textContent);
  const rows = elements(".option").map((option) => [option.getAttribute("data-object"), textsIn(option.parentElement)]);
  const pods = elements("#figure .travels").map((pod) => `${pod.textContent}${pod.querySelector("path") ? "?" : ""}`);
  return { texts: textsIn(document.querySelector("#figure")), rows: Object.fromEntries(rows), pods };
}

/**
 * In each turn of so many rounds, tries the option at one place first. `inspect` returns the figure's problems.
 * @param {number} rounds @param {number} place @param {() => string[]} inspect
 */
// biome-ignore lint/correctness/noUnusedVariables: The tests call it.
function tryInEachTurn(rounds, place, inspect) {
  const button = (/** @type {RegExp} */ name) =>
    elements(".buttons button").find((each) => name.test(each.textContent));
  const tries = [];
  for (let round = 0; round < rounds; round += 1) {
    click(/** @type {Element} */ (button(/Start|Next round|More rounds/)));
    while (button(/Show answer/)) {
      const facts = drawnFacts();
      const problems = inspect();
      const option = elements(".option")[place];
      click(option);
      const [reply] = elements(".turn-reply > div");
      const isRight = reply.matches(".is-right");
      const words = [...reply.children].map((each) => each.textContent.replaceAll("\u00a0", " ")).join(" ");
      problems.push(...inspect());
      if (!isRight) click(/** @type {Element} */ (button(/Show answer/)));
      problems.push(...inspect());
      tries.push({ ...facts, key: option.getAttribute("data-object"), isRight, words, problems });
    }
  }
  return tries;
}
