// SPDX-License-Identifier: Apache-2.0
// A graph of one value over the last hour. Minutes without a sample are gaps, not zeros.
import { h, svg } from "./dom.js";
import { time } from "./format.js";

const WIDTH = 300;
const HEIGHT = 80;
const SPAN_S = 3600;

/**
 * @param {string} title @param {Json} load of /console/overview
 * @param {(row: Json) => number | null} valueOf @param {(value: number) => string} format
 */
export function chart(title, load, valueOf, format) {
  /** @type {Json[]} */
  const rows = load.rows.slice(0, -1); // the current minute is incomplete
  const end = Math.max(...rows.map((row) => row.time));
  const samples = rows.flatMap((row) => {
    const value = valueOf(row);
    return value === null || end - row.time >= SPAN_S ? [] : [{ at: row.time, value }];
  });
  const peak = Math.max(0, ...samples.map(({ value }) => value));
  const last = samples.find(({ at }) => at === end);
  const step = WIDTH * load.step_s / SPAN_S;
  const summary = samples.length > 0 ? `Peak ${format(peak)}` : "No samples yet";
  const bars = samples.map(({ at, value }) => {
    const height = Math.max(1.5, HEIGHT * value / (peak || 1));
    return svg("rect", { x: WIDTH * (1 - (end - at) / SPAN_S) - step, y: HEIGHT - height, width: 0.75 * step, height },
      svg("title", {}, `${time(at)}: ${format(value)}`));
  });
  return h("figure", { class: "card chart" },
    h("figcaption", {}, h("span", {}, title), h("strong", {}, last ? format(last.value) : "–"), h("span", { class: "hint" }, summary)),
    svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": `${title} in the last hour. ${summary}` },
      [0, HEIGHT / 2, HEIGHT].map((y) => svg("line", { x1: 0, x2: WIDTH, y1: y, y2: y })), bars),
    h("div", { class: "axis hint", "aria-hidden": "true" }, ["60 min ago", "30", "now"].map((text) => h("span", {}, text))));
}
