// Two runs on one scale of time. The rest of the page needs no script.

import { $, unpacked } from "../shared/dom.js";
import { Run } from "../details/run.js";
import { Timeline } from "../details/timeline.js";

const TOGETHER_SECONDS = 1.5; // What happens within such a time of each other, in either run, is one moment.
const MOMENT_WIDTH = 0.045, MOMENTS_SHARE_MAX = 0.6;

// Moments have a fixed width, in which each run has its beats; silences keep their proportions.
function align(runs) {
  const moments = [];
  for (const t of runs.flatMap((run) => run.beats.map((beat) => beat.t)).sort((a, b) => a - b)) {
    if (moments.length && t - moments.at(-1).to < TOGETHER_SECONDS) moments.at(-1).to = t;
    else moments.push({ from: t, to: t });
  }
  const end = Math.max(...runs.map((run) => run.end));
  const silence = (moment, number) => Math.max(0, (moments[number + 1]?.from ?? end) - moment.to);
  const total = moments.reduce((sum, moment, number) => sum + silence(moment, number), 0) || 1;
  const share = Math.min(MOMENTS_SHARE_MAX, moments.length * MOMENT_WIDTH), width = share / moments.length;
  let x = 0;
  moments.forEach((moment, number) => {
    moment.x = x;
    x += width + ((1 - share) * silence(moment, number)) / total;
  });
  for (const run of runs) {
    run.knots = moments.flatMap((moment) => {
      const here = run.beats.filter(({ t }) => moment.from <= t && t <= moment.to);
      // A moment of only the other run has its width here too, so that a later time has the same place in both.
      if (!here.length && run.beats[0].t < moment.from) {
        return [[moment.from, moment.x], [moment.to, moment.x + width]].map(([t, x]) => ({ playhead: run.playheadAt(t), t, x }));
      }
      return here.flatMap(({ from, to, t }, number) => [[from, number], [to, number + 1]].map(([playhead, place]) => ({ playhead, t, x: moment.x + (width * place) / here.length })));
    });
    run.knots.push({ playhead: run.length, x: 1, t: run.end });
  }
}

const datas = await unpacked($("data"));
const runs = datas.map((data) => new Run(data));
align(runs);
for (const [number, run] of runs.entries()) new Timeline($("ab"[number]), run, datas[number].requests).draw();
