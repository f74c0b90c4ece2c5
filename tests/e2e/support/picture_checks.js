// @ts-check
// Checks that run in the page. Each returns a list of the problems that it found at the moment that is shown.

const TEXT_PIXELS_MIN = 13;
const UNCHANGED_MAX = 5; // After so many equal steps, the run has ended.

/** @param {string} selector @param {ParentNode} root */
const all = (selector, root = document) => [...root.querySelectorAll(selector)];
/** @param {string} selector @param {ParentNode} root */
const textOf = (selector, root = document) => root.querySelector(selector)?.textContent ?? "";

/** The counts of the ownership tree agree with the Pods that it draws. */
function wrongCounters() {
  return all("[data-owner]").flatMap((card) => {
    const ready = textOf(".cm-counts", card).match(/(\d+) ready/)?.[1];
    const drawn = all(".pod-symbol[data-state=ready]", card.parentNode ?? card).length;
    return ready && Number(ready) !== drawn ? [`${card.textContent} has ${drawn} ready Pods`] : [];
  });
}

/** The panel has no text that is too small, and nothing that is wider than it. */
function unreadable() {
  const texts = all("#panel *").filter((each) => each.checkVisibility() && each.firstChild instanceof Text);
  const small = texts.filter((each) => Number.parseFloat(getComputedStyle(each).fontSize) < TEXT_PIXELS_MIN);
  const wide = all(".panel-scroller").filter((each) => each.scrollWidth > each.clientWidth);
  return [...small.map((each) => `too small: ${each.outerHTML}`), ...wide.map(() => "too wide")];
}

/** Checks the next steps of the run, at most to its end. @param {number} count @param {(() => string[])[]} checks */
async function checkNextSteps(count, ...checks) {
  const problems = [];
  let unchanged = 0;
  for (let step = 0; step < count && unchanged < UNCHANGED_MAX; step++) {
    const before = textOf("#panel") + textOf("#heard");
    document.getElementById("next")?.click();
    await new Promise((resume) => setTimeout(resume));
    unchanged = before === textOf("#panel") + textOf("#heard") ? unchanged + 1 : 0;
    problems.push(...checks.flatMap((check) => check()).map((problem) => `${textOf("#heard")}: ${problem}`));
  }
  return problems;
}

void Object.assign(globalThis, { checks: { wrongCounters, unreadable, checkNextSteps } });
