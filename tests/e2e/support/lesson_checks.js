// @ts-check
// Measures the lesson page that is shown. The result is a list of problems in words.

/** @param {DOMRect} inner @param {DOMRect} outer */
function isInside(inner, outer, tolerance = 1.5) {
  return (
    inner.left >= outer.left - tolerance &&
    inner.right <= outer.right + tolerance &&
    inner.top >= outer.top - tolerance &&
    inner.bottom <= outer.bottom + tolerance
  );
}

/** The badges of Pods that touch other texts, and the dashed vertical lines that cross any. @param {Element[]} texts @param {DOMRect[]} inks */
function collisionsWith(texts, inks) {
  const badges = [...document.querySelectorAll("#figure [data-letter] circle")];
  const lines = [...document.querySelectorAll("#figure path")].filter(
    (each) =>
      /^M[\d. ]+V[\d.]+$/.test(each.getAttribute("d") ?? "") && getComputedStyle(each).strokeDasharray !== "none",
  );
  return [...badges, ...lines].flatMap((shape) => {
    const { left, right, top, bottom } = shape.getBoundingClientRect();
    const touched = texts.filter((text, index) => {
      const ink = inks[index];
      const isOwn = shape.closest("[data-letter]")?.contains(text);
      const isBehind = shape.compareDocumentPosition(text) & Node.DOCUMENT_POSITION_FOLLOWING;
      const isHidden = lines.includes(shape) && isBehind && text.parentElement?.querySelector(":scope > rect");
      return !isOwn && !isHidden && left < ink.right && right > ink.left && top < ink.bottom && bottom > ink.top;
    });
    return touched.map((text) => `a ${badges.includes(shape) ? "badge" : "dashed line"} touches "${text.textContent}"`);
  });
}

/** @param {number} sizeMin The minimum size of a figure's text, in pixels. */
function figureProblems(sizeMin) {
  const TOLERANCE = 1.5;
  const figure = /** @type {SVGSVGElement} */ (document.querySelector("#figure"));
  const area = figure.getBoundingClientRect();
  const problems = [];
  /** @param {DOMRect} a @param {DOMRect} b */
  const overlap = (a, b) =>
    Math.min(a.right, b.right) - Math.max(a.left, b.left) > TOLERANCE &&
    Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > TOLERANCE;

  const texts = [...figure.querySelectorAll("text")].filter((each) => each.textContent);
  // The box of a text includes its line spacing, which may overlap.
  const inks = texts.map((element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return new DOMRect(x, y + height * 0.15, width, height * 0.7);
  });
  const rectangles = [...figure.querySelectorAll("rect")].filter((each) => getComputedStyle(each).fill !== "none");
  texts.forEach((element, index) => {
    const words = `"${element.textContent}"`;
    const size = Number.parseFloat(getComputedStyle(element).fontSize) * (element.getScreenCTM()?.a ?? 0);
    if (size < sizeMin - 0.05) problems.push(`${words} has only ${size.toFixed(1)} px`);
    if (/undefined|NaN|null|\[object/.test(words)) problems.push(`${words} is not a value`);
    for (const other of texts.slice(0, index)) {
      if (overlap(inks[index], inks[texts.indexOf(other)])) problems.push(`${words} overlaps "${other.textContent}"`);
    }
    for (const rectangle of rectangles) {
      const box = rectangle.getBoundingClientRect();
      const isOnTop = element.compareDocumentPosition(rectangle) & Node.DOCUMENT_POSITION_FOLLOWING;
      if (!overlap(inks[index], box)) continue;
      if (isOnTop) problems.push(`${words} is covered by a box`);
      else if (!isInside(inks[index], box) && !element.closest("g")?.querySelector(":scope > rect")) {
        problems.push(`${words} crosses the edge of a box`);
      }
    }
  });
  problems.push(...collisionsWith(texts, inks));
  for (const element of figure.querySelectorAll("text, rect, circle, path")) {
    const box = element.getBoundingClientRect();
    if (box.width && !isInside(box, area)) problems.push(`a ${element.tagName} "${element.textContent}" is clipped`);
  }
  return problems;
}

/** @param {number} sizeMin */
// biome-ignore lint/correctness/noUnusedVariables: The tests call it.
function lessonProblems(sizeMin) {
  const figure = /** @type {SVGSVGElement} */ (document.querySelector("#figure"));
  const area = figure.getBoundingClientRect();
  const problems = figureProblems(sizeMin);
  const highlighted = [...figure.querySelectorAll(".is-highlighted")];
  if (!highlighted.some((each) => each.getBoundingClientRect().width > 0)) problems.push("nothing is highlighted");

  const current = /** @type {HTMLElement} */ (document.querySelector("#stops > [aria-current]"));
  const list = /** @type {HTMLElement} */ (current.parentElement).getBoundingClientRect();
  if (!isInside(current.getBoundingClientRect(), list)) problems.push("the text of the stop does not fit");
  if (document.documentElement.scrollWidth > innerWidth) problems.push("the page scrolls sideways");
  if (innerWidth > 900 && area.bottom > innerHeight) problems.push("the figure does not fit the window");
  return problems;
}

/**
 * Shows the end state of a stop at once. The browser paints nothing until the calling script ends.
 * @param {number} number
 * @param {string} theme
 */
function showStop(number, theme) {
  history.replaceState(null, "", `#theme=${theme}&stop=${number}`);
  dispatchEvent(new HashChangeEvent("hashchange"));
  if (document.documentElement.dataset.stop !== String(number)) throw new Error(`stop ${number} is not shown`);
}

/**
 * Replays a stop, and draws its movement in steps without waiting for the screen.
 * @param {number} number
 */
// biome-ignore lint/correctness/noUnusedVariables: The tests call it.
function drawMovement(number) {
  const STEP_MILLISECONDS = 400;
  const [requestFrame, now] = [window.requestAnimationFrame, performance.now];
  /** @type {FrameRequestCallback[]} */
  const requested = [];
  let time = 0;
  showStop(number, "light");
  const withoutTransitions = new CSSStyleSheet(); // Nothing is painted, and starting them takes most of the time.
  withoutTransitions.replaceSync("#figure * { transition: none !important; animation: none !important; }");
  if (!document.adoptedStyleSheets.length) document.adoptedStyleSheets = [withoutTransitions];
  window.requestAnimationFrame = (callback) => requested.push(callback);
  performance.now = () => time;
  /** @type {HTMLElement} */ (document.querySelector("#stop-replay")).click();
  for (const callback of requested) {
    time += STEP_MILLISECONDS;
    callback(time);
  }
  window.requestAnimationFrame = requestFrame;
  performance.now = now;
  if (document.querySelector("#figure.is-moving")) throw new Error(`the movement of stop ${number} does not end`);
}
