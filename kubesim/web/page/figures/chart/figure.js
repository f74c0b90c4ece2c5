// @ts-check
// The figure `chart`: divides the room between its plots and its cards.

/** @import { Area, Chart } from "./types.js" */
/** @import { Drawing, Scene } from "../types.js" */

import { tagWidth } from "./axes.js";
import { drawCard } from "./cards.js";
import { drawBudget, drawQuota } from "./columns.js";
import { drawTimePlots } from "./time.js";
import { group, NARROW_WIDTH, region, title, WIDE } from "../shapes.js";

const GAP = 12;
const TITLE_HEIGHT = 34;
const NARROW_HEIGHT = 500;
const CLIENT = "client";
const NARROW_CLIENT = { x: 0, y: 34, width: 90, height: 36 };
const SIDE_CARD = { width: 280, height: 130 };
const ARROW_LANE = 26; // On a phone, beside the cards of a quota.

/** @param {Chart} chart @param {Scene} scene @returns {Drawing} */
export function drawChart(chart, scene) {
  const { layout = "time", plots = [], cards = [], key } = chart;
  const width = scene.isNarrow ? NARROW_WIDTH : WIDE.width;
  const { area, places, height } =
    layout === "quota" && !scene.isNarrow ? besideCards(chart) : aboveCards(chart, scene);
  const size = scene.isNarrow ? 15 : 20;
  const titleWidth = Math.min(width, tagWidth(chart.title, size));
  const heading = [
    region("title", 0, 0, titleWidth, 28, { part: "title" }),
    title(6, 14, chart.title, { size, fit: width - 6 }),
  ];
  const draw = { time: drawTimePlots, quota: drawQuota, budget: drawBudget }[layout];
  const shapes = [
    group("heading", 0, 0, heading),
    key && region("subject", 0, 0, titleWidth, 28, { object: key, name: chart.title }),
    cards.map((card, index) => drawCard(card, places[index], scene)),
    plots.length > 0 && group(`plots of ${chart.title}`, 0, 0, draw(chart, area, scene, places)),
  ];
  return { width, height, shapes };
}

/** @param {Chart} chart @param {Scene} scene @returns {{area: Area, places: Area[], height: number}} */
function aboveCards({ cards = [], places = 0, layout }, { isNarrow }) {
  const count = layout === "quota" ? 2 : Math.max(1, places, cards.length);
  const width = isNarrow ? NARROW_WIDTH : WIDE.width;
  const narrowColumns = count > 2 ? 2 : 1;
  const columns = isNarrow ? narrowColumns : count;
  const cardHeight = isNarrow ? 70 : 98;
  const cardsHeight = Math.ceil(count / columns) * (cardHeight + GAP);
  const height = isNarrow ? NARROW_HEIGHT : WIDE.height;
  const pitch = (width + GAP - (layout === "quota" ? ARROW_LANE : 0)) / columns;
  return {
    height,
    area: { x: 0, y: TITLE_HEIGHT, width, height: height - cardsHeight - TITLE_HEIGHT },
    places: cards.map(({ key }, index) => ({
      x: (index % columns) * pitch,
      y: height - cardsHeight + GAP + Math.floor(index / columns) * (cardHeight + GAP),
      width: pitch - GAP,
      height: cardHeight,
      ...(key === CLIENT && NARROW_CLIENT),
    })),
  };
}

/** @param {Chart} chart @returns {{area: Area, places: Area[], height: number}} */
function besideCards({ cards = [] }) {
  const x = SIDE_CARD.width + 50;
  return {
    height: WIDE.height,
    area: { x, y: TITLE_HEIGHT, width: WIDE.width - x, height: WIDE.height - TITLE_HEIGHT },
    places: cards.map(({ key }, index) => ({
      ...SIDE_CARD,
      x: 0,
      y: 442 - index * (SIDE_CARD.height + 4 * GAP),
      ...(key === CLIENT && { y: 172, height: 44 }),
    })),
  };
}
