// @ts-check
// A component in the panel: its job, its current step and its tables. A Node's tab "kubelet" is drawn the same way.

/** @import { Scene } from "../details/types.js" */
/** @import { Context } from "./panel_types.js" */

import { kubeletColumn, proxyColumn, updateHeartbeat } from "../details/node_agents.js";
import { apiServerTables, requestStep } from "../details/view_apiserver.js";
import { controllerManagerTables } from "../details/view_controller_manager.js";
import { etcdTables } from "../details/view_etcd.js";
import { attemptStep, schedulerTables } from "../details/view_scheduler.js";
import { card, column, note, redraw } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { panelButton, partsOf, sentence } from "./links.js";

const WRITES_MAX = 8;
const CURRENT_SECONDS = 1; // An older write is no longer highlighted.

/** @param {Scene} scene */
function clientTables({ run, picture }) {
  const writes = run.changes.filter(
    (each) => each.component === "clients" && !each.initial && each.turn <= picture.turn,
  );
  const cards = writes.slice(-WRITES_MAX).map(({ request, name, by = "", t }) => {
    return card(false, make("p", {}, make("code", {}, `${request} ${name}`)), note(`${clock(t)} ${by}`));
  });
  return [column("Latest writes of clients", ...cards.reverse(), cards.length ? "" : note("None so far."))];
}

/**
 * `stepOf` returns the step that the tables show, if that is not always the latest one.
 * @typedef {{title: string, job: string, figure: string, tables: (scene: Scene) => (Node | string)[], stepOf?: (scene: Scene) => Scene["step"]}} Component
 * @type {Map<string, Component>}
 */
export const COMPONENTS = new Map(
  Object.entries({
    clients: {
      title: "kubectl",
      job: "The command-line client. It sends your requests to the API server.",
      figure: "request",
      tables: clientTables,
    },
    apiserver: {
      title: "API server",
      job: "Checks every request and stores the objects in etcd. All components talk only to it.",
      figure: "request",
      tables: apiServerTables,
      stepOf: requestStep,
    },
    etcd: {
      title: "etcd",
      job: "The database that stores all objects of the cluster.",
      figure: "raft",
      tables: etcdTables,
    },
    scheduler: {
      title: "Scheduler",
      job: "Chooses a node for each new Pod.",
      figure: "scheduler",
      tables: schedulerTables,
      stepOf: attemptStep,
    },
    "controller-manager": {
      title: "Controller manager",
      job: "Runs the controllers, which make the actual state match the desired state.",
      figure: "controller-manager",
      tables: controllerManagerTables,
    },
  }),
);

/** The name in `run.steps` of a component or a Node. @param {string} key */
export function componentOf(key) {
  const { kind, name } = partsOf(key);
  return kind === "Node" ? `node/${name}` : name;
}

/** The writes that are happening at the moment. @param {Context} context */
function currentWrites({ moment: { step, beat, t, isSilent, isOver }, picture }) {
  if (step) return step.writes;
  if (isSilent || isOver) return [];
  return beat.writes.filter((write) => write.turn <= picture.turn && t - write.t < CURRENT_SECONDS);
}

/** The tables leave out the namespaces of Kubernetes itself. @param {string} key */
const isShown = (key) => !/ kube-[^/]+\//.test(key);

/** @param {string} name @param {Context} context @returns {Scene} */
export function sceneOf(name, context) {
  const { run, moment, picture, choose } = context;
  const writes = currentWrites(context);
  const written = new Set(writes);
  const past = (run.steps.get(name) ?? []).filter((step) => step.turn <= picture.turn);
  const chosen = moment.step?.component === name ? moment.step : undefined;
  const current = chosen ?? past.findLast((step) => step.writes.some((write) => written.has(write)));
  const entries = picture.views.get(name.startsWith("node/") ? "nodes" : name) ?? new Map();
  const step = current ?? past.at(-1);
  return { entries, picture, moment, step, isActive: Boolean(current), writes, run, choose, isShown };
}

/** The reason for a decision repeats its headline. @param {Scene["step"]} step @param {Context} context */
function stepSentence(step, context) {
  if (!step) return make("div");
  const { t, what, why = "", decision } = step;
  const texts = decision && why ? [why] : [what, why];
  const paragraphs = texts.map((text) => make("p", {}, ...sentence(text, context)));
  return make("div", { id: "panel-step" }, note(`At ${clock(t)}`), ...paragraphs);
}

/** @param {Context} context @param {Scene} scene */
function contentOf(context, scene) {
  const { showFigure } = context.host;
  const { kind, name } = partsOf(context.key);
  if (kind === "Node") return [stepSentence(scene.step, context), kubeletColumn(name, scene), proxyColumn(name, scene)];
  const component = COMPONENTS.get(name);
  if (!component) return [note("There is no such component.")];
  const { job, figure, tables, stepOf } = component;
  const button = showFigure && panelButton("Show how it works", () => showFigure(figure, ""));
  return [
    make("p", { id: "panel-job" }, job),
    make("p", { class: "panel-buttons" }, button),
    stepSentence(stepOf ? stepOf(scene) : scene.step, context),
    ...tables(scene),
  ];
}

export class TablesTab {
  element = make("div", { class: "panel-tables" });

  /** @param {Context} context */
  show(context) {
    const component = componentOf(context.key);
    const scene = sceneOf(component, context);
    this.element.dataset.part = component;
    redraw(this.element, contentOf(context, scene));
    updateHeartbeat(this.element, partsOf(context.key).name, scene);
  }
}
